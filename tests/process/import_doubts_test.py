"""A write of an import or of `analyze` is executed, but its answer is lost. Another client then
deletes the key, and the command must not bring it back."""

import json
import socket
import subprocess
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster import ADMIN, PATIENCE, wait_until
from moving_test import DONE, FAILED, UNKNOWN, BehindRelays, WithRedis
from redis_cluster import ATOMIC, EVENTUAL, MERGING, PLAIN, with_merging

DEADLINE_S = 3
DEADLINE = f"--deadline={DEADLINE_S}s"
NOT_FOUND = 3
REVISIONS_A_GENERATION = 1 << 32
SETTINGS = """[[bucket]]
name = "siblings"
[[bucket]]
name = "ordered"
kind = "linearizable"
[purge]
interval_seconds = %d
"""


class Loss:
    """Loses the answers to a write until its call has failed, and runs `in_between` once."""

    def __init__(self, in_between):
        self.in_between, self.ends, self.is_done = in_between, None, threading.Event()

    def hook(self):
        if self.ends is None:
            self.ends = time.monotonic() + DEADLINE_S
            return self.run
        is_same_call = time.monotonic() < self.ends
        self.is_done.wait(PATIENCE)
        return (lambda: None) if is_same_call else None

    def run(self):
        self.in_between()
        self.is_done.set()


class WithHooks(BehindRelays):
    def start(self, purge_interval_s):
        def hook(sent):
            return next((act() for word, act in list(self.hooks.items()) if word in sent), None)

        self.hooks = {}
        self.start_behind_relays(SETTINGS % purge_interval_s, hook)


class DeletedInBetween(WithHooks):
    def stays_deleted(self, bucket, key, value, words, stdin=b""):
        """`key` has the arguments that name the record."""
        loss = Loss(lambda: self.ends(DONE, "delete", "-b", bucket, *key))
        self.hooks[value] = loss.hook
        done = subprocess.run(self.command(*words, DEADLINE), input=stdin, capture_output=True,
                              check=False, timeout=3 * PATIENCE)
        self.assertTrue(loss.is_done.is_set(), done)
        self.ends(NOT_FOUND, "get", "-b", bucket, *key)
        return done

    def from_lines(self, bucket, *words):
        key = bucket + "".join(words)
        value = f"first:{key}:".encode()
        done = self.stays_deleted(
            bucket, [key], value, ["import", "--json", "--format=tsv", "-b", bucket, *words],
            b"%b\t%b\n" % (key.encode(), value))
        counts = json.loads(done.stdout)
        self.assertEqual(counts["acknowledged"] + counts["unknown"], 1, done)
        self.assertEqual(done.returncode, UNKNOWN if counts["unknown"] else DONE, done)
        self.assertTrue(not counts["unknown"] or key.encode() in done.stderr, done)
        if bucket == "ordered":  # a register remembers its answer
            self.assertEqual(counts["acknowledged"], 1, done)

    def from_analysis(self, bucket):
        value = f"row of {bucket}"
        done = self.stays_deleted(
            bucket, ["result", "--sort-key=1"], value.encode(),
            ["analyze", "-b", "source", "--into", bucket, "--key=result",
             f"SELECT 1 AS n, 0 AS \"{value}\""])
        self.assertEqual(done.returncode, DONE, done)

    def from_redis(self, source, database, bucket, key, is_set=False):
        value = b"first%d:" % source
        (self.theirs(source).sadd if is_set else self.theirs(source).set)(key, value)
        loss = Loss(lambda: self.assertEqual(self.ours(database).delete(key), 1))
        self.hooks[value] = loss.hook
        done = subprocess.run(
            self.command("import", self.url, f"--database={source}", "-b", bucket, DEADLINE),
            capture_output=True, check=False, timeout=3 * PATIENCE)
        self.assertTrue(loss.is_done.is_set(), done)
        self.assertFalse(self.ours(database).exists(key), done)
        self.assertEqual(done.returncode, FAILED if key.encode() in done.stderr else DONE, done)

    def test_no_command_brings_a_deleted_key_back(self):
        self.start(purge_interval_s=1)
        peer = self.cluster.peers[0]
        subprocess.run([ADMIN, "bucket", "create", "source", "--feed=1h", "--node",
                        peer.address("admin")], capture_output=True, check=True, timeout=PATIENCE)
        cases = [(self.from_redis, 1, PLAIN, "redis", "plain"),
                 (self.from_redis, 2, PLAIN, "redis", "{tag}key"),
                 (self.from_redis, 3, ATOMIC, "redis-atomic", "atomic"),
                 (self.from_redis, 4, EVENTUAL, "redis-eventual", "newest"),
                 (self.from_redis, 5, MERGING, "merging", "text"),
                 (self.from_redis, 6, MERGING, "merging", "members", True)]
        for bucket in ("siblings", "redis-eventual", "merging", "ordered"):
            cases += [(self.from_lines, bucket, *words)
                      for words in ([], ["--overwrite"], ["--follow"])]
        cases += [(self.from_analysis, "redis-eventual"), (self.from_analysis, "ordered")]
        # An import through the Redis port waits 16 s, so all cases run together.
        with ThreadPoolExecutor(len(cases)) as pool:
            for case, run in [(case, pool.submit(*case)) for case in cases]:
                with self.subTest(case[1:]):
                    run.result()


