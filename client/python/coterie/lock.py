"""Locks in linearizable buckets.

The records and the rules are those of the C++ SDK (client/core/lock_rules.h), so programs in both
languages exclude each other. The record with the empty sort key names the holder, and its revision
is the fencing token. The holder rewrites a second record, the lease, to show that it is alive.
"""

from __future__ import annotations

import contextlib
import dataclasses
import inspect
import math
import os
import re
import secrets
from collections.abc import Callable

from ._io import Pause, Stop, now
from ._session import PATIENCE, Session
from .errors import ConditionFailed, Error, LockLost, Unavailable, UnknownOutcome, invalid
from .transactions import Applied, Found, Step, applied_from, transaction_call

_LEASE = b"lease"
_TTL_LEAST_MS = 1000
_TTL_MOST_MS = 24 * 3600 * 1000
# Parts of the time to live. They count from the moment at which the last renewal was sent.
_RENEWS_AT = 1 / 3
_WARNS_AT = 2 / 3
_ENDS_AT = 0.99  # the rest allows for clocks that run at different speeds
_WATCH_MOST = 10.0
_PAUSE_AFTER_ERROR = 0.1


def _lease_in(record: Found) -> tuple[int, int] | None:
    """Returns the time to live in milliseconds and the id, or None if the record is no lease."""
    numbers = re.fullmatch(rb"(\d{1,20}) (\d{1,20})", record.value or b"")
    if numbers and 0 < int(numbers[1]) <= _TTL_MOST_MS and int(numbers[2]) < 1 << 64:
        return int(numbers[1]), int(numbers[2])
    return None


class _Waiter:
    """Computes when a client may take a lock: at once if it is free, and otherwise when its lease
    has not changed for its time to live."""

    def __init__(self, own_id: int) -> None:
        self._own_id = own_id
        self.takes_at = -math.inf
        self.revisions = (0, 0)
        self.holder = b""

    def on_seen(self, lock: Found, lease: Found, at: float) -> None:
        numbers = _lease_in(lease)
        is_older = lock.present and lease.revision < lock.revision
        if (lock.present or lease.present) and (numbers is None or is_older):
            raise invalid("the key holds data that is not a lock, and a lock would destroy it; "
                          "choose another name, or delete the data")
        is_same = self.revisions == (lock.revision, lease.revision)
        self.revisions, self.holder = (lock.revision, lease.revision), lock.value or b""
        # A lease with this client's id comes from an attempt whose answer was lost.
        if not lock.present or numbers is None or numbers[1] == self._own_id:
            self.takes_at = at
        elif not is_same:
            self.takes_at = at + numbers[0] / 1000


