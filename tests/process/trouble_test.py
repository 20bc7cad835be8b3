"""Mistakes that operators make are said in plain words, by the status, the log and the command."""

import shutil
import unittest

from cluster import ADMIN, COTERIE, DOORS, PATIENCE, Cluster, run, wait_until

OTHER_KEY = 'gossip_key = "000102030405060708090a0b0c0d0e0f"\n'


def shown(peer, *command):
    """Returns what a command shows to people."""
    return run([ADMIN, *command, "--node", peer.address("admin")])


def edit(peer, old, new):
    with open(peer.config, encoding="utf-8") as config:
        text = config.read()
    assert old in text
    with open(peer.config, "w", encoding="utf-8") as config:
        config.write(text.replace(old, new))


class Trouble(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster())
        self.cluster.start()
        self.peers = self.cluster.peers

    def is_well(self):
        return shown(self.peers[0], "status")[0] == 0

    def test_another_gossip_key(self):
        first, second, third = self.peers
        third.terminate()
        edit(third, "partitions =", OTHER_KEY + "partitions =")
        third.start()
        for asked, named in ((first, third), (third, first), (third, second)):
            door = named.address("gossip")
            wait_until(lambda a=asked, d=door: d in shown(a, "status")[1].split("\n", 1)[0],
                       f"{asked.name} names {door}", PATIENCE / 4)
            first_line = shown(asked, "status")[1].split("\n", 1)[0]
            self.assertIn("another gossip_key; set the same cluster.gossip_key on all nodes",
                          first_line)
            self.assertEqual(asked.log_text().count(f"{door} uses another gossip_key"), 1)

        joining = self.cluster.make_peers(1, first=3)[0]
        self.peers.append(joining)
        self.cluster.configure(joining, "zone3", OTHER_KEY)
        joining.start()
        wait_until(lambda: joining.get("/v1/status"), "a waiting peer answers")
        code, _, errors = shown(first, "join", joining.address("gossip"))
        self.assertEqual(code, 1, errors)
        self.assertIn(f"{joining.address('gossip')} uses another gossip_key", errors)

        third.terminate()
        edit(third, OTHER_KEY, "")
        third.start()
        wait_until(self.is_well, "all is well with one key")

    def test_a_copy_of_a_node_ends_and_the_original_serves_on(self):
        first, original, _ = self.peers
        self.assertEqual(run([COTERIE, "put", *self.cluster.seeds(), "key", "value"])[0], 0)
        copy = self.cluster.make_peers(1, first=3)[0]
        self.peers.append(copy)
        shutil.copytree(original.data, copy.data)
        shutil.copy(original.config, copy.config)
        edit(copy, original.data, copy.data)
        for door in DOORS:
            edit(copy, original.address(door), copy.address(door))
        copy.start()
        self.assertEqual(copy.process.wait(timeout=PATIENCE), 3)
        self.assertIn(f"at {original.address('gossip')}. This data directory is a copy",
                      copy.log_text())
        found = f"a copy of this node's data directory was started at {copy.address('gossip')}"
        self.assertEqual(original.log_text().count(found), 1)
        code, out, _ = shown(first, "status")
        self.assertEqual(code, 1)
        self.assertIn(found, out.split("\n", 1)[0])
        self.assertEqual(self.cluster.states()[:3], ["alive"] * 3)

        # The original's data is as good as before.
        original.terminate()
        original.start()
        self.cluster.peers.remove(copy)
        self.cluster.wait_ready()
        wait_until(self.is_well, "all is well")

    def test_fewer_zones_may_fail(self):
        first, second, _ = self.peers
        warning = "After this change only 0 zones may fail; now it is 1\n"
        command = ("zone", second.address("gossip"), "zone0")
        code, out, errors = shown(first, *command)
        self.assertEqual(code, 0, errors)
        self.assertTrue(out.startswith(warning), out)
        self.assertTrue(shown(first, "plan")[1].startswith(warning))
        self.assertEqual(shown(first, "clear")[0], 0)
        code, out, errors = shown(first, *command, "--yes")
        self.assertEqual(code, 0, errors)
        self.assertTrue(out.startswith(warning), out)
        self.assertIn("committed", out)


if __name__ == "__main__":
    unittest.main()
