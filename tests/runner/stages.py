"""The stages of ./check, and what each of them has to run."""

import contextlib
import fnmatch
import os
import resource
import sys
import tempfile
import textwrap
import time

from ..process import releases
from . import (clang_tidy, fuzzing, lint, lint_mark, marks, occasional, passed, python_lint,
               script_lint, seconds)
from .allowed_breaks import BREAKS
from .build import Build, DemoBuild, GivenBuild
from .compatible import ABOUT_OWN_FILES, LIST, CannotRun, OldTree, mistakes_in
from .counting import count, describe
from .execute import Lanes
from .programs import run_limited
from .tally import say

# The first check runs only these tests, because they show most for the time that they take to
# compile.
FIRST_TESTS = ("unit base", "unit wire", "unit ring", "unit storage", "unit coordinator",
               "unit registers", "unit replica", "unit transfer", "unit node", "unit redis",
               "unit redis port", "sim cluster", "sim cluster registers", "sim cluster corpus",
               "process lifecycle", "process crash")
# Without sanitizers, these unit tests try many more cases.
SCALED_TESTS = ("unit gossip", "unit explore")

# -O3 would take a fifth longer.
COARSE = ["-Doptimization=2", "-Ddebug=false"]
# The stages tsan and house check the code as users get it, without the bugs.
PLANTED = "-Dplanted_bugs=true"
# Only as much debug information as a stack trace needs. More would take a sixth longer.
LINES = "-gline-tables-only"
# Without the check object-size, which takes a quarter more time. ASan finds the same errors.
ASAN = ["-Db_sanitize=address,undefined", f"-Dcpp_args={LINES} -fno-sanitize=object-size"]
# These options compile faster. The check `null` is left out, because ASan finds the same errors.
# The first report ends a test anyway, so the compiler need not add code that continues after it.
ASAN_FASTER = ["-Doptimization=1", "-Ddebug=false", ASAN[0],
               ASAN[1] + ",null -fno-sanitize-recover=all"]


def chosen_stages(options):
    if options.stage:
        return options.stage
    if options.compatible is not None:
        return ["compatible"]
    if options.quick:
        return ["style", "quick"]
    if options.long:
        return ["release", "tsan", "sanitizers", "house", "arm64"]
    if options.full:
        return ["release", "tsan", "sanitizers", "house"]
    return ["style", "first"]


