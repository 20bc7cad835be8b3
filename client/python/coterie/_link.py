"""One HTTP connection to a node.

httpx limits each wait on a socket, but not their sum, and not the resolving of a name. So this
module owns the socket, and h11 writes the requests and parses the answers. It raises the exceptions
of httpx.
"""

from __future__ import annotations

import concurrent.futures
import contextlib
import ipaddress
import math
import socket
import ssl
import threading
import time
import urllib.parse
from collections.abc import AsyncGenerator, Mapping
from dataclasses import dataclass
from typing import Any

import h11
import httpx

from ._wire import Wire, time_left

#: A connection that was idle for this many seconds is not used again. A firewall may have cut it.
_IDLE_TIME = 5.0
#: The seconds for which the result of a look-up is kept. If the result comes too late for one
#: attempt, the next attempt can use it.
_LATE_RESULT_TIME = 5.0
#: The size limit for the status line and the headers of an answer.
_HEAD_BYTES = 128 << 10

#: Yields the pieces of an answer's body. Closing it frees the connection.
Body = AsyncGenerator[bytes, None]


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


class _Resolution:
    """Resolves a name in a thread, because getaddrinfo() has no timeout."""

    def __init__(self, host: str, port: int, may_block: bool) -> None:
        self.addresses: concurrent.futures.Future[list[Any]] = concurrent.futures.Future()
        self.addresses.set_running_or_notify_cancel()  # now no waiter can cancel the look-up
        self.expires = math.inf
        thread = threading.Thread(target=self._run, args=(host, port), name="coterie", daemon=True)
        try:
            thread.start()
        except RuntimeError:  # the process has too many threads, or is shutting down
            if not may_block:
                raise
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

    async def resolve(self, host: str, port: int, ends: float, kind: type[Wire]) -> list[Any]:
        with contextlib.suppress(ValueError):
            ipaddress.ip_address(host)
            return socket.getaddrinfo(host, port, type=socket.SOCK_STREAM)
        running = self._running.get((host, port))
        if running is None or running.expires < time.monotonic():
            running = self._running[host, port] = _Resolution(host, port, kind.may_block)
        await kind.wait(running.addresses, time_left(ends))
        if not running.addresses.done():
            raise TimeoutError(f"the name {host} was not resolved in time")
        self._running.pop((host, port), None)
        return running.addresses.result()


def _encoded(http: h11.Connection, request: Outgoing) -> bytes:
    headers = {"Host": request.url.partition("://")[2], **request.headers}
    if request.body is not None:
        headers["Content-Length"] = str(len(request.body))
    head = h11.Request(method=request.method, target=request.target, headers=list(headers.items()))
    events = head, h11.Data(data=request.body or b""), h11.EndOfMessage()
    return b"".join(http.send(event) or b"" for event in events)


async def _next(wire: Wire, http: h11.Connection) -> object:
    """Returns the next event of the answer."""
    received = None
    try:
        while (event := http.next_event()) is h11.NEED_DATA:
            http.receive_data(received := await wire.receive())
        return event
    except TimeoutError as error:
        raise httpx.ReadTimeout("timed out") from error
    except h11.RemoteProtocolError as error:
        why = "the connection was closed" if received == b"" else f"{error!s:.200}"
        raise httpx.RemoteProtocolError(f"the HTTP answer is incomplete: {why}") from error
    except OSError as error:
        raise httpx.ReadError(str(error)) from error


async def _response(wire: Wire, http: h11.Connection) -> h11.Response:
    while True:
        if isinstance(event := await _next(wire, http), h11.Response):  # skips the statuses 1xx
            return event


class Link:
    """A connection to one node. It connects when it is used, and again after it was closed.
    It does not connect once the event `client_closed` is set."""

    def __init__(self, kind: type[Wire], tls: ssl.SSLContext, names: Names,
                 client_closed: threading.Event) -> None:
        self._kind, self._tls, self._names, self._client_closed = kind, tls, names, client_closed
        self._wire: Wire | None = None
        self._idle_since = -math.inf

    def close(self) -> None:
        wire, self._wire = self._wire, None
        if wire is not None:
            wire.close()

    async def send(self, request: Outgoing) -> tuple[int, httpx.Headers, Body]:
        """Returns the status, the headers and the pieces of the body. Close the link if this fails,
        or if you do not read all pieces."""
        ends, http = time.monotonic() + request.total, h11.Connection(h11.CLIENT, _HEAD_BYTES)
        try:
            data = _encoded(http, request)
            wire = self._idle_wire() or await self._new_wire(request)
            time_left(ends)
        except TimeoutError as error:
            raise httpx.ConnectTimeout(str(error)) from error
        except Exception as error:  # whatever has failed, the request was not sent
            raise httpx.ConnectError(str(error)) from error
        wire.silence, wire.ends = request.silence, ends
        try:
            await wire.send(data)
        except (ConnectionError, ssl.SSLError) as error:
            http.send_failed()
            try:  # the node may have said why it has closed the connection
                response = await _response(wire, http)
            except httpx.TransportError:
                raise httpx.WriteError(str(error)) from error
        except TimeoutError as error:
            raise httpx.WriteTimeout("timed out") from error
        else:
            response = await _response(wire, http)
        if request.is_stream and response.status_code == 200:
            wire.ends = math.inf
        return response.status_code, httpx.Headers(list(response.headers)), self._pieces(wire, http)

    async def _pieces(self, wire: Wire, http: h11.Connection) -> Body:
        while isinstance(event := await _next(wire, http), h11.Data):
            yield bytes(event.data)
        self._idle_since = time.monotonic()
        if set(http.states.values()) != {h11.DONE} or http.trailing_data[0]:
            self.close()

    def _idle_wire(self) -> Wire | None:
        """Returns the wire, unless it is old, or the node has closed it or sent something."""
        if self._wire and time.monotonic() < self._idle_since + _IDLE_TIME and \
                self._wire.is_quiet():
            return self._wire
        self.close()
        return None

    async def _new_wire(self, request: Outgoing) -> Wire:
        ends = time.monotonic() + min(request.connect, request.total)
        url = urllib.parse.urlsplit(request.url)
        host, has_tls = url.hostname or "", url.scheme == "https"
        port = (443 if has_tls else 80) if url.port is None else url.port
        wire = await self._connect(await self._names.resolve(host, port, ends, self._kind), ends)
        if has_tls:
            wire.ends = ends
            await wire.start_tls(self._tls, host)
        return wire

    async def _connect(self, addresses: list[Any], ends: float) -> Wire:
        """Tries the addresses in turn. Each gets its share of the time."""
        failure = OSError("the name has no address")
        for at, (family, kind, protocol, _, address) in enumerate(addresses):
            try:
                share = time_left(ends) / (len(addresses) - at)
                made = socket.socket(family, kind, protocol)
                wire = self._wire = self._kind(made, time.monotonic() + share)
                # Check after setting _wire, so a close() in another thread cannot miss the socket.
                if self._client_closed.is_set():
                    raise OSError("the client is closed")
                made.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                await wire.connect(address)
                return wire
            except OSError as error:
                self.close()
                failure = error
        raise failure
