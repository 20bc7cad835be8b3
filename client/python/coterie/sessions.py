"""Sessions, whose calls read their own writes and never read backwards."""

from __future__ import annotations

import contextlib
import dataclasses
import re
import threading

from . import _session
from ._session import Answer, Call, Deadline
from .errors import BadSession, Error, UnknownOutcome

_HEADER = "Coterie-Session"
_NEW = "none"
#: The first and the last part of a whole token (base/session/memory.cc).
_START_MARK, _END_MARK = "AQAAAAABXA0", "AQAAAAAA90I"
#: A node's token has at most 3,000 characters, and a cookie may have 4,096 bytes.
_JOINED_MOST = 3800
#: One call sends at most this many characters to be shortened. Proxies allow 8 KiB for a header.
_PIECE_MOST = 7000
#: The seconds that a call may spend after its answer on shortening the token.
_SHORTENING_TIME = 2.0


class Session:
    """The state of a session. Pass it to bucket(); any client of the cluster may use it.

    The calls of such a bucket read the session's own writes, and never an older state of a key than
    the session has read before, whatever `r` and `w` are. A call that cannot keep this promise
    raises Unavailable. Threads and tasks may share a session."""

    def __init__(self, token: str = _NEW) -> None:
        """Begins a session, or continues the one whose `token` this is."""
        if not isinstance(token, str):
            raise TypeError(f"a session's token is a str, not {type(token).__name__}")
        if not _is_whole(token):
            raise BadSession("invalid_argument", "the session's token is damaged or cut short; "
                             "pass `Session.token` on unchanged")
        self._lock = threading.Lock()
        self._parts = _parts_of(token)

    @property
    def token(self) -> str:
        """A text that continues this session elsewhere. It is safe in URLs, cookies and headers."""
        parts = self._without_marks()
        return f"{_START_MARK}.{parts}.{_END_MARK}" if parts else _NEW

    def _without_marks(self) -> str:
        with self._lock:
            return ".".join(sorted(self._parts))

    def _advance(self, sent: str, answered: str) -> None:
        """Keeps the parts that concurrent calls have added since `sent` was the token."""
        with self._lock:
            self._parts = self._parts - _parts_of(sent) | _parts_of(answered)


class InSession(_session.Session):
    """Sends calls over the connections of a client, with the token of a session."""

    def __init__(self, connections: _session.Session, session: Session) -> None:
        self.io, self.linearizable = connections.io, connections.linearizable
        self._connections, self._state = connections, session

    async def send(self, call: Call, timeout: float | Deadline) -> Answer:
        deadline = timeout if isinstance(timeout, Deadline) else Deadline(timeout)
        with_token = dataclasses.replace(call, token=lambda: self._short_token(deadline))
        answer = self._take(await self._connections.send(with_token, deadline), call)
        with contextlib.suppress(Error):  # the next call tries again
            await self._short_token(Deadline(_SHORTENING_TIME))
        return answer

    def _take(self, answer: Answer, call: Call) -> Answer:
        # A proxy may repeat the header.
        token = ".".join(line.strip() for line in answer.headers.get(_HEADER, "").split(","))
        if not _is_whole(token):
            kind = Error if call.is_repeatable else UnknownOutcome
            raise kind("unsupported_version",
                       f"{answer.url} has served the call outside its session; upgrade that node, "
                       f"or let the proxy pass on the header {_HEADER} unchanged")
        self._state._advance(answer.sent_token, token)
        return answer

    async def _short_token(self, deadline: Deadline) -> str:
        """The answers of concurrent calls add up, so a node must shorten the token now and then."""
        while len(token := self._state.token) > _JOINED_MOST:
            parts = self._state._without_marks() or _NEW
            piece = parts[:(parts + ".").rindex(".", 0, _PIECE_MOST)]
            call = Call("GET", "/v1/buckets", headers={_HEADER: piece}, is_repeatable=True,
                        is_urgent=True)
            self._take(await self._connections.send(call, deadline), call)
        return token


def _is_whole(token: str) -> bool:
    """Follows is_cut() in base/session/memory.cc. Only a node can check the parts themselves."""
    if not re.fullmatch(r"[\w-]{1,500}(\.[\w-]{1,500})*", token, re.ASCII):
        return False
    parts = token.split(".")
    starts, ends = parts.count(_START_MARK), parts.count(_END_MARK)
    if starts >= ends:
        return starts == ends
    return parts[-1] != _END_MARK or (len(parts) > 1 and parts == sorted(parts))


def _parts_of(token: str) -> set[str]:
    return set(token.split(".")) - {_NEW, _START_MARK, _END_MARK}
