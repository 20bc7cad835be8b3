"""One Meson build directory: made, compiled, and asked for its tests."""

import dataclasses
import json
import os
import pathlib
import re
import shutil
import subprocess

from . import demo_build, seconds
from .counting import count, count_planted
from .programs import run_limited

SYMBOLIZER = "/usr/lib/llvm-19/bin/llvm-symbolizer"
WITH_HEADERS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "with_headers")


@dataclasses.dataclass(frozen=True)
class Test:
    name: str
    command: list
    env: dict
    workdir: str
    timeout: int
    suites: list
    depends: list
    build: "Build"

    @property
    def kind(self):
        """Returns the first word of the test's name: unit, sim, process or fuzz."""
        return self.name.split()[0]

    @property
    def needs_releases(self):
        """Returns True for a process test that starts nodes of earlier releases."""
        return self.kind == "process" and "from releases import" in \
            pathlib.Path(self.command[-1]).read_text(encoding="utf-8")

    @property
    def again(self):
        slowness = self.build.slowness
        scaled = f"COTERIE_TEST_SLOWNESS={slowness} " if slowness > 1 else ""
        return f"{scaled}meson test -C {self.build.directory} -t {3 * slowness} -v '{self.name}'"

    def count(self, output, exit_code):
        """Returns the counts of a finished run, and a short reason if it failed."""
        return count_planted(output) if "planted" in self.suites else count(output, exit_code)


class Build:
    def __init__(self, name, compiler, options, slowness=1, together=True):
        self.name = name
        self.directory = os.path.join("build-check", name)
        self.compiler = compiler
        self.options = options
        self.together = together  # several files compiled as one
        self.slowness = slowness  # tests multiply their deadlines by it

    def environment(self):
        """Returns the environment for this build, without the user's settings for other builds."""
        env = {key: value for key, value in os.environ.items()
               if key not in ("CFLAGS", "CXXFLAGS", "CPPFLAGS", "LDFLAGS", "CC", "DESTDIR")}
        ccache = "ccache " if shutil.which("ccache") else ""
        env["CXX"] = ccache + self.compiler
        env["CCACHE_PREFIX"] = WITH_HEADERS
        env["CCACHE_DEPEND"] = "1"  # otherwise ccache runs the preprocessor a second time
        # Keep the path of the checkout out of the cache keys, so that checkouts share the cache.
        env["CCACHE_BASEDIR"] = os.getcwd()
        env["CCACHE_NOHASHDIR"] = "1"
        if self.compiler != "g++":
            env["CXX_LD"] = "gold"  # links programs with sanitizers faster
        env["COTERIE_TEST_SLOWNESS"] = str(self.slowness)
        # ASan keeps a stack for each allocation. Short stacks save time.
        env["ASAN_OPTIONS"] = \
            "abort_on_error=1:detect_stack_use_after_return=1:malloc_context_size=8"
        env["UBSAN_OPTIONS"] = "halt_on_error=1:abort_on_error=1:print_stacktrace=1"
        env["TSAN_OPTIONS"] = "halt_on_error=1:abort_on_error=1:second_deadlock_stack=1"
        if os.path.exists(SYMBOLIZER):
            for sanitizer in ("ASAN", "UBSAN", "TSAN", "LSAN"):
                env[sanitizer + "_SYMBOLIZER_PATH"] = SYMBOLIZER
        return env

    def configure(self, jobs):
        """Updates Meson's targets to the tree. Returns None, or Meson's output if it failed."""
        problem = self.run_meson(jobs)
        if problem is None and shutil.which("ccache"):
            make_units_relative(pathlib.Path(self.directory))
        return problem

    def run_meson(self, jobs: int) -> str | None:
        stamp = os.path.join(self.directory, "check-options")
        options = [*self.options, "-Dwerror=true", "-Dunity=" + ("on" if self.together else "off")]
        wanted = " ".join([self.environment()["CXX"], *options])
        if os.path.exists(stamp) and os.path.exists(os.path.join(self.directory, "build.ninja")):
            with open(stamp) as file:
                if file.read() == wanted:
                    return self.compile(["build.ninja"], jobs)
        shutil.rmtree(self.directory, ignore_errors=True)
        problem = self.run(["meson", "setup", self.directory, *options])
        if problem is None:
            with open(stamp, "w") as file:
                file.write(wanted)
        return problem

    def compile(self, targets, jobs):
        """Builds the targets, by default all. Returns the output of a failure, or None."""
        return self.run(["ninja", "-C", self.directory, f"-j{jobs}", "-k0", *targets])

    def run(self, command):
        output, exit_code, _ = run_limited(command, self.environment(), ".", yields=True,
                                           name=f"{self.name}: {command[0]} in all")
        seconds.take_compilations(self.name, pathlib.Path(self.directory, "compile-seconds"))
        return errors_first(output) if exit_code else None

    def introspect(self, what):
        done = subprocess.run(["meson", "introspect", "--" + what, self.directory], check=True,
                              env=self.environment(), text=True, stdout=subprocess.PIPE)
        return json.loads(done.stdout)

    def tests(self):
        return [Test(name=test["name"], command=test["cmd"], env=test["env"],
                     workdir=test["workdir"] or ".", timeout=test["timeout"],
                     depends=test["depends"], build=self,
                     suites=[suite.split(":")[-1] for suite in test["suite"]])
                for test in self.introspect("tests")]

    def targets_of(self, tests):
        """Returns what ninja has to build before these tests can run."""
        needed = {target for test in tests for target in test.depends}
        return self.targets(lambda target: target["id"] in needed)

    def targets(self, is_wanted):
        """Returns ninja's names of the wanted targets."""
        top = os.path.realpath(self.directory)
        return sorted({os.path.relpath(os.path.realpath(file), top)
                       for target in self.introspect("targets") if is_wanted(target)
                       for file in target["filename"]})


class DemoBuild(Build):
    """The build of ./demo. The check adds its tests to it, and leaves its options as they are."""

    def __init__(self) -> None:
        super().__init__("first", "g++", [])
        self.directory = demo_build.DIRECTORY

    def configure(self, jobs):
        return demo_build.prepare() or self.compile(["build.ninja"], jobs)

    def compile(self, targets, jobs):
        return self.run([*demo_build.ninja(), f"-j{jobs}", "-k0", *targets])


class GivenBuild(Build):
    """A build that the user has configured. The check only compiles in it."""

    def __init__(self, directory: str) -> None:
        super().__init__("given", "g++", [])
        self.directory = directory

    def configure(self, jobs):
        return self.compile(["build.ninja"], jobs)


def make_units_relative(directory: pathlib.Path) -> None:
    """Replaces the absolute paths by which Meson's unity files include their sources."""
    for unit in directory.rglob("*-unity*.cpp"):
        sources = re.findall(r"^#include<(/.*)>$", unit.read_text(), re.M)
        if sources:
            unit.write_text("".join(f'#include "{os.path.relpath(source, unit.parent)}"\n'
                                    for source in sources))


def errors_first(output):
    """Shortens a long compiler output to its errors, each with the lines that follow it."""
    lines = output.splitlines()
    marks = ("FAILED:", "error:", "ERROR:", "undefined ref")
    near = {at for number, line in enumerate(lines) if any(mark in line for mark in marks)
            for at in range(number, min(number + 6, len(lines)))}
    return "\n".join(lines[at] for at in sorted(near)[:60]) if near else output
