"""Nodes whose shards lie on several drives."""

import json
import os
import pathlib
import shutil
import unittest

from cluster import ADMIN, COTERIE, NODE, PATIENCE, Cluster, run, wait_until


class DriveCluster(Cluster):
    """Each peer has four shards on two drives."""

    def __init__(self, **options):
        self.drives = {}
        self.texts = {}
        super().__init__(shards=4, **options)

    def configure(self, peer, zone, cluster):
        super().configure(peer, zone, cluster)
        self.texts[peer.name] = pathlib.Path(peer.config).read_text()
        self.drives[peer.name] = [pathlib.Path(self.path(f"{peer.name}-{one}")) for one in "ab"]
        for drive in self.drives[peer.name]:
            drive.mkdir()
        self.list_drives(peer, self.drives[peer.name])

    def list_drives(self, peer, drives):
        line = f"[node]\ndrives = {json.dumps([str(drive) for drive in drives])}\n"
        pathlib.Path(peer.config).write_text(self.texts[peer.name].replace("[node]\n", line))

    def coterie(self, *words):
        code, out, errors = run([COTERIE, *words, *self.seeds()])
        if code != 0:
            raise AssertionError(f"coterie {words} ended with {code}: {out}{errors}")
        return out

    def start_with_data(self):
        self.start()
        return self.import_lines()

    def import_lines(self):
        lines = sorted(f"key{i}\tvalue{i}" for i in range(2000))
        pathlib.Path(self.path("in.tsv")).write_text("\n".join(lines) + "\n")
        self.coterie("import", "--w", "all", self.path("in.tsv"))
        return lines

    def start_again(self, peer, *arguments):
        peer.start(arguments=arguments)
        self.wait_ready()
        wait_until(lambda: run([ADMIN, "status", "--node", peer.address("admin")])[0] == 0, "well")

    def lines_of(self, peer):
        """Kills the other peers, and returns what this one has."""
        for other in self.peers:
            if other is not peer:
                other.kill()
        return sorted(self.coterie("export", "--r", "1").splitlines())


def shards_on(drive):
    return sorted(path.name[:len("shard-0")] for path in drive.glob("coterie-*/shard-*"))


