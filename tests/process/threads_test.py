"""One short case for each kind of work that passes between the threads of a node.

The full check runs these cases under ASan and TSan, where the longer tests of the same features
would take too long. So each node has two shards, and the data is as small as the work allows."""

import concurrent.futures
import contextlib
import json
import random
import re
import threading
import unittest
from collections.abc import Callable, Iterator

import redis

from backup_test import admin, admin_command
from cluster import PATIENCE, Peer, run, wait_until
from redis_cluster import ATOMIC, EVENTUAL, PLAIN, RedisCluster

MIB = 1 << 20
KEYS = [f"key{number}" for number in range(12)]


def noise(size: int) -> bytes:
    return random.Random(size).randbytes(size)


def thread_names(peer: Peer) -> list[str]:
    return run(["ps", "-T", "-o", "comm=", "-p", str(peer.process.pid)])[1].splitlines()


def works(write: Callable[[], object], allowed_errors: str = "") -> bool:
    try:
        write()
        return True
    except redis.ResponseError as error:
        # A newer redis-py moves the code of an error from its text into the name of its class.
        if not re.search(allowed_errors, repr(error), re.IGNORECASE):
            raise
        return False


def retry(write: Callable[[], object]) -> None:
    """On a busy machine, a flush may be given up, and a write beside it may end in doubt."""
    wait_until(lambda: works(write, "CLUSTERDOWN|TRYAGAIN|may or may not"), "a successful write")


@contextlib.contextmanager
def meanwhile(step: Callable[[int], object]) -> Iterator[None]:
    """Calls `step` with 1, 2, 3 and so on. The first call ends before the block begins."""
    ends = threading.Event()

    def repeat() -> None:
        for number in range(2, 100_000):
            step(number)
            if ends.wait(0.1):
                return

    step(1)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        running = pool.submit(repeat)
        try:
            yield
        finally:
            ends.set()
        running.result()


class WithShards(unittest.TestCase):
    def start(self, peers: int = 3) -> None:
        self.cluster = self.enterContext(RedisCluster(peers, shards=2, partitions=16))
        self.cluster.start()
        self.addCleanup(self.stop)
        wait_until(lambda: all(self.cluster.states(at) == ["alive"] * peers for at in range(peers)),
                   "all alive")

    def stop(self) -> None:
        """ASan finds leaks only in a process that ends by itself."""
        for peer in self.cluster.peers:
            self.assertEqual(peer.terminate(), 0, peer.log_text()[-3000:])

    def client(self, database: int = PLAIN, node: int = 0) -> redis.Redis:
        client = redis.Redis("127.0.0.1", self.cluster.redis_ports[node], database,
                             socket_timeout=PATIENCE)
        self.addCleanup(client.connection_pool.disconnect)
        return client


class Redis(WithShards):
    def count_beside(self) -> contextlib.AbstractContextManager[None]:
        client = self.client()
        return meanwhile(lambda number: self.assertEqual(client.incr("counter"), number))

    def test_a_large_change_stores_a_list(self) -> None:
        self.start(peers=2)
        client, other = self.client(), self.client(node=1)
        elements = [noise(90_000 + number) for number in range(100)]  # more than a round takes
        with self.count_beside():
            self.assertEqual(client.rpush("list", *elements), len(elements))
        self.assertIn("large changes", thread_names(self.cluster.peers[0]))
        self.assertTrue(other.lrange("list", -2, -1) == elements[-2:])

    def test_a_long_string_is_edited_moved_and_read_whole(self) -> None:
        self.start()
        client, other = self.client(), self.client(node=1)
        wait_until(lambda: works(lambda: client.setbit("sparse", 8 * 9 * MIB, 1)),
                   "an epoch that allows long strings")
        with self.count_beside():
            client.setrange("sparse", 5, noise(100_000))
            client.rename("sparse", "moved")
            self.assertTrue(other.get("moved")
                            == (bytes(5) + noise(100_000)).ljust(9 * MIB, b"\0") + b"\x80")
        self.assertIn("large changes", thread_names(self.cluster.peers[1]))

    def test_a_flush_resets_the_counters_of_all_shards_together(self) -> None:
        self.start()
        client, other = self.client(), self.client(node=1)

        def count() -> None:
            transaction = other.pipeline()
            for key in KEYS:
                transaction.incr(key)
            self.assertEqual(len(set(transaction.execute())), 1)

        with meanwhile(lambda _: retry(count)):
            for _ in range(2):
                retry(lambda: client.hset("paged", mapping=dict.fromkeys(range(100), "x" * 1000)))
                retry(client.flushdb)
                self.assertEqual(self.client(node=2).hlen("paged"), 0)
        self.client(EVENTUAL).mset(dict.fromkeys(KEYS, 1))
        retry(client.flushall)
        self.assertEqual([self.client(each, 2).keys() for each in (PLAIN, EVENTUAL)], [[], []])

    def test_the_sizes_of_all_shards_are_summed_and_limited(self) -> None:
        self.start()
        client = self.client()
        client.mset(dict.fromkeys(KEYS, 1))
        with self.count_beside():
            self.assertEqual([self.client(node=node).dbsize() for node in range(3)],
                             [len(KEYS) + 1] * 3)
        admin(self.cluster, "bucket", "set", "redis", "--max-size", "64kB")
        with self.assertRaisesRegex(redis.ResponseError, "has reached its limit of 64kB"):
            for number in range(100):
                client.set(f"more{number}", "x" * 8000)
        client.delete(*(f"more{each}" for each in range(number)))
        wait_until(lambda: works(lambda: client.set("again", "x" * 8000)), "room after deletes")


