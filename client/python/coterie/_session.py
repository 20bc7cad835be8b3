"""Sends a call to a node, and repeats it at another one if that is safe."""

from __future__ import annotations

import contextlib
import email.utils
import json
import math
import random
import time
import urllib.parse
import warnings
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

import httpx

from ._io import Io, now
from ._link import Body, Outgoing
from ._nodes import Nodes
from .errors import (AccessDenied, CoterieWarning, Error, RateLimited, Unavailable, UnknownOutcome,
                     error_from, unavailable)

#: The seconds that a node has to accept a connection, or to answer a call that may be repeated.
#: They double whenever a node has used them up.
PATIENCE = 1.0
#: The pause between two attempts doubles from the first of these seconds to the second.
PAUSE_LEAST = 0.01
PAUSE_MOST = 1.0
#: The seconds that the nodes get to learn of a new bucket.
NEW_BUCKET_PATIENCE = 2.0

#: The name of the queue that the calls of all buckets share.
_ALL_BUCKETS = ""

# After a WriteError, a part of the request is missing, so no node executes it.
_NOT_SENT = (httpx.ConnectError, httpx.ConnectTimeout, httpx.WriteError)


@dataclass(frozen=True)
class Call:
    method: str
    path: str
    query: Mapping[str, object] = field(default_factory=dict)
    headers: Mapping[str, str] = field(default_factory=dict)
    body: bytes | None = None
    #: True if it does no harm to execute the call twice, even if the first attempt arrives a minute
    #: after the second. That is false for nearly all writes: a late put would undo a newer one.
    is_repeatable: bool = False
    #: How many seconds the node may be silent on purpose.
    waits: float = 0.0
    #: How many seconds a healthy node may work on the answer. The last attempt gets them on top of
    #: the timeout.
    works: float = 0.0
    patience: float = PATIENCE
    #: If true, the answer is short. A node that sends it slowly then counts as silent.
    is_short: bool = False
    #: If true, the error `not_found` is an answer.
    may_be_absent: bool = False
    #: If true, the caller reads Answer.stream.
    is_stream: bool = False
    #: If true, the call does not wait for its turn.
    is_urgent: bool = False
    #: If true, the call carries no password.
    is_anonymous: bool = False
    #: If true, the call asks an index. All nodes refuse it while that index is being built.
    is_query: bool = False
    #: Returns the token of the call's session, just before each attempt.
    token: Callable[[], Awaitable[str]] | None = None


@dataclass(frozen=True)
class Answer:
    url: str
    status: int
    headers: Mapping[str, str]
    body: bytes
    stream: Body | None
    sent_token: str = ""

    def json(self) -> Any:
        return json.loads(self.body)

    def time_ms(self) -> float:
        """Returns the node's time. This machine's clock only adds the fraction of the second."""
        if "Date" not in self.headers:
            return time.time() * 1000
        second = email.utils.parsedate_to_datetime(self.headers["Date"]).timestamp()
        return min(max(time.time(), second), second + 1) * 1000


@dataclass
class Deadline:
    """The timeout of a call. All requests of the call share it."""

    timeout: float
    began: float = field(default_factory=now)

    def postpone(self, seconds: float) -> None:
        self.began += seconds


def may_retry(error: Error) -> bool:
    """Returns True if another attempt is safe, and may succeed. That includes `unknown_bucket`,
    because the node may not have heard of a new bucket yet."""
    return error.retryable or (error.code == "unknown_bucket" and
                               not isinstance(error, UnknownOutcome))


class Attempts:
    """The timeouts of the attempts of one request, and the pauses between them."""

    def __init__(self, deadline: Deadline, patience: float = PATIENCE, waits: float = 0.0,
                 works: float = 0.0) -> None:
        self._deadline, self._timeout = deadline, deadline.timeout + waits
        self._pause, self._works = PAUSE_LEAST, works
        self._patience = min(patience, self._timeout / 3)

    @property
    def _last_start(self) -> float:
        # A write that is sent just before the deadline would end in doubt for no reason.
        return self._deadline.began + self._timeout - min(PATIENCE, self._timeout / 4)

    def left(self) -> float:
        return max(self._deadline.began + self._timeout + self._works - now(), 0.001)

    def is_late(self) -> bool:
        return now() > self._last_start

    def patience(self) -> float:
        return min(self._patience, self.left())

    def on_timeout(self) -> None:
        self._patience *= 2

    def next_pause(self, error: Error) -> float | None:
        """Returns the seconds to wait before the next attempt, or None to give up."""
        pause = max(error.retry_after, random.uniform(self._pause / 2, self._pause))
        self._pause = min(2 * self._pause, PAUSE_MOST)
        spent = now() - self._deadline.began
        if error.code == "unknown_bucket" and spent + pause > NEW_BUCKET_PATIENCE:
            return None
        return pause if now() + pause <= self._last_start else None


