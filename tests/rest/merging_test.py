"""Merging buckets on real nodes: through restarts, at fallbacks, and during an upgrade."""

import os
import unittest

from http_cluster import HttpCluster
from cluster import NODE, wait_until
from releases import LAST_OF_0_2, node_of
from safe_cluster import SafeCluster

ADD = {"op": "add", "amount": 1}
CHAINS_MOST = 12  # limits::chains_a_counter
FIELDS = 150  # enough for a record that lies in a value file


class Purging(HttpCluster):
    INTERVAL_SECONDS = 1

    def configure(self, peer, zone, cluster):
        purge = f"[purge]\ninterval_seconds = {self.INTERVAL_SECONDS}\n"
        super().configure(peer, zone, cluster + purge)

    def restart(self, at):
        self.peers[at].terminate()
        self.peers[at].start()
        self.wait_ready()
        self.wait_for("/readyz")

    def explain(self, key, at=0):
        return self.peers[at].get(f"/v1/explain?bucket=counts&key={key}")

    def largest_record(self, key):
        return max(owner["record_bytes"] for owner in self.explain(key)["owners"])

    def change(self, at, key, *operations, **options):
        """Repeats the change while it is certainly not executed. Returns its last outcome."""
        answers = []

        def is_over():
            with self.client(at) as client:
                answers.append(client.change("counts", key, *operations, **options))
            return answers[-1].status == 200 or answers[-1].error["executed"] != "no"

        wait_until(is_over, f"a change of {key}")
        assert answers[-1].status == 200, answers[-1].body
        return answers[-1].json["results"][-1]["outcome"]

    def value(self, key, at=0):
        """Returns what all owners together have, or None if they do not answer."""
        with self.client(at) as client:
            answer = client.get("counts", key, r="all", format="json")
        return answer.json["values"][0] if answer.status == 200 else None


class RarelyPurging(Purging):
    INTERVAL_SECONDS = 3600


class Merging(unittest.TestCase):
    def test_purges_fold_the_chains_that_restarts_leave(self):
        with Purging() as cluster:
            for peer in cluster.peers:
                cluster.set_storage_keys(peer, os.urandom(32).hex())
            cluster.start()
            cluster.create("counts", "--resolver", "merge")
            fields = [{"op": "add_to_field", "field": f"f{i}", "amount": 1} for i in range(FIELDS)]
            count = 0
            while count <= CHAINS_MOST:
                for at in range(3):
                    if count >= 3:
                        cluster.restart(at)
                    count += 1
                    self.assertEqual(cluster.change(at, "visits", ADD), str(count))
                    self.assertEqual(cluster.change(at, "large", *fields), str(count))
            wait_until(lambda: cluster.largest_record("visits") < 250, "the fold of the counter")
            wait_until(lambda: cluster.largest_record("large") < FIELDS * 150, "that of the map")
            self.assertEqual(cluster.value("visits")["value"], str(count))
            self.assertEqual([field["value"] for field in cluster.value("large")["fields"]],
                             [str(count)] * FIELDS)

            cluster.change(0, "visits", {"op": "remove_key"})
            cluster.change(1, "large", {"op": "remove_key"})
            for key in ("visits", "large"):
                wait_until(lambda: cluster.largest_record(key) == 0, f"the purge of {key}")
            self.assertEqual(cluster.change(2, "visits", ADD), "1")

    def test_removed_counters_do_not_wait_for_the_next_purge(self):
        names = [f"session-{i}" for i in range(1000)]
        additions = [{"op": "add_to_field", "field": name, "amount": 1} for name in names]
        removals = [{"op": "remove_field", "field": name} for name in names]
        with RarelyPurging() as cluster:
            cluster.start()
            cluster.create("counts", "--resolver", "merge")
            cluster.change(0, "map", {"op": "add_to_field", "field": "total", "amount": 1})
            for remover, restarts in ((0, False), (1, False), (0, True)):
                cluster.change(0, "map", *additions, w="all")
                if restarts:
                    cluster.restart(0)
                cluster.change(remover, "map", *removals, w="all")
                wait_until(lambda: cluster.largest_record("map") < 300, "a small record")
                self.assertEqual([field["value"] for field in cluster.value("map")["fields"]],
                                 ["1"])

    def test_fallbacks_count_while_all_owners_are_away(self):
        with Purging(peers=5) as cluster:
            cluster.start()
            cluster.create("counts", "--resolver", "merge", "--sloppy")
            cluster.change(0, "visits", {"op": "add", "amount": 100}, w="all")
            names = {owner["name"] for owner in cluster.explain("visits")["owners"]}
            owners = [peer for peer in cluster.peers if peer.get("/v1/compact")["name"] in names]
            others = [at for at, peer in enumerate(cluster.peers) if peer not in owners]
            self.assertEqual(len(others), 2)
            for peer in owners:
                peer.kill()
            for at in others:
                wait_until(lambda: cluster.states(at).count("dead") == 3, "the deaths")
            counts = [cluster.change(at, "visits", ADD) for at in others * 3]
            self.assertEqual(counts, ["1", "2", "3", "4", "5", "6"])
            for peer in owners:
                peer.start()
            cluster.wait_ready()
            wait_until(lambda: (cluster.value("visits") or {}).get("value") == "106", "the hints")

    def test_the_bucket_waits_for_the_last_node_of_an_upgrade(self):
        with SafeCluster(partitions=16) as cluster:
            old = cluster.peers[2]
            old.program = node_of(LAST_OF_0_2)
            cluster.start()
            create = ("bucket", "create", "counts", "--resolver", "merge")
            code, out, errors = cluster.try_admin(*create)
            self.assertNotEqual(code, 0)
            self.assertIn("install a newer version on these nodes first", out + errors)
            old.terminate()
            old.program = NODE
            old.start()
            wait_until(lambda: cluster.try_admin(*create)[0] == 0, "the bucket")


if __name__ == "__main__":
    unittest.main()
