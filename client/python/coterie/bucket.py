"""The calls of a bucket. The blocking Bucket runs these coroutines too."""

from __future__ import annotations

import contextlib
import copy
import dataclasses
import os
import socket
import warnings
from collections.abc import AsyncGenerator, Awaitable, Callable, Iterable, Iterator, Mapping
from typing import Any, Literal, TypeVar

from . import sessions
from ._batch import Batch, BatchResult as BatchResult
from ._encoding import (Data, Seconds, checked_context, from_json, stated, to_body, to_bytes,
                        to_int64, to_ms, to_seconds, to_segment, to_url)
from ._io import now
from ._query import Query, QueryValue as QueryValue, full_page
from ._session import Attempts, Call, Deadline, Session
from .errors import (ConditionFailed, CoterieWarning, Error, InvalidArgument, PartlyDeleted,
                     RateLimited, Unavailable, invalid)
from .feed import ChangePage, Event, Feed
from .lock import AsyncLock
from .queries import Index, Null, Page, index_from
from .records import (Changed, Deletion, Record, Resolver, Value, Written, changed_from,
                      last_expiry, new_value, quorum_in, record_from, written_in)
from .requests import Operation, Precheck, Request
from .rewriting import Rewrite, Rewriter, Rewritten, Source
from .transactions import Applied, Step, applied_from, transaction_call

#: A number of owners, or a word. "local" is a majority in the client's site.
Quorum = int | Literal["quorum", "all", "local", "each"]
Field = TypeVar("Field", bound=Data)
Text = TypeVar("Text", bound=Data)
T = TypeVar("T")

#: The seconds that a node may work on a page (rest_page_time in node/ports/rest/formats/limits.h).
_PAGE_TIME = 1.0