class Session:
    """The connections of one client."""

    def __init__(self, io: Io, nodes: Nodes, headers: Mapping[str, str]) -> None:
        self.io = io
        self._nodes = nodes
        self._headers = headers
        self._is_closed = False
        self._last_turn = -math.inf  # the time of the last answer to a queued call
        # If a bucket is at its rate limit, answers for other buckets do not move its queue. So the
        # bucket keeps an old value of _last_turn until one of its own calls gets an answer.
        self._last_turn_before_limit: dict[str, float] = {}
        #: The names of the buckets that are known to be linearizable.
        self.linearizable: set[str] = set()

    async def close(self) -> None:
        self._is_closed = True
        await self.io.close()

    def avoid(self, url: str) -> None:
        self._nodes.on_failure(url, now())

    async def send(self, call: Call, timeout: float | Deadline) -> Answer:
        """Returns the first good answer, or raises the error of the last attempt."""
        deadline = timeout if isinstance(timeout, Deadline) else Deadline(timeout)
        if call.is_urgent or call.waits:
            return await self._repeat(call, deadline)
        bucket = "/".join(call.path.split("/")[:4])  # /v1/buckets/NAME
        bucket_turn, shared_turn = contextlib.AsyncExitStack(), contextlib.AsyncExitStack()

        async def on_limit() -> None:
            self._last_turn_before_limit.setdefault(bucket, self._last_turn)
            await shared_turn.aclose()  # other buckets must not wait for this limit

        async with bucket_turn, shared_turn:
            await self._take_turn(bucket, deadline, bucket_turn)
            await self._take_turn(_ALL_BUCKETS, deadline, shared_turn)
            try:
                answer = await self._repeat(call, deadline, on_limit)
            except Error as error:
                if not isinstance(error, (Unavailable, UnknownOutcome)):
                    self._on_answer(bucket)
                raise
            self._on_answer(bucket)
        return answer

    async def _take_turn(self, queue: str, deadline: Deadline,
                         holder: contextlib.AsyncExitStack) -> None:
        """Waits for a turn in the queue. The turn ends when `holder` is closed."""
        queued = now()

        def excused() -> float:
            """Returns the waiting time that does not count towards the timeout. A wait in the queue
            does not count as long as earlier calls get answers."""
            return max(self._last_turn_before_limit.get(queue, self._last_turn) - queued, 0)

        await holder.enter_async_context(
            self.io.turn(queue, lambda: deadline.began + deadline.timeout + excused()))
        deadline.postpone(excused())

    def _on_answer(self, bucket: str) -> None:
        self._last_turn = now()
        self._last_turn_before_limit.pop(bucket, None)

    async def _repeat(self, call: Call, deadline: Deadline,
                      on_limit: Callable[[], Awaitable[None]] | None = None) -> Answer:
        attempts, url = Attempts(deadline, call.patience, call.waits, call.works), None
        while True:
            try:
                url = url or await self._choose(call, attempts)
                answer = await self._attempt(url, call, attempts)
                if "Coterie-Warning" in answer.headers:
                    warnings.warn(answer.headers["Coterie-Warning"], CoterieWarning)
                return answer
            except Error as error:
                pause = attempts.next_pause(error) if may_retry(error) else None
                if pause is None:
                    raise
                if not isinstance(error, RateLimited):  # that limit holds at all nodes
                    url = None
                elif on_limit is not None:
                    await on_limit()
            await self.io.sleep(pause)

    async def _choose(self, call: Call, attempts: Attempts) -> str:
        await self._refresh(attempts)
        if probed := self._nodes.begin_probe(now()):
            with contextlib.suppress(Error):
                await self._attempt(probed, _anonymous_read("/readyz"),
                                    Attempts(Deadline(attempts.left()), attempts.patience()))
        url = self._nodes.choose()
        if not self._nodes.is_confirmed(url):
            await self._members_at(url, attempts)
        if not call.is_repeatable:
            if self._nodes.has_failed(url):
                # All nodes have failed. If this one still hangs, a write would end in doubt.
                await self._attempt(url, _anonymous_read("/livez"), attempts)
            if attempts.is_late():
                raise unavailable("no node has answered in time")
        return url

    async def _refresh(self, attempts: Attempts) -> None:
        if url := self._nodes.begin_refresh(now()):
            try:
                self._nodes.learn(url, await self._members_at(url, attempts))
            except Error:
                if not self._nodes.are_known():
                    raise
        if not self._nodes.are_known():
            raise unavailable("no node of the client's site has an HTTP port")

    async def _members_at(self, url: str, attempts: Attempts) -> list[Any]:
        """Returns a node's list of nodes. Leaves the node if it is not of this cluster."""
        try:
            members = _members_in(await self._attempt(url, _read("/v1/nodes"), attempts))
        except Error as error:
            if error.retryable or isinstance(error, AccessDenied) or self._nodes.is_confirmed(url):
                raise
            why = error.message
        else:
            if self._nodes.confirm(url, members):
                return members
            why = f"{url} is a node of another cluster; check `advertise.http`"
        self.avoid(url)
        raise unavailable(why)

    async def _check_identity(self, url: str, attempts: Attempts) -> None:
        """Raises `Unavailable` unless a member of the cluster answers. Sends no password."""
        try:
            health = await self._attempt(url, _anonymous_read("/livez"), attempts)
            node_id = health.headers.get("Coterie-Node")
            if self._nodes.is_member(node_id):
                return
            if node_id is None and health.body.strip() == b'{"status":"ok"}' and \
                    self._nodes.may_be_old(url) and await self._is_old_node(url, attempts):
                return
        except Error as error:
            if error.retryable or error.code == "closed":
                raise
        self.avoid(url)
        raise unavailable(f"no node of this cluster answers at {url}, so the password was not "
                          "sent; check `advertise.http`")

    async def _is_old_node(self, url: str, attempts: Attempts) -> bool:
        """Such a node shows its id only after the log-in, but it asks for that in its own way."""
        try:
            answer = await self._attempt(url, _anonymous_read("/v1/nodes"), attempts)
        except AccessDenied as error:
            return error.code == "unauthenticated"
        return any(isinstance(member, dict) and self._nodes.is_member(member.get("id"))
                   for member in _members_in(answer))

    async def _attempt(self, url: str, call: Call, attempts: Attempts) -> Answer:
        if self._is_closed:
            raise Error("closed", "the client is closed")
        sends_password = "Authorization" in self._headers and not call.is_anonymous
        if sends_password and not self._nodes.is_confirmed(url):
            await self._check_identity(url, attempts)
        if call.token is not None:
            call = replace(call, headers={**call.headers, "Coterie-Session": await call.token()})
            if not call.is_repeatable and attempts.is_late():
                raise unavailable("no node has answered in time")
        request = self._request(url, call, attempts)
        try:
            got = await self.io.send(request)
        except Exception as cause:  # after an unexpected error, a write is in doubt too
            # A node that accepts no connection says nothing about the time that the others need.
            is_unreachable = isinstance(cause, _NOT_SENT) and not self._nodes.has_failed(url)
            if isinstance(cause, httpx.TimeoutException) and not is_unreachable:
                attempts.on_timeout()
            self.avoid(url)
            what = f"{url}: {str(cause) or type(cause).__name__}"
            if isinstance(cause, httpx.RemoteProtocolError) and not self._nodes.are_known():
                what = what.rstrip(".")
                what += ". Is this the node's `http.listen`, and does it need TLS?"
            if call.is_repeatable or isinstance(cause, _NOT_SENT):
                raise unavailable(what) from cause
            raise _in_doubt(what) from cause
        answer = Answer(url, got.status, got.headers, got.body, got.stream,
                        request.headers.get("Coterie-Session", ""))
        error = _error_in(answer, call)
        if error is not None and _is_fault_of_node(error, call):
            self.avoid(url)
        else:
            self._nodes.on_success(url)
        if error is not None:
            raise error
        return answer

    def _request(self, url: str, call: Call, attempts: Attempts) -> Outgoing:
        query = urllib.parse.urlencode({name: str(value).lower() if isinstance(value, bool)
                                        else value for name, value in call.query.items()})
        connect, total = attempts.patience(), attempts.left()
        silence = connect + call.waits + call.works if call.is_repeatable else total
        if call.is_short:
            total = min(total, connect + silence)
        headers = {**self._headers, **call.headers}
        if call.is_anonymous:
            headers.pop("Authorization", None)
        return Outgoing(url, call.method, call.path + (query and "?" + query), headers, call.body,
                        call.is_stream, connect, silence, total)


