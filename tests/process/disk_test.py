"""Full disks can be emptied, and `cluster-admin compact` gives the space back."""

import itertools
import json
import os
import threading
import unittest

import redis

import namespaces
from cluster import ADMIN, COTERIE, PATIENCE, run, wait_until
from redis_cluster import ATOMIC, EVENTUAL, PLAIN, RedisCluster
from small_disks import OwnDisks, fill_disk

VALUE = b"x" * 100_000
SMALL = b"x" * 3800
MIB = 1 << 20


class SmallDisks(OwnDisks, RedisCluster):
    def __init__(self, disk_mib, **options):
        if namespaces.outside:
            raise unittest.SkipTest(namespaces.outside)
        self.disk_mib = disk_mib
        super().__init__(**options)

    def client(self, database=PLAIN):
        return redis.Redis("127.0.0.1", self.redis_ports[0], database, socket_timeout=PATIENCE)

    def admin(self, *words):
        return run([ADMIN, "--node", self.peers[0].address("admin"), *words])


def free_bytes(peer):
    facts = os.statvfs(peer.data)
    return facts.f_bavail * facts.f_frsize


def refusal(client, key):
    """Writes a value. Returns the error, or None if there is none."""
    try:
        client.set(key, VALUE)
    except redis.ResponseError as error:
        return str(error)
    return None


def write_small(client, prefix, numbers):
    """Writes values that stay in the table, where only a merge frees their space."""
    with client.pipeline(transaction=False) as pipeline:
        for number in numbers:
            pipeline.set(f"{prefix}{number}", SMALL)
            if number % 200 == 0:
                pipeline.execute()
        pipeline.execute()


def write_until_refused(client):
    for number in range(5000):
        if error := refusal(client, f"key{number}"):
            return number, error
    raise AssertionError("the disk did not fill")


