"""Decides which node gets a request. This module does no I/O, and takes the time as an argument."""

from __future__ import annotations

import itertools
import math
import random
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from .errors import invalid

#: The client asks for the list of nodes after this many seconds, or sooner if all have failed.
REFRESH_USUAL = 5.0
REFRESH_SOONEST = 0.5
#: The seconds until the client probes a node that has failed. They double with each failure.
PROBE_LEAST = 1.0
PROBE_MOST = 30.0
#: A client spreads its calls over this many nodes. With more, its connections would lie idle.
NODES_IN_USE = 4


@dataclass(frozen=True)
class _Node:
    url: str
    is_near: bool  # true if the node is in the client's site
    is_alive: bool  # as the cluster sees it
    may_be_old: bool = False  # true if the node may run a release that does not show its id


@dataclass
class _Failure:
    at: float
    pause: float
    probe_at: float


class Nodes:
    """The known nodes, and their failures. Several threads may use it: a race between them costs
    at most a needless probe or refresh."""

    def __init__(self, seeds: Sequence[str], site: str | None, may_leave_site: bool,
                 discovers: bool) -> None:
        self._seeds = list(seeds)
        self._site = site
        self._may_leave_site = may_leave_site
        self._discovers = discovers
        self._nodes = [] if discovers else [_Node(url, True, True) for url in seeds]
        # The id of the node that has last answered at each seed. The client keeps using the seed,
        # because the node's own address may be unreachable from here.
        self._seed_ids: dict[str, str] = {}
        self._member_ids: set[str] = set()
        self._confirmed: set[str] = set()  # the URLs that are known to lead to this cluster
        self._failures: dict[str, _Failure] = {}
        self._refreshed = -math.inf
        self._salt = random.getrandbits(32)  # gives each client its own order of the nodes
        self._turns = itertools.count(self._salt)

    def are_known(self) -> bool:
        return bool(self._nodes)

    def begin_refresh(self, now: float) -> str | None:
        """Returns the node to ask for the list of nodes, or None if the list is fresh."""
        if not self._discovers:
            return None
        have_all_failed = all(node.url in self._failures for node in self._nodes)
        pause = REFRESH_SOONEST if have_all_failed else REFRESH_USUAL
        if self._nodes and now < self._refreshed + pause:
            return None
        self._refreshed = now
        urls = [node.url for node in sorted(self._nodes, key=self._rank)] + self._seeds
        return min(urls, key=self._failed_at)

    def is_confirmed(self, url: str) -> bool:
        """Returns False if the URL may lead to another cluster. Behind a tunnel, for example, a
        node's address 127.0.0.1:8099 means the client's own machine."""
        return url in self._seeds or url in self._confirmed

    def is_member(self, node_id: object) -> bool:
        return isinstance(node_id, str) and node_id in self._member_ids

    def may_be_old(self, url: str) -> bool:
        return any(node.may_be_old for node in self._nodes if node.url == url)

    def confirm(self, asked: str, members: list[Any]) -> bool:
        """Returns True if the node that has sent this list belongs to the cluster of the seeds."""
        if asked not in self._seeds and self._member_ids.isdisjoint(one["id"] for one in members):
            return False
        self._confirmed.add(asked)
        return True

    def learn(self, asked: str, members: list[Any]) -> None:
        """Takes the list of nodes that the node at the URL `asked` has sent."""
        ids = {member["id"] for member in members}
        if ids.isdisjoint(self._member_ids):  # a seed may lead to a new cluster
            self._confirmed = set()
        self._member_ids = ids
        own = next((member for member in members if member["self"]), None)
        if own is not None and asked in self._seeds:
            self._seed_ids[asked] = own["id"]
        seed_of = {node_id: seed for seed, node_id in self._seed_ids.copy().items()}
        scheme = asked.partition("://")[0]
        sites = {member["site"] for member in members} - {""}
        if own is not None and not self._site:
            self._site = own["site"] or min(sites, default="")  # a witness has no site
        build = own and own.get("build")  # older releases send none
        nodes = []
        for member in members:
            url = seed_of.get(member["id"], member["address"] and f"{scheme}://{member['address']}")
            is_near = not sites or member["site"] == self._site
            if url and (is_near or self._may_leave_site):
                nodes.append(_Node(url, is_near, member["state"] == "alive",
                                   may_be_old=not build or member.get("build") != build))
        if self._site and sites and self._site not in sites and not self._nodes:
            raise invalid(f"the cluster has no site {self._site!r}; its sites are: "
                          + ", ".join(sorted(sites)))
        nodes.sort(key=lambda node: hash((self._salt, node.url)))
        self._nodes = nodes or self._nodes

    def choose(self) -> str:
        """Returns the URL for the next request. The best nodes take turns."""
        ranked = [(self._rank(node), node.url) for node in self._nodes]
        best = min(ranked)[0]
        urls = [url for rank, url in ranked if rank == best][:NODES_IN_USE]
        return urls[next(self._turns) % len(urls)]

    def begin_probe(self, now: float) -> str | None:
        """Returns a node that has failed and may be well again, or None."""
        for node in self._nodes:
            failure = self._failures.get(node.url)
            if failure and node.is_alive and failure.probe_at <= now:
                failure.probe_at = now + failure.pause
                return node.url
        return None

    def has_failed(self, url: str) -> bool:
        return url in self._failures

    def on_failure(self, url: str, now: float) -> None:
        self._confirmed.discard(url)
        earlier = self._failures.get(url)
        pause = min(PROBE_MOST, 2 * earlier.pause) if earlier else PROBE_LEAST
        self._failures[url] = _Failure(now, pause, now + pause)

    def on_success(self, url: str) -> None:
        self._failures.pop(url, None)

    def _failed_at(self, url: str) -> float:
        failure = self._failures.get(url)
        return failure.at if failure else -math.inf

    def _rank(self, node: _Node) -> tuple[float, bool, bool]:
        # The client's own failures count first: a node that is cut off calls all others dead.
        return self._failed_at(node.url), not node.is_alive, not node.is_near
