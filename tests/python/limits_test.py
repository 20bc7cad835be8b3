"""The timeouts of the Python package, rate limits, and calls that take several requests."""

import asyncio
import contextlib
import queue
import re
import socket
import socketserver
import threading
import time
import unittest
import urllib.parse
from unittest import mock

from faulty_proxy import FaultyProxy
from local_nodes import SOURCE, LocalNodes, async_client, coterie, on_loop

from cluster import PATIENCE
from coterie import Request

CLUSTER = LocalNodes("--nodes 1", ["locks --kind linearizable", "metered"])


def setUpModule():
    unittest.enterModuleContext(CLUSTER)


def refusal(code, **more):
    return {"error": {"code": code, "message": "", "executed": "no", "retryable": True, **more}}


class Trickle(socketserver.BaseRequestHandler):
    """Sends the start of an answer, and then one byte at a time for 10 seconds."""

    def handle(self):
        with contextlib.suppress(OSError):
            self.request.recv(65536)
            self.request.sendall(self.server.start)
            for _ in range(200):
                self.request.sendall(b"x")
                time.sleep(0.05)


class Blocking(unittest.TestCase):
    connect = staticmethod(coterie.Client)

    def setUp(self):
        self.proxy = self.enterContext(FaultyProxy(CLUSTER.address(1)))
        self.plain, self.key = self.bucket(self.proxy.address), self.id()

    def bucket(self, *seeds, name="default", timeout=PATIENCE):
        return self.enterContext(self.connect(*seeds, discover=False, timeout=timeout)).bucket(name)

    def trickling(self, start):
        server = self.enterContext(socketserver.ThreadingTCPServer(("127.0.0.1", 0), Trickle))
        server.start, server.daemon_threads = start, True
        threading.Thread(target=server.serve_forever, args=[0.02]).start()
        self.addCleanup(server.shutdown)
        return f"127.0.0.1:{server.server_address[1]}"

    def slow_resolver(self, seconds):
        """Makes the look-up of the name localhost slow."""
        resolve, is_over = socket.getaddrinfo, threading.Event()

        def look_up(name, *rest, **options):
            if name in ("localhost", b"localhost"):
                is_over.wait(seconds)
            return resolve("127.0.0.1", *rest, **options)

        self.enterContext(mock.patch("socket.getaddrinfo", look_up))
        self.addCleanup(is_over.set)

    @contextlib.contextmanager
    def fails_soon(self, kind):
        began = time.monotonic()
        with self.assertRaises(kind) as caught:
            yield caught
        self.assertLess(time.monotonic() - began, 4)

    def test_a_put_does_not_wait_for_a_delayed_acknowledgement(self):
        bucket, times = self.bucket(CLUSTER.address(1)), []
        for _ in range(40):  # the node refuses these puts, so its disk does not count
            began = time.monotonic()
            self.assertRaises(coterie.InvalidArgument, bucket.put, "k", "v", if_absent=True)
            times.append(time.monotonic() - began)
        self.assertLess(sorted(times)[10], 0.035)

    def test_the_timeout_covers_a_server_that_trickles(self):
        for start in (b"HTTP/1.1 200 OK\r\nX: ", b"HTTP/1.1 200 OK\r\nContent-Length: 999\r\n\r\n"):
            address = self.trickling(start)
            with self.fails_soon(coterie.Unavailable):
                self.bucket(address, timeout=0.7).get("key")
            with self.fails_soon(coterie.UnknownOutcome):
                self.bucket(address, timeout=0.7).put("key", "value")

    def test_the_timeout_covers_the_resolving_of_names(self):
        self.slow_resolver(10)
        with self.fails_soon(coterie.Unavailable):
            self.bucket(f"localhost:{self.proxy.server_port}", timeout=0.7).put("key", "value")

    def test_a_resolver_that_is_slower_than_one_attempt_still_works(self):
        self.slow_resolver(1.2)
        self.assertFalse(self.bucket(f"localhost:{self.proxy.server_port}").get(self.key))

    def test_a_lock_warns_in_time_while_names_are_not_resolved(self):
        locks = self.bucket(f"localhost:{self.proxy.server_port}", name="locks")
        warnings = queue.Queue()
        lock = locks.lock(self.key, ttl=4.5, on_losing=lambda _: warnings.put(time.monotonic()))
        began = time.monotonic()
        lock.acquire()
        self.slow_resolver(20)  # the proxy closes each connection, so a renewal needs a look-up
        self.assertLess(warnings.get(timeout=PATIENCE) - began, 4.5)

    def test_a_rate_limit_is_waited_for_at_the_same_node(self):
        other = self.enterContext(FaultyProxy(CLUSTER.address(1)))
        bucket = self.bucket(self.proxy.address, other.address)
        for proxy in (self.proxy, other):
            proxy.faults = [("PUT", refusal("overloaded", reason="rate_limited", retry_after_ms=ms))
                            for ms in (150, 150)]
        began = time.monotonic()
        bucket.put(self.key, "value")
        self.assertGreater(time.monotonic() - began, 0.3)
        self.assertCountEqual([len(self.proxy.seen), len(other.seen)], [0, 3])
        self.proxy.faults = [("GET", refusal("overloaded", reason="rate_limited",
                                             retry_after_ms=3_600_000))]
        with self.fails_soon(coterie.RateLimited) as caught:
            self.plain.get(self.key)
        self.assertEqual((caught.exception.retry_after, caught.exception.retryable), (3600, True))

    def test_a_mistyped_bucket_is_not_retryable(self):
        with self.fails_soon(coterie.Error) as caught:
            self.bucket(CLUSTER.address(1), name="defualt").batch([Request.get("k")] * 5000)
        self.assertEqual((caught.exception.code, caught.exception.retryable),
                         ("unknown_bucket", False))

    def test_a_large_batch_is_split_by_count_and_by_bytes(self):
        requests = [Request.put(self.key, "old"), *[Request.get(self.key)] * 1000,
                    Request.put(self.key, "new"), Request.get(self.key)]
        results = self.plain.batch(requests)
        self.assertEqual([one.text for one in results[1:-2] + results[-1:]],
                         ["old"] * 1000 + ["new"])
        results = self.plain.batch(Request.put(self.key, bytes(100_000), sort_key=str(at))
                                   for at in range(30))  # JSON takes six bytes for a zero byte
        self.assertEqual([type(result) for result in results], [coterie.Written] * 30)

    def test_bad_requests_of_a_batch_fail_alone(self):
        bad = [Request.get(""), Request.get("k" * 500), Request.put("k", "v", context="A"),
               Request.put("k", "v" * (17 << 20))]
        first, *errors, last = self.plain.batch([Request.put(self.key, "good"), *bad,
                                                 Request.get(self.key)])
        self.assertEqual((type(first), last.text), (coterie.Written, "good"))
        self.assertEqual([type(error) for error in errors], [coterie.InvalidArgument] * len(bad))
        self.assertIn("requests[2]", errors[1].message)

    def test_a_part_that_fails_spares_the_others_and_is_not_overtaken(self):
        written = {"written": {"context": "none", "siblings": 1}}
        self.proxy.faults = [("POST", {"results": [written] * 1000}), ("POST", "hold")]
        results = self.plain.batch(Request.put(self.key, "value", sort_key=key)
                                   for key in "a" * 1000 + "b" * 1001 + "c")
        self.assertEqual([type(result).__name__ for result in results],
                         ["Written"] * 1000 + ["UnknownOutcome"] * 1000 +
                         ["Unavailable", "Written"])
        self.assertEqual([record.sort_key for record in self.plain.range(self.key)], [b"c"])

    def test_an_outage_costs_a_large_batch_one_timeout(self):
        written = {"written": {"context": "none", "siblings": 1}}
        self.proxy.faults = [("POST", {"results": [written] * 1000}),
                             *[("POST", refusal("unavailable"))] * 1000]
        began = time.monotonic()
        results = self.bucket(self.proxy.address, timeout=1).batch(
            Request.delete(str(at)) for at in range(12_000))
        self.assertLess(time.monotonic() - began, 4)
        self.assertEqual({type(result) for result in results[1000:]}, {coterie.Unavailable})

    def test_a_range_delete_goes_on_but_is_not_repeated_in_doubt(self):
        more = ("DELETE", {"deleted": 5, "done": False, "next": {"base64": "/w=="}})
        self.proxy.faults = [more, ("DELETE", {"deleted": 2, "done": True}), more,
                             ("DELETE", "hold")]
        self.assertEqual(self.plain.delete_range("k", prefix=b"\xff"), 7)
        self.assertEqual(dict(urllib.parse.parse_qsl(self.proxy.seen[1][1].partition("?")[2])),
                         {"key_encoding": "base64", "key": "aw", "prefix": "_w", "from": "_w"})
        with self.assertRaises(coterie.PartlyDeleted) as caught:
            self.plain.delete_range("k")
        self.assertEqual((caught.exception.deleted, caught.exception.next), (5, b"\xff"))
        for empty in ("key", "start", "end", "prefix"):
            self.assertRaises(coterie.InvalidArgument, self.plain.delete_range,
                              **{"key": "k", empty: ""})
        self.assertEqual(len(self.proxy.seen), 4)

    def test_a_count_adds_its_pages_up(self):
        self.proxy.faults = [("GET", {"count": 3, "cursor": "more"}),
                             ("GET", {"count": 4, "cursor": None})]
        self.assertEqual(self.plain.count("k"), 7)