class Run:
    """The state that the stages of one run share."""

    def __init__(self, options, tally):
        self.options = options
        self.tally = tally
        self.records = passed.Passed(passed.default_folder(), not (options.long or options.again))
        self.lanes = Lanes(options.jobs, tally, self.records)
        self.known = set()  # names of tests
        self.chosen = set()
        self.later = []  # steps for which no process test waits
        self.has_style = False
        self.built_releases = set()  # the source trees whose old nodes are built
        self.at_end = contextlib.ExitStack()

    def all_stages(self):
        began, head = time.monotonic(), occasional.MARK.clean_head()
        stages = chosen_stages(self.options)
        # The process tests of all stages begin as early as they can. The work that only needs CPU
        # comes afterwards, and fills the time in which they wait.
        if "house" in stages:
            style(self)
        for name in stages:
            say(f"stage {name}, after {time.monotonic() - began:.0f} s: {STAGES[name].__doc__}")
            STAGES[name](self)
        for step in self.later:
            step()
        self.lanes.wait()
        taken, used = time.monotonic() - began, resource.getrusage(resource.RUSAGE_CHILDREN)
        busy = (used.ru_utime + used.ru_stime) / (taken * self.options.jobs)
        say(f"\nThe check took {taken:.0f} s, and kept its cores {busy:.0%} busy; {seconds.FILE} "
            f"has the details.\n{seconds.table(began)}")
        if self.records.found:
            say(f"{len(self.records.found)} deterministic tests did not run again, because the "
                "same programs have passed them on this machine. --again runs them.")
        self.records.remove_unused()
        if stages != ["compatible"]:
            say(left_out(self.known - self.chosen, stages))
        if "release" not in stages or self.tally.failed:
            return
        skipped = [name for name in occasional.TESTS if f"release: {name}" in self.tally.unproven]
        if skipped:
            say(f"{occasional.MARK.path} stays, because of skips in: {', '.join(skipped)}.")
        elif occasional.advance(head, self.chosen):
            say(f"{occasional.MARK.path} now names this commit. Commit it, to spare the next run "
                "work.")

    def choose(self, build, is_chosen, required):
        """Configures the build, and returns its chosen tests. There has to be a test for each name
        in `required`, such as "unit" or "unit env"."""
        if not self.has_built(build, build.configure(self.options.jobs)):
            return []
        known = build.tests()
        tests = [test for test in known if is_chosen(test)]
        for name in required:
            if not any((test.name + " ").startswith(name + " ") for test in tests):
                self.tally.fail(f"{build.name}: {name}", "there is no such test in this build")
        self.known |= {test.name for test in known}
        self.chosen |= {test.name for test in tests}
        return tests

    def test(self, build, tests, scale):
        """Builds and queues the process tests now, and the other tests later."""
        real = [test for test in tests if test.kind == "process"]
        others = [test for test in tests if test.kind != "process"]
        if real and self.compile(build, build.targets_of(real)):
            self.begin_processes(real, scale)
        self.once_built(build, others, lambda: self.lanes.begin(others, scale))

    def begin_processes(self, tests, scale):
        self.lanes.begin([test for test in tests if not test.needs_releases], scale)
        if mixed := [test for test in tests if test.needs_releases]:
            self.build_releases(mixed[0].build, mixed[0].workdir)
            self.lanes.begin(mixed, scale)

    def build_releases(self, build, source):
        """Builds the old nodes, so that no test waits for a compiler. Tests report a failure."""
        if source not in self.built_releases:
            run_limited([sys.executable, "tests/process/releases.py"], build.environment(), source,
                        name="old releases: ninja in all", yields=True)
        self.built_releases.add(source)

    def once_built(self, build, tests, begin):
        """Builds the programs of these tests later, and then calls `begin`."""
        if tests:
            self.later.append(lambda: self.compile(build, build.targets_of(tests)) and begin())

    def compile(self, build, targets):
        return self.has_built(build, build.compile(targets, self.options.jobs))

    def has_built(self, build, problem):
        if problem is not None:
            self.tally.fail(f"{build.name}: build", "it failed", problem,
                            f"ninja -C {build.directory}")
        return problem is None


def left_out(names, stages):
    """Returns a text that says which tests and checks a run has left out."""
    planted = {name for name in names if " sees " in name}
    lines = []
    for kind in ("unit", "sim", "process", "fuzz"):
        subjects = sorted(name.removeprefix(kind + " ") for name in names - planted
                          if name.startswith(kind + " "))
        if subjects:
            lines.append(f"{kind} tests: {', '.join(subjects)}")
    if planted:
        lines.append(f"{len(planted)} tests with planted bugs")
    lacking = [name for name in ("tsan", "sanitizers", "house") if name not in stages]
    lines += [f"stage {name}: {STAGES[name].__doc__}" for name in lacking]
    if not lines:
        return "No test was left out."
    head = "Left out; see ./check --full:" if lacking or "release" not in stages else \
        "Left out, because they are slow or their code has not changed; see ./check --long:"
    return "\n".join([head, *(textwrap.fill(line, 100, initial_indent="  ",
                                            subsequent_indent="    ") for line in lines)])


def quick(run):
    """g++, optimized: unit tests"""
    build = release_build(run.options)
    run.test(build, run.choose(build, lambda test: test.kind == "unit", ["unit"]), "small")


