"""A local cluster for the tests of the Python package, and both kinds of clients for it."""

import asyncio
import contextlib
import inspect
import json
import pathlib
import shutil
import sys
import tempfile
import threading

SOURCE = pathlib.Path(__file__).resolve().parents[2]
sys.path[1:1] = [str(SOURCE / "client/python"), str(SOURCE / "tests/process")]
import coterie  # noqa: E402
from cluster import ADMIN, run  # noqa: E402


class LocalNodes:
    """Use it in a `with` statement. Nodes are numbered from 1."""

    def __init__(self, shape="--nodes 3", buckets=()):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="coterie-python-"))
        self.options = []  # for each run of cluster-admin
        self.shape, self.buckets = shape, buckets

    def __enter__(self):
        with contextlib.ExitStack() as on_failure:
            on_failure.push(self.__exit__)
            self.local("start --free-ports " + self.shape)
            for bucket in self.buckets:
                self.admin("bucket create " + bucket)
            on_failure.pop_all()
        return self

    def __exit__(self, *_):
        self.local("delete")
        shutil.rmtree(self.directory, ignore_errors=True)

    def command(self, *words):
        code, out, errors = run([ADMIN, *words, "--json"])
        if code != 0:
            raise AssertionError(f"cluster-admin {words} ended with {code}: {out}{errors}")
        # A command that waits may print several documents.
        return json.JSONDecoder().raw_decode(out.lstrip())[0]

    def local(self, words):
        self.nodes = self.command("local", *words.split(), *self.options,
                                  "--directory", self.directory / "nodes")["nodes"]

    def admin(self, words):
        return self.command(*words.split(), *self.options, "--node", self.address(1, "admin"))

    def address(self, number, port="http"):
        return self.nodes[number - 1]["addresses"][port]


LOOP = asyncio.new_event_loop()
threading.Thread(target=LOOP.run_forever, daemon=True).start()


def on_loop(step):
    async def wait():
        return await step
    return asyncio.run_coroutine_threadsafe(wait(), LOOP).result()


def awaited(thing):
    """Gives an object of the asyncio classes the looks of its blocking twin."""
    if isinstance(thing, (coterie.AsyncClient, coterie.AsyncBucket, coterie.AsyncLock)):
        return Awaited(thing)
    if inspect.isasyncgen(thing):
        return items_of(thing)
    if inspect.ismethod(thing):
        return lambda *args, **options: awaited(thing(*args, **options))
    return awaited(on_loop(thing)) if inspect.iscoroutine(thing) else thing


def items_of(source):
    try:
        while True:
            yield on_loop(anext(source))
    except StopAsyncIteration:
        return
    finally:
        on_loop(source.aclose())


class Awaited:
    def __init__(self, inner):
        self.inner = inner

    def __getattr__(self, name):
        return awaited(getattr(self.inner, name))

    def __enter__(self):
        return awaited(self.inner.__aenter__())

    def __exit__(self, *error):
        return awaited(self.inner.__aexit__(*error))


def async_client(*seeds, **options):
    return Awaited(coterie.AsyncClient(*seeds, **options))
