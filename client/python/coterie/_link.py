"""One connection of the blocking client.

httpx limits each wait on a socket, but not their sum, and not the resolving of a name. A blocking
call cannot be cancelled either. So this module owns the socket, and http.client parses the answers.
It raises the exceptions of httpx, as the client for asyncio does.
"""

from __future__ import annotations

import concurrent.futures
import contextlib
import http.client
import io
import ipaddress
import math
import socket
import ssl
import threading
import time
import urllib.parse
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, cast

import httpx

#: A connection that was idle for this many seconds is not used again. A firewall may have cut it.
_IDLE_TIME = 5.0
#: The seconds for which the result of a look-up is kept. If the result comes too late for one
#: attempt, the next attempt can use it.
_LATE_RESULT_TIME = 5.0
_PIECE_BYTES = 64 << 10


@dataclass(frozen=True)
class Outgoing:
    """An HTTP request, and its timeouts in seconds."""

    url: str  # the scheme, host and port
    method: str
    target: str
    headers: Mapping[str, str]
    body: bytes | None
    #: If true and the status is 200, the timeout `total` does not apply to reading the body.
    is_stream: bool
    connect: float
    silence: float
    total: float


def _left(ends: float) -> float:
    if (left := ends - time.monotonic()) <= 0:
        raise TimeoutError("timed out")
    return left


class _Resolution:
    """Resolves a name in a thread, because getaddrinfo() has no timeout."""

    def __init__(self, host: str, port: int) -> None:
        self.addresses: concurrent.futures.Future[list[Any]] = concurrent.futures.Future()
        self.expires = math.inf
        thread = threading.Thread(target=self._run, args=(host, port), name="coterie", daemon=True)
        try:
            thread.start()
        except RuntimeError:  # the process has too many threads, or is shutting down
            self._run(host, port)

    def _run(self, host: str, port: int) -> None:
        try:
            self.addresses.set_result(socket.getaddrinfo(host, port, type=socket.SOCK_STREAM))
        except Exception as error:
            self.addresses.set_exception(error)
        self.expires = time.monotonic() + _LATE_RESULT_TIME


class Names:
    """Resolves names. Attempts share a running look-up, so a slow resolver can still succeed, and a
    dead one costs only one thread for each name."""

    def __init__(self) -> None:
        self._running: dict[tuple[str, int], _Resolution] = {}

    def resolve(self, host: str, port: int, ends: float) -> list[Any]:
        with contextlib.suppress(ValueError):
            ipaddress.ip_address(host)
            return socket.getaddrinfo(host, port, type=socket.SOCK_STREAM)
        running = self._running.get((host, port))
        if running is None or running.expires < time.monotonic():
            running = self._running[host, port] = _Resolution(host, port)
        if not concurrent.futures.wait([running.addresses], _left(ends)).done:
            raise TimeoutError(f"the name {host} was not resolved in time")
        self._running.pop((host, port), None)
        return running.addresses.result()


def _connect(addresses: list[Any], ends: float) -> socket.socket:
    """Tries the addresses in turn. Each gets its share of the time."""
    failure = OSError("the name has no address")
    for at, (family, kind, protocol, _, address) in enumerate(addresses):
        try:
            with contextlib.ExitStack() as on_failure:
                made = on_failure.enter_context(socket.socket(family, kind, protocol))
                made.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                made.settimeout(_left(ends) / (len(addresses) - at))
                made.connect(address)
                on_failure.pop_all()
                return made
        except OSError as error:
            failure = error
    raise failure


class _Timed(io.RawIOBase):
    """A socket during one request. No wait is longer than `silence`, or goes beyond `ends`."""

    def __init__(self, connected: socket.socket, silence: float, ends: float) -> None:
        self._socket, self._silence, self.ends = connected, silence, ends

    def send_all(self, data: bytes) -> None:
        rest = memoryview(data)
        while rest:
            self._socket.settimeout(min(self._silence, _left(self.ends)))
            rest = rest[self._socket.send(rest[:_PIECE_BYTES]):]

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        self._socket.settimeout(min(self._silence, _left(self.ends)))
        return self._socket.recv_into(buffer)

    def makefile(self, _mode: str) -> io.BufferedReader:
        """Returns the file object from which http.client reads the answer."""
        return io.BufferedReader(self)