def _read(path: str) -> Call:
    return Call("GET", path, is_repeatable=True, is_short=True)


def _anonymous_read(path: str) -> Call:
    return Call("GET", path, is_repeatable=True, is_short=True, is_anonymous=True)


def _in_doubt(what: str) -> UnknownOutcome:
    return UnknownOutcome("unknown_outcome", what + "; the write may have been executed")


def _foreign(answer: Answer) -> str:
    return (f"{answer.url} has answered with status {answer.status}, but not as a node's "
            f"`http.listen` does: {answer.body[:200]!r}")


def _members_in(answer: Answer) -> list[Any]:
    try:
        document = answer.json()
        return list(document["nodes"])
    except (ValueError, KeyError, TypeError):
        raise Error("refused", _foreign(answer)) from None


def _is_fault_of_node(error: Error, call: Call) -> bool:
    """Returns False if the other nodes would give the same error."""
    awaits_index = call.is_query and error.code == "unavailable" and error.retry_after > 0
    return (isinstance(error, (Unavailable, UnknownOutcome)) and
            not isinstance(error, RateLimited) and not awaits_index)


def _error_in(answer: Answer, call: Call) -> Error | None:
    if answer.status <= 300:  # siblings have the status 300
        return None
    try:
        error = error_from(answer.json()["error"])
    except (ValueError, KeyError, TypeError):
        # A proxy may fail after it has passed the request on.
        is_refused = answer.status < 500
        error = Error("refused", _foreign(answer)) if is_refused else _in_doubt(_foreign(answer))
    if call.is_repeatable and isinstance(error, UnknownOutcome):
        return unavailable(error.message)
    return None if call.may_be_absent and error.code == "not_found" else error
