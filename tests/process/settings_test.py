"""A node that takes its settings from variables, options and secret files."""

import os
import pathlib
import subprocess
import unittest

from cluster import ADMIN, DOORS, NODE, Cluster, run, wait_until


class WithoutFile(unittest.TestCase):
    def test_a_node_says_where_its_settings_came_from(self):
        cluster = self.enterContext(Cluster(peers=1))
        peer = cluster.peers[0]
        secret = pathlib.Path(cluster.path("secret"))
        variables = {f"COTERIE__LISTEN__{door.upper()}": peer.address(door) for door in DOORS}
        variables.update(os.environ, COTERIE__NODE__DATA_DIRECTORY=peer.data + "-${POD}",
                         COTERIE__CLUSTER__INITIAL_MEMBERS=peer.address("gossip"),
                         COTERIE__CLUSTER__GOSSIP_KEY_FILE=str(secret), COTERIE__NODE__ZONE="a",
                         COTERIE__LOG__FILE=peer.log)
        secret.touch(0o600)
        code, _, errors = run([NODE, "--check-config"], env=variables)
        self.assertEqual(code, 2)
        self.assertRegex(errors, "GOSSIP_KEY_FILE: .* is empty")
        secret.write_text("ab" * 16 + "\r\n")
        peer.process = subprocess.Popen([NODE, "--set", "node.zone=b"], env=variables)
        wait_until(lambda: peer.get("/readyz"), "the node is ready")
        _, table, _ = run([ADMIN, "--node", peer.address("admin"), "config"])
        for row in ('node.zone +"b" +name +--set', "node.weight .* default",
                    r'cluster.gossip_key +"\(secret\)" .* COTERIE__CLUSTER__GOSSIP_KEY_FILE'):
            self.assertRegex(table, row)
        peer.wait_for_log("does not expand variables")


if __name__ == "__main__":
    unittest.main()
