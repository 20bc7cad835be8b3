"""Buckets that evict at their limit, and the removal of expired and flushed keys."""

import concurrent.futures
import itertools
import unittest

import redis

from cluster import ADMIN, PATIENCE, run, wait_until
from redis_cluster import ATOMIC, EVENTUAL, MERGING, PLAIN, SETTINGS, RedisCluster, with_merging
from redis_cluster import BUCKETS as DATABASES

BUCKETS = {PLAIN: "redis", ATOMIC: "redis-atomic", EVENTUAL: "redis-eventual", MERGING: "merging"}
LIMIT = 200_000
VALUE = "v" * 925
ROOM = 200  # keys, because a key counts about 75 bytes besides its value
HOT = [f"hot:{i}" for i in range(20)]
NUMBERS = itertools.count()


class Caches(unittest.TestCase):
    """The last test kills a node."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(with_merging(peers=4, shards=2, partitions=16))
        cls.cluster.start()

    def client(self, db, node=0):
        client = redis.Redis("127.0.0.1", self.cluster.redis_ports[node], db,
                             decode_responses=True, socket_timeout=PATIENCE)
        self.addCleanup(client.connection_pool.disconnect)
        return client

    def limit(self, db, policy, limit):
        code, _, err = run([ADMIN, "--node", self.cluster.peers[0].address("admin"), "bucket",
                            "set", BUCKETS[db], "--max-size", f"{limit}B", "--evict", policy])
        self.assertTrue(code == 0 or "already has these settings" in err, err)

    def cache(self, db, policy="lru", limit=LIMIT):
        """Returns a client of an empty database that evicts."""
        client = self.client(db)
        client.flushdb()
        self.limit(db, policy, limit)
        wait_until(lambda: len({peer.metric("coterie_epoch_number") for peer in self.cluster.peers
                                if peer.is_running()}) == 1, "the limit at all nodes")
        return client

    def size(self, db):
        client = self.client(db)
        size = client.info("memory")["used_memory_dataset"]
        client.connection_pool.disconnect()
        return size

    def total(self, metric):
        return sum(peer.metric(metric) for peer in self.cluster.peers)

    def evicted(self):
        return self.total("coterie_evicted_keys_total")

    def write(self, client, count, name="cold:{}", **options):
        pipeline = client.pipeline(transaction=False)
        for _ in range(count):
            pipeline.set(name.format(next(NUMBERS)), VALUE, **options)
        pipeline.execute()

    def churn(self, client, reader, rounds=15):
        """Writes a tenth of the limit in each round, and reads the hot keys at another node."""
        for _ in range(rounds):
            self.write(client, ROOM // 10)
            self.assertEqual([key for key in HOT if reader.get(key) is None], [])

    def settles(self, db, limit=LIMIT):
        wait_until(lambda: self.size(db) <= limit, "the size is within the limit")
        self.assertGreater(self.size(db), 0.85 * limit)

    def test_hot_keys_survive_in_each_kind_of_database(self):
        for db, name in BUCKETS.items():
            with self.subTest(name):
                client = self.cache(db)
                client.mset(dict.fromkeys([*HOT, "unread"], VALUE))
                self.churn(client, self.client(db, node=2))
                self.settles(db)
                self.assertFalse(client.exists("unread"))

    def flood(self, commands, connections=1):
        """Sends the commands to all nodes at once. Returns the sizes that the bucket has had."""
        client = self.cache(PLAIN)
        ports = self.cluster.redis_ports * connections
        floods = [redis.Connection("127.0.0.1", port, socket_timeout=PATIENCE) for port in ports]
        for flood in floods:
            self.addCleanup(flood.disconnect)
            flood.connect()
        batches = [commands() for _ in floods]
        for flood, batch in zip(floods, batches):
            flood.send_packed_command(flood.pack_commands(batch))
        sizes = []
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            replies = pool.submit(
                lambda: {flood.read_response() for _ in batches[0] for flood in floods})
            while concurrent.futures.wait([replies], 0.005).not_done:
                sizes.append(client.info("memory")["used_memory_dataset"])
        self.assertEqual(replies.result(), {b"OK"})
        return sizes

    def test_a_flood_is_slowed_and_not_refused(self):
        sizes = self.flood(lambda: [("SET", f"cold:{next(NUMBERS)}", VALUE) for _ in range(ROOM)])
        self.assertLessEqual(max(sizes), 1.1 * LIMIT)
        self.settles(PLAIN)

    def test_large_writes_wait_for_their_room(self):
        def tenth():
            return [word for _ in range(ROOM // 10) for word in (f"cold:{next(NUMBERS)}", VALUE)]
        sizes = self.flood(lambda: [("MSET", *tenth()) for _ in range(2)], connections=3)
        self.assertLessEqual(max(sizes), 1.1 * LIMIT)
        self.settles(PLAIN)

    def test_a_new_limit_evicts_keys_that_nobody_has_used_since(self):
        for db in (PLAIN, ATOMIC):
            client = self.cache(db, "none", 10 * LIMIT)
            self.write(client, ROOM, "{{tag}}:{}")
            for number in range(ROOM // 4):
                client.rpush(f"list:{number}", *[VALUE] * 4)
            self.limit(db, "lru", LIMIT)
            self.settles(db)
            self.assertTrue(client.keys("{tag}:*"))
            self.assertLessEqual({client.llen(key) for key in client.keys("list:*")}, {4})

    def test_volatile_spares_keys_without_expiry(self):
        for db in (PLAIN, EVENTUAL):
            client = self.cache(db, "volatile")
            client.mset(dict.fromkeys(HOT, VALUE))
            for _ in range(15):
                self.write(client, ROOM // 10, ex=3600)
            self.settles(db)
            self.assertEqual(client.exists(*HOT), len(HOT))
            with self.assertRaisesRegex(redis.ResponseError, "limit"):
                for _ in range(10 * ROOM):
                    self.write(client, 1)
            self.assertEqual(client.exists(*HOT), len(HOT))

    def test_evictions_are_counted_and_announced(self):
        client = self.cache(PLAIN, limit=LIMIT // 3)
        client.config_set("notify-keyspace-events", "Ee")
        self.addCleanup(client.config_set, "notify-keyspace-events", "")
        listener = self.client(PLAIN, node=1).pubsub(ignore_subscribe_messages=True)
        self.addCleanup(listener.close)
        listener.subscribe("__keyevent@0__:evicted")
        before = self.evicted()
        events = []

        def hears():
            self.write(client, 5)
            events.append(listener.get_message())
            return events[-1] is not None

        wait_until(hears, "an event")
        self.assertFalse(client.exists(events[-1]["data"]))
        self.assertGreater(self.evicted(), before)
        self.assertGreater(sum(self.client(PLAIN, node).info("stats")["evicted_keys"]
                               for node in range(4)), 0)

    def test_expired_and_flushed_keys_are_removed_without_a_request(self):
        client = self.cache(PLAIN, "none", 10 * LIMIT)
        self.write(client, 50, px=200)
        client.set("lasting", VALUE)
        wait_until(lambda: self.size(PLAIN) < 2 * len(VALUE), "no expired key", PATIENCE / 3)
        before = self.evicted()
        self.write(client, ROOM)

        def leftovers():
            client.flushdb()  # the removal waits for a pause in the flushes
            return self.total("coterie_flushed_bytes")

        wait_until(lambda: leftovers() > 0, "the leftovers of a flush")
        client.set("later", VALUE)
        wait_until(lambda: self.total("coterie_flushed_bytes") == 0, "no leftovers")
        self.assertEqual(client.get("later"), VALUE)
        self.assertEqual(self.evicted(), before)

    def test_z_another_owner_decides_when_a_node_is_killed(self):
        client, reader = self.cache(PLAIN), self.client(PLAIN, node=2)
        client.mset(dict.fromkeys(HOT, VALUE))
        self.churn(client, reader, 8)
        self.cluster.peers[3].kill()
        wait_until(lambda: all(self.cluster.states(node)[3] != "alive" for node in range(3)),
                   "the death is noticed")
        self.churn(client, reader)
        self.settles(PLAIN)


class LargePartitions(unittest.TestCase):
    def test_keys_expire_in_turn(self):
        """The cleanup reads only the due slices of such partitions, and must return for the rest.
        The pipelines are unordered, because locks would leave many slices due."""
        cluster = self.enterContext(RedisCluster(
            peers=1, partitions=16, extra=DATABASES + "[purge]\ninterval_seconds = 86400\n",
            settings=SETTINGS + "ordered_pipelines = false\n"))
        cluster.start()
        client = redis.Redis("127.0.0.1", cluster.redis_ports[0], PLAIN, socket_timeout=PATIENCE)
        self.addCleanup(client.connection_pool.disconnect)

        def write(numbers, value="", seconds=None):
            pipeline = client.pipeline(transaction=False)
            for number in numbers:
                pipeline.set(f"{seconds}:{number}", value, ex=seconds)
            pipeline.execute()

        def size():
            return client.info("memory")["used_memory_dataset"]

        for first in range(0, 9000, 100):
            write(range(first, first + 100))
        lasting = size()
        for seconds in (6, 2):
            write(range(200), VALUE, seconds)
        wait_until(lambda: size() <= lasting, "no expired key")
        self.assertEqual(client.dbsize(), 9000)


if __name__ == "__main__":
    unittest.main()
