"""The recorded seconds of the tests, by which the runner schedules them. They decide no result.

Run as a program after ./check --full --again, it records the seconds of that run."""

import dataclasses
import pathlib

from . import seconds

FILE = pathlib.Path(__file__).with_name("costs.tsv")
KINDS = ("process ", "sim ", "unit ", "fuzz ")
LEAST_CPU_S = 5  # the order of shorter tests does not matter, unless they mostly wait
# Until tests of this many CPU seconds have ended, the machine counts as fast as the recorded one.
FIRST_GUESS_CPU_S = 30
# An estimate: a process test computes on this many cores, because its nodes run in parallel.
CORES_WHILE_BUSY = 2


@dataclasses.dataclass(frozen=True)
class Cost:
    cpu_seconds: float
    seconds: float

    def cores(self, slowness: float) -> float:
        """Returns how many cores the test keeps busy on a machine that needs `slowness` times the
        CPU. The test computes longer there, but its idle time stays the same."""
        busy = min(self.cpu_seconds / CORES_WHILE_BUSY, self.seconds)
        return slowness * self.cpu_seconds / max(self.seconds - busy + slowness * busy, 1)


UNKNOWN_PROCESS_TEST = Cost(20, 60)


def read(path: pathlib.Path) -> dict[str, Cost]:
    rows = (line.split("\t") for line in path.read_text(encoding="utf-8").splitlines()[1:])
    return {name: Cost(float(cpu_seconds), float(taken)) for cpu_seconds, taken, name in rows}


class Costs:
    def __init__(self, recorded: dict[str, Cost]) -> None:
        self.recorded = recorded

    def of(self, build: str, test: str) -> Cost:
        unknown = UNKNOWN_PROCESS_TEST if test.startswith("process ") else Cost(0, 0)
        return self.recorded.get(f"{build}: {test}", self.recorded.get(f"release: {test}", unknown))

    def slowness(self, rows: list[seconds.Row]) -> float:
        """Returns how many times the recorded CPU the process tests of this run have needed."""
        needed = recorded = 0.0
        for row in rows:
            # The stage compatible has no records, so use those of the stage release.
            name = row.name.replace("compatible: ", "release: ")
            if ": process " in name and (cost := self.recorded.get(name)):
                needed += row.cpu_seconds
                recorded += cost.cpu_seconds
        return (FIRST_GUESS_CPU_S + needed) / (FIRST_GUESS_CPU_S + recorded)


def record() -> None:
    """Tests that did not run keep their rows."""
    costs = read(FILE) | read(pathlib.Path(seconds.FILE))
    rows = [f"{cost.cpu_seconds:.0f}\t{cost.seconds:.0f}\t{name}\n"
            for name, cost in sorted(costs.items())
            if name.partition(": ")[2].startswith(KINDS) and
            (": process " in name or cost.cpu_seconds >= LEAST_CPU_S)]
    FILE.write_text(seconds.HEAD + "".join(rows), encoding="utf-8")


if __name__ == "__main__":
    record()
