"""Encrypted gossip between real nodes, which pass the keys to each other over TLS."""

import socket
import unittest

from cluster import PATIENCE, wait_until
from load import Load
from safe_cluster import SafeCluster


class GossipKeys(unittest.TestCase):
    def start(self, cluster):
        for peer in cluster.peers:
            cluster.set_modes(peer, "require")
        cluster.use_tls_in_clients()
        cluster.start()
        cluster.wait_well()

    def test_a_rotation_under_load_reaches_a_node_that_was_down(self):
        with SafeCluster(partitions=16) as cluster:
            self.start(cluster)
            load = Load(cluster, in_flight=4, a_second=100, env=cluster.environment)
            load.wait_for(10)
            first = cluster.admin("keys", "rotate")
            self.assertEqual(cluster.gossip_keys(), [[first["id"]]] * 3)
            self.assertEqual(cluster.peers[2].terminate(), 0)
            wait_until(lambda: cluster.states(1)[2] != "alive", "the node is missed")
            second = cluster.admin("keys", "rotate", at=1)
            self.assertEqual((len(second["confirmed"]), len(second["away"])), (2, 1))
            self.assertNotEqual(second["id"], first["id"])
            cluster.peers[2].start()
            cluster.wait_well()
            self.assertEqual(cluster.gossip_keys(), [[second["id"]]] * 3)
            self.assertEqual(load.stop()["failed"], 0)
            load.verify(self)

    def test_plain_changed_and_replayed_packets_are_dropped(self):
        with SafeCluster(partitions=16) as cluster, socket.socket(type=socket.SOCK_DGRAM) as udp:
            self.start(cluster)
            one, two, three = cluster.peers
            # The test takes the port of a killed node, to get a real packet.
            three.kill()
            udp.bind((three.host, three.ports["gossip"]))
            udp.settimeout(PATIENCE)
            packet, (_, port) = udp.recvfrom(2000)
            self.assertEqual(packet[:5], b"CTGP\2")
            other = two if port == one.ports["gossip"] else one
            for reason, bad in (("plain", b"CTGP\1" + packet[5:]), ("unverified", packet + b"x"),
                                ("replayed", packet)):
                metric = f'coterie_gossip_dropped_total{{reason="{reason}"}}'
                before = other.metric(metric)
                for _ in range(20):
                    udp.sendto(bad, (other.host, other.ports["gossip"]))
                wait_until(lambda: other.metric(metric) >= before + 19, reason)


if __name__ == "__main__":
    unittest.main()
