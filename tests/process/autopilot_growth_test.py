"""New nodes find their cluster, and the autopilot joins them."""

import pathlib
import select
import socket
import struct
import time
import unittest

from cluster import PATIENCE, wait_until
from load import Load
from piloted_cluster import PilotedCluster, RedisWriter, verdict, wait_for_verdict
from redis_cluster import BUCKETS, answers_ping
from releases import LAST_OF_0_2, node_of

HELLO = pathlib.Path(__file__).parent / "../unit/wire/golden/hello_peer.hex"


def hello_of(member):
    """Returns the frame with which this member opens a connection to a peer."""
    def on_wire(digits):
        return struct.pack("<QQ", int(digits[:16], 16), int(digits[16:], 16))

    status = member.get("/v1/status")
    node, = (each["id"] for each in status["nodes"]
             if each["addresses"]["gossip"] == member.address("gossip"))
    frame = bytes.fromhex(HELLO.read_text())
    return frame[:72] + on_wire(status["cluster"]["id"]) + on_wire(node) + frame[104:]


class Growth(unittest.TestCase):
    def test_three_nodes_become_five_and_one_is_lost_for_good(self):
        with PilotedCluster() as cluster:
            cluster.start()
            cluster.set_policy("--join", "on", "--replace-after", "2s", patience="3s")
            load = Load(cluster, in_flight=4, a_second=100)
            self.addCleanup(load.process.kill)
            writer = RedisWriter(cluster.peers[0])
            self.addCleanup(writer.stop)
            load.wait_for(100)
            cluster.arrive()
            cluster.arrive()
            cluster.wait_for_members(cluster.peers)
            self.assertEqual(cluster.actions(), ["join"])
            load.wait_for(100)

            # A write that the SDK has sent to the dying node may fail, so the SDK starts anew.
            report = load.stop()
            self.assertEqual(report["failed"], 0, report)
            lost = cluster.peers[1]
            lost.kill()
            later = Load(cluster, "relaxed", in_flight=4, a_second=100, file="later")
            self.addCleanup(later.process.kill)
            living = [peer for peer in cluster.peers if peer is not lost]
            cluster.wait_for_members(living)
            self.assertEqual(cluster.actions(), ["join", "remove"])
            later.wait_for(50)
            writer.stop()
            report = later.stop()
            self.assertEqual(report["failed"], 0, report)
            self.assertEqual(writer.errors, [])

            # Each key has three copies again, so a further node may fail.
            nodes = cluster.peers[0].get("/v1/status")["nodes"]
            self.assertEqual(sum(node["partitions"] for node in nodes), 3 * 16)
            wait_until(lambda: cluster.try_admin("verify")[0] == 0, "all copies are equal")
            cluster.peers[0].kill()
            later.verify(self)
            load.verify(self)
            self.assertEqual(writer.missing_at(cluster.peers[4]), [])

    def test_the_connection_of_a_peer_waits_for_a_newcomer(self):
        with PilotedCluster() as cluster:
            cluster.start()
            cluster.wait_well()
            hello, newcomer = hello_of(cluster.peers[0]), cluster.arrive()
            wait_for_verdict(newcomer, "cluster that it has found")

            def dial():
                door = ("127.0.0.1", newcomer.ports["peer"])
                raw = self.enterContext(socket.create_connection(door, PATIENCE))
                raw.sendall(hello)
                return raw

            def is_greeted(others=0):
                began, raw, has_outwaited = time.monotonic(), dial(), False
                for _ in range(others):
                    dial()
                while True:
                    is_ready = newcomer.is_ready()
                    if select.select([raw], [], [], 0.002)[0]:
                        break
                    has_outwaited = is_ready
                    self.assertLess(time.monotonic() - began, PATIENCE)
                if struct.unpack_from("<H", raw.recv(4096), 4) == (1,):
                    return time.monotonic() - began < 1.9
                self.assertGreater(time.monotonic() - began, 1.9, "refused without a wait")
                self.assertFalse(has_outwaited, "refused by a node that serves")
                return False

            self.assertFalse(is_greeted(others=400))
            cluster.admin("autopilot", "set", "--patience", "1s", "--join", "on")
            # Dial without pauses, so that a connection is waiting when the node becomes ready.
            self.assertTrue(any(is_greeted() for _ in range(int(PATIENCE / 2))))

    def test_a_waiting_node_says_what_it_waits_for(self):
        with PilotedCluster() as cluster:
            early = cluster.arrive()
            wait_for_verdict(early, "has found none yet at " + cluster.peers[0].address("gossip"))
            founders = cluster.peers[:3]
            for peer in founders:
                peer.start()
            stranger = cluster.arrive(cluster=f'gossip_key = "{"ab" * 16}"\n')
            spare = cluster.arrive(spare=True)
            wait_for_verdict(stranger, "uses another gossip_key")
            wait_for_verdict(early, "cluster that it has found; run `cluster-admin join")
            wait_for_verdict(spare, "replaces no dead members")
            self.assertFalse(early.is_ready() or answers_ping(early.ports["redis"]))
            cluster.set_policy("--join", "on", "--replace-after", "1h", "--dry-run")
            wait_for_verdict(early, "a dry run")
            wait_until(lambda: cluster.pilot()["next"], "the advice to join")
            self.assertEqual(len(cluster.members()), 3)
            cluster.set_policy("--dry-run=off")
            cluster.wait_for_members([*founders, early])
            self.assertIn("waits until the autopilot replaces a dead member", verdict(spare))

    def test_a_newcomer_dies_during_its_join(self):
        # The cluster begins with joins on. Slow streams keep the change open.
        extra = BUCKETS + "[first_start]\nautopilot_join = true\n"
        slow = "[streams]\nbytes_per_second = 65536\n"
        with PilotedCluster(extra=extra + slow) as cluster:
            cluster.start()
            founders = list(cluster.peers)
            cluster.set_policy("--replace-after", "2s")
            load = Load(cluster, in_flight=4, a_second=100)
            self.addCleanup(load.process.kill)
            load.wait_for(100)
            newcomer = cluster.arrive(cluster=slow)
            newcomer.wait_for_log("this node uses epoch")
            newcomer.kill()
            wait_until(lambda: "remove" in cluster.actions(), "the newcomer is given up")
            cluster.wait_for_members(founders)
            self.assertEqual(cluster.actions(), ["join", "abort", "remove"])
            load.stop()
            load.verify(self)

    def test_a_node_of_an_old_release_keeps_the_autopilot_off(self):
        with PilotedCluster() as cluster:
            cluster.peers[2].program = node_of(LAST_OF_0_2)
            cluster.start()
            wait_until(lambda: cluster.states() == ["alive"] * 3, "all nodes are known")
            code, _, errors = cluster.try_admin("autopilot", "set", "--join", "on")
            self.assertEqual(code, 1, errors)
            self.assertIn("install a newer version on these nodes first", errors)
            self.assertEqual(cluster.pilot()["mode"], "off")


if __name__ == "__main__":
    unittest.main()
