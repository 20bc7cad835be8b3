"""/v1/activity, slow requests and the log in JSON, on real nodes."""

import json
import signal
import socket
import time
import unittest

from cluster import COTERIE, PATIENCE, run, wait_until
from redis_cluster import BUCKETS, RedisCluster


def redis(peer, *commands):
    """Sends commands one after the other. Each must have an answer of one line."""
    with socket.create_connection(("127.0.0.1", peer.ports["redis"]), PATIENCE) as connection:
        with connection.makefile("rb") as answers:
            for command in commands:
                connection.sendall(command.encode() + b"\r\n")
                answer = answers.readline()
                assert answer[:1] in b"+:*", answer


def slow_lines(peer):
    lines = map(json.loads, peer.log_text().split("\n")[:-1])
    return [line for line in lines if line["component"] == "slow"]


class Activity(unittest.TestCase):
    def setUp(self):
        settings = BUCKETS + '[log]\nformat = "json"\nslow_ms = 200\n'
        self.cluster = self.enterContext(RedisCluster(shards=2, extra=settings))
        self.cluster.start()
        self.first = self.cluster.peers[0]
        wait_until(lambda: all(self.cluster.states(i) == ["alive"] * 3 for i in range(3)),
                   "the nodes know each other")
        self.ids = [peer.get("/v1/activity")["node"] for peer in self.cluster.peers]

    def nodes(self):
        by_id = {node["id"]: node for node in self.first.get("/v1/activity")["nodes"]}
        return [by_id[each] for each in self.ids]

    def complete_reports(self):
        nodes = []

        def have_all_answered():
            nodes[:] = self.nodes()
            return all(node.get("shards_answering") == 2 for node in nodes)

        wait_until(have_all_answered, "all shards of all nodes answer")
        return nodes

    def test_one_node_reports_the_requests_and_resources_of_all(self):
        second = self.cluster.peers[1]
        redis(second, *["INCR my-counter"] * 30, *(f"EXISTS key{i}" for i in range(20)))
        wait_until(lambda: {owner["id"] for node in self.complete_reports()
                            for owner in node["owners"] if owner["writes"]["count"] >= 20}
                   == set(self.ids), "the answer times of all owners, not only of the quorum")
        for _ in range(3):
            code, _, errors = run([COTERIE, "put", *self.cluster.seeds(), "--blind", "--w=all",
                                   "my-cart", "x" * 100000])
            self.assertEqual(code, 0, errors)
        nodes = self.complete_reports()
        # A busy machine may cause a few more tries.
        self.assertIn(nodes[1]["latency"]["change"]["count"], range(30, 35))
        self.assertIn(nodes[1]["latency"]["read"]["count"], range(20, 25))
        self.assertEqual([nodes[i]["latency"]["read"]["count"] for i in (0, 2)], [0, 0])
        hot = max((key for node in nodes for key in node["hot_keys"]),
                  key=lambda key: key["per_second"])
        self.assertEqual((hot["bucket"], hot["key"]), ("redis", "my-counter"))
        self.assertIn(("my-cart", 3), [(key["key"], key["siblings"])
                                       for node in nodes for key in node["siblings"]["keys"]])
        self.assertGreater(sum(node["network"]["sent_bytes"] for node in nodes), 1200000)
        for node in nodes:
            self.assertGreater(node["network"]["received_bytes"], 300000)
            self.assertGreater(node["cpu"]["seconds"], 0)
            self.assertTrue(0 < node["memory"]["anonymous_bytes"] < node["memory"]["limit_bytes"])
            self.assertTrue(0 < node["disk"]["free_bytes"] < node["disk"]["total_bytes"])
        self.assertAlmostEqual(second.metric("process_start_time_seconds"),
                               time.time() - second.metric("coterie_uptime_seconds"), delta=5)
        self.assertNotIn("my-c", json.dumps(self.first.get("/v1/activity?keys=false")["nodes"]))
        self.assertIsNone(self.first.get("/v1/activity?keys=no"))

    def test_a_frozen_owner_is_named_and_does_not_block_the_report(self):
        def waited(operation):
            return [line for peer in self.cluster.peers for line in slow_lines(peer)
                    if line["operation"] == operation and line.get("owner") == self.ids[2]
                    and line["owners_ms"] > 200 and not line["forwarded"]]

        def freeze(meanwhile):
            frozen.signal(signal.SIGSTOP)
            for number in range(30):
                connection = socket.create_connection(("127.0.0.1", self.first.ports["redis"]))
                self.enterContext(connection).sendall(b"INCR my-key%d\r\n" % number)
            meanwhile()
            frozen.signal(signal.SIGCONT)

        def check_report():
            nodes = self.nodes()
            self.assertIsNone(nodes[0]["error"])
            self.assertLessEqual({node["error"]["code"] for node in nodes[1:]}, {"silent", "down"})
            wait_until(lambda: self.first.metric("coterie_requests_slow_total"), "a slow request")

        frozen = self.cluster.peers[2]
        self.cluster.peers[1].kill()
        freeze(check_report)
        # The log takes few lines a second, and on a busy machine others may have used them up.
        for _ in range(8):
            time.sleep(2)
            if waited("change"):
                break
            freeze(lambda: time.sleep(0.5))
        wait_until(lambda: waited("change"), "a line that names the frozen node")
        line = waited("change")[0]
        self.assertEqual(line["bucket"], "redis")
        self.assertIn(f"(longest for {self.ids[2][:8]})", line["message"])
        self.assertNotIn("my-key", self.first.log_text())
        wait_until(lambda: "my-key" in json.dumps(self.nodes()[0]["slow_requests"]), "its key")


if __name__ == "__main__":
    unittest.main(verbosity=2)
