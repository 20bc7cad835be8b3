"""The steps of docs/guides/upgrade.md, beginning with nodes of an earlier release.

They begin with the last release and with 0.3.0, and in `./check --long` with each release.
"""

import os
import pathlib
import re
import shutil
import unittest

from cluster import ADMIN, COTERIE, NODE, PATIENCE, run, wait_until
from load import Load
from releases import LAST, LAST_OF_0_2, LAST_OF_0_3, RELEASES, node_of, release_has
from safe_cluster import SafeCluster

FIRST_TO_DELETE_BUCKETS = "1b6c9efb"
FIRST_WITH_NEW_NAMES = "1945c119"
FIRST_WITH_RUNS = "c454821c"
GOSSIP_KEY = 'gossip_key = "000102030405060708090a0b0c0d0e0f"\n'


class ReleasedCluster(SafeCluster):
    """Three nodes of the earlier release, with a gossip key of their operator."""

    listen_section = "doors"  # the only name that all releases know

    def __init__(self, release):
        self.release = release
        super().__init__(shards=2, partitions=16)
        self.buckets = ["relaxed"]

    def configure(self, peer, zone, cluster):
        super().configure(peer, zone, GOSSIP_KEY + cluster)
        peer.program = node_of(self.release)

    def coterie(self, *words):
        code, out, errors = run([COTERIE, *words, *self.seeds()], env=self.environment)
        if code != 0:
            raise AssertionError(f"coterie {words} ended with {code}: {out}{errors}")
        return out

    def start_with_data(self):
        self.start()
        self.wait_well()
        # The oldest release has no linearizable buckets.
        if self.try_admin("bucket", "create", "locks", "--kind", "linearizable")[0] == 0:
            self.buckets.append("locks")
        self.write("old")

    def write(self, prefix):
        """Writes values, a value that expires, and a tombstone into each bucket."""
        file = pathlib.Path(self.path("records.tsv"))
        file.write_text("".join(f"{prefix}{i}\t{'v' * (1 + i * 30)}\n" for i in range(200)))
        for bucket in self.buckets:
            self.coterie("import", "--bucket", bucket, file)
            self.coterie("put", "--bucket", bucket, prefix, "value", "--time-to-live", "1h")
            self.coterie("delete", "--bucket", bucket, prefix + "7")

    def records(self):
        return [sorted(self.coterie("export", "--bucket", bucket).splitlines())
                for bucket in self.buckets]


