"""The ring changes under load. No acknowledged write is lost, and clients hardly notice."""

import json
import shutil
import unittest

from cluster import ADMIN, COTERIE, PATIENCE, Cluster, run, wait_until
from load import PACE, Load

IN_FLIGHT = 32  # requests of Load
DEADLINE_MS = 5000  # of a request: the client's default


def nodes(asked):
    return (asked.get("/v1/status") or {"nodes": []})["nodes"]


def id_of(peer):
    return next(node["id"] for node in nodes(peer) if node["self"])


class Changes(unittest.TestCase):
    def admin(self, asked, *words):
        """Returns the JSON that cluster-admin prints. The asked peer keeps the staged changes."""
        code, out, errors = run([ADMIN, *words, "--json", "--node", asked.address("admin")])
        self.assertEqual(code, 0, f"{words}: {out}{errors}")
        return json.loads(out)

    def commit(self, asked, members):
        """Commits the changes that are staged at a peer, and waits until no data moves any more."""
        self.admin(asked, "commit", self.admin(asked, "plan")["plan"]["hash"])

        def is_done():
            changes = asked.get("/v1/changes")
            named = [node for node in nodes(asked) if node["member"]]
            return changes and not changes["changes"] and len(named) == members
        wait_until(is_done, "the change has ended", patience=2 * PATIENCE)

    def joining(self, cluster, asked, *zones):
        """Starts new peers, and stages at `asked` that they join."""
        joining = cluster.add(zones)
        for peer in joining:
            wait_until(lambda each=peer: nodes(each), "a waiting peer answers")
            self.admin(asked, "join", peer.address("gossip"))
        return joining

    def gone(self, peer):
        """Checks a former member: it says so, serves nobody and ends correctly."""
        wait_until(lambda: peer.get("/healthz") is None, "it serves no more")
        self.assertEqual(peer.terminate(), 0)

    def test_three_become_six_then_four_one_is_replaced_one_is_removed_dead(self):
        with Cluster(shards=2) as cluster:
            cluster.start()
            first, second, third = cluster.peers
            load = Load(cluster, in_flight=IN_FLIGHT, a_second=PACE)
            load.wait_for(3000)

            fourth, fifth, sixth = self.joining(cluster, first, "zone0", "zone1", "zone2")
            self.commit(first, members=6)
            cluster.wait_ready()
            load.wait_for(3000)

            for leaving in (first, fifth):
                self.admin(sixth, "leave", id_of(leaving))
            self.commit(sixth, members=4)
            self.gone(first)
            self.gone(fifth)
            load.wait_for(3000)

            seventh = cluster.add(["zone1"])[0]
            wait_until(lambda: nodes(seventh), "a waiting peer answers")
            self.admin(sixth, "replace", id_of(second), seventh.address("gossip"))
            self.commit(sixth, members=4)
            self.gone(second)
            load.wait_for(3000)

            dead = id_of(third)
            third.kill()
            wait_until(lambda: any(node["id"] == dead and node["state"] == "dead"
                                   for node in nodes(sixth)), "it is seen dead")
            self.admin(sixth, "remove", dead, "--yes")
            self.commit(sixth, members=3)
            load.wait_for(3000)

            report = load.stop()
            # Requests in flight at the killed peer may end as unknown.
            self.assertLessEqual(report["failed"], IN_FLIGHT)
            self.assertLess(report["longest_ms"], DEADLINE_MS)
            load.verify(self)

            third.start()
            wait_until(lambda: "removed" in third.log_text(), "it says that it was removed")
            self.assertIsNone(third.get("/healthz"))
            load.verify(self)

    def test_an_old_data_directory_is_noticed_and_begins_anew(self):
        with Cluster() as cluster:
            cluster.start()
            first, second, third = cluster.peers

            def put(key):
                code, _, errors = run([COTERIE, "put", *cluster.seeds(), key, "value of " + key])
                self.assertEqual(code, 0, errors)

            old = [f"old{i}" for i in range(20)]
            new = [f"new{i}" for i in range(20)]
            for key in old:
                put(key)
            lost = id_of(third)
            self.assertEqual(third.terminate(), 0)
            shutil.copytree(third.data, cluster.path("copy"))
            third.start()
            cluster.wait_ready()
            for key in new:
                put(key)
            self.assertEqual(third.terminate(), 0)
            shutil.rmtree(third.data)
            shutil.move(cluster.path("copy"), third.data)

            third.start()
            self.assertEqual(third.process.wait(timeout=PATIENCE), 3, third.log_text())
            self.assertIn("--recover-as " + lost, third.log_text())
            self.assertIn("cluster-admin replace " + lost, third.log_text())
            third.start(arguments=["--recover-as", lost])
            self.assertEqual(third.process.wait(timeout=PATIENCE), 1, third.log_text())
            self.assertIn("--discard-data", third.log_text())

            third.start(arguments=["--recover-as", lost, "--discard-data"])
            cluster.wait_ready()
            self.assertEqual(id_of(third), lost)
            wait_until(lambda: third.metric("coterie_copies_unsure") == 0, "it is filled again")
            first.kill()  # so the reads below also need the third peer
            for key in old + new:
                code, out, errors = run([COTERIE, "get", *cluster.seeds(), key])
                self.assertEqual((code, out.rstrip("\n")), (0, "value of " + key), errors)
            self.assertEqual(second.terminate(), 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
