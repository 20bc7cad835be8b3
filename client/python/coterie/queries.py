"""What queries take and return."""

from __future__ import annotations

import enum
from dataclasses import dataclass, field
from typing import Any, Final

from .records import Record


class Null(enum.Enum):
    """The type of NULL."""

    NULL = enum.auto()


#: As an equal value of a query, this finds JSON's null. In a field after the first, it also finds
#: the records without that field. None is refused there, because it is usually a mistake.
NULL: Final = Null.NULL


@dataclass(frozen=True)
class Page:
    """Some records of a query or a range."""

    records: tuple[Record, ...]
    #: A URL-safe text with which any client gets the next page, or None if no record follows. If
    #: this page is full, the next one may turn out to be empty.
    cursor: str | None = field(repr=False)


@dataclass(frozen=True)
class Index:
    """The definition of an index."""

    name: str
    fields: tuple[str, ...]
    #: For each field "any", "number", "time" or "nocase".
    types: tuple[str, ...]
    #: The path of the array in which the fields must match in one element.
    same_element: str | None
    #: "plain", "shown" or "hashed". An index with hashed terms finds only equal values.
    terms: str


def index_from(document: Any) -> Index:
    fields = tuple(document["fields"])
    return Index(document["name"], fields, tuple(document.get("types", ["any"] * len(fields))),
                 document.get("same_element"), document["terms"])