class AsyncBucket:
    """A bucket, with the options of its calls. AsyncClient.bucket() makes it."""

    def __init__(self, session: Session, name: str, timeout: float, read_options: dict[str, Any],
                 write_options: dict[str, Any], state: sessions.Session | None = None) -> None:
        self.name = name
        self._connections = session  # for locks and feeds, which no session concerns
        self._session = session if state is None else sessions.InSession(session, state)
        self._path = "/v1/buckets/" + to_segment(name)
        self._timeout = timeout
        self._read_options = read_options
        self._write_options = read_options | write_options

    async def get(self, key: Data, *, sort_key: Data = b"",
                  resolver: Resolver | None = None, at_least: str | None = None) -> Record:
        """Reads a key. An absent key is no error.

        If the key has siblings, `resolver` merges them, and the client writes the result back.
        With `at_least`, the result is not older than the read or write that gave this context."""
        deadline = Deadline(self._timeout)
        record, ends = await self._read(key, sort_key, deadline, at_least)
        if resolver is None or len(record.values) < 2:
            return record
        called = now()
        merged, context = new_value(resolver(record.siblings)), record.context
        deadline.postpone(now() - called)  # the timeout excludes the time in `resolver`
        with contextlib.suppress(Error):  # the next read merges the siblings again
            context = (await self._replace(record, merged, ends, deadline)).context
        values = () if merged is None else (Value(merged, 0, last_expiry(record)),)
        return dataclasses.replace(record, values=values, context=context)

    async def put(self, key: Data, value: Data, *, sort_key: Data = b"", context: str | None = None,
                  ttl: Seconds | None = None, if_absent: bool = False,
                  if_revision: int | None = None, precheck: Precheck | None = None) -> Written:
        """Writes a value. It replaces the values that the read with this `context` has seen, or
        without a context those that the key has now.

        The conditions need a linearizable bucket, and raise ConditionFailed. A `precheck` also
        works in an eventual bucket, but there two writes at the same time may both pass it."""
        return await self._put(key, sort_key, value, ttl, _headers(context, if_absent, if_revision),
                               Deadline(self._timeout), precheck)

    async def delete(self, key: Data, *, sort_key: Data = b"", context: str | None = None,
                     if_revision: int | None = None, precheck: Precheck | None = None) -> Written:
        """Deletes a key. An absent key is no error. The options are those of put()."""
        return await self._delete(key, sort_key, _headers(context, False, if_revision),
                                  Deadline(self._timeout), precheck)

    async def update(self, key: Data, function: Callable[[bytes | None], Data | Deletion], *,
                     sort_key: Data = b"", resolver: Resolver | None = None,
                     ttl: Seconds | None = None) -> bytes | None:
        """Replaces the value by function(value), and returns the result. The function gets None for
        an absent key, and may return DELETE. Without `ttl`, the value keeps its expiry.

        If somebody else writes meanwhile, a linearizable bucket calls `function` again with the new
        value. A bucket with siblings keeps both values, and the next `resolver` merges them."""
        conflicts, deadline = Attempts(Deadline(self._timeout)), Deadline(self._timeout)
        conflict = None
        while True:
            with _blaming(conflict, deadline):
                record, ends = await self._read(key, sort_key, deadline)
            called = now()
            if resolver is None or len(record.values) < 2:
                value = new_value(function(record.value))
            else:
                value = new_value(function(new_value(resolver(record.siblings))))
            deadline.postpone(now() - called)  # the timeout excludes the time in `function`
            try:
                with _blaming(conflict, deadline):
                    await self._replace(record, value, ends, deadline, ttl)
                return value
            except ConditionFailed as error:
                conflict, pause = error, conflicts.next_pause(error)
                if pause is None:
                    raise
            await self._session.io.sleep(pause)

    async def change(self, key: Data, operations: Iterable[Operation], *, sort_key: Data = b"",
                     context: str | None = None) -> Changed:
        """Runs operations on one key of a bucket that merges. They take effect together or not at
        all. With a `context`, they remove only the elements that its read has seen."""
        return await self._change(key, sort_key, operations, context, Deadline(self._timeout))

    async def increment(self, key: Data, amount: int = 1, *, sort_key: Data = b"") -> int:
        """Adds to a counter, and returns the new count. `amount` may be negative. The bucket must
        merge, or be linearizable."""
        deadline, known = Deadline(self._timeout), self._session.linearizable
        was_linearizable = self.name in known
        try:
            return await self._add(key, sort_key, amount, was_linearizable, deadline)
        except InvalidArgument:  # nothing was added; the guess of the bucket's kind may be wrong
            call = Call("GET", self._path, is_repeatable=True)
            bucket = (await self._session.send(call, deadline)).json()
            is_linearizable = bucket["kind"] == "linearizable"
            (known.add if is_linearizable else known.discard)(self.name)
            if not is_linearizable and bucket["resolver"] != "merge":
                raise invalid("a counter needs a bucket from: cluster-admin bucket create NAME "
                              "--resolver merge (or --kind linearizable)") from None
            if is_linearizable == was_linearizable:
                raise
        return await self._add(key, sort_key, amount, is_linearizable, deadline)

    async def add_members(self, key: Data, *members: Data, sort_key: Data = b"") -> int:
        """Adds members to a set, and returns how many were new."""
        return await self._total(key, sort_key, map(Operation.add_member, members))

    async def remove_members(self, key: Data, *members: Data, sort_key: Data = b"",
                             context: str | None = None) -> int:
        """Removes members from a set, and returns how many it had. A concurrent add wins."""
        return await self._total(key, sort_key, map(Operation.remove_member, members), context)

    async def set_fields(self, key: Data, fields: Mapping[Field, Text], *,
                         sort_key: Data = b"") -> None:
        """Gives fields of a map these texts."""
        await self._total(key, sort_key, [Operation.set_field(*pair) for pair in fields.items()])

    async def increment_field(self, key: Data, field: Data, amount: int = 1, *,
                              sort_key: Data = b"") -> int:
        """Adds to a counter in a map, and returns the new count."""
        return await self._total(key, sort_key, [Operation.increment_field(field, amount)])

    async def remove_fields(self, key: Data, *fields: Data, sort_key: Data = b"",
                            context: str | None = None) -> int:
        """Removes fields from a map, and returns how many it had."""
        return await self._total(key, sort_key, map(Operation.remove_field, fields), context)

    async def expire(self, key: Data, ttl: Seconds | None, *, sort_key: Data = b"") -> bool:
        """Lets a key of a bucket that merges expire after `ttl`, or never if it is None. Returns
        True if that has changed something."""
        return await self._total(key, sort_key, [Operation.expire(ttl)]) > 0

    async def batch(self, requests: Iterable[Request]) -> list[BatchResult]:
        """Runs requests, and returns the result or the Error of each. The requests for one record
        run in their order. A large batch is sent in parts, and the timeout holds for each part.

        The call raises an Error only if its first part fails as a whole. In that case it sends no
        further parts."""
        return await Batch(self._session, self._path, self._write_options, self._timeout,
                           list(requests)).run()

    async def transact(self, steps: Iterable[Step], *, after_revision: int | None = None,
                       wait: Seconds = 5.0) -> Applied:
        """Runs steps on any keys of a linearizable bucket at one moment. If a condition is false,
        changes nothing and raises ConditionFailed.

        With `after_revision`, all steps must read one key. The call then first waits until that
        key's Applied.revision is greater, but at most for `wait`."""
        call = transaction_call(self._path, list(steps), after_revision, to_seconds(wait))
        return applied_from((await self._session.send(call, self._timeout)).json())

    def lock(self, name: Data, *, ttl: Seconds = 15.0, wait: Seconds | None = None,
             holder: Data | None = None,
             on_losing: Callable[[Error], object] | None = None) -> AsyncLock:
        """Returns a lock in a linearizable bucket. Take it with a `with` statement.

        If the holder dies, the lock is free after `ttl`. `wait` limits the time to wait for it.
        Other clients see the text `holder`. The renewing task or thread calls `on_losing` if the
        lock was taken away, or if only a third of `ttl` is left; the holder must then stop."""
        holder = f"{socket.gethostname()}:{os.getpid()}" if holder is None else holder
        return AsyncLock(self._connections, self._path, self._timeout, name=to_bytes(name),
                         holder=to_bytes(holder), ttl_ms=to_ms(ttl), on_losing=on_losing,
                         wait=None if wait is None else to_seconds(wait))

    def range(self, key: Data, *, start: Data | None = None, end: Data | None = None,
              prefix: Data | None = None, descending: bool = False,
              page_size: int = 1000) -> AsyncGenerator[Record, None]:
        """Yields the records of a key whose sort keys lie from `start` to before `end`, and begin
        with `prefix`. With `descending`, the highest sort key comes first. The pages are read at
        different times, so they are not a snapshot."""
        query = _range_query(key, start, end, prefix)
        return self._records(query | stated(descending=descending or None, limit=page_size),
                             record_from)

    async def range_page(self, key: Data, *, start: Data | None = None, end: Data | None = None,
                         prefix: Data | None = None, descending: bool = False, limit: int = 100,
                         cursor: str | None = None) -> Page:
        """Returns `limit` records of range(), or fewer at its end. For the next page, pass the same
        range with the `cursor` of this page."""
        query = _range_query(to_bytes(key), start, end, prefix)
        query |= stated(descending=descending or None)
        return await full_page(lambda more: self._page({**query, **more}), limit, cursor)

    def sort_keys(self, key: Data, *, start: Data | None = None, end: Data | None = None,
                  prefix: Data | None = None, descending: bool = False,
                  page_size: int = 1000) -> AsyncGenerator[bytes, None]:
        """Yields only the sort keys of range()."""
        query = _range_query(key, start, end, prefix)
        query |= stated(descending=descending or None, limit=page_size, only="keys")
        return self._records(query, lambda record: from_json(record["sort_key"]))

    def scan(self, *, partition: int | None = None,
             page_size: int = 1000) -> AsyncGenerator[Record, None]:
        """Yields all records of the bucket, or of one of its partitions."""
        return self._records(stated(partition=partition, limit=page_size), record_from)

    def scan_keys(self, *, partition: int | None = None,
                  page_size: int = 1000) -> AsyncGenerator[tuple[bytes, bytes], None]:
        """Yields only the key and the sort key of each record of scan()."""
        return self._records(stated(partition=partition, limit=page_size, only="keys"),
                             _keys_from)

    async def count(self, key: Data | None = None, *, start: Data | None = None,
                    end: Data | None = None, prefix: Data | None = None) -> int:
        """Returns the number of records in range(), or without a key in the whole bucket."""
        query = _range_query(key, start, end, prefix) | {"only": "count"}
        return sum([int(page["count"]) async for page in self._pages(query)])

    async def delete_range(self, key: Data, *, start: Data | None = None, end: Data | None = None,
                           prefix: Data | None = None) -> int:
        """Deletes the records of range(), and returns their number. Concurrent writes survive.

        A long range takes several requests, and each request has its own timeout. If a request
        fails after some records were deleted, the call raises PartlyDeleted. A CoterieWarning says
        that owners which were not asked, or have not answered, may hold further records."""
        for name, bound in (("start", start), ("end", end)):
            if bound is not None and not to_bytes(bound):
                raise invalid(f"`{name}` is empty; for a range without this bound, pass None")
        query = self._write_options | _range_query(to_bytes(key), start, end, prefix)
        deleted, reached, weak = 0, None, False
        while True:
            try:
                answer = await self._send_range(Call("DELETE", self._path + "/keys", query))
            except Error as error:
                if not deleted:
                    raise
                partly = PartlyDeleted(error.code, f"{deleted} records were deleted before this "
                                       f"error: {error.message}", False, error.retry_after)
                partly.deleted, partly.next = deleted, reached
                raise partly from error
            deleted += int(answer["deleted"])
            weak = weak or answer.get("weak", False)
            if answer["done"]:
                if weak:
                    warnings.warn("this range delete is weak: other owners may hold further "
                                  "records of the range", CoterieWarning)
                return deleted
            if reached := from_json(answer["next"]) or reached:
                query["from"] = to_url(reached)

    def find(self, index: str, *equal: QueryValue | Null, start: QueryValue | None = None,
             end: QueryValue | None = None, through: QueryValue | None = None,
             prefix: Data | None = None, key: Data | None = None, descending: bool = False,
             limit: int | None = None) -> AsyncGenerator[Record, None]:
        """Yields the records that an index finds, in the order of its fields, and at most `limit`.

        The first fields of the index have the values `equal`. The next field lies from `start` to
        before `end`, or up to and including `through`, and begins with `prefix`. Types count: 1,
        "1" and True are three different values. With `key`, only the records of this partition key
        match. The pages are read at different times, so they are not a snapshot."""
        query = Query(self._session, self._path, self._timeout, self._read_options, index=index,
                      equal=equal, start=start, end=end, through=through, prefix=prefix, key=key,
                      descending=descending)
        return query.records(limit, record_from)

    async def find_page(self, index: str, *equal: QueryValue | Null,
                        start: QueryValue | None = None, end: QueryValue | None = None,
                        through: QueryValue | None = None, prefix: Data | None = None,
                        key: Data | None = None, descending: bool = False, limit: int = 100,
                        cursor: str | None = None) -> Page:
        """Returns `limit` records of find(), or fewer at its end. For the next page, pass the same
        query with the `cursor` of this page."""
        query = Query(self._session, self._path, self._timeout, self._read_options, index=index,
                      equal=equal, start=start, end=end, through=through, prefix=prefix, key=key,
                      descending=descending)
        return await query.page(limit, cursor)

    def find_keys(self, index: str, *equal: QueryValue | Null, start: QueryValue | None = None,
                  end: QueryValue | None = None, through: QueryValue | None = None,
                  prefix: Data | None = None, key: Data | None = None, descending: bool = False,
                  limit: int | None = None) -> AsyncGenerator[tuple[bytes, bytes], None]:
        """Yields only the key and the sort key of each record of find()."""
        query = Query(self._session, self._path, self._timeout, self._read_options, index=index,
                      equal=equal, start=start, end=end, through=through, prefix=prefix, key=key,
                      descending=descending, only="keys")
        return query.records(limit, _keys_from)

    async def find_count(self, index: str, *equal: QueryValue | Null,
                         start: QueryValue | None = None, end: QueryValue | None = None,
                         through: QueryValue | None = None, prefix: Data | None = None,
                         key: Data | None = None) -> int:
        """Returns the number of records in find()."""
        query = Query(self._session, self._path, self._timeout, self._read_options, index=index,
                      equal=equal, start=start, end=end, through=through, prefix=prefix, key=key,
                      only="count")
        return await query.count()

    async def rewrite(self, function: Rewriter, *, key: Data | None = None,
                      cursor: str | None = None,
                      on_progress: Callable[[Rewritten], object] | None = None) -> Rewritten:
        """Replaces each record of the bucket, or of `key`, by function(record), and keeps its
        expiry. If somebody else has written the record meanwhile, `function` gets it again. A
        record stays deleted if its delete was acknowledged before the write began.

        `on_progress` is called after each page. Store its cursor to resume after a failure. The
        function may then get records that it has changed, and should return those as they are."""
        strict, query = self._strict(), _range_query(key, None, None, None)
        rewrite = strict._rewrite(function, lambda more: strict._page({**query, **more}))
        return await rewrite.run(cursor, on_progress)

    async def rewrite_found(self, function: Rewriter, index: str, *equal: QueryValue | Null,
                            start: QueryValue | None = None, end: QueryValue | None = None,
                            through: QueryValue | None = None, prefix: Data | None = None,
                            key: Data | None = None, cursor: str | None = None,
                            on_progress: Callable[[Rewritten], object] | None = None) -> Rewritten:
        """Like rewrite(), for the records of find(). Skips records that no longer match."""
        strict = self._strict()

        def query(within: Data | None) -> Query:
            return Query(self._session, self._path, self._timeout, strict._read_options,
                         index=index, equal=equal, start=start, end=end, through=through,
                         prefix=prefix, key=within)

        rewrite = strict._rewrite(function, query(key).send,
                                  lambda record: query(record.key).record(record.sort_key))
        return await rewrite.run(cursor, on_progress)

    async def indexes(self) -> list[Index]:
        """Returns the definitions of the bucket's indexes."""
        call = Call("GET", self._path + "/indexes", is_repeatable=True)
        answer = await self._connections.send(call, self._timeout)
        return [index_from(index) for index in answer.json()["indexes"]]

    async def changes(self, *, reader: str | None = None, from_now: bool = False,
                      follow: bool = True, part: int = 1,
                      parts: int = 1) -> AsyncGenerator[Event, None]:
        """Yields the events of change_pages() one by one."""
        pages = self.change_pages(reader=reader, from_now=from_now, follow=follow, part=part,
                                  parts=parts)
        async with contextlib.aclosing(pages):
            async for page in pages:
                for event in page.events:
                    yield event

    def change_pages(self, *, cursor: str | None = None, reader: str | None = None,
                     from_now: bool = False, follow: bool = True, part: int = 1,
                     parts: int = 1) -> AsyncGenerator[ChangePage, None]:
        """Yields the changes of a bucket that has a feed, each at least once.

        The feed goes on after `cursor`, or after the one that the cluster keeps for the name
        `reader`. A page counts as handled when the caller asks for the next one. A new feed begins
        with all present records; with `from_now` it begins at its first page, which is empty.
        Without `follow`, it ends when it has caught up. `parts` readers can share a bucket."""
        if cursor is not None and reader is not None:
            raise invalid("pass either a cursor or the name of a reader")
        return Feed(self._connections, self._path, self._timeout, cursor, reader, from_now, follow,
                    {"part": part, "parts": parts}).pages()

    def _strict(self) -> AsyncBucket:
        """Returns a copy of this bucket with sloppy=False, and without a numeric r."""
        def strict(options: dict[str, Any]) -> dict[str, Any]:
            return {name: value for name, value in options.items()
                    if name != "r" or not isinstance(value, int)} | {"sloppy": False}

        twin = copy.copy(self)
        twin._read_options, twin._write_options = map(strict, (self._read_options,
                                                               self._write_options))
        return twin

    def _rewrite(self, function: Rewriter,
                 read_page: Callable[[Mapping[str, object]], Awaitable[Any]],
                 find: Callable[[Record], Awaitable[Record | None]] | None = None) -> Rewrite:
        source = Source(read_page, lambda one: self.get(one.key, sort_key=one.sort_key), find)
        return Rewrite(self._session, self._path, self._write_options, self._timeout, source,
                       function)

    def _key_path(self, key: Data) -> str:
        if not to_bytes(key):
            raise invalid("a key must not be empty")
        return f"{self._path}/keys/{to_url(key)}"

    async def _read(self, key: Data, sort_key: Data, deadline: Deadline,
                    at_least: str | None = None) -> tuple[Record, float | None]:
        """Also returns when the last value expires on the clock now(), or None for never."""
        query = _key_query(sort_key, self._read_options | {"format": "json"})
        headers = {} if at_least is None else {"Coterie-At-Least": checked_context(at_least)}
        call = Call("GET", self._key_path(key), query, headers, is_repeatable=True,
                    may_be_absent=True)
        # Only a node that knows sessions heeds the header, and such a node answers with a token.
        is_checked = at_least is None or self._session is not self._connections
        sender = self._session if is_checked else sessions.InSession(self._session,
                                                                     sessions.Session())
        answer = await sender.send(call, deadline)
        if answer.status == 404:
            return Record(to_bytes(key), to_bytes(sort_key), (), answer.headers["Coterie-Context"],
                          0, *quorum_in(answer.headers)), None
        record = record_from(answer.json())
        ends_ms = last_expiry(record)
        return record, None if ends_ms is None else now() + (ends_ms - answer.time_ms()) / 1000

    async def _put(self, key: Data, sort_key: Data, value: Data, ttl: Seconds | None,
                   headers: dict[str, str], deadline: Deadline,
                   precheck: Precheck | None = None) -> Written:
        query = self._write_options | stated(ttl_ms=None if ttl is None else to_ms(ttl),
                                             precheck=precheck)
        call = Call("PUT", self._key_path(key), _key_query(sort_key, query), headers,
                    to_bytes(value))
        return written_in((await self._session.send(call, deadline)).headers)

    async def _delete(self, key: Data, sort_key: Data, headers: dict[str, str],
                      deadline: Deadline, precheck: Precheck | None = None) -> Written:
        query = self._write_options | stated(precheck=precheck)
        call = Call("DELETE", self._key_path(key), _key_query(sort_key, query), headers)
        return written_in((await self._session.send(call, deadline)).headers)

    async def _replace(self, record: Record, value: Data | None, ends: float | None,
                       deadline: Deadline, ttl: Seconds | None = None) -> Written:
        """Without `ttl`, the value keeps the record's expiry. `ends` is that of _read()."""
        headers = _headers(record.context)
        if value is None:
            return await self._delete(record.key, record.sort_key, headers, deadline)
        if ttl is None and ends is not None:
            headers["Coterie-Expires-Ms"] = str(last_expiry(record))
            ttl = max(ends - now(), 0.001)  # for older nodes, which ignore the header
        return await self._put(record.key, record.sort_key, value, ttl, headers, deadline)

    async def _change(self, key: Data, sort_key: Data, operations: Iterable[Operation],
                      context: str | None, deadline: Deadline) -> Changed:
        documents = [operation.document for operation in operations]
        if not documents:
            return Changed((), ())
        call = Call("POST", self._key_path(key), _key_query(sort_key, self._write_options),
                    _headers(context), to_body({"operations": documents}),
                    is_repeatable=all(document["op"] == "read" for document in documents))
        return changed_from((await self._session.send(call, deadline)).json())

    async def _add(self, key: Data, sort_key: Data, amount: int, is_linearizable: bool,
                   deadline: Deadline) -> int:
        if not is_linearizable:
            changed = await self._change(key, sort_key, [Operation.increment(amount)], None,
                                         deadline)
            return changed.outcomes[0]
        call = transaction_call(self._path, [Step.increment(key, amount, sort_key=sort_key)])
        applied = applied_from((await self._session.send(call, deadline)).json())
        return int(applied.records[0].value or b"")

    async def _total(self, key: Data, sort_key: Data, operations: Iterable[Operation],
                     context: str | None = None) -> int:
        return sum((await self.change(key, operations, sort_key=sort_key,
                                      context=context)).outcomes)

    async def _send_range(self, call: Call) -> Any:
        call = dataclasses.replace(call, works=_PAGE_TIME)
        try:
            return (await self._session.send(call, self._timeout)).json()
        except InvalidArgument as error:
            if error.message.startswith(("this request has no parameter", "this path takes")):
                error.message += "; the node may run an older release than this call needs"
            raise

    async def _page(self, query: dict[str, Any]) -> Any:
        return await self._send_range(
            Call("GET", self._path + "/keys", self._read_options | query, is_repeatable=True))

    async def _pages(self, query: dict[str, Any]) -> AsyncGenerator[Any, None]:
        while True:
            page = await self._page(query)
            yield page
            if page["cursor"] is None:
                return
            query["cursor"] = page["cursor"]

    async def _records(self, query: dict[str, Any],
                       convert: Callable[[Any], T]) -> AsyncGenerator[T, None]:
        async with contextlib.aclosing(self._pages(query)) as pages:
            async for page in pages:
                for record in page["records"]:
                    yield convert(record)


