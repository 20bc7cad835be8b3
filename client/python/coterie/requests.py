"""The operations of the merging types, and the requests of a batch."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, Literal

from ._encoding import Data, Seconds, plausible_context, stated, to_bytes, to_int64, to_json, to_ms

#: "unchanged" needs a `context`: the record has a value, and nobody has written it since that read.
#: "absent": the record has no value.
Precheck = Literal["unchanged", "absent"]


@dataclass(frozen=True)
class Operation:
    """One operation on a key of a bucket that merges. Bucket.change() runs several at once."""

    document: dict[str, Any]

    @staticmethod
    def read() -> Operation:
        """Shows the value at this point in Changed.values."""
        return Operation({"op": "read"})

    @staticmethod
    def delete() -> Operation:
        return Operation({"op": "remove_key"})

    @staticmethod
    def set_text(value: Data) -> Operation:
        return Operation({"op": "set_text", "value": to_json(value)})

    @staticmethod
    def increment(amount: int = 1) -> Operation:
        return Operation({"op": "add", "amount": to_int64(amount)})

    @staticmethod
    def add_member(member: Data) -> Operation:
        return Operation({"op": "add_member", "member": to_json(member)})

    @staticmethod
    def remove_member(member: Data) -> Operation:
        return Operation({"op": "remove_member", "member": to_json(member)})

    @staticmethod
    def set_field(field: Data, value: Data) -> Operation:
        return Operation({"op": "set_field", "field": to_json(field), "value": to_json(value)})

    @staticmethod
    def increment_field(field: Data, amount: int = 1) -> Operation:
        return Operation({"op": "add_to_field", "field": to_json(field),
                          "amount": to_int64(amount)})

    @staticmethod
    def remove_field(field: Data) -> Operation:
        return Operation({"op": "remove_field", "field": to_json(field)})

    @staticmethod
    def expire(ttl: Seconds | None) -> Operation:
        """Lets the key expire after `ttl`, or never if it is None."""
        if ttl is None:
            return Operation({"op": "persist"})
        return Operation({"op": "expire_in", "ms": to_ms(ttl)})


@dataclass(frozen=True)
class Request:
    """One request of Bucket.batch(). The arguments are those of the Bucket's calls."""

    key: bytes
    sort_key: bytes
    document: dict[str, Any]

    @staticmethod
    def get(key: Data, *, sort_key: Data = b"") -> Request:
        return _request("get", key, sort_key, None)

    @staticmethod
    def put(key: Data, value: Data, *, sort_key: Data = b"", context: str | None = None,
            ttl: Seconds | None = None, expires_ms: int | None = None,
            precheck: Precheck | None = None) -> Request:
        """In place of `ttl`, `expires_ms` takes a time as in Value.expires_ms."""
        return _request("put", key, sort_key, context, value=to_json(value),
                        ttl_ms=None if ttl is None else to_ms(ttl), expires_ms=expires_ms,
                        precheck=precheck)

    @staticmethod
    def delete(key: Data, *, sort_key: Data = b"", context: str | None = None,
               precheck: Precheck | None = None) -> Request:
        return _request("delete", key, sort_key, context, precheck=precheck)

    @staticmethod
    def change(key: Data, operations: Iterable[Operation], *, sort_key: Data = b"",
               context: str | None = None) -> Request:
        return _request("change", key, sort_key, context,
                        operations=[operation.document for operation in operations])


def _request(op: str, key: Data, sort_key: Data, context: str | None, **more: object) -> Request:
    return Request(to_bytes(key), to_bytes(sort_key),
                   stated(op=op, key=to_json(key), sort_key=to_json(sort_key),
                          context=None if context is None else plausible_context(context), **more))
