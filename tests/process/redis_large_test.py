"""Commands that are too large for one round: they work, stay atomic, and survive a killed node."""

import concurrent.futures
import unittest

import redis

from cluster import PATIENCE, SLOWNESS, wait_until
from redis_cluster import ATOMIC, PLAIN, RedisCluster

COUNT = 30_000
PADDING = "x" * 300  # so that each collection has more than 8 MiB


def connect(peer, database=PLAIN):
    return redis.Redis(peer.host, peer.ports["redis"], db=database, decode_responses=True,
                       socket_timeout=PATIENCE * SLOWNESS)


def name(number):
    return f"{number:06}{PADDING}"


def fill(add):
    for first in range(0, COUNT, 1000):
        add(range(first, first + 1000))


class LargeCommands(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(RedisCluster(peers=4))
        cls.cluster.start()
        cls.client = connect(cls.cluster.peers[0])
        fill(lambda numbers: cls.client.zadd("ranks", {name(n): n for n in numbers}))
        fill(lambda numbers: cls.client.rpush("list", *map(name, numbers)))

    def test_a_sorted_set_is_copied_and_trimmed(self):
        client = self.client
        self.assertTrue(client.copy("ranks", "trimmed"))
        self.assertEqual(client.zremrangebyscore("trimmed", 100, "(4100"), 4000)
        with client.pipeline() as transaction:
            transaction.zremrangebyrank("trimmed", -15_000, -1).expire("trimmed", 1000)
            self.assertEqual(transaction.zcard("trimmed").execute(), [15_000, True, 11_000])
        kept = [*range(100), *range(4100, 15_000)]
        other = connect(self.cluster.peers[1])
        self.assertEqual(other.zrange("trimmed", 0, -1), [name(n) for n in kept])
        self.assertEqual(other.zmscore("trimmed", [name(n) for n in (99, 100, 4100, 15_000)]),
                         [99, None, 4100, None])
        self.assertEqual(len(list(other.zscan_iter("trimmed", count=5000))), len(kept))

    def test_results_are_stored_also_by_scripts(self):
        client = self.client
        script = """redis.call('SORT', 'list', 'ALPHA', 'DESC', 'STORE', 'sorted')
                    return redis.call('ZUNIONSTORE', KEYS[1], 2, 'ranks', 'ranks')"""
        self.assertEqual(client.eval(script, 1, "doubled"), COUNT)
        self.assertEqual(client.zscore("doubled", name(7)), 14)
        self.assertEqual(client.lrange("sorted", 0, -1), [name(n) for n in reversed(range(COUNT))])

    def test_one_command_brings_more_than_a_round_takes(self):
        client = connect(self.cluster.peers[2], ATOMIC)
        fields = {name(n): str(n) for n in range(2 * COUNT)}
        with client.pipeline(transaction=False) as pipeline:
            pipeline.set("before", 1).hset("hash", mapping=fields).hlen("hash")
            self.assertEqual(pipeline.execute(), [True, len(fields), len(fields)])
        self.assertEqual(client.hgetall("hash"), fields)

    def test_readers_see_a_renamed_list_whole_and_writers_lose_nothing(self):
        client, other = self.client, connect(self.cluster.peers[3])
        client.copy("list", "{one}list")
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            renaming = pool.submit(client.rename, "{one}list", "{two}list")
            additions = 0
            while not renaming.done():
                additions += 1
                self.assertEqual(other.incr("{two}counter"), additions)
                lengths = other.pipeline().llen("{one}list").llen("{two}list").execute()
                self.assertIn(lengths, ([COUNT, 0], [0, COUNT]))
            self.assertTrue(renaming.result())
        self.assertEqual(other.get("{two}counter"), str(additions))
        self.assertEqual(other.lindex("{two}list", -1), name(COUNT - 1))

    def test_zz_the_keys_come_free_if_the_node_of_a_large_change_dies(self):
        victim = self.cluster.peers[3]
        probe = redis.Redis(self.cluster.peers[0].host, self.cluster.peers[0].ports["redis"],
                            socket_timeout=0.2)

        def is_locked():
            try:
                probe.exists("orphan")
                return False
            except redis.TimeoutError:
                return True

        script = "for i = 1, 8 do redis.call('COPY', 'list', '{orphan}' .. i) end"
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            copying = pool.submit(connect(victim).eval, script, 1, "orphan")
            wait_until(lambda: is_locked() or copying.done(), "a lock")
            victim.kill()
        lengths = {self.client.llen(f"{{orphan}}{number}") for number in range(1, 9)}
        self.assertIn(lengths, ({0}, {COUNT}))
        self.assertTrue(self.client.copy("list", "orphan"))
        self.assertEqual(self.client.llen("orphan"), COUNT)


if __name__ == "__main__":
    unittest.main()
