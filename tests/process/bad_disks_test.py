"""A node whose disk has failed or hangs counts as away, and is replaced like a dead one."""

import time
import unittest

from cluster import PATIENCE, SLOWNESS, wait_until
from piloted_cluster import redis_at, verdict, wait_for_verdict
from redis_cluster import EVENTUAL
from sick_cluster import SickCluster


class BadDisks(unittest.TestCase):
    def assert_refused(self, cluster: SickCluster, advice: str, *words: str) -> None:
        code, out, errors = cluster.try_admin(*words)
        self.assertNotEqual(code, 0, out)
        self.assertIn(advice, out + errors)

    def test_a_hang_is_named_on_an_idle_node_and_ends_with_it(self) -> None:
        with SickCluster() as cluster:
            sick, first = cluster.begin(), cluster.peers[0]
            # The control loop has stored all that a start gives it to store.
            time.sleep(2 * SLOWNESS)
            cluster.fault("hangs").touch()
            sick.wait_for_log("the disk hangs")
            for peer in cluster.peers:
                wait_for_verdict(peer, "no sync returns")
            self.assertIsNone(sick.get("/readyz"))
            self.assertEqual(first.get("/v1/status")["may_fail"]["nodes"], 0)
            self.assert_refused(cluster, "bad disk", "drain", "peer1")
            self.assert_refused(cluster, "cannot stop cleanly", "drain", "peer2")
            cluster.coterie("put", "other", "value")
            cluster.fault("hangs").unlink()
            wait_until(lambda: sick.get("/readyz"), "the node is ready again")
            cluster.wait_well()

    def test_one_command_replaces_a_node_with_a_failed_disk(self) -> None:
        with SickCluster(shards=2) as cluster:
            sick, first = cluster.begin(), cluster.peers[0]
            cluster.fault("fails").touch()
            for peer in cluster.peers[:2]:
                wait_for_verdict(peer, "has failed")
            self.assertIn("`cluster-admin replace ", verdict(first))
            cluster.coterie("put", "missed", "value")
            named = "cannot send them yet: the disk of node "
            wait_until(lambda: named in cluster.try_admin("status")[1], "the hint's obstacle")
            self.assert_refused(cluster, "(peer2) or `replace` that node;", "drain", "peer1")
            self.assert_refused(cluster, "cluster-admin replace", "leave", "peer2")
            new = cluster.arrive()
            wait_for_verdict(new, "waits until it is joined to the cluster")
            cluster.admin("replace", "peer2", new.address("gossip"), "--yes")
            cluster.wait_for_members([*cluster.peers[:2], new])
            self.assertNotEqual(sick.process.wait(timeout=PATIENCE), 0)
            self.assertIn("the cluster has removed it", sick.log_text())
            self.assertEqual(cluster.coterie("get", "key", "--r", "3"), "value")

    def test_a_node_is_not_given_up_while_its_sound_shard_keeps_sloppy_writes(self) -> None:
        with SickCluster(peers=4, shards=2) as cluster:
            sick = cluster.begin()
            first, second, _, last = cluster.peers
            cluster.admin("bucket", "create", "sloppy", "--sloppy")
            wait_until(lambda: "sloppy" in str(sick.get("/v1/ring")), "the bucket is known")
            cluster.admin("handoff", "pause")
            for peer in (second, last):
                peer.kill()
            wait_until(lambda: cluster.states().count("dead") == 2, "two are dead")
            lines = cluster.fault("lines.tsv")
            lines.write_text("".join(f"key{number}\tvalue\n" for number in range(300)))
            cluster.coterie("import", "--bucket=sloppy", str(lines))
            for peer in (second, last):
                peer.start()
            cluster.wait_ready()
            node = sick.get("/v1/handoff")["node"]
            kept = next(number for number, each in enumerate(first.get("/v1/ring")["partitions"])
                        if node not in each["owners"])
            cluster.fault("only").symlink_to(f"/shard-{1 - kept % 2}/")
            cluster.fault("fails").touch()
            wait_for_verdict(first, "has failed")
            new = cluster.arrive(spare=True)
            wait_until(lambda: new.get("/livez"), "the spare runs")
            self.assert_refused(cluster, "acknowledged writes of sloppy buckets",
                                "replace", "peer2", new.address("gossip"), "--yes")
            cluster.admin("clear")
            cluster.admin("autopilot", "set", "--patience", "1s", "--replace-after", "1s")
            cluster.wait_for_hold("hints_kept")
            # The autopilot ignores a spare until that has run for the time of --patience.
            wait_until(lambda: any(each["waited_s"] > 1 for each in cluster.pilot()["waiting"]),
                       "the spare has run for long enough")
            cluster.admin("handoff", "resume")
            cluster.wait_for_members([first, second, last, new])
            self.assertEqual(len(cluster.coterie("export", "--bucket=sloppy").splitlines()), 300)

    def test_the_autopilot_replaces_a_node_whose_disk_became_read_only(self) -> None:
        with SickCluster() as cluster:
            sick = cluster.begin()
            cluster.set_policy("--replace-after", "1s")
            cluster.fault("read-only").touch()
            cluster.wait_for_hold("no_spare")
            with redis_at(sick, EVENTUAL) as client:
                self.assertEqual(client.role()[0], b"slave")
                self.assertTrue(client.set("passed on", "value"))
                self.assertEqual(client.get("passed on"), b"value")
            spare = cluster.arrive(spare=True)
            cluster.wait_for_members([*cluster.peers[:2], spare])
            self.assertEqual(cluster.actions(), ["replace"])
            self.assertEqual(cluster.coterie("get", "key", "--r", "3"), "value")


if __name__ == "__main__":
    unittest.main(verbosity=2)
