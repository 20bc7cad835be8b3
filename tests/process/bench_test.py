"""Tests of bench/three_peers and coterie-bench: their numbers add up, and they end correctly."""

import glob
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest

BUILD = os.environ["COTERIE_BUILD"]
ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BENCH = os.path.join(BUILD, "coterie-bench")
NODE = os.path.join(BUILD, "coterie-node")
THREE_PEERS = os.path.join(ROOT, "bench/three_peers")
NOBODY = "127.0.0.1:1"  # a port where nothing listens
RECORDS = 2000
CONNECTIONS = 10


def run(arguments, timeout=240):
    return subprocess.run(arguments, capture_output=True, text=True, timeout=timeout, check=False)


def processes_in(directory):
    """Returns the processes whose command line or environment names something in the directory."""
    found = []
    for path in glob.glob("/proc/[0-9]*/cmdline") + glob.glob("/proc/[0-9]*/environ"):
        try:
            with open(path, encoding="utf-8", errors="replace") as text:
                if os.path.join(directory, "") in text.read():
                    found.append(path)
        except OSError:
            pass  # it has just ended
    return found


class ThreePeers(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.directory = tempfile.TemporaryDirectory()
        out = os.path.join(cls.directory.name, "out.json")
        cls.done = run(["python3", "-B", THREE_PEERS, "--node", NODE, "--bench", BENCH,
                        "--records", str(RECORDS), "--connections", str(CONNECTIONS),
                        "--warm-up", "0.2", "--duration", "0.5", "--directory",
                        cls.directory.name, "--json", out])
        if cls.done.returncode == 0:
            with open(out, encoding="utf-8") as text:
                cls.result = json.load(text)

    @classmethod
    def tearDownClass(cls):
        cls.directory.cleanup()

    def setUp(self):
        self.assertEqual(self.done.returncode, 0, self.done.stdout + self.done.stderr)

    def check_phase(self, phase):
        """Checks a phase that must have no failures. Returns the kinds of its operations."""
        kinds = {name: kind for name, kind in phase["kinds"].items() if name != "resolve"}
        self.assertEqual(phase["errors"], [])
        self.assertEqual(phase["operations"], sum(kind["answered"] for kind in kinds.values()))
        self.assertEqual(phase["all"]["answered"], phase["operations"])
        self.assertEqual(phase["all"]["failed"], 0)
        self.assertEqual(phase["all"]["missing"], 0)
        latency = phase["all"]["latency_us"]
        ordered = [latency[name] for name in ("p50", "p90", "p95", "p99", "p99_9", "greatest")]
        self.assertEqual(ordered, sorted(ordered))
        self.assertGreater(ordered[0], 0)
        self.assertAlmostEqual(phase["operations_per_second"],
                               phase["answered_in_window"] / phase["seconds"], places=3)
        self.assertGreater(phase["servers"]["resident_anon_bytes"], 0)
        # Each call of the SDK is a counted operation, one of the warm-up, or resolves siblings.
        seconds = sum(second["answered"] for second in phase["each_second"])
        resolved = phase["client"]["calls"] - seconds
        self.assertGreaterEqual(resolved, 0)
        self.assertLessEqual(phase["operations"], seconds)
        return set(kinds)

    def test_the_matrix_is_whole(self):
        cells = {(cell["pipeline"], cell["bucket"], cell["kind"])
                 for cell in self.result["cells"] if "result" in cell}
        self.assertEqual(cells, {(pipeline, bucket, kind) for pipeline in (1, 16)
                                 for bucket in ("commit", "interval") for kind in ("put", "get")})

    def test_loads_write_every_record_once(self):
        for load in self.result["loads"].values():
            self.assertIsNone(load["run"])
            self.check_phase(load["load"])
            self.assertEqual(load["load"]["operations"], RECORDS)

    def test_each_cell_adds_up(self):
        for cell in self.result["cells"]:
            if "result" not in cell:
                continue
            with self.subTest(cell["kind"], bucket=cell["bucket"], pipeline=cell["pipeline"]):
                run_phase = cell["result"]["run"]
                kind = {"put": "update", "get": "read"}[cell["kind"]]
                self.assertEqual(self.check_phase(run_phase), {kind})
                # Operations that began in the window also ended in it, except those in progress.
                late = abs(run_phase["operations"] - run_phase["answered_in_window"])
                self.assertLessEqual(late, 2 * CONNECTIONS * cell["pipeline"])
                # Little's law: the requests in progress are the rate times the latency.
                mean_s = run_phase["all"]["latency_us"]["mean"] / 1e6
                in_progress = run_phase["operations_per_second"] * mean_s
                self.assertLessEqual(in_progress, 1.5 * CONNECTIONS * cell["pipeline"])

    def test_the_probes_measured_something(self):
        probes = [cell["probe"] for cell in self.result["cells"] if "probe" in cell]
        self.assertEqual(len(probes), 2)
        for probe in probes:
            for part in ("echo", "put_messages", "get_messages", "synced_put", "sync"):
                self.assertGreater(probe[part]["operations"], 0)

    def test_nothing_is_left_behind(self):
        self.assertEqual(os.listdir(self.directory.name), ["out.json"])
        self.assertEqual(processes_in(self.directory.name), [])


class Ends(unittest.TestCase):
    def test_an_unreachable_cluster_is_said_so(self):
        done = run([BENCH, "--seed", NOBODY])
        self.assertEqual(done.returncode, 5)
        self.assertIn("--seed", done.stderr)
        self.assertEqual(done.stdout, "")

    def test_wrong_usage_names_what_is_wrong(self):
        for arguments, word in ((["--workload", "e"], '"e"'), (["--value-size", "x"], '"x"'),
                                (["--keys", "all"], '"all"'), (["--r", "10"], '"10"'),
                                (["--seed", "nowhere"], "'nowhere'"),
                                (["--workload", "a", "--read-ratio", "1"], "--read-ratio"),
                                (["--connections", "0"], "--connections"),
                                (["--server-pids", str(1 << 30)], str(1 << 30))):
            with self.subTest(" ".join(arguments)):
                done = run([BENCH, *arguments])
                self.assertEqual(done.returncode, 2)
                self.assertIn(word, done.stderr)

    def test_help_has_examples_and_exit_codes(self):
        done = run([BENCH, "--help"])
        self.assertEqual(done.returncode, 0)
        self.assertIn("Examples:", done.stdout)
        self.assertIn("Exit codes:", done.stdout)

    def test_three_peers_stops_its_peers_when_it_is_ended(self):
        with tempfile.TemporaryDirectory() as directory:
            with subprocess.Popen(["python3", "-B", THREE_PEERS, "--node", NODE, "--bench", BENCH,
                                   "--directory", directory], stdout=subprocess.DEVNULL,
                                  stderr=subprocess.DEVNULL) as process:
                deadline = time.monotonic() + 60
                while not glob.glob(directory + "/*/three.log"):
                    self.assertLess(time.monotonic(), deadline)
                    time.sleep(0.05)
                process.send_signal(signal.SIGTERM)
                process.wait(timeout=60)
            self.assertEqual(os.listdir(directory), [])

    def test_a_comparison_measures_what_is_installed_and_cleans_up(self):
        with tempfile.TemporaryDirectory() as directory:
            page = os.path.join(directory, "page.html")
            kept = os.path.join(directory, "result.json")
            done = run([BENCH, "compare", "--json", "--systems", "redis,coterie-interval",
                        "--rounds", "1", "--records", "300", "--connections", "4", "--pipeline",
                        "2", "--warm-up", "0", "--duration", "0.2s", "--probe", "0.05s",
                        "--no-curve", "--node", NODE, "--directory", directory, "--html", page,
                        "--result", kept])
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertEqual(sorted(os.listdir(directory)), ["page.html", "result.json"])
            out = json.loads(done.stdout)
            measured = {row["system"] for row in out["rows"]}
            self.assertIn("coterie-interval", measured)
            self.assertEqual(measured | {each["system"] for each in out["skipped"]},
                             {"redis", "coterie-interval"})
            for row in out["rows"]:
                self.assertGreater(row["per_second"][0], 0)
                self.assertGreater(row["memory_mib"], 0)
                self.assertEqual(row["failed"], 0)
            with open(page, encoding="utf-8") as text:
                self.assertTrue(text.read().endswith("</html>\n"))
            with open(kept, encoding="utf-8") as text:
                self.assertEqual(len(json.load(text)["rows"]), len(out["rows"]))


class Replicated(unittest.TestCase):
    """The systems of `compare --systems replicated`."""

    def setUp(self):
        self.directory = tempfile.mkdtemp()
        self.addCleanup(shutil.rmtree, self.directory)

    def start(self, systems, duration):
        # The variable marks all descendants, also those whose command line has no path.
        return subprocess.Popen(
            [BENCH, "compare", "--json", "--systems", systems, "--rounds", "1", "--records", "300",
             "--connections", "3", "--pipeline", "2", "--warm-up", "0", "--duration", duration,
             "--probe", "0.05s", "--no-curve", "--node", NODE, "--directory", self.directory],
            env=os.environ | {"BENCH_TEST": self.directory + "/"}, stdout=subprocess.PIPE,
            stderr=subprocess.PIPE, text=True)

    def check_end(self, process, code):
        """Returns the output, after checking that no file and no process is left."""
        out, errors = process.communicate(timeout=240)
        self.assertEqual(process.returncode, code, errors)
        self.assertEqual(os.listdir(self.directory), [])
        deadline = time.monotonic() + 10  # Erlang's helpers end just after their node
        while processes_in(self.directory):
            self.assertLess(time.monotonic(), deadline, processes_in(self.directory))
            time.sleep(0.05)
        return json.loads(out)

    def check_measured(self, *systems, duration="0.3s"):
        cells = self.check_end(self.start(",".join(systems), duration), 0)["cells"]
        self.assertEqual([(cell["system"], cell["work"]) for cell in cells],
                         [(system, work) for system in systems for work in ("write", "read")])
        for cell in cells:
            self.assertGreater(cell["resident_anon_bytes"], 0)
            self.assertEqual(cell["missing"], 0)
            self.assertGreater(cell["answered"], cell["failed"])
            # CouchDB refuses one of two concurrent writes of a record.
            if (cell["system"], cell["work"]) != ("couchdb", "write"):
                self.assertEqual(cell["failed"], 0)

    def test_the_floor_and_the_redis_ports(self):
        self.check_measured("floor", "coterie-redis", "redis-replicas")

    @unittest.skipUnless(shutil.which("mongod"), "mongod is not installed; conda-forge has it")
    def test_mongodb(self):
        self.check_measured("mongodb")

    @unittest.skipUnless(shutil.which("couchdb"), "couchdb is not installed; conda-forge has it")
    def test_couchdb(self):
        self.check_measured("couchdb", duration="2s")

    def test_ctrl_c_stops_the_servers(self):
        process = self.start("floor", "1h")
        self.addCleanup(process.kill)  # if SIGINT has no effect, it would run for hours
        while process.poll() is None and not glob.glob(self.directory + "/*/log-2"):
            time.sleep(0.05)
        process.send_signal(signal.SIGINT)
        self.check_end(process, 6)


class SideBySide(unittest.TestCase):
    def rows(self, script, *words, python="python3"):
        """Runs a script briefly. Returns the cells of each row of its tables, by the first cell."""
        with tempfile.TemporaryDirectory() as directory:
            done = run([python, "-B", os.path.join(ROOT, "bench", script), "--build", BUILD,
                        "--directory", directory, "--rounds", "1", "--records", "100", *words])
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertEqual(os.listdir(directory), [])
        rows = [line.strip("| ").split(" | ") for line in done.stdout.splitlines()]
        return {cells[0]: [cell.replace(",", "") for cell in cells[1:]] for cells in rows}

    def test_cache_measures_both_systems(self):
        rows = self.rows("cache", "--records", "2000", "--gets", "4")
        for hit_percent in rows["hit rate, %"][:2]:
            self.assertTrue(30 < float(hit_percent) < 90, hit_percent)
        self.assertEqual(rows["refused writes: none"][1], "yes")

    def test_coordination_measures_both_systems(self):
        rows = self.rows("coordination", "--duration", "0.3", "--parts", "requests", "elections",
                         "--elections", "3", "--times-to-live", "2")
        ours, theirs, ratio = map(float, rows["changes, 50 clients: a second"])
        self.assertAlmostEqual(ours / theirs, ratio, delta=0.01 + ratio / 50)
        self.assertGreater(float(rows["adds to one key: at least 20,000 a second"][0]), 0)
        for seconds in rows["time to live 2 s: median, s"][:2]:
            self.assertTrue(0.5 < float(seconds) < 10, seconds)

    def test_http_port_measures_both_ports(self):
        rows = self.rows("http_port", "--duration", "0.5")
        for name in ("get", "put"):
            rate, ours, theirs, ratio = map(float, rows[name])
            self.assertGreater(rate, 0, name)
            self.assertAlmostEqual(ours / theirs, ratio, delta=0.01 + ratio / 50)

    def test_ranges_measures_all_parts(self):
        rows = self.rows("ranges", "--minutes", "0.02", "--duration", "0.2", "--sort-keys", "300")
        for name in ("series, minute 1", "queue, minute 1", "interval", "ordered"):
            self.assertGreater(float(rows[name][0]), 0, name)

    def test_tenants_measures_all_loads(self):
        rows = self.rows("tenants", "--duration", "0.5", "--members", "20")
        for name in ("800 small puts at once", "48 writers of a set of 20"):
            self.assertGreater(float(rows[name][1]), 0, name)

    def test_tenants_can_give_the_shard_a_core(self):
        if len(os.sched_getaffinity(0)) < 2:
            self.skipTest("needs two cores")
        rows = self.rows("tenants", "--duration", "0.5", "--members", "20", "--peers", "1",
                         "--own-cores")
        self.assertGreater(float(rows["800 small puts at once"][1]), 0)

    def test_tail_sorts_the_seconds_of_its_load(self):
        rows = self.rows("tail", "--duration", "3", "--rate", "200")
        self.assertGreater(int(rows["without a checkpoint or merge"][0]), 0)
        self.assertGreater(float(rows["without a checkpoint or merge"][1]), 0)

    def test_python_client_measures_both_clients(self):
        # The Python that runs the tests has httpx.
        rows = self.rows("python_client", "--duration", "0.2", python=sys.executable)
        for name in ("get", "put"):
            self.assertGreater(min(map(float, rows[f"{name}: median, ms"])), 0, name)

    def test_buyers_need_one_transaction_for_a_sale_with_a_bound(self):
        rows = self.rows("buyers", "--buyers", "8", "--stock", "20", python=sys.executable)
        with_bound, with_revision = map(float, rows["transactions for a sale"])
        self.assertEqual(with_bound, 1)
        self.assertGreater(with_revision, 1)

    def test_redis_measures_all_systems(self):
        rows = self.rows("redis", "--duration", "0.2", "--tests", "LPOP", "LRANGE_100")
        for name in ("LPOP", "LRANGE_100", "SET; beside a replica and `WAIT 1`",
                     "GET, pipeline 16; beside native"):
            ours, theirs, ratio = map(float, rows[name][:3])
            self.assertGreater(ours, 0, name)
            self.assertAlmostEqual(ours / theirs, ratio, delta=0.01 + ratio / 50)

    def test_costs_measures_requests_and_compression(self):
        rows = self.rows("costs", "--duration", "0.2", "--records", "1000", "--parts", "requests",
                         "compression")
        self.assertGreater(float(rows["native put, 16 in progress"][0]), 0)
        plain, packed = (float(rows[f"JSON documents, `{method}`"][0])
                         for method in ("none", "zstd"))
        self.assertLess(packed, plain)

    def test_costs_compares_builds_and_measures_a_node_at_rest(self):
        rows = self.rows("costs", "--duration", "0.2", "--records", "1000", "--parts", "builds",
                         "rest", "--other-builds", BUILD + "/.", "--rest-seconds", "1")
        ours, theirs, ratio = map(float, rows["`SET`, 16 in progress"])
        self.assertAlmostEqual(ours / theirs, ratio, delta=0.01 + ratio / 50)
        self.assertLess(float(rows["from 0 s after the load"][0]), 25)

    def test_costs_can_compare_only_the_reads_of_one_port(self):
        rows = self.rows("costs", "--duration", "0.2", "--records", "1000", "--parts", "builds",
                         "--ports", "native", "--only-reads", "--cold", "--value-size", "5000")
        self.assertGreater(float(rows["native get, 1 in progress: requests a second"][0]), 0)
        self.assertEqual([title for title in rows if title.endswith("progress") or "new" in title],
                         ["a new key at the native port", "native get, 1 in progress",
                          "native get, 16 in progress"])

    def test_sessions_are_measured_beside_plain_reads(self):
        rows = self.rows("sessions", "--duration", "0.3", "--records", "1000", "--keys", "zipfian")
        self.assertGreater(float(rows["R = 1 in sessions"][0]), 0)

    def test_merging_measures_additions_and_sets(self):
        rows = self.rows("merging", "--duration", "0.3", "--records", "1000", "--members", "10")
        self.assertGreater(float(rows["addition"][0]), 0)
        self.assertGreater(float(rows["10"][0]), 0)

    def test_feed_measures_cost_and_delay(self):
        rows = self.rows("feed", "--duration", "1.5", "--records", "1000", "--kinds", "eventual")
        without, feeding, ratio = map(float, rows["eventual"])
        self.assertAlmostEqual(feeding / without, ratio, delta=0.02)
        for system in ("etcd", "eventual"):
            rate, _, median, p99, longest, _ = map(float, rows[f"{system}, half, a node is killed"])
            self.assertGreater(rate, 0)
            self.assertTrue(median <= p99 <= longest)

    @unittest.skipUnless(shutil.which("garage"), "garage is not installed; conda-forge has it")
    def test_files_measures_both_systems(self):
        rows = self.rows("files", "--duration", "0.1", "--kib", "1500", "--connections", "3",
                         "--no-listing")
        for name in ("put of 1,500 KiB", "get of 1,500 KiB"):
            ours, theirs, ratio = map(float, rows[name][:3])
            self.assertAlmostEqual(ours / theirs, ratio, delta=0.01 + ratio / 50)

    def test_files_measures_versions(self):
        rows = self.rows("files", "--duration", "0.1", "--kib", "2", "--no-listing",
                         "--systems", "coterie", "versioned")
        plain, versioned, ratio = map(float, rows["put of 2 KiB"][:3])
        self.assertAlmostEqual(plain / versioned, ratio, delta=0.01 + ratio / 50)

    def test_transactions_measures_both_systems(self):
        rows = self.rows("transactions", "--duration", "0.2", "--parts", "contention")
        for rate, fewest, most in zip(*(map(float, rows[name][:2]) for name in (
                "transfers a second", "fewest of a client", "most of a client"))):
            self.assertTrue(0 < fewest <= most < rate, rows)


class Figures(unittest.TestCase):
    """A stand-in plays coterie-bench, because the real sections take minutes."""

    def setUp(self):
        self.build = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.output = self.build / "figures"
        for name in ("coterie", "cluster-admin", "mongod", "couchdb", "redis-server"):
            self.program(name, "")
        self.program("coterie-node", "echo first commit")

    def program(self, name, script):
        (self.build / name).write_text(f"#!/bin/sh\n{script}\n")
        (self.build / name).chmod(0o755)

    def figures(self):
        return run(["env", f"PATH={self.build}", sys.executable, "-B", ROOT + "/bench/figures",
                    "--build", self.build, "--output", self.output, "--sections", "requests"])

    def test_only_a_section_without_good_figures_runs_again(self):
        self.program("coterie-bench", "echo no server; exit 1")
        self.assertIn("failed or disturbed: requests", self.figures().stderr)
        self.assertIn("no server", (self.output / "requests.failed").read_text())
        self.program("coterie-bench", "echo 42 a second")
        self.figures()
        kept, = self.output.glob("requests.*")
        self.assertIn(kept.suffix, (".measured", ".disturbed"))  # other tests run meanwhile
        self.assertIn("42 a second", kept.read_text())
        kept = kept.rename(kept.with_suffix(".measured"))
        self.program("coterie-bench", "exit 1")
        self.assertEqual(self.figures().returncode, 0)
        self.assertIn("42 a second", kept.read_text())
        kept.write_text(kept.read_text().replace("\n", " --another-option\n", 1))
        self.assertIn("failed or disturbed: requests", self.figures().stderr)

    def test_a_folder_takes_the_figures_of_one_commit_and_of_all_peers(self):
        self.program("coterie-bench", "")
        self.figures()
        self.program("coterie-node", "echo second commit")
        self.assertIn("nor from this commit and machine", self.figures().stderr)
        shutil.rmtree(self.output)
        (self.build / "couchdb").unlink()
        self.assertIn("not found: couchdb", self.figures().stderr)


if __name__ == "__main__":
    unittest.main()
