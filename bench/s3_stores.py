"""Starts three nodes of Coterie or of Garage, each with an S3 port and an empty bucket."""

import argparse
import contextlib
import dataclasses
import functools
import os
import pathlib
import subprocess
import tempfile
import time

from peers import NAMES, Cluster, Failed, free_ports
from redis_ports import Door
from s3_load import BUCKET, KEY_ID, MIB, REGION, SECRET, Request, drive
from side_by_side import Server, wait_until

COTERIE_SETTINGS = """\
[s3]
listen = "127.0.0.1:{s3}"
[first_start]
access_key = "{key}"
secret_key = "{secret}"
s3_buckets = ["{bucket}"]
"""
VERSIONING = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
GARAGE_SETTINGS = """\
metadata_dir = "{directory}/meta"
data_dir = "{directory}/data"
replication_factor = 3
metadata_fsync = true
data_fsync = true
rpc_bind_addr = "127.0.0.1:{rpc}"
rpc_public_addr = "127.0.0.1:{rpc}"
rpc_secret = "{secret}"
[s3_api]
api_bind_addr = "127.0.0.1:{s3}"
s3_region = "{region}"
"""
# Servers are idle if they use at most IDLE_CORES for IDLE_SECONDS.
IDLE_CORES, IDLE_SECONDS = 0.1, 0.2
SETTLE_SECONDS_MOST = 5


@dataclasses.dataclass
class Store:
    ports: list[int]
    pids: list[int]
    directory: str

    def cpu_seconds(self) -> float:
        return Door(0, self.pids).cpu_seconds()

    def own_memory_mib(self) -> float:
        """Returns the sum for all nodes, without the kernel's file cache."""
        total = 0
        for pid in self.pids:
            _, found, rest = pathlib.Path(f"/proc/{pid}/status").read_bytes().partition(b"RssAnon:")
            if not found:
                raise Failed(f"the server with the process id {pid} has ended")
            total += int(rest.split(maxsplit=1)[0])
        return total / 1024

    def disk_mib(self) -> float:
        blocks = 0
        for path in pathlib.Path(self.directory).rglob("*"):
            with contextlib.suppress(FileNotFoundError):
                blocks += path.stat().st_blocks
        return blocks * 512 / MIB

    def settle(self) -> None:
        """Waits for work that follows the answers, such as the third copy of a write."""
        for _ in range(round(SETTLE_SECONDS_MOST / IDLE_SECONDS)):
            before = self.cpu_seconds()
            time.sleep(IDLE_SECONDS)
            if self.cpu_seconds() - before <= IDLE_CORES * IDLE_SECONDS:
                return

    def await_bucket(self) -> None:
        def lists(port: int) -> bool:
            return drive([port], 1, [Request("GET", query="list-type=2")]).answered == 1
        for port in self.ports:
            wait_until(functools.partial(lists, port), f"the bucket at port {port}")


def start_coterie(stack: contextlib.ExitStack, options: argparse.Namespace) -> Store:
    ports = free_ports(3)
    settings = {name: COTERIE_SETTINGS.format(s3=port, key=KEY_ID, secret=SECRET, bucket=BUCKET)
                for name, port in zip(NAMES, ports)}
    cluster = stack.enter_context(Cluster(options, extra=settings.__getitem__))
    store = Store(ports, [peer.process.pid for peer in cluster.peers], cluster.directory)
    store.await_bucket()
    return store


def start_versioned(stack: contextlib.ExitStack, options: argparse.Namespace) -> Store:
    """Starts Coterie with a bucket that keeps versions."""
    store = start_coterie(stack, options)
    request = Request("PUT", query="versioning=", document=VERSIONING)
    wait_until(lambda: drive(store.ports, 1, [request]).answered == 1, "a bucket with versions")
    return store


def garage(config: str, *words: str) -> str:
    done = subprocess.run(["garage", "-c", config, *words], capture_output=True, text=True,
                          check=False)
    if done.returncode != 0:
        raise Failed(f"garage {' '.join(words[:2])}: {done.stderr[-500:]}")
    return done.stdout.strip()


def garage_answers(server: Server, config: str) -> bool:
    if server.process.poll() is not None:
        log = pathlib.Path(server.log).read_text(encoding="utf-8", errors="replace")
        raise Failed(f"Garage ended by itself; the end of its log:\n{log[-2000:]}")
    try:
        garage(config, "status")
    except Failed:
        return False
    return True


def start_garage(stack: contextlib.ExitStack, options: argparse.Namespace) -> Store:
    parent = stack.enter_context(tempfile.TemporaryDirectory(prefix="garage-bench-",
                                                             dir=options.directory))
    ports, secret = free_ports(3), os.urandom(32).hex()
    servers = {}
    for name, s3, rpc in zip(NAMES, ports, free_ports(3)):
        directory = os.path.join(parent, name)
        config = directory + ".toml"
        pathlib.Path(config).write_text(GARAGE_SETTINGS.format(
            directory=directory, rpc=rpc, s3=s3, secret=secret, region=REGION), encoding="utf-8")
        servers[config] = Server(stack, ["garage", "-c", config, "server"], directory + ".log")
    configs = list(servers)
    first = configs[0]
    for index, (config, server) in enumerate(servers.items()):
        wait_until(functools.partial(garage_answers, server, config), "Garage answers")
        node = garage(config, "node", "id", "--quiet")
        for earlier in configs[:index]:
            garage(earlier, "node", "connect", node)
        garage(first, "layout", "assign", "--zone", NAMES[index], "--capacity", "1TB",
               node.partition("@")[0])
    garage(first, "layout", "apply", "--version", "1")
    wait_until(lambda: all("layout version: 1" in garage(config, "layout", "show")
                           for config in configs), "the layout at every node of Garage")
    garage(first, "key", "import", "--yes", KEY_ID, SECRET)
    garage(first, "bucket", "create", BUCKET)
    garage(first, "bucket", "allow", "--read", "--write", "--key", KEY_ID, BUCKET)
    store = Store(ports, [server.process.pid for server in servers.values()], parent)
    store.await_bucket()
    return store
