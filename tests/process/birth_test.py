"""A new cluster is complete when it says that it is ready."""

import json
import pathlib
import tempfile
import time
import unittest
import urllib.request

from cluster import ADMIN, PATIENCE, Cluster, run, wait_until
from ports import free_ports
from redis_cluster import SETTINGS, RedisCluster
from releases import LAST_OF_0_2, node_of

QUIET_SECONDS = 2.5  # Nodes look for missing settings about once a second.
DATABASES = {0: "redis", 1: "redis-atomic", 2: "redis-eventual"}
FEED = '[[bucket]]\nname = "events"\nfeed_s = 3600\ncompression = "zstd"\n'


def databases_in(ring):
    return {bucket["redis_database"]: bucket["name"] for bucket in ring["buckets"]
            if bucket["redis_database"] is not None}


def epochs_of(peers):
    """Returns the number of each peer's newest epoch. The files need no log-in."""
    return [max(int(file.name[-16:], 16)
                for file in pathlib.Path(peer.data).glob("epochs/epoch-*-" + "?" * 16))
            for peer in peers]


def edit(peer, old, new):
    file = pathlib.Path(peer.config)
    assert old in file.read_text()
    file.write_text(file.read_text().replace(old, new))


class Birth(unittest.TestCase):
    def assert_stays_in(self, epoch, peers):
        time.sleep(QUIET_SECONDS)
        self.assertEqual(epochs_of(peers), [epoch] * len(peers))

    def test_the_first_epoch_has_the_databases_of_other_founders(self):
        with RedisCluster(partitions=16) as cluster:
            first = cluster.peers[0]
            edit(first, f'[redis]\nlisten = "{first.address("redis")}"\n{SETTINGS}', "")
            for peer in cluster.peers:
                peer.start()
            Cluster.wait_ready(cluster)
            self.assertEqual(databases_in(first.get("/v1/ring?partition=0")), DATABASES)
            self.assert_stays_in(1, cluster.peers)

    def test_no_other_setting_makes_an_epoch(self):
        extra = FEED + '[accounts]\nmode = "required"\n[limits]\nvalue_bytes = 8000000\n'
        with Cluster(extra=extra, partitions=16) as cluster:
            for peer, port in zip(cluster.peers, free_ports(3)):
                edit(peer, "[node]\n", f'[s3]\nlisten = "127.0.0.1:{port}"\n'
                                       f'[node]\nname = "{peer.name}"\nsite = "at-{peer.name}"\n')
            cluster.start()
            self.assert_stays_in(1, cluster.peers)

    def test_a_local_cluster_has_its_databases_when_the_command_ends(self):
        directory = self.enterContext(tempfile.TemporaryDirectory()) + "/local"
        self.addCleanup(run, [ADMIN, "local", "delete", "--directory", directory])
        code, out, errors = run([ADMIN, "local", "start", "--free-ports", "--json",
                                 "--directory", directory])
        self.assertEqual(code, 0, errors)
        admin = json.loads(out)["nodes"][0]["addresses"]["admin"]
        with urllib.request.urlopen(f"http://{admin}/v1/ring", timeout=PATIENCE) as answer:
            self.assertEqual(sorted(databases_in(json.load(answer))), list(range(16)))
        time.sleep(QUIET_SECONDS)
        self.assertIn("epoch 1.1 ", run([ADMIN, "status", "--node", admin])[1])

    def test_founders_of_two_releases_store_their_databases_later(self):
        for old in (0, 1):
            with self.subTest(old=old), RedisCluster(partitions=16) as cluster:
                cluster.peers[old].program = node_of(LAST_OF_0_2)
                cluster.start()
                wait_until(lambda: databases_in(cluster.peers[2].get("/v1/ring")) == DATABASES,
                           "the databases")


if __name__ == "__main__":
    unittest.main()
