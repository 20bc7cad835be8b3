"""Large values and encryption at rest, with real nodes and files."""

import base64
import os
import pathlib
import random
import unittest

from cluster import ADMIN, BUILD, COTERIE, NODE, Cluster, run, wait_until

MARK = "plain-text-mark"
MIB = 1 << 20


def files_of(peer, pattern="**/*"):
    return [path for path in pathlib.Path(peer.data).glob(pattern) if path.is_file()]


def id_of(peer):
    return next(node["id"] for node in peer.get("/v1/status")["nodes"] if node["self"])


def value_space(peer):
    """Returns the space of the value files that are no longer part of the log."""
    try:
        stats = [path.stat() for path in files_of(peer, "shard-*/values/*")]
    except FileNotFoundError:
        return value_space(peer)
    return sum(stat.st_blocks * 512 for stat in stats if stat.st_nlink == 1)


class ValueCluster(Cluster):
    def coterie(self, *words):
        code, out, errors = run([COTERIE, *words, *self.seeds()])
        if code != 0:
            raise AssertionError(f"coterie {words} ended with {code}: {out}{errors}")
        return out

    def admin(self, *words):
        return run([ADMIN, *words, "--node", self.peers[0].address("admin")])[1]

    def fill(self, bucket, sizes):
        """Imports one value of each size. Returns the lines that an export must give."""
        noise = random.Random(len(sizes))
        lines = [f"k{i}\t{MARK}{base64.b64encode(noise.randbytes(size * 3 // 4)).decode()}"
                 for i, size in enumerate(sizes)]
        pathlib.Path(self.path("in.tsv")).write_text("\n".join(lines) + "\n")
        self.coterie("import", "--bucket", bucket, "--w", "all", self.path("in.tsv"))
        return sorted(lines)

    def lines(self, bucket="default"):
        return sorted(self.coterie("export", "--bucket", bucket).splitlines())

    def restart(self, peer):
        """A clean stop makes a checkpoint."""
        if peer.terminate() != 0:
            raise AssertionError(peer.log_text())
        peer.start()
        self.wait_ready()
        wait_until(lambda: self.states() == ["alive"] * len(self.peers), "all nodes alive")

    def set_keys(self, peer, *keys):
        path = pathlib.Path(self.path(peer.name + ".key"))
        path.write_text("".join(key + "\n" for key in keys))
        path.chmod(0o600)
        config = pathlib.Path(peer.config)
        plain = config.read_text().split("[storage]")[0]
        config.write_text(plain + (f'[storage]\nkey_file = "{path}"\n' if keys else ""))


class LargeValues(unittest.TestCase):
    def test_they_survive_a_kill_and_their_space_returns(self):
        with ValueCluster(peers=1) as cluster:
            cluster.start()
            peer = cluster.peers[0]
            cluster.admin("bucket", "create", "files")
            cluster.fill("files", [500_000] * 300)
            kept = cluster.fill("default", [100, 5000, 900_000])
            peer.kill()
            peer.start()
            cluster.wait_ready()
            wait_until(lambda: peer.metric("coterie_store_value_bytes") > 140 * MIB, "a checkpoint")
            self.assertLess(peer.metric("coterie_store_map_bytes"), 2 * MIB)
            self.assertEqual(len(cluster.lines("files")), 300)

            cluster.admin("bucket", "delete", "files", "--yes")
            wait_until(lambda: peer.metric("coterie_store_records") == 3, "the sweep")
            cluster.restart(peer)
            wait_until(lambda: value_space(peer) < 2 * MIB, "the space returns")
            self.assertEqual(cluster.lines(), kept)

    def test_a_lost_file_is_noticed_and_repaired_from_the_other_owners(self):
        with ValueCluster() as cluster:
            cluster.start()
            lines = cluster.fill("default", [50_000] * 20)
            peer = cluster.peers[0]
            self.assertEqual(peer.terminate(), 0)
            lost = files_of(peer, "shard-*/values/*")
            self.assertTrue(lost)
            for path in lost:
                path.unlink()
            peer.start()
            cluster.wait_ready()
            peer.wait_for_log("of its files in the folder `values`")
            wait_until(lambda: peer.metric("coterie_store_overlay_bytes") > 20 * 50_000, "repairs")
            for other in cluster.peers[1:]:
                other.kill()
            for line in lines:
                key, value = line.split("\t")
                self.assertEqual(cluster.coterie("get", "--r", "1", key).strip(), value)


