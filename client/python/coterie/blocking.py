"""The blocking client. Its methods run those of the asyncio classes on blocking I/O (_io.py)."""

from __future__ import annotations

import functools
from collections.abc import AsyncGenerator, Callable, Coroutine, Generator
from typing import Any, Concatenate, ParamSpec, TypeVar

from ._io import BlockingIo, finish
from .bucket import AsyncBucket
from .client import AsyncClient, ClientBase
from .lock import AsyncLock
from .transactions import Step

P = ParamSpec("P")
T = TypeVar("T")
U = TypeVar("U")


def _adapted(method: Callable[Concatenate[Any, P], T],
             convert: Callable[[T], U]) -> Callable[Concatenate[Any, P], U]:
    """Returns a method that calls `method` on self._inner, and converts the result."""
    @functools.wraps(method)
    def adapted(self: Any, /, *args: P.args, **options: P.kwargs) -> U:
        return convert(method(self._inner, *args, **options))
    return adapted


def _call(method: Callable[Concatenate[Any, P], Coroutine[Any, Any, T]]
          ) -> Callable[Concatenate[Any, P], T]:
    def result(step: Coroutine[Any, Any, T]) -> T:
        return finish(step)
    return _adapted(method, result)


def _iterator(method: Callable[Concatenate[Any, P], AsyncGenerator[T, None]]
              ) -> Callable[Concatenate[Any, P], Generator[T, None, None]]:
    def items(source: AsyncGenerator[T, None]) -> Generator[T, None, None]:
        try:
            while True:
                yield finish(anext(source))
        except StopAsyncIteration:
            return
        finally:
            finish(source.aclose())
    return _adapted(method, items)


class Lock:
    """A lock, which Bucket.lock() makes. A thread renews it while it is held."""

    def __init__(self, inner: AsyncLock) -> None:
        self._inner = inner

    def __enter__(self) -> Lock:
        self.acquire()
        return self

    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        finish(self._inner.__aexit__(kind, error, trace))

    @property
    def is_held(self) -> bool:
        """True as long as it is certain that nobody else holds the lock."""
        return self._inner.is_held

    @property
    def token(self) -> int:
        """The fencing token. It is greater than the tokens of all earlier holders."""
        return self._inner.token

    def guard(self) -> Step:
        """Returns a step that fails a transaction if the lock has been released or taken."""
        return self._inner.guard()

    acquire = _call(AsyncLock.acquire)
    release = _call(AsyncLock.release)


class Bucket:
    """A bucket, with the options of its calls. Client.bucket() makes it."""

    def __init__(self, inner: AsyncBucket) -> None:
        self.name = inner.name
        self._inner = inner

    get = _call(AsyncBucket.get)
    put = _call(AsyncBucket.put)
    delete = _call(AsyncBucket.delete)
    update = _call(AsyncBucket.update)
    change = _call(AsyncBucket.change)
    increment = _call(AsyncBucket.increment)
    add_members = _call(AsyncBucket.add_members)
    remove_members = _call(AsyncBucket.remove_members)
    set_fields = _call(AsyncBucket.set_fields)
    increment_field = _call(AsyncBucket.increment_field)
    remove_fields = _call(AsyncBucket.remove_fields)
    expire = _call(AsyncBucket.expire)
    batch = _call(AsyncBucket.batch)
    transact = _call(AsyncBucket.transact)
    lock = _adapted(AsyncBucket.lock, Lock)
    range = _iterator(AsyncBucket.range)
    range_page = _call(AsyncBucket.range_page)
    sort_keys = _iterator(AsyncBucket.sort_keys)
    scan = _iterator(AsyncBucket.scan)
    scan_keys = _iterator(AsyncBucket.scan_keys)
    count = _call(AsyncBucket.count)
    delete_range = _call(AsyncBucket.delete_range)
    find = _iterator(AsyncBucket.find)
    find_page = _call(AsyncBucket.find_page)
    find_keys = _iterator(AsyncBucket.find_keys)
    find_count = _call(AsyncBucket.find_count)
    rewrite = _call(AsyncBucket.rewrite)
    rewrite_found = _call(AsyncBucket.rewrite_found)
    indexes = _call(AsyncBucket.indexes)
    changes = _iterator(AsyncBucket.changes)
    change_pages = _iterator(AsyncBucket.change_pages)


class Client(ClientBase):
    """A client of a cluster. It connects at its first call. Threads and forks may share it."""

    _make_io = BlockingIo

    @property
    def _inner(self) -> ClientBase:
        return self  # the methods of AsyncClient need only the state of their base class

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *error: object) -> None:
        self.close()

    close = _call(AsyncClient.close)
    bucket = _adapted(AsyncClient.bucket, Bucket)
    bucket_names = _call(AsyncClient.bucket_names)
    partitions = _call(AsyncClient.partitions)