class AsyncLock:
    """A lock, which AsyncBucket.lock() makes. One task or thread at a time may use this object."""

    def __init__(self, session: Session, bucket_path: str, timeout: float, *, name: bytes,
                 holder: bytes, ttl_ms: int, wait: float | None,
                 on_losing: Callable[[Error], object] | None) -> None:
        if not _TTL_LEAST_MS <= ttl_ms <= _TTL_MOST_MS:
            raise invalid("the time to live of a lock must be between a second and a day")
        if wait is not None and not wait >= 0:
            raise invalid("the time to wait for a lock must not be negative")
        if inspect.iscoroutinefunction(on_losing):
            raise TypeError("on_losing must be a plain function; it may cancel a task or set an "
                            "event")
        self._session, self._bucket_path, self._timeout = session, bucket_path, timeout
        self._name, self._holder, self._ttl_ms = name, holder, ttl_ms
        self._ttl = ttl_ms / 1000
        self._wait = math.inf if wait is None else wait
        self._on_losing = on_losing
        self._lease = b""
        self._token = 0
        self._process = 0  # the id of the process that has taken the lock
        self._renewed = -math.inf
        self._stop: Stop | None = None
        self._is_in_use = False

    async def __aenter__(self) -> AsyncLock:
        await self.acquire()
        return self

    async def __aexit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        try:
            await self.release()
        except LockLost:
            if error is None:
                raise

    @property
    def is_held(self) -> bool:
        """True as long as it is certain that nobody else holds the lock."""
        return self._process == os.getpid() and now() < self._renewed + self._ttl * _ENDS_AT

    @property
    def token(self) -> int:
        """The fencing token. It is greater than the tokens of all earlier holders."""
        if not self._token:
            raise invalid("the lock has not been acquired")
        return self._token

    def guard(self) -> Step:
        """Returns a step that fails a transaction if the lock has been released or taken."""
        return Step.read(self._name).if_revision(self.token)

    async def acquire(self) -> None:
        """Waits until the lock is free, and takes it. Raises ConditionFailed if somebody else still
        holds it after the time `wait`."""
        if self._is_in_use:
            raise invalid("this lock object is in use; call lock() once for each holder")
        self._is_in_use, self._process = True, os.getpid()
        try:
            await self._take_when_free()
            await self._start_renewing()
        except BaseException:
            self._is_in_use = False
            raise

    async def release(self) -> None:
        """Releases the lock. Raises LockLost if somebody else may have held it meanwhile. If the
        cluster cannot be reached, the lock becomes free after its time to live."""
        stop, self._stop = self._stop, None
        if stop is None:
            return
        if self._process != os.getpid():  # after a fork, the lock stays with the parent
            self._is_in_use, self._renewed = False, -math.inf
            return
        was_held = self.is_held
        try:
            await stop()
            self._renewed = -math.inf
            await self._remove()
        except ConditionFailed:
            raise LockLost("condition_failed", "somebody else has taken the lock") from None
        except Error as error:
            if not was_held:
                raise LockLost("expired", "the lock was not renewed in time") from error
        finally:
            self._is_in_use = False

    async def _take_when_free(self) -> None:
        own_id = secrets.randbits(64)
        self._lease = b"%d %d" % (self._ttl_ms, own_id)
        gives_up, waiter, revision = now() + self._wait, _Waiter(own_id), 0
        # A wrong address must not look like a lock that is never free.
        needs_answer_by = min(gives_up, now() + self._timeout)
        while True:
            try:
                if waiter.takes_at <= now():
                    if await self._take(waiter):
                        return
                    waiter = _Waiter(own_id)
                    continue
                wait = min(waiter.takes_at - now(), gives_up - now(), _WATCH_MOST)
                seen = await self._transact(
                    [Step.read(self._name), Step.read(self._name, sort_key=_LEASE)],
                    self._timeout, after_revision=revision, wait=max(wait, 0.01))
                records, revision = seen.records, seen.revision
            except ConditionFailed as refusal:
                records = refusal.records
            except Unavailable as error:
                if now() >= needs_answer_by:
                    raise
                asked = min(error.retry_after, needs_answer_by - now())
                await self._session.io.sleep(max(_PAUSE_AFTER_ERROR, asked))
                continue
            needs_answer_by = gives_up
            waiter.on_seen(records[0], records[1], now())
            if gives_up <= now() < waiter.takes_at:
                raise ConditionFailed(
                    "condition_failed",
                    f"the lock is held by {waiter.holder.decode(errors='replace')!r}; if this "
                    "holder has died, wait longer than its time to live to take over")

    async def _take(self, waiter: _Waiter) -> bool:
        """Returns False if the answer came so late that somebody else may have the lock by now."""
        name, sent = self._name, now()
        # The records must not expire even if the bucket has a default time to live. Otherwise a
        # node with a wrong clock could free the lock too early.
        taken = await self._transact(
            [Step.put(name, self._holder).if_revision(waiter.revisions[0]),
             Step.put(name, self._lease, sort_key=_LEASE).if_revision(waiter.revisions[1]),
             Step.expire(name, None), Step.expire(name, None, sort_key=_LEASE)], self._ttl / 2)
        if now() >= sent + self._ttl * _WARNS_AT:
            return False
        self._token, self._renewed = taken.records[0].revision, sent
        return True

    async def _start_renewing(self) -> None:
        """Gives the lock back if the process cannot start another thread."""
        try:
            self._stop = self._session.io.start(self._keep)
        except BaseException:
            self._renewed = -math.inf
            with contextlib.suppress(Error):  # the lock becomes free after its time to live
                await self._remove()
            raise

    async def _keep(self, pause: Pause) -> None:
        trouble: Error | None = None
        next_at = self._renewed + self._ttl * _RENEWS_AT
        # The pauses are short, because their clock stops while the machine is suspended.
        while not await pause(min(max(next_at - now(), 0), 1)):
            sent, warns_at = now(), self._renewed + self._ttl * _WARNS_AT
            if sent >= warns_at:
                why = trouble.message if trouble else "this process was stopped or slow"
                return self._warn(LockLost("expired", f"the lock was not renewed in time: {why}"))
            if sent < next_at:
                continue
            try:
                await self._transact(
                    [self.guard(), Step.put(self._name, self._lease, sort_key=_LEASE),
                     Step.expire(self._name, None, sort_key=_LEASE)], warns_at - sent)
            except ConditionFailed:
                self._renewed = -math.inf
                return self._warn(LockLost("condition_failed", "somebody else has taken the lock"))
            except Error as error:
                trouble = error
                next_at = min(now() + max(_PAUSE_AFTER_ERROR, error.retry_after), warns_at)
            else:
                trouble, self._renewed, next_at = None, sent, sent + self._ttl * _RENEWS_AT

    def _warn(self, why: LockLost) -> None:
        if self._on_losing is not None:
            self._on_losing(why)

    async def _remove(self) -> None:
        steps = [Step.delete(self._name).if_revision(self._token),
                 Step.delete(self._name, sort_key=_LEASE)]
        try:
            await self._transact(steps, self._ttl / 3, is_repeatable=False)
        except UnknownOutcome:
            # If the first attempt was executed, the condition fails although nothing was lost.
            with contextlib.suppress(ConditionFailed):
                await self._transact(steps, self._ttl / 3)
                return
            raise

    async def _transact(self, steps: list[Step], timeout: float, *, is_repeatable: bool = True,
                        after_revision: int | None = None, wait: float = 0.0) -> Applied:
        """Each change of a lock has a condition on revisions. So an attempt that arrives late
        never takes the lock from a holder, and the changes may be repeated."""
        call = dataclasses.replace(transaction_call(self._bucket_path, steps, after_revision, wait),
                                   is_repeatable=is_repeatable, is_urgent=True, is_short=True,
                                   patience=min(PATIENCE, self._ttl / 15))
        return applied_from((await self._session.send(call, min(timeout, self._timeout))).json())
