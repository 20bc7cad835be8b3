"""Handoff brings a node the writes that it missed while it was down. Nothing is read meanwhile."""

import unittest

from cluster import ADMIN, COTERIE, Cluster, run, wait_until
from load import Load


class Handoff(unittest.TestCase):
    def test_a_killed_node_gets_what_it_missed_also_from_one_that_was_killed_too(self):
        with Cluster(shards=2) as cluster:
            cluster.start()
            # It dies before the first write: nobody keeps hints for writes that it coordinates.
            cluster.peers[2].kill()
            load = Load(cluster)
            load.wait_for(3000)
            load.stop()
            left = [peer.metric("coterie_hints_waiting") for peer in cluster.peers[:2]]
            self.assertGreater(min(left), 500)
            cluster.peers[0].kill()
            cluster.peers[0].start()
            wait_until(lambda: cluster.peers[0].metric("coterie_hints_waiting") == left[0],
                       "all hints are found again")
            cluster.peers[2].start()
            cluster.wait_ready()
            wait_until(lambda: all(peer.metric("coterie_hints_waiting") == 0
                                   for peer in cluster.peers), "the hints are replayed")
            held = [peer.metric("coterie_store_records") for peer in cluster.peers]
            self.assertEqual(held, held[:1] * 3)
            self.assertGreaterEqual(held[0], 3000)
            load.verify(self)

    def test_without_two_of_four_a_sloppy_bucket_goes_on_and_strict_writes_do_not(self):
        with Cluster(peers=4, extra='[[bucket]]\nname = "sloppy"\nsloppy = true\n') as cluster:
            cluster.start()
            stay, away = cluster.peers[:2], cluster.peers[2:]
            for peer in away:
                peer.kill()
            load = Load(cluster, bucket="sloppy")
            load.wait_for(1000)
            wait_until(lambda: cluster.states() == ["alive"] * 2 + ["dead"] * 2, "two are dead")
            load.wait_for(1000)
            load.stop()
            # For some partitions only one of the two remaining peers is an owner.
            # The other one stands in.
            self.assertGreater(min(peer.metric("coterie_hints_holding_records") for peer in stay),
                               100)
            self.refuse_strict_writes(cluster)
            for peer in away:
                peer.start()
            cluster.wait_ready()
            wait_until(lambda: all(peer.metric("coterie_hints_waiting") == 0
                                   for peer in cluster.peers), "the hints are replayed")
            for peer in stay:
                self.assertEqual(peer.metric("coterie_hints_holding_records"), 0)
            load.verify(self)

    def test_fallbacks_deliver_their_writes_although_purges_came_before_the_sloppy_bucket(self):
        with Cluster(peers=5, partitions=16, extra="[purge]\ninterval_seconds = 1\n") as cluster:
            cluster.start()
            keys = [f"key{number}" for number in range(40)]

            def succeed(*command):
                code, out, errors = run(command)
                self.assertEqual(code, 0, f"{command}: {errors}")
                return out

            def total(metric):
                return sum(peer.metric(metric) for peer in cluster.peers)

            for key in keys:
                succeed(COTERIE, "put", *cluster.seeds(), "--blind", key, "v")
                succeed(COTERIE, "delete", *cluster.seeds(), key)
            wait_until(lambda: total("coterie_store_records") == 0, "all keys are purged")
            admin = ["--node", cluster.peers[0].address("admin")]
            succeed(ADMIN, "bucket", "create", "sloppy", "--sloppy", *admin)
            wait_until(lambda: all("sloppy" in [each["name"] for each in ring["buckets"]]
                                   for ring in (peer.get("/v1/ring") for peer in cluster.peers)),
                       "all know the bucket")
            owners = str(cluster.peers[0].get("/v1/ring")["partitions"][0]["owners"])
            away = [peer for peer in cluster.peers if peer.get("/v1/handoff")["node"] in owners]
            self.assertEqual(len(away), 3)
            for peer in away:
                peer.kill()
            stay = [number for number, peer in enumerate(cluster.peers) if peer not in away]
            wait_until(lambda: all(cluster.states(number).count("dead") == 3 for number in stay),
                       "three are dead")
            sloppy = [*cluster.seeds(), "--bucket=sloppy"]
            for key in keys:
                succeed(COTERIE, "put", *sloppy, "--blind", key, "kept")
            for peer in away:
                peer.start()
            cluster.wait_ready()
            wait_until(lambda: total("coterie_hints_waiting") == 0, "the hints are replayed")
            for key in keys:
                self.assertIn("kept", succeed(COTERIE, "get", *sloppy, key))

    def refuse_strict_writes(self, cluster):
        """Each key has three owners among four peers, and one or two of these owners are down."""
        refused = []
        for number in range(16):
            code, _, errors = run([COTERIE, "put", *cluster.seeds(), "--bucket=sloppy", "--blind",
                                   "--strict", f"strict{number}", "v"])
            self.assertIn(code, (0, 5), errors)
            if code == 5:
                refused.append(errors)
        self.assertTrue(refused)
        for errors in refused:
            self.assertTrue(errors.startswith("coterie: 1 of 3 owners can be reached, but W=2; "
                                              "nothing was executed"), errors)


if __name__ == "__main__":
    unittest.main(verbosity=2)
