"""Transactions over keys with different tags: their limits, and peers that die or are cut off."""

import collections
import concurrent.futures
import contextlib
import itertools
import random
import signal
import threading
import time
import unittest

import redis
import redis.crc

import namespaces
from cluster import PATIENCE, SLOWNESS, Cluster, wait_until
from redis_cluster import BUCKETS, SETTINGS, RedisCluster

ACCOUNTS = [f"account{number}" for number in range(24)]
BALANCE = 100
# Moves an amount if it is there, and counts its calls in a key that it does not declare.
TRANSFER = """local amount = math.min(ARGV[1], redis.call('GET', KEYS[1]))
redis.call('DECRBY', KEYS[1], amount)
redis.call('INCRBY', KEYS[2], amount)
return redis.call('INCR', ARGV[2])"""
COUNT_ALL = "for number = 1, ARGV[2] do redis.call('INCR', ARGV[1] .. number) end"
MOST_KEYS = 16_384  # transaction_keys in base/limits/transaction_limits.h
SHOW_OWNERS = SETTINGS + "route_to_owners = true\n"


def connect(peer):
    return redis.Redis(peer.host, peer.ports["redis"], socket_timeout=PATIENCE)


def by_script(client, counter):
    return client.eval(TRANSFER, 2, *random.sample(ACCOUNTS, 2), random.randint(1, 50), counter)


