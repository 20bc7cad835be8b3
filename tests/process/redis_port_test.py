"""The Redis port of real peers: routing, waiting, bad input, and peers that stop or die."""

import concurrent.futures
import signal
import socket
import threading
import unittest

import redis

from cluster import ADMIN, COTERIE, PATIENCE, run, wait_until
from redis_cluster import ATOMIC, EVENTUAL, PLAIN, RedisCluster


class WithCluster(unittest.TestCase):
    def client(self, peer=0, database=PLAIN):
        client = redis.Redis("127.0.0.1", self.cluster.redis_ports[peer], database,
                             socket_timeout=PATIENCE)
        self.addCleanup(client.connection_pool.disconnect)
        return client

    def connect(self, peer=0):
        address = ("127.0.0.1", self.cluster.redis_ports[peer])
        return self.enterContext(socket.create_connection(address, timeout=PATIENCE))

    def block(self, command, peer=0):
        """Returns a connection whose blocking command has begun."""
        connection = self.connect(peer)
        connection.sendall(b"PING\r\n" + command + b"\r\n")
        self.assertEqual(connection.recv(7), b"+PONG\r\n")
        return connection

    def exchange(self, sent, connection=None):
        """Sends the bytes and ends the input. Returns all answers."""
        connection = connection or self.connect()
        connection.sendall(sent)
        connection.shutdown(socket.SHUT_WR)
        with connection.makefile("rb") as answers:
            return answers.read()


class Commands(WithCluster):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(RedisCluster(shards=2))
        cls.cluster.start()

    def test_every_peer_serves_every_key(self):
        values = {f"key{i}": b"%d" % i for i in range(100)}
        values |= {"": b"empty", "k" * 392: b"a", "k" * 393: b"b", "k" * 50_000: b"c"}
        self.assertTrue(self.client(0).mset(values))
        self.assertEqual(self.client(1).mget([*values, "absent"]), [*values.values(), None])
        self.assertEqual(self.client(2).delete(*values, "absent"), len(values))

    def test_a_pipeline_keeps_the_order_of_each_key(self):
        pipeline = self.client().pipeline(transaction=False)
        for i in range(3000):
            pipeline.set(f"order{i % 7}", i).get(f"order{i % 7}")
        self.assertEqual(pipeline.execute()[1::2], [b"%d" % i for i in range(3000)])

    def test_a_client_may_write_a_large_pipeline_before_it_reads(self):
        pipeline = self.client().pipeline(transaction=False)
        for _ in range(300):
            pipeline.echo("x" * 100_000)
        self.assertEqual(list(map(len, pipeline.execute())), [100_000] * 300)

    def test_a_transaction_takes_any_keys_in_both_layouts(self):
        for database in (PLAIN, ATOMIC):
            pipeline = self.client(0, database).pipeline().set("ta", 1).incr("tb").get("tc")
            self.assertEqual(pipeline.execute(), [True, 1, None])
            self.assertEqual(self.client(1, database).mget("ta", "tb"), [b"1", b"1"])

    def test_watch_sees_a_write_through_another_peer(self):
        with self.client(0).pipeline() as pipeline:
            pipeline.watch("watched")
            self.client(1).set("watched", "theirs")
            pipeline.multi()
            self.assertRaises(redis.WatchError, pipeline.set("watched", "ours").execute)
        self.assertEqual(self.client(2).get("watched"), b"theirs")

    def test_blocked_clients_get_each_element_once(self):
        waiting = [self.block(b"BLPOP urgent jobs 0", i % 3) for i in range(6)]
        self.client().rpush("jobs", 0, 1, 2)
        self.client().rpush("urgent", 3, 4, 5)
        self.assertEqual(sorted(int(each.recv(100).split()[-1]) for each in waiting), [*range(6)])
        self.assertIsNone(self.client().blpop(["urgent", "jobs"], 0.05))

    def test_a_blocked_client_that_has_left_takes_nothing(self):
        self.assertEqual(self.exchange(b"", self.block(b"BLPOP left 0")), b"")
        self.client().rpush("left", "kept")
        self.assertEqual(self.client(1).blpop("left", PATIENCE), (b"left", b"kept"))

    def test_the_command_coterie_reads_strings_and_says_how_to_do_the_rest(self):
        for database, bucket in ((PLAIN, "redis"), (ATOMIC, "redis-atomic")):
            def coterie(*words):
                return run([COTERIE, *words, "--bucket", bucket, *self.cluster.seeds()])

            client = self.client(0, database)
            client.set("{tool}text", "hello")
            client.hset("tool-hash", "a", 1)
            self.assertEqual(coterie("get", "{tool}text"), (0, "hello", ""))
            file = self.cluster.path("plain.tsv")
            with open(file, "w", encoding="utf-8") as out:
                out.write("tool-line\t1\n")
            for words, code, message in (
                    (("get", "--raw", "{tool}text"), 3, "not found"),
                    (("get", "tool-hash"), 3, "is a Redis hash"),
                    (("delete", "tool-hash"), 3, f"/{database} DEL KEY"),
                    (("delete", "tool-hash", "--all"), 2, "DEL in redis-cli"),
                    (("export", "--count"), 0, "stored records"),
                    (("add", "tool-count", "1"), 0, "INCRBY"),
                    (("import", file), 0, "Redis clients do not see"),
                    (("put", "{tool}text", "plain"), 0, "SET KEY VALUE"),
                    (("get", "{tool}text"), 0, "also names a Redis string")):
                result = coterie(*words)
                self.assertEqual(result[0], code, result)
                self.assertIn(message, result[2])
            self.assertEqual(coterie("get", "--raw", "{tool}text"), (0, "plain", ""))
            for key in ("{tool}text", "tool-count", "tool-line"):
                self.assertEqual(coterie("delete", "--raw", key), (0, "", ""))
            self.assertEqual(client.delete("{tool}text", "tool-hash"), 2)

    def test_an_eventual_database_serves_plain_strings(self):
        client = self.client(0, EVENTUAL)
        client.mset({"a": 1, "b": 2})
        client.set("a", "newer", ex=1000)
        self.assertEqual(self.client(1, EVENTUAL).mget("a", "b", "c"), [b"newer", b"2", None])
        self.assertAlmostEqual(client.ttl("a"), 1000 - PATIENCE / 2, delta=PATIENCE / 2 + 1)
        self.assertEqual((client.ttl("b"), client.strlen("a"), client.type("c")), (-1, 5, b"none"))
        self.assertIn("newer", run([COTERIE, *self.cluster.seeds(), "get", "--bucket",
                                    "redis-eventual", "a"])[1])
        self.assertEqual((client.delete("a", "c"), client.exists("a", "b")), (1, 1))
        for command in ("INCR b", "SET b 1 NX", "BLPOP b 0"):
            with self.assertRaisesRegex(redis.ResponseError, "needs a linearizable bucket"):
                client.execute_command(*command.split())
        self.assertRaisesRegex(redis.ResponseError, "1 to 400 bytes", client.get, "k" * 401)

    def test_a_protocol_error_arrives_although_more_bytes_follow(self):
        self.assertEqual(self.exchange(b"SET early 1\r\n" + b"*1\r\n" * 1_000_000),
                         b"+OK\r\n-ERR Protocol error: expected '$', got '*'\r\n")

    def test_a_million_commands_in_one_write_are_answered(self):
        self.assertEqual(self.exchange(b"PING\n" * 1_000_000).count(b"+PONG\r\n"), 1_000_000)

    def test_a_client_that_never_reads_is_cut_off(self):
        connection = self.connect()
        command = b"*2\r\n$4\r\nECHO\r\n$1000000\r\n" + b"x" * 1_000_000 + b"\r\n"
        with self.assertRaises(ConnectionError):
            for _ in range(500):
                connection.sendall(command)
        self.assertTrue(self.client().ping())


