"""The client for asyncio, and the options of both clients."""

from __future__ import annotations

import base64
import math
import os
import ssl
from collections.abc import Callable
from typing import Literal

import httpx

from . import sessions
from ._encoding import Seconds, stated, to_seconds
from ._io import AsyncIo, Io
from ._nodes import Nodes
from ._session import Call, Session
from .bucket import AsyncBucket, Quorum
from .errors import invalid

USUAL_PORT = 8098
Path = str | os.PathLike[str]


class ClientBase:
    """The options and the state of a client."""

    _make_io: Callable[[ssl.SSLContext], Io]

    def __init__(self, *seeds: str, timeout: Seconds = 10.0, site: str | None = None,
                 may_leave_site: bool = False, discover: bool = True, user: str | None = None,
                 password: str | None = None, tls_authority: Path | None = None,
                 tls_certificate: Path | None = None, tls_key: Path | None = None) -> None:
        """Each seed is the HTTP port of a node, as "host:port" or as a URL. One must answer.

        `timeout` limits a call with all its attempts. The client uses the nodes of `site`, by
        default those of the seed's site, and others only with `may_leave_site`. Without `discover`
        it uses just the seeds. `tls_authority` turns TLS on, and is the only trusted authority."""
        if (user is None) != (password is None):
            raise invalid("pass both `user` and `password`, or neither")
        if not discover and (site is not None or may_leave_site):
            raise invalid("without `discover`, the seeds decide about the site")
        if tls_authority == "":  # ssl would trust the system's authorities
            raise invalid("`tls_authority` is empty; pass the path of a certificate, or None")
        if tls_key is not None and tls_certificate is None:
            raise invalid("`tls_key` needs `tls_certificate`")
        if not all(isinstance(seed, str) for seed in seeds):
            raise TypeError('pass each seed as a str of its own: Client("a:8098", "b:8098")')
        has_tls = tls_authority is not None or tls_certificate is not None or \
            any(seed.lower().startswith("https://") for seed in seeds)
        urls = [_url_of(seed, has_tls) for seed in seeds or ["127.0.0.1"]]
        tls = ssl.create_default_context(cafile=tls_authority and os.fspath(tls_authority)) \
            if has_tls else ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        if tls_certificate is not None:
            tls.load_cert_chain(tls_certificate, tls_key)
        headers = {"User-Agent": "coterie-python"}
        if user is not None:
            account = base64.b64encode(f"{user}:{password}".encode()).decode()
            headers["Authorization"] = "Basic " + account
        self._timeout = _checked_timeout(timeout)
        self._session = Session(type(self)._make_io(tls),
                                Nodes(urls, site, may_leave_site, discover), headers)


class AsyncClient(ClientBase):
    """A client of a cluster. It connects at its first call in each event loop."""

    _make_io = AsyncIo

    async def __aenter__(self) -> AsyncClient:
        return self

    async def __aexit__(self, *error: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Closes the connections. Later calls fail with the code "closed"."""
        await self._session.close()

    def bucket(self, name: str = "default", *, r: Quorum | None = None, w: Quorum | None = None,
               sloppy: bool | None = None, durability: Literal["commit", "interval"] | None = None,
               timeout: Seconds | None = None,
               session: sessions.Session | None = None) -> AsyncBucket:
        """Returns a bucket whose calls have these options. None stands for the setting of the
        bucket or of the client. This sends no request."""
        if session is not None and not isinstance(session, sessions.Session):
            raise TypeError("`session` must be a Session; to continue one, pass Session(token)")
        return AsyncBucket(self._session, name,
                           self._timeout if timeout is None else _checked_timeout(timeout),
                           stated(r=r, sloppy=sloppy), stated(w=w, durability=durability), session)

    async def bucket_names(self) -> list[str]:
        """Returns the buckets in which the user may read something."""
        call = Call("GET", "/v1/buckets", is_repeatable=True)
        answer = await self._session.send(call, self._timeout)
        return [bucket["name"] for bucket in answer.json()["buckets"]]

    async def partitions(self) -> int:
        """Returns the number of partitions, for scans that share a bucket."""
        call = Call("GET", "/v1/nodes", is_repeatable=True)
        return int((await self._session.send(call, self._timeout)).json()["partitions"])


def _checked_timeout(timeout: Seconds) -> float:
    if not 0 < to_seconds(timeout) < math.inf:
        raise invalid(f"a timeout must be positive and finite, but it is {timeout}")
    return to_seconds(timeout)


def _url_of(seed: str, has_tls: bool) -> str:
    if "@" in seed:
        raise invalid("a seed must not contain an account; pass `user` and `password`")
    scheme = "https" if has_tls else "http"
    try:
        url = httpx.URL(seed if "://" in seed else f"{scheme}://{seed}")
    except httpx.InvalidURL as error:
        raise invalid(f"the seed {seed!r} is no address: {error}") from None
    if url.scheme != scheme:
        raise invalid(f"the seed {seed!r} must begin with {scheme}://, or have no scheme")
    if not url.host or url.raw_path != b"/" or not 0 <= (url.port or 0) < 1 << 16:
        raise invalid(f"the seed {seed!r} must have the form host:port")
    is_bare = "://" not in seed and ":" not in seed.rpartition("]")[2]
    return f"{scheme}://{url.netloc.decode()}" + (f":{USUAL_PORT}" if is_bare else "")
