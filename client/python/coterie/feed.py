"""Reads the change feed of a bucket, and goes on at another node when a stream breaks."""

from __future__ import annotations

import contextlib
import json
import math
from collections.abc import AsyncGenerator, Mapping
from dataclasses import dataclass, field
from typing import Any

from ._encoding import from_json, stated, to_body, to_segment
from ._io import now
from ._session import Answer, Call, Session, may_retry
from .errors import ConditionFailed, Error, RateLimited, error_from, unavailable
from .records import Record, record_from

#: A node sends a page at least every 5 seconds. After this many, its stream counts as broken.
_SILENCE_MOST = 7.0
_PAUSE_AFTER_ERROR = 0.2
#: A named reader stores its cursor at most once in this many seconds.
_COMMIT_PAUSE = 1.0


@dataclass(frozen=True)
class RecordChanged:
    """A record now has these values. If it has none, it is deleted."""

    record: Record
    partition: int
    #: The type of a key of a linearizable Redis database.
    redis_type: str | None = None
    #: The names and values of an entry of a Redis stream.
    entry: tuple[tuple[bytes, bytes], ...] = ()


@dataclass(frozen=True)
class KeyDeleted:
    """All records of this Redis key are deleted."""

    key: bytes
    partition: int


@dataclass(frozen=True)
class Gap:
    """Changes may have been missed. All present records follow, and then Complete."""

    cause: str


@dataclass(frozen=True)
class Complete:
    """All present records have come. After a Gap, drop those that have not come since."""

    ends_gap: bool


Event = RecordChanged | KeyDeleted | Gap | Complete


@dataclass(frozen=True)
class ChangePage:
    events: tuple[Event, ...]
    #: A feed that begins with this cursor goes on after this page.
    cursor: str = field(repr=False)
    #: A random number that is new for a new cursor, and with each Gap.
    pass_id: int
    #: True once all changes from before the start of the stream have come.
    caught_up: bool
    #: Set while too few nodes answer.
    trouble: Error | None = None


def _event_from(document: Any) -> Event:
    match document["kind"]:
        case "record":
            entry = tuple((from_json(name), from_json(value))
                          for name, value in document.get("entry", ()))
            return RecordChanged(record_from(document), document["partition"],
                                 document.get("redis_type"), entry)
        case "key_deleted":
            return KeyDeleted(from_json(document["key"]), document["partition"])
        case "gap":
            return Gap(document["cause"])
        case "complete":
            return Complete(document["ends_gap"])
    raise Error("unsupported_version", f"the feed has an event of the kind {document['kind']!r}; "
                                       "upgrade the package coterie")


def _page_from(line: bytes) -> ChangePage:
    document = json.loads(line)
    if "error" in document:
        raise error_from(document["error"])
    return ChangePage(tuple(map(_event_from, document["events"])), document["cursor"],
                      int(document["pass"]), document["caught_up"],
                      error_from(document["trouble"]) if "trouble" in document else None)


class _StoredCursor:
    """The cursor that the cluster keeps for a named reader."""

    def __init__(self, session: Session, path: str, part: Mapping[str, int],
                 timeout: float) -> None:
        self._session, self._path, self._part, self._timeout = session, path, part, timeout
        self._revision = "0"
        self._cursor: str | None = None
        self._in_doubt: set[str] = set()  # the cursors that were sent since the last answer
        self._due_at = -math.inf

    async def load(self) -> str | None:
        answer = await self._session.send(
            Call("GET", self._path, self._part, is_repeatable=True, may_be_absent=True),
            self._timeout)
        if answer.status == 404:
            self._cursor, self._revision = None, "0"
        else:
            self._cursor, self._revision = answer.json()["cursor"], answer.json()["revision"]
        return self._cursor

    async def store_if_due(self, cursor: str) -> None:
        if now() < self._due_at:
            return
        try:
            await self.store(cursor)
        except Error as error:
            if not may_retry(error):
                raise
            # The nodes are away or full. Reading gets as much time as this attempt may have taken.
            self._due_at = now() + self._timeout

    async def store(self, cursor: str) -> None:
        while cursor != self._cursor:
            self._in_doubt.add(cursor)
            self._due_at = now() + _COMMIT_PAUSE
            # The revision makes sure that a late attempt cannot move the cursor back.
            body = to_body({"cursor": cursor, "revision": self._revision})
            try:
                answer = await self._session.send(
                    Call("PUT", self._path, self._part, body=body, is_repeatable=True),
                    self._timeout)
                self._cursor, self._revision = cursor, answer.json()["revision"]
            except ConditionFailed:
                revision = self._revision
                if await self.load() not in self._in_doubt or revision == self._revision:
                    raise
            self._in_doubt.clear()