class HalfABatch(WithHooks):
    """The relay drops a batch whose keys share a register. The test's own writes stand for the
    commands of the batch that have run."""

    def lose_batch(self, value, in_between):
        def lose():
            del self.hooks[value]
            in_between()
            return b""

        self.hooks[value] = lose

    def purge_partition_of(self, tag):
        def generation():  # in each linearizable bucket, the tag has the same partition
            self.ends(DONE, "put", "-b", "ordered", tag, "probe")
            out, _ = self.ends(DONE, "get", "--json", "-b", "ordered", tag)
            return json.loads(out)["revision"] // REVISIONS_A_GENERATION

        before = generation()
        in_every_partition = dict.fromkeys(range(300), "")
        self.ours(EVENTUAL).mset(in_every_partition)
        self.ours(EVENTUAL).delete(*in_every_partition)
        wait_until(lambda: generation() > before, "a purge")

    def test_the_other_keys_are_written_if_one_command_took_effect(self):
        self.start(purge_interval_s=86400)
        value = b"half of a batch"
        values = {f"{{shared}}{n}": value for n in range(3)}
        self.theirs().mset(values)
        self.ours().set("{shared}old", "")
        self.lose_batch(value, lambda: self.ours().set("{shared}0", value))
        counts, _ = self.imports(self.url, "-b", "redis")
        self.assertEqual(counts, {"imported": 3})
        self.assertEqual({key: self.ours().get(key) for key in values}, values)

    def test_a_key_that_was_deleted_before_a_purge_stays_deleted(self):
        """The revision jumps after a purge. If the import counted the jump as one change, it would
        miss the DEL."""
        self.start(purge_interval_s=1)
        value, ours = b"half of a batch", self.ours()
        self.theirs().mset({"{shared}kept": value, "{shared}deleted": value})

        def in_between():
            ours.set("{shared}deleted", value)
            ours.delete("{shared}deleted")
            self.purge_partition_of("shared")
            ours.set("{shared}kept", value)

        self.lose_batch(value, in_between)
        counts, said = self.imports(self.url, "-b", "redis", code=FAILED)
        self.assertEqual(counts, {"imported": 1, "failed": 1}, said)
        self.assertIn('"{shared}deleted"', said)
        self.assertFalse(ours.exists("{shared}deleted"))


class BehindAFirewall(WithRedis):
    def test_a_linearizable_database_needs_only_the_redis_port(self):
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.cluster = self.enterContext(with_merging(peers=1, partitions=16))
        with open(self.cluster.peers[0].config, "a", encoding="utf-8") as config:
            config.write('[advertise]\nclient = "%s:%d"\n' % silent.getsockname())
        self.cluster.start()
        # The command would not end in time if each batch waited for its deadline.
        self.theirs().mset({n: n for n in range(1000)})
        counts, _ = self.imports(self.url, "--in-flight=2", DEADLINE)
        self.assertEqual(counts, {"imported": 1000})


if __name__ == "__main__":
    unittest.main()
