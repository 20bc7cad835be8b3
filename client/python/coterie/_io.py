"""Connection pools, pauses and background jobs for both clients.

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
import weakref
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine
from dataclasses import dataclass
from typing import Any, TypeVar

import httpx

from ._link import Body, Link, Names, Outgoing
from ._wire import AsyncWire, BlockingWire, Wire
from .errors import unavailable

T = TypeVar("T")

#: An AsyncClient runs this many calls at once. Further calls wait for their turn. A rate-limited
#: call frees its shared turn. Each bucket also runs at most this many calls.
CALLS_AT_ONCE = 32
#: The client keeps at most this many idle connections to one node.
IDLE_MOST = 32

#: Waits for some seconds. Returns True at once when the job must stop.
Pause = Callable[[float], Awaitable[bool]]
Job = Callable[[Pause], Coroutine[Any, Any, None]]
#: Tells a job to stop, and waits until it has.
Stop = Callable[[], Awaitable[None]]


@dataclass(frozen=True)
class Incoming:
    """An HTTP answer. With Outgoing.is_stream and status 200, `stream` replaces `body`."""

    status: int
    headers: httpx.Headers
    body: bytes = b""
    stream: Body | None = None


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


class _Connections:
    """The connections of a client, and its look-ups of names."""

    def __init__(self, kind: type[Wire], tls: ssl.SSLContext) -> None:
        self._kind, self._tls, self._names = kind, tls, Names()
        self._idle: dict[str, list[Link]] = {}
        self._all: set[Link] = set()
        self._closed = threading.Event()

    async def send(self, request: Outgoing) -> Incoming:
        link = self._take(request.url)
        try:
            status, headers, pieces = await link.send(request)
            if request.is_stream and status == 200:
                return Incoming(status, headers, stream=self._stream(link, pieces))
            body = b"".join([piece async for piece in pieces])
        except BaseException:
            self._drop(link)
            raise
        idle = self._idle.setdefault(request.url, [])
        if len(idle) < IDLE_MOST:
            idle.append(link)
        else:
            self._drop(link)
        return Incoming(status, headers, body)

    def close(self) -> None:
        self._closed.set()
        for link in list(self._all):
            link.close()

    def _take(self, url: str) -> Link:
        with contextlib.suppress(KeyError, IndexError):
            return self._idle[url].pop()
        link = Link(self._kind, self._tls, self._names, self._closed)
        self._all.add(link)
        return link

    def _drop(self, link: Link) -> None:
        self._all.discard(link)
        link.close()

    async def _stream(self, link: Link, pieces: Body) -> Body:
        try:
            async for piece in pieces:
                yield piece
        finally:
            self._drop(link)
            await pieces.aclose()


class Io(abc.ABC):
    def turn(self, queue: str,
             ends: Callable[[], float]) -> contextlib.AbstractAsyncContextManager[None]:
        """Returns a context manager that limits the number of concurrent calls in this queue. It
        raises Unavailable if the call still waits for its turn at the time ends()."""
        return contextlib.nullcontext()

    async def send(self, request: Outgoing) -> Incoming:
        """Sends a request, and returns the answer within the time `request.total`."""
        return await self._connections().send(request)

    async def close(self) -> None:
        """Closes all connections."""
        self._connections().close()

    @abc.abstractmethod
    async def sleep(self, seconds: float) -> None:
        """Waits."""

    @abc.abstractmethod
    def start(self, job: Job) -> Stop:
        """Runs a job in the background."""

    @abc.abstractmethod
    def _connections(self) -> _Connections:
        """Returns the connections that this process and this event loop may use."""


class BlockingIo(Io):
    def __init__(self, tls: ssl.SSLContext) -> None:
        self._tls = tls
        self._of_process: dict[int, _Connections] = {}

    def _connections(self) -> _Connections:
        # A forked process must not use its parent's connections, or each gets the other's answers.
        if os.getpid() not in self._of_process:
            self._of_process.setdefault(os.getpid(), _Connections(BlockingWire, self._tls))
        return self._of_process[os.getpid()]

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


class _LoopState:
    """The parts of an AsyncIo that work in only one event loop."""

    def __init__(self, tls: ssl.SSLContext) -> None:
        self.connections = _Connections(AsyncWire, tls)
        #: The turns of each queue. An entry goes away with the last call that uses it.
        self.turns = weakref.WeakValueDictionary[str, asyncio.Semaphore]()


async def _wait_for_turn(turns: asyncio.Semaphore, ends: Callable[[], float]) -> None:
    waiting = asyncio.create_task(turns.acquire())  # stays in the queue if ends() gets later
    try:
        while not waiting.done():
            if now() >= ends():
                raise unavailable(f"the call was not sent, because {CALLS_AT_ONCE} other calls of "
                                  "this client are still waiting for their answers")
            await asyncio.wait([waiting], timeout=ends() - now())
    except BaseException:
        if not waiting.cancel() and not waiting.cancelled():
            turns.release()
        raise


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

    @contextlib.asynccontextmanager
    async def turn(self, queue: str, ends: Callable[[], float]) -> AsyncIterator[None]:
        turns = self._state().turns.setdefault(queue, asyncio.Semaphore(CALLS_AT_ONCE))
        await (_wait_for_turn(turns, ends) if turns.locked() else turns.acquire())
        try:
            yield
        finally:
            turns.release()

    def _connections(self) -> _Connections:
        return self._state().connections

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
