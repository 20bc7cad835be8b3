"""Sends the requests of a batch in parts that a node accepts."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any

from ._encoding import checked_context, to_body
from ._session import Attempts, Call, Deadline, Session, may_retry
from .errors import Error, InvalidArgument, RateLimited, UnknownOutcome, error_from, unavailable
from .records import Changed, Record, Written, changed_from, record_from, written_from
from .requests import Request

BatchResult = Record | Written | Changed | Error

#: A node's limits for one body (node/ports/rest/formats/limits.h), less the requests' frame.
_REQUESTS_MOST = 1000
_BYTES_MOST = (16 << 20) - len('{"requests":[]}')
_VALUES_MOST = 250_000 - 2
#: The size limit for a part with several requests. A larger part might not finish in time.
_PART_BYTES = 4 << 20
#: At a rate limit, a round sends twice as many requests as the node accepted in the last round.
#: This constant is the minimum size of a round.
_ROUND_LEAST = 16
#: A node's message names a request by its index in the part.
_PLACE = re.compile(r"^requests\[(\d+)\]")


class Batch:
    """One call of AsyncBucket.batch(). Requests are named by their index."""

    def __init__(self, session: Session, path: str, options: Mapping[str, object], timeout: float,
                 requests: list[Request]) -> None:
        self._session, self._path, self._options = session, path, options
        self._timeout, self._requests = timeout, requests
        self._deadline = Deadline(timeout)
        self._has_answer = False
        self._unsent = unavailable("the request was not sent, because no node has answered in time")
        # Set when a node asks for a longer wait than the timeout allows. No further part is sent.
        self._refusal: Error | None = None
        self._results: dict[int, BatchResult] = {}
        # The records with a failed request that may still run, or that the caller may repeat.
        self._blocked: set[tuple[bytes, bytes]] = set()

    async def run(self) -> list[BatchResult]:
        for part in self._parts():
            if self._refusal is not None:
                self._results.update(dict.fromkeys(part, self._refusal))
                continue
            for at in list(part):
                if self._record(at) in self._blocked:
                    del part[at]
                    self._results[at] = unavailable("an earlier request for this record has "
                                                    "failed; send this one again after it")
            await self._run_part(part)
            for at in part:
                result = self._results[at]
                if isinstance(result, UnknownOutcome) or _may_be_repeated(result):
                    self._blocked.add(self._record(at))
        return [self._results[at] for at in range(len(self._requests))]

    def _record(self, at: int) -> tuple[bytes, bytes]:
        return self._requests[at].key, self._requests[at].sort_key

    def _parts(self) -> Iterator[dict[int, bytes]]:
        """Yields the encoded requests of each part. A request that cannot be sent fails here."""
        part: dict[int, bytes] = {}
        part_bytes = part_values = 0
        for at, request in enumerate(self._requests):
            body = to_body(request.document)
            # A request has at most 12 JSON values, and each operation adds at most 6.
            values = 12 + 6 * len(request.document.get("operations", ()))
            if fault := _fault_in(request, body):
                self._results[at] = fault
            else:
                if part and (len(part) == _REQUESTS_MOST or part_bytes + len(body) > _PART_BYTES or
                             part_values + values > _VALUES_MOST):
                    yield part
                    part, part_bytes, part_values = {}, 0, 0
                part[at] = body
                part_bytes, part_values = part_bytes + len(body) + 1, part_values + values
        yield part

    async def _run_part(self, part: dict[int, bytes]) -> None:
        """Sends one part. The timeout restarts only if a request of this part succeeds. An outage
        therefore costs one timeout for the whole batch."""
        attempts, pending, most = Attempts(self._deadline), list(part), len(part)
        if self._has_answer and attempts.is_late():
            return self._results.update(dict.fromkeys(pending, self._unsent))
        while sent := pending[:most]:
            try:
                await self._send({at: part[at] for at in sent})
            except Error as failure:
                if not self._has_answer:
                    raise
                if isinstance(failure, RateLimited):
                    self._refusal = failure
                return self._results.update((at, failure) for at in sent
                                            if not self._is_refused(at))
            errors = self._repeatable_errors(list(part))
            if not errors:
                break
            fresh = [errors[at] for at in sent if at in errors]
            worst = max(fresh or errors.values(), key=lambda one: one.retry_after)
            pause = attempts.next_pause(worst) if fresh else 0.0
            if pause is None or attempts.is_late():
                if isinstance(worst, RateLimited) or (worst.retry_after and not self._gained(part)):
                    self._refusal = worst
                break
            is_limited = any(isinstance(error, RateLimited) for error in fresh)
            most = max(2 * (len(sent) - len(fresh) if is_limited else len(sent)), _ROUND_LEAST)
            pending = sorted(errors)
            await self._session.io.sleep(pause)
        if self._gained(part):
            self._deadline = Deadline(self._timeout)

    def _gained(self, part: dict[int, bytes]) -> bool:
        """Returns True if a request of the part has succeeded."""
        return any(not isinstance(self._results[at], Error) for at in part)

    def _is_refused(self, at: int) -> bool:
        return isinstance(self._results.get(at), InvalidArgument)

    async def _send(self, bodies: dict[int, bytes]) -> None:
        while bodies:
            call = Call("POST", self._path + "/batch", self._options,
                        body=b'{"requests":[%b]}' % b",".join(bodies.values()),
                        is_repeatable=all(self._requests[at].document["op"] == "get"
                                          for at in bodies))
            try:
                answer = await self._session.send(call, self._deadline)
            except InvalidArgument as error:
                # An older node refuses the whole part for one bad request, and names that request.
                place = _PLACE.match(error.message)
                if not place and (error.code != "too_large" or len(bodies) > 1):
                    raise
                if (index := int(place[1]) if place else 0) >= len(bodies):
                    raise
                bad = list(bodies)[index]
                del bodies[bad]
                self._note(bad, error)
                continue
            self._has_answer = True
            for at, document in zip(bodies, answer.json()["results"], strict=True):
                self._note(at, _result_from(document))
            return

    def _note(self, at: int, result: BatchResult) -> None:
        if isinstance(result, Error):
            result.message = _PLACE.sub(f"requests[{at}]", result.message)
        self._results[at] = result

    def _repeatable_errors(self, part: list[int]) -> dict[int, Error]:
        """Returns the errors of the requests that may be sent again. A request must not run after a
        later one for the same record, or after an earlier one that may still run."""
        errors: dict[int, Error] = {}
        overtaken = set()
        for at in reversed(part):
            result = self._results[at]
            if (isinstance(result, Error) and may_retry(result) and
                    self._record(at) not in overtaken):
                errors[at] = result
            elif not self._is_refused(at):
                overtaken.add(self._record(at))
        in_doubt = {self._record(at) for at in part
                    if isinstance(self._results[at], UnknownOutcome)}
        return {at: error for at, error in errors.items() if self._record(at) not in in_doubt}


def _fault_in(request: Request, body: bytes) -> InvalidArgument | None:
    if len(body) > _BYTES_MOST:
        return InvalidArgument("too_large", f"the request has {len(body)} bytes as JSON, but a "
                               f"batch takes at most {_BYTES_MOST}; send it with a separate "
                               "call")
    try:
        if "context" in request.document:
            checked_context(request.document["context"])
    except InvalidArgument as error:
        return error
    return None


def _may_be_repeated(result: BatchResult) -> bool:
    return isinstance(result, Error) and may_retry(result)


def _result_from(document: Any) -> BatchResult:
    if "record" in document:
        return record_from(document["record"])
    if "written" in document:
        return written_from(document["written"])
    if "changed" in document:
        return changed_from(document["changed"])
    return error_from(document["error"])
