"""The nodes of the training, and what an operator does with them."""

import dataclasses
import os
import random
import signal
import subprocess
import threading
import time
from subprocess import PIPE

import s3_load
from node_process import DOORS
from peers import Failed, Peer, free_ports

PATIENCE = 300  # seconds; an instrumented node on a busy machine is slow
PORTS = (*DOORS, "redis", "http", "s3")
CHECKPOINTS = "coterie_store_checkpoints_total"
LINEARIZABLE = 'kind = "linearizable"'
BUCKETS = {  # Peer adds "commit" and "interval", which keep siblings.
    "lww": 'resolver = "lww"', "merging": 'resolver = "merge"', "linearizable": LINEARIZABLE,
    "zstd": 'compression = "zstd"', "orders": 'compression = "lz4"\nfeed_s = 3600',
    "redis-tags": LINEARIZABLE, "redis-atomic": LINEARIZABLE, "redis-lww": 'resolver = "lww"',
    "redis-merging": 'resolver = "merge"',
}
SETTINGS = {
    "cluster.partitions": "128",
    "redis.databases": "redis-tags,redis-atomic,redis-lww,redis-merging",
    "redis.atomic": "redis-atomic",
    # Clients need not log in, but the nodes check the signatures of S3 requests.
    "accounts.mode": "optional",
    "first_start.access_key": s3_load.KEY_ID, "first_start.secret_key": s3_load.SECRET,
    "first_start.s3_buckets": s3_load.BUCKET,
}


def expect(found: object, wanted: object, what: object) -> None:
    if found != wanted:
        raise Failed(f"{what!s:.200}: expected {wanted!r:.200}, but got {found!r:.500}")


class Cluster:
    def __init__(self, node: str, tools: str, directory: str) -> None:
        self.node, self.tools, self.directory = node, tools, directory
        self.peers: list[Peer] = []
        self.checkpoints: list[float | None] = []  # of each peer, when the round began
        self.lock = threading.Lock()  # guards the next two members
        self.started_tools: list[subprocess.Popen[str]] = []
        self.is_killed = False

    def run(self, tool: str, *words: str, text: str = "") -> str:
        """Gives `text` to a tool as its input, and returns its output."""
        with self.lock:
            expect(self.is_killed, False, "the training has ended")
            process = subprocess.Popen([os.path.join(self.tools, tool), *words], text=True,
                                       stdin=PIPE, stdout=PIPE, stderr=PIPE, cwd=self.directory)
            self.started_tools.append(process)
        out, errors = process.communicate(text, PATIENCE)
        if process.returncode != 0:
            raise Failed(f"{tool} {' '.join(words)}: {out[-1000:]}{errors[-1000:]}")
        return out

    def admin(self, *words: str) -> str:
        return self.run("cluster-admin", *words, "--node", self.peers[0].address("admin"))

    def add(self, ports: dict[str, int], members: list[str]) -> None:
        buckets = "".join(f'[[bucket]]\nname = "{name}"\n{lines}\n'
                          for name, lines in BUCKETS.items())
        peer = Peer(self.directory, f"node{len(self.peers) + 1}", ports, members, 2, extra=buckets)
        peer.answer_seconds = PATIENCE
        settings = SETTINGS | {f"{port}.listen": peer.address(port) for port in PORTS[len(DOORS):]}
        # Only the first node encrypts what it sends, so the profile has both kinds of traffic.
        files = os.path.join(self.directory, "certificates")
        settings |= {"tls.mode": "accept" if self.peers else "send",
                     "tls.authority": f"{files}/authority.crt",
                     "tls.certificate": f"{files}/node-all.crt", "tls.key": f"{files}/node-all.key"}
        peer.start(self.node, environment={"COTERIE__" + name.upper().replace(".", "__"): value
                                           for name, value in settings.items()})
        self.peers.append(peer)

    def wait_for(self, path: str) -> None:
        """Waits until the admin port of each node answers at this path."""
        deadline = time.monotonic() + PATIENCE
        for peer in self.peers:
            while peer.get_text(path) is None:
                if not peer.is_running() or time.monotonic() > deadline:
                    raise Failed(f"{peer.name} does not answer at {path}")
                time.sleep(0.1)

    def start(self) -> None:
        self.run("cluster-admin", "certificates", "init", "--cluster", "bench")
        self.run("cluster-admin", "certificates", "issue", "all", "--host", "127.0.0.1")
        nodes = [dict(zip(PORTS, free_ports(len(PORTS)))) for _ in range(3)]
        for ports in nodes:
            self.add(ports, [f"127.0.0.1:{each['gossip']}" for each in nodes])
        self.wait_for("/readyz")
        self.admin("index", "create", "orders", "by_customer", "--field", "customer",
                   "--field", "total", "--wait")

    def inspect(self) -> None:
        for peer in self.peers:
            expect(len((peer.get("/v1/status") or {}).get("nodes", [])), len(self.peers), "status")
            expect(bool(peer.metric("coterie_requests_total")), True, f"{peer.name} has served")

    def begin_round(self) -> None:
        self.checkpoints = [peer.metric(CHECKPOINTS) for peer in self.peers]

    def compact(self) -> None:
        """Makes each node write a checkpoint and merge its runs. Later reads reach the files."""
        self.admin("compact")
        for peer, count in zip(self.peers, self.checkpoints, strict=True):
            expect((peer.metric(CHECKPOINTS) or 0) > (count or 0), True,
                   f"{peer.name} has made a checkpoint in this round")

    def join(self) -> None:
        self.add(dict(zip(PORTS, free_ports(len(PORTS)))), [])
        self.wait_for("/livez")
        self.admin("join", self.peers[-1].address("gossip"), "--yes")
        self.admin("transfers", "--wait")
        self.wait_for("/readyz")
        self.admin("repair")

    def stop(self) -> None:
        """A node writes its profile only if it ends cleanly."""
        for peer in self.peers:
            peer.signal(signal.SIGTERM)
        for peer in self.peers:
            expect(peer.process.wait(PATIENCE), 0, f"the exit code of {peer.name}")

    def kill(self) -> None:
        with self.lock:
            self.is_killed = True
        for tool in self.started_tools:
            tool.kill()
        for peer in self.peers:
            peer.kill()

    def log_ends(self) -> str:
        return "".join(f"--- the log of {peer.name}\n{peer.log_end()}" for peer in self.peers)


@dataclasses.dataclass
class Round:
    """What one client needs in one round."""

    cluster: Cluster
    number: int
    client: int
    scale: float

    @property
    def peer(self) -> Peer:
        return self.cluster.peers[(self.number + self.client) % len(self.cluster.peers)]

    def count(self, at_full_scale: int) -> int:
        return max(2, round(at_full_scale * self.scale))

    def records(self, name: str, count: int, *, mean_bytes: int = 200,
                rounds_ago: int = 0) -> dict[str, str]:
        """Returns keys and values in a random order. Only the values change with the round."""
        if rounds_ago > self.number:
            return {}
        dice = random.Random(f"{name} {self.client} {self.number - rounds_ago}")
        return {f"{name}:{self.client}:{'x' * (index % 23)}{index}":
                dice.randbytes(1 + int(mean_bytes * dice.random() ** 2 * 1.5)).hex()
                for index in dice.sample(range(self.count(count)), self.count(count))}