def first(run):
    """the build of ./demo: the main unit tests, short simulations, some process tests"""
    build = DemoBuild()
    run.test(build, run.choose(build, lambda test: test.name in FIRST_TESTS, FIRST_TESTS), "small")


def process(run):
    """g++, optimized: all process tests"""
    build = release_build(run.options)
    run.test(build, run.choose(build, lambda test: test.kind == "process", ["process"]), "normal")


def release(run):
    """g++, optimized: process tests, simulations, explorers, planted bugs, the main unit tests"""
    build = release_build(run.options)
    changes = occasional.Changes(run.options.long)
    if changes.refusal:
        run.tally.fail("release: mark", "it is refused", changes.refusal)

    def is_chosen(test):
        if test.kind == "process":
            return changes.is_due(test.name)
        if test.kind == "sim" or "planted" in test.suites or test.name.startswith(SCALED_TESTS):
            return True
        # The stage with sanitizers runs the others. Here they only show that g++ agrees.
        folder = os.path.relpath(os.path.dirname(os.path.realpath(test.command[0])),
                                 os.path.realpath(build.directory))
        return test.name in (*FIRST_TESTS, "unit bench") or changes.reach(folder)

    tests = run.choose(build, is_chosen, ["unit", "sim", "process"])
    run.test(build, tests, "long" if run.options.long else "normal")
    if tests and changes.reach("bench/micro"):
        benchmarks = build.targets(lambda target: target["name"].endswith("_bench"))
        run.later.append(lambda: run.compile(build, benchmarks))


def compatible(run):
    """g++, optimized: the process tests of the last release, on today's programs"""
    build = GivenBuild(run.options.build) if run.options.build else release_build(run.options)
    if not run.has_built(build, build.configure(run.options.jobs)):
        return
    folder = run.at_end.enter_context(tempfile.TemporaryDirectory(prefix="coterie-release-"))
    os.chmod(folder, 0o755)  # some tests run programs as another user
    old = OldTree(folder)
    try:
        old.check_out(releases.LAST)
    except CannotRun as error:
        run.tally.fail("compatible", f"the tests of {releases.LAST} cannot run", str(error))
        return
    known = old.tests_for(build, BREAKS)
    for mistake in mistakes_in(BREAKS, {test.name for test in known}):
        run.tally.fail(f"compatible: {LIST}", mistake)
    for name, why in ABOUT_OWN_FILES.items():
        say(f"  {name} does not run, because {why}")
    for pattern in run.options.compatible or ["*"]:
        if not (names := fnmatch.filter([test.name for test in known], pattern)):
            run.tally.fail(f"compatible: {pattern}", "the release has no such test")
        run.chosen |= set(names)
    tests = [test for test in known if test.name in run.chosen]
    # Helpers such as the load generator come from today's build, under their old paths.
    if tests and run.compile(build, old.targets_of(tests)):
        run.begin_processes(tests, "normal")


def release_build(options):
    # g++ collects its garbage only above 768 MiB, which saves time and does not change the code.
    return Build("release", "g++",
                 [*COARSE, "-Dcpp_args=--param=ggc-min-heapsize=786432", PLANTED],
                 together=not options.long)


def sanitizers(run):
    """ASan and UBSan: unit tests, some process tests, fuzzing, short simulations"""
    is_long = run.options.long
    build = Build("sanitizers", "clang++-19",
                  [*(COARSE + ASAN if is_long else ASAN_FASTER), "-Dfuzz=true", PLANTED],
                  slowness=3, together=not is_long)

    def is_chosen(test):
        if is_long or test.kind == "fuzz" or "asan" in test.suites:
            return True
        # The release stage runs the planted bugs ten times as fast, so they are left out here.
        # The bench stores no data of users, and takes a minute to compile.
        return test.kind != "process" and "planted" not in test.suites and test.name != "unit bench"

    tests = run.choose(build, is_chosen,
                       ["unit", "fuzz", "sim", "process s3", "process redis_port",
                        "process threads"])
    fuzzers = [test for test in tests if test.kind == "fuzz"]
    run.test(build, [test for test in tests if test not in fuzzers],
             "normal" if is_long else "small")
    run.once_built(build, fuzzers, lambda: fuzzing.begin(fuzzers, run.options, run.lanes))