class Asyncio(Blocking):
    connect = staticmethod(async_client)

    def test_the_timeout_covers_the_wait_behind_calls_that_hang(self):
        client = self.enterContext(async_client(self.trickling(b"HTTP/1.1 200 OK\r\nX: "),
                                                discover=False)).inner

        async def behind_others():
            others = [asyncio.create_task(client.bucket().get("k")) for _ in range(32)]
            await asyncio.sleep(0)
            try:
                await client.bucket(timeout=0.5).put("key", "value")
            finally:
                for other in others:
                    other.cancel()
                await asyncio.wait(others)

        with self.fails_soon(coterie.Unavailable):
            on_loop(behind_others())


class RealRateLimit(unittest.TestCase):
    def test_a_batch_completes_and_a_short_timeout_raises(self):
        client = self.enterContext(coterie.Client(CLUSTER.address(1), timeout=PATIENCE))
        CLUSTER.admin("bucket set metered --max-rate 50")
        results = client.bucket("metered").batch(Request.put(str(at), "v") for at in range(200))
        self.assertEqual([type(result) for result in results], [coterie.Written] * 200)
        # At 50 per second, only a timeout too short for a busy machine would miss the next token.
        CLUSTER.admin("bucket set metered --max-rate 1")
        hasty = client.bucket("metered", timeout=0.6)
        with self.assertRaises(coterie.RateLimited):
            for _ in range(200):
                hasty.get("0")


class Package(unittest.TestCase):
    def test_its_version_is_that_of_the_project(self):
        self.assertEqual(coterie.__version__,
                         re.search(r"version: '(.*?)'", (SOURCE / "meson.build").read_text())[1])


if __name__ == "__main__":
    unittest.main()
