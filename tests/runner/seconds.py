"""Keeps the seconds of every compilation and test of a run."""

import dataclasses
import pathlib
import re
import time

TIMES = re.compile(r"^([\d.]+) ([\d.]+) ([\d.]+) (.*)$", re.M)
FILE = "build-check/seconds.tsv"
HEAD = "cpu_seconds\tseconds\twork\n"


@dataclasses.dataclass(frozen=True)
class Row:
    name: str  # "build: work"
    seconds: float
    cpu_seconds: float
    ended: float = dataclasses.field(default_factory=time.monotonic)


rows: list[Row] = []


def record(name: str, seconds: float, cpu_seconds: float) -> None:
    rows.append(Row(name, seconds, cpu_seconds))


def take_compilations(build_name: str, path: pathlib.Path) -> None:
    """Records the lines that with_headers has written to this file, and removes it."""
    if path.exists():
        for seconds, user, system, unit in TIMES.findall(path.read_text().replace(",", ".")):
            record(f"{build_name}: compile {unit}", float(seconds), float(user) + float(system))
        path.unlink()


def table(began: float) -> str:
    """Returns the minutes of each build. A compilation counts as a part of its ninja."""
    builds: dict[str, list[Row]] = {}
    for row in rows:
        build, _, work = row.name.partition(": ")
        if not work.startswith("compile "):
            builds.setdefault(build, []).append(row)
    lines = [f"{'minutes':14}{'CPU to build':>14}{'CPU to test':>14}{'ended after':>14}"]
    for build, own in builds.items():
        building = sum(row.cpu_seconds for row in own if row.name.endswith(" in all"))
        testing = sum(row.cpu_seconds for row in own) - building
        figures = (building, testing, max(row.ended for row in own) - began)
        lines.append(f"{build:14}" + "".join(f"{figure / 60:14.1f}" for figure in figures))
    return "\n".join(lines)


def save() -> None:
    """Writes the file, the most costly work first."""
    with open(FILE, "w", encoding="utf-8") as file:
        file.write(HEAD)
        for row in sorted(rows, key=lambda row: -row.cpu_seconds):
            file.write(f"{row.cpu_seconds:.1f}\t{row.seconds:.1f}\t{row.name}\n")
