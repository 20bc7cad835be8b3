"""Starts, watches and stops peers on this machine, for the scripts in this directory."""

import argparse
import contextlib
import json
import os
import pathlib
import re
import runpy
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from typing import Any, ClassVar, Self

from node_process import DOORS, NodeProcess

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
BUILD = os.path.join(ROOT, "build")
free_ports: Callable[[int], list[int]] = runpy.run_path(
    os.path.join(ROOT, "tests", "process", "ports.py"))["free_ports"]

NAMES = ("one", "two", "three", "four", "five", "six", "seven", "eight", "nine", "ten", "eleven",
         "twelve")
PATIENCE = 60  # seconds to wait for what must happen
BUCKETS = ("commit", "interval")


class Failed(Exception):
    pass


class Peer(NodeProcess):
    def __init__(self, directory: str, name: str, ports: dict[str, int], members: list[str],
                 shards: int, replicas: int = 3, extra: str = "", host: str = "127.0.0.1",
                 site: str = "") -> None:
        super().__init__(directory, name, ports, host)
        place = f'zone = "{name}"\n' + (f'site = "{site}"\n' if site else "")
        buckets = "\n".join(f'[[bucket]]\nname = "{bucket}"\ndurability = "{bucket}"\n'
                            for bucket in BUCKETS)
        cluster = 'name = "bench"\n'
        if members:  # without members, a peer waits to be joined
            cluster += (f"initial_members = {json.dumps(members)}\nreplicas = {replicas}\n"
                        f"{buckets}{extra}")
        # [doors] is the old name of [listen]. Nodes of every release accept it.
        self.write_config(node=f"shards = {shards}\n{place}", listen_section="doors",
                          cluster=cluster)

    def start(self, node: str, before: Sequence[str] = (),
              environment: dict[str, str] | None = None) -> None:
        """`before` are words that stand before the command, such as taskset and its options."""
        self.spawn([*before, node], environment or {})

    def log_end(self) -> str:
        return self.log_text()[-2000:]

    def is_ready(self) -> bool:
        if self.process.poll() is not None:
            raise Failed(f"{self.name} ended by itself; the end of its log:\n{self.log_end()}")
        return super().is_ready()

    def end(self) -> None:
        """Asks the peer to end, but does not wait. stop() waits for the end."""
        if self.is_running():
            self.process.send_signal(signal.SIGCONT)
            self.process.send_signal(signal.SIGTERM)

    def stop(self) -> None:
        if not self.is_running():
            return
        try:
            self.process.wait(timeout=20)
        except subprocess.TimeoutExpired:
            self.kill()


