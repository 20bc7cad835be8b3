"""The connections of both Python clients, before a scripted server. These tests need no node."""

import asyncio
import concurrent.futures
import contextlib
import http.server
import json
import queue
import socket
import ssl
import subprocess
import tempfile
import threading
import time
import unittest
from unittest import mock

from local_nodes import LOOP, async_client, coterie, on_loop

WRITTEN = b"HTTP/1.1 200 OK\r\nCoterie-Context: AA\r\nCoterie-Siblings: 1\r\n"
EXPIRED = json.dumps({"error": {"code": "expired", "message": "", "executed": "no",
                                "retryable": True}}).encode()
FAREWELL = b"HTTP/1.1 408 Timeout\r\nContent-Length: %d\r\n\r\n%b" % (len(EXPIRED), EXPIRED)


class Handler(http.server.BaseHTTPRequestHandler):
    """Sends the bytes `answer` for each request, and keeps the connection open."""

    def serve(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.command != "GET":
            self.server.writes.put((self.connection, body))
        self.wfile.write(self.server.answer)
        self.close_connection = False

    do_GET = do_PUT = do_POST = serve


class Blocking(unittest.TestCase):
    connect = staticmethod(coterie.Client)

    def setUp(self):
        self.server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler))
        self.server.answer = WRITTEN + b"Content-Length: 0\r\n\r\n"
        self.server.writes, self.server.handle_error = queue.Queue(), lambda *_: None
        threading.Thread(target=self.server.serve_forever, args=[0.02]).start()
        self.addCleanup(self.server.shutdown)

    def client(self, host="127.0.0.1", **options):
        return self.enterContext(self.connect(f"{host}:{self.server.server_port}", discover=False,
                                              **options))

    def slow_resolver(self, seconds):
        """Lets every name lead to the server. Returns the list of the look-ups."""
        resolve, is_over, names = socket.getaddrinfo, threading.Event(), []

        def look_up(name, *rest, **options):
            names.append(name)
            is_over.wait(seconds)
            return resolve("127.0.0.1", *rest, **options)

        self.enterContext(mock.patch("socket.getaddrinfo", look_up))
        self.addCleanup(is_over.set)
        return names

    def use_tls(self):
        """Gives the server a certificate for the name localhost, and returns its path."""
        folder = self.enterContext(tempfile.TemporaryDirectory())
        subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "
                       "/CN=test -addext subjectAltName=DNS:localhost -keyout key -out crt".split(),
                       cwd=folder, check=True, capture_output=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(folder + "/crt", folder + "/key")

        def accept():
            connection, address = self.server.socket.accept()
            return tls.wrap_socket(connection, server_side=True), address

        self.server.get_request = accept
        return folder + "/crt"

    def test_attempts_share_a_slow_look_up(self):
        names = self.slow_resolver(1.2)
        self.client("localhost").bucket().put("k", "v")
        self.assertEqual(len(names), 1)

    def test_tls_carries_large_values_on_one_connection(self):
        bucket = self.client("localhost", tls_authority=self.use_tls()).bucket()
        self.server.answer = WRITTEN + b"Content-Length: 300000\r\n\r\n" + bytes(300_000)
        for _ in range(2):
            bucket.put("k", b"v" * 300_000)
        first, second = self.server.writes.queue
        self.assertEqual([first, second], [(first[0], b"v" * 300_000)] * 2)

    def test_the_certificate_must_have_the_name_of_the_seed(self):
        bucket = self.client(tls_authority=self.use_tls(), timeout=2).bucket()
        self.assertRaisesRegex(coterie.Unavailable, "mismatch", bucket.put, "k", "v")

    def test_a_write_is_not_in_doubt_after_a_failed_handshake(self):
        authority = self.use_tls()
        with mock.patch("ssl.SSLObject.do_handshake", side_effect=ssl.SSLError("broken")):
            bucket = self.client("localhost", tls_authority=authority, timeout=0.3).bucket()
            self.assertRaises(coterie.Unavailable, bucket.put, "k", "v")

    def test_a_write_is_in_doubt_after_half_an_answer(self):
        self.server.answer = WRITTEN + b"Content-Length: 9\r\n\r\nhalf"
        threading.Thread(target=lambda: self.server.writes.get()[0].shutdown(socket.SHUT_RD),
                         daemon=True).start()
        self.assertRaisesRegex(coterie.UnknownOutcome, "incomplete", self.client().bucket().put,
                               "k", "v")

    def test_a_write_is_repeated_after_the_farewell_of_a_node(self):
        bucket, is_quiet = self.client().bucket(), coterie._wire.Wire.is_quiet

        def stop_after_the_check(wire):
            was_quiet = is_quiet(wire)
            with contextlib.suppress(IndexError):
                connection = to_stop.pop()
                connection.sendall(FAREWELL)
                connection.shutdown(socket.SHUT_RDWR)
            return was_quiet

        for value in (b"small", bytes(4 << 20)):  # the large value makes the write itself fail
            bucket.put("k", "first")
            to_stop = [self.server.writes.get()[0]]
            with mock.patch("coterie._wire.Wire.is_quiet", stop_after_the_check):
                bucket.put("k", value)
            self.assertEqual((to_stop, self.server.writes.get_nowait()[1]), ([], value))


