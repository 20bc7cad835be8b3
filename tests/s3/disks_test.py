"""What the clients of each port see at a node whose disk is full, or whose shard is stuck."""

import http.client
import itertools
import json
import os
import pathlib
import unittest

import redis

from s3_cluster import MIB, S3Cluster, free_ports, noise

import namespaces
from cluster import BUILD, COTERIE, PATIENCE, run, wait_until
from small_disks import OwnDisks, fill_disk

BUCKETS = {"atomic": 'kind = "linearizable"', "lww": 'resolver = "lww"',
           "merging": 'resolver = "merge"', "sloppy": "sloppy = true"}


class WithAllPorts(S3Cluster):
    def __init__(self, **options):
        super().__init__(**options)
        buckets = "".join(f'[[bucket]]\nname = "{name}"\n{line}\n'
                          for name, line in BUCKETS.items())
        for peer in self.peers:
            peer.ports["redis"], peer.ports["http"] = free_ports(2)
            self.append(peer, f'{buckets}[http]\nlisten = "{peer.address("http")}"\n'
                              f'[redis]\nlisten = "{peer.address("redis")}"\n'
                              'databases = ["atomic", "lww", "merging"]\n')

    def http(self, at, method, path, body=None, headers=None):
        link = http.client.HTTPConnection(self.peers[at].address("http"), timeout=PATIENCE)
        try:
            link.request(method, "/v1/buckets/" + path, body, headers or {})
            answer = link.getresponse()
            return answer.status, answer.read()
        finally:
            link.close()

    def write_until(self, code):
        """Writes at the first peer until its status has a problem with this code."""
        numbers = itertools.count()

        def is_named():
            for number in itertools.islice(numbers, 20):
                self.http(0, "PUT", f"lww/keys/filler{number}", bytes(100_000))
            return code in str(self.peers[0].get("/v1/status"))
        wait_until(is_named, code)


class OnSmallDisks(OwnDisks, WithAllPorts):
    disk_mib = 200


class Disks(unittest.TestCase):
    def test_a_node_with_a_full_disk_passes_writes_on(self):
        if namespaces.outside:
            self.skipTest(namespaces.outside)
        with OnSmallDisks(shards=2) as cluster:
            cluster.start()
            full, files = cluster.peers[2], cluster.client(at=2)
            self.addCleanup(files.close)
            files.create_bucket(Bucket="files")
            self.assertEqual(cluster.http(0, "PUT", "default/keys/two?w=3", b"kept")[0], 204)
            fill_disk(full)
            cluster.write_until("disk_full")
            for number in range(16):
                key, value = f"key{number}", noise(8000, number)
                for bucket in ("default", "relaxed", "sloppy", "lww", "atomic"):
                    status, text = cluster.http(2, "PUT", f"{bucket}/keys/{key}", value)
                    self.assertIn(status, (200, 201, 204), (bucket, text))
                    self.assertEqual(cluster.http(0, "GET", f"{bucket}/keys/{key}"), (200, value))
                for database in range(3):
                    with redis.Redis(port=full.ports["redis"], db=database) as client:
                        self.assertTrue(client.set(f"redis-{key}", value))
                        self.assertEqual(client.get(f"redis-{key}"), value)
            files.put_object(Bucket="files", Key="large", Body=noise(3 * MIB))
            self.assertEqual(files.get_object(Bucket="files", Key="large")["Body"].read(),
                             noise(3 * MIB))
            self.assertEqual(cluster.http(2, "DELETE", "default/keys/key0")[0], 204)
            self.assertEqual(cluster.http(0, "GET", "default/keys/key0")[0], 404)
            seed = ["--seed", full.address("client")]
            # The full node lacks this sibling, so its delete would free nothing there.
            written = run([COTERIE, "put", "two", "gone", "--blind", "--json", *seed])[1]
            context = {"Coterie-Context": json.loads(written)["context"]}
            self.assertEqual(cluster.http(2, "DELETE", "default/keys/two", None, context)[0], 204)
            self.assertEqual(cluster.http(0, "GET", "default/keys/two"), (200, b"kept"))
            self.assertEqual(run([COTERIE, "put", "native", "value", *seed])[0], 0)
            # The other owners are too few for this write, so nobody executes it.
            self.assertEqual(cluster.http(2, "PUT", "default/keys/all?w=3", noise(8000))[0], 507)
            self.assertEqual(cluster.http(0, "GET", "default/keys/all?r=3")[0], 404)

    def test_a_stuck_shard_leaves_no_client_waiting(self):
        with WithAllPorts() as cluster:
            sick = cluster.peers[2]
            sick.before = ["env", f"COTERIE_DISK_FAULTS={cluster.directory}",
                           "ASAN_OPTIONS=verify_asan_link_order=0"]
            for peer in cluster.peers[:2]:
                peer.start()
            sick.start(os.path.abspath(os.path.join(BUILD, "tests/process/libbad_syncs.so")))
            cluster.wait_ready()
            wait_until(lambda: cluster.http(2, "PUT", "lww/keys/key", "value")[0] == 204, "a put")
            with cluster.connect(at=2) as waiting:
                pathlib.Path(cluster.path("stuck")).touch()
                cluster.write_until("shard_stuck")
                self.assertRaises(ConnectionResetError, waiting.recv, 1)
            status, text = cluster.http(2, "GET", "lww/keys/key")
            self.assertEqual(status, 503)
            self.assertIn(b"stuck", text)
            self.assertEqual(cluster.signed("GET", "/", at=2).status, 503)


if __name__ == "__main__":
    namespaces.enter()
    unittest.main()