class Cluster:
    """A cluster of `count` peers that keep their data in a temporary directory. `extra` returns
    more settings for the peer with the given name."""

    running: ClassVar[set["Cluster"]] = set()

    def __init__(self, options: argparse.Namespace, before: Sequence[str] = (),
                 environment: Callable[[str], dict[str, str]] | None = None, count: int = 3,
                 extra: Callable[[str], str] = lambda name: "") -> None:
        self.extra = extra
        self.options = options
        self.count = count
        self.before = before
        self.environment = environment or (lambda name: {})
        self.directory = ""
        self.peers: list[Peer] = []

    def __enter__(self) -> Self:
        try:
            self.start()
        except BaseException:
            self.__exit__()
            raise
        Cluster.running.add(self)
        return self

    def start(self) -> None:
        self.directory = tempfile.mkdtemp(prefix="coterie-bench-", dir=self.options.directory)
        ports = free_ports(self.count * len(DOORS))
        doors = [dict(zip(DOORS, ports[len(DOORS) * i:])) for i in range(self.count)]
        members = [f"127.0.0.1:{each['gossip']}" for each in doors]
        for name, each in zip(NAMES, doors):
            self.peers.append(Peer(self.directory, name, each, members, self.options.shards,
                                   min(3, self.count), self.extra(name)))
            self.peers[-1].start(self.options.node, self.before, self.environment(name))
        self.wait_ready()

    def wait_ready(self) -> None:
        deadline = time.monotonic() + PATIENCE
        # Ask every peer, so that one that has ended is reported at once.
        while not all([peer.is_ready() for peer in self.peers]):
            if time.monotonic() > deadline:
                raise Failed(f"the peers were not ready within {PATIENCE} s; their logs:\n"
                             + "\n".join(peer.log_end() for peer in self.peers))
            time.sleep(0.1)

    def __exit__(self, *_: object) -> None:
        Cluster.running.discard(self)
        for peer in self.peers:
            peer.end()
        for peer in self.peers:
            peer.stop()
        if self.directory:
            shutil.rmtree(self.directory, ignore_errors=True)

    def add(self, name: str) -> Peer:
        """Starts one more peer, which waits to be joined."""
        doors = dict(zip(DOORS, free_ports(len(DOORS))))
        peer = Peer(self.directory, name, doors, [], self.options.shards)
        self.peers.append(peer)
        peer.start(self.options.node)
        return peer

    def seeds(self) -> str:
        return ",".join(f"127.0.0.1:{peer.ports['client']}" for peer in self.peers)

    def pids(self) -> str:
        return ",".join(str(peer.process.pid) for peer in self.peers)

    def threads(self, prefix: str = "") -> list[pathlib.Path]:
        """Returns the folders in /proc of the peers' threads whose names begin with `prefix`."""
        found = []
        for peer in self.peers:
            for thread in pathlib.Path(f"/proc/{peer.process.pid}/task").iterdir():
                with contextlib.suppress(OSError):  # the thread has ended
                    if (thread / "comm").read_text().startswith(prefix):
                        found.append(thread)
        return found

    def checkpoint_seconds(self) -> float:
        """Returns the CPU that the peers have used for checkpoints and merges."""
        threads = self.threads("checkpoint")
        if not threads:
            raise Failed("the peers have no checkpoint threads")
        return sum(int((each / "schedstat").read_text().split()[0]) for each in threads) / 1e9

    def drop_files(self) -> None:
        """Drops the files of the stopped peers from memory."""
        os.sync()
        for path in (path for peer in self.peers for path in pathlib.Path(peer.data).rglob("*")):
            if path.is_file():
                with path.open("rb") as file:
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def restart_cold(self) -> None:
        """Restarts the peers, and drops their files from memory in between."""
        for peer in self.peers:
            peer.end()
        for peer in self.peers:
            peer.stop()
        self.drop_files()
        for peer in self.peers:
            peer.start(self.options.node, self.before, self.environment(peer.name))
        self.wait_ready()

    def target(self, bucket: str = "commit") -> list[str]:
        """Returns the options with which coterie-bench measures a bucket of this cluster."""
        return ["--seed", self.seeds(), "--bucket", bucket, "--server-pids", self.pids()]


def call(arguments: list[str]) -> Any:
    """Runs coterie-bench and returns its JSON. Raises Failed if any operation failed."""
    done = subprocess.run(arguments, stdout=subprocess.PIPE, check=False)
    if done.returncode != 0:
        # The figures of each second would push the errors out of the message.
        text = re.sub(r'\{\s*"ended_s"[^{}]*\},?\s*', "", done.stdout.decode(errors="replace"))
        raise Failed(f"{' '.join(arguments)} ended with {done.returncode}\n{text[-1500:]}")
    return json.loads(done.stdout)


def add_path_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--directory", help="where the peers keep their data (the system's "
                        "temporary directory)")
    parser.add_argument("--json", metavar="FILE", help="write all results to this file")
    parser.add_argument("--node", default=os.path.join(BUILD, "coterie-node"))
    parser.add_argument("--bench", default=os.path.join(BUILD, "coterie-bench"))


def require_built(*paths: str, access: int = os.X_OK) -> None:
    for path in paths:
        if not os.access(path, access):
            raise Failed(f"{path} is not there; build it first: ninja -C build")


def write_json(path: str | None, results: dict[str, Any]) -> None:
    """Does nothing without a path."""
    if path:
        with open(path, "w", encoding="utf-8") as file:
            json.dump(results, file, indent=1)
            file.write("\n")


def run_main(name: str, main: Callable[[], None]) -> None:
    """Runs a script. A failure or Ctrl-C ends it with a message that begins with `name`."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the servers are stopped
    try:
        main()
    except Failed as failure:
        sys.exit(f"{name}: {failure}")
    except KeyboardInterrupt:
        sys.exit(f"{name}: interrupted")