class Asyncio(Blocking):
    connect = staticmethod(async_client)

    def test_a_dead_name_does_not_hold_up_the_event_loop(self):
        async def put():
            asyncio.get_running_loop().set_default_executor(
                concurrent.futures.ThreadPoolExecutor(1))
            with self.assertRaises(coterie.Unavailable):
                await bucket.put("k", "v")
            await asyncio.to_thread(int)

        self.slow_resolver(6)
        bucket, began = self.client("localhost", timeout=0.3).inner.bucket(), time.monotonic()
        asyncio.run(put())
        self.assertLess(time.monotonic() - began, 4)

    def test_a_write_is_not_in_doubt_if_no_thread_can_start(self):
        async def put():
            async with coterie.AsyncClient(f"localhost:{self.server.server_port}", discover=False,
                                           timeout=0.2) as client:
                await client.bucket().put("k", "v")

        with mock.patch("threading.Thread.start", side_effect=RuntimeError("no thread")):
            self.assertRaises(coterie.Unavailable, on_loop, put())

    def test_closing_the_client_ends_a_call_that_waits(self):
        async def put_and_close():
            put = asyncio.create_task(client.bucket().put("k", "v"))
            await asyncio.to_thread(self.server.writes.get)
            await client.close()
            await asyncio.wait_for(put, 4)

        self.server.answer, client = b"", self.client().inner
        self.assertRaises(coterie.UnknownOutcome, on_loop, put_and_close())

    def put_and_close(self, has_begun):
        """Closes the client as soon as has_begun() is true. The put must not reach the server."""
        async def run():
            put = asyncio.create_task(client.bucket().put("k", "v"))
            while not has_begun() and not put.done():
                await asyncio.sleep(0.01)
            await client.close()
            await put

        client = self.client("localhost").inner
        with self.assertRaises(coterie.Error) as caught:
            on_loop(run())
        self.assertEqual((caught.exception.code, self.server.writes.qsize()), ("closed", 0))

    def test_a_client_that_is_closed_during_a_look_up_sends_nothing(self):
        names = self.slow_resolver(0.3)
        self.put_and_close(lambda: names)

    def test_a_client_that_is_closed_while_it_connects_tries_no_other_address(self):
        addresses = socket.getaddrinfo(*self.server.server_address, type=socket.SOCK_STREAM) * 2
        connect, tried = LOOP.sock_connect, []

        async def hang_once(*arguments):
            tried.append(arguments)
            await (connect(*arguments) if len(tried) > 1 else asyncio.Future())

        self.enterContext(mock.patch("socket.getaddrinfo", return_value=addresses))
        self.enterContext(mock.patch.object(LOOP, "sock_connect", hang_once))
        self.put_and_close(lambda: tried)


if __name__ == "__main__":
    unittest.main()
