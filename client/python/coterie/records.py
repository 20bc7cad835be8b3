"""What reads and writes return."""

from __future__ import annotations

import enum
import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any, Final, TypeVar

from ._encoding import Data, from_json, to_bytes
from .errors import TooManySiblings, WrongType

T = TypeVar("T")


class Deletion(enum.Enum):
    """The type of DELETE."""

    DELETE = enum.auto()


#: A resolver or an update function returns this to delete the key.
DELETE: Final = Deletion.DELETE

#: Merges the concurrent values of a key, which it gets with the oldest first. Several clients may
#: resolve one key at once, so a value may come twice.
Resolver = Callable[[list[bytes]], Data | Deletion]

_TYPE_NAMES: dict[type, str] = {bytes: "text", int: "counter", set: "set", dict: "map"}


def new_value(returned: Data | Deletion | None) -> bytes | None:
    """Takes the result of a user's function. Returns None if the key shall be deleted."""
    if returned is None:  # a forgotten `return` must not delete data
        raise TypeError("the function returned None; return the new value, or coterie.DELETE")
    return None if returned is DELETE else to_bytes(returned)


def last_expiry(record: Record) -> int | None:
    """Returns when the last value of the record expires, or None for never."""
    ends = [value.expires_ms for value in record.values if value.expires_ms is not None]
    return max(ends) if ends and len(ends) == len(record.values) else None


def keep_newest(values: list[bytes]) -> bytes:
    """A resolver that keeps the value with the latest timestamp, and drops the others."""
    return values[-1]


@dataclass(frozen=True)
class Value:
    """A text, a counter, a set or a map. Only a bucket that merges has the last three."""

    data: bytes | int | set[bytes] | dict[bytes, bytes | int]
    #: A later write has a greater number. It is 0 except for the texts of eventual buckets.
    timestamp: int = 0
    #: Milliseconds since 1970, or None if the value never expires.
    expires_ms: int | None = None

    def _data_as(self, wanted: type[T]) -> T:
        if isinstance(self.data, wanted):
            return self.data
        raise WrongType("wrong_type", f"the key holds a {_TYPE_NAMES[type(self.data)]}, "
                                      f"not a {_TYPE_NAMES[wanted]}")


@dataclass(frozen=True)
class Record:
    """The result of a read. The properties raise WrongType if the key has another type, and
    TooManySiblings if it has concurrent values."""

    key: bytes
    sort_key: bytes
    #: Empty if the key is absent. There are several values if the key has siblings.
    values: tuple[Value, ...]
    #: A write with this context replaces exactly these values.
    context: str = field(repr=False)
    #: In a linearizable bucket, the revision of the last change. It is 0 for an absent record.
    revision: int = 0
    #: True if fewer owners answered than the bucket asks for.
    weak: bool = False
    #: How many other nodes answered in place of owners.
    stand_ins: int = 0

    def __bool__(self) -> bool:
        """Returns True if the key has a value."""
        return bool(self.values)

    @property
    def value(self) -> bytes | None:
        """The value, or None if the key is absent."""
        return self._only(bytes)

    @property
    def text(self) -> str | None:
        """The value decoded as UTF-8, or None if the key is absent."""
        return None if self.value is None else self.value.decode()

    @property
    def siblings(self) -> list[bytes]:
        """All concurrent values, with the oldest first."""
        texts = sorted((value.timestamp, value._data_as(bytes)) for value in self.values)
        return [text for _, text in texts]

    @property
    def count(self) -> int:
        """The value of a counter. An absent key counts 0."""
        # A linearizable bucket keeps a counter as decimal digits.
        if self.revision and re.fullmatch(rb"-?\d{1,19}", self.value or b""):
            return int(self.value or b"")
        return self._only(int) or 0

    @property
    def members(self) -> set[bytes]:
        """The members of a set. An absent key has none."""
        return self._only(set) or set()

    @property
    def fields(self) -> dict[bytes, bytes | int]:
        """The texts and counters of a map. An absent key has none."""
        return self._only(dict) or {}

    def _only(self, wanted: type[T]) -> T | None:
        if len(self.values) > 1:
            raise TooManySiblings("too_many_siblings",
                                  f"the key has {len(self.values)} concurrent values; pass a "
                                  "resolver, or merge `siblings` and put the result with `context`")
        return self.values[0]._data_as(wanted) if self.values else None


@dataclass(frozen=True)
class Written:
    """The result of a put or a delete."""

    #: The context for the next write of this key. That write replaces this one, and leaves the
    #: siblings that the writer has not read.
    context: str = field(repr=False)
    #: How many values the key has now.
    siblings: int
    revision: int = 0
    weak: bool = False
    stand_ins: int = 0


@dataclass(frozen=True)
class Changed:
    """The result of operations in a bucket that merges. Both tuples follow their order."""

    #: The new count after an increment. Otherwise 1 if something has changed, and 0 if not.
    outcomes: tuple[int, ...]
    #: What Operation.read() has found. None for an absent key, and for other operations.
    values: tuple[Value | None, ...]
    weak: bool = False
    stand_ins: int = 0
    #: Stands for this change in get(at_least=...).
    version: str = field(default="none", repr=False, compare=False)


def _scalar_from(document: Any) -> bytes | int:
    return int(document["value"]) if document["type"] == "counter" else from_json(document["value"])


def value_from(document: Any) -> Value:
    data: bytes | int | set[bytes] | dict[bytes, bytes | int]
    if document["type"] == "set":
        data = {from_json(member) for member in document["members"]}
    elif document["type"] == "map":
        data = {from_json(entry["field"]): _scalar_from(entry) for entry in document["fields"]}
    else:
        data = _scalar_from(document)
    return Value(data, int(document.get("timestamp", 0)), document.get("expires_ms"))


def record_from(document: Any) -> Record:
    return Record(from_json(document["key"]), from_json(document["sort_key"]),
                  tuple(map(value_from, document["values"])), document["context"],
                  int(document.get("revision", 0)), *_quorum_from(document))


def written_from(document: Any) -> Written:
    return Written(document["context"], document["siblings"], int(document.get("revision", 0)),
                   *_quorum_from(document))


def changed_from(document: Any) -> Changed:
    results = document["results"]
    return Changed(tuple(int(result["outcome"]) for result in results),
                   tuple(value_from(one["value"]) if "value" in one else None for one in results),
                   *_quorum_from(document), document.get("version", "none"))


def _quorum_from(document: Any) -> tuple[bool, int]:
    return document.get("weak", False), document.get("stand_ins", 0)


def quorum_in(headers: Mapping[str, str]) -> tuple[bool, int]:
    return "Coterie-Weak" in headers, int(headers.get("Coterie-Stand-Ins", 0))


def written_in(headers: Mapping[str, str]) -> Written:
    return Written(headers["Coterie-Context"], int(headers["Coterie-Siblings"]),
                   int(headers.get("ETag", "0").strip('"')), *quorum_in(headers))
