"""Reads and deletes ranges with the tool coterie, in every kind of bucket."""

import json
import unittest

from cluster import COTERIE, Cluster, run

DONE, USAGE, NOT_FOUND = 0, 2, 3
KINDS = {"plain": "", "newest": 'resolver = "lww"', "merging": 'resolver = "merge"',
         "ordered": 'kind = "linearizable"'}
DAYS = ["2025-12", "2026-01", "2026-02", "2027-01"]


class RangeCommands(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        buckets = "".join(f'[[bucket]]\nname = "{name}"\n{kind}\n' for name, kind in KINDS.items())
        cls.cluster = Cluster(peers=3, extra=buckets)
        cls.cluster.__enter__()
        cls.addClassCleanup(cls.cluster.__exit__, None)
        cls.cluster.start()

    def ends(self, code, bucket, *words):
        """Runs a command that has to end with this code. Returns its two outputs."""
        ended, out, err = run([COTERIE, words[0], "-b", bucket, *self.cluster.seeds(), *words[1:]])
        self.assertEqual(ended, code, (bucket, words, out, err))
        return out, err

    def out(self, bucket, *words):
        return self.ends(DONE, bucket, *words)[0]

    def fill(self, bucket, key, sort_keys=DAYS):
        path = self.cluster.path("records.tsv")
        with open(path, "w", encoding="utf-8") as file:
            file.writelines(f"{key}\t{each}\tv\n" for each in sort_keys)
        self.out(bucket, "import", path)

    def sort_keys(self, bucket, *words):
        return [line.split("\t")[1] for line in self.out(bucket, "export", *words).splitlines()]

    def test_a_prefix_and_a_limit(self):
        for bucket in KINDS:
            self.fill(bucket, "prefix")
            self.assertEqual(self.sort_keys(bucket, "prefix", "--prefix", "2026"), DAYS[1:3])
            self.assertEqual(self.sort_keys(bucket, "prefix", "--prefix=2026", "--from=2028"), [])
            self.assertEqual(self.sort_keys(bucket, "prefix", "--limit", "3"), DAYS[:3])

    def test_descending_keys_and_counts(self):
        many = [f"{number:04}" for number in range(1100)]
        for bucket in KINDS:
            self.fill(bucket, "many", many)
            self.assertEqual(self.sort_keys(bucket, "many", "--descending"), many[::-1])
            self.assertEqual(self.out(bucket, "export", "many", "--descending", "--limit", "2",
                                      "--keys-only"), "many\t1099\nmany\t1098\n")
            self.assertEqual(self.out(bucket, "export", "many", "--count"), "1100\n")
            records = len(self.out(bucket, "export").splitlines())
            self.assertEqual(len(self.out(bucket, "export", "--keys-only").splitlines()), records)
            self.assertEqual(json.loads(self.out(bucket, "export", "--count", "--json")),
                             {"bucket": bucket, "count": records})

    def test_ranges_are_deleted(self):
        for bucket in KINDS:
            self.fill(bucket, "old")
            self.fill(bucket, "older")
            self.assertEqual(self.out(bucket, "delete", "old", "--to", "2026"), "1\n")
            self.assertEqual(self.out(bucket, "delete", "old", "--prefix", "2026"), "2\n")
            self.assertEqual(self.sort_keys(bucket, "old"), DAYS[3:])
            self.out(bucket, "put", "old", "v")
            self.assertEqual(json.loads(self.out(bucket, "delete", "old", "--all", "--json")),
                             {"bucket": bucket, "key": "old", "deleted": 2, "done": True})
            self.assertEqual(self.out(bucket, "delete", "old", "--all"), "0\n")
            self.assertEqual(self.sort_keys(bucket, "older"), DAYS)

    def test_a_doubtful_range_is_refused(self):
        self.fill("plain", "kept")
        for words in (["--to", ""], ["--from", ""], ["--prefix="], ["--from", "--json"],
                      *(["--from", word] for word in ("-bplain", "--w=3", "--", "--jsno")),
                      ["--from", "2026", "--to", ""], ["--from", "b", "--to", "a"],
                      ["--all", "--to", "a"], ["--all", "--sort-key", "a"],
                      ["--to", "a", "--context", ""]):
            self.ends(USAGE, "plain", "delete", "kept", *words)
        self.ends(USAGE, "plain", "delete", "", "--all")
        for words in (["--descending"], ["--prefix", "a"], ["--count", "--keys-only"],
                      ["--count", "--format", "rdb"], ["--limit", "0"]):
            self.ends(USAGE, "plain", "export", *words)
        self.assertEqual(self.sort_keys("plain", "kept"), DAYS)

    def test_a_bound_may_begin_with_a_dash(self):
        self.fill("plain", "dashes", ["--a", "-5", "-b", "z"])
        for words in (["--prefix", "-5"], ["--prefix=--a"], ["--prefix=-b"]):
            self.assertEqual(self.out("plain", "delete", "dashes", *words), "1\n")

    def test_commands_say_that_sort_keys_remain(self):
        for bucket in KINDS:
            self.fill(bucket, "diary")
            self.assertIn("--sort-key", self.ends(NOT_FOUND, bucket, "get", "diary")[1])
            _, err = self.ends(NOT_FOUND, bucket, "delete", "diary")
            self.assertIn("--all", err)
            self.assertNotIn("not found", err)
            self.out(bucket, "put", "diary", "v")
            if bucket == "merging":
                self.assertIn("keep their", self.ends(DONE, bucket, "expire", "diary", "1h")[1])
            self.assertIn("--all", self.ends(DONE, bucket, "delete", "diary")[1])
            self.assertEqual(self.sort_keys(bucket, "diary"), DAYS)
            self.out(bucket, "put", "alone", "v")
            self.assertEqual(self.ends(DONE, bucket, "delete", "alone"), ("", ""))

    def test_a_delete_says_that_an_unseen_value_remains(self):
        context = json.loads(self.out("plain", "put", "seen", "1", "--json"))["context"]
        self.out("plain", "put", "--blind", "seen", "2")
        _, err = self.ends(DONE, "plain", "delete", "--context", context, "seen")
        self.assertIn("still has 1 value", err)


if __name__ == "__main__":
    unittest.main()
