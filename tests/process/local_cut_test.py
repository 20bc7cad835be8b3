"""`cluster-admin local cut` and `heal`."""

import json
import pathlib
import shutil
import subprocess
import tempfile
import unittest

import namespaces
from cluster import ADMIN, BUILD, COTERIE, run, wait_until


class LocalCut(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="coterie-cut-"))
        self.addCleanup(shutil.rmtree, self.directory, ignore_errors=True)
        self.addCleanup(run, [ADMIN, "local", "delete", "--directory", self.directory])

    def local(self, words, code=0):
        """Returns the document that the command prints, or its error message."""
        ended, out, errors = run([ADMIN, "local", *words.split(), "--json",
                                  "--directory", self.directory])
        self.assertEqual(ended, code, out + errors)
        return json.loads(out) if code == 0 else errors

    def start(self, words):
        self.nodes = self.local("start --free-ports " + words)["nodes"]

    def admin(self, number, words):
        return run([ADMIN, *words.split(), "--node", self.nodes[number - 1]["addresses"]["admin"]])

    def tool(self, number, words):
        seed = self.nodes[number - 1]["addresses"]["client"]
        return run([COTERIE, *words.split(), "--seed", seed])

    def alive_for(self, number):
        status = json.loads(self.admin(number, "status --json")[1])
        alive = [node["addresses"]["gossip"] for node in status["nodes"]
                 if node["state"] == "alive"]
        return [node["number"] for node in self.nodes if node["addresses"]["gossip"] in alive]

    def test_two_sites_write_on_their_own_and_meet_again(self):
        self.start("--sites east=2,west=2")
        self.assertEqual(self.admin(1, "bucket create carts --w local")[0], 0)
        east, west = "--bucket carts --site east", "--bucket carts --site west"
        # These writes open the connections between the sites, which the cut must break.
        for number, site in ((1, east), (3, west)):
            wait_until(lambda: self.tool(number, f"put bob salt --w each {site}")[0] == 0,
                       "a write to both sites")

        self.assertEqual(self.local("cut")["cut"], [[1, 2], [3, 4]])
        self.assertNotEqual(self.tool(1, f"put bob rice --w each {east}")[0], 0)
        self.assertEqual(self.tool(1, f"put ann tea {east}")[0], 0)
        self.assertEqual(self.tool(3, f"put ann jam {west}")[0], 0)
        wait_until(lambda: self.alive_for(1) == [1, 2], "the east misses the west")
        self.assertEqual(self.local("restart 3")["cut"], [[1, 2], [3, 4]])
        self.assertEqual(self.tool(1, f"get ann {east}")[1].strip(), "tea")
        self.assertEqual(self.tool(3, f"get ann {west}")[1].strip(), "jam")
        self.assertIn("cut between the nodes 1 2 | 3 4",
                      run([ADMIN, "local", "status", "--directory", self.directory])[1])
        self.assertIn("local heal", self.local("start --sites east=2,west=3", 1))
        self.assertIn("4 nodes. Leave out --sites", self.local("start --sites east=2,west=1", 1))

        self.assertEqual(self.local("heal")["cut"], [])
        self.assertNotEqual(self.alive_for(1), [1, 2])
        # A rumour from the time of the cut can still arrive, until its subject refutes it.
        wait_until(lambda: len(self.alive_for(1)) == 4, "the east sees the west")
        both = self.tool(1, f"get ann --r each --json {east}")[1]
        self.assertTrue("tea" in both and "jam" in both, both)

    def test_a_change_of_buckets_does_not_wait_for_gossip_between_sites(self):
        self.start("--sites east=3,west=3")
        # Gossip is sometimes quick by chance, so one command would prove little.
        for words in ("create pages", "set pages --time-to-live 1h", "delete pages --yes",
                      *(f"create carts{number}" for number in range(6))):
            code, _, errors = self.admin(1, "bucket " + words)
            self.assertEqual((code, errors), (0, ""), words)
        self.assertEqual(self.tool(6, "put ann tea --bucket carts5 --site west")[0], 0)

    def test_cuts_add_up_and_mistakes_change_nothing(self):
        self.start("--nodes 3")
        for words, why in (("cut", "no two sites"), ("cut west", '"west"'), ("cut 4", '"4"'),
                           ("cut 1,", '""'), ("cut 1,2,3", "all nodes"), ("heal 1", "no NUMBER")):
            self.assertIn(why, self.local(words, 2))
        self.assertEqual(self.local("status")["cut"], [])
        self.assertEqual(self.local("cut node3")["cut"], [[1, 2], [3]])
        self.assertEqual(self.local("cut 2,3")["cut"], [[1], [2], [3]])
        self.assertNotEqual(self.tool(1, "put greeting hello")[0], 0)
        self.local("heal")
        self.assertEqual(self.tool(1, "put greeting hello --w 3")[0], 0)

    def test_a_node_that_was_started_by_hand_has_no_switch(self):
        self.start("--nodes 2")
        self.local("stop 2")
        folder = self.directory / "node2"
        with subprocess.Popen(["coterie-node", "--config", "node.toml"], cwd=folder,
                              executable=pathlib.Path(BUILD, "coterie-node").resolve(),
                              stderr=subprocess.DEVNULL) as node:
            try:
                (folder / "node.pid").write_text(str(node.pid))
                self.assertIn("local restart 2", self.local("cut 1", 1))
            finally:
                node.kill()


if __name__ == "__main__":
    namespaces.enter()  # so that no other local cluster takes the ports of a node that is down
    unittest.main()
