"""The Python clients before a scripted server. These tests need no node."""

import asyncio
import errno
import http.server
import json
import threading
import time
import unittest
from unittest import mock

import httpx
from local_nodes import async_client, coterie, on_loop

from coterie import Request

WRITTEN = {"written": {"context": "none", "siblings": 1}}


def refusal(code, **more):
    return {"error": {"code": code, "message": "", "executed": "no", "retryable": True, **more}}


def limited(ms):
    return refusal("overloaded", reason="rate_limited", retry_after_ms=ms)


def puts(count):
    return [Request.put(str(at), "value") for at in range(count)]


class Handler(http.server.BaseHTTPRequestHandler):
    """The script returns a status and a document. A list holds the pieces of a slow answer."""

    def serve(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status, answer = self.server.script(self.command, body)
        self.send_response_only(status)
        self.send_header("Coterie-Context", "none")
        self.send_header("Coterie-Siblings", "1")
        self.end_headers()
        for piece in answer if isinstance(answer, list) else [json.dumps(answer).encode()]:
            self.wfile.write(piece)
            time.sleep(0.05 if isinstance(answer, list) else 0)

    do_GET = do_PUT = do_POST = do_DELETE = serve


class Scripted(unittest.TestCase):
    def bucket(self, script, timeout=10, host="127.0.0.1"):
        return self.client(script, timeout, host).bucket()

    def client(self, script, timeout=10, host="127.0.0.1", connect=coterie.Client):
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler))
        server.socket.listen(128)
        server.script, server.handle_error = script, lambda *_: None
        threading.Thread(target=server.serve_forever, args=[0.02]).start()
        self.addCleanup(server.shutdown)
        return self.enterContext(connect(f"{host}:{server.server_port}", discover=False,
                                         timeout=timeout))

    def batch(self, requests, results_for, timeout=10):
        """Returns the results, and the number of requests in each round."""
        rounds = []

        def script(_, body):
            rounds.append(len(json.loads(body)["requests"]))
            return 200, {"results": results_for(rounds[-1])}

        return self.bucket(script, timeout).batch(requests), rounds

    def test_a_node_may_work_on_a_page_for_a_second(self):
        def script(*_):
            time.sleep(1.05)
            return 200, {"count": 3, "cursor": None, "deleted": 4, "done": True}

        bucket = self.bucket(script, timeout=1)
        self.assertEqual((bucket.count(), bucket.delete_range("k")), (3, 4))

    def test_a_weak_range_delete_warns(self):
        answers = [{"deleted": 1, "done": False, "next": "b", "weak": True},
                   {"deleted": 2, "done": True}]
        bucket = self.bucket(lambda *_: (200, answers.pop(0)), timeout=10)
        with self.assertWarnsRegex(coterie.CoterieWarning, "further records"):
            self.assertEqual(bucket.delete_range("k"), 3)

    def test_a_request_after_one_in_doubt_is_not_sent_again(self):
        answer = [refusal("unknown_outcome", executed="unknown"), refusal("unavailable")]
        results, rounds = self.batch([Request.put("k", "A"), Request.put("k", "B")],
                                     lambda count: answer if count == 2 else [WRITTEN])
        self.assertEqual((list(map(type, results)), rounds),
                         ([coterie.UnknownOutcome, coterie.Unavailable], [2]))

    def test_a_wait_that_does_not_fit_ends_a_batch(self):
        results, rounds = self.batch(puts(3000), lambda count: [limited(60_000)] * count)
        self.assertEqual(({type(one) for one in results}, rounds), ({coterie.RateLimited}, [1000]))

    def test_a_part_without_success_does_not_renew_the_timeout(self):
        def results_for(count):
            time.sleep(0.4)
            return [refusal("unavailable")] * count

        self.assertEqual(self.batch(puts(3000), results_for, timeout=0.5)[1], [1000])

    def test_rounds_under_a_rate_limit_are_small(self):
        results, rounds = self.batch(
            puts(200), lambda count: ([WRITTEN] * 40 + [limited(1)] * count)[:count])
        self.assertEqual(({type(one) for one in results}, rounds),
                         ({coterie.Written}, [200, 80, 80, 80, 40]))

    def test_a_name_is_resolved_if_no_thread_can_start(self):
        start = threading.Thread.start

        def refuse(thread):
            if thread.name == "coterie":
                raise RuntimeError("can't start new thread")
            start(thread)

        bucket = self.bucket(lambda *_: (200, {"results": [WRITTEN]}), host="localhost")
        with mock.patch("threading.Thread.start", refuse):
            self.assertIsInstance(bucket.batch(puts(1))[0], coterie.Written)

    def test_a_write_without_a_connection_is_not_in_doubt(self):
        with mock.patch("socket.getaddrinfo", side_effect=RuntimeError("broken")):
            self.assertRaises(coterie.Unavailable, self.bucket(None, 0.1).put, "k", "v")

    def test_a_failed_read_is_an_error_of_httpx(self):
        bucket = self.bucket(lambda *_: (200, {}))
        with mock.patch("coterie._wire.Wire.receive", side_effect=OSError(errno.EIO, "broken")):
            with self.assertRaises(coterie.UnknownOutcome) as caught:
                bucket.put("k", "v")
        self.assertIsInstance(caught.exception.__cause__, httpx.ReadError)

    def test_a_request_raises_what_the_last_release_did(self):
        self.assertRaises(coterie.InvalidArgument, Request.put, "k", "v", ttl=0)
        self.assertRaises(coterie.InvalidArgument, Request.put, "k", "v", context="?")
        self.assertRaises(UnicodeEncodeError, Request.put, "\ud800", "v")
        late = Request.put("k", "v", context="A")
        results, rounds = self.batch([late, *puts(1)], lambda count: [WRITTEN] * count)
        self.assertEqual((late.key, list(map(type, results)), rounds),
                         (b"k", [coterie.InvalidArgument, coterie.Written], [1]))

    def test_steady_conflicts_end_with_a_conflict(self):
        def script(method, _):
            if method == "PUT":
                return 412, refusal("condition_failed", retryable=False)
            time.sleep(0.21)  # the fourth read ends too late for a write
            return 404, refusal("not_found", retryable=False)

        self.assertRaises(coterie.ConditionFailed, self.bucket(script, 1.1).update, "k",
                          lambda _: "v")

    def test_a_slow_page_of_a_feed_gets_more_time(self):
        page = b'{"events":[],"cursor":"c","pass":"1","caught_up":true}\n'
        answers = iter([[page], *[[b" "] * 10 + [page]] * 4])
        bucket = self.bucket(lambda *_: (200, next(answers, [b"not a page\n"])), timeout=0.2)
        with mock.patch("coterie.feed._SILENCE_MOST", 0.15):
            pages = bucket.change_pages()
            self.addCleanup(pages.close)
            self.assertEqual([next(pages).cursor, next(pages).cursor], ["c", "c"])

    def test_a_limited_bucket_does_not_hold_up_another_one(self):
        bodies = []

        def script(_, body):
            bodies.append(body)
            return (429, limited(30_000)) if body == b"limited" else (200, {})

        async def put_behind_others():
            others = [asyncio.create_task(client.bucket("limited").put("k", "limited"))
                      for _ in range(52)]
            try:
                while len(bodies) < 32:
                    await asyncio.sleep(0.01)
                await client.bucket("quiet", timeout=3).put("k", "quiet")
            finally:
                for other in others:
                    other.cancel()
                await asyncio.wait(others)

        client = self.client(script, timeout=60, connect=async_client).inner
        on_loop(put_behind_others())
        self.assertEqual(bodies, [b"limited"] * 32 + [b"quiet"])

    def test_answers_for_another_bucket_do_not_extend_a_wait_behind_a_limit(self):
        bodies = []

        def script(_, body):
            bodies.append(body)
            return (429, limited(30_000)) if body == b"limited" else (200, {})

        async def wait_beside_traffic():
            others = [asyncio.create_task(client.bucket("limited").put("k", "limited"))
                      for _ in range(32)]
            while len(bodies) < 32:
                await asyncio.sleep(0.01)
            last = asyncio.create_task(client.bucket("limited", timeout=1).put("k", "last"))
            gives_up = time.monotonic() + 5
            while not last.done() and time.monotonic() < gives_up:
                await client.bucket("quiet").put("k", "quiet")
                await asyncio.sleep(0.05)
            for call in [last, *others]:
                call.cancel()
            return (await asyncio.gather(last, *others, return_exceptions=True))[0]

        client = self.client(script, timeout=60, connect=async_client).inner
        self.assertIsInstance(on_loop(wait_beside_traffic()), coterie.Unavailable)

    def test_a_lock_is_given_back_if_no_thread_can_renew_it(self):
        bodies = []

        def script(_, body):
            bodies.append(body)
            return 200, {"applied": True, "records": [{"present": True, "revision": "1"}] * 4}

        lock = self.bucket(script).lock("name")
        with mock.patch("coterie._io.BlockingIo.start", side_effect=RuntimeError("no thread")):
            self.assertRaises(RuntimeError, lock.acquire)
        self.assertEqual((lock.is_held, [b"delete" in body for body in bodies]),
                         (False, [False, True]))
        with lock:
            self.assertTrue(lock.is_held)

    def test_the_result_of_a_slow_resolver_is_written_back(self):
        bodies = []

        def script(_, body):
            bodies.append(body)
            return 200, {"key": "k", "sort_key": "", "context": "AA",
                         "values": [{"type": "text", "value": value} for value in "ab"]}

        self.bucket(script, timeout=1).get("k", resolver=lambda _: time.sleep(1) or "merged")
        self.assertEqual(bodies, [b"", b"merged"])

    def test_an_error_that_names_no_request_of_the_part_fails_the_part(self):
        error = refusal("invalid_argument", message="requests[2] is wrong", retryable=False)
        self.assertRaises(coterie.InvalidArgument, self.bucket(lambda *_: (400, error)).batch,
                          puts(2))


if __name__ == "__main__":
    unittest.main()
