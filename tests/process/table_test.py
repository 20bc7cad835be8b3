"""The table of real nodes: damage to its files, and its work beside clients."""

import os
import pathlib
import subprocess
import unittest

from cluster import ADMIN, BUILD, COTERIE, PATIENCE, Cluster, run, wait_until

KEYS = 3000
PAGE = 4096


class TableCluster(Cluster):
    def coterie(self, *words):
        code, out, errors = run([COTERIE, *words, *self.seeds()])
        if code != 0:
            raise AssertionError(f"coterie {words} ended with {code}: {out}{errors}")
        return out

    def admin(self, *words):
        return run([ADMIN, *words, "--node", self.peers[0].address("admin")])

    def fill(self, keys, value):
        lines = [f"key{i}\t{value}-{i}-{'x' * 60}" for i in range(keys)]
        pathlib.Path(self.path("in.tsv")).write_text("\n".join(lines) + "\n")
        self.coterie("import", "--w", "all", self.path("in.tsv"))

    def stop_last(self):
        """A clean stop makes a checkpoint."""
        if self.peers[-1].terminate() != 0:
            raise AssertionError(self.peers[-1].log_text())

    def start_last(self):
        self.peers[-1].start()
        self.wait_ready()
        wait_until(lambda: self.admin("status")[0] == 0, "all is well")

    def file_with(self, text):
        return next(path for path in pathlib.Path(self.peers[-1].data).glob("*/lmdb/run-*")
                    if text in path.read_bytes())


class BesideClients(unittest.TestCase):
    def test_gets_share_packets_and_a_compaction_rests_and_indexes_its_keys(self):
        with TableCluster(shards=1) as cluster:
            cluster.start()
            bench = [os.path.join(BUILD, "coterie-bench"), *cluster.seeds(), "--records", str(KEYS),
                     "--value-size", "500"]
            self.assertEqual(run([*bench, "--load-only"])[0], 0)
            readers = self.enterContext(subprocess.Popen(
                [*bench, "--read-ratio", "1", "--connections", "2", "--pipeline", "16",
                 "--duration", f"{3 * PATIENCE}s"], stdout=subprocess.DEVNULL))
            self.addCleanup(readers.kill)

            def wait_above(least, name):
                wait_until(lambda: (cluster.peers[0].metric(name) or 0) > least, f"{name} grows")
            wait_above(0, "coterie_reads_grouped_total")
            self.assertEqual(cluster.admin("compact")[0], 0)
            wait_above(0, "coterie_store_rests_total")
            wait_above(5 * KEYS, "coterie_store_key_index_bytes")


class Damage(unittest.TestCase):
    def test_a_node_mends_a_damaged_page_by_itself(self):
        with TableCluster(shards=1) as cluster:
            cluster.start()
            victim = cluster.peers[-1]
            cluster.fill(KEYS, "old")
            cluster.stop_last()
            cluster.start_last()
            cluster.fill(KEYS // 5, "new")
            expected = sorted(cluster.coterie("export").splitlines())
            cluster.stop_last()
            path = cluster.file_with(b"new-7-")
            with open(path, "r+b") as file:
                file.seek(path.read_bytes().index(b"new-7-") // PAGE * PAGE)
                file.write(bytes(PAGE))
            victim.start()
            cluster.wait_ready()
            process = victim.process.pid
            cluster.admin("scrub")
            wait_until(lambda: "must be copied again" in victim.log_text(), "a new start")
            cluster.wait_ready()
            wait_until(lambda: cluster.admin("status")[0] == 0, "the copies are refilled")
            self.assertEqual((victim.process.pid, victim.process.poll()), (process, None))
            self.assertEqual(victim.metric("coterie_store_records"), KEYS)
            for peer in cluster.peers[:-1]:
                peer.kill()
            self.assertEqual(sorted(cluster.coterie("export", "--r", "1").splitlines()), expected)
            self.assertEqual(victim.terminate(), 0)

    def test_a_node_starts_without_a_file_and_is_refilled(self):
        """The oldest file costs its records. One with the shard's state costs the shard."""
        keys = KEYS // 10
        with TableCluster(shards=1) as cluster:
            cluster.start()
            victim = cluster.peers[-1]
            cluster.fill(keys, "old")
            cluster.stop_last()
            cluster.start_last()
            cluster.fill(keys // 5, "new")
            expected = sorted(cluster.coterie("export").splitlines())
            for text, words in ((b"old-7-", "must be copied again"), (b"store/log", "are now in")):
                cluster.stop_last()
                cluster.file_with(text).unlink()
                cluster.start_last()
                self.assertIn(words, victim.log_text())
                self.assertEqual(victim.metric("coterie_store_records"), keys)
            aside, = pathlib.Path(victim.data).glob("*/damaged-*")
            self.assertIn(aside.name, cluster.admin("status")[1])
            for peer in cluster.peers[:-1]:
                peer.kill()
            self.assertEqual(sorted(cluster.coterie("export", "--r", "1").splitlines()), expected)

    def assert_runs_with_failed_shard(self, cluster, words):
        victim = cluster.peers[-1]
        victim.wait_for_log(words)
        wait_until(lambda: "disk_failed" in str(victim.get("/v1/status")), "it says so")
        wait_until(lambda: "disk_failed" in str(cluster.peers[0].get("/v1/status")), "all know")
        self.assertNotIn("this node starts again", victim.log_text())
        self.assertEqual(len(cluster.coterie("export").splitlines()), 20)
        cluster.stop_last()

    def test_a_node_runs_without_a_shard_that_it_cannot_give_up(self):
        with TableCluster(shards=2) as cluster:
            cluster.start()
            victim = cluster.peers[-1]
            cluster.fill(20, "old")
            cluster.stop_last()
            shard = pathlib.Path(victim.data, "shard-1")
            # No file can be made through this link.
            (shard / "damaged").symlink_to("missing/note")
            cluster.start_last()
            state = [path for path in shard.glob("lmdb/run-*") if b"store/" in path.read_bytes()]
            for path in state:
                with open(path, "r+b") as file:
                    file.seek(path.read_bytes().index(b"store/") // PAGE * PAGE)
                    file.write(bytes(PAGE))
            run([ADMIN, "compact", "--node", victim.address("admin")])
            self.assert_runs_with_failed_shard(cluster, "cannot be noted")
            victim.start()
            self.assert_runs_with_failed_shard(cluster, "cannot be noted")
            (shard / "damaged").unlink()
            (shard / "damaged").touch()
            for number in range(16):
                (shard / f"damaged-{number}").mkdir()
            victim.start()
            self.assert_runs_with_failed_shard(cluster, "was damaged too often")
            (shard / "damaged-0").rmdir()
            cluster.start_last()
            self.assertEqual(victim.metric("coterie_store_records"), 20)

    def test_the_only_copy_of_a_file_that_is_cut_short_is_named(self):
        with TableCluster(peers=1, shards=1) as cluster:
            cluster.start()
            cluster.fill(KEYS, "old")
            cluster.stop_last()
            path = cluster.file_with(b"old-7-")
            os.truncate(path, 2 * PAGE)
            peer, = cluster.peers
            peer.start()
            self.assertEqual(peer.process.wait(PATIENCE), 1)
            self.assertIn(f"{path.name} has 8192 bytes instead of", peer.log_text())


if __name__ == "__main__":
    unittest.main(verbosity=2)
