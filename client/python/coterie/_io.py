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
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Coroutine
from dataclasses import dataclass
from typing import Any, Generic, TypeVar

import httpx

from ._link import Link, Names, Outgoing
from .errors import unavailable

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


class _Connections(Generic[T]):
    """The connections of a client, each in a transport of its own. One shared transport would cost
    milliseconds for each request, because httpx then compares all connections with each other."""

    def __init__(self, make: Callable[[], T]) -> None:
        self._make = make
        self._idle: dict[str, list[T]] = {}
        self.all: set[T] = set()

    def take(self, url: str) -> T:
        with contextlib.suppress(KeyError, IndexError):
            return self._idle[url].pop()
        transport = self._make()
        self.all.add(transport)
        return transport

    def keeps(self, url: str, transport: T) -> bool:
        """Takes a connection back. If it returns False, the caller must close the transport."""
        idle = self._idle.setdefault(url, [])
        if len(idle) >= IDLE_MOST:
            self.all.discard(transport)
            return False
        idle.append(transport)
        return True


class Io(abc.ABC):
    def turn(self, ends: Callable[[], float]) -> contextlib.AbstractAsyncContextManager[None]:
        """Returns a context manager that limits the number of concurrent calls. It raises
        Unavailable if the call still waits for its turn at the time ends()."""
        return contextlib.nullcontext()

    @abc.abstractmethod
    async def send(self, request: Outgoing) -> Incoming:
        """Sends a request, and returns the answer within the time `request.total`."""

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
        self._of_process: dict[int, _Connections[Link]] = {}

    def _connections(self) -> _Connections[Link]:
        # A forked process must not use its parent's connections, or each gets the other's answers.
        if os.getpid() not in self._of_process:
            names = Names()
            self._of_process.setdefault(os.getpid(), _Connections(lambda: Link(self._tls, names)))
        return self._of_process[os.getpid()]

    async def send(self, request: Outgoing) -> Incoming:
        connections = self._connections()
        link = connections.take(request.url)

        def drop() -> None:
            connections.all.discard(link)
            link.close()

        async def stream() -> Body:
            try:
                for piece in pieces:
                    yield piece
            finally:
                drop()

        try:
            status, headers, pieces = link.send(request)
            if request.is_stream and status == 200:
                return Incoming(status, headers, stream=stream())
            body = b"".join(pieces)
        except BaseException:
            drop()
            raise
        if not connections.keeps(request.url, link):
            link.close()
        return Incoming(status, headers, body)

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
        for link in list(self._connections().all):
            link.close()


class _LoopState:
    """The parts of an AsyncIo that work in only one event loop."""

    def __init__(self, tls: ssl.SSLContext) -> None:
        self.connections = _Connections(lambda: httpx.AsyncHTTPTransport(verify=tls))
        self.turn = asyncio.Semaphore(CALLS_AT_ONCE)


async def _cancel(task: asyncio.Task[Any]) -> None:
    while task.cancel():
        await asyncio.wait([task], timeout=_CANCEL_AGAIN)
    if not task.cancelled():
        task.exception()  # marks an error as seen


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
    async def turn(self, ends: Callable[[], float]) -> AsyncIterator[None]:
        turns = self._state().turn
        await (_wait_for_turn(turns, ends) if turns.locked() else turns.acquire())
        try:
            yield
        finally:
            turns.release()

    async def send(self, request: Outgoing) -> Incoming:
        connections = self._state().connections
        transport = connections.take(request.url)
        has_begun = False

        async def trace(event: str, _: object) -> None:
            nonlocal has_begun
            has_begun = has_begun or event.endswith("send_request_headers.started")

        async def stream(response: httpx.Response) -> Body:
            try:
                async for piece in response.aiter_raw():
                    yield piece
            finally:
                await response.aclose()
                if not connections.keeps(request.url, transport):
                    await transport.aclose()

        async def exchange() -> Incoming:
            timeout = httpx.Timeout(request.silence, connect=request.connect).as_dict()
            response = await transport.handle_async_request(httpx.Request(
                request.method, request.url + request.target, headers=dict(request.headers),
                content=request.body, extensions={"timeout": timeout, "trace": trace}))
            if request.is_stream and response.status_code == 200:
                return Incoming(200, response.headers, stream=stream(response))
            body = b"".join([piece async for piece in response.aiter_raw()])
            return Incoming(response.status_code, response.headers, body)

        # anyio can swallow a cancellation that arrives while it connects. In a task of its own, it
        # cannot keep the caller running, and a cancelled waiter never goes on to take a lock.
        sending = asyncio.create_task(exchange())
        try:
            if not (await asyncio.wait([sending], timeout=request.total))[0]:
                await _cancel(sending)
                raise (httpx.ReadTimeout if has_begun else httpx.ConnectTimeout)("timed out")
            answer = sending.result()
        except BaseException:
            await _cancel(sending)
            connections.all.discard(transport)
            await transport.aclose()
            raise
        if answer.stream is None and not connections.keeps(request.url, transport):
            await transport.aclose()
        return answer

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
