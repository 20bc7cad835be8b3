"""The programs in examples/."""

import json
import os
import pathlib
import random
import re
import runpy
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest

import namespaces
from cluster import BUILD, COTERIE, PATIENCE, run, wait_until
from feed_commands import FeedCase, objects

EXAMPLES = pathlib.Path(__file__).resolve().parents[2] / "examples"
EXAMPLE = [sys.executable, "-B", str(EXAMPLES / "live-analysis")]


def processes_with(text):
    """Returns the command lines of the processes that have the text there or as their folder."""
    found = []
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        try:
            command = (process / "cmdline").read_bytes()
            if text.encode() in command or text in os.readlink(process / "cwd"):
                found.append(command)
        except OSError:
            pass
    return found


class LiveAnalysis(unittest.TestCase):
    def setUp(self):
        self.scratch = self.enterContext(tempfile.TemporaryDirectory())
        self.environment = {**os.environ, "TMPDIR": self.scratch,
                            "COTERIE_BUILD": os.path.abspath(BUILD)}

    def start(self, *words, **variables):
        example = self.enterContext(subprocess.Popen(
            [*EXAMPLE, *words], env={**self.environment, **variables}, cwd=self.scratch, text=True,
            stdout=subprocess.PIPE, start_new_session=True))
        self.addCleanup(example.terminate)
        return example

    def read_until(self, example, pattern):
        for line in example.stdout:
            if found := re.search(pattern, line):
                return found
        return self.fail(f"the example has not printed {pattern}")

    def ends_clean(self, example):
        self.assertEqual(example.wait(PATIENCE), 0)
        self.assertEqual(os.listdir(self.scratch), [])
        self.assertEqual(processes_with(self.scratch), [])

    def test_no_sample_is_missing_while_a_node_is_dead(self):
        # The example must not use the settings for another cluster.
        example = self.start("--seconds", "6", COTERIE_SEEDS="no address",
                             COTERIE_ADMIN="no address", COTERIE_TLS_AUTHORITY="no file")
        profile = self.read_until(example, "COTERIE_PROFILE=(.*)")[1]
        key = self.read_until(example, r"^http://127.0.0.1:\d+/#charts\?bucket=results&key=(.*)")[1]
        dead = int(self.read_until(example, r"node 3 dead, the results count all (\d+)")[1])

        def rows(key):
            out = run([COTERIE, "export", "-b", "results", key, "--json", "--profile", profile])[1]
            return [json.loads(line["value"]) for line in objects(out)]

        example.send_signal(signal.SIGSTOP)  # so that the cluster stays
        try:
            load = rows(key)
            wait_until(lambda: any(row["level"] == "info" for row in rows("logs")), "log lines")
        finally:
            example.send_signal(signal.SIGCONT)
        self.assertGreaterEqual(sum(row["samples"] for row in load), dead)
        self.assertTrue(all(0 <= row["cpu_percent"] <= 100 for row in load), load)
        self.assertTrue(all(row["nodes_mib"] > 0 for row in load), load)
        back = int(self.read_until(example, r"node 3 back, the results count all (\d+)")[1])
        self.assertTrue(0 < dead < back, (dead, back))
        self.ends_clean(example)

    def test_ctrl_c_leaves_nothing(self):
        example = self.start()
        self.read_until(example, "#charts")
        self.assertGreaterEqual(len(processes_with(self.scratch)), 10)
        os.killpg(example.pid, signal.SIGINT)
        self.ends_clean(example)

    def test_without_programs_it_names_the_demo(self):
        code, _, errors = run(EXAMPLE, env={"COTERIE_BUILD": self.scratch, "PATH": self.scratch})
        self.assertEqual(code, 1)
        self.assertIn("./demo", errors)


@unittest.skipUnless(shutil.which("spark-submit"), "pyspark is not installed; conda-forge has it")
class Spark(FeedCase):
    peers = 1

    def add_samples(self, times_ms):
        numbers = random.Random(times_ms[0])
        self.load("samples", [
            (host, str(time_ms), json.dumps({"time_ms": time_ms, "nodes_mib": numbers.randrange(99),
                                             "cpu_percent": numbers.randrange(101)}))
            for time_ms in times_ms for host in ("a", "bé")])

    def write_feed(self, cursor):
        self.coterie("changes", "-b", "samples", "--to", self.path("feed"),
                     "--cursor", self.path(cursor))

    def run_job(self):
        code, out, errors = run(
            ["spark-submit", "--properties-file", EXAMPLES / "spark-local.conf",
             EXAMPLES / "spark_job.py", self.path("feed"), self.path("checkpoint"), "--once"],
            cwd=self.cluster.path(""),
            env={**os.environ, "SPARK_LOCAL_IP": "127.0.0.1",
                 "PATH": os.path.abspath(BUILD) + os.pathsep + os.environ["PATH"],
                 "COTERIE_SEEDS": self.cluster.peers[0].address("client")})
        self.assertEqual(code, 0, out + errors)

    def compare(self, samples):
        query = runpy.run_path(EXAMPLE[-1])["LOAD_QUERY"]
        self.coterie("analyze", "-b", "samples", "--into", "results", query)
        records = self.contents("results")
        sqlite, spark = ([(sort_key, list(json.loads(value).items()))
                          for key, sort_key, value in records if key == wanted]
                         for wanted in ("samples", "spark"))
        self.assertEqual(spark, sqlite)
        self.assertEqual(sum(dict(row)["samples"] for _, row in spark), samples)

    def test_spark_and_sqlite_agree_after_repeats_and_a_restart(self):
        self.bucket("samples")
        self.admin("bucket", "create", "results")
        start_ms = int(time.time()) * 1000 - 60000
        times_ms = range(start_ms, start_ms + 60000, 150)
        self.add_samples(times_ms[:300:2])
        self.write_feed("first")
        self.write_feed("second")  # A new cursor repeats all events.
        files = pathlib.Path(self.path("feed")).glob("*.jsonl")
        self.assertEqual(sum(len(objects(file.read_text())) for file in files), 600)
        self.run_job()
        self.compare(300)

        # The job has crashed after it wrote its results, and before it noted that.
        commits = pathlib.Path(self.path("checkpoint"), "commits")
        last = max(int(file.name) for file in commits.glob("[0-9]*"))
        for name in (f"{last}", f".{last}.crc"):
            (commits / name).unlink(missing_ok=True)

        # Old windows grow, new ones begin, and the first events come a third time.
        self.add_samples(times_ms[1::2])
        self.write_feed("first")
        self.write_feed("third")
        self.run_job()
        self.compare(700)


if __name__ == "__main__":
    namespaces.enter()  # so that no other local cluster takes the ports of a node that is down
    unittest.main()
