"""The stages of ./check, and what each of them has to run."""

import os
import time

from . import clang_tidy, fuzzing, lint, python_lint
from .build import Build
from .execute import run_all
from .tally import say

# Tests with threads, for the thread sanitizer.
THREADED = ("unit base", "unit env", "unit admin", "unit storage threads", "unit node threads",
            "unit client threads")


# The first check runs only these tests, because they show most for the time that they take to
# compile.
FIRST_TESTS = ("unit base", "unit wire", "unit ring", "unit storage", "unit coordinator",
               "unit registers", "unit replica", "unit transfer", "unit node", "unit redis",
               "unit redis port", "sim cluster", "sim cluster registers", "sim cluster corpus",
               "process lifecycle", "process crash")


def chosen_stages(options):
    if options.stage:
        return options.stage
    if options.quick:
        return ["quick", "style"]
    if options.full or options.long:
        return ["release", "sanitizers", "tsan", "house"]
    return ["first", "style"]


def run(options, tally):
    traces = {}
    spent = []
    for name in chosen_stages(options):
        say(f"stage {name}: {STAGES[name].__doc__.splitlines()[0]}")
        began = time.monotonic()
        before = tally.total()
        STAGES[name](options, tally, traces)
        if tally.total() == before:
            tally.fail(name, "the stage ran nothing")
        spent.append((name, time.monotonic() - began))
        say(f"stage {name}: {spent[-1][1]:.0f} s\n")
    say("seconds: " + ", ".join(f"{name} {seconds:.0f}" for name, seconds in spent))


def quick(options, tally, traces):
    """g++, optimized: unit tests"""
    build = release_build(options)
    tests = prepare(build, lambda test: test.kind == "unit", options, tally, ["unit"])
    run_all(tests, options.jobs, tally, "small", traces)


def first(options, tally, traces):
    """g++, optimized: the main unit tests, short simulations, some process tests"""
    build = release_build(options)
    tests = prepare(build, lambda test: test.name in FIRST_TESTS, options, tally, FIRST_TESTS)
    run_all(tests, options.jobs, tally, "small", traces)


def release(options, tally, traces):
    """g++, optimized: all tests"""
    build = release_build(options)
    tests = prepare(build, lambda test: True, options, tally, ["unit", "sim", "process", "fuzz"],
                    everything=True)
    run_all(tests, options.jobs, tally, "long" if options.long else "normal", traces,
            meanwhile=lambda: build_ahead(options))


def build_ahead(options):
    """Compiles for the stages with sanitizers. If that fails, those stages report it later."""
    os.nice(19)  # on Linux, this slows only the calling thread and the programs that it starts
    for name, plan in (("sanitizers", sanitizers_plan), ("tsan", tsan_plan)):
        if name in chosen_stages(options):
            say(f"  building for the stage {name} meanwhile")
            compiled(*plan(options), options, everything=options.long)


def release_build(options):
    # g++ collects its garbage only above 768 MiB, which saves time and does not change the code.
    return Build("release", "g++",
                 [*COARSE, "-Dcpp_args=--param=ggc-min-heapsize=786432"],
                 slowness=3, together=not options.long)


# -O3 would take a fifth longer.
COARSE = ["-Doptimization=2", "-Ddebug=false"]
# Only as much debug information as a stack trace needs. More would take a sixth longer.
LINES = "-gline-tables-only"
# Without the check object-size, which takes a quarter more time. ASan finds the same errors.
ASAN = ["-Db_sanitize=address,undefined", f"-Dcpp_args={LINES} -fno-sanitize=object-size"]
# ASan also finds uses of null pointers.
ASAN_FASTER = [ASAN[0], ASAN[1] + ",null"]


def sanitizers(options, tally, traces):
    """clang-19 with ASan, UBSan and libFuzzer: unit tests, fuzzing, a little simulation"""
    tests = prepare(*sanitizers_plan(options), options, tally, sanitized_kinds(options),
                    everything=options.long)
    run_all([test for test in tests if test.kind != "fuzz"], options.jobs, tally,
            "normal" if options.long else "small", traces)
    fuzzing.run([test for test in tests if test.kind == "fuzz"], options, tally)


