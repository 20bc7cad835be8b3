"""Changes many records beside other writers."""

from __future__ import annotations

import contextlib
import datetime
import hashlib
import inspect
import sys
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from ._batch import Batch
from ._encoding import Data, stated, to_ms, to_url
from ._io import now
from ._session import Attempts, Call, Deadline, Session
from .errors import ConditionFailed, Error, TooManySiblings, Unavailable, UnknownOutcome, invalid
from .records import Deletion, Record, last_expiry, new_value, record_from
from .requests import Request

#: Returns the new value of a record, DELETE, or the record itself to leave it as it is.
Rewriter = Callable[[Record], Data | Deletion | Record]

#: The functions for one page run before its writes, so a larger page meets more conflicts.
_PAGE_RECORDS = 250
#: A larger value gets a request of its own, because a batch has lower limits.
_BATCHED_BYTES = 256 << 10
#: A write cannot switch off the default time to live of its bucket, but it can outlast it.
_LONGEST_TTL = datetime.timedelta(days=100 * 365)


@dataclass(frozen=True)
class Rewritten:
    """How far one call of rewrite() or rewrite_found() has come."""

    seen: int
    changed: int
    deleted: int
    #: Pass this cursor to a later call to resume. None if the work is done.
    cursor: str | None = field(repr=False)


@dataclass(frozen=True)
class Source:
    """The records to rewrite."""

    #: Takes the parameters `limit` and `cursor`, and returns a page as the node sends it.
    read_page: Callable[[Mapping[str, object]], Awaitable[Any]]
    #: Returns the present state of a record.
    get: Callable[[Record], Awaitable[Record]]
    #: Only for a query: returns the present state, or None if the record no longer matches.
    find: Callable[[Record], Awaitable[Record | None]] | None = None


@dataclass(frozen=True)
class _Change:
    record: Record
    #: None for a delete.
    value: bytes | None

    def is_shown_by(self, record: Record) -> bool:
        return record.siblings == ([] if self.value is None else [self.value])


