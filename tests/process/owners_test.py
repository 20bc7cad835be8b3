"""After owners have changed: nodes that have left count no more, and no copy stays behind."""

import unittest

from cluster import ADMIN, COTERIE, PATIENCE, run, wait_until
from namespaces import NamespacedCluster, enter

KEYS = 300


def id_of(peer):
    return next(node["id"] for node in peer.get("/v1/status")["nodes"] if node["self"])


class Owners(unittest.TestCase):
    def admin(self, asked, *words):
        """Returns the output of cluster-admin, which must succeed."""
        code, out, errors = run([ADMIN, *words, "--node", asked.address("admin")])
        self.assertEqual(code, 0, f"{words}: {out}{errors}")
        return out

    def status(self, asked):
        """Returns the status, even if the cluster is in trouble."""
        return run([ADMIN, "status", "--node", asked.address("admin")])[1]

    def write(self, cluster, value):
        """All keys, each at one of its owners."""
        path = cluster.path("keys.tsv")
        with open(path, "w", encoding="utf-8") as out:
            out.writelines(f"key{number}\t{value}\n" for number in range(KEYS))
        code, out, errors = run([COTERIE, "import", *cluster.seeds(), "--overwrite", path])
        self.assertEqual(code, 0, out + errors)

    def test_a_node_leaves_while_two_others_do_not_hear_each_other(self):
        with NamespacedCluster(peers=4) as cluster:
            cluster.start()
            first, second, _, leaving = cluster.peers
            self.write(cluster, "old")
            cluster.cut(first, leaving)
            cluster.cut(leaving, first)
            self.write(cluster, "new")
            # A silent owner gets a hint after two seconds.
            wait_until(lambda: "missed" in self.status(second), "who missed writes is said")
            self.assertNotIn("all is well", self.status(second))
            self.admin(second, "leave", id_of(leaving), "--yes")
            cluster.join()
            self.admin(second, "transfers", "--wait")
            wait_until(lambda: "all is well" in self.status(second), "all is well", PATIENCE / 2)
            self.assertIn("0 keys differ", self.admin(second, "verify"))
            self.stop(second, leaving)

    def stop(self, asked, left):
        """A node that has left may keep running. Once it stops, the others forget it."""
        name = id_of(left)[:8]
        self.assertIn(f"node {name} is no longer a member of the cluster, but still runs; you can "
                      "stop it", self.admin(asked, "status"))
        for words in (["repair"], ["scrub"], ["handoff"], ["transfers"]):
            self.assertNotIn(name, self.admin(asked, *words))
        # This also holds if the node that has left is asked.
        self.admin(left, "repair")
        self.assertIn("stopped cleanly", self.admin(asked, "drain", name))
        wait_until(lambda: name not in self.status(asked) + self.admin(asked, "members"),
                   "it is forgotten", PATIENCE / 6)


if __name__ == "__main__":
    enter()
    unittest.main(verbosity=2)
