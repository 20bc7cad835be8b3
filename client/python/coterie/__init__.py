"""The client of Coterie, an always-writable key-value store.

    with coterie.Client("127.0.0.1:8098") as client:
        bucket = client.bucket("default")
        bucket.put("greeting", "hello")
        print(bucket.get("greeting").text)

AsyncClient has the same calls for asyncio.
"""

from .blocking import Bucket, Client, Lock
from .bucket import AsyncBucket
from .client import AsyncClient
from .errors import (AccessDenied, BadSession, ConditionFailed, CoterieWarning, Error,
                     InvalidArgument, LockLost, PartlyDeleted, RateLimited, TooManySiblings,
                     Unavailable, UnknownOutcome, WrongType)
from .feed import ChangePage, Complete, Event, Gap, KeyDeleted, RecordChanged
from .lock import AsyncLock
from .queries import NULL, Index, Null, Page
from .records import DELETE, Changed, Deletion, Record, Resolver, Value, Written, keep_newest
from .requests import Operation, Request
from .rewriting import Rewritten
from .sessions import Session
from .transactions import Applied, Found, Step

__version__ = "0.5.0"

__all__ = [
    "AccessDenied", "Applied", "AsyncBucket", "AsyncClient", "AsyncLock", "BadSession", "Bucket",
    "ChangePage", "Changed", "Client", "Complete", "ConditionFailed", "CoterieWarning", "DELETE",
    "Deletion", "Error", "Event", "Found", "Gap", "Index", "InvalidArgument", "KeyDeleted", "Lock",
    "LockLost", "NULL", "Null", "Operation", "Page", "PartlyDeleted", "RateLimited", "Record",
    "RecordChanged", "Request", "Resolver", "Rewritten", "Session", "Step", "TooManySiblings",
    "Unavailable", "UnknownOutcome", "Value", "Written", "WrongType", "keep_newest",
]
