"""coterie import --follow, with pipes and growing files."""

import gzip
import json
import os
import signal
import subprocess
import unittest

from cluster import PATIENCE, Cluster, wait_until
from collecting import DONE, FAILED, UNAVAILABLE, USAGE, CollectingTest, buckets


def append(path, text):
    with open(path, "a", encoding="utf-8") as out:
        out.write(text)


def contents(path):
    with open(path, encoding="utf-8") as text:
        return text.read()


class Collecting(CollectingTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(peers=1, partitions=16, extra=buckets(
            "pipe", "keyed", "keyed-lin", "tsv", "bad", "rotated", "resumed", "killed", "away",
            "away-pipe", "packed")))
        cls.cluster.start()

    def pipe(self, bucket, text, *words, code=DONE):
        done = subprocess.run(self.command("import", bucket, "--follow", "--json", *words),
                              input=text, text=True, capture_output=True, timeout=PATIENCE)
        self.assertEqual(done.returncode, code, done.stderr[:2000])
        return json.loads(done.stdout), done.stderr

    def test_each_line_of_a_pipe_is_written_when_it_arrives(self):
        running = self.start("import", "pipe", "--follow")
        running.process.stdin.write(b"same\r\n\nsame\nhal")
        self.wait_for_values("pipe", ["same", "same"])
        running.process.stdin.write(b"f\nunfinished")
        self.wait_for_values("pipe", ["same", "same", "half"])
        self.assertEqual(running.end(), DONE)
        self.assertIn("line 5: the command ended before the line did. Not stored: unfinished",
                      running.errors())
        self.pipe("pipe", "same\nlast")
        self.assertEqual(self.values("pipe"), ["half", "last", "same", "same", "same"])

    def test_a_later_line_replaces_an_earlier_one(self):
        text = "".join(json.dumps({"id": n % 7, "day": "mo", "n": n, "pad": "x" * 200}) + "\n"
                       for n in range(700))
        for bucket in ("keyed", "keyed-lin") * 2:
            summary, _ = self.pipe(bucket, text, "--key=id", "--sort-key=day", "--value=n")
            self.assertEqual(summary["acknowledged"], 700)
            self.assertEqual(self.records(bucket), [(str(n), "mo", str(693 + n)) for n in range(7)])

    def test_the_formats_of_export(self):
        self.pipe("tsv", "a\t1\\t2\nb\ts\t3\n", "--format=tsv")
        self.pipe("tsv", "4\tx\tc\n", "--format=tsv", "--key=3", "--value=1")
        self.pipe("tsv", '{"key":"d","value":"5"}\n{"key":"c","value":"","expires_ms":1}\n',
                  "--format=jsonl")
        self.assertEqual(self.records("tsv"), [("a", "", "1\t2"), ("b", "s", "3"), ("d", "", "5")])

    def test_bad_lines_are_kept_and_the_others_are_stored(self):
        bad = ["no json\n", "[1]\n", json.dumps({"id": "a", "v": "x" * (2 << 20)}) + "\n",
               "y" * (17 << 20) + "\n", json.dumps({"id": "k" * 500}) + "\n"]
        rejects = self.cluster.path("rejects")
        summary, errors = self.pipe("bad", '{"id":"a"}\n' + "".join(bad) + '{"id":"b"}\n',
                                    "--key=id", "--rejects", rejects, code=USAGE)
        self.assertEqual(summary["acknowledged"], 2)
        self.assertTrue(contents(rejects) == "".join(bad))
        for number in range(2, 7):
            self.assertIn(f"standard input, line {number}: ", errors)
        _, errors = self.pipe("bad", '\x1b[2J\x9bé\n{"n": 1}\n', "--format=jsonl", code=USAGE)
        self.assertIn("line 1: it is not a JSON object. Not stored: \\x1b[2J\\xc2\\x9bé\n", errors)
        self.assertEqual(self.values("bad"), ['{"id":"a"}', '{"id":"b"}', '{"n":1}'])
        _, errors = self.pipe("bad", "full\n", "--key=id", "--rejects=/dev/full", code=FAILED)
        self.assertIn("Not stored: full", errors)

    def test_rotation(self):
        log = self.cluster.path("rotated.log")
        append(log, "one\ntw")
        running = self.start("import", "rotated", "--follow", log)
        self.wait_for_values("rotated", ["one"])
        os.rename(log, log + ".1")
        append(log, "three\n")
        append(log + ".1", "o\nlate")
        seen = ["one", "two", "late", "three"]
        self.wait_for_values("rotated", seen)
        append(log + ".1", "very late\n")
        seen.append("very late")
        self.wait_for_values("rotated", seen)
        os.truncate(log, 0)
        running.wait_for("before the truncation are not imported")
        append(log, "three\n")
        self.wait_for_values("rotated", seen + ["three"])
        with open(log, "r+", encoding="utf-8") as out:  # the file never looks shorter
            out.write("longer than before\n")
        self.wait_for_values("rotated", seen + ["three", "longer than before"])
        self.assertEqual(running.end(), DONE)

    def test_a_cursor_finds_the_files_that_were_rotated_meanwhile(self):
        log, cursor = self.cluster.path("resumed.log"), self.cluster.path("resumed.cursor")
        words = ("import", "resumed", "--follow", "--cursor", cursor, log)
        append(log, "one\n")
        running = self.start(*words)
        self.wait_for_values("resumed", ["one"])
        self.assertIn("another reader", self.coterie(*words, code=FAILED)[1])
        self.assertEqual(running.end(), DONE)
        self.coterie("delete", "resumed", self.records("resumed")[0][0])
        for line, ending in (("two\n", ".2"), ("three\n", ".1")):
            append(log, line)
            self.assertIn("belongs to the import of",
                          self.coterie("import", "pipe", *words[2:], code=USAGE)[1])
            os.rename(log, log + ending)
        append(log, "four\n")
        running = self.start(*words)
        self.wait_for_values("resumed", ["two", "three", "four"])
        self.assertEqual(running.end(), DONE)
        append(cursor, "AAAA")
        self.assertIn("is damaged", self.coterie(*words, code=USAGE)[1])

    def test_compressed_files_that_were_missed_are_named(self):
        log = self.cluster.path("packed.log")
        words = ("import", "packed", "--follow", "--cursor", log + ".cursor", log)
        append(log, "one\n")
        running = self.start(*words)
        self.wait_for_values("packed", ["one"])
        self.assertEqual(running.end(), DONE)
        os.rename(log, log + ".2")
        for ending in (".1.gz", ".3.gz"):
            with gzip.open(log + ending, "wt") as out:
                out.write("packed\n")
        os.utime(log + ".3.gz", (1, 1))
        for line, values in (("two\n", ["one", "two"]), ("three\n", ["one", "two", "three"])):
            append(log, line)
            running = self.start(*words)
            self.wait_for_values("packed", values)
            self.assertEqual(running.end(), DONE)
            self.assertEqual(running.errors().count(".1.gz is compressed"), 1)
            self.assertNotIn(".3.gz", running.errors())
            os.remove(log)  # in the second round, the file of the cursor is gone
            os.utime(log + ".1.gz")

    def test_a_kill_loses_and_doubles_nothing(self):
        log = self.cluster.path("killed.log")
        lines = [f"line {n}" for n in range(1500)]
        for begin in range(0, 1500, 500):
            append(log, "".join(line + "\n" for line in lines[begin:begin + 500]))
            running = self.start("import", "killed", "--follow", "--cursor", log + ".cursor",
                                 "--in-flight=2", log)
            wait_until(lambda: len(self.values("killed")) > begin, "some of the new lines")
            running.end(signal.SIGKILL)
        self.start("import", "killed", "--follow", "--cursor", log + ".cursor", log)
        self.wait_for_values("killed", lines)

    def test_an_unavailable_cluster(self):
        log = self.cluster.path("away.log")
        append(log, "before\n")
        words = ("import", "away", "--follow", "--deadline=300ms", "--cursor", log + ".cursor", log)
        running = self.start(*words)
        piped = self.start("import", "away-pipe", "--follow", "--deadline=300ms")
        piped.process.stdin.write(b"before\n")
        self.wait_for_values("away", ["before"])
        self.wait_for_values("away-pipe", ["before"])
        self.cluster.peers[0].kill()
        try:
            append(log, "during\n")
            piped.process.stdin.write(b"during\n")
            for each in (running, piped):
                each.wait_for("waiting for the cluster")
            self.assertEqual(running.end(), UNAVAILABLE)
            running = self.start(*words)
            running.wait_for("waiting for the cluster")
            piped.process.stdin.write(b"unread\n")
            self.assertEqual(piped.end(), UNAVAILABLE)
            self.assertRegex(piped.errors(), "Not stored: during\n.*Not stored: unread\n")
        finally:
            self.cluster.start()
        self.wait_for_values("away", ["before", "during"])

    def test_wrong_options(self):
        for words, message in (
                (["--cursor=c", "x.log"], "need --follow"),
                (["--follow", "--cursor=c"], "only with a regular file"),
                (["--follow", "--group=g"], "only with kafka://"),
                (["--follow", "x.csv"], "plain lines, JSON lines and TSV"),
                (["--follow", "--format=tsv", "--key=id"], "numbers of TSV columns"),
                (["--follow", "--dry-run"], "do not work with --follow"),
                (["--follow", "a.log", "b.log"], "one pattern in quotation marks"),
                (["--follow", self.cluster.path("")], "or a pattern such as")):
            self.assertIn(message, self.coterie("import", "pipe", *words, code=USAGE)[1])
        self.assertIn("nowhere", self.coterie("import", "nowhere", "--follow", code=USAGE)[1])


if __name__ == "__main__":
    unittest.main(verbosity=2)