class Rewrite:
    """One call of AsyncBucket.rewrite() or rewrite_found()."""

    def __init__(self, session: Session, path: str, options: Mapping[str, object], timeout: float,
                 source: Source, function: Rewriter) -> None:
        self._session, self._path, self._options = session, path, options
        self._timeout, self._source, self._function = timeout, source, function
        self._seen = self._changed = self._deleted = 0
        # A changed record may appear again on a later page of a query.
        self._moved: set[bytes] = set()
        self._ttl_for_never: datetime.timedelta | None = None

    async def run(self, cursor: str | None,
                  on_progress: Callable[[Rewritten], object] | None) -> Rewritten:
        while True:
            await self._read_settings()
            page = await self._source.read_page(stated(limit=_PAGE_RECORDS, cursor=cursor or None))
            records = [record for record in map(record_from, page["records"])
                       if not (self._moved and _name_of(record) in self._moved)]
            self._seen += len(records)
            changes = [change for change in map(self._change_of, records) if change]
            for change, failure in zip(changes, await self._write(changes), strict=True):
                await self._settle(change, failure)
            cursor = page["cursor"]
            progress = Rewritten(self._seen, self._changed, self._deleted, cursor)
            if on_progress is not None and inspect.isawaitable(told := on_progress(progress)):
                await told
            if cursor is None:
                return progress

    async def _read_settings(self) -> None:
        call = Call("GET", self._path, is_repeatable=True)
        bucket = (await self._session.send(call, self._timeout)).json()
        if bucket.get("resolver") == "merge":
            raise invalid("a merging bucket has no prechecks; change its records with change()")
        if "default_ttl_ms" not in bucket:
            raise invalid("a node runs an older release than a rewrite needs; upgrade all nodes")
        self._ttl_for_never = _LONGEST_TTL if bucket["default_ttl_ms"] else None

    def _change_of(self, record: Record) -> _Change | None:
        try:
            returned = self._function(record)
        except Error as error:
            if isinstance(error, TooManySiblings) and len(record.values) > 1:
                error.message = (f"the key has {len(record.values)} concurrent values; let the "
                                 "function merge `record.siblings`, and return the result")
            _name_record(error, record)
            raise
        except Exception as error:
            if sys.version_info >= (3, 11):
                with contextlib.suppress(AttributeError):  # the exception may be frozen
                    error.add_note(_stop_at(record))
            raise
        if isinstance(returned, Record):
            if returned != record:
                raise TypeError("the function returned another record; return its value")
            return None
        change = _Change(record, new_value(returned))
        return None if change.is_shown_by(record) else change

    async def _settle(self, change: _Change, failure: Error | None) -> None:
        """Counts a write. After a failure, goes on from the present state of its record."""
        deadline = Deadline(self._timeout)
        attempts = Attempts(deadline)
        in_doubt: list[_Change] = []
        while failure is not None:
            may_pass = isinstance(failure, (ConditionFailed, Unavailable, UnknownOutcome))
            if not may_pass or (pause := attempts.next_pause(failure)) is None:
                _name_record(failure, change.record)
                raise failure
            if isinstance(failure, UnknownOutcome):
                in_doubt.append(change)
            await self._session.io.sleep(pause)
            read = await self._source.get(change.record)
            if done := [one for one in in_doubt if one.is_shown_by(read)]:
                change = done[0]
                break
            present: Record | None = read
            if present and self._source.find and present.siblings != change.record.siblings:
                present = await self._source.find(present)
            called = now()
            if not present or not (again := self._change_of(present)):
                return
            deadline.postpone(now() - called)  # the timeout excludes the time in the function
            change, (failure,) = again, await self._write([again])
        self._changed += change.value is not None
        self._deleted += change.value is None
        if self._source.find and change.value is not None:
            self._moved.add(_name_of(change.record))

    async def _write(self, changes: list[_Change]) -> list[Error | None]:
        small = {at: self._request(change) for at, change in enumerate(changes)
                 if len(change.value or b"") <= _BATCHED_BYTES}
        failures: dict[int, Error | None] = {}
        if small:
            batch = Batch(self._session, self._path, self._options, self._timeout,
                          list(small.values()))
            try:
                for at, result in zip(small, await batch.run(), strict=True):
                    failures[at] = result if isinstance(result, Error) else None
            except UnknownOutcome as error:
                failures = dict.fromkeys(small, error)
        return [failures[at] if at in small else await self._put_alone(change)
                for at, change in enumerate(changes)]

    def _request(self, change: _Change) -> Request:
        record = change.record
        if change.value is None:
            return Request.delete(record.key, sort_key=record.sort_key, context=record.context,
                                  precheck="unchanged")
        expires_ms = last_expiry(record)
        return Request.put(record.key, change.value, sort_key=record.sort_key,
                           context=record.context, expires_ms=expires_ms, precheck="unchanged",
                           ttl=self._ttl_for_never if expires_ms is None else None)

    async def _put_alone(self, change: _Change) -> Error | None:
        record = change.record
        query = {**self._options, **stated(key_encoding="base64", precheck="unchanged",
                                           sort_key=to_url(record.sort_key) or None)}
        headers = {"Coterie-Context": record.context}
        if (expires_ms := last_expiry(record)) is not None:
            headers["Coterie-Expires-Ms"] = str(expires_ms)
        elif self._ttl_for_never:
            query["ttl_ms"] = to_ms(self._ttl_for_never)
        call = Call("PUT", f"{self._path}/keys/{to_url(record.key)}", query, headers, change.value)
        try:
            await self._session.send(call, self._timeout)
        except Error as error:
            return error
        return None


def _name_of(record: Record) -> bytes:
    keys = b"%d %b%b" % (len(record.key), record.key, record.sort_key)
    return hashlib.blake2b(keys, digest_size=16).digest()


def _stop_at(record: Record) -> str:
    sort_key = f" with the sort key {record.sort_key!r}" if record.sort_key else ""
    return f"the rewrite has stopped at the key {record.key!r}{sort_key}"


def _name_record(error: Error, record: Record) -> None:
    error.message = f"{_stop_at(record)}: {error.message}"
