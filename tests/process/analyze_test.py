"""`coterie analyze` against a real node."""

import contextlib
import json
import os
import signal
import sqlite3
import subprocess
import time
import unittest

from cluster import PATIENCE, run, wait_until
from feed_commands import FeedCase, objects

SUMS = "SELECT key AS host, sum(value ->> 'n') AS n FROM records GROUP BY 1"


def measured(host, *numbers):
    return [(host, str(number), json.dumps({"n": number})) for number in numbers]


class Analyze(FeedCase):
    peers = 1

    def results(self, bucket, key):
        """Returns the lines of `export` by their sort keys. No record may have siblings."""
        lines = objects(self.coterie("export", "-b", bucket, key, "--json"))
        by_sort_key = {line["sort_key"]: line for line in lines}
        self.assertEqual(len(by_sort_key), len(lines))
        return by_sort_key

    def numbers(self, bucket, key):
        return {sort_key: json.loads(line["value"])["n"]
                for sort_key, line in self.results(bucket, key).items()
                if line["value"].startswith("{")}

    def test_rows_are_printed(self):
        self.bucket("my-events")
        self.load("my-events", measured("a", 1, 2) + measured("bé", 40))
        words = ("analyze", "-b", "my-events")
        self.assertEqual(self.coterie(*words, SUMS), "host   n\na      3\nbé    40\n")
        query = """SELECT 1.5 AS z, NULL AS a, 'x"' AS t, x'ff' AS b, count(*) FROM "my-events";"""
        self.assertEqual(self.coterie(*words, "--json", query),
                         '{"z":1.5,"a":null,"t":"x\\"","b_base64":"/w==","count(*)":3}\n')

    def test_numbers_that_are_compared_as_text_get_a_warning(self):
        self.bucket("n")
        self.load("n", [("a", "", "9"), ("b", "", "10"), ("c", "", "100")])
        self.bucket("j")
        self.load("j", [(str(n), "", f'{{"text": "{n}", "n": {n}}}') for n in (9, 10, 100)])
        for query, result, warns in (
                ("max(value ->> 'text') AS x FROM j", "9", True),
                ("min(json_extract(j.VALUE, '$.text')) AS x FROM j", "10", True),
                ("max(CAST(value->>'text' AS NUMERIC)) AS x FROM j", 100, False),
                ("max(value->>'n') AS x FROM j WHERE value->>'text' != '100'", 10, False),
                ("max(value) AS x FROM n", "9", True),
                ("count(*) AS x FROM n WHERE value > 9", 0, True),
                ("key AS x FROM n ORDER BY value LIMIT 1", "b", True),
                ("max(CAST(value AS NUMERIC)) AS x FROM n", 100, False),
                ("sum(value) AS x FROM n", 119, False),
                ("key AS x FROM n WHERE value = 10", "b", False),
                ("count(DISTINCT value) AS x FROM n", 3, False)):
            code, out, errors = run(self.command("analyze", "-b", query.split("FROM ")[1][0],
                                                 "--json", "SELECT " + query))
            self.assertEqual((code, objects(out), "CAST(value AS NUMERIC)" in errors),
                             (0, [{"x": result}], warns), query)

    def test_a_closed_pipe_ends_the_command(self):
        self.bucket("piped")
        command = self.command("analyze", "-b", "piped", "--every", "100ms", "SELECT 1")
        with subprocess.Popen(command, stdout=subprocess.PIPE) as analysis:
            try:
                self.assertEqual(analysis.stdout.read(4), b"1\n1\n")
                analysis.stdout.close()
                self.assertEqual(analysis.wait(PATIENCE), -signal.SIGPIPE)
            finally:
                analysis.kill()

    def test_wrong_queries_are_refused_before_the_feed_is_opened(self):
        other = self.path("other")
        for query, message in (  # the bucket `default` has no feed
                ("SELEC 1", "syntax error"), ("SELECT x FROM records", "no such column: x"),
                ('SELECT * FROM default', "also called records"), ("", "exactly one SELECT"),
                ("SELECT 1; SELECT 2", "exactly one SELECT"), ("SELECT ?", "parameter"),
                ('DELETE FROM main."default" RETURNING key', "exactly one SELECT"),
                ('SELECT avg("laod") FROM records', "no such column"),
                ("PRAGMA table_list", "exactly one SELECT"),
                (f"ATTACH '{other}' AS o", "exactly one SELECT"),
                ("SELECT 1 AS a, 2 AS a", 'rename "a"'), ("SELECT 1", "has no feed")):
            self.refused(2, message, "analyze", query)
        self.assertFalse(os.path.exists(other))
        self.refused(2, "another bucket", "analyze", "--into", "default", "SELECT 1")
        self.refused(2, "bucket create missing", "analyze", "--into", "missing", "SELECT 1")

    def test_results_follow_the_bucket_across_kills(self):
        for kind, state in (("eventual", ("--state", self.path("state"))), ("linearizable", ())):
            source, into = f"from-{kind}", f"into-{kind}"
            self.bucket(source, "--kind", kind)
            self.bucket(into, "--kind", kind, feed="0")
            self.load(into, [(source, "foreign", "stays")])
            self.load(source, measured("a", 1, 2) + measured("b", 5) + measured("c", 7))
            words = ("analyze", "-b", source, "--into", into, "--keep", "1h", *state, SUMS)
            with self.running(*words, "--every", "100ms") as analysis:
                self.becomes(lambda: self.numbers(into, source), {"a": 3, "b": 5, "c": 7})
                before = self.results(into, source)
                self.assertEqual(before["a"]["value"], '{"host":"a","n":3}')
                self.assertAlmostEqual(before["a"]["expires_ms"] / 1000, time.time() + 3600,
                                       delta=100)
                self.load(source, measured("a", 2, 4) + [("a", "bad", "no JSON")])
                self.becomes(lambda: self.numbers(into, source), {"a": 7, "b": 5, "c": 7})
                self.becomes(lambda: 'sort key "bad" is not JSON' in analysis.errors(), True)
            self.assertEqual(analysis.errors().count("is not JSON"), 1)
            self.coterie("delete", "-b", source, "b", "--sort-key", "5")
            self.load(source, measured("a", 10))
            self.coterie(*words)
            self.assertEqual(self.numbers(into, source), {"a": 17, "c": 7})
            after = self.results(into, source)
            self.assertEqual(after["c"], before["c"])  # a write would have renewed the expiry
            self.assertEqual(after["foreign"]["value"], "stays")

    def test_a_state_file_spares_the_second_run_the_old_records(self):
        # In a linearizable bucket, time_ms is the time at which the mirror got the record.
        self.bucket("resumed", "--kind", "linearizable")
        self.load("resumed", measured("a", 1))
        words = ("analyze", "-b", "resumed", "--state", self.path("state"), "--json",
                 "SELECT key, time_ms FROM records ORDER BY 1")
        before = objects(self.coterie(*words))
        passes = self.passes_in(self.path("state"))
        self.load("resumed", measured("b", 1))
        after = objects(self.coterie(*words))
        self.assertEqual((after[:1], after[1]["key"]), (before, "b"))
        self.assertEqual(self.passes_in(self.path("state")), passes)

    def passes_in(self, file):
        with contextlib.closing(sqlite3.connect(file)) as database:
            return database.execute("SELECT DISTINCT pass FROM resumed").fetchall()

    def test_sort_keys(self):
        self.bucket("keys")
        self.load("keys", measured("a", 1, 2))
        words = ("analyze", "-b", "keys", "--into", "default", "--key", "k")
        self.refused(2, 'two rows have the sort key "a"', *words, "SELECT key, 1 FROM keys")
        self.assertEqual(self.results("default", "k"), {})
        self.coterie(*words, "SELECT 1.7e9 AS time, key, 5 AS n, sort_key FROM keys")
        self.assertEqual(list(self.results("default", "k")), ["1700000000/a/1", "1700000000/a/2"])
        self.refused(2, "cannot write the row", *words,
                     "SELECT hex(zeroblob(500)) AS x UNION SELECT 'short'")
        self.assertIn("short", self.results("default", "k"))

    def test_a_row_vanishes_from_a_bucket_with_last_write_wins(self):
        self.bucket("rows")
        self.bucket("latest", "--resolver", "lww", feed="0")
        words = ("analyze", "-b", "rows", "--into", "latest", "--retry-for", "5s")
        self.coterie(*words, "SELECT 'a' AS x UNION SELECT 'b'")
        self.coterie(*words, "SELECT 'b' AS x")
        self.assertEqual(list(self.results("latest", "rows")), ["b"])

    def test_slashes_and_nulls_keep_rows_apart(self):
        self.bucket("apart")
        self.coterie("analyze", "-b", "apart", "--into", "default", r"""VALUES (1, 'a/b', 'c'),
            (1, 'a', 'b/c'), (1, 'a\', 'b'), (1, 'a', NULL), (1, NULL, 'a')""")
        self.assertEqual(set(self.results("default", "apart")),
                         {r"1/a\/b/c", r"1/a/b\/c", r"1/a\\/b", "1/a", r"1/\N/a"})

    def test_a_number_is_a_time_only_in_the_column_time(self):
        self.bucket("totals")
        words = ("analyze", "-b", "totals", "--into", "default")
        for total in ("2000000000", "2000000001"):
            self.coterie(*words, f"SELECT {total} AS bytes")
            self.assertEqual(list(self.results("default", "totals")), [total])
        self.coterie("put", "-b", "totals", "1234567890", "v", "--time-to-live", "1h")
        self.coterie(*words, "--key", "users", "--keep", "1h", "SELECT key AS user FROM totals")
        self.assertEqual(list(self.results("default", "users")), ["1234567890"])
        self.refused(0, 'the row "1234567890" is not written', *words, "--key", "old",
                     "SELECT key AS time FROM totals UNION SELECT unixepoch()")
        self.assertEqual(len(self.results("default", "old")), 1)

    def test_equal_siblings_count_once(self):
        self.bucket("twice")
        for value in ("1", "1", "2"):
            self.coterie("put", "-b", "twice", "k", value, "--blind")
        rows = self.coterie("analyze", "-b", "twice", "--json", "SELECT count(*) AS n FROM twice")
        self.assertEqual(json.loads(rows), {"n": 2})

    def test_errors_of_sqlite_are_escaped(self):
        self.bucket("escapes")
        self.refused(2, r"\x1b[2J\xc2\x9b", "analyze", "-b", "escapes",
                     "SELECT json_extract('{}', char(27) || '[2J' || char(155))")

    def test_a_window_keeps_its_count_while_its_records_expire(self):
        self.bucket("expiring")
        words = ("analyze", "-b", "expiring", "--into", "default", "--every", "100ms",
                 f"SELECT {int(time.time())} AS time, count(*) AS n FROM expiring")
        seen = ("analyze", "-b", "expiring", "--every", "100ms", "--json",
                "SELECT count(*) AS n FROM expiring")

        def counts():
            return list(self.numbers("default", "expiring").values())

        with self.running(*words), self.running(*seen) as printed:
            self.becomes(counts, [0])
            self.coterie("put", "-b", "expiring", "a", "v", "--time-to-live", "1h")
            self.coterie("put", "-b", "expiring", "b", "v", "--time-to-live", "4s")
            self.becomes(counts, [2])
            wait_until(lambda: '{"n":2}\n{"n":1}' in printed.out(), "the expiry")
            time.sleep(0.5)  # five runs of the query, which must change nothing
            self.assertEqual(counts(), [2])

    def test_a_finished_window_keeps_its_count_while_its_records_are_dropped(self):
        self.bucket("aging")
        self.bucket("windows")
        words = ("analyze", "-b", "aging", "--every", "100ms", "--keep", "6s")
        query = "SELECT value ->> 'window' AS time, count(*) AS n FROM aging GROUP BY 1"
        with (self.running(*words, "--into", "windows", query) as analysis,
              self.running("changes", "-b", "windows", "--json", "--follow") as written,
              self.running(*words, "--json", query) as printed):
            value = json.dumps({"window": int(time.time() * 1000)})
            self.load("aging", [("a", "", value), ("b", "", value)])
            wait_until(lambda: '"n":2' in printed.out(), "the first records")
            time.sleep(2)  # the next record is dropped this much later
            self.load("aging", [("c", "", value)])
            self.becomes(lambda: printed.out().partition('"n":3')[2].count('"n":1'), 1)
            wait_until(lambda: r'\"n\":3' in written.out(), "the whole count in the feed")
            time.sleep(0.3)  # three runs of the query, which must change nothing
            self.stop(analysis)
            counts = [json.loads(event["value"])["n"] for event in objects(written.out())]
        self.assertEqual((counts, counts[-1]), (sorted(counts), 3))

    def test_no_query_sees_a_half_filled_mirror(self):
        self.bucket("large")
        self.load("large", [(f"k{i}", "", "1") for i in range(5000)])
        with self.running("analyze", "-b", "large", "--every", "100ms", "--json",
                          "SELECT count(*) AS n FROM large") as analysis:
            wait_until(analysis.out, "a result")
            self.stop(analysis)
            self.assertEqual(analysis.out(), '{"n":5000}\n')


if __name__ == "__main__":
    unittest.main()
