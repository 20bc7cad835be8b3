"""FLUSHDB and FLUSHALL: one moment at all nodes, and what they leave alone."""

import concurrent.futures
import json
import pathlib
import signal
import subprocess
import unittest

import redis

from cluster import ADMIN, COTERIE, PATIENCE, run, wait_until
from redis_cluster import ATOMIC, EVENTUAL, MERGING, PLAIN, with_merging


class WithFlushes(unittest.TestCase):
    def start(self, peers, shards=1):
        self.cluster = self.enterContext(with_merging(peers=peers, shards=shards, partitions=16))
        self.cluster.start()
        for peer in range(peers):
            wait_until(lambda at=peer: self.cluster.states(at) == ["alive"] * peers, "all alive")

    def client(self, peer=0, database=PLAIN):
        client = redis.Redis("127.0.0.1", self.cluster.redis_ports[peer], database,
                             socket_timeout=PATIENCE, decode_responses=True)
        self.addCleanup(client.connection_pool.disconnect)
        return client

    def admin(self, *words):
        code, out, errors = run([ADMIN, "--node", self.cluster.peers[0].address("admin"), *words])
        self.assertEqual(code, 0, out + errors)
        return out

    def tool(self, *words):
        code, out, errors = run([COTERIE, *words, *self.cluster.seeds()])
        self.assertEqual(code, 0, errors)
        return out

    def fill(self):
        """Writes small keys, and one with pages."""
        client = self.client()
        client.mset({f"old:{i}": i for i in range(30)})
        client.hset("old:large", mapping={f"field {i}": "x" * 200 for i in range(600)})

    def assert_keys(self, peer, *keys):
        client = self.client(peer)
        self.assertEqual(sorted(client.keys()), sorted(keys))
        self.assertEqual(client.dbsize(), len(keys))
        self.assertEqual(client.exists("old:0", "old:large"), 0)


class Moments(WithFlushes):
    def test_counters_at_all_nodes_begin_anew_together(self):
        self.start(4, shards=2)
        keys = [f"counter {i}" for i in range(4)]
        seen = []
        is_flushing = True

        def count(peer):
            client = self.client(peer)
            while is_flushing:
                transaction = client.pipeline()
                for key in keys:
                    transaction.incr(key)
                seen.append(transaction.execute())

        def flush(peer):
            client = self.client(peer)
            for turn in range(4):
                client.set(f"before {peer}", turn)
                counted = len(seen)
                wait_until(lambda: len(seen) > counted, "a transaction")
                client.flushdb()
                self.assertIsNone(self.client((peer + turn) % 4).get(f"before {peer}"))

        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            counters = [pool.submit(count, peer) for peer in (0, 1)]
            try:
                list(pool.map(flush, (2, 3)))
            finally:
                is_flushing = False
            for counter in counters:
                counter.result()
        self.assertEqual([counts for counts in seen if len(set(counts)) != 1], [])
        self.assertGreater(seen.count([1] * 4), 1)

    def test_a_node_that_is_frozen_or_dead_misses_nothing(self):
        self.start(3)
        self.fill()
        absent = self.cluster.peers[2]
        late = self.client(2)
        self.assertEqual(late.get("old:1"), "1")
        absent.signal(signal.SIGSTOP)
        self.client().flushdb()
        self.client(1).set("new", 1)
        absent.signal(signal.SIGCONT)
        self.assertEqual(late.mget("old:1", "new"), [None, "1"])
        self.assert_keys(2, "new")

        self.fill()
        absent.kill()
        self.client(1).flushdb(asynchronous=True)
        self.client().set("newer", 2)
        absent.start()
        self.cluster.wait_ready()
        self.assert_keys(2, "newer")

    def test_anti_entropy_repairs_a_database_that_was_flushed(self):
        self.start(3)
        self.client().flushdb()
        # Of two owners, the one with the lower id starts the repair. So the other nodes must send
        # their records to the node with the highest id. Ids are random, so each node has a turn.
        for number, absent in enumerate(self.cluster.peers):
            absent.kill()
            self.client((number + 1) % 3).mset({f"{number}:{i}": i for i in range(10)})
            absent.start()
            self.cluster.wait_ready()
            wait_until(lambda: self.cluster.states() == ["alive"] * 3, "all alive")
            wait_until(lambda: run([ADMIN, "--node", self.cluster.peers[0].address("admin"),
                                    "verify"])[0] == 0, "equal copies")

    def test_without_a_quorum_nothing_is_flushed(self):
        self.start(3)
        self.client().set("kept", 1)
        for peer in self.cluster.peers[1:]:
            peer.kill()
        wait_until(lambda: self.cluster.states().count("dead") == 2, "two dead nodes")

        def refusal():
            try:
                return str(self.client().flushdb())
            except redis.ConnectionError:  # a node without a quorum first hangs up
                return ""
            except redis.ResponseError as error:
                return str(error)

        wait_until(refusal, "an answer")
        self.assertIn("reaches too few", refusal())
        for peer in self.cluster.peers[1:]:
            peer.start()
        self.cluster.wait_ready()
        self.assertEqual(self.client(1).get("kept"), "1")


