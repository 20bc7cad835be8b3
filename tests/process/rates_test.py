"""Rate limits and fair shares: the setting, each port's refusal, and what `status` says."""

import concurrent.futures
import contextlib
import http.client
import json
import pathlib
import re
import subprocess
import sys
import time
import unittest

import redis

from cluster import ADMIN, BUILD, COTERIE, PATIENCE, run, wait_until
from ports import free_ports
from redis_cluster import ATOMIC, BUCKETS, PLAIN, SETTINGS
from safe_cluster import SafeCluster

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "s3"))
from s3_cluster import BLOCKS, INDEX, MIB, S3Cluster, noise  # noqa: E402

BENCH = str(pathlib.Path(BUILD, "coterie-bench"))
RATE = 12  # so low that a busy machine exceeds it, too
SECONDS = 5
NODES = range(3)


def limits_of(cluster, name):
    bucket, = (each for each in cluster.admin("bucket", "list")["buckets"] if each["name"] == name)
    return bucket["max_requests_per_second"], bucket["max_bytes_per_second"]


class WithPorts(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(S3Cluster(shards=2))
        for peer in cls.cluster.peers:
            peer.ports["redis"], peer.ports["http"] = free_ports(2)
            cls.cluster.append(
                peer, f'{BUCKETS}[[bucket]]\nname = "loud"\nresolver = "lww"\n'
                      '[[bucket]]\nname = "quiet"\nresolver = "lww"\n'
                      f'[http]\nlisten = "{peer.address("http")}"\n'
                      f'[redis]\nlisten = "{peer.address("redis")}"\n{SETTINGS}')
        cls.cluster.start()
        cls.cluster.wait_well()

    def limit(self, bucket, *rates):
        self.cluster.admin("bucket", "set", bucket, *(f"--max-rate={rate}" for rate in rates))
        self.addCleanup(self.cluster.try_admin, "bucket", "set", bucket, "--max-rate", "none")

    def redis(self, at, db=PLAIN):
        client = redis.Redis("127.0.0.1", self.cluster.peers[at].ports["redis"], db,
                             socket_timeout=PATIENCE)
        self.addCleanup(client.connection_pool.disconnect)
        return client

    def put(self, at, bucket, key, value=b"value"):
        """Writes through the HTTP port. Returns False if the node refuses."""
        link = http.client.HTTPConnection(self.cluster.peers[at].address("http"), timeout=PATIENCE)
        with contextlib.closing(link):
            link.request("PUT", f"/v1/buckets/{bucket}/keys/{key}", value)
            answer = link.getresponse()
            body = answer.read()
        if answer.status >= 300:
            self.assertIn(answer.status, (429, 503), body)
            self.assertGreaterEqual(int(answer.headers["Retry-After"]), 1)
        return answer.status < 300


class Setting(WithPorts):
    def test_each_limit_is_set_and_removed(self):
        self.limit("loud", "1000")
        for words, limits in ((["10MiB/s"], (1000, 10 * MIB)), (["0B"], (1000, 0)),
                              (["5,1kB"], (5, 1000)), (["none", "2kB"], (0, 2000)),
                              (["0"], (0, 0))):
            self.limit("loud", *words)
            self.assertEqual(limits_of(self.cluster, "loud"), limits)
        node = ["--node", self.cluster.peers[0].address("admin")]
        out = run([ADMIN, *node, "bucket", "create", "new", "--max-rate", "7,1MB"])[1]
        self.assertIn("7 requests and 1MB per second", out)
        self.assertIn("7/s,1MB/s", run([ADMIN, *node, "bucket", "list"])[1])

    def test_a_size_without_b_limits_bytes_and_says_so(self):
        node = ["--node", self.cluster.peers[0].address("admin")]
        for rate, warns in (("5kB", False), ("5k", True)):
            self.limit("loud", "1kB")
            errors = run([ADMIN, *node, "bucket", "set", "loud", "--max-rate", rate])[2]
            self.assertEqual("--max-rate none,5000" in errors, warns, errors)
            self.assertEqual(limits_of(self.cluster, "loud"), (0, 5000))
        self.limit("loud", "none,5000")
        self.assertEqual(limits_of(self.cluster, "loud"), (5000, 0))

    def test_senseless_limits_are_refused(self):
        for rate, advice in (("fast", "10MiB"), ("5,6", "only one"), ("1,000", "without commas"),
                             ("9TB", "at most")):
            code, out, errors = self.cluster.try_admin("bucket", "set", "loud", "--max-rate", rate)
            self.assertNotEqual(code, 0)
            self.assertIn(advice, out + errors)
        refusal = self.cluster.try_admin("bucket", "set", "photos", "--s3", "--max-rate", "5")
        self.assertIn(INDEX, refusal[1] + refusal[2])

    def test_a_restore_keeps_the_limit_and_is_not_slowed(self):
        self.cluster.admin("bucket", "create", "kept", "--resolver", "lww")
        for number in range(200):
            self.assertTrue(self.put(0, "kept", number))
        without, with_limit = self.cluster.path("without"), self.cluster.path("with")
        self.cluster.admin("backup", without)
        self.limit("kept", "1")
        self.cluster.admin("backup", with_limit)
        self.cluster.admin("bucket", "delete", "kept", "--yes")
        for folder in (with_limit, without):
            began = time.monotonic()
            restored = self.cluster.admin("restore", folder, "--bucket", "kept", "--replace")
            self.assertLess(time.monotonic() - began, 100)  # at the limit, it would take 200 s
            self.assertEqual(restored["records"], 200)
            self.assertEqual(limits_of(self.cluster, "kept"), (1, 0))


class HeldUpgrade(unittest.TestCase):
    def test_no_limit_can_be_set_while_the_upgrade_is_held(self):
        cluster = self.enterContext(SafeCluster(peers=1, partitions=16))
        cluster.peers[0].start(arguments=["--set", "cluster.hold_upgrade=0.3.0"])
        cluster.wait_ready()
        for words in (("set", "default"), ("create", "other")):
            code, out, errors = cluster.try_admin("bucket", *words, "--max-rate", "5")
            self.assertNotEqual(code, 0)
            self.assertIn("remove cluster.hold_upgrade", out + errors)


class Limits(WithPorts):
    def flood(self, send):
        """Calls `send(node, number)` at all nodes. Returns its successes per second."""
        def count(at):
            began, done = time.monotonic(), []
            # The first seconds do not count, because a limit allows a burst.
            while (age := time.monotonic() - began) < 2 + SECONDS:
                done.append(bool(send(at, len(done))) and age >= 2)
                time.sleep(0.005)
            return sum(done)

        with concurrent.futures.ThreadPoolExecutor(len(NODES)) as pool:
            return sum(pool.map(count, NODES)) / SECONDS

    def check_rate(self, rate):
        self.assertTrue(RATE / 2 <= rate <= RATE * 1.7, rate)

    def test_http_requests_are_limited_and_status_names_the_bucket(self):
        def send(at, number):
            if number % 4 == 0:
                self.assertTrue(self.put(at, "quiet", number))
            return self.put(at, "loud", number)

        self.limit("loud", RATE)
        self.check_rate(self.flood(send))
        status = self.cluster.admin("status")  # it must end with 0
        self.assertEqual([each["bucket"] for each in status["problems"]
                          if each["code"] == "bucket_over_rate"], ["loud"])
        self.assertNotIn("all is well", status["verdict"]["text"])
        metrics = "".join(peer.get_text("/metrics") for peer in self.cluster.peers)
        refused = r'coterie_bucket_requests_rate_limited_total{bucket="%s"} [1-9]'
        self.assertRegex(metrics, refused % "loud")
        self.assertNotRegex(metrics, refused % "quiet")
        wait_until(lambda: "loud" not in json.dumps(self.cluster.admin("status")["problems"]),
                   "the end of the notice", 3 * PATIENCE)

    def test_bytes_are_limited(self):
        self.limit("loud", f"{RATE * 20}kB")
        self.check_rate(self.flood(lambda at, number: self.put(at, "loud", number, noise(20_000))))

    def test_an_http_page_ends_at_the_limit_and_does_not_wait(self):
        for key in ("a", "b"):
            self.assertTrue(self.put(0, "loud", f"pages?sort_key={key}", b"v" * 600_000))
        self.limit("loud", "200kB")
        link = http.client.HTTPConnection(self.cluster.peers[0].address("http"), timeout=PATIENCE)
        with contextlib.closing(link):
            link.request("GET", "/v1/buckets/loud/keys?key=pages")
            page = json.load(link.getresponse())
        self.assertEqual([record["sort_key"] for record in page["records"]], ["a"])
        self.assertTrue(page["cursor"])

    def test_redis_commands_are_limited(self):
        clients, others = [self.redis(at) for at in NODES], [self.redis(at, ATOMIC) for at in NODES]
        ids = [client.client_id() for client in clients]

        def send(at, number):
            if number % 4 == 0:
                self.assertTrue(others[at].set("key", number))
            try:
                return clients[at].set(f"{at}-{number}", 1)
            except redis.ResponseError as error:
                self.assertRegex(str(error), r"rate limit reached, retry in \d+ ms: ")
                return False

        self.limit("redis", RATE)
        self.check_rate(self.flood(send))
        self.assertEqual([client.client_id() for client in clients], ids)

    def test_nothing_runs_behind_a_refused_write_of_a_pipeline(self):
        client = self.redis(0)
        self.limit("redis", 2)
        pipeline = client.pipeline(False)
        for number in range(200):
            pipeline.set(f"piped{number}", 1).ping()  # PING keeps the writes in separate requests
        replies = pipeline.execute(False)[::2]
        done = replies.count(True)
        self.assertLess(done, 200)
        for reply in replies[done:]:
            self.assertIn("rate limit reached, retry in", str(reply))
        self.cluster.admin("bucket", "set", "redis", "--max-rate", "none")
        self.assertEqual(client.exists(*(f"piped{number}" for number in range(200))), done)

    def test_native_clients_wait(self):
        rows = pathlib.Path(self.cluster.path("rows.tsv"))
        rows.write_text("".join(f"row{number}\tvalue\n" for number in range(SECONDS * RATE)))
        self.limit("loud", RATE)
        began = time.monotonic()
        code, _, errors = run([COTERIE, *self.cluster.seeds(), "import", "--bucket=loud", rows])
        self.assertEqual(code, 0, errors)
        self.assertGreater(time.monotonic() - began, SECONDS / 3)

    def test_s3_refuses_requests_and_slows_bytes(self):
        def send(at, _):
            answer = self.cluster.signed("GET", "/photos/small", at=at)
            if answer.status != 200:
                self.assertEqual((answer.status, answer.outcome), (503, "SlowDown"))
                self.assertGreaterEqual(int(answer.headers["Retry-After"]), 1)
            return answer.status == 200

        wait_until(lambda: self.cluster.signed("PUT", "/photos").status == 200, "the S3 bucket")
        self.assertEqual(self.cluster.signed("PUT", "/photos/small", body=b"1").status, 200)
        self.limit(BLOCKS, "2MiB")
        began = time.monotonic()
        upload = self.cluster.signed("PUT", "/photos/large", body=noise(2 * SECONDS * MIB))
        self.assertEqual(upload.status, 200)
        self.assertGreater(time.monotonic() - began, SECONDS / 3)
        self.limit(INDEX, RATE)
        self.check_rate(self.flood(send))


class Shares(WithPorts):
    def test_a_flood_waits_only_beside_another_bucket_and_status_names_it(self):
        def delayed():
            metrics = "".join(peer.get_text("/metrics") for peer in self.cluster.peers)
            return set(re.findall(r'bucket_requests_delayed_total{bucket="(.*)"} [1-9]', metrics))

        def held_back():
            self.assertTrue(all(self.put(number % 3, "quiet", number) for number in range(30)))
            return [each["bucket"] for each in self.cluster.admin("status")["problems"]
                    if each["code"] == "bucket_over_share"]

        flood = [BENCH, *self.cluster.seeds(), "--bucket=loud", "--read-ratio=0", "--pipeline=16",
                 "--warm-up=0s", "--records=1000"]
        time.sleep(6)  # the shards forget the buckets that the start has used
        run([*flood, "--duration=3s"])
        self.assertEqual(delayed(), set())
        with subprocess.Popen([*flood, f"--duration={PATIENCE}s"],
                              stdout=subprocess.DEVNULL) as process:
            try:
                wait_until(lambda: "loud" in held_back(), "the notice")
            finally:
                process.kill()
        self.assertIn("loud", delayed())


if __name__ == "__main__":
    unittest.main()
