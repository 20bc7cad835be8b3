"""The keys and bytes of buckets, and their size limits, on more nodes than copies."""

import json
import time
import unittest
import urllib.request

import redis

from cluster import ADMIN, COTERIE, PATIENCE, run, wait_until
from redis_cluster import ATOMIC, EVENTUAL, MERGING, PLAIN, with_merging

NAMES = {PLAIN: "redis", ATOMIC: "redis-atomic", EVENTUAL: "redis-eventual", MERGING: "merging"}
LIMIT = 200_000
VALUE = "x" * 2000


class Sizes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(with_merging(peers=4, shards=2, partitions=16))
        cls.cluster.start()

    def setUp(self):
        self.client().flushall()

    def client(self, db=PLAIN, node=0):
        client = redis.Redis("127.0.0.1", self.cluster.redis_ports[node], db,
                             decode_responses=True, socket_timeout=PATIENCE)
        self.addCleanup(client.connection_pool.disconnect)
        return client

    def admin(self, *words):
        return run([ADMIN, "--node", self.cluster.peers[0].address("admin"), *words])

    def limit(self, db, *more):
        code, _, errors = self.admin("bucket", "set", NAMES[db], "--max-size", "200kB", *more)
        self.assertEqual(code, 0, errors)
        self.addCleanup(self.admin, "bucket", "set", NAMES[db], "--max-size", "none")

    def size(self, db, node=0):
        buckets = (self.cluster.peers[node].get("/v1/buckets") or {}).get("buckets", [])
        return next(((each["keys"], each["bytes"]) for each in buckets
                     if each["name"] == NAMES[db] and each["is_complete"]), None)

    def fill(self, db, write):
        """Writes until the bucket refuses, and checks the refusal and the size."""
        with self.assertRaisesRegex(redis.ResponseError, f"{NAMES[db]} has reached .* 200kB"):
            for number in range(2 * LIMIT // len(VALUE)):
                write(number)
        wait_until(lambda: (self.size(db) or (0, 0))[1] >= 0.95 * LIMIT, "a bucket at its limit")
        self.assertLess(self.size(db)[1], 1.25 * LIMIT)
        wait_until(lambda: "bucket_full" in self.admin("status", "--json")[1], "a warning")

    def works(self, write):
        try:
            return write()
        except redis.ResponseError:
            return False

    def test_dbsize_is_exact_at_every_node(self):
        writer, readers = self.client(), [self.client(node=node) for node in range(4)]
        for turn, reader in enumerate(readers):
            writer.mset({f"{turn}-{number}": 1 for number in range(20)})
            self.assertEqual(reader.dbsize(), 19 * turn + 20)
            writer.delete(f"{turn}-0")
            self.assertEqual(reader.dbsize(), 19 * turn + 19)
        writer.set("brief", 1, px=1)
        written = time.time()
        wait_until(lambda: time.time() > written + 0.01, "the key's expiry")
        self.assertEqual([reader.dbsize() for reader in readers], [76] * 4)

    def test_each_view_counts_a_key_once(self):
        for db in (PLAIN, ATOMIC, EVENTUAL):
            client = self.client(db)
            for number in range(10):
                client.set(f"key{number}", "x" * 5000)
            client.set("key0", "y" * 6000)
            client.delete("key1")
            expected = (9, 9 * (4 + 5000 + 64) + 1000)
            wait_until(lambda: self.size(db, node=3) == expected, f"the size of {NAMES[db]}")
            self.assertEqual(client.info("memory")["used_memory_dataset"], expected[1])
        listed = json.loads(self.admin("bucket", "list", "--json")[1])["buckets"]
        self.assertEqual([each["keys"] for each in listed if each["name"] == "redis"], [9])
        self.assertRegex(self.admin("bucket", "list")[1], r"redis-atomic .* 9 +46.6 kB")
        address = self.cluster.peers[1].address("admin")
        with urllib.request.urlopen(f"http://{address}/metrics", timeout=PATIENCE) as page:
            self.assertIn(b'coterie_bucket_keys{bucket="redis"} 9\n', page.read())

    def test_a_collection_counts_the_same_whether_its_pages_are_stored_or_not(self):
        client = self.client()
        element = 2 + 8 + 8 + 100  # the collection's id, the index, the overhead, the value
        for turn in range(1, 6):
            client.rpush("list", *["x" * 100] * 150)
            expected = (1, 4 + 1 + 64 + 150 * turn * element)
            wait_until(lambda: self.size(PLAIN) == expected, f"{expected} in turn {turn}")
        client.ltrim("list", 0, 0)
        wait_until(lambda: self.size(PLAIN) == (1, 4 + 1 + 64 + element), "the trimmed size")

    def test_large_changes_and_flushes_keep_the_counts(self):
        client = self.client()
        for _ in range(10):
            client.rpush("list", *["x" * 100] * 1000)
        size = 4 + 1 + 64 + 10_000 * 118
        self.assertTrue(client.copy("list", "copy"))
        wait_until(lambda: self.size(PLAIN) == (2, 2 * size), "the size of both lists")
        client.flushdb()
        self.assertEqual([self.client(node=node).dbsize() for node in range(4)], [0] * 4)
        wait_until(lambda: self.size(PLAIN) == (0, 0), "an empty database")

    def test_a_full_bucket_refuses_only_growth(self):
        self.limit(PLAIN)
        client = self.client()
        self.assertEqual(client.config_get("maxmemory*"),
                         {"maxmemory": str(LIMIT), "maxmemory-policy": "noeviction"})
        self.assertEqual(self.client(ATOMIC).config_get("maxmemory"), {"maxmemory": "0"})
        with self.assertRaisesRegex(redis.ResponseError, "bucket set redis --max-size"):
            client.config_set("maxmemory", "1gb")
        self.fill(PLAIN, lambda number: client.set(f"key{number}", VALUE))
        with self.assertRaisesRegex(redis.ResponseError, "has reached its limit"):
            client.mset({f"more{number}": VALUE for number in range(20)})
        self.assertTrue(client.set("key0", VALUE.upper()) and client.expire("key1", 600))
        pipeline = client.pipeline(transaction=False).get("key0").mset({"{key0}": VALUE * 9})
        self.assertEqual(pipeline.execute(raise_on_error=False)[0], VALUE.upper())
        self.assertTrue(self.client(ATOMIC).set("other", VALUE))
        self.assertEqual(client.delete(*(f"key{number}" for number in range(50))), 50)
        wait_until(lambda: self.works(lambda: client.set("again", VALUE)), "room after deletes")

    def test_a_bucket_that_refuses_is_full_for_all_shards(self):
        self.limit(PLAIN)
        client = self.client()
        for _ in range(8):
            client.flushdb()
            self.fill(PLAIN, lambda number: client.set(f"key{number}", VALUE))
            taken = [number for number in range(40)
                     if self.works(lambda: client.set(f"more{number}", VALUE))]
            self.assertEqual(taken, [])

    def test_the_limit_holds_for_data_in_one_partition(self):
        self.limit(ATOMIC, "--evict", "volatile")
        client = self.client(ATOMIC)
        self.assertEqual(client.info("memory")["maxmemory_policy"], "volatile-lru")
        self.fill(ATOMIC, lambda _: client.rpush("list", VALUE))
        self.assertEqual(client.lpop("list"), VALUE)
        client.flushdb()
        wait_until(lambda: self.works(lambda: client.rpush("list", VALUE)), "room after a flush")

    def test_eventual_buckets_have_limits(self):
        for db in (EVENTUAL, MERGING):
            self.limit(db)
            client = self.client(db)
            self.fill(db, lambda number: client.set(f"key{number}", VALUE))
            self.assertTrue(client.set("key0", "short"))
            self.assertEqual(client.delete("key1"), 1)

    def test_senseless_limits_are_refused(self):
        for words, advice in ((["--evict", "lru"], "needs a size limit"),
                              (["--max-size", "1kB"], "between 64kB and"),
                              (["--max-size", "lots"], "500MB")):
            code, _, errors = self.admin("bucket", "set", "redis", *words)
            self.assertNotEqual(code, 0)
            self.assertIn(advice, errors)

    def test_native_clients_get_the_refusal_at_once(self):
        self.assertEqual(self.admin("bucket", "create", "small", "--max-size", "64kB")[0], 0)
        self.addCleanup(self.admin, "bucket", "delete", "small", "--yes")
        numbers = iter(range(1000))
        put = [COTERIE, *self.cluster.seeds(), "put", "--bucket", "small"]
        wait_until(lambda: "small has reached its limit of 64kB"
                   in run([*put, f"key{next(numbers)}", VALUE * 20])[2], "a refusal")

    def test_the_counts_survive_a_crash_and_a_missing_node(self):
        self.client().mset({f"key{number}": "value" for number in range(10, 60)})
        expected = (50, 50 * (5 + 5 + 64))
        peer = self.cluster.peers[3]
        peer.kill()
        # DBSIZE settles the locks that the dead node may have left; a purge would take a minute.
        self.assertEqual(self.client(node=1).dbsize(), 50)
        wait_until(lambda: self.size(PLAIN) == expected, "the size without one node")
        peer.start()
        self.cluster.wait_ready()
        wait_until(lambda: self.size(PLAIN, node=3) == expected, "the size at the restarted node")


if __name__ == "__main__":
    unittest.main()