def tsan(run):
    """TSan: unit tests that have threads, some process tests"""
    is_long = run.options.long
    # With so few tests, optimizing would take longer than it saves.
    speed = COARSE if is_long else ["-Doptimization=0", "-Ddebug=false"]
    build = Build("tsan", "clang++-19", [*speed, "-Db_sanitize=thread", f"-Dcpp_args={LINES}"],
                  slowness=5, together=not is_long)

    def is_chosen(test):
        return "tsan" in test.suites or (is_long and test.kind in ("unit", "process"))

    required = ["unit base", "unit env", "unit admin", "unit storage threads", "unit node threads",
                "unit client threads", "process s3", "process redis_port", "process threads"]
    run.test(build, run.choose(build, is_chosen, required), "normal" if is_long else "small")


def style(run):
    """house rules, clang-format, flake8, mypy"""
    if not run.has_style:
        run.lanes.compute(lambda: check_style(run.tally))
    run.has_style = True


def check_style(tally):
    lint.house_rules(tally)
    lint.clang_format(tally)
    names = [name for name in lint.files("") if python_lint.is_python(name)]
    python_lint.flake8(names, tally)
    python_lint.mypy(names, tally)


def house(run):
    """style, shellcheck, eslint, files alone, clang-tidy"""
    style(run)
    run.lanes.compute(lambda: script_lint.check(lint.files(""), run.tally))
    run.later.append(lambda: check_house(run))


def check_house(run):
    # Only the compile commands of this build are used. Nothing is built with them.
    build = Build("house", "clang++-19", ["-Dbuildtype=debugoptimized", "-Dfuzz=true"],
                  together=False)
    if run.has_built(build, build.configure(run.options.jobs)):
        lint.everything_is_compiled(build, run.tally)
        check_cpp(build, run.options, run.lanes)


def check_cpp(build, options, lanes):
    """Checks the C++ files that have changed since the mark, and moves the mark if all is well."""
    mark, head, tally = lint_mark.MARK, lint_mark.MARK.clean_head(), lanes.tally
    try:
        commit = None if options.long else mark.commit()
        changed = lint_mark.changed_files(commit) if commit else set(lint.files(".cc", ".h"))
        if options.analyze:
            changed |= lint_mark.changed_files(options.analyze)
    except marks.UnusableMark as error:
        tally.fail("house: mark", "it cannot tell what changed", str(error))
        return
    ran = [lint.files_alone(build, options, tally, commit),
           clang_tidy.check(build, options, lanes, changed, commit)]
    if all(ran) and (options.long or mark.differing(commit)) and mark.record(head, "; ".join(ran)):
        say(f"  {mark.path} now names this commit. Commit it, to spare the next run the work.")


def arm64(run):
    """g++ for arm64, under qemu: unit tests, and a cluster with nodes of both architectures"""
    run.later.append(lambda: check_arm64(run))


def check_arm64(run):
    build = release_build(run.options)
    if not run.has_built(build, build.configure(run.options.jobs)) or \
            not run.compile(build, ["coterie-node", "coterie", "cluster-admin"]):
        return
    run.lanes.wait()
    output, exit_code, taken = run_limited(
        ["tests/arm64"], os.environ | {"COTERIE_BUILD": build.directory}, ".")
    counts, why = count(output, exit_code)
    run.tally.add("arm64", counts, describe(counts, why, taken), output, "tests/arm64")


STAGES = {stage.__name__: stage
          for stage in (quick, first, process, release, tsan, sanitizers, style, house, arm64,
                        compatible)}