def by_watch(client, counter):
    """Writes the balances that it has computed, so a missed change would alter the sum."""
    source, target = random.sample(ACCOUNTS, 2)
    try:
        with client.pipeline() as pipeline:
            pipeline.watch(source, target)
            have, other = int(pipeline.get(source)), int(pipeline.get(target))
            pipeline.multi()
            pipeline.set(source, have // 2).set(target, other + have - have // 2).incr(counter)
            return pipeline.execute()[-1]
    except redis.WatchError as error:
        if "ConnectionError" in str(error):
            raise redis.ConnectionError from error
        return None


def pass_job(test, job, queue, producer, worker):
    """The worker takes the job while the pipeline that queues it may still be running."""
    pipeline = producer.pipeline(transaction=False).set(job, "payload").rpush(queue, job)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        queued = pool.submit(pipeline.execute)
        test.assertEqual(worker.get(worker.blpop(queue, PATIENCE)[1]), b"payload")
    test.assertEqual(queued.result(), [True, 1])


def key_at(peer):
    """Returns a key whose first owner is this peer. The peer needs the settings SHOW_OWNERS."""
    with connect(peer) as client:
        wait_until(lambda: len(client.execute_command("CLUSTER", "SHARDS")) == 3, "all masters")
        slots = client.execute_command("CLUSTER", "SLOTS")
    own = [range(first, last + 1) for first, last, (host, port, *_) in slots
           if (host.decode(), port) == (peer.host, peer.ports["redis"])]
    return next(key for key in map(str, range(1000))
                if any(redis.crc.key_slot(key.encode()) in each for each in own))


class Bank:
    """Clients that transfer, audit and queue jobs. Only those of the last peer may get errors."""

    def __init__(self, test, cluster):
        self.test, self.peers = test, cluster.peers
        self.steps = collections.Counter()  # for each client of the first peer
        self.stop = threading.Event()
        self.clients = []

    @contextlib.contextmanager
    def working(self):
        with connect(self.peers[0]) as client:
            client.mset(dict.fromkeys(ACCOUNTS, BALANCE))
        first, _, last = self.peers
        plan = [(self.transfer, peer, how) for peer in self.peers for how in (by_script, by_watch)]
        plan += [(self.audit, first), (self.audit, last), (self.pass_jobs, first)]
        with concurrent.futures.ThreadPoolExecutor(len(plan)) as pool:
            self.clients = [pool.submit(self.run, *each) for each in plan]
            try:
                self.wait_for_progress()
                yield self
                self.wait_for_progress()
            finally:
                self.stop.set()
        for each in self.clients:
            each.result()

    def run(self, work, peer, *arguments):
        """`work` yields after each step. It ends with a step that begins after the faults."""
        with connect(peer) as client:
            steps = work(client, peer, *arguments)
            for _ in steps:
                if peer is self.peers[0]:
                    self.steps[work, arguments] += 1
                if self.stop.is_set():
                    break
            next(steps)

    def wait_for_progress(self):
        def has_progress():
            for each in self.clients:
                if each.done():
                    each.result()
            return len(self.steps) == 4 and all(
                count >= before[name] + 3 for name, count in list(self.steps.items()))

        before = self.steps.copy()
        wait_until(has_progress, "progress of every client of the first peer")

    def bear(self, error, peer):
        """Accepts the errors that a client of a failed peer may get."""
        is_expected = isinstance(error, redis.ConnectionError) or any(
            text in str(error) for text in ("may or may not", "CLUSTERDOWN", "TRYAGAIN"))
        if peer is not self.peers[-1] or not is_expected:
            raise error
        time.sleep(0.05)

    def transfer(self, client, peer, how):
        counted, unknown = 0, 0
        while True:
            try:
                count = how(client, f"{how.__name__} at {peer.name}")
            except redis.RedisError as error:
                self.bear(error, peer)
                unknown += 1
                if self.stop.is_set():
                    yield
                continue
            if count is not None:
                # A transfer without an answer may take effect at any later time, but only once.
                self.test.assertIn(count - counted - 1, range(unknown + 1))
                counted, unknown = count, unknown - (count - counted - 1)
                yield

    def audit(self, client, peer):
        while True:
            try:
                balances = list(map(int, client.mget(ACCOUNTS)))
                self.test.assertEqual(sum(balances), BALANCE * len(ACCOUNTS), balances)
                self.test.assertGreaterEqual(min(balances), 0)
            except redis.RedisError as error:
                self.bear(error, peer)
            yield

    def pass_jobs(self, client, _):
        with connect(self.peers[1]) as worker:
            for job in itertools.count():
                pass_job(self.test, f"job{job}", f"queue{job % 8}", client, worker)
                yield


class CuttableCluster(namespaces.NamespacedCluster):
    def configure(self, peer, zone, cluster):
        peer.ports["redis"] = 6379
        section = f'{BUCKETS}[redis]\nlisten = "{peer.address("redis")}"\n{SHOW_OWNERS}'
        Cluster.configure(self, peer, zone, cluster + section)


class Faults(unittest.TestCase):
    def test_a_peer_is_killed_and_later_frozen(self):
        with RedisCluster(shards=2) as cluster:
            cluster.start()
            with Bank(self, cluster).working() as bank:
                cluster.peers[2].kill()
                bank.wait_for_progress()
                cluster.peers[2].start()
                cluster.wait_ready()
                wait_until(lambda: cluster.states() == ["alive"] * 3, "all peers alive")
                cluster.peers[2].signal(signal.SIGSTOP)
                try:
                    bank.wait_for_progress()
                finally:
                    cluster.peers[2].signal(signal.SIGCONT)

    def test_a_peer_is_cut_off(self):
        with CuttableCluster() as cluster:
            cluster.start()
            with Bank(self, cluster).working() as bank:
                cluster.isolate(cluster.peers[2])
                bank.wait_for_progress()
                cluster.join()

    def test_a_pipeline_keeps_its_order_when_a_link_is_cut(self):
        with CuttableCluster() as cluster:
            cluster.start()
            producer, worker = (self.enterContext(connect(peer)) for peer in cluster.peers[:2])
            job, queue = key_at(cluster.peers[2]), key_at(cluster.peers[1])
            pass_job(self, job, queue, producer, worker)
            worker.delete(job)
            # The producer's write of the job is now late, while the worker can read its key.
            cluster.cut(cluster.peers[0], cluster.peers[2])
            pass_job(self, job, queue, producer, worker)

    def test_a_long_transaction_outlasts_a_pause_of_its_coordinator(self):
        def count(client):
            return client.eval(COUNT_ALL + " return redis.call('GET', 'paused1')", len(keys), *keys,
                               "paused", len(keys))

        with RedisCluster() as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
            cluster.start()
            clients = [self.enterContext(connect(peer)) for peer in cluster.peers]
            # The transaction must be long beside the pause, but short beside the node's deadline.
            for size in (2500, 5000, 10_000) if SLOWNESS == 1 else (300, 1250, 5000):
                keys = [f"paused{number}" for number in range(1, size + 1)]
                began = time.monotonic()
                done = int(count(clients[0]))
                usual = time.monotonic() - began
                if usual > 1.5:
                    break
            print(f"{size} keys take {usual:.1f} s", flush=True)
            # One of the peers is the coordinator.
            for share, victim in itertools.product((0.3, 0.5), range(3)):
                done += 1
                counted = pool.submit(count, clients[victim - 1])
                time.sleep(share * usual)
                cluster.peers[victim].signal(signal.SIGSTOP)
                time.sleep(0.5)  # the next owner begins the transaction, too
                cluster.peers[victim].signal(signal.SIGCONT)
                self.assertEqual(int(counted.result()), done)

    def test_the_locks_of_a_killed_coordinator_end(self):
        keys = [f"locked{number}" for number in range(1, 201)]

        def keep_locking(home):
            with connect(victim) as client, contextlib.suppress(redis.ConnectionError):
                while True:
                    client.eval(COUNT_ALL, 1, home, "locked", len(keys))
                    rounds.append(home)

        with (RedisCluster(settings=SHOW_OWNERS) as cluster,
              concurrent.futures.ThreadPoolExecutor() as pool):
            cluster.start()
            victim, rounds = cluster.peers[1], []
            client = self.enterContext(connect(cluster.peers[0]))
            # The first owner of a script's declared key coordinates. The script's client is at
            # the same peer, so no other peer repeats the script.
            home = key_at(victim)
            lockers = [pool.submit(keep_locking, home) for _ in range(4)]
            try:
                wait_until(lambda: len(rounds) >= 8 or any(each.done() for each in lockers),
                           "some transactions")
            finally:
                victim.kill()
            began = time.monotonic()
            counts = {client.incr(key) for key in keys[::40]}
            # This takes less than a second on a quiet machine.
            self.assertLess(time.monotonic() - began, 5 * SLOWNESS)
            for each in lockers:
                each.result()
            count, = counts
            self.assertIn(count - 1 - len(rounds), range(len(lockers) + 1))
            self.assertEqual(collections.Counter(map(int, client.mget(keys))),
                             {count: 5, count - 1: 195})


class Limits(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(RedisCluster())
        cls.cluster.start()
        cls.client, cls.other = (cls.enterClassContext(connect(peer))
                                 for peer in cls.cluster.peers[:2])

    def set_in_a_transaction(self, keys, value):
        pipeline = self.client.pipeline()
        for key in keys:
            pipeline.set(key, value)
        return pipeline.execute()

    def test_a_transaction_changes_ten_thousand_keys(self):
        keys = [f"many{number}" for number in range(10_000)]
        self.assertEqual(self.set_in_a_transaction(keys, "new"), [True] * len(keys))
        self.assertEqual(self.other.mget(keys[::10]), [b"new"] * 1000)

    def test_many_pipelines_write_the_same_keys(self):
        def write(_):
            for _ in range(4):
                pipeline = self.client.pipeline(transaction=False)
                for key in random.sample(keys, 16):
                    pipeline.incr(key)
                pipeline.execute()

        keys = [f"shared{number}" for number in range(500)]
        with concurrent.futures.ThreadPoolExecutor(50) as pool:
            list(pool.map(write, range(50)))
        self.assertEqual(sum(int(count or 0) for count in self.other.mget(keys)), 50 * 4 * 16)

    def test_a_script_lists_the_keys_from_before_it(self):
        erase = ("local keys = redis.call('KEYS', ARGV[1]) "
                 "return {redis.call('DEL', unpack(keys)), redis.call('SCAN', 0, 'MATCH', 'kept')}")
        pipeline = self.client.pipeline(transaction=False)
        pipeline.mset({"listed1": 1, "listed2": 2, "kept": 3}).eval(erase, 0, "listed*")
        self.assertEqual(pipeline.execute(), [True, [2, [b"0", [b"kept"]]]])
        self.assertEqual(self.other.mget("listed1", "kept"), [None, b"3"])
        with self.assertRaisesRegex(redis.ResponseError, "list keys too often"):
            self.client.eval("for n = 1, 17 do redis.call('KEYS', n) end", 0)

    def test_one_key_that_is_too_large_lets_no_other_key_change(self):
        with self.assertRaisesRegex(redis.ResponseError, "at most"):
            self.client.mset({"small": 1, b"x" * 5_000_000: 1})
        self.assertIsNone(self.other.get("small"))

    def test_a_pop_without_a_direction_is_a_syntax_error(self):
        with self.assertRaisesRegex(redis.ResponseError, "syntax error"):
            self.client.execute_command("BZMPOP", 0.01, 2, "one", "other")

    def test_too_many_keys_are_refused_unless_the_command_can_be_split(self):
        keys = [f"excess{number}" for number in range(1, MOST_KEYS + 2)]
        sample = keys[::64]
        with self.assertRaisesRegex(redis.ResponseError, f"at most {MOST_KEYS} partition keys"):
            self.set_in_a_transaction(keys, 1)
        with self.assertRaisesRegex(redis.ResponseError, f"at most {MOST_KEYS} partition keys"):
            self.client.eval(COUNT_ALL, len(keys), *keys, "excess", len(keys))
        self.assertEqual(self.other.exists(*sample), 0)
        self.assertTrue(self.client.mset(dict.fromkeys(keys, 1)))
        self.assertEqual(self.other.exists(*sample), len(sample))

    def test_too_many_bytes_are_refused_unless_the_command_can_be_split(self):
        keys, value = [f"large{number}" for number in range(10)], b"x" * 1_000_000
        self.client.mset(dict.fromkeys(keys, "old"))
        with self.assertRaisesRegex(redis.ResponseError, "at most 8388608 bytes"):
            self.set_in_a_transaction(keys, value)
        with self.assertRaisesRegex(redis.ResponseError, "at most 8388608 bytes"):
            self.client.eval("for n = 0, 9 do redis.call('SET', 'large' .. n, ARGV[1]) end", 0,
                             value)
        self.assertEqual(self.other.mget(keys), [b"old"] * len(keys))
        self.assertTrue(self.client.mset(dict.fromkeys(keys, value)))
        self.assertEqual([self.other.strlen(key) for key in keys], [len(value)] * len(keys))
        self.set_in_a_transaction(keys, b"y" * 1_100_000)  # chunks are stored before the commit
        self.assertEqual([self.other.strlen(key) for key in keys], [1_100_000] * len(keys))


class UnreachableKey(unittest.TestCase):
    def test_it_does_not_fail_the_commands_before_it_in_a_pipeline(self):
        def lost_owners(key):
            placement = first.get(f"/v1/explain?bucket=redis&key={key}")["placement"]
            return sum(node in str(placement["owners"]) for node in lost_ids)

        def send(*commands):
            connection = connect(first).connection_pool.make_connection()
            self.addCleanup(connection.disconnect)
            connection.send_packed_command([b"".join(connection.pack_commands(commands))])
            return connection

        with RedisCluster(peers=4, partitions=16) as cluster:
            cluster.start()
            first, _, *lost = cluster.peers
            lost_ids = [node["id"] for peer in lost for node in peer.get("/v1/status")["nodes"]
                        if node["self"]]
            keys = [f"key{number}" for number in range(80)]
            with connect(first) as client:
                client.mset(dict.fromkeys(keys, 0))
                for key in keys:
                    client.incr(key)  # This waits until the key has lost its lock.
            good = [key for key in keys if lost_owners(key) < 2]
            pairs = list(zip(good, (key for key in keys if key not in good)))
            for peer in lost:
                peer.signal(signal.SIGSTOP)
            # These pipelines leave before the node knows of the failure.
            early = [send(("GET", key), ("GET", bad)) for key, bad in pairs[:4]]
            writes = [send(("INCR", key), ("INCR", bad)) for key, bad in pairs[4::2]]
            wait_until(lambda: cluster.states().count("dead") == 2, "two dead peers")
            writes += [send(("INCR", key), ("INCR", bad)) for key, bad in pairs[5::2]]
            self.assertEqual({each.read_response() for each in writes}, {2})
            self.assertEqual({each.read_response() for each in early}, {b"1"})
            for peer in lost:
                peer.kill()


if __name__ == "__main__":
    namespaces.enter()
    unittest.main()
