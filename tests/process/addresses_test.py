"""Names, announced addresses and nodes that come back elsewhere."""

import os
import re
import unittest

import namespaces
from cluster import ADMIN, COTERIE, DOORS, NODE, Cluster, run, wait_until
from namespaces import NamespacedCluster, shell


class NamedCluster(NamespacedCluster):
    """Peers listen on all addresses, and advertise names that only a hosts file knows."""

    def make_peers(self, count):
        peers = super().make_peers(count)
        self.addresses = {peer.name + ".test": peer.host for peer in peers}
        for peer in peers:
            peer.host = peer.name + ".test"
        self.write_hosts()
        shell(f"mount --bind {self.path('hosts')} /etc/hosts")
        return peers

    def write_hosts(self):
        lines = ["127.0.0.1 localhost"]
        lines += [f"{address} {name}" for name, address in self.addresses.items()]
        with open(self.path("hosts"), "w", encoding="utf-8") as hosts:
            hosts.write("\n".join(lines) + "\n")

    def configure(self, peer, zone, cluster):
        super().configure(peer, zone, f'{cluster}\n[advertise]\nhost = "{peer.host}"\n')
        with open(peer.config, encoding="utf-8") as config:
            text = re.sub(rf'= "{peer.host}:', '= "0.0.0.0:', config.read())
        with open(peer.config, "w", encoding="utf-8") as config:
            config.write(text)

    def move(self, peer, address):
        """Gives a peer a new address, as happens to a pod that restarts."""
        shell(f"ip netns exec {peer.name} ip address flush dev inside")
        shell(f"ip netns exec {peer.name} ip address add {address}/24 dev inside")
        self.addresses[peer.host] = address
        self.write_hosts()

    def __exit__(self, kind, *rest):
        shell("umount /etc/hosts")
        super().__exit__(kind, *rest)


class Names(unittest.TestCase):
    def test_a_node_comes_back_with_another_address_under_its_name(self):
        with NamedCluster() as cluster:
            cluster.start()
            moved = cluster.peers[1]
            seed = f"--seed={moved.address('client')}"
            self.assertEqual(run([COTERIE, "put", seed, "a", "1"])[0], 0)
            moved.kill()
            cluster.move(moved, "10.99.0.77")
            moved.start()
            cluster.wait_ready()
            for seen_by in range(3):
                wait_until(lambda i=seen_by: cluster.states(i) == ["alive"] * 3,
                           "all see all alive")
            self.assertEqual(run([COTERIE, "get", seed, "a"])[1], "1")
            # Each as the coordinator, and all copies are asked.
            for peer in cluster.peers:
                code, out, errors = run([COTERIE, "get", f"--seed={peer.address('client')}",
                                         "--r", "all", "a"])
                self.assertEqual((code, out), (0, "1"), errors)
            # A probe that still went to the old address may raise one more short suspicion.
            status = [ADMIN, "--node", moved.address("admin"), "status"]
            wait_until(lambda: run(status)[0] == 0, "all is well")


class Announced(unittest.TestCase):
    """One node behind a port that its machine maps."""

    def start(self, cluster, announced):
        peer = cluster.peers[0]
        with open(peer.config, "a", encoding="utf-8") as config:
            config.write(f'[advertise]\nclient = "{announced}"\n')
        cluster.start()
        return peer

    def test_clients_go_through_the_mapped_port(self):
        with NamespacedCluster(peers=1) as cluster:
            peer = cluster.peers[0]
            nft = f"ip netns exec {peer.name} nft add"
            shell(f"{nft} table ip mapped")
            shell(f"{nft} chain ip mapped come {{type nat hook prerouting priority -100;}}")
            shell(f"{nft} rule ip mapped come tcp dport 17400 counter redirect to :7400")
            outer = f"{peer.host}:17400"
            self.start(cluster, outer)
            code, _, errors = run([COTERIE, "put", f"--seed={outer}", "a", "1"])
            self.assertEqual(code, 0, errors)

    def test_a_wrong_address_is_named_with_the_node_that_told_it(self):
        with Cluster(peers=1) as cluster:
            peer = self.start(cluster, "127.0.0.1:1")
            code, _, errors = run([COTERIE, "get", f"--seed={peer.address('client')}", "a"])
            self.assertNotEqual(code, 0)
            self.assertRegex(errors, f"{peer.address('client')} says that node [0-9a-f]+ is at "
                                     "127.0.0.1:1, which does not answer")
            self.assertIn("advertise.client", errors)


class Moved(unittest.TestCase):
    def test_a_node_with_data_starts_at_another_address(self):
        with Cluster(peers=1) as cluster:
            cluster.start()
            peer = cluster.peers[0]
            self.assertEqual(run([COTERIE, "put", *cluster.seeds(), "a", "1"])[0], 0)
            self.assertEqual(peer.terminate(), 0)
            with open(peer.config, encoding="utf-8") as config:
                members = re.search("initial_members.*", config.read())[0]
            peer.ports = cluster.make_peers(1)[0].ports
            cluster.configure(peer, "zone0", members)
            self.assertEqual(run([NODE, "--check-config", "--config", peer.config])[0], 0)
            cluster.start()
            self.assertEqual(run([COTERIE, "get", *cluster.seeds(), "a"])[1], "1")
            self.assertEqual(len(peer.ports), len(DOORS))


if __name__ == "__main__":
    if os.path.exists("/etc/hosts"):
        namespaces.enter()
    unittest.main()