class Peers(WithCluster):
    def test_a_client_that_comes_just_before_the_node_serves_waits_for_it(self):
        self.cluster = self.enterContext(RedisCluster(peers=1))
        self.cluster.peers[0].start()
        # The first node of a new cluster listens for a second before it serves.
        wait_until(lambda: "redis.listen" in self.cluster.peers[0].log_text(), "the port")
        self.assertEqual(self.exchange(b"PING\r\n"), b"+PONG\r\n")

    def test_each_change_counts_once_while_owners_die_and_freeze(self):
        self.cluster = self.enterContext(RedisCluster())
        self.cluster.start()
        counts = [0] * 12
        stop = threading.Event()

        def count(index):
            client = self.client()
            while not stop.is_set():
                self.assertEqual(client.incr(f"counter{index}"), counts[index] + 1)
                counts[index] += 1

        def wait_for_progress():
            before = list(counts)
            wait_until(lambda: any(each.done() for each in counters)
                       or all(now > then + 5 for now, then in zip(counts, before)), "progress")

        with concurrent.futures.ThreadPoolExecutor(len(counts)) as pool:
            counters = [pool.submit(count, i) for i in range(len(counts))]
            try:
                waiting = [self.block(b"BLPOP queue%d 0" % i) for i in range(8)]
                wait_for_progress()
                self.cluster.peers[1].kill()
                wait_for_progress()
                self.cluster.peers[1].start()
                self.cluster.wait_ready()
                wait_until(lambda: self.cluster.states() == ["alive"] * 3, "all peers alive")
                for number in (signal.SIGSTOP, signal.SIGCONT):
                    self.cluster.peers[2].signal(number)
                    wait_for_progress()
            finally:
                stop.set()
        for each in counters:
            each.result()
        for i, connection in enumerate(waiting):
            self.client().rpush(f"queue{i}", "job")
            self.assertIn(b"job", connection.recv(100))

    def test_the_error_for_a_missing_bucket_names_the_command_that_helps(self):
        self.cluster = self.enterContext(RedisCluster(peers=1, extra="", settings=""))
        self.cluster.start()
        advice = self.exchange(b"SET a 1\r\n").decode().split("cluster-admin")[1]
        wait_until(lambda: run([ADMIN, *advice.split()])[0] == 0, "the bucket created")
        wait_until(lambda: self.exchange(b"SET a 1\r\n") == b"+OK\r\n", "a working database")

    def test_a_stopping_peer_answers_all_that_it_has_executed(self):
        self.cluster = self.enterContext(RedisCluster(peers=1, shards=2))
        self.cluster.start()
        blocked, busy = self.block(b"BLPOP never 0"), self.connect()
        busy.sendall(b"INCR n\r\nPING\r\n" * 4000)
        with busy.makefile("rb") as answers:
            self.assertEqual(answers.readline(), b":1\r\n")
            self.assertEqual(self.cluster.peers[0].terminate(), 0)
            answered = 1 + answers.read().count(b":")
        self.assertEqual(blocked.recv(100), b"")
        self.cluster.start()
        self.assertEqual(int(self.client().get("n")), answered)


if __name__ == "__main__":
    unittest.main()