def sanitized_kinds(options):
    return ["unit", "fuzz", "sim"] + (["process"] if options.long else [])


def sanitizers_plan(options):
    """Returns the build of the stage, and a function that chooses its tests."""
    build = Build("sanitizers", "clang++-19",
                  [*COARSE, *(ASAN if options.long else ASAN_FASTER), "-Dfuzz=true"], slowness=8,
                  together=not options.long)

    def chosen(test):
        # The release stage runs the planted bugs ten times as fast, so they are left out here.
        # The bench stores no data of users, and takes a minute to compile.
        is_slow = ("planted" in test.suites and test.kind != "fuzz") or test.name == "unit bench"
        return test.kind in sanitized_kinds(options) and (options.long or not is_slow)

    return build, chosen


def tsan(options, tally, traces):
    """clang-19 with TSan: unit tests that have threads, and one process test"""
    tests = prepare(*tsan_plan(options), options, tally, [*THREADED, "process"],
                    everything=options.long)
    run_all(tests, options.jobs, tally, "normal" if options.long else "small", traces)


def tsan_plan(options):
    """Returns the build of the stage, and a function that chooses its tests."""
    # With so few tests, optimizing would take longer than it saves.
    speed = COARSE if options.long else ["-Doptimization=0", "-Ddebug=false"]
    build = Build("tsan", "clang++-19",
                  [*speed, "-Db_sanitize=thread", f"-Dcpp_args={LINES}"], slowness=10,
                  together=not options.long)

    def chosen(test):
        if options.long:
            return test.kind in ("unit", "process")
        return test.name in THREADED or (test.kind == "process" and "tsan" in test.suites)

    return build, chosen


def style(options, tally, traces):
    """house rules, clang-format, flake8, mypy"""
    lint.house_rules(tally)
    lint.clang_format(tally)
    names = [name for name in lint.files("") if python_lint.is_python(name)]
    python_lint.flake8(names, tally)
    python_lint.mypy(names, tally)


def house(options, tally, traces):
    """the same, and headers, clang-tidy"""
    style(options, tally, traces)
    # Only the compile commands of this build are used. Nothing is built with them.
    build = Build("house", "clang++-19", ["-Dbuildtype=debugoptimized", "-Dfuzz=true"], slowness=1,
                  together=False)
    if (problem := build.configure(options.jobs)) is not None:
        tally.fail("house: meson setup", "the build cannot be made", problem)
        return
    lint.everything_is_compiled(build, tally)
    clang_tidy.check(build, options, tally, may_advance=lint.headers(build, options, tally))


STAGES = {"quick": quick, "first": first, "release": release, "sanitizers": sanitizers,
          "tsan": tsan, "style": style, "house": house}


def prepare(build, chosen, options, tally, required, everything=False):
    """Builds and returns the chosen tests. If the build fails, counts that and returns none.

    There has to be a test for each name in `required`, such as "unit" or "unit env"."""
    began = time.monotonic()
    tests, problem = compiled(build, chosen, options, everything)
    if problem is not None:
        tally.fail(f"{build.name}: build", "it failed", problem, f"ninja -C {build.directory}")
        return []
    say(f"  built in {time.monotonic() - began:.0f} s")
    for name in required:
        if not any((test.name + " ").startswith(name + " ") for test in tests):
            tally.fail(f"{build.name}: {name}", "there is no such test in this build")
    return tests


def compiled(build, chosen, options, everything):
    """Returns the chosen tests, and the output of Meson or the compiler if it failed."""
    if (problem := build.configure(options.jobs)) is not None:
        return [], problem
    tests = [test for test in build.tests() if chosen(test)]
    return tests, build.compile([] if everything else build.targets_of(tests), options.jobs)
