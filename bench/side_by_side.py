"""Parts of the scripts that measure Coterie beside another system and print a Markdown table."""

import argparse
import contextlib
import dataclasses
import itertools
import os
import pathlib
import resource
import shutil
import statistics
import subprocess
import time
from collections.abc import Callable, Sequence
from typing import TypeVar

from peers import BUILD, PATIENCE, Cluster, Failed, call, run_main

Name = TypeVar("Name")
CLIENTS = 50


@dataclasses.dataclass
class Figures:
    rate: float  # operations a second
    median_ms: float
    p99_ms: float
    cpu_us: float  # what all servers together use for one operation
    kernel_us: float = 0  # the part of cpu_us that is spent in the kernel


class Server:
    """A process of another system. It is killed when `stack` is closed."""

    def __init__(self, stack: contextlib.ExitStack, command: list[str], log: str) -> None:
        self.command = command
        self.log = log
        self.start()
        stack.callback(self.kill)

    def start(self) -> None:
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=log)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()


def wait_until(condition: Callable[[], bool], what: str, patience: float = PATIENCE) -> None:
    deadline = time.monotonic() + patience
    while not condition():
        if time.monotonic() > deadline:
            raise Failed(f"not seen within {patience} s: {what}")
        time.sleep(0.1)


def disk_counter(directory: str, field: int) -> float:
    """Returns a field of the statistics of a directory's disk, or NaN if the disk has none."""
    device = os.stat(directory).st_dev
    counters = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
    if not counters.exists():
        return float("nan")
    return int(counters.read_text(encoding="ascii").split()[field])


def disk_reads(directory: str) -> float:
    return disk_counter(directory, 0)


def disk_written(directory: str) -> float:
    """Returns the bytes that the disk of a directory has written. Linux's count for a process is
    too high, because it counts whole pages of the file cache."""
    os.sync()
    return 512 * disk_counter(directory, 6)


def read_files() -> None:
    """Reads the tables and value files of all running clusters. Call this just before a
    measurement, because some machines drop idle pages from the file cache."""
    buffer = bytearray(1 << 20)
    patterns = ("*/shard-*/lmdb/*.mdb", "*/shard-*/values/*")
    for cluster, pattern in itertools.product(Cluster.running, patterns):
        for path in pathlib.Path(cluster.directory).glob(pattern):
            with contextlib.suppress(FileNotFoundError), open(path, "rb", buffering=0) as file:
                while file.readinto(buffer):
                    pass


def bench_command(options: argparse.Namespace, words: Sequence[str]) -> list[str]:
    """Returns a command of coterie-bench. An option in `words` replaces its default."""
    defaults = {"--records": options.records, "--connections": CLIENTS,
                "--warm-up": f"{options.duration / 5:.3f}s", "--duration": f"{options.duration}s"}
    return [options.bench, "--json", *words,
            *(f"{name}={value}" for name, value in defaults.items() if name not in words)]


def measure(options: argparse.Namespace, words: Sequence[str]) -> Figures:
    run = call(bench_command(options, words))["run"]
    if run["all"]["missing"] > 0:
        raise Failed(f"reads did not find their records: {' '.join(words)}")
    latency, servers = run["all"]["latency_us"], run["servers"]
    cpu_us = servers["cpu_seconds_per_million"]
    return Figures(run["operations_per_second"], latency["p50"] / 1000, latency["p99"] / 1000,
                   cpu_us, cpu_us * ratio(servers["system_seconds"], servers["cpu_seconds"]))


def in_rounds(rounds: int, cells: dict[Name, Callable[[], Figures]]) -> dict[Name, Figures]:
    """Measures all cells in turn, several times, so that a disturbance does not hit one system
    alone. Returns the median of each figure."""
    def take(cell: Callable[[], Figures]) -> tuple[float, ...]:
        read_files()
        return dataclasses.astuple(cell())

    taken = [{name: take(cell) for name, cell in cells.items()} for _ in range(rounds)]
    return {name: Figures(*(statistics.median(values)
                            for values in zip(*(each[name] for each in taken))))
            for name in cells}


def ratio(ours: float, theirs: float) -> float:
    return ours / theirs if theirs > 0 else float("nan")


def row(*cells: str | float) -> None:
    texts = [cell if isinstance(cell, str) else f"{cell:,.{0 if cell >= 100 else 2}f}"
             for cell in cells]
    print(f"| {' | '.join(texts)} |", flush=True)


def head(*titles: str) -> None:
    print()
    row(*titles)
    print("|---" + "|--:" * (len(titles) - 1) + "|")


def aim(text: str, figure: float, least: float = 0, most: float = float("inf")) -> None:
    row(text, figure, "yes" if least <= figure <= most else "no")


def common_options(description: str, duration: float) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=description,
                                     formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--build", default=BUILD, help="directory with Coterie's programs")
    parser.add_argument("--directory", help="where all servers keep their data, if not in the "
                        "system's temporary directory")
    parser.add_argument("--shards", type=count, default=1, help="shards of each peer")
    parser.add_argument("--records", type=count, default=10_000, help="keys for reads and writes")
    parser.add_argument("--duration", type=float, default=duration, help="seconds of a measurement")
    parser.add_argument("--rounds", type=count, default=3, help="measurements for a cell")
    return parser


def count(text: str) -> int:
    if int(text) < 1:
        raise argparse.ArgumentTypeError("must be at least 1")
    return int(text)


def run_script(parser: argparse.ArgumentParser, packages: dict[str, str],
               main: Callable[[argparse.Namespace], None], needs_only_node: bool = False) -> None:
    """`packages` names the Debian package of each program that the script needs."""
    options = parser.parse_args()
    options.node, options.bench, options.tool = ours = [
        os.path.join(options.build, name) for name in ("coterie-node", "coterie-bench", "coterie")]
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    remedies = {program: f"ninja -C {options.build}"
                for program in ([options.node] if needs_only_node else ours)}
    remedies |= {program: f"apt-get install {package}" for program, package in packages.items()}

    def run() -> None:
        for program, remedy in remedies.items():
            if not shutil.which(program):
                raise Failed(f"{program} is not there; run: {remedy}")
        print(f"{len(os.sched_getaffinity(0))} cores for all servers and clients; "
              f"load {os.getloadavg()[0]:.1f} at the start.", flush=True)
        main(options)

    run_main(parser.prog, run)