@dataclass
class Feed:
    """One run through a feed. AsyncBucket.change_pages() explains the fields."""

    session: Session
    bucket_path: str
    timeout: float
    cursor: str | None
    reader: str | None
    from_now: bool
    follow: bool
    part: Mapping[str, int]

    async def pages(self) -> AsyncGenerator[ChangePage, None]:
        stored = None
        if self.reader is not None:
            path = f"{self.bucket_path}/readers/{to_segment(self.reader)}"
            stored = _StoredCursor(self.session, path, self.part, self.timeout)
            self.cursor = await stored.load() or self.cursor
        async with contextlib.aclosing(self._pages_of_any_node()) as pages:
            async for page in pages:
                # A new cursor is stored at once, so that a crash cannot move its "now".
                if stored and self.cursor is None and not page.events:
                    await stored.store(page.cursor)
                yield page
                self.cursor = page.cursor
                if page.caught_up and not self.follow:
                    break
                if stored:
                    await stored.store_if_due(page.cursor)
        if stored and self.cursor is not None:
            await stored.store(self.cursor)

    async def _pages_of_any_node(self) -> AsyncGenerator[ChangePage, None]:
        has_begun, last_good = False, now()
        allowance = _SILENCE_MOST + self.timeout
        while True:
            answer, pause = None, _PAUSE_AFTER_ERROR
            try:
                answer = await self.session.send(self._call(), self.timeout)
                opened = now()
                async with contextlib.aclosing(_lines(answer, allowance)) as lines:
                    async for line in lines:
                        page, has_begun = _page_from(line), True
                        yield page
                        if page.trouble is None or page.events:
                            last_good = now()
                        elif now() > max(last_good, opened) + self.timeout:
                            raise unavailable(page.trouble.message)  # this node may be cut off
            except Error as error:
                if isinstance(error.__cause__, _SlowPage):
                    allowance *= 2  # the link may be slow, and the same page will come again
                is_patient = (self.follow and has_begun) or now() < last_good + 2 * self.timeout
                if not error.retryable or not is_patient:
                    raise
                if answer is None and not has_begun:
                    raise
                if isinstance(error, RateLimited):
                    pause = max(pause, error.retry_after)
                    if not self.follow and now() + pause > last_good + 2 * self.timeout:
                        raise
                elif answer is not None:
                    self.session.avoid(answer.url)
            await self.session.io.sleep(pause)

    def _call(self) -> Call:
        from_now = self.from_now and self.cursor is None
        return Call("POST", self.bucket_path + "/feed",
                    {**self.part, "from_now": from_now, "follow": self.follow},
                    body=to_body(stated(cursor=self.cursor)), is_repeatable=True, is_stream=True,
                    waits=_SILENCE_MOST)


class _SlowPage(TimeoutError):
    """The node was still sending a page when the time for that page ran out."""


async def _lines(answer: Answer, allowance: float) -> AsyncGenerator[bytes, None]:
    """Yields whole lines. Only a line feed ends a line."""
    if answer.stream is None:
        raise unavailable(f"{answer.url} has answered with status {answer.status}, not with a feed")
    begun: list[bytes] = []
    asked = now()
    async with contextlib.aclosing(answer.stream) as stream:
        try:
            async for piece in stream:
                *ends, rest = piece.split(b"\n")
                for end in ends:
                    yield b"".join([*begun, end])
                    begun, asked = [], now()
                begun.append(rest)
                if now() > asked + allowance:
                    raise _SlowPage("a page of the feed has not come in time")
        except Exception as cause:
            raise unavailable(f"{answer.url}: {str(cause) or type(cause).__name__}") from cause
    raise unavailable(f"{answer.url} has ended the feed's stream")
