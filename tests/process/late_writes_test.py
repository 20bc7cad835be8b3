"""A frozen node holds the first attempts of writes. When it goes on, they must undo nothing."""

import signal
import subprocess
import unittest

import redis

from cluster import COTERIE, run, wait_until
from redis_cluster import EVENTUAL, RedisCluster, wait_for_databases

KEYS = [f"key{number}" for number in range(100)]


class LateWrites(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(RedisCluster(peers=4))
        self.cluster.start()
        wait_for_databases(self.cluster.peers)
        self.frozen = self.cluster.peers[3]
        self.seed = self.cluster.seeds()[0]

    def contents(self, bucket):
        """Returns the lines of an export that has asked all owners."""
        def exported():
            code, self.out, _ = run([COTERIE, "export", self.seed, "-b", bucket, "--r", "all"])
            return code == 0

        wait_until(exported, "an answer from all owners")
        return sorted(self.out.splitlines())

    def test_the_redis_port_repeats_a_set(self):
        port = self.enterContext(redis.Redis(port=self.cluster.redis_ports[0], db=EVENTUAL))
        port.mset(dict.fromkeys(KEYS, "first"))
        self.frozen.signal(signal.SIGSTOP)
        port.mset(dict.fromkeys(KEYS, "old"))
        port.mset(dict.fromkeys(KEYS[:50], "new"))
        port.delete(*KEYS[50:])
        self.frozen.signal(signal.SIGCONT)
        self.contents("redis-eventual")
        self.assertEqual(port.mget(KEYS), [b"new"] * 50 + [None] * 50)

    def test_import_repeats_a_put(self):
        def send(tool, keys, value):
            tool.stdin.write("".join(f"{key}\t{value}\n" for key in keys))
            tool.stdin.flush()

        def begin(*options):
            return self.enterContext(subprocess.Popen(
                [COTERIE, "import", self.seed, "--format=tsv", "--deadline=1s", *options],
                text=True, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL))

        def end(tool):
            tool.stdin.close()
            self.assertEqual(tool.wait(), 0)

        tool = begin()
        send(tool, (f"filler{number}" for number in range(1000)), "x" * 2000)
        wait_until(lambda: self.contents("default"), "the first records")
        self.frozen.signal(signal.SIGSTOP)
        send(tool, KEYS, "old")
        end(tool)
        tool = begin("--overwrite")
        send(tool, KEYS + [f"filler{number}" for number in range(1000)], "new")
        end(tool)
        self.frozen.signal(signal.SIGCONT)
        self.assertEqual({line.split("\t")[-1][:3] for line in self.contents("default")}, {"new"})


if __name__ == "__main__":
    unittest.main()
