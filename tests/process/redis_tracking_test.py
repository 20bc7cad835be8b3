"""CLIENT TRACKING and CLIENT UNBLOCK across the nodes and shards of a cluster."""

import contextlib
import signal
import socket
import threading
import unittest

from cluster import PATIENCE, wait_until
from redis_cluster import ATOMIC, PLAIN, RedisCluster

ALL = None  # the invalidation of all keys


class CacheDropped(AssertionError):
    """A node that hears nothing from another for two seconds invalidates all keys."""


class Client:
    """A connection that keeps a cache of its GET commands, as a library does."""

    def __init__(self, peer, version=3, database=PLAIN):
        self.socket = socket.create_connection((peer.host, peer.ports["redis"]), PATIENCE)
        self.lines = self.socket.makefile("rb")
        self.cache = {}
        self.invalidated = []
        self("HELLO", version)
        self("SELECT", database)

    def close(self):
        self.lines.close()
        self.socket.close()

    def send(self, *words):
        texts = [str(word).encode() for word in words]
        self.socket.sendall(b"*%d\r\n" % len(texts)
                            + b"".join(b"$%d\r\n%s\r\n" % (len(text), text) for text in texts))

    def read(self):
        """Returns the first character of the next reply or message, and its value."""
        line = self.lines.readline().decode().rstrip()
        kind, rest = line[0], line[1:]
        if kind == "_" or rest == "-1" and kind != ":":
            return kind, None
        if kind in "$=":
            return kind, self.lines.read(int(rest) + 2)[:-2].decode()
        if kind in "*~>%":
            return kind, [self.read()[1] for _ in range(int(rest) * (2 if kind == "%" else 1))]
        return kind, int(rest) if kind == ":" else rest

    def __call__(self, *words):
        self.send(*words)
        kind, value = self.read()
        while kind == ">":
            self.invalidated += value[1] or [ALL]
            for key in value[1] or list(self.cache):
                self.cache.pop(key, None)
            kind, value = self.read()
        assert kind != "-", value
        return value

    def get(self, key):
        self("PING")  # takes the messages that have come
        if key not in self.cache:
            self.cache[key] = self("GET", key)
        return self.cache[key]

    def hears(self, key):
        wait_until(lambda: self("PING") and key in self.invalidated, f"an invalidation of {key}")
        self.invalidated.clear()

    def hears_by_name(self, key):
        """Raises CacheDropped if the node has invalidated all keys instead."""
        try:
            wait_until(lambda: self("PING") and key in self.invalidated, key, PATIENCE / 10)
        except AssertionError:
            if ALL in self.invalidated:
                raise CacheDropped(key) from None
        self.hears(key)


class TrackingTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(RedisCluster(shards=2, partitions=16))
        cls.cluster.start()

    def connect(self, index, *tracking, **options):
        client = self.enterContext(contextlib.closing(Client(self.cluster.peers[index], **options)))
        if tracking:
            client("CLIENT", "TRACKING", *tracking)
        return client

    def test_changes_at_other_nodes_reach_the_cache(self):
        for database in PLAIN, ATOMIC:
            for attempts_left in reversed(range(4)):
                try:
                    self.follow_changes(database)
                    break
                except CacheDropped:  # a busy machine can cause that
                    if attempts_left == 0:
                        raise

    def follow_changes(self, database):
        reader = self.connect(0, "on", database=database)
        watcher = self.connect(2, "on", "BCAST", "PREFIX", "k", database=database)
        writer = self.connect(1, database=database)
        writer("DEL", "k1", "k2", "hash")
        # With so many keys, the register of the atomic database has pages.
        writer("MSET", *(word for n in range(150) for word in (f"other{n}", "x" * 1000)))
        for key, words, value in (
                ("k1", ("SET", "k1", "a"), "a"),
                ("k2", ("MSET", "k3", "b", "k2", "b", "k4", "b"), "b"),
                ("k1", ("EVAL", "redis.call('rename', 'k2', 'k1')", 0), "b"),
                ("k1", ("DEL", "k1"), None)):
            reader.get(key)
            writer(*words)
            reader.hears_by_name(key)
            watcher.hears_by_name(key)
            self.assertEqual(reader.get(key), value)
        writer("SET", "brief", "x", "PX", 500)
        wait_until(lambda: reader.get("brief") is None, "the expiry in the cache")
        writer("HSET", "hash", "brief", "x", "lasting", "y")
        writer("HPEXPIRE", "hash", 500, "FIELDS", 1, "brief")
        if reader("HGET", "hash", "brief"):
            reader.hears_by_name("hash")
        self.assertEqual(reader.get("k3"), "b")
        writer("FLUSHDB")
        wait_until(lambda: reader.get("k3") is None, "the flush in the cache")

    def test_a_cache_ends_with_the_last_of_many_concurrent_writes(self):
        keys = [f"busy{number}" for number in range(4)]
        readers = [self.connect(0, "on"), self.connect(1, "on", "BCAST")]

        def write(client):
            for turn in range(100):
                client("INCR", keys[turn % 4])

        writers = [threading.Thread(target=write, args=[self.connect(index)]) for index in (1, 2)]
        for writer in writers:
            writer.start()
        while any(writer.is_alive() for writer in writers):
            for reader in readers:
                for key in keys:
                    reader.get(key)
        wait_until(lambda: all(reader.get(key) == "50" for reader in readers for key in keys),
                   "the last values in both caches")

    def test_redirect_and_unblock_reach_each_shard(self):
        reader, writer = self.connect(0), self.connect(1)
        for turn in range(2):  # the shards take the connections in turn
            other = self.connect(0, version=2)
            number = other("CLIENT", "ID")
            other.send("BLPOP", "nothing", 0)
            wait_until(lambda: reader("CLIENT", "UNBLOCK", number) == 1, "a blocked client")
            self.assertIsNone(other.read()[1])
            other("SUBSCRIBE", "__redis__:invalidate")
            reader("CLIENT", "TRACKING", "on", "REDIRECT", number)
            reader("GET", "sent")
            writer("SET", "sent", turn)
            while (message := other.read()[1])[2] is ALL:  # a busy machine can cause that
                reader("GET", "sent")
                writer("INCR", "sent")
            self.assertEqual(message, ["message", "__redis__:invalidate", ["sent"]])

    def test_the_cache_is_flushed_when_a_node_freezes_or_dies(self):
        reader, writer = self.connect(0, "on"), self.connect(1)
        victim = self.cluster.peers[2]
        victim.signal(signal.SIGSTOP)
        reader.hears(ALL)
        victim.signal(signal.SIGCONT)
        wait_until(lambda: self.cluster.states() == ["alive"] * 3, "all nodes alive")
        watcher = self.connect(1, "on")
        victim.kill()
        watcher.hears(ALL)
        reader.get("later")
        writer("SET", "later", "x")
        wait_until(lambda: reader.get("later") == "x", "a change while a node is down")
        watcher("PING")
        watcher.invalidated.clear()
        victim.start()
        watcher.hears(ALL)
        self.cluster.wait_ready()


if __name__ == "__main__":
    unittest.main()
