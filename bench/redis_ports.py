"""Parts of the scripts that measure ports of the Redis protocol."""

import argparse
import contextlib
import csv
import dataclasses
import os
import subprocess
from collections.abc import Callable, Iterator, Sequence

from peers import NAMES, Cluster, Failed, free_ports
from side_by_side import CLIENTS, Figures, Server, wait_until

# With these options, redis-server syncs every write before it answers.
ALWAYS = ("--appendonly", "yes", "--appendfsync", "always", "--auto-aof-rewrite-percentage", "0")


@dataclasses.dataclass
class Door:
    """A port that speaks the Redis protocol, and all processes that work for it."""
    port: int
    pids: list[int]

    def ask(self, *words: str) -> str:
        return subprocess.run(["redis-cli", "-p", str(self.port), *words], capture_output=True,
                              text=True, check=False).stdout.strip()

    def cpu_seconds(self) -> float:
        ticks = 0
        for pid in self.pids:
            with open(f"/proc/{pid}/stat", encoding="utf-8") as stat:
                user, system = stat.read().rsplit(")", 1)[1].split()[11:13]
            ticks += int(user) + int(system)
        return ticks / os.sysconf("SC_CLK_TCK")

    def target(self, protocol: str = "redis") -> list[str]:
        return ["--protocol", protocol, "--seed", f"127.0.0.1:{self.port}",
                "--server-pids", ",".join(map(str, self.pids))]


@contextlib.contextmanager
def redis_cluster(options: argparse.Namespace, settings: str) -> Iterator[tuple[Cluster, Door]]:
    """Yields three peers and the Redis port of the first. `settings` has {} for a peer's port."""
    ports = dict(zip(NAMES, free_ports(3)))
    with Cluster(options, extra=lambda name: settings.format(ports[name])) as cluster:
        yield cluster, Door(ports[NAMES[0]], [peer.process.pid for peer in cluster.peers])


def start_redis(stack: contextlib.ExitStack, parent: str, *words: str,
                program: str = "redis-server") -> Door:
    port = free_ports(1)[0]
    directory = os.path.join(parent, f"redis{port}")
    os.mkdir(directory)
    server = Server(stack, [program, "--bind", "127.0.0.1", "--port", str(port), "--dir",
                            directory, "--save", "", *words], directory + ".log")
    door = Door(port, [server.process.pid])
    wait_until(lambda: door.ask("PING") == "PONG", f"{program} answers")
    return door


def start_replicated_redis(stack: contextlib.ExitStack, directory: str,
                           program: str = "redis-server") -> Door:
    primary = start_redis(stack, directory, *ALWAYS, "--repl-diskless-sync-delay", "0",
                          program=program)
    for _ in range(2):
        primary.pids += start_redis(stack, directory, *ALWAYS, "--replicaof", "127.0.0.1",
                                    str(primary.port), program=program).pids
    wait_until(lambda: primary.ask("INFO", "replication").count("state=online") == 2,
               "the replicas")
    return primary


def benchmark(door: Door, words: Sequence[str], requests: int, pipeline: int = 1,
              clients: int = CLIENTS) -> Figures:
    """Runs redis-benchmark."""
    before = door.cpu_seconds()
    done = subprocess.run(["redis-benchmark", "-p", str(door.port), "--csv", "-c", str(clients),
                           "-n", str(requests), "-P", str(pipeline), *words],
                          capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise Failed(f"{' '.join(done.args)}: {done.stderr}")
    result = next(csv.DictReader(done.stdout.splitlines()))
    return Figures(float(result["rps"]), float(result["p50_latency_ms"]),
                   float(result["p99_latency_ms"]), (door.cpu_seconds() - before) / requests * 1e6)


def timed(run: Callable[[int], Figures], at_once: int, seconds: float) -> Figures:
    """redis-benchmark takes a number of requests and no time. A short run finds the number."""
    rate = run(20 * at_once).rate
    return run(max(20, int(rate * seconds / at_once)) * at_once)
