"""A cluster for the tests of the autopilot, and a load of Redis clients."""

import json
import pathlib
import shutil
import threading

import redis

from cluster import ADMIN, PATIENCE, run, wait_until
from redis_cluster import RedisCluster

WRITES_MOST = 100_000


class PilotedCluster(RedisCluster):
    """All nodes are in one zone. Each has the name of its peer."""

    def __init__(self, peers=3, **options):
        super().__init__(peers, partitions=16, **options)

    def configure(self, peer, zone, cluster):
        super().configure(peer, "default", cluster)
        self.set_in_node(peer, f'name = "{peer.name}"')

    def set_in_node(self, peer, line):
        file = pathlib.Path(peer.config)
        file.write_text(file.read_text().replace("[node]\n", f"[node]\n{line}\n"))

    def arrive(self, name=None, spare=False, cluster=""):
        """Starts an empty node that has the first peer as its seed."""
        peer, = self.make_peers(1, len(self.peers))
        peer.name = name or peer.name
        self.configure(peer, "", f'seeds = ["{self.peers[0].address("gossip")}"]\n{cluster}')
        if spare:
            self.set_in_node(peer, "spare = true")
        self.peers.append(peer)
        peer.start()
        return peer

    def try_admin(self, *words, at=0):
        return run([ADMIN, *words, "--node", self.peers[at].address("admin")])

    def admin(self, *words, at=0):
        code, out, errors = self.try_admin(*words, at=at)
        if code != 0:
            raise AssertionError(f"cluster-admin {words} ended with {code}: {out}{errors}")
        return out

    def set_policy(self, *options, patience="1s"):
        """Also waits until all members have the policy."""
        self.wait_well()
        self.admin("autopilot", "set", "--patience", patience, *options)
        wanted = self.pilot()["policy"]
        for peer in filter(lambda each: each.is_ready(), self.peers):
            wait_until(lambda: (peer.get("/v1/autopilot") or {}).get("policy") == wanted, "policy")

    def pilot(self):
        return json.loads(self.admin("autopilot", "--json"))

    def actions(self):
        return [action["kind"] for action in self.pilot()["actions"]]

    def wait_for_hold(self, code):
        wait_until(lambda: code in [hold["code"] for hold in self.pilot()["holds"]], code)

    def members(self):
        """Returns the members' ids by their gossip addresses, or None while partitions move."""
        status = self.peers[0].get("/v1/status")
        transfers = self.peers[0].get("/v1/transfers")
        if not status or not transfers or transfers["changes"]:
            return None
        return {node["addresses"]["gossip"]: node["id"]
                for node in status["nodes"] if node["member"]}

    def wait_for_members(self, peers):
        wanted = {peer.address("gossip") for peer in peers}
        wait_until(lambda: set(self.members() or ()) == wanted, f"{len(peers)} certain members")
        self.wait_well()

    def wait_well(self):
        wait_until(lambda: self.try_admin("status")[0] == 0, "all is well")


def verdict(peer):
    return (peer.get("/v1/status") or {"verdict": {"text": ""}})["verdict"]["text"]


def wait_for_verdict(peer, words):
    wait_until(lambda: words in verdict(peer), f"{words!r} in the status of {peer.name}")


def wipe(peer):
    shutil.rmtree(peer.data)


def redis_at(peer, database=0):
    return redis.Redis(port=peer.ports["redis"], db=database, socket_timeout=PATIENCE)


class RedisWriter(threading.Thread):
    """Writes new keys through one node, reads each back, and keeps all errors."""

    def __init__(self, peer):
        super().__init__(daemon=True)
        self.client, self.written, self.errors = redis_at(peer), [], []
        self.ended = threading.Event()
        self.start()

    def run(self):
        for number in range(WRITES_MOST):
            if self.ended.wait(0.02):
                break
            try:
                self.client.set(f"key{number}", number)
                self.written.append(number)
                if self.client.get(f"key{number}") != b"%d" % number:
                    self.errors.append(f"key{number} is wrong")
            except redis.RedisError as error:
                self.errors.append(repr(error))
        self.client.close()

    def stop(self):
        self.ended.set()
        self.join()

    def missing_at(self, peer):
        with redis_at(peer) as client:
            return [n for n in self.written if client.get(f"key{n}") != b"%d" % n]
