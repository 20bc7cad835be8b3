"""Runs programs under callgrind, and reads its files."""

import collections
import dataclasses
import os
import pathlib
import re
import subprocess
from collections.abc import Iterable, Sequence

from peers import PATIENCE, Failed

# Fixed sizes make the counts the same on every processor. The last level is a core's own cache.
CACHES = ("--cache-sim=yes", "--I1=32768,8,64", "--D1=32768,8,64", "--LL=1048576,16,64")
# The columns of the tables, and the events of callgrind that each of them adds up.
COLUMNS = {"instructions": ("Ir",), "system calls": ("sysCount",),
           "misses of 32 KiB": ("I1mr", "D1mr", "D1mw"),
           "misses of 1 MiB": ("ILmr", "DLmr", "DLmw")}


@dataclasses.dataclass(frozen=True)
class Function:
    file: str  # the name of its program or shared library
    symbol: str


Costs = dict[Function, collections.Counter[str]]  # by the names of COLUMNS


def command(directory: str, with_caches: bool) -> list[str]:
    """Returns the words that stand before a program. Counting begins with `instrumentation on`."""
    return ["valgrind", "--tool=callgrind", "--instr-atstart=no", "--collect-systime=yes",
            "--demangle=no", f"--callgrind-out-file={directory}/%p",
            f"--vgdb-prefix={directory}/vgdb", *(CACHES if with_caches else ())]


def tell(directory: str, pids: Iterable[int], *words: str) -> None:
    """Gives all processes a command of callgrind, such as `zero`."""
    calls = [subprocess.Popen(["vgdb", f"--vgdb-prefix={directory}/vgdb", f"--pid={pid}",
                               "--max-invoke-ms=0", *words],
                              stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
             for pid in pids]
    for call in calls:
        try:
            _, said = call.communicate(timeout=PATIENCE)
        except subprocess.TimeoutExpired:
            for each in calls:
                each.kill()
            raise Failed(f"vgdb {' '.join(words)} did not end within {PATIENCE} s") from None
        if call.returncode != 0:
            raise Failed(f"vgdb {' '.join(words)} failed: {said}")


def take(directory: str, pids: Sequence[int]) -> Costs:
    """Returns what the processes have executed since the last `zero`."""
    tell(directory, pids, "dump")
    costs: Costs = collections.defaultdict(collections.Counter)
    for pid in pids:
        (path,) = pathlib.Path(directory).glob(f"{pid}.*")
        with open(path, encoding="utf-8", errors="replace") as lines:
            add_costs(lines, costs)
        path.unlink()
    for function, own in costs.items():
        # Without valgrind, Linux answers these calls in the process itself.
        if re.search("clock_gettime|gettimeofday|^time$", function.symbol):
            own["system calls"] = 0
    return costs


def add_costs(lines: Iterable[str], costs: Costs) -> None:
    """Adds each function's own costs, without those of the functions that it calls."""
    names: dict[tuple[str, str], str] = {}
    current = {"ob": "", "fn": ""}
    columns: list[str | None] = []
    is_call = False
    for line in lines:
        if line.startswith("events:"):
            column_of = {event: name for name, events in COLUMNS.items() for event in events}
            columns = [column_of.get(event) for event in line.split()[1:]]
        elif found := re.match(r"(c?)(ob|fn)=\((\d+)\) ?([^'\n]*)", line):
            is_callee, kind, number, name = found.groups()
            name = names.setdefault((kind, number), os.path.basename(name))
            if not is_callee:
                current[kind] = name
        elif line[0] in "0123456789+-*" and not is_call:
            own = costs[Function(current["ob"], current["fn"])]
            for column, value in zip(columns, line.split()[1:]):
                if column:
                    own[column] += int(value)
        is_call = line.startswith("calls=")