class Backups(WithShards):
    def test_a_snapshot_shows_one_moment_of_all_shards(self) -> None:
        self.start()
        client, directory = self.client(node=1), self.cluster.path("backups")
        client.hset("paged", mapping=dict.fromkeys(range(100), "x" * 1000))

        def has_snapshot() -> bool:
            """On a busy machine, the shards may miss the pause. The backup then says so."""
            words = admin_command(self.cluster, "backup", directory, "--max-pause=2000")
            return json.loads(run(words)[1])["snapshot"]

        with meanwhile(lambda number: client.mset(dict.fromkeys(KEYS, number))):
            wait_until(has_snapshot, "a backup with a snapshot")
        retry(client.flushdb)
        admin(self.cluster, "restore", directory, "--replace", "--bucket=redis")
        wait_until(lambda: client.exists(KEYS[0]), "the restored bucket")
        self.assertEqual(len(set(client.mget(KEYS))), 1)
        self.assertEqual(client.hlen("paged"), 100)

    def test_a_full_and_an_incremental_backup_are_restored(self) -> None:
        self.start()
        clients = [self.client(each) for each in (PLAIN, ATOMIC, EVENTUAL)]
        directory = self.cluster.path("backups")
        for client in clients:
            client.mset(dict.fromkeys(KEYS, noise(3000)))
        self.assertTrue(admin(self.cluster, "backup", directory, "--no-snapshot")["full"])
        for client in clients:
            client.delete(KEYS[0])
            client.set(KEYS[1], "new")
        self.assertFalse(admin(self.cluster, "backup", directory, "--no-snapshot")["full"])
        for client in clients:
            client.set(KEYS[0], "late")
        admin(self.cluster, "restore", directory, "--replace")
        for client in clients:
            self.assertEqual(client.mget(KEYS), [None, b"new", *[noise(3000)] * 10])


class Table(WithShards):
    def test_runs_are_merged_and_then_compacted_and_scrubbed_beside_writes(self) -> None:
        self.start(peers=1)
        peer, = self.cluster.peers
        expected = {}

        def write(client: redis.Redis, number: int) -> None:
            """Also overwrites keys of earlier runs, and has a value for the value files."""
            values = {f"{key}-{number % 3}": noise(100 + number) for key in KEYS}
            values["large"] = noise(100_000 + number)
            client.mset(values)
            expected.update(values)

        for number in range(4):  # Each stop writes a run, and four runs are merged.
            write(self.client(EVENTUAL), number)
            self.stop()
            self.cluster.start()
        client = self.client(EVENTUAL)
        with meanwhile(lambda number: write(client, 4 + number)):
            admin(self.cluster, "compact")
            admin(self.cluster, "scrub")
            wait_until(lambda: peer.metric("coterie_scrub_running") == 0, "the end of the scrub")
        for name in ("coterie_store_checkpoints_total", "coterie_scrub_records_total"):
            wait_until(lambda: peer.metric(name), name)
        peer.kill()
        self.cluster.start()
        self.assertTrue(self.client(EVENTUAL).mget(list(expected)) == list(expected.values()))


if __name__ == "__main__":
    unittest.main()
