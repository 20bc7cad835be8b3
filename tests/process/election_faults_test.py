"""Elections while peers are killed, stopped and cut off."""

import contextlib
import json
import re
import signal
import time
import unittest

import namespaces
from cluster import ADMIN, COTERIE, run, wait_until
from coordination_test import Running
from namespaces import NamespacedCluster


class Elections(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(
            NamespacedCluster(extra='[[bucket]]\nname = "locks"\nkind = "linearizable"\n'))
        self.cluster.start()
        self.tool = [COTERIE, *self.cluster.seeds(), "--bucket=locks"]
        self.acts = self.cluster.path("acts")
        # Clients ask the first owner of a key first.
        by_id = {node["id"]: peer for peer in self.cluster.peers
                 for node in peer.get("/v1/status")["nodes"] if node["self"]}
        self.owners = [by_id[owner]
                       for owner in self.explain(self.cluster.peers[0])["placement"]["owners"]]

    def explain(self, peer):
        return json.loads(run([ADMIN, "--node", peer.address("admin"), "explain", "--json",
                               "--bucket", "locks", "leader"])[1])

    def campaign(self, time_to_live, before=()):
        """Starts a candidate. While it leads, it appends its token to a file again and again."""
        program = f"while :; do echo $COTERIE_TOKEN >> {self.acts}; sleep 0.02; done"
        process = Running([*before, *self.tool, "elect", "--time-to-live", time_to_live, "leader",
                           "--", "sh", "-c", program],
                          self.cluster.path(f"candidate{time.monotonic_ns()}"), None)
        self.addCleanup(lambda: print(process.text(), end=""))
        self.addCleanup(process.end)
        return process

    def leaders(self):
        """Returns how many leaders have acted. Checks that none acted after a later one."""
        with contextlib.suppress(FileNotFoundError), open(self.acts, encoding="ascii") as file:
            tokens = [int(line) for line in file if line.endswith("\n")]
            self.assertEqual(tokens, sorted(tokens))
            return len(set(tokens))
        return 0

    def after_next_leader(self, action):
        before = self.leaders()
        result = action()
        wait_until(lambda: self.leaders() > before, "the next leader")
        return result

    def test_a_leader_keeps_its_place_while_one_peer_is_silent(self):
        # A slow disk can also cost a leader its place, so the test has several tries.
        for _ in range(3):
            leader = self.after_next_leader(lambda: self.campaign("1400ms"))
            self.owners[0].signal(signal.SIGSTOP)
            time.sleep(1.5)
            self.owners[0].signal(signal.SIGCONT)
            if leader.text() == "":
                return
            leader.end()
            wait_until(lambda: self.cluster.states() == ["alive"] * 3, "all peers alive")
        self.fail(leader.text())

    def test_a_leader_that_is_cut_off_stops_before_the_next_one_acts(self):
        first = self.after_next_leader(lambda: self.campaign("2s", self.owners[0].before))
        second = self.campaign("2s", self.owners[1].before)
        self.after_next_leader(lambda: self.cluster.isolate(self.owners[0]))
        self.assertIn("may be lost", first.text())
        self.cluster.join()
        self.owners[1].kill()
        self.after_next_leader(second.kill)

    def test_a_leader_campaigns_again_after_all_peers_were_killed(self):
        leader = self.after_next_leader(lambda: self.campaign("2s"))
        for peer in self.owners:
            peer.kill()
        wait_until(lambda: "leader again" in leader.text(), "a new campaign")
        time.sleep(0.5)
        self.assertIsNone(leader.poll(), leader.text())
        self.after_next_leader(self.cluster.start)

    def test_a_candidate_goes_on_waiting_while_no_peer_answers(self):
        leader = self.after_next_leader(lambda: self.campaign("2s"))
        waiter = self.campaign("2s")
        waiter.wait_for_start()
        # A command that starts later gets as far as to wait for the lock.
        self.assertEqual(run([*self.tool, "lock", "--wait=500ms", "leader", "--", "true"])[0], 1)
        for peer in self.owners:
            peer.signal(signal.SIGSTOP)
        leader.kill()
        time.sleep(2.5)
        self.assertIsNone(waiter.poll())
        self.after_next_leader(lambda: [peer.signal(signal.SIGCONT) for peer in self.owners])

    def test_operators_see_a_change_that_got_too_few_votes(self):
        first = self.owners[0]
        self.assertEqual(run([*self.tool, "add", "leader", "1"])[0], 0)
        self.assertIsNone(self.explain(first)["pending_revision"])
        self.cluster.isolate(first)
        self.assertNotEqual(run([*first.before, COTERIE, "--seed", first.address("client"), "add",
                                 "--bucket=locks", "--deadline=2s", "leader", "1"])[0], 0)
        shown = self.explain(first)
        self.assertIn(f"revision {shown['pending_revision']} may be pending", shown["text"])
        status = run([ADMIN, "--node", first.address("admin"), "status"])[1]
        calls, lost = re.search(r"linearizable calls.*: (\d+);.*: (\d+)\n", status).groups()
        self.assertGreater(int(calls), 0)
        self.assertEqual(int(lost), first.metric("coterie_votes_lost_total"))


if __name__ == "__main__":
    namespaces.enter()
    unittest.main(verbosity=2)