class FullDisks(unittest.TestCase):
    def assert_names_disk(self, error, peers):
        self.assertIn("disk", error)
        names = [peer.get("/v1/compact")["name"] for peer in peers]
        self.assertTrue(any(f"node {name}" in error for name in names), error)

    def put_until_refused(self, cluster, keys):
        """Returns the error of `coterie put`. A node that has refused a write may take the next
        one, because a checkpoint or a merge can free some room at any time."""
        for key in itertools.islice(keys, cluster.disk_mib * MIB // len(VALUE)):
            code, _, errors = run([COTERIE, *cluster.seeds(), "put", key, VALUE.decode()])
            if code != 0:
                return errors
        self.fail("the disks did not fill")

    def test_a_node_fills_its_disk(self):
        with SmallDisks(75, peers=1, shards=2) as cluster:
            cluster.start()
            peer, client = cluster.peers[0], cluster.client()
            write_small(cluster.client(EVENTUAL), "small", range(4000))
            count, error = write_until_refused(client)
            self.assertGreater(count, 100)
            self.assertTrue(error.startswith(("OOM", "command not allowed")), error)
            self.assert_names_disk(error, [peer])
            fill_disk(peer)
            code, out, errors = cluster.admin("compact")
            self.assertEqual(code, 0, out + errors)

            peer.kill()
            cluster.start()
            fill_disk(peer)
            self.assertEqual(client.get("key0"), VALUE)
            self.assertEqual(client.delete("key0"), 1)
            client.flushall()
            self.assertEqual(client.dbsize(), 0)
            wait_until(lambda: refusal(client, "again") is None, "the node takes writes again")
            self.assertEqual(cluster.admin("compact")[0], 0)
            self.assertGreater(free_bytes(peer), count * len(VALUE) // 2)
            self.assertEqual(client.get("again"), VALUE)

    def test_deleting_small_values_frees_a_disk_that_another_program_has_filled(self):
        with SmallDisks(100, peers=1) as cluster:
            cluster.start()
            peer, client = cluster.peers[0], cluster.client(EVENTUAL)
            write_small(client, "small", range(8000))
            self.assertEqual(peer.terminate(), 0)
            cluster.start()
            fill_disk(peer)
            for first in range(0, 7000, 500):
                client.delete(*(f"small{number}" for number in range(first, first + 500)))
            wait_until(lambda: free_bytes(peer) > 15 * MIB, "the space returns")
            self.assertEqual(client.mget(["small6999", "small7000"]), [None, SMALL])

    def test_another_program_fills_the_disks_of_the_other_owners(self):
        with SmallDisks(100) as cluster:
            cluster.start()
            plain, atomic, eventual = map(cluster.client, (PLAIN, ATOMIC, EVENTUAL))
            for number in range(40):
                atomic.hset("hash", f"field{number}", VALUE)
                eventual.set(f"old{number}", VALUE)
            plain.rpush("list", *["element" * 20] * 2000)
            others = cluster.peers[1:]
            for peer in others:
                fill_disk(peer)

            def is_full(peer):
                return peer.get("/v1/status") and "is full" in peer.log_text()

            self.assert_names_disk(write_until_refused(plain)[1], others)
            # An overwritten value frees its space, so only new keys keep the disks full.
            keys = (f"new{number}" for number in range(100_000))
            wait_until(lambda: all([refusal(eventual, next(keys)) for _ in range(20)])
                       and all(map(is_full, others)), "all full")
            self.assert_names_disk(self.put_until_refused(cluster, keys), others)

            self.assertEqual(len(plain.lpop("list", 3)), 3)
            self.assertTrue(plain.expire("list", 1000))
            self.assertEqual(atomic.hdel("hash", "field0"), 1)
            self.assertEqual(atomic.hget("hash", "field1"), VALUE)
            self.assertEqual(atomic.unlink("hash"), 1)
            self.assertEqual(eventual.delete("old0"), 1)
            code, _, errors = cluster.admin("bucket", "delete", "redis-eventual", "--yes")
            self.assertEqual(code, 0, errors)
            wait_until(lambda: refusal(plain, "again") is None, "the nodes take writes again")


class Compaction(unittest.TestCase):
    def test_it_frees_the_space_of_a_flush_that_has_just_ended(self):
        with SmallDisks(300, peers=1, shards=2) as cluster:
            cluster.start()
            peer, client = cluster.peers[0], cluster.client()
            write_small(client, "small", range(5000))
            self.assertEqual(cluster.admin("compact")[0], 0)
            self.assertGreater(peer.get("/v1/compact")["file_bytes"], 5000 * len(SMALL))
            client.flushdb()
            self.assertEqual(cluster.admin("compact")[0], 0)
            self.assertLess(peer.get("/v1/compact")["file_bytes"], 1000 * len(SMALL))

    def test_it_frees_space_and_keeps_the_writes_made_meanwhile(self):
        with SmallDisks(300, peers=1, shards=2) as cluster:
            cluster.start()
            peer, client = cluster.peers[0], cluster.client()
            for number in range(100):
                client.set(f"key{number}", VALUE)
            eventual = cluster.client(EVENTUAL)
            write_small(eventual, "small", range(15_000))
            self.assertEqual(peer.terminate(), 0)
            cluster.start()
            # The node would merge by itself if a third of the table were dead.
            for first in range(0, 4000, 500):
                eventual.delete(*(f"small{number}" for number in range(first, first + 500)))
            self.assertEqual(peer.terminate(), 0)
            cluster.start()
            status = json.loads(cluster.admin("compact", "--status", "--json")[1])["nodes"][0]
            self.assertGreater(status["reclaimable_bytes"], 10 * MIB)

            written, is_over = [], threading.Event()

            def write():
                while not is_over.is_set() and len(written) < 20_000:
                    client.set(f"new{len(written)}", len(written))
                    written.append(str(len(written)).encode())

            writer = threading.Thread(target=write)
            writer.start()
            free_before = free_bytes(peer)
            code, out, errors = cluster.admin("compact", "--json")
            is_over.set()
            writer.join()
            self.assertEqual(code, 0, out + errors)
            node = json.loads(out)["nodes"][0]
            self.assertEqual(node["state"], "done")
            self.assertGreater(node["bytes_before"] - node["bytes_after"], 12 * MIB)
            self.assertGreater(free_bytes(peer) - free_before, 8 * MIB)

            peer.kill()
            cluster.start()
            self.assertEqual(client.mget(f"new{i}" for i in range(len(written))), written)
            self.assertEqual(client.mget(f"key{i}" for i in range(100)), [VALUE] * 100)
            self.assertNotIn("compact", cluster.admin("doctor", "--duration", "1s")[1])


if __name__ == "__main__":
    namespaces.enter()
    unittest.main(verbosity=2)
