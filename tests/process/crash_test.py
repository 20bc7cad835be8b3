"""Commit buckets keep every acknowledged write after kill -9, stops and power loss."""

import json
import signal
import time
import unittest

from cluster import ADMIN, POWER_LOSS, Cluster, run, wait_until
from load import PACE, Load


class Crashes(unittest.TestCase):
    def test_one_is_stopped_for_ten_seconds(self):
        with Cluster() as cluster:
            cluster.start()
            load = Load(cluster, a_second=PACE)
            load.wait_for(2000)
            cluster.peers[1].signal(signal.SIGSTOP)
            wait_until(lambda: cluster.states()[1] == "dead", "the stopped peer is seen dead")
            load.wait_for(2000)
            time.sleep(10)
            cluster.peers[1].signal(signal.SIGCONT)
            wait_until(lambda: cluster.states() == ["alive"] * 3, "it is alive again")
            load.wait_for(2000)
            report = load.stop()
            load.verify(self)
            self.assertGreater(report["acknowledged"], 6000)

    def crash_all(self, preload):
        with Cluster() as cluster:
            cluster.start(preload)
            load = Load(cluster)
            load.wait_for(3000)
            for peer in cluster.peers:
                peer.signal(signal.SIGKILL)
            for peer in cluster.peers:
                peer.process.wait()
            cluster.start(preload)
            load.wait_for(1000)
            load.stop()
            load.verify(self)

    def test_all_are_killed_at_once(self):
        self.crash_all(None)

    def test_all_lose_power_at_once(self):
        self.crash_all(POWER_LOSS)

    def test_a_node_that_stays_dead_after_a_power_loss_of_all_can_be_removed(self):
        with Cluster(peers=4) as cluster:
            cluster.start(POWER_LOSS)
            *left, dead = cluster.peers
            name = next(node["id"] for node in dead.get("/v1/status")["nodes"] if node["self"])
            for peer in cluster.peers:
                peer.kill()
            for peer in left:
                peer.start(POWER_LOSS)
            for peer in left:
                peer.wait_for_log("the machine restarted")
            asked = ["--node", left[0].address("admin")]
            wait_until(lambda: run([ADMIN, "remove", name, "--yes", *asked])[0] == 0, "a removal")
            plan = json.loads(run([ADMIN, "plan", "--json", *asked])[1])["plan"]
            code, out, errors = run([ADMIN, "commit", plan["hash"], *asked])
            self.assertEqual(code, 0, out + errors)
            code, out, errors = run([ADMIN, "transfers", "--wait", *asked])
            self.assertEqual(code, 0, out + errors)
            wait_until(lambda: run([ADMIN, "status", *asked])[0] == 0, "all is well")

    def test_what_an_interval_bucket_lost_with_power_is_not_taken_for_missing(self):
        """Two peers acknowledge writes, and one of them loses power. This peer and the third, which
        missed the writes, are no quorum until they have been compared with the other."""
        # The budget of comparisons also counts the time in which a shard waits for a core.
        with Cluster(extra="[anti_entropy]\ncpu_percent = 100\n") as cluster:
            lost, other, behind = cluster.peers
            for peer, preload in ((lost, POWER_LOSS), (other, None), (behind, None)):
                peer.start(preload)
            cluster.wait_ready()
            load = Load(cluster, bucket="relaxed", a_second=2 * PACE)
            load.wait_for(1000)
            paused = run([ADMIN, "handoff", "pause", "--node", lost.address("admin")])
            self.assertEqual(paused[0], 0, paused)
            behind.kill()
            load.wait_for(3000)
            lost.kill()
            load.stop()
            behind.start()
            lost.start(POWER_LOSS)
            cluster.wait_ready()
            lost.wait_for_log("the machine restarted")
            load.verify(self)
            wait_until(lambda: lost.metric("coterie_copies_in_doubt") == 0, "no doubt is left")

    def test_an_interval_bucket_survives_kill_too(self):
        with Cluster() as cluster:
            cluster.start()
            load = Load(cluster, bucket="relaxed")
            load.wait_for(3000)
            for peer in cluster.peers:
                peer.signal(signal.SIGKILL)
            for peer in cluster.peers:
                peer.process.wait()
            cluster.start()
            load.stop()
            load.verify(self)

    def test_a_rolling_restart_fails_no_request(self):
        with Cluster(shards=2) as cluster:
            cluster.start()
            load = Load(cluster)
            load.wait_for(2000)
            for peer in cluster.peers:
                self.assertEqual(peer.terminate(), 0, peer.log_text())
                load.wait_for(500)
                peer.start()
                cluster.wait_ready()
                wait_until(lambda: all(cluster.states(seen_by=other) == ["alive"] * 3
                                       for other in range(3)), "all seen alive by all")
                load.wait_for(1000)
            report = load.stop()
            self.assertEqual(report["failed"], 0, report)
            load.verify(self)


if __name__ == "__main__":
    unittest.main(verbosity=2)
