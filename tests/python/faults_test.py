"""The Python package while nodes die or hang and answers get lost; with sites, TLS and accounts."""

import concurrent.futures
import json
import os
import pathlib
import queue
import signal
import socket
import threading
import unittest

from faulty_proxy import FaultyProxy
from local_nodes import LocalNodes, async_client, coterie

import namespaces
import side_by_side
from cluster import PATIENCE, wait_until

CLIENTS = (coterie.Client, async_client)
BUCKETS = ["locks --kind linearizable", "merging --resolver merge", "events --feed 1h"]


class Faults(unittest.TestCase):
    def start(self, *args):
        self.cluster = self.enterContext(LocalNodes(*args))
        return self.cluster

    def both_clients(self, *seeds, **options):
        return [self.enterContext(connect(*seeds, **{"timeout": PATIENCE, **options}))
                for connect in CLIENTS]

    def test_the_only_seed_is_killed_amid_additions(self):
        cluster = self.start("--nodes 4", BUCKETS)
        clients = self.both_clients(cluster.address(1))
        buckets = [client.bucket("merging") for client in clients]
        acknowledged, in_doubt, is_over = [], [], threading.Event()

        def count(bucket):
            for _ in range(20_000):
                try:
                    acknowledged.append(bucket.increment("visits"))
                except coterie.UnknownOutcome as error:
                    in_doubt.append(error)
                if is_over.is_set():
                    return

        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            counters = [pool.submit(count, bucket) for bucket in buckets * 2]
            try:
                wait_until(lambda: len(acknowledged) > 100, "additions before the kill")
                cluster.local("kill 1")
                enough = len(acknowledged) + 200
                wait_until(lambda: len(acknowledged) > enough, "additions after the kill")
            finally:
                is_over.set()
            for counter in counters:
                counter.result()
        self.assertLessEqual(len(in_doubt), 8)
        cluster.local("start")
        total = clients[0].bucket("merging", r="all").get("visits")
        self.assertIn(total.count - len(acknowledged), range(len(in_doubt) + 1))

        # The clients return to the node that has come back.
        for number in (2, 3, 4):
            cluster.local(f"kill {number}")
        for client in clients:
            self.assertIn("merging", client.bucket_names())

    def test_a_rolling_restart_fails_no_addition(self):
        cluster = self.start("--nodes 3", BUCKETS)
        buckets = [client.bucket(name) for client in self.both_clients(cluster.address(1))
                   for name in ("merging", "locks")]
        acknowledged, is_over = [], threading.Event()

        def count(bucket):
            while not is_over.wait(0.002):
                acknowledged.append(bucket.increment("visits"))

        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            counters = [pool.submit(count, bucket) for bucket in buckets * 2]
            try:
                for number in (1, 2, 3):
                    enough = len(acknowledged) + 100
                    wait_until(lambda: len(acknowledged) > enough, "additions between restarts")
                    cluster.local(f"restart {number}")
            finally:
                is_over.set()
            for counter in counters:
                counter.result()
        self.assertEqual(sum(bucket.get("visits").count for bucket in buckets[:2]),
                         len(acknowledged))

    def test_reads_locks_and_feeds_outlive_any_node(self):
        cluster = self.start("--nodes 3", BUCKETS)
        clients = self.both_clients(cluster.address(1))
        locks = [client.bucket("locks").lock(f"lock {at}", ttl=15)
                 for at, client in enumerate(clients)]
        feeds = [client.bucket("events").changes() for client in clients]
        for lock, feed in zip(locks, feeds):
            self.enterContext(lock)
            self.addCleanup(feed.close)
        for number in (0, 1, 2, 3):
            if number:
                cluster.local(f"kill {number}")
            clients[0].bucket("events").put("turn", str(number))
            for client, feed in zip(clients, feeds):
                self.assertEqual(client.bucket("events").get("turn").text, str(number))
                next(event for event in feed if isinstance(event, coterie.RecordChanged)
                     and event.record.text == str(number))
            cluster.local("start")
        self.assertEqual([lock.is_held for lock in locks], [True, True])

    def test_a_frozen_node_is_left_and_gets_no_writes(self):
        cluster = self.start("--nodes 3")
        buckets = [client.bucket() for client in self.both_clients(cluster.address(1))]
        for bucket in buckets:
            bucket.put("greeting", "hello")
        os.kill(cluster.nodes[0]["process"], signal.SIGSTOP)
        for bucket in buckets:
            for _ in range(6):
                self.assertEqual(bucket.get("greeting").text, "hello")
            for number in range(12):
                bucket.put(f"key {number}", "value")

    def test_what_may_have_been_executed_is_not_sent_again(self):
        cluster = self.start("--nodes 1", BUCKETS)
        proxy = self.enterContext(FaultyProxy(cluster.address(1)))
        for key, client in zip("ab", self.both_clients(proxy.address, discover=False)):
            merging, plain = client.bucket("merging"), client.bucket()
            for fault, count in (("lose", 1), ("504", 2), ("hold", 2)):
                proxy.faults = [("POST", fault)]
                self.assertRaises(coterie.UnknownOutcome, merging.increment, key)
                proxy.faults = [("GET", "lose"), ("GET", "504")]
                self.assertEqual(merging.get(key).count, count)
            proxy.deliver(proxy.held.pop())
            self.assertEqual(merging.get(key).count, 3)
            for method, write in (("PUT", lambda: plain.update(key, lambda _: "value")),
                                  ("DELETE", lambda: plain.delete(key)),
                                  ("POST", lambda: plain.batch([coterie.Request.put(key, "v")]))):
                proxy.faults = [(method, "hold")]
                self.assertRaises(coterie.UnknownOutcome, write)
                self.assertFalse(plain.get(key))

    def test_an_address_that_leads_to_another_cluster_gets_no_writes(self):
        other, cluster = self.start("--nodes 1"), self.start("--nodes 1")
        tunnel = self.enterContext(FaultyProxy(cluster.address(1)))
        listed = json.loads(tunnel.deliver(("GET", "/v1/nodes"))[2])
        listed["nodes"] += [{"id": port, "self": False, "state": "alive", "site": "",
                             "address": other.address(1, port)} for port in ("http", "admin")]
        for client in self.both_clients(tunnel.address):
            tunnel.faults = [("GET", listed)]
            for number in range(6):
                client.bucket().put(f"key {number}", "value")
        for nodes, count in ((other, 0), (cluster, 6)):
            with coterie.Client(nodes.address(1), timeout=PATIENCE) as client:
                self.assertEqual(len(list(client.bucket().scan())), count)

    def test_a_password_goes_only_to_an_address_that_shows_a_member(self):
        other, cluster = self.start("--nodes 1"), self.start("--nodes 1")
        tunnel, member, foreign, stranger = (self.enterContext(FaultyProxy(nodes.address(1)))
                                             for nodes in (cluster, cluster, other, cluster))
        stranger.faults = [("GET", {"status": "ok"})] * 1000
        listed = json.loads(tunnel.deliver(("GET", "/v1/nodes"))[2])
        listed["nodes"] += [listed["nodes"][0] | {"id": proxy.address, "self": False,
                                                  "address": proxy.address}
                            for proxy in (member, foreign, stranger)]
        for client in self.both_clients(tunnel.address, user="root", password="sesame"):
            tunnel.faults = [("GET", listed)]
            for number in range(12):
                client.bucket().put(f"key {number}", "value")
        self.assertEqual([{"Authorization" in request[3] for request in proxy.seen}
                          for proxy in (member, foreign, stranger)],
                         [{False, True}, {False}, {False}])

    def test_a_batch_repeats_only_what_was_refused_and_not_overtaken(self):
        cluster = self.start("--nodes 1")
        proxy = self.enterContext(FaultyProxy(cluster.address(1)))
        refused = {"error": {"code": "overloaded", "message": "", "executed": "no",
                             "retryable": True}}
        in_doubt = {"error": {"code": "unknown_outcome", "message": "", "executed": "unknown",
                              "retryable": False}}
        written = {"written": {"context": "none", "siblings": 1}}
        for client in self.both_clients(proxy.address, discover=False):
            proxy.faults = [("POST", {"results": [refused, written, in_doubt, refused]})]
            results = client.bucket().batch(coterie.Request.put(key, "value") for key in "aabc")
            self.assertEqual([type(result).__name__ for result in results],
                             ["Unavailable", "Written", "UnknownOutcome", "Written"])
            self.assertEqual([record.key for record in client.bucket().scan()], [b"c"])

    def test_locks_and_readers_bear_lost_answers_and_late_requests(self):
        cluster = self.start("--nodes 1", BUCKETS)
        proxy = self.enterContext(FaultyProxy(cluster.address(1)))
        for name, client in zip("ab", self.both_clients(proxy.address, discover=False)):
            locks, events = client.bucket("locks"), client.bucket("events")
            proxy.faults = [("POST", "hold"), ("POST", "lose")]
            with locks.lock(name, ttl=PATIENCE, wait=0):
                proxy.faults = [("POST", "hold")]
            with locks.lock(name, ttl=PATIENCE, wait=0) as second:
                self.assertEqual(len(proxy.held), 2)
                while proxy.held:
                    proxy.deliver(proxy.held.pop())
                locks.transact([second.guard()])
                proxy.faults = [("POST", "lose")]
            self.assertFalse(locks.get(name))

            events.put(name, "value")
            proxy.faults = [("PUT", "hold"), ("PUT", "lose")]
            self.assertTrue(list(events.changes(reader=name, follow=False)))
            self.assertEqual(proxy.deliver(proxy.held.pop())[0], 412)
            self.assertEqual(list(events.changes(reader=name, follow=False)), [])

    def test_a_reader_goes_on_while_its_cursor_cannot_be_stored(self):
        cluster = self.start("--nodes 1", BUCKETS)
        proxy = self.enterContext(FaultyProxy(cluster.address(1)))
        full = {"error": {"code": "read_only", "message": "", "executed": "no", "retryable": True,
                          "retry_after_ms": 3_600_000}}
        for name, client in zip("ab", self.both_clients(proxy.address, discover=False)):
            events = client.bucket("events")
            for number in range(6):  # these fill several pages
                events.put(f"key {number}", "v" * 500_000)
            next(events.change_pages(reader=name, follow=False))
            proxy.faults, keys = [("PUT", full)] * 100, set()
            with self.assertRaisesRegex(coterie.Error, "read_only"):
                for event in events.changes(reader=name, follow=False):
                    if isinstance(event, coterie.RecordChanged):
                        keys.add(event.record.key)
            self.assertEqual(len(keys), 6)
            proxy.faults = []

    def test_a_reader_learns_of_a_gap_and_of_a_deleted_redis_key(self):
        cluster = self.start("--nodes 1", BUCKETS)
        cluster.admin("bucket set redis --feed 1h")
        readers = list(zip("ab", self.both_clients(cluster.address(1))))
        writer = readers[0][1].bucket("events")
        writer.put("gone", "value")
        for name, client in readers:
            for bucket in ("events", "redis"):
                list(client.bucket(bucket).changes(reader=name, follow=False))
        cluster.admin("bucket set events --feed 0s")
        writer.delete("gone")
        writer.put("new", "value")
        cluster.admin("bucket set events --feed 1h")
        with socket.create_connection(cluster.address(1, "redis").split(":"), PATIENCE) as redis:
            for command in (b"HSET hash field value\r\n", b"DEL hash\r\n"):
                redis.sendall(command)
                self.assertEqual(redis.recv(100), b":1\r\n")
        for name, client in readers:
            gap, present, end = client.bucket("events").changes(reader=name, follow=False)
            self.assertIn("turned off", gap.cause)
            self.assertEqual((present.record.key, end), (b"new", coterie.Complete(ends_gap=True)))
            *_, last = client.bucket("redis").changes(reader=name, follow=False)
            self.assertEqual((type(last), last.key), (coterie.KeyDeleted, b"hash"))

    def test_without_a_cluster_a_holder_is_warned_and_a_write_is_refused(self):
        cluster = self.start("--nodes 1", BUCKETS)
        clients, warnings = self.both_clients(cluster.address(1)), queue.Queue()
        locks = [client.bucket("locks").lock(f"lock {at}", ttl=4, on_losing=warnings.put)
                 for at, client in enumerate(clients)]
        for lock in locks:
            lock.acquire()
        cluster.local("kill 1")
        for client, lock in zip(clients, locks):
            self.assertIn("not renewed", warnings.get(timeout=PATIENCE).message)
            wait_until(lambda: not lock.is_held, "the end of the lock")
            self.assertRaises(coterie.LockLost, lock.release)
            self.assertRaisesRegex(coterie.Unavailable, cluster.address(1),
                                   client.bucket(timeout=0.5).put, "key", "value")
            self.assertRaises(coterie.Unavailable,
                              client.bucket("locks", timeout=0.5).lock("other").acquire)

    def test_a_client_stays_in_its_site(self):
        cluster = self.start("--sites east=2,west=2,witness=1", ["carts --w local"])
        east, west = cluster.address(1), cluster.address(3)
        in_west = self.both_clients(west) + self.both_clients(east, site="west")
        in_east = self.both_clients(east)
        roaming = self.both_clients(west, may_leave_site=True)
        wait_until(lambda: all(client.bucket("carts").get("ann") is not None
                               for client in in_west + in_east + roaming), "the new bucket")
        cluster.local("cut")
        in_east[0].bucket("carts").put("ann", "tea")
        in_west[0].bucket("carts").put("ann", "jam")
        for clients, text in ((in_east, "tea"), (in_west + roaming, "jam")):
            self.assertEqual({client.bucket("carts").get("ann").text for client in clients * 5},
                             {text})
        for number in (3, 4):
            cluster.local(f"kill {number}")
        for client in roaming:
            self.assertEqual(client.bucket("carts").get("ann").text, "tea")
        for client in in_west:
            self.assertRaises(coterie.Unavailable, client.bucket("carts", timeout=0.5).get, "ann")
        for client in self.both_clients(east, site="north"):
            self.assertRaisesRegex(coterie.InvalidArgument, "east, west", client.bucket().get, "k")

    def test_tls_and_accounts(self):
        cluster = self.start("--nodes 3")
        files, other = cluster.directory / "certificates", cluster.directory / "other"
        name = cluster.admin("status")["cluster"]["name"]
        for folder in (files, other):
            cluster.command("certificates", "init", "--cluster", name, "--directory", folder)
        cluster.command("certificates", "issue", "any", "--directory", files)
        cluster.command("certificates", "issue-user", "shop", "--directory", files)
        authority = files / "authority.crt"
        cluster.local("stop")
        for node in cluster.nodes:
            config = pathlib.Path(node["config"])
            config.write_text(config.read_text() + f"[tls]\nauthority = '{authority}'\n"
                              f"certificate = '{files}/node-any.crt'\n"
                              f"key = '{files}/node-any.key'\n[accounts]\nmode = 'required'\n")
        cluster.options = ["--tls-authority", authority]
        cluster.local("start")
        password = cluster.directory / "password"
        password.touch(0o600)
        password.write_text("sésame: ouvre-toi")
        as_local = (f"--new-password-file {password} "
                    f"--data-directory {cluster.directory}/nodes/node1/data")
        cluster.admin("user create root admin " + as_local)
        cluster.admin("user create shop write --bucket default --prefix shop: " + as_local)

        def buckets(**options):
            return [client.bucket() for client in self.both_clients(cluster.address(1), **options)]

        shops = (buckets(tls_authority=authority, user="shop", password=password.read_text()) +
                 buckets(tls_authority=authority, tls_certificate=files / "user-shop.crt",
                         tls_key=files / "user-shop.key"))
        for bucket in shops:
            bucket.put("shop:greeting", "hello")
            self.assertRaisesRegex(coterie.AccessDenied, "forbidden", bucket.get, "greeting")
        for bucket in (buckets(tls_authority=authority) +
                       buckets(tls_authority=authority, user="shop", password="wrong")):
            self.assertRaisesRegex(coterie.AccessDenied, "unauthenticated", bucket.get, "shop:")
        for bucket in buckets(tls_authority=other / "authority.crt", timeout=3):
            self.assertRaisesRegex(coterie.Unavailable, "certificate", bucket.put, "shop:", "v")
        for bucket in buckets(timeout=3):
            self.assertRaisesRegex(coterie.Error, "TLS", bucket.put, "shop:", "v")
        cluster.local("kill 1")
        self.assertEqual({bucket.get("shop:greeting").text for bucket in shops * 3}, {"hello"})


if __name__ == "__main__":
    namespaces.enter()  # so that no other local cluster takes the ports of a node that is down
    side_by_side.main()
