"""Runs an open loop in the background, for scripts that do something to the peers meanwhile. In an
open loop, requests begin when they are due, and latency counts from then."""

import argparse
import json
import subprocess
import time
from collections.abc import Callable
from typing import Any

from peers import Cluster, Failed, call


def bench_command(options: argparse.Namespace, cluster: Cluster, *more: str) -> list[str]:
    return [options.bench, "--json", "--seed", cluster.seeds(),
            "--bucket", getattr(options, "bucket", "commit"),
            "--records", str(options.records), "--value-size", str(options.value_size),
            "--connections", str(options.connections), "--read-ratio", "0.5", "--warm-up", "2s",
            *more]


def closed_loop(options: argparse.Namespace, cluster: Cluster) -> Any:
    return call(bench_command(options, cluster, "--duration", f"{options.steady}s"))["run"]


def wait_until(condition: Callable[[], object], what: str, patience: float = 120) -> float:
    begun = time.monotonic()
    while not condition():
        if time.monotonic() - begun > patience:
            raise Failed(f"not seen within {patience} s: {what}")
        time.sleep(0.05)
    return time.monotonic() - begun


class Load:
    """An open loop that runs in the background."""

    def __init__(self, options: argparse.Namespace, cluster: Cluster, rate: float,
                 seconds: float) -> None:
        self.process = subprocess.Popen(
            bench_command(options, cluster, "--rate", str(rate), "--duration", f"{seconds}s"),
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        self.begun = time.monotonic() + 2  # when the warm-up ends

    def at(self, second: float) -> None:
        time.sleep(max(0.0, self.begun + second - time.monotonic()))

    def end(self) -> Any:
        out, _ = self.process.communicate(timeout=300)
        return json.loads(out)["run"]


def worst(run: dict[str, Any], begin: float, end: float) -> dict[str, float]:
    """Returns the failed and the answered operations in the seconds [begin, end) after the warm-up,
    and the p99 of the worst of these seconds."""
    seconds = [each for each in run["each_second"] if not each["warm_up"]]
    chosen = [each for each in seconds if begin < round(each["ended_s"] - 2) <= end]
    return {"failed": sum(each["failed"] for each in chosen),
            "answered": sum(each["answered"] for each in chosen),
            "worst_p99_ms": max((each["p99_us"] for each in chosen), default=0) / 1000}
