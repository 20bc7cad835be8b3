"""What the tests of `coterie changes` and `coterie analyze` share."""

import contextlib
import json
import os
import pathlib
import subprocess
import unittest

from cluster import ADMIN, COTERIE, PATIENCE, run, wait_until
from redis_cluster import RedisCluster


def objects(text):
    return [json.loads(line) for line in text.split("\n") if line]


class FeedCase(unittest.TestCase):
    """The tests of a class share one cluster. Each test makes buckets of its own."""

    peers = 3

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(RedisCluster(cls.peers, partitions=16))
        cls.cluster.start()

    def path(self, name):
        return self.cluster.path(f"{self._testMethodName}-{name}")

    def admin(self, *words):
        code, out, errors = run([ADMIN, *words, "--node", self.cluster.peers[0].address("admin")])
        self.assertEqual(code, 0, out + errors)

    def bucket(self, name, *options, feed="1h"):
        self.admin("bucket", "create", name, "--feed", feed, *options)

    def command(self, *words):
        return [COTERIE, *words, *self.cluster.seeds()]

    def coterie(self, *words):
        """Runs a command that must succeed. Returns what it prints."""
        code, out, errors = run(self.command(*words))
        self.assertEqual(code, 0, errors)
        return out

    def refused(self, code, message, *words, **options):
        result = run(self.command(*words), **options)
        self.assertEqual(result[0], code, result)
        self.assertIn(message, result[2])

    def load(self, bucket, records):
        """Writes records, which are triples of key, sort key and value."""
        file = pathlib.Path(self.path("load.jsonl"))
        file.write_text("".join(json.dumps(dict(zip(("key", "sort_key", "value"), record))) + "\n"
                                for record in records))
        self.coterie("import", "-b", bucket, "--overwrite", str(file))

    def contents(self, bucket):
        """Returns the records of a bucket as sorted triples."""
        return sorted((line["key"], line.get("sort_key", ""), line["value"])
                      for line in objects(self.coterie("export", "-b", bucket, "--json")))

    @contextlib.contextmanager
    def running(self, *words):
        """Runs a command in the background. `out` and `errors` return what it has printed."""
        out, errors = (pathlib.Path(self.path(os.urandom(4).hex())) for _ in range(2))
        with out.open("wb") as out_file, errors.open("wb") as error_file:
            process = subprocess.Popen(self.command(*words), stdin=subprocess.DEVNULL,
                                       stdout=out_file, stderr=error_file)
        process.out, process.errors = out.read_text, errors.read_text
        try:
            yield process
        finally:
            process.kill()
            process.wait()

    def stop(self, process):
        process.terminate()
        self.assertEqual(process.wait(PATIENCE), 0, process.errors())

    def becomes(self, read, expected):
        with contextlib.suppress(AssertionError):
            return wait_until(lambda: read() == expected, "")
        return self.assertEqual(read(), expected)
