"""A socket with timeouts and TLS, in a blocking form and in one for asyncio.

We avoid asyncio streams, because they discard a received answer when a write fails.
"""

from __future__ import annotations

import abc
import asyncio
import concurrent.futures
import contextlib
import math
import socket
import ssl
import time
from collections.abc import Callable, Coroutine
from typing import Any, TypeVar

T = TypeVar("T")

_PIECE_BYTES = 64 << 10


def time_left(ends: float) -> float:
    if (left := ends - time.monotonic()) <= 0:
        raise TimeoutError("timed out")
    return left


class Wire(abc.ABC):
    """A socket with timeouts. Each wait ends after `silence` seconds, or at the time `ends`. Close
    the wire if one of its methods fails."""

    may_block: bool

    def __init__(self, unconnected: socket.socket, ends: float) -> None:
        self._socket, self.silence, self.ends = unconnected, math.inf, ends
        self._socket.setblocking(False)
        self._tls: ssl.SSLObject | None = None
        self._received, self._to_send = ssl.MemoryBIO(), ssl.MemoryBIO()

    @staticmethod
    @abc.abstractmethod
    async def wait(future: concurrent.futures.Future[Any], seconds: float) -> None:
        """Waits until another thread has finished the future, but at most for these seconds."""

    @abc.abstractmethod
    async def connect(self, address: Any) -> None:
        """Connects to an address that getaddrinfo() has returned."""

    @abc.abstractmethod
    async def _write(self, data: bytes) -> None:
        """Writes all data to the socket."""

    @abc.abstractmethod
    async def _read(self) -> bytes:
        """Reads some bytes from the socket."""

    def close(self) -> None:
        self._socket.close()

    async def start_tls(self, context: ssl.SSLContext, host: str) -> None:
        self._tls = context.wrap_bio(self._received, self._to_send, server_hostname=host)
        while True:
            try:
                self._tls.do_handshake()
                return await self._flush()
            except ssl.SSLWantReadError:
                if not await self._fill():
                    raise OSError("the connection was closed during the TLS handshake") from None
            except ssl.SSLError:
                with contextlib.suppress(OSError):
                    await self._flush()  # the alert tells the node why the handshake has failed
                raise

    async def send(self, data: bytes) -> None:
        for at in range(0, len(data), _PIECE_BYTES):
            if self._tls is None:
                await self._write(data[at:at + _PIECE_BYTES])
            else:
                self._tls.write(data[at:at + _PIECE_BYTES])
                await self._flush()

    async def receive(self) -> bytes:
        """Returns some bytes, or b"" if the node has closed the connection."""
        if self._tls is None:
            return await self._read()
        while True:
            with contextlib.suppress(ssl.SSLWantReadError):
                return self._tls.read(_PIECE_BYTES)
            if not await self._fill():
                return b""

    def is_quiet(self) -> bool:
        """Returns False if the node has closed the connection, or has sent something."""
        try:
            self._socket.setblocking(False)
            self._socket.recv(1)
        except OSError as error:
            return isinstance(error, BlockingIOError) and not self._received.pending
        return False

    async def _flush(self) -> None:
        if self._to_send.pending:
            await self._write(self._to_send.read())

    async def _fill(self) -> bool:
        """Passes more bytes from the node to TLS. Returns False if the connection has ended."""
        await self._flush()
        return self._received.write(await self._read()) > 0

    def _timeout(self) -> float:
        return min(self.silence, time_left(self.ends))


class BlockingWire(Wire):
    may_block = True

    @staticmethod
    async def wait(future: concurrent.futures.Future[Any], seconds: float) -> None:
        concurrent.futures.wait([future], seconds)

    async def connect(self, address: Any) -> None:
        self._timed().connect(address)

    async def _write(self, data: bytes) -> None:
        self._timed().sendall(data)

    async def _read(self) -> bytes:
        return self._timed().recv(_PIECE_BYTES)

    def _timed(self) -> socket.socket:
        self._socket.settimeout(self._timeout())
        return self._socket


async def _wait_or_cancel(step: asyncio.Future[Any], seconds: float) -> None:
    # Before Python 3.12, asyncio.wait_for() can swallow the cancellation of its caller.
    try:
        await asyncio.wait([step], timeout=seconds)
    finally:
        if not step.cancel() and not step.cancelled():
            step.exception()  # marks an error as seen


class AsyncWire(Wire):
    may_block = False
    _step: asyncio.Task[Any] | None = None

    @staticmethod
    async def wait(future: concurrent.futures.Future[Any], seconds: float) -> None:
        await _wait_or_cancel(asyncio.wrap_future(future), seconds)

    async def connect(self, address: Any) -> None:
        await self._run(asyncio.get_running_loop().sock_connect, address)

    async def _write(self, data: bytes) -> None:
        await self._run(asyncio.get_running_loop().sock_sendall, data)

    async def _read(self) -> bytes:
        return await self._run(asyncio.get_running_loop().sock_recv, _PIECE_BYTES)

    def close(self) -> None:
        if self._step is not None and self._step.cancel():
            # The loop must stop watching the socket before a new socket gets the same number.
            self._step.add_done_callback(lambda _: self._socket.close())
        else:
            self._socket.close()

    async def _run(self, operation: Callable[[socket.socket, Any], Coroutine[Any, Any, T]],
                   argument: Any) -> T:
        seconds = self._timeout()
        step = asyncio.ensure_future(operation(self._socket, argument))
        self._step = step
        await _wait_or_cancel(step, seconds)
        if not step.done():
            raise TimeoutError("timed out")
        if step.cancelled():
            raise OSError("the client has closed the connection")
        return step.result()
