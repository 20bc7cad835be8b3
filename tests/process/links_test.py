"""The links between nodes: one that is broken, a slow node, and records that need a large frame."""

import pathlib
import socket
import struct
import subprocess
import time
import unittest

import redis

import namespaces
from cluster import ADMIN, COTERIE, PATIENCE, Cluster, run, wait_until
from namespaces import NamespacedCluster

REDIS_PORT = 6379
VALUE_BYTES = 16 << 20
HELLO = pathlib.Path(__file__).parent / "../unit/wire/golden/hello_client.hex"


class RedisInNamespaces(NamespacedCluster):
    def configure(self, peer, zone, cluster):
        super().configure(peer, zone,
                          cluster + '[[bucket]]\nname = "redis"\nkind = "linearizable"\n'
                          f'[redis]\nlisten = "{peer.host}:{REDIS_PORT}"\n')


def link_problems(peer, code="link_broken"):
    return [problem["text"] for problem in peer.get("/v1/status")["problems"]
            if problem["code"] == code]


class BrokenLink(unittest.TestCase):
    def test_commands_go_on_and_every_node_names_the_link(self):
        with RedisInNamespaces(partitions=16) as cluster:
            cluster.start()
            sender, receiver = cluster.peers[:2]
            client = redis.Redis(sender.host, REDIS_PORT)
            rounds = 0

            def count_and_ask(is_broken):
                nonlocal rounds
                rounds += 1
                self.assertEqual([client.incr(f"key{i}") for i in range(20)], [rounds] * 20)
                return all(bool(link_problems(peer)) == is_broken for peer in cluster.peers)

            count_and_ask(False)
            cluster.cut_port(sender, receiver, "peer")
            wait_until(lambda: count_and_ask(True), "every node names the link")
            for peer in cluster.peers:
                [text] = link_problems(peer)
                self.assertIn(f"on its peer port {receiver.address('peer')} (no answer)", text)
                self.assertEqual(peer.metric("coterie_link_broken"), 1)
            cluster.join()
            wait_until(lambda: count_and_ask(False), "no node names the link")


class SlowNode(unittest.TestCase):
    def test_commands_do_not_wait_for_it_and_every_node_names_it(self):
        round_trip_s = 0.7
        with RedisInNamespaces(partitions=16) as cluster:
            well, _, slow = cluster.peers
            cluster.slow_down(slow, "peer", 1000 * round_trip_s / 2)
            cluster.start()
            client = redis.Redis(well.host, REDIS_PORT)
            wait_until(lambda: client.incr("key") and
                       all(link_problems(peer, "node_slow") for peer in cluster.peers),
                       "every node names a slow node")
            [text] = link_problems(well, "node_slow")
            self.assertIn(f"is slow: its peer port {slow.address('peer')} ", text)

            def is_quick(*command):
                began = time.monotonic()
                client.execute_command(*command)
                return time.monotonic() - began < round_trip_s

            wait_until(lambda: is_quick("MSET", *range(40)), "a quick transaction")
            wait_until(lambda: is_quick("PUBLISH", "channel", "text"), "a quick message")


class LargeSiblings(unittest.TestCase):
    def tool(self, cluster, *words, value=None):
        done = subprocess.run([COTERIE, *words, "--deadline=60s", *cluster.seeds()], check=False,
                              input=value or b"", capture_output=True, timeout=2 * PATIENCE)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def admin(self, cluster, *words):
        code, out, errors = run([ADMIN, *words, "--node", cluster.peers[0].address("admin")])
        self.assertEqual(code, 0, out + errors)

    def check_values(self, cluster, values, *options):
        read = self.tool(cluster, "get", "key", *options)
        self.assertTrue(sorted(read.split()) == values, read[:100])

    def test_a_client_may_not_send_a_large_frame(self):
        with Cluster(peers=1) as cluster:
            cluster.start()
            door = ("127.0.0.1", cluster.peers[0].ports["client"])
            with socket.create_connection(door, PATIENCE) as raw:
                raw.sendall(bytes.fromhex(HELLO.read_text()))
                self.assertEqual(struct.unpack_from("<H", raw.recv(4096), 4), (1,))
                # With its header, this put is just above the 32 MiB of a client's frame.
                raw.sendall(struct.pack("<IHHQI4s", 32 << 20, 12, 0, 1, 0, b"COT1"))
                self.assertEqual(raw.recv(4096), b"")

    def test_concurrent_values_beyond_a_frame_are_repaired_restored_and_resolved(self):
        values = [letter * VALUE_BYTES for letter in (b"a", b"b")]
        with Cluster(extra=f"[limits]\nvalue_bytes = {VALUE_BYTES}\n", partitions=16) as cluster:
            cluster.start()
            for peer in cluster.peers:
                peer.kill()
            for peer, value in zip(cluster.peers, values):
                peer.start()
                wait_until(peer.is_ready, "the peer runs alone")
                self.tool(cluster, "put", "key", "-", "--blind", "--w=1", value=value)
                peer.kill()
            cluster.start()
            wait_until(lambda: all(peer.metric("coterie_hints_waiting") == 0
                                   for peer in cluster.peers), "the hints are delivered")
            self.check_values(cluster, values, "--r=all")
            self.admin(cluster, "backup", cluster.path("backup"))
            self.admin(cluster, "restore", cluster.path("backup"), "--replace", "--bucket=default")
            self.check_values(cluster, values)
            self.tool(cluster, "put", "key", "resolved")
            self.check_values(cluster, [b"resolved"], "--r=all")


if __name__ == "__main__":
    namespaces.enter()
    unittest.main()
