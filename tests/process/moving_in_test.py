"""coterie with the exports of other databases, numbers in sort keys, and siblings."""

import gzip
import json
import os
import pty
import subprocess
import unittest

from cluster import COTERIE, PATIENCE, Cluster

DONE, FAILED, USAGE, NOT_FOUND = 0, 1, 2, 3


class MovingIn(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        buckets = "".join(f'[[bucket]]\nname = "{name}"\n' for name in ("carts", "copy"))
        cls.cluster = Cluster(peers=1, extra=buckets)
        cls.cluster.__enter__()
        cls.addClassCleanup(cls.cluster.__exit__, None)
        cls.cluster.start()
        cls.env = {**os.environ, "COTERIE_SEEDS": cls.cluster.peers[0].address("client")}

    def ends(self, code, *words, stdin=""):
        done = subprocess.run([COTERIE, *words], input=stdin, capture_output=True, check=False,
                              text=True, timeout=PATIENCE, env=self.env)
        self.assertEqual(done.returncode, code, (words, done.stdout, done.stderr))
        return done.stdout.strip(), done.stderr

    def at_a_terminal(self, answer, *words):
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        os.write(ours, answer)
        return subprocess.run([COTERIE, *words], stdin=theirs, stderr=theirs, check=False,
                              stdout=subprocess.DEVNULL, timeout=PATIENCE, env=self.env).returncode

    def import_events(self, device, *options):
        lines = "".join(f'{{"device":"{device}","event":{n}}}\n' for n in range(1, 121))
        return self.ends(DONE, "import", "--key", "device", "--sort-key", "event", *options,
                         stdin=lines)[1]

    def test_the_packed_files_of_dynamodb_are_imported_and_compared(self):
        paths = []
        for name, users in (("a", ["ann"]), ("b", []), ("c", ["bob", "cy"])):
            paths.append(self.cluster.path(name + ".json.gz"))
            with gzip.open(paths[-1], "wt") as file:
                for user in users:
                    print(json.dumps({"Item": {"user": {"S": user}, "age": {"N": "3"}}}), file=file)
        self.assertIn("3 acknowledged", self.ends(DONE, "import", "--key", "user", *paths)[0])
        self.assertEqual(self.ends(DONE, "get", "bob")[0], '{"user":"bob","age":3}')
        self.assertIn("3 equal", self.ends(DONE, "compare", "--key", "user", *paths)[0])
        self.assertIn("--follow", self.ends(USAGE, "import", "--follow", "--numeric-sort")[1])

    def test_a_range_with_other_numbers_asks_or_warns(self):
        self.assertIn("--numeric-sort", self.import_events("pump"))
        self.assertIn('lacks "11"', self.ends(DONE, "export", "pump", "--to", "100")[1])
        self.assertEqual(self.at_a_terminal(b"\n", "delete", "pump", "--to", "20"), FAILED)
        self.assertEqual(self.ends(DONE, "export", "pump", "--count")[0], "120")
        self.assertEqual(self.at_a_terminal(b"y\n", "delete", "pump", "--to", "11"), DONE)
        deleted, said = self.ends(DONE, "delete", "pump", "--to", "20")
        self.assertEqual(deleted, "21")
        self.assertIn('also has "110"', said)

    def test_padded_numbers_are_typed_as_numbers(self):
        self.assertEqual(self.import_events("fan", "--numeric-sort"), "")
        self.assertEqual(self.at_a_terminal(b"n\n", "delete", "fan", "--to", "20"), FAILED)
        self.assertIn("add --numeric-sort", self.ends(DONE, "export", "fan", "--from", "5")[1])
        self.assertEqual(self.ends(DONE, "delete", "fan", "--numeric-sort", "--from", "5",
                                   "--to", "20"), ("15", ""))
        self.ends(DONE, "get", "fan", "--numeric-sort", "--sort-key", "119")
        said = self.ends(NOT_FOUND, "get", "fan", "--sort-key", "99")[1]
        self.assertIn("add --numeric-sort", said)

    def test_a_copy_with_siblings_is_equal(self):
        for value in ("tea", "jam"):
            self.ends(DONE, "put", "-b", "carts", "--blind", "cart", value)
        exported = self.ends(DONE, "export", "-b", "carts")[0]
        self.ends(DONE, "import", "-b", "copy", stdin=exported)
        self.assertIn("2 equal", self.ends(DONE, "compare", "-b", "copy", stdin=exported)[0])
        more = exported + "\ncart\tfig\n"
        self.assertIn("1 different", self.ends(FAILED, "compare", "-b", "copy", stdin=more)[0])
        self.ends(DONE, "put", "-b", "copy", "--blind", "cart", "fig")
        self.assertIn("2 different", self.ends(FAILED, "compare", "-b", "copy", stdin=exported)[0])


if __name__ == "__main__":
    unittest.main()
