"""Builds the query of an index, and reads its pages."""

from __future__ import annotations

import contextlib
import dataclasses
import datetime
import math
from collections.abc import AsyncGenerator, Awaitable, Callable, Mapping, Sequence
from typing import Any, TypeVar

from ._encoding import Data, stated, to_body, to_bytes, to_json, to_segment, to_url
from ._session import Call, Session
from .errors import Error, invalid
from .queries import NULL, Null, Page
from .records import Record, record_from

#: A value that a query asks for. Its type counts: 1, "1" and True are three different values.
#: A date or a datetime stands for its text as in RFC 3339.
QueryValue = str | bytes | int | float | bool | datetime.date
T = TypeVar("T")

#: The most records of a page (scan_page_records in base/limits.h).
_PAGE_RECORDS = 1000
#: The seconds that a node may work on one page. They exceed query_try_time in
#: base/limits/index_limits.h, because only after that time a node says why a query fails.
_PAGE_TIME = 2.0
#: The ends of the messages with which older nodes refuse `through` and NULL.
_OLD_REFUSALS = ("is unknown, does not apply here, or is given twice", "but it is null")


class Query:
    """One query. The constructor checks the arguments, and sends no request."""

    def __init__(self, session: Session, bucket_path: str, timeout: float,
                 read_options: Mapping[str, Any], *, index: str,
                 equal: Sequence[QueryValue | Null], start: QueryValue | None,
                 end: QueryValue | None, through: QueryValue | None, prefix: Data | None,
                 key: Data | None, descending: bool = False, only: str | None = None) -> None:
        if not isinstance(index, str):
            raise TypeError(f"the name of an index must be a str, not {type(index).__name__}")
        if key is not None and not to_bytes(key):
            raise invalid("a key must not be empty")
        if not isinstance(prefix, (str, bytes, bytearray, memoryview, type(None))):
            raise TypeError(f"`prefix` must be str or bytes, not {type(prefix).__name__}")
        if end is not None and through is not None:
            raise invalid("a query has one upper bound; pass either `end` or `through`")
        body: dict[str, object] = {
            "equal": [None if value is NULL else _typed(value, f"equal value {at}")
                      for at, value in enumerate(equal, 1)]}
        for field, name, bound in (("from", "`start`", start), ("to", "`end`", end),
                                   ("through", "`through`", through),
                                   ("prefix", "`prefix`", prefix)):
            if bound is not None:
                body[field] = _typed(bound, name)
        # A query asks only owners, so the option `sloppy` does not apply.
        parameters = stated(r=read_options.get("r"), descending=bool(descending) or None, only=only)
        if key is not None:
            parameters |= {"key_encoding": "base64", "key": to_url(key)}
        self._session, self._timeout = session, timeout
        self._call = Call("POST", f"{bucket_path}/indexes/{to_segment(index)}", parameters,
                          body=to_body(body), is_repeatable=True, works=_PAGE_TIME, is_query=True)

    def records(self, limit: int | None, convert: Callable[[Any], T]) -> AsyncGenerator[T, None]:
        if limit is not None and (isinstance(limit, bool) or not isinstance(limit, int)):
            raise TypeError(f"`limit` must be an int or None, not {type(limit).__name__}")
        if limit is not None and limit < 0:
            raise invalid(f"`limit` must not be negative, but it is {limit}")
        return self._records(math.inf if limit is None else limit, convert)

    async def page(self, limit: int, cursor: str | None) -> Page:
        return await full_page(self.send, limit, cursor)

    async def record(self, sort_key: bytes) -> Record | None:
        """Returns the first record with this sort key that the query finds."""
        async with contextlib.aclosing(self._records(math.inf, record_from)) as records:
            async for record in records:
                if record.sort_key == sort_key:
                    return record
        return None

    async def count(self) -> int:
        return sum([int(page["count"]) async for page in self._pages(math.inf)])

    async def _records(self, limit: float, convert: Callable[[Any], T]) -> AsyncGenerator[T, None]:
        async with contextlib.aclosing(self._pages(limit)) as pages:
            async for page in pages:
                for record in page["records"]:
                    yield convert(record)

    async def _pages(self, left: float) -> AsyncGenerator[Any, None]:
        """Asks for at most `left` records. A page may be short or empty although more follow."""
        cursor = None
        while left > 0:
            page = await self.send(stated(limit=int(min(left, _PAGE_RECORDS)), cursor=cursor))
            yield page
            if (cursor := page["cursor"]) is None:
                return
            left -= len(page.get("records", ()))

    async def send(self, more: Mapping[str, object]) -> Any:
        call = dataclasses.replace(self._call, query={**self._call.query, **more})
        try:
            return (await self._session.send(call, self._timeout)).json()
        except Error as error:
            # With not_found, the node does not know the path.
            if error.code == "not_found" or error.message.endswith(_OLD_REFUSALS):
                error.message += "; the node may run an older release than this call needs"
            raise


async def full_page(send: Callable[[Mapping[str, object]], Awaitable[Any]], limit: int,
                    cursor: str | None) -> Page:
    """Joins the pages of a node, which may be short, until `limit` records or the end have come."""
    if isinstance(limit, bool) or not isinstance(limit, int):
        raise TypeError(f"`limit` must be an int, not {type(limit).__name__}")
    if limit < 1:
        raise invalid(f"`limit` must be positive, but it is {limit}")
    if not isinstance(cursor, (str, type(None))):
        raise TypeError(f"`cursor` must be a str or None, not {type(cursor).__name__}")
    records: list[Record] = []
    while True:
        wanted = min(limit - len(records), _PAGE_RECORDS)
        page = await send(stated(limit=wanted, cursor=cursor or None))
        records += map(record_from, page["records"])
        cursor = page["cursor"]
        if cursor is None or len(records) >= limit:
            return Page(tuple(records), cursor)


def _time_text(value: datetime.date, name: str) -> str:
    if isinstance(value, datetime.datetime):
        offset = value.utcoffset()
        if offset is None:
            raise invalid(f"{name} is a datetime without a time zone; give it a `tzinfo`, or call "
                          "its astimezone() if it is local time")
        if offset % datetime.timedelta(minutes=1):  # RFC 3339 has no seconds in an offset
            value = value.astimezone(datetime.timezone.utc)
    return value.isoformat()


def _typed(value: object, name: str) -> object:
    """Returns what stands for the value in a JSON body."""
    if isinstance(value, float) and not math.isfinite(value):
        raise invalid(f"{name} is {value}, but a query needs a finite number")
    if isinstance(value, (bool, int, float)):
        return value  # JSON writes a bool as true or false, and an int with all its digits
    if isinstance(value, (str, bytes, bytearray, memoryview)):
        return to_json(value if isinstance(value, str) else bytes(value))
    if isinstance(value, datetime.date):
        return _time_text(value, name)
    if value is NULL:
        raise TypeError(f"{name} is NULL, but only an equal value can be NULL")
    given = "None; to ask for null, pass coterie.NULL" if value is None else type(value).__name__
    raise TypeError(f"{name} must be str, bytes, int, float, bool, date or datetime, not {given}")
