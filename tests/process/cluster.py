"""Peers as real processes on loopback, for the process tests.

A test is a unittest file NAME_test.py; it finds the programs through COTERIE_BUILD.
"""

import contextlib
import glob
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time

from ports import free_ports

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../bench"))
from node_process import DOORS, NodeProcess  # noqa: E402

BUILD = os.environ["COTERIE_BUILD"]
NODE = os.path.join(BUILD, "coterie-node")
COTERIE = os.path.join(BUILD, "coterie")
ADMIN = os.path.join(BUILD, "cluster-admin")
LOAD = os.path.join(BUILD, "tests/process/load")
POWER_LOSS = os.path.join(BUILD, "tests/process/libpower_loss.so")
WRONG_CLOCK = os.path.join(BUILD, "tests/process/libwrong_clock.so")
SLOWNESS = float(os.environ.get("COTERIE_TEST_SLOWNESS", "1"))  # above 1 under sanitizers
PATIENCE = round(60 * SLOWNESS)  # seconds, for what must happen


def wait_until(condition, what, patience=PATIENCE):
    """Looks less often as the wait gets longer, because many conditions start a program."""
    began = time.monotonic()
    while not condition():
        waited = time.monotonic() - began
        if waited > patience:
            raise AssertionError(f"not seen within {patience} s: {what}")
        time.sleep(min(max(0.05, waited / 10), 0.25))


def wait_frozen(pid):
    """After SIGSTOP, all threads run on until one of them gets a core and takes the signal."""
    def is_frozen():
        states = set()
        for path in glob.glob(f"/proc/{pid}/task/*/stat"):
            with contextlib.suppress(OSError), open(path, encoding="utf-8") as file:
                states.add(file.read().rpartition(") ")[2][:1])
        return "T" in states or states <= {"Z"}  # a process that has ended runs no more either

    wait_until(is_frozen, f"process {pid} stops")


class Peer(NodeProcess):
    """`before` is a command that runs the program, for example in a network namespace."""

    answer_seconds = 5 * SLOWNESS

    def __init__(self, directory, name, ports, host="127.0.0.1", before=()):
        super().__init__(directory, name, dict(zip(DOORS, ports)), host)
        self.before = list(before)
        self.program = NODE

    def start(self, preload=None, arguments=()):
        self.spawn([*self.before, self.program, *arguments],
                   {"LD_PRELOAD": preload} if preload else {})

    def signal(self, number):
        super().signal(number)
        if number == signal.SIGSTOP:
            wait_frozen(self.process.pid)

    def terminate(self):
        """Sends SIGTERM. Returns the exit code."""
        self.process.send_signal(signal.SIGTERM)
        return self.process.wait(timeout=PATIENCE)

    def wait_for_log(self, words):
        """Shards write to the log from their own threads, also just after the node is ready."""
        wait_until(lambda: words in self.log_text(), f"{words!r} in the log of {self.name}")


class Cluster:
    """Peers with their configurations below a temporary directory. Use it in a `with` statement."""

    listen_section = "listen"

    def __init__(self, peers=3, shards=1, extra="", partitions=64):
        self.directory = tempfile.mkdtemp(prefix="coterie-test-")
        self.shards = shards
        self.peers = self.make_peers(peers)
        members = ", ".join(f'"{peer.address("gossip")}"' for peer in self.peers)
        for index, peer in enumerate(self.peers):
            self.configure(peer, f"zone{index}",
                           f"initial_members = [{members}]\nreplicas = {min(3, peers)}\n"
                           f'partitions = {partitions}\n[[bucket]]\nname = "default"\n'
                           '[[bucket]]\nname = "relaxed"\ndurability = "interval"\n' + extra)

    def configure(self, peer, zone, cluster):
        """Writes the peer's configuration. `cluster` is the text after the cluster's name."""
        peer.write_config(node=f'shards = {self.shards}\nzone = "{zone}"\n',
                          listen_section=self.listen_section, cluster=f'name = "test"\n{cluster}')

    def make_peers(self, count, first=0):
        ports = free_ports(len(DOORS) * count)
        return [Peer(self.directory, f"peer{first + i}", ports[len(DOORS) * i:][:len(DOORS)])
                for i in range(count)]

    def add(self, zones):
        """Starts one peer in each of the zones. These peers wait to be joined."""
        added = self.make_peers(len(zones), len(self.peers))
        for peer, zone in zip(added, zones):
            self.configure(peer, zone, "")
            peer.start()
        self.peers += added
        return added

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        for peer in self.peers:
            if peer.is_running():
                peer.signal(signal.SIGCONT)
                peer.kill()
        if kind is not None:
            for peer in self.peers:
                if os.path.exists(peer.log):
                    print(f"--- the end of {peer.name}'s log\n" + peer.log_text()[-3000:])
        shutil.rmtree(self.directory)

    def start(self, preload=None):
        for peer in self.peers:
            peer.start(preload)
        self.wait_ready()

    def wait_ready(self):
        def ready():
            for peer in self.peers:
                if not peer.is_running():
                    raise AssertionError(f"{peer.name} ended by itself")
            return all(peer.is_ready() for peer in self.peers)

        wait_until(ready, "every peer ready")

    def states(self, seen_by=0):
        """Returns the liveness of all nodes as one peer sees it, in the order of the peers."""
        status = self.peers[seen_by].get("/v1/status") or {"nodes": []}
        by_gossip = {node["addresses"]["gossip"]: node["state"] for node in status["nodes"]}
        return [by_gossip.get(peer.address("gossip")) for peer in self.peers]

    def seeds(self):
        return [f"--seed={peer.address('client')}" for peer in self.peers if peer.is_running()]

    def path(self, name):
        return os.path.join(self.directory, name)


def run(command, timeout=10 * PATIENCE, **options):
    """Runs a command. Returns its exit code, standard output and standard error."""
    done = subprocess.run(command, text=True, capture_output=True, timeout=timeout,
                          check=False, stdin=subprocess.DEVNULL, **options)
    return done.returncode, done.stdout, done.stderr
