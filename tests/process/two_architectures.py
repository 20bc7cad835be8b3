"""Nodes and tools for amd64 and arm64 in one cluster. tests/arm64 builds them and runs this."""

import os
import pathlib
import sys
import unittest

import redis

from cluster import BUILD, PATIENCE, run
from ports import free_ports
from redis_cluster import BUCKETS, EVENTUAL, PLAIN, SETTINGS

sys.path.append(os.path.join(os.path.dirname(__file__), "../s3"))
from s3_cluster import MIB, S3Cluster, noise  # noqa: E402

TREE = os.environ["COTERIE_ARM64_TREE"]
LIBRARIES = f"{TREE}/usr/lib/aarch64-linux-gnu"
QEMU = [f"{TREE}/usr/bin/qemu-aarch64", f"{LIBRARIES}/ld-linux-aarch64.so.1",
        "--library-path", LIBRARIES]
AMD, ARM = 0, 1
NODES = range(4)
# A char above 127 is negative only on amd64.
NAMES = [bytes([byte]) * 3 for byte in range(1, 256, 6)]
FILES = {"a": noise(100), "z": noise(20_000), "ü": noise(2 * MIB + 1)}
PLACES = [word for at, name in enumerate(NAMES) for word in (at * 7.7 - 170, at * 3.3 - 70, name)]
SCRIPT = "return {cmsgpack.pack(ARGV, -3, 0.1), struct.pack('bd', -3, 0.1), 1e300, " \
    "redis.sha1hex(ARGV[1]), cjson.encode(ARGV), bit.tobit(2^40 + 5)}"


def command(architecture, name):
    return [*QEMU, f"{TREE}/build/{name}"] if architecture == ARM else [f"{BUILD}/{name}"]


class TwoArchitectures(unittest.TestCase):
    """Four encrypted nodes keep three copies, so each record lies on both architectures."""

    def setUp(self):
        cluster = self.cluster = self.enterContext(S3Cluster(peers=len(NODES)))
        for peer in cluster.peers:
            peer.ports["redis"] = free_ports(1)[0]
            cluster.append(peer,
                           f'{BUCKETS}[redis]\nlisten = "{peer.address("redis")}"\n{SETTINGS}')
            cluster.set_storage_keys(peer, os.urandom(32).hex())

    def start(self, *architectures):
        for peer, architecture in zip(self.cluster.peers, architectures):
            *peer.before, peer.program = command(architecture, "coterie-node")
        self.cluster.start()
        self.cluster.wait_well()

    def tool(self, architecture, name, *words):
        code, out, errors = run([*command(architecture, name), *words])
        self.assertEqual(code, 0, out + errors)

    def redis(self, at, db=PLAIN):
        return self.enterContext(redis.Redis("127.0.0.1", self.cluster.peers[at].ports["redis"], db,
                                             socket_timeout=PATIENCE))

    def s3(self, at):
        client = self.cluster.client(at)
        self.addCleanup(client.close)
        return client

    def write(self, at):
        """Writes the same data through each node, under the node's number."""
        records = pathlib.Path(self.cluster.path(f"{at}.tsv"))
        records.write_text("".join(f"{at}é{n}\t{'ü' * n}.\n" for n in range(500)), "utf-8")
        self.tool(at % 2, "coterie", "import", records, *self.cluster.seeds())
        client = self.redis(at)
        client.pipeline().hset(f"é{at}", mapping=dict.fromkeys(NAMES, "v" * 500)) \
            .zadd(f"sorted{at}", dict.fromkeys(NAMES, 0.1)).execute()
        client.geoadd(f"places{at}", PLACES)
        client.pfadd(f"counter{at}", *NAMES)
        self.redis(at, EVENTUAL).set(f"é{at}", NAMES[-1])
        s3 = self.s3(at)
        s3.create_bucket(Bucket=f"files{at}")
        for name, body in FILES.items():
            s3.put_object(Bucket=f"files{at}", Key=name, Body=body, ChecksumAlgorithm="CRC32")

    def read(self, at, writer):
        """Checks the writer's data at a node. Returns the answers that the node has computed."""
        self.tool(at % 2, "coterie", "compare", "--r", "all", self.cluster.path(f"{writer}.tsv"),
                  *self.cluster.seeds())
        s3, bucket = self.s3(at), f"files{writer}"
        listed = s3.list_objects_v2(Bucket=bucket)["Contents"]
        self.assertEqual([each["Key"] for each in listed], list(FILES))
        for name, body in FILES.items():
            self.assertTrue(s3.get_object(Bucket=bucket, Key=name)["Body"].read() == body, name)
        self.assertEqual(self.redis(at, EVENTUAL).get(f"é{writer}"), NAMES[-1])
        client = self.redis(at)
        self.assertEqual(client.hmget(f"é{writer}", NAMES), [b"v" * 500] * len(NAMES))
        self.assertEqual(client.zrange(f"sorted{writer}", 0, -1), NAMES)
        return [client.geopos(f"places{writer}", *NAMES), client.get(f"counter{writer}"),
                client.pfcount(f"counter{writer}"), client.dump(f"sorted{writer}"),
                client.eval(SCRIPT, 0, NAMES[-1]), [each["ETag"] for each in listed]]

    def test_they_work_together_and_open_each_others_data(self):
        self.start(AMD, ARM, AMD, ARM)
        for at in NODES:
            self.write(at)
        answers = self.read(0, 0)

        def check():
            for at in NODES:
                self.assertEqual(self.read(at, (at + 1) % len(NODES)), answers)
            self.tool(ARM, "cluster-admin", "verify", "--node",
                      self.cluster.peers[0].address("admin"))

        check()
        # Each data directory moves to the other architecture: two after a crash, two after a stop.
        for peer in self.cluster.peers[:2]:
            peer.kill()
        for peer in self.cluster.peers[2:]:
            self.assertEqual(peer.terminate(), 0)
        self.start(ARM, AMD, ARM, AMD)
        check()


if __name__ == "__main__":
    unittest.main()
