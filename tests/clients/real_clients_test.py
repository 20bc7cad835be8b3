"""Real Redis clients and libraries do their usual work with three peers."""

import concurrent.futures
import csv
import functools
import os
import subprocess
import sys
import unittest

import redis
from redis.backoff import ConstantBackoff
from redis.retry import Retry

import npm_packages

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../process"))
from cluster import BUILD, PATIENCE, wait_until  # noqa: E402
from redis_cluster import ATOMIC, PLAIN, RedisCluster  # noqa: E402


def output(*command, text=""):
    done = subprocess.run([str(word) for word in command], input=text, text=True,
                          capture_output=True, timeout=PATIENCE, check=False)
    if done.returncode != 0:
        raise AssertionError(f"{command} ended with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout


@functools.cache
def node_program():
    """Installs the pinned packages of npm in the build directory. Returns the program's path."""
    return os.path.join(npm_packages.install(BUILD, "node"), "work.js")


class WithPeers(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(RedisCluster())
        cls.cluster.start()
        cls.ports = cls.cluster.redis_ports

    def client(self, peer=0, **options):
        client = redis.Redis("127.0.0.1", self.ports[peer], decode_responses=True,
                             socket_timeout=PATIENCE, **options)
        self.addCleanup(client.connection_pool.disconnect)
        return client


class Clients(WithPeers):
    def cli(self, *words, text=""):
        return output("redis-cli", "-p", self.ports[0], *words, text=text)

    def node(self, job):
        self.assertEqual(output("node", node_program(), job, *self.ports), "done\n")

    def at_each_peer(self, work):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(work, [self.client(peer) for peer in range(3)]))

    def test_redis_cli_speaks_both_protocols(self):
        self.assertEqual(self.cli(text="hset cli a 1\nhgetall cli\n"), "1\na\n1\n")
        self.assertEqual(self.cli("-3", "--json", "hgetall", "cli"), '{"a":"1"}\n')

    def test_redis_cli_loads_and_scans(self):
        keys = {f"bulk:{i}" for i in range(300)}
        self.assertIn("errors: 0, replies: 300",
                      self.cli("--pipe", text="".join(f"SET {key} x\r\n" for key in keys)))
        self.assertEqual(set(self.cli("--scan", "--pattern", "bulk:*").split()), keys)

    def test_redis_benchmark_runs_its_default_tests(self):
        out = output("redis-benchmark", "-p", self.ports[0], "-n", 100, "-c", 10, "--csv")
        self.assertEqual(len(list(csv.DictReader(out.splitlines()))), 20)
        self.assertEqual(self.client(1).get("counter:__rand_int__"), "100")

    def test_hiredis(self):
        out = output(os.path.join(BUILD, "tests/clients/hiredis_client"), self.ports[0])
        self.assertEqual(out.split(), ["OK", "same", "OK", *["QUEUED"] * 3, "[2][[a][b]][nil]"])

    def test_python_pipelines_keep_their_order(self):
        pipeline = self.client().pipeline(transaction=False)
        for i in range(300):
            pipeline.set(f"order:{i % 7}", i).get(f"order:{i % 7}")
        self.assertEqual(pipeline.execute()[1::2], [str(i) for i in range(300)])

    def test_python_wraps_pipelines_in_a_transaction(self):
        for db in (PLAIN, ATOMIC):
            self.assertEqual(self.client(db=db).pipeline().incr("a").incr("b").execute(), [1, 1])

    def test_python_transactions_lose_no_update(self):
        def add(pipeline):
            before = int(pipeline.get("balance") or 0)
            pipeline.multi()
            pipeline.set("balance", before + 1)

        self.at_each_peer(lambda client: [client.transaction(add, "balance") for _ in range(10)])
        self.assertEqual(self.client().get("balance"), "30")

    def test_python_locks_exclude_each_other(self):
        def work(client):
            for _ in range(5):
                with client.lock("lock", PATIENCE, sleep=0.01, blocking_timeout=PATIENCE) as lock:
                    before = int(client.get("locked") or 0)
                    lock.extend(1)
                    client.set("locked", before + 1)

        self.at_each_peer(work)
        self.assertEqual(self.client().get("locked"), "15")

    def test_python_scans_a_session_until_it_expires(self):
        fields = {f"field{i}": str(i) for i in range(500)}
        client, other = self.client(), self.client(1)
        client.hset("session", mapping=fields)
        self.assertEqual(dict(other.hscan_iter("session", count=50)), fields)
        self.assertTrue(client.pexpire("session", 100))
        wait_until(lambda: other.hlen("session") == 0, "the expiry")

    def test_python_workers_get_each_job_once(self):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            taken = [pool.submit(self.client(peer).blpop, "jobs", PATIENCE) for peer in range(3)]
            for job in "abc":
                self.client().rpush("jobs", job)
            self.assertCountEqual([each.result()[1] for each in taken], "abc")

    def test_python_in_cluster_mode(self):
        values = {f"spread:{i}": str(i) for i in range(50)}
        with redis.RedisCluster("127.0.0.1", self.ports[0], decode_responses=True) as client:
            client.mset_nonatomic(values)
            self.assertEqual(client.mget_nonatomic(list(values)), list(values.values()))
            self.assertEqual(set(client.scan_iter("spread:*", 100)), set(values))

    def test_ioredis(self):
        self.node("ioredis")

    def test_ioredis_in_cluster_mode(self):
        self.node("cluster")

    def test_node_redis(self):
        self.node("nodeRedis")

    def test_redlock(self):
        self.node("redlock")

    def test_rate_limiter_flexible(self):
        self.node("limiter")


class KilledPeer(WithPeers):
    def test_clients_go_on_and_reconnect(self):
        patient = self.client(retry=Retry(ConstantBackoff(0.1), 10 * PATIENCE),
                              retry_on_error=[redis.ConnectionError, ConnectionRefusedError])
        self.assertEqual(patient.incr("visits"), 1)
        worker = self.enterContext(subprocess.Popen(
            ["node", node_program(), "failover", *map(str, self.ports)], text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.addCleanup(worker.kill)
        self.assertEqual(worker.stdout.readline(), "written\n")
        self.cluster.peers[0].kill()
        self.assertEqual(self.client(1).incr("visits"), 2)
        self.assertEqual(worker.communicate("killed\n", PATIENCE)[0], "done\n")
        self.cluster.peers[0].start()
        self.assertEqual(patient.get("visits"), "2")


if __name__ == "__main__":
    unittest.main()