class Drives(unittest.TestCase):
    def assert_refuses(self, peer, words):
        before = len(peer.log_text())
        peer.start()
        self.assertEqual(peer.process.wait(PATIENCE), 1)
        self.assertIn(words, peer.log_text()[before:])

    def test_a_missing_drive_is_noticed_and_a_new_one_gets_only_its_shards(self):
        with DriveCluster() as cluster:
            lines = cluster.start_with_data()
            peer = cluster.peers[2]
            first, second = cluster.drives[peer.name]
            self.assertEqual(shards_on(first), ["shard-0", "shard-2"])
            self.assertEqual(shards_on(second), ["shard-1", "shard-3"])
            self.assertEqual(peer.terminate(), 0)
            kept = {path: path.stat().st_ino for path in first.glob("*/*/lmdb/data.mdb")}
            away = second.rename(cluster.path("away"))
            second.mkdir()
            self.assert_refuses(peer, "these shards are missing")
            self.assertEqual(os.listdir(second), [])

            cluster.start_again(peer, "--refill-shards")
            self.assertEqual(shards_on(second), ["shard-1", "shard-3"])
            self.assertEqual({path: path.stat().st_ino for path in kept}, kept)
            self.assertEqual(len(kept), 2)
            # The lost drive comes back. Its shards are outdated, and must not be used.
            self.assertEqual(peer.terminate(), 0)
            cluster.list_drives(peer, [away, first])
            self.assert_refuses(peer, "these shards are missing")
            cluster.list_drives(peer, [away, first, second])
            cluster.start_again(peer)
            self.assertIn(f"does not use {away}", peer.log_text())
            asked = ["--node", cluster.peers[0].address("admin")]
            for command in ("status", "doctor"):
                self.assertIn(str(away), run([ADMIN, command, *asked])[1])
            wait_until(lambda: run([ADMIN, "doctor", *asked])[0] == 0, "doctor to end with 0")
            for old in list(away.glob("*/shard-*")):
                shutil.rmtree(old)
            self.assertNotIn(str(away), run([ADMIN, "status", *asked])[1])
            self.assertEqual(cluster.lines_of(peer), lines)

    def test_a_folder_that_vanishes_under_a_running_node_is_a_failed_disk(self):
        with DriveCluster() as cluster:
            cluster.start()
            first, second, third = cluster.peers

            def wait_for_failure(peer, shards):
                wait_until(lambda: peer.log_text().count("' was removed") >= shards, "shards stop")
                wait_until(lambda: peer.get("/readyz") is None, "the node is not ready")
                wait_until(lambda: "disk_failed" in str(first.get("/v1/status")), "all know")

            drive = cluster.drives[third.name][1]
            away = drive.rename(cluster.path("away"))
            wait_for_failure(third, 2)
            self.assertNotIn("shard-0' was removed", third.log_text())
            cluster.coterie("put", "key", "value")
            third.terminate()
            away.rename(drive)
            cluster.start_again(third)

            shutil.rmtree(second.data, ignore_errors=True)  # the node may add a file meanwhile
            wait_for_failure(second, 4)
            self.assertNotEqual(run([COTERIE, "put", "a", "b", "--w", "3", *cluster.seeds()])[0], 0)

            # Another folder takes the place of a shard, as after a mount.
            link = pathlib.Path(third.data, "shard-0")
            os.symlink(cluster.directory, cluster.path("link"))
            os.replace(cluster.path("link"), link)
            os.rename(f"{third.data}/shard-2/log", cluster.path("old log"))
            third.wait_for_log("shard-0' was removed")
            third.wait_for_log("shard-2/log' was removed")

    def test_the_shards_of_a_former_node_are_named(self):
        with DriveCluster(peers=1) as cluster:
            peer, = cluster.peers
            cluster.start()
            self.assertEqual(peer.terminate(), 0)
            former, = cluster.drives[peer.name][0].iterdir()
            shutil.rmtree(peer.data)
            cluster.start_again(peer)
            self.assertIn(str(former), run([ADMIN, "status", "--node", peer.address("admin")])[1])

    def test_a_node_goes_on_without_a_lost_drive(self):
        with DriveCluster() as cluster:
            lines = cluster.start_with_data()
            peer = cluster.peers[0]
            first, _ = cluster.drives[peer.name]
            peer.kill()
            cluster.list_drives(peer, [first, cluster.path("mistyped")])
            code, _, errors = run([NODE, "-c", peer.config, "--refill-shards", "--prepare-only"])
            self.assertNotEqual(code, 0)
            self.assertIn("mistyped is no readable folder", errors)
            cluster.list_drives(peer, [first])
            self.assert_refuses(peer, "--refill-shards")
            code, _, errors = run([NODE, "-c", peer.config, "--refill-shards", "--prepare-only"])
            self.assertEqual(code, 0, errors)
            cluster.start_again(peer)
            self.assertEqual(len(shards_on(first)), 4)
            self.assertEqual(cluster.lines_of(peer), lines)

    def test_shards_are_found_after_a_move_and_after_a_swap_of_mount_points(self):
        with DriveCluster(peers=1) as cluster:
            peer, = cluster.peers
            first, second = cluster.drives[peer.name]
            cluster.list_drives(peer, [])
            lines = cluster.start_with_data()
            self.assertEqual(peer.terminate(), 0)
            node = peer.log_text().split(" shards, listens")[0].split()[-2].rstrip(",")
            (first / f"coterie-{node}").mkdir()
            shutil.move(f"{peer.data}/shard-1", first / f"coterie-{node}")
            os.symlink(first / f"coterie-{node}/shard-1", f"{peer.data}/shard-1")
            # An operator's own link needs no drive.
            shutil.move(f"{peer.data}/shard-2", cluster.path("own"))
            os.symlink(cluster.path("own"), f"{peer.data}/shard-2")
            cluster.list_drives(peer, [first, second])
            cluster.start_again(peer)
            self.assertEqual(peer.terminate(), 0)
            second.rmdir()
            first.rename(second)
            self.assert_refuses(peer, f"{first} is no readable folder")
            first.mkdir()
            cluster.start_again(peer)
            self.assertEqual((shards_on(first), shards_on(second)), ([], ["shard-1"]))
            self.assertEqual(cluster.lines_of(peer), lines)

    def test_a_single_node_can_change_its_ring_after_it_has_lost_all_drives(self):
        with DriveCluster(peers=1) as cluster:
            peer, = cluster.peers
            cluster.start()
            self.assertEqual(peer.terminate(), 0)
            cluster.list_drives(peer, [])
            peer.start(arguments=["--refill-shards"])
            create = [ADMIN, "bucket", "create", "more", "--node", peer.address("admin")]
            wait_until(lambda: run(create)[0] == 0, "a new bucket")

    def test_the_ring_can_change_after_most_voters_have_lost_a_drive(self):
        with DriveCluster() as cluster:
            cluster.start()
            for peer in cluster.peers:
                self.assertEqual(peer.terminate(), 0)
                cluster.list_drives(peer, cluster.drives[peer.name][:1])
                cluster.start_again(peer, "--refill-shards")
            create = [ADMIN, "bucket", "create", "more", "--node", peer.address("admin")]
            code, _, errors = run(create)
            self.assertEqual(code, 0, errors)

    def test_a_copied_shard_and_a_lost_link_are_refused(self):
        with DriveCluster(peers=1) as cluster:
            peer, = cluster.peers
            first, second = cluster.drives[peer.name]
            lines = cluster.start_with_data()
            self.assertEqual(peer.terminate(), 0)
            link = pathlib.Path(peer.data, "shard-0")
            shard = link.readlink()
            twin = shutil.copytree(shard, second / shard.relative_to(first))
            self.assert_refuses(peer, "a shard exists twice")
            shutil.rmtree(twin)
            link.unlink()
            self.assert_refuses(peer, f"ln -s {shard} {link}")
            os.symlink(f"{shard}/", cluster.path("between"))
            link.symlink_to(cluster.path("between"))
            cluster.start_again(peer)
            self.assertNotIn("does not use", peer.log_text())
            self.assertEqual(cluster.lines_of(peer), lines)

    def test_a_copy_of_the_data_directory_cannot_use_the_drives(self):
        with DriveCluster(peers=1) as cluster:
            peer, = cluster.peers
            cluster.start()
            copy = shutil.copytree(peer.data, cluster.path("copy"), symlinks=True)
            code, _, errors = run([NODE, "-c", peer.config, "--set", f"node.data_directory={copy}"])
            self.assertNotEqual(code, 0)
            self.assertIn("node.drives: ", errors.splitlines()[-1])
            cluster.list_drives(peer, [cluster.path("nowhere")])
            code, _, errors = run([NODE, "-c", peer.config, "--check-config"])
            self.assertEqual(code, 2)
            self.assertIn("nowhere is no readable folder", errors)

    def test_a_refill_notices_that_the_other_shards_are_old_copies(self):
        with DriveCluster() as cluster:
            cluster.start()
            peer = cluster.peers[2]
            first, second = cluster.drives[peer.name]
            self.assertEqual(peer.terminate(), 0)
            old = shutil.copytree(first, cluster.path("old"))
            cluster.start_again(peer)
            cluster.import_lines()
            self.assertEqual(peer.terminate(), 0)
            cluster.start_again(peer)
            self.assertEqual(peer.terminate(), 0)
            for drive in (first, second):
                shutil.rmtree(drive)
            os.rename(old, first)
            second.mkdir()
            peer.start(arguments=["--refill-shards"])
            self.assertEqual(peer.process.wait(PATIENCE), 3)
            self.assertIn("holds an old state of this node", peer.log_text())

    def test_a_node_that_begins_anew_does_not_use_the_shards_on_its_drives(self):
        with DriveCluster() as cluster:
            lines = cluster.start_with_data()
            peer = cluster.peers[1]
            first, _ = cluster.drives[peer.name]
            node = os.listdir(first)[0].removeprefix("coterie-")
            peer.kill()
            shutil.rmtree(peer.data)
            cluster.start_again(peer, "--recover-as", node)
            self.assertEqual(peer.log_text().count("does not use"), 4)
            self.assertEqual(peer.terminate(), 0)
            link = pathlib.Path(peer.data, "shard-0")
            away = link.rename(cluster.path("link"))
            self.assert_refuses(peer, "has no link to a shard")
            away.rename(link)
            cluster.start_again(peer)
            self.assertEqual(cluster.lines_of(peer), lines)


if __name__ == "__main__":
    unittest.main(verbosity=2)