@contextlib.contextmanager
def _errors_of_httpx() -> Iterator[None]:
    try:
        yield
    except TimeoutError as error:
        raise httpx.ReadTimeout("timed out") from error
    except http.client.HTTPException as error:
        raise httpx.RemoteProtocolError(f"the HTTP answer is incomplete: {error!r:.200}") from error
    except OSError as error:
        raise httpx.ReadError(str(error)) from error


class Link:
    """A connection to one node. It connects when it is used, and again after it was closed."""

    def __init__(self, tls: ssl.SSLContext, names: Names) -> None:
        self._tls, self._names = tls, names
        self._socket: socket.socket | None = None
        self._idle_since = -math.inf

    def close(self) -> None:
        connected, self._socket = self._socket, None
        if connected is not None:
            connected.close()

    def send(self, request: Outgoing) -> tuple[int, httpx.Headers, Iterator[bytes]]:
        """Returns the status, the headers and the pieces of the body. Close the link if this fails,
        or if you do not read all pieces."""
        ends = time.monotonic() + request.total
        timed = _Timed(self._idle_socket() or self._new_socket(request), request.silence, ends)
        headers = {"Host": request.url.partition("://")[2], **request.headers}
        if request.body is not None:
            headers["Content-Length"] = str(len(request.body))
        lines = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
        head = f"{request.method} {request.target} HTTP/1.1\r\n{lines}\r\n".encode()
        response = http.client.HTTPResponse(cast(socket.socket, timed), method=request.method)
        with _errors_of_httpx(), contextlib.ExitStack() as on_failure:
            on_failure.enter_context(response)
            try:
                timed.send_all(head + (request.body or b""))
            except (ConnectionError, ssl.SSLError) as error:
                try:  # the node may have said why it has closed the connection
                    response.begin()
                except (OSError, http.client.HTTPException):
                    raise httpx.WriteError(str(error)) from error
                response.will_close = True
            else:
                response.begin()
            on_failure.pop_all()
        if request.is_stream and response.status == 200:
            timed.ends = math.inf
        return (response.status, httpx.Headers(response.getheaders(), encoding="latin-1"),
                self._pieces(response))

    def _pieces(self, response: http.client.HTTPResponse) -> Iterator[bytes]:
        with _errors_of_httpx(), response:
            while piece := response.read1(_PIECE_BYTES):
                yield piece
            if response.length:
                raise http.client.IncompleteRead(b"", response.length)
        self._idle_since = time.monotonic()
        if response.will_close:
            self.close()

    def _idle_socket(self) -> socket.socket | None:
        """Returns the socket, unless it is old, or the node has closed it or sent something."""
        if self._socket is not None and time.monotonic() < self._idle_since + _IDLE_TIME:
            try:
                self._socket.settimeout(0)
                self._socket.recv(1)
            except (BlockingIOError, ssl.SSLWantReadError):
                return self._socket
            except OSError:
                pass
        self.close()
        return None

    def _new_socket(self, request: Outgoing) -> socket.socket:
        ends = time.monotonic() + min(request.connect, request.total)
        try:
            url = urllib.parse.urlsplit(request.url)
            host, has_tls = url.hostname or "", url.scheme == "https"
            port = (443 if has_tls else 80) if url.port is None else url.port
            self._socket = _connect(self._names.resolve(host, port, ends), ends)
            if has_tls:
                self._socket.settimeout(_left(ends))
                self._socket = self._tls.wrap_socket(self._socket, server_hostname=host)
            return self._socket
        except TimeoutError as error:
            raise httpx.ConnectTimeout(str(error)) from error
        except Exception as error:  # whatever has failed, the request was not sent
            raise httpx.ConnectError(str(error)) from error