class Surroundings(WithFlushes):
    def test_what_stays_and_what_tools_show(self):
        self.start(1)
        client = self.client()
        self.admin("bucket", "set", "redis", "--feed", "1h")
        self.fill()
        script = client.script_load("return 7")
        client.execute_command("FUNCTION", "LOAD", "#!lua name=kept\n"
                               "redis.register_function('f', function() return 8 end)")
        self.tool("put", "-b", "redis", "old:1", "--sort-key", "kind", "plain")
        changes = ("changes", "-b", "redis", "--json", "--cursor", self.cluster.path("cursor"))
        self.assertIn("old:7", self.tool(*changes))
        backups = self.cluster.path("backups")
        self.admin("backup", backups)
        for database in (ATOMIC, EVENTUAL, MERGING):
            self.client(0, database).set("old", 1)

        client.flushall()
        client.set("new", 1)
        self.admin("backup", backups)
        for form in ("rdb", "jsonl"):
            exported = subprocess.check_output(
                [COTERIE, "export", "--bucket", "redis", "--format", form, *self.cluster.seeds()],
                stderr=subprocess.DEVNULL, timeout=PATIENCE)
            self.assertIn(b"new", exported)
            self.assertNotRegex(exported, b"old:[^1]")
        explained = json.loads(self.admin("explain", "--json", "--bucket", "redis", "old:2"))
        self.assertNotEqual(explained["owners"][0]["state"], "value")
        events = [json.loads(line) for line in self.tool(*changes).splitlines()]
        self.assertIn("flushed", events[0]["cause"])
        written = {event["key"] for event in events if event.get("value")}
        self.assertEqual(written - {"old:1"}, {"new"})
        for database in (ATOMIC, EVENTUAL, MERGING):
            self.assertEqual(self.client(0, database).keys(), [])
        self.assertEqual(client.evalsha(script, 0), 7)
        self.assertEqual(client.execute_command("FCALL", "f", 0), 8)
        self.assert_keys(0, "new")

        client.flushdb()
        self.assertIn("plain", self.tool("get", "-b", "redis", "old:1", "--sort-key", "kind"))
        self.admin("restore", backups, "--replace", "--bucket", "redis")
        wait_until(lambda: client.get("new") == "1", "the restored key")
        self.assert_keys(0, "new")
        self.assertIn("plain", self.tool("get", "-b", "redis", "old:1", "--sort-key", "kind"))

    def test_frequent_flushes_leave_no_traces_and_spoil_no_plan(self):
        self.start(1)
        peer = self.cluster.peers[0]
        self.admin("weight", peer.address("gossip"), "5")
        planned = json.loads(self.admin("plan", "--json"))["plan"]["hash"]
        client = self.client()
        for turn in range(140):
            self.assertEqual(client.incr("key"), 1, turn)
            client.flushdb()
        self.admin("commit", planned)
        self.assertLess(peer.log_text().count("uses epoch"), 10)
        self.assertLess(len(list(pathlib.Path(self.cluster.directory).rglob("epoch-*"))), 270)

    def test_an_eventual_database_keeps_what_is_written_during_its_flush(self):
        self.start(1)
        for database in (EVENTUAL, MERGING):
            client = self.client(0, database)
            old = [f"old:{i}" for i in range(1000)]
            client.mset(dict.fromkeys(old, 1))
            with concurrent.futures.ThreadPoolExecutor(1) as pool:
                flush = pool.submit(self.client(0, database).flushdb)
                while client.exists(*old[:30]) == 30 and not flush.done():
                    pass
                fresh = {f"fresh:{i}": 1 for i in range(50)}
                client.mset(fresh)
                flush.result()
            self.assertEqual(set(client.keys()), set(fresh))


if __name__ == "__main__":
    unittest.main()
