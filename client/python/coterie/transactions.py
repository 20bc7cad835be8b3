"""The steps and results of transactions in linearizable buckets."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from ._encoding import Data, Seconds, from_json, stated, to_body, to_int64, to_json, to_ms
from ._session import Call
from .errors import ConditionFailed, invalid


@dataclass(frozen=True)
class Step:
    """One step of Bucket.transact(). The methods `if_...` return the step with a condition."""

    document: dict[str, Any]

    @staticmethod
    def read(key: Data, *, sort_key: Data = b"") -> Step:
        return _step("read", key, sort_key)

    @staticmethod
    def put(key: Data, value: Data, *, sort_key: Data = b"", ttl: Seconds | None = None) -> Step:
        return _step("put", key, sort_key, value=to_json(value),
                     ttl_ms=None if ttl is None else to_ms(ttl))

    @staticmethod
    def delete(key: Data, *, sort_key: Data = b"") -> Step:
        return _step("delete", key, sort_key)

    @staticmethod
    def increment(key: Data, amount: int = 1, *, sort_key: Data = b"") -> Step:
        """Adds to a value of decimal digits. An absent record counts as 0."""
        return _step("add", key, sort_key, amount=to_int64(amount))

    @staticmethod
    def append(key: Data, value: Data, *, sort_key: Data = b"") -> Step:
        return _step("append", key, sort_key, value=to_json(value))

    @staticmethod
    def expire(key: Data, ttl: Seconds | None, *, sort_key: Data = b"") -> Step:
        """Lets the record expire after `ttl`, or never if it is None."""
        return _step("expire", key, sort_key, ttl_ms=0 if ttl is None else to_ms(ttl))

    @staticmethod
    def clear(key: Data) -> Step:
        """Deletes the records of all sort keys of this key."""
        return Step({"op": "clear", "key": to_json(key)})

    def if_absent(self) -> Step:
        return self._when(present=False)

    def if_present(self) -> Step:
        return self._when(present=True)

    def if_revision(self, revision: int) -> Step:
        """The revision 0 stands for an absent record."""
        return self._when(revision=to_int64(revision))

    def if_value(self, value: Data) -> Step:
        return self._when(value=to_json(value))

    def if_at_least(self, number: int) -> Step:
        """Requires at least this whole number; absent counts as 0. Combines with if_at_most()."""
        return self._when(at_least=to_int64(number))

    def if_at_most(self, number: int) -> Step:
        return self._when(at_most=to_int64(number))

    def _when(self, **condition: object) -> Step:
        earlier = self.document.get("if", {})
        if earlier and sorted([*earlier, *condition]) != ["at_least", "at_most"]:
            raise invalid("a step takes one condition; put the other one on a Step.read()")
        return Step({**self.document, "if": earlier | condition})


def _step(op: str, key: Data, sort_key: Data, **more: object) -> Step:
    return Step(stated(op=op, key=to_json(key), sort_key=to_json(sort_key), **more))


@dataclass(frozen=True)
class Found:
    """A record as a step of a transaction has left it."""

    present: bool
    revision: int
    #: None if the record is absent, or if this step has just put it.
    value: bytes | None = None
    expires_ms: int | None = None


@dataclass(frozen=True)
class Applied:
    """The result of a transaction."""

    #: The record of each step, after that step.
    records: tuple[Found, ...]
    #: The revision of the key, if all steps have the same key. Otherwise 0.
    revision: int


def transaction_call(bucket_path: str, steps: Sequence[Step], after_revision: int | None = None,
                     wait: float = 0.0) -> Call:
    document: dict[str, object] = {"steps": [step.document for step in steps]}
    if after_revision is not None:
        document |= {"after_revision": to_int64(after_revision), "wait_ms": round(wait * 1000)}
    return Call("POST", bucket_path + "/transaction", body=to_body(document),
                is_repeatable=all(step.document["op"] == "read" for step in steps),
                waits=0.0 if after_revision is None else wait)


def applied_from(document: Any) -> Applied:
    """Raises ConditionFailed if the transaction was not applied."""
    records = tuple(Found(found["present"], int(found["revision"]),
                          from_json(found["value"]) if "value" in found else None,
                          found.get("expires_ms")) for found in document["records"])
    if document["applied"]:
        return Applied(records, int(document.get("revision", 0)))
    error = ConditionFailed("condition_failed",
                            f"the condition of the step at index {document['failed']} is false")
    error.step, error.records = document["failed"], records
    raise error
