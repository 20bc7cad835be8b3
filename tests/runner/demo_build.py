"""The build in build/, which ./demo makes and ./check continues.

Run as a program, it builds the demo's programs, and shows how long that will still take."""

from __future__ import annotations

import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import threading
import time

DIRECTORY = "build"
STEPS = pathlib.Path(DIRECTORY, "build.ninja")
PROGRAMS = ["coterie-node", "coterie", "cluster-admin"]
# It needs a third less time than g++ for this build.
COMPILER = "clang++-19"
WITH_HEADERS = pathlib.Path(__file__).resolve().with_name("with_headers")
WITH_JEMALLOC = pathlib.Path(__file__).with_name("with_jemalloc")
STEP = re.compile(r"\[\d+/\d+\] (?:Compiling C(?:\+\+)? object (\S+))?")
# The time of a unit follows the bytes of its sources. Its headers cost as much as this many more.
HEADER_BYTES = 80_000
LINE_PAUSE_S = 30  # if the output is no terminal


def has_jemalloc() -> bool:
    return subprocess.run(["pkg-config", "--exists", "jemalloc"]).returncode == 0


def can_precompile() -> bool:
    """Returns True if with_headers has all that it needs, and the user has set no flags. Some
    flags would not reach the precompiled header, and the compiler would then refuse it."""
    if os.environ.get("CXXFLAGS") or os.environ.get("CPPFLAGS") or not shutil.which("flock"):
        return False
    return has_jemalloc() and os.path.exists("/usr/include/nlohmann/json.hpp")


def prepare() -> str | None:
    """Configures the build, unless the user or an earlier run has. Returns None, or Meson's output
    if it failed."""
    if STEPS.exists():
        return None
    shutil.rmtree(STEPS.with_name("meson-private"), ignore_errors=True)  # of a broken attempt
    env = dict(os.environ)
    command = ["setup", DIRECTORY, "-Doptimization=2", "-Ddebug=false", "-Dquick=true"]
    if not env.get("CXX") and shutil.which(COMPILER):
        env["CXX"] = COMPILER
        if can_precompile():
            env["CXX"] = shlex.join([str(WITH_HEADERS), COMPILER])
            # With these options everywhere, the units need only two precompiled headers.
            env["CXXFLAGS"] = "-fPIC -pthread"
    elif not env.get("CXX") and not env.get("CXXFLAGS"):
        # g++ is faster if it collects its garbage less often.
        command.append("-Dcpp_args=--param=ggc-min-heapsize=786432")
    done = subprocess.run(["meson", *command], env=env, text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT)
    return done.stdout if done.returncode else None


def ninja() -> list[str]:
    """Returns the command that builds. The caller adds options and targets."""
    return [*([str(WITH_JEMALLOC)] if has_jemalloc() else []), "ninja", "-C", DIRECTORY]


def cost_of(entry: dict[str, str]) -> float:
    """Returns a number that is proportional to the time of an entry of compile_commands.json."""
    unit = pathlib.Path(entry["directory"], entry["file"])
    text = unit.read_text(errors="replace") if unit.exists() else ""
    sources = [pathlib.Path(name) for name in re.findall(r"^#include<(/.*)>$", text, re.M)]
    sizes = [source.stat().st_size for source in sources if source.exists()]
    return HEADER_BYTES + len(text) + sum(sizes)


def due_units(command: list[str], env: dict[str, str]) -> dict[str, float]:
    """Returns the costs of the units that `command` will compile, in the order of their start."""
    plan = subprocess.run([*command, "-n"], env=env, text=True, capture_output=True).stdout
    due = set(STEP.findall(plan))
    if not any(due):
        return {}
    entries = json.loads(pathlib.Path(DIRECTORY, "compile_commands.json").read_text())
    return {entry["output"]: cost_of(entry) for entry in entries if entry["output"] in due}


class Forecast:
    """Estimates the rest of a build from the speed of the units that have ended."""

    def __init__(self, costs: dict[str, float], jobs: int) -> None:
        self.open = dict(costs)
        self.total = sum(costs.values())
        self.jobs = jobs
        self.end_s: float | None = None

    def note_end(self, unit: str, now_s: float) -> None:
        if self.open.pop(unit, None) is None:
            return
        ended = self.total - sum(self.open.values())
        # The next open units are being compiled now. Assume that they are half done.
        begun = sum(list(self.open.values())[:self.jobs - 1]) / 2
        if ended > self.total / 25:  # the first few units say too little about the speed
            self.end_s = now_s * self.total / (ended + begun)

    def text(self, now_s: float) -> str:
        if self.end_s is None:
            return "demo: building; the first time, this takes minutes"
        minutes = round((self.end_s - now_s) / 60)
        left = f"{minutes} minutes are" if minutes > 1 else "a minute is"
        return f"demo: building; about {left} left"


def build_programs() -> bool:
    """Builds, and prints the forecast and the compiler's messages. Returns True on success."""
    jobs = len(os.sched_getaffinity(0))
    env = os.environ | {"NINJA_STATUS": "[%f/%t] "}
    # After a change of the build files, only new steps tell which units are due.
    subprocess.run([*ninja(), "build.ninja"], capture_output=True)
    command = [*ninja(), f"-j{jobs}", *PROGRAMS]
    forecast = Forecast(due_units(command, env), jobs)
    erase = "\r\033[K" if sys.stdout.isatty() else ""
    began, has_ended = time.monotonic(), threading.Event()

    def show() -> None:
        while not has_ended.wait(1 if erase else LINE_PAUSE_S):
            print(erase + forecast.text(time.monotonic() - began), end="" if erase else "\n",
                  flush=True)

    print("demo: building", end="" if erase else "\n", flush=True)
    display = threading.Thread(target=show, daemon=True)
    display.start()
    with subprocess.Popen(command, env=env, text=True, errors="replace", stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT) as process:
        for line in process.stdout or ():
            if step := STEP.match(line):
                forecast.note_end(step[1], time.monotonic() - began)
            elif not line.startswith(("ninja: Entering", "ninja: no work")):
                print(erase + line, end="", flush=True)
    has_ended.set()
    display.join()
    print(erase, end="", flush=True)
    return process.returncode == 0


def main() -> str | None:
    if (problem := prepare()) is not None:
        return (f"{problem}\ndemo: the build cannot be prepared; the lines above say why. "
                "To choose the compiler, run for example: CXX=g++ ./demo")
    if STEPS.exists() and " -Werror " in STEPS.read_text():  # a warning must not stop the demo
        subprocess.run(["meson", "configure", DIRECTORY, "-Dwerror=false"], capture_output=True)
    return None if build_programs() else "demo: the build failed"


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