class Upgrade(unittest.TestCase):
    release = LAST

    def test_tables_and_logs_of_the_release_are_opened(self):
        """All nodes change at once, so that no old node can refill a new one."""
        with ReleasedCluster(self.release) as cluster:
            cluster.start_with_data()
            for peer in cluster.peers:
                self.assertEqual(peer.terminate(), 0)
            cluster.start()
            cluster.wait_well()
            cluster.write("only in the log")
            before = cluster.records()
            self.assertEqual({len(records) for records in before}, {400})
            for peer in cluster.peers:
                peer.kill()
                peer.program = NODE
            cluster.start()
            cluster.wait_well()
            self.assertEqual(cluster.records(), before)
            if release_has(self.release, FIRST_WITH_RUNS):
                self.go_back_all_at_once(cluster)
            else:
                self.go_back_by_refill(cluster, before)
            cluster.wait_well()
            self.assertEqual(cluster.records(), before)

    def go_back_all_at_once(self, cluster):
        for peer in cluster.peers:
            self.assertEqual(peer.terminate(), 0)
            peer.program = node_of(self.release)
        cluster.start()

    def go_back_by_refill(self, cluster, before):
        peer = cluster.peers[0]
        old_files = list(pathlib.Path(peer.data).glob("shard-*/lmdb/data.mdb"))
        self.assertEqual(len(old_files), 2)
        wait_until(lambda: sum(file.stat().st_size for file in old_files) < 50_000,
                   "the tables are converted")
        self.assertEqual(cluster.records(), before)
        self.assertEqual(peer.terminate(), 0)
        peer.program = node_of(self.release)
        peer.start()
        self.assertEqual(peer.process.wait(PATIENCE), 1)
        self.assertIn("format 2", peer.log_text())
        node = re.search(r"node ([0-9a-f]{32}),", peer.log_text())[1]
        shutil.rmtree(peer.data)
        peer.start(arguments=["--recover-as", node])
        cluster.wait_ready()

    def test_old_names_of_settings_are_no_change(self):
        """Neither the upgrade nor writing the present names makes the audit log report anything."""
        with ReleasedCluster(self.release) as cluster:
            peer = cluster.peers[0]
            config = pathlib.Path(peer.config)
            config.write_text(config.read_text() + "[scrub]\nbytes_a_second = 100000\n")
            cluster.start()
            if not release_has(self.release, FIRST_WITH_NEW_NAMES):
                self.assertIn("scrub.bytes_a_second", self.shown_settings(peer))

            def restart_with(old, new):
                self.assertEqual(peer.terminate(), 0)
                os.remove(peer.log)
                config.write_text(config.read_text().replace(old, new))
                peer.program = NODE
                peer.start()
                cluster.wait_ready()
                return peer.log_text()

            for old, new in (("", ""), ("[doors]", "[listen]"), ("_a_second", "_per_second")):
                self.assertNotRegex(restart_with(old, new), r"doors|listen\.|_second")
                self.assertIn("scrub.bytes_per_second", self.shown_settings(peer))
            self.assertRegex(restart_with("= 100000", "= 200000"),
                             r"scrub\.bytes_a_second\W+100000 -> 200000")

    def shown_settings(self, peer):
        code, out, errors = run([ADMIN, "config", "--node", peer.address("admin")])
        self.assertEqual(code, 0, errors)
        return out

    def test_node_by_node_to_this_build_to_tls_and_to_accounts(self):
        with ReleasedCluster(self.release) as cluster:
            cluster.start_with_data()
            self.old_records = cluster.records()
            self.start_load(cluster)
            self.restart_each(cluster)
            self.restart_each(cluster, "accept", "optional")
            self.restart_each(cluster, "send", "optional")

            plain = dict(cluster.environment)
            cluster.use_tls_in_clients()
            anonymous = dict(cluster.environment)
            self.make_administrator(cluster)
            self.assertEqual(self.load.stop()["failed"], 0)
            self.start_load(cluster)
            self.restart_each(cluster, "require", "required")
            key = cluster.admin("keys", "rotate")["id"]
            self.assertEqual(cluster.gossip_keys(), [[key]] * 3)
            self.assertEqual(self.load.stop()["failed"], 0)
            self.load.verify(self)

            for environment, why in ((plain, "TLS"), (anonymous, "log")):
                code, out, errors = run([COTERIE, "get", "--bucket", "relaxed", "old",
                                         *cluster.seeds()], env=environment)
                self.assertEqual((code == 0, out), (False, ""))
                self.assertIn(why, errors)

    def start_load(self, cluster):
        self.load = Load(cluster, in_flight=8, a_second=100, env=cluster.environment)
        self.addCleanup(self.load.process.kill)
        self.load.wait_for(10)

    def restart_each(self, cluster, *modes):
        """While one node is down, each request needs both others, which may differ."""
        for peer in cluster.peers:
            self.assertEqual(peer.terminate(), 0)
            self.load.wait_for(10)
            self.assertEqual(cluster.records(), self.old_records)
            peer.program = NODE
            if modes:
                cluster.set_modes(peer, *modes)
            peer.start()
            cluster.wait_well()
            is_mixed = cluster.peers[-1].program != NODE
            if is_mixed and not release_has(self.release, FIRST_TO_DELETE_BUCKETS):
                # An old node could not read the epoch that this command would make.
                _, _, errors = cluster.try_admin("bucket", "delete", "relaxed", "--yes")
                self.assertIn("install a newer version", errors)

    def make_administrator(self, cluster):
        password = pathlib.Path(cluster.path("password"))
        password.touch(0o600)
        password.write_text(os.urandom(16).hex())
        cluster.admin("user", "create", "root", "admin", "--new-password-file", password,
                      "--data-directory", cluster.peers[0].data)
        cluster.environment |= {"COTERIE_USER": "root", "COTERIE_PASSWORD_FILE": str(password)}
        wait_until(lambda: all(cluster.try_admin("user", "list", at=at)[0] == 0 for at in range(3)),
                   "all nodes know the administrator")


def load_tests(loader, tests, _pattern):
    is_long = os.environ.get("COTERIE_TEST_SCALE") == "long"
    for release in list(RELEASES)[:-1] if is_long else [LAST_OF_0_3]:
        case = type(f"UpgradeFrom{release}", (Upgrade,), {"release": release})
        tests.addTests(loader.loadTestsFromTestCase(case))
    if not is_long:
        case = type("ConversionOfTables", (Upgrade,), {"release": LAST_OF_0_2})
        tests.addTest(case("test_tables_and_logs_of_the_release_are_opened"))
    return tests


if __name__ == "__main__":
    node_of(LAST)
    unittest.main()