@contextlib.contextmanager
def _blaming(conflict: ConditionFailed | None, deadline: Deadline) -> Iterator[None]:
    """Raises the last conflict in place of Unavailable, if conflicts have used most of the time."""
    is_late = now() > deadline.began + deadline.timeout / 2
    try:
        yield
    except Unavailable as error:
        if conflict is None or not is_late or isinstance(error, RateLimited):
            raise
        raise conflict from error


def _range_query(key: Data | None, start: Data | None, end: Data | None,
                 prefix: Data | None) -> dict[str, Any]:
    if key is not None and not to_bytes(key):
        raise invalid("a key must not be empty")
    if prefix is not None and not to_bytes(prefix):
        raise invalid("`prefix` is empty; for all sort keys, pass None")
    if end is not None and not to_bytes(end):
        start = end = b"\0"  # an empty range; the node would take an empty end for no end
    bounds = {"key": key, "from": start, "to": end, "prefix": prefix}
    return {"key_encoding": "base64"} | {name: to_url(bound) for name, bound in bounds.items()
                                         if bound is not None and to_bytes(bound)}


def _keys_from(document: Any) -> tuple[bytes, bytes]:
    return from_json(document["key"]), from_json(document["sort_key"])


def _key_query(sort_key: Data, options: dict[str, Any]) -> dict[str, Any]:
    return options | stated(key_encoding="base64", sort_key=to_url(sort_key) or None)


def _headers(context: str | None, if_absent: bool = False,
             if_revision: int | None = None) -> dict[str, str]:
    headers = {} if context is None else {"Coterie-Context": checked_context(context)}
    if if_absent:
        headers["If-None-Match"] = "*"
    if if_revision is not None:
        headers["If-Match"] = f'"{to_int64(if_revision)}"'
    return headers