class BadSectors(unittest.TestCase):
    def refilled_after(self, action, keys=(), kind="eventual"):
        bucket = f'[[bucket]]\nname = "b"\nkind = "{kind}"\n'
        with ValueCluster(partitions=16, extra=bucket) as cluster:
            cluster.start()
            lines = cluster.fill("b", [100_000])
            peer = cluster.peers[0]
            wait_until(lambda: peer.metric("coterie_store_overlay_bytes") > 100_000, "the copy")
            self.assertEqual(peer.terminate(), 0)
            peer.before = ["env", f"COTERIE_BAD_FILE={min(files_of(peer, 'shard-0/values/*'))}",
                           "ASAN_OPTIONS=verify_asan_link_order=0"]
            cluster.set_keys(peer, *keys)
            peer.start(os.path.abspath(os.path.join(BUILD, "tests/process/libbad_sector.so")))
            cluster.wait_ready()
            wait_until(lambda: cluster.states() == ["alive"] * 3, "all nodes alive")
            action(cluster)
            wait_until(lambda: peer.metric("coterie_store_overlay_bytes") > 100_000, "the refill")
            self.assertEqual(cluster.lines("b"), lines)

    def test_a_copy_does_not_count_while_its_unreadable_record_waits(self):
        with ValueCluster(partitions=16) as cluster:
            cluster.start()
            lines = cluster.fill("default", [100_000])
            good, bad, away = cluster.peers
            wait_until(lambda: bad.metric("coterie_store_overlay_bytes") > 100_000, "the copy")
            self.assertEqual(bad.terminate(), 0)
            bad.before = ["env", f"COTERIE_BAD_FILE={min(files_of(bad, 'shard-0/values/*'))}",
                          "ASAN_OPTIONS=verify_asan_link_order=0"]
            bad.start(os.path.abspath(os.path.join(BUILD, "tests/process/libbad_sector.so")))
            cluster.wait_ready()
            wait_until(lambda: cluster.states(1) == ["alive"] * 3, "all nodes alive")
            self.assertEqual(away.terminate(), 0)
            cluster.admin("scrub", id_of(bad))
            wait_until(lambda: "records_damaged" in str(bad.get("/v1/status")["problems"]),
                       "a status that names the record")

            # The next attempt at a repair is half a minute away.
            away.start()
            cluster.wait_ready()
            wait_until(lambda: "15 complete, 1 lack a copy" in cluster.admin("status"),
                       "one partition that is short of a copy")
            code, _, errors = run([ADMIN, "drain", id_of(good), "--node", good.address("admin")])
            self.assertNotEqual(code, 0)
            self.assertIn("1 of 16 partitions would have no quorum", errors)
            self.assertTrue(bad.is_ready())
            wait_until(lambda: cluster.states(1) == ["alive"] * 3, "all nodes alive")
            problems = str(bad.get("/v1/status")["problems"])
            self.assertIn("no further node may fail", problems)
            self.assertNotIn("that are away", problems)
            self.assertEqual(cluster.lines("default"), lines)

    def test_a_scrub_refills_the_value(self):
        self.refilled_after(lambda cluster: cluster.admin("scrub"))

    def test_a_scrub_refills_a_register(self):
        self.refilled_after(lambda cluster: cluster.admin("scrub"), kind="linearizable")

    def test_a_read_refills_the_value(self):
        self.refilled_after(lambda cluster: run(
            [COTERIE, "export", "--bucket", "b", "--r", "all", *cluster.seeds()]))

    def test_the_encryption_of_old_data_refills_the_value(self):
        self.refilled_after(lambda cluster: cluster.peers[0].wait_for_log("Input/output error"),
                            keys=[os.urandom(32).hex()])


class Encryption(unittest.TestCase):
    def test_it_is_turned_on_and_its_key_changed_node_by_node(self):
        old, new = os.urandom(32).hex(), base64.b64encode(os.urandom(32)).decode()
        with ValueCluster(shards=2, partitions=16) as cluster:
            cluster.start()
            lines = cluster.fill("default", [50, 3000, 30_000] * 100)
            for keys in ([old], [new, old]):
                for peer in cluster.peers:
                    cluster.set_keys(peer, *keys)
                    cluster.restart(peer)
                    self.assertIn("encryption at rest: ", cluster.admin("status"))
                for peer in cluster.peers:
                    wait_until(lambda: peer.metric("coterie_store_encryption") == 2 * 2, "all done")
                    self.assertEqual([path for path in files_of(peer)
                                      if MARK.encode() in path.read_bytes()], [])
                    peer.wait_for_log("shard 1 has encrypted all its data")
                self.assertEqual(cluster.lines(), lines)

            peer = cluster.peers[0]
            self.assertEqual(peer.terminate(), 0)
            before = {path: path.read_bytes() for path in files_of(peer, "shard-*/**/*")}
            for keys, words in (([old], "a key that is not in storage.key_file"),
                                ([], "storage.key_file is not set"),
                                (["my password"], "line 1 is not a key")):
                cluster.set_keys(peer, *keys)
                code, out, errors = run([NODE, "--config", peer.config])
                self.assertNotEqual(code, 0)
                self.assertIn(words, out + errors)
            self.assertTrue(all(path.read_bytes() == data for path, data in before.items()))
            cluster.set_keys(peer, new)
            peer.start()
            cluster.wait_ready()
            for other in cluster.peers[1:]:
                other.kill()
            key, value = lines[-1].split("\t")
            self.assertEqual(cluster.coterie("get", "--r", "1", key).strip(), value)


if __name__ == "__main__":
    unittest.main()
