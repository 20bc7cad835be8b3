"""The HTTP port of a cluster with more nodes than copies, while nodes hang, stop and die."""

import concurrent.futures
import os
import signal
import socket
import unittest
from http.client import IncompleteRead
from unittest import mock

from http_cluster import HttpCluster
from cluster import wait_until

KEYS = [f"k{i}" for i in range(40)]
LARGE = b"v" * (16 << 20)


class Faults(unittest.TestCase):
    def start(self, peers):
        self.cluster = self.enterContext(HttpCluster(peers=peers))
        self.cluster.start()
        self.cluster.create("carts", "--resolver", "merge", "--feed", "1h")

    def client(self, at=0):
        return self.enterContext(self.cluster.client(at))

    def test_additions_and_the_feed_go_on_while_a_node_dies(self):
        self.start(peers=4)
        http, lines = self.client(), self.client(1).feed("carts").lines()
        least, most = dict.fromkeys(KEYS, 0), dict.fromkeys(KEYS, 0)
        add = [{"op": "change", "key": key, "operations": [{"op": "add", "amount": 1}]}
               for key in KEYS]
        for turn in range(4):
            if turn == 1:
                self.cluster.peers[3].kill()
            for key, result in zip(KEYS, http.batch("carts", add)):
                least[key] += "changed" in result
                most[key] += "changed" in result or result["error"]["executed"] == "unknown"
        self.assertGreaterEqual(min(least.values()), 3)
        counts = {record["key"]: int(record["values"][0]["value"])
                  for page in http.pages("carts") for record in page}
        for key in KEYS:
            self.assertTrue(least[key] <= counts[key] <= most[key], key)
        seen = {}
        while any(seen.get(key, 0) < least[key] for key in KEYS):
            seen |= {event["key"]: int(event["values"][0]["value"])
                     for event in next(lines)["events"] if event["kind"] == "record"}
        wait_until(lambda: [node["address"] for node in http.send("GET", "/v1/nodes").json["nodes"]
                            if node["state"] == "dead"] == [self.cluster.peers[3].address("http")],
                   "the dead node in the list")

    def test_a_node_that_stops_ends_its_streams_and_waits(self):
        self.start(peers=3)
        lines = self.client().feed("carts").lines()
        next(lines)
        waiter, read = self.client(), {"op": "read", "key": "lock"}
        revision = waiter.transact(read).json["revision"]
        with concurrent.futures.ThreadPoolExecutor() as pool:
            waits = pool.submit(waiter.transact, read, after_revision=revision, wait_ms=60_000)
            self.assertFalse(concurrent.futures.wait([waits], 0.5).done)
            self.assertEqual(self.cluster.peers[0].terminate(), 0)
            self.assertEqual(waits.result().json["revision"], revision)
        self.assertTrue(list(lines)[-1]["error"]["retryable"])

    def test_an_unknown_bucket_is_retryable_only_at_a_node_that_may_be_behind(self):
        self.start(peers=3)
        http = self.client()
        for peer, is_retryable in ((2, False), (1, True)):
            self.assertEqual(self.cluster.peers[peer].terminate(), 0)
            wait_until(lambda: [node["state"] for node in http.send("GET", "/v1/nodes")
                                .json["nodes"]].count("alive") == peer, "the stop of a node")
            self.assertEqual(http.get("crats", "k").error["retryable"], is_retryable)

    def test_a_node_that_stops_answers_the_requests_that_are_on_their_way(self):
        self.start(peers=3)
        peer = self.cluster.peers[0]
        kept, silent = self.client(), self.client()
        begun = self.enterContext(socket.create_connection((peer.host, peer.ports["http"])))
        begun.sendall(b"GET /livez HTTP/1.1\r\n")
        for client in (kept, silent):
            client.get("carts", "key")
        lines = self.client().feed("carts").lines()
        next(lines)
        peer.process.terminate()
        list(lines)  # the stream ends when the node begins to stop
        begun.sendall(b"Host: localhost\r\n\r\n")
        answer = kept.change("carts", "key", {"op": "add", "amount": 1})
        self.assertEqual((answer.outcome, answer.headers["Connection"]), (200, "close"))
        self.assertIn(b" 200 ", begun.recv(100))
        last_words = silent.connection.sock.recv(1000)
        self.assertRegex(last_words, b'(?s)^HTTP/1.1 408 .*shutting down.*"executed":"no"')
        self.assertEqual(peer.process.wait(), 0)

    def test_large_answers_are_bounded(self):
        self.cluster = self.enterContext(HttpCluster(peers=1))
        with open(self.cluster.peers[0].config, "a", encoding="utf-8") as config:
            config.write(f"[limits]\nvalue_bytes = {len(LARGE)}\n")
        self.cluster.start()
        http = self.client()
        http.put("newest", "large", LARGE)
        results = http.batch("newest", [{"op": "get", "key": "large"}] * 3
                             + [{"op": "delete", "key": "large"}])
        # The delete must not overtake the read that the client will repeat.
        self.assertEqual([list(result) for result in results], [["record"]] * 2 + [["error"]] * 2)
        self.assertTrue(all(result["error"]["retryable"] for result in results[2:]))
        unread = []
        for _ in range(24):  # a shard keeps 256 MiB, and the kernel some more
            idle = self.client().connection
            idle.request("GET", "/v1/buckets/newest/keys/large")
            unread.append(self.enterContext(idle.getresponse()))
        self.assertTrue(unread.pop().read() == LARGE)
        self.assertRaises((IncompleteRead, ConnectionError),
                          lambda: [len(answer.read()) for answer in unread])

    def test_the_results_of_all_batches_together_are_bounded(self):
        self.cluster = self.enterContext(HttpCluster(peers=1))
        # With so much memory, the batches of the shard may hold 32 MiB. It is enough for one.
        with open(self.cluster.peers[0].config, "a", encoding="utf-8") as config:
            config.write(f"[limits]\nmemory_bytes = {320 << 20}\n")
        # ASan would keep so much freed memory that the node reaches its limit, and brakes.
        options = os.environ.get("ASAN_OPTIONS", "") + ":quarantine_size_mb=16"
        with mock.patch.dict(os.environ, ASAN_OPTIONS=options):
            self.cluster.start()
        self.client().put("newest", "large", LARGE[:1 << 20])
        reads = [{"op": "get", "key": "large"}] * 30
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            batches = list(pool.map(lambda http: http.batch("newest", reads),
                                    [self.client() for _ in range(4)]))
        self.assertTrue(all("record" in results[0] for results in batches))
        self.assertIn("is full", str([result.get("error") for result in sum(batches, [])]))
        self.assertTrue(all("record" in result for result in self.client().batch("newest", reads)))

    def test_errors_say_whether_a_write_may_have_happened(self):
        self.start(peers=3)
        http = self.client()
        http.put("default", "key", "old", w="all")
        for peer in self.cluster.peers[1:]:
            peer.signal(signal.SIGSTOP)
        doubt = http.put("newest", "key", "v")
        self.assertEqual((doubt.status, doubt.error["executed"]), (504, "unknown"))
        for peer in self.cluster.peers[1:]:
            peer.kill()
        self.cluster.wait_for("/readyz", "unavailable")
        for answer in (http.get("default", "key"), http.put("default", "key", "new"),
                       http.put("ordered", "key", "new")):
            self.assertEqual((answer.status, answer.error["executed"], answer.error["retryable"]),
                             (503, "no", True))
        self.assertEqual(http.put("default", "key", "new", w=1).headers["Coterie-Weak"], "true")
        self.assertEqual(http.get("default", "key", r=1).body, b"new")
        self.assertEqual(http.change("carts", "n", {"op": "add", "amount": 1}, w=1).status, 200)


if __name__ == "__main__":
    unittest.main(verbosity=2)
