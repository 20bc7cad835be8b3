"""All that differs between the blocking client and the one for asyncio.

The rest of the package is written once, as coroutines. The coroutines of BlockingIo block instead
of suspending. So a coroutine that awaits only them ends in one step, and needs no event loop.
"""

from __future__ import annotations

import abc
import asyncio
import contextlib
import os
import ssl
import threading
import time
from collections.abc import AsyncGenerator, Awaitable, Callable, Coroutine
from typing import Any, Generic, TypeVar

import httpx

T = TypeVar("T")

#: An AsyncClient runs this many calls at once. Further calls wait for their turn.
CALLS_AT_ONCE = 32
#: The client keeps at most this many idle connections to one node.
IDLE_MOST = 32
#: A request that has ignored its cancellation is cancelled again after this many seconds.
_CANCEL_AGAIN = 0.01

#: Yields the pieces of an answer's body. Closing it frees the connection.
Body = AsyncGenerator[bytes, None]
#: Waits for some seconds. Returns True at once when the job must stop.
Pause = Callable[[float], Awaitable[bool]]
Job = Callable[[Pause], Coroutine[Any, Any, None]]
#: Tells a job to stop, and waits until it has.
Stop = Callable[[], Awaitable[None]]


def now() -> float:
    """Returns the seconds of a monotonic clock. On Linux, it counts a suspension of the machine."""
    if hasattr(time, "CLOCK_BOOTTIME"):
        return time.clock_gettime(time.CLOCK_BOOTTIME)
    return time.monotonic()


def finish(step: Awaitable[T]) -> T:
    """Runs a coroutine whose I/O is that of a BlockingIo."""
    try:
        next(step.__await__())
    except StopIteration as end:
        result: T = end.value
        return result
    raise RuntimeError("a blocking call has tried to suspend")


class _Connections(Generic[T]):
    """The connections of a client, each in a transport of its own. One shared transport would cost
    milliseconds for each request, because httpx then compares all connections with each other."""

    def __init__(self, make: Callable[[], T]) -> None:
        self._make = make
        self._idle: dict[bytes, list[T]] = {}
        self.all: set[T] = set()

    def take(self, url: httpx.URL) -> T:
        with contextlib.suppress(KeyError, IndexError):
            return self._idle[url.netloc].pop()
        transport = self._make()
        self.all.add(transport)
        return transport

    def keeps(self, url: httpx.URL, transport: T) -> bool:
        """Takes a connection back. If it returns False, the caller must close the transport."""
        idle = self._idle.setdefault(url.netloc, [])
        if len(idle) >= IDLE_MOST:
            self.all.discard(transport)
            return False
        idle.append(transport)
        return True


class Io(abc.ABC):
    def turn(self) -> contextlib.AbstractAsyncContextManager[None]:
        """A call holds the result while it runs."""
        return contextlib.nullcontext()

    @abc.abstractmethod
    async def open(self, request: httpx.Request) -> tuple[httpx.Response, Body]:
        """Sends a request, and returns when the head of the answer has arrived."""

    @abc.abstractmethod
    async def sleep(self, seconds: float) -> None:
        """Waits."""

    @abc.abstractmethod
    def start(self, job: Job) -> Stop:
        """Runs a job in the background."""

    @abc.abstractmethod
    async def close(self) -> None:
        """Closes all connections."""


class BlockingIo(Io):
    def __init__(self, tls: ssl.SSLContext) -> None:
        self._tls = tls
        self._of_process: dict[int, _Connections[httpx.HTTPTransport]] = {}

    def _connections(self) -> _Connections[httpx.HTTPTransport]:
        # A forked process must not use its parent's connections, or each gets the other's answers.
        return self._of_process.get(os.getpid()) or self._of_process.setdefault(
            os.getpid(), _Connections(lambda: httpx.HTTPTransport(verify=self._tls)))

    async def open(self, request: httpx.Request) -> tuple[httpx.Response, Body]:
        connections = self._connections()
        transport = connections.take(request.url)

        async def body() -> Body:
            try:
                for piece in response.iter_raw():
                    yield piece
            finally:
                response.close()
                if not connections.keeps(request.url, transport):
                    transport.close()

        try:
            response = transport.handle_request(request)
        except BaseException:
            connections.all.discard(transport)
            transport.close()
            raise
        return response, body()

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)

    def start(self, job: Job) -> Stop:
        stopped = threading.Event()

        async def pause(seconds: float) -> bool:
            return stopped.wait(seconds)

        async def stop() -> None:
            stopped.set()
            if thread is not threading.current_thread():
                thread.join()

        thread = threading.Thread(target=lambda: finish(job(pause)), name="coterie", daemon=True)
        thread.start()
        return stop

    async def close(self) -> None:
        for transport in list(self._connections().all):
            transport.close()


class _LoopState:
    """The parts of an AsyncIo that work in only one event loop."""

    def __init__(self, tls: ssl.SSLContext) -> None:
        self.connections = _Connections(lambda: httpx.AsyncHTTPTransport(verify=tls))
        self.turn = asyncio.Semaphore(CALLS_AT_ONCE)


class AsyncIo(Io):
    def __init__(self, tls: ssl.SSLContext) -> None:
        self._tls = tls
        self._of_loop: dict[asyncio.AbstractEventLoop, _LoopState] = {}

    def _state(self) -> _LoopState:
        loop = asyncio.get_running_loop()
        if loop not in self._of_loop:
            for earlier in list(self._of_loop):
                if earlier.is_closed():  # the garbage collector closes its sockets
                    self._of_loop.pop(earlier, None)
            self._of_loop[loop] = _LoopState(self._tls)
        return self._of_loop[loop]

    def turn(self) -> contextlib.AbstractAsyncContextManager[None]:
        return self._state().turn

    async def open(self, request: httpx.Request) -> tuple[httpx.Response, Body]:
        connections = self._state().connections
        transport = connections.take(request.url)

        async def body() -> Body:
            try:
                async for piece in response.aiter_raw():
                    yield piece
            finally:
                await response.aclose()
                if not connections.keeps(request.url, transport):
                    await transport.aclose()

        # anyio can swallow a cancellation that arrives while it connects. In a task of its own, it
        # cannot keep the caller running, and a cancelled waiter never goes on to take a lock.
        sending = asyncio.create_task(transport.handle_async_request(request))
        try:
            response = await asyncio.shield(sending)
        except BaseException:
            while sending.cancel():
                await asyncio.wait([sending], timeout=_CANCEL_AGAIN)
            if not sending.cancelled():
                sending.exception()  # marks an error as seen
            connections.all.discard(transport)
            await transport.aclose()
            raise
        return response, body()

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    def start(self, job: Job) -> Stop:
        stopped = asyncio.Event()

        async def pause(seconds: float) -> bool:
            with contextlib.suppress(asyncio.TimeoutError):
                await asyncio.wait_for(stopped.wait(), seconds)
            return stopped.is_set()

        async def stop() -> None:
            stopped.set()
            await asyncio.wait([task])

        task = asyncio.create_task(job(pause))
        return stop

    async def close(self) -> None:
        for transport in list(self._state().connections.all):
            await transport.aclose()
