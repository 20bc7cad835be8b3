"""Turns Python's values into those of the HTTP API, and back."""

import base64
import datetime
import json
import math
import operator
import re
import time
import urllib.parse
import warnings
from typing import Any

from .errors import CoterieWarning, invalid

#: A key or a value. A str stands for its UTF-8 bytes.
Data = str | bytes
#: A time span. A number counts seconds.
Seconds = float | datetime.timedelta

_DAY = 86400
_DAMAGED_CONTEXT = "the context is damaged; pass the one that a read has returned"


def to_bytes(data: Data) -> bytes:
    if isinstance(data, str):
        return data.encode()
    if isinstance(data, (bytes, bytearray, memoryview)):
        return bytes(data)
    raise TypeError(f"keys and values must be str or bytes, not {type(data).__name__}")


def to_json(data: Data) -> str | dict[str, str]:
    raw = to_bytes(data)
    try:
        return raw.decode()
    except UnicodeDecodeError:
        return {"base64": base64.b64encode(raw).decode()}


def from_json(data: Any) -> bytes:
    return data.encode() if isinstance(data, str) else base64.b64decode(data["base64"])


def to_url(key: Data) -> str:
    """Encodes a key for a URL with key_encoding=base64."""
    return base64.urlsafe_b64encode(to_bytes(key)).decode().rstrip("=")


def to_segment(name: str) -> str:
    """Encodes the name of a bucket or of a reader as one segment of a path."""
    if name in ("", ".", ".."):
        raise invalid(f"{name!r} is not a valid name")
    return urllib.parse.quote(name, safe="")


def to_int64(number: int) -> str:
    return str(operator.index(number))


def to_seconds(span: Seconds) -> float:
    if isinstance(span, datetime.date):
        raise TypeError("a time span must be seconds or a timedelta, not a point in time; "
                        "subtract the present time")
    return span.total_seconds() if isinstance(span, datetime.timedelta) else float(span)


def to_ms(ttl: Seconds) -> int:
    """Never returns 0, which the API takes for "no expiry"."""
    seconds = to_seconds(ttl)
    if not 0 < seconds < math.inf:
        raise invalid(f"a time to live must be positive and finite, but it is {ttl}")
    if -_DAY < seconds - time.time() < 730 * _DAY:
        warnings.warn("the time to live is over 50 years and looks like a time since 1970, but it "
                      "counts from now; subtract time.time()", CoterieWarning)
    return max(1, round(seconds * 1000))


def plausible_context(context: str) -> str:
    """Checks only the characters. Request calls this function; batch() does the full check."""
    if not re.fullmatch(r"[A-Za-z0-9+/_=-]+", context):
        raise invalid(_DAMAGED_CONTEXT)
    return context


def checked_context(context: str) -> str:
    # The node's Base64 never has a single digit left over, and has padding only at its end.
    if not re.fullmatch(r"[A-Za-z0-9+/_-]+={0,2}", context) or len(context.rstrip("=")) % 4 == 1:
        raise invalid(_DAMAGED_CONTEXT)
    return context


def to_body(document: object) -> bytes:
    return json.dumps(document, ensure_ascii=False, separators=(",", ":")).encode()


def stated(**fields: object) -> dict[str, Any]:
    """Returns the fields that are not None."""
    return {name: value for name, value in fields.items() if value is not None}
