"""The exceptions of this package."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from .transactions import Found


class Error(Exception):
    """A call has failed. It has changed nothing, unless the error is an UnknownOutcome.

    `code` is the stable name of the cause, such as "too_large"."""

    def __init__(self, code: str, message: str, retryable: bool = False,
                 retry_after: float = 0.0) -> None:
        super().__init__(code, message)
        self.code = code
        self.message = message
        #: True if it is safe to repeat the call, and the call may succeed later.
        self.retryable = retryable
        #: The seconds that the node wants the client to wait before it repeats the call.
        self.retry_after = retry_after

    def __str__(self) -> str:
        return f"{self.code}: {self.message}"


class CoterieWarning(UserWarning):
    """A node has served a call, but says that the call may not do what the program means."""


class UnknownOutcome(Error):
    """The write may have been executed, or may be executed later."""


class PartlyDeleted(UnknownOutcome):
    """delete_range() has failed after it had deleted records. `__cause__` is the failure."""

    #: The number of records that are known to be deleted. The true number may be higher.
    deleted: int = 0
    #: The sort key that the call has reached. Pass it as `start` to go on.
    next: bytes | None = None


class Unavailable(Error):
    """No node could serve the call in time."""


class RateLimited(Unavailable):
    """The bucket is above its rate limit. Wait for `retry_after` seconds."""


class InvalidArgument(Error):
    """The call is wrong, or exceeds a limit."""


class BadSession(InvalidArgument):
    """The session's token is damaged, or belongs to another cluster. Begin a new session."""


class AccessDenied(Error):
    """The log-in has failed, or the user lacks a right."""


class WrongType(Error):
    """The key has a value of another type."""


class TooManySiblings(Error):
    """The key has concurrent values, which need a resolver."""


class ConditionFailed(Error):
    """A condition did not hold, or somebody else holds the lock."""

    #: In a transaction, the index of the first step whose condition did not hold.
    step: int | None = None
    #: In a transaction, the present record of each step.
    records: tuple[Found, ...] = ()


class LockLost(Error):
    """Somebody else may have held the lock before it was released."""


_CLASSES = {
    "unavailable": Unavailable, "overloaded": Unavailable, "expired": Unavailable,
    "invalid_argument": InvalidArgument, "too_large": InvalidArgument,
    "wrong_context": InvalidArgument, "unauthenticated": AccessDenied, "forbidden": AccessDenied,
    "wrong_type": WrongType, "too_many_siblings": TooManySiblings,
    "condition_failed": ConditionFailed,
}
_REASONS = {"rate_limited": RateLimited, "bad_session": BadSession}


def error_from(document: Any) -> Error:
    """Returns the exception for the object `error` in an answer."""
    code, message = document["code"], document["message"]
    if document["executed"] != "no":
        return UnknownOutcome(code, message)
    kind = _REASONS.get(document.get("reason"), _CLASSES.get(code, Error))
    # The session has already waited for a new bucket to appear, so an unknown bucket is final.
    return kind(code, message, document["retryable"] and code != "unknown_bucket",
                document.get("retry_after_ms", 0) / 1000)


def invalid(message: str) -> InvalidArgument:
    return InvalidArgument("invalid_argument", message)


def unavailable(message: str) -> Unavailable:
    return Unavailable("unavailable", message, retryable=True)
