"""Keeps the seconds of every compilation and test of a run."""

import re

TIMES = re.compile(r"^([\d.]+) ([\d.]+) ([\d.]+) (.*)$", re.M)
FILE = "build-check/seconds.tsv"
rows = []


def record(name, seconds, cpu_seconds):
    rows.append((cpu_seconds, seconds, name))


def take_compilations(build_name, path):
    """Records the lines that with_headers has written to this file, and removes it."""
    if path.exists():
        for seconds, user, system, unit in TIMES.findall(path.read_text().replace(",", ".")):
            record(f"{build_name}: compile {unit}", float(seconds), float(user) + float(system))
        path.unlink()


def cpu_minutes():
    """Returns the CPU minutes of each build. A compilation counts as a part of its ninja."""
    minutes = {}
    for cpu_seconds, _, name in rows:
        build, _, work = name.partition(": ")
        if not work.startswith("compile "):
            minutes[build] = minutes.get(build, 0) + cpu_seconds / 60
    return minutes


def save():
    """Writes the file, the most costly work first."""
    with open(FILE, "w", encoding="utf-8") as file:
        file.write("cpu_seconds\tseconds\twork\n")
        for cpu_seconds, seconds, name in sorted(rows, reverse=True):
            file.write(f"{cpu_seconds:.1f}\t{seconds:.1f}\t{name}\n")
