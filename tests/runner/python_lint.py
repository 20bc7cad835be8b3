"""Runs flake8 on all Python files, and mypy on those that are not tests."""

import os
import subprocess
import sys

# These files have no type annotations.
WITHOUT_TYPES = {
    "bench/cold", "bench/footprint", "bench/join", "bench/one_away",
    "bench/overload", "bench/scaling", "bench/three_peers",
}


def is_python(name):
    """Tells a Python file by its ending, or by its first line if it has no ending."""
    if name.endswith(".py"):
        return True
    if "." in os.path.basename(name):
        return False
    with open(name, "rb") as file:
        first = file.readline(100)
    return first.startswith(b"#!") and b"python" in first


def flake8(names, tally):
    again = "flake8 FILE"
    report(tally, "house: flake8", [sys.executable, "-m", "flake8", *names], names, again)


def mypy(names, tally):
    typed = [name for name in names if not name.startswith("tests/") and name not in WITHOUT_TYPES]
    if not typed:
        return
    command = ["mypy", "--strict", "--scripts-are-modules", "--cache-dir=/dev/null"]
    report(tally, "house: mypy", [*command, *typed], typed, " ".join([*command, "FILE"]))


def report(tally, what, command, names, again):
    done = subprocess.run(command, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          check=False)
    if done.returncode == 0:
        tally.ok(what, f"{len(names)} files")
    else:
        tally.fail(what, "it finds faults", done.stdout, again)
