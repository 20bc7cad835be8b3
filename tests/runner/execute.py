"""Runs tests, several at once, each with its time limit, and counts them."""

import concurrent.futures
import pathlib
import re
import tempfile

from . import passed
from .counting import count, count_planted, describe
from .programs import run_limited

# A test shares the cores with others, so it gets more time than Meson would give it.
LIMIT_FACTOR = 3
LEAST_LIMIT_S = 900
PROCESS_TESTS_MOST = 8  # they share one disk
# A test prints such a line for a run that must be the same in every build, with any compiler.
TRACE = re.compile(r"^TRACE (\S+) ([0-9a-f]+)$", re.M)


class Lanes:
    """Process tests mostly wait, and depend on real clocks. They have a pool of their own, which
    goes on from one stage into the next. Compilers and the other tests yield to them."""

    def __init__(self, jobs, tally, records):
        self.records = records
        self.jobs = jobs
        self.tally = tally
        self.traces = {}
        self.pool = concurrent.futures.ThreadPoolExecutor(min(jobs + 1, PROCESS_TESTS_MOST))
        self.computing = concurrent.futures.ThreadPoolExecutor(jobs)
        self.begun = []

    def begin(self, tests, scale):
        """Begins these process tests. Only those of the suite `alone` have ended at the return."""
        for test in tests:
            if "alone" in test.suites:
                self.wait()
                self.run(test, scale)
        self.begun += [self.pool.submit(self.run, test, scale)
                       for test in in_order(tests) if "alone" not in test.suites]

    def beside(self, work):
        """Begins other work, which also goes on beside the next stages."""
        self.begun.append(self.pool.submit(work))

    def wait(self):
        """Waits for all tests, and for the work beside them."""
        for future in self.begun:
            future.result()

    def close(self):
        """Drops the work that has not begun, and waits for the rest. Nothing reports afterwards."""
        for pool in (self.pool, self.computing):
            pool.shutdown(wait=False, cancel_futures=True)
        for pool in (self.pool, self.computing):
            pool.shutdown()

    def compute(self, tests, scale):
        """Runs tests that keep one core busy each. Returns when a core is free for other work."""
        running = {self.computing.submit(self.run, test, scale) for test in in_order(tests)}
        self.begun += running
        while len(running) >= self.jobs:
            ended, running = concurrent.futures.wait(running, return_when="FIRST_COMPLETED")
            for future in ended:
                future.result()

    def run(self, test, scale):
        key = None
        if test.name.startswith(passed.DETERMINISTIC):
            key = passed.key_of(test.command, environment_of(test, scale))
        output = self.records.output_of(key) if key else None
        if output is not None:
            report(self.tally, self.traces, test, output, 0, None)
            return
        output, exit_code, seconds = run_one(test, scale)
        counts = report(self.tally, self.traces, test, output, exit_code, seconds)
        if key and not counts.failed and not counts.skips:
            self.records.add(key, output)


def in_order(tests):
    """Sorts the tests, long ones first: by Meson's `priority`, and sims before units."""
    kinds = ("process", "sim", "unit", "fuzz")
    return sorted(tests, key=lambda test: (-test.priority, kinds.index(test.kind)))


def run_one(test, scale):
    """Returns the output, the exit code and the seconds. A report of a sanitizer is a failure, even
    if it comes from a node that the test does not miss."""
    env = environment_of(test, scale)
    limit_s = max(LEAST_LIMIT_S, test.timeout * LIMIT_FACTOR * test.build.slowness)
    with tempfile.TemporaryDirectory(prefix="coterie-reports-") as folder:
        if test.kind == "process":
            for name in ("ASAN_OPTIONS", "UBSAN_OPTIONS", "TSAN_OPTIONS"):
                env[name] += f":log_path={folder}/report"
        output, exit_code, seconds = run_limited(
            command_of(test), env, test.workdir, limit_s, f"{test.build.name}: {test.name}",
            yields=test.kind != "process" and "tsan" not in test.suites)
        reports = [line for path in sorted(pathlib.Path(folder).iterdir())
                   for line in path.read_text(errors="replace").splitlines()]
    return output + "\n".join(reports[:55]), exit_code or int(bool(reports)), seconds


def environment_of(test, scale):
    return test.build.environment() | test.env | {"COTERIE_TEST_SCALE": scale}


def command_of(test):
    # Python's unittest prints the reason for a skip only if it is verbose.
    return [*test.command, "-v"] if test.command[-1].endswith("_test.py") else test.command


def report(tally, traces, test, output, exit_code, seconds):
    """Counts the results of a test, and returns them. A remembered run has no `seconds`."""
    planted = "planted" in test.suites
    counts, why = count_planted(output) if planted else count(output, exit_code)
    tally.add(f"{test.build.name}: {test.name}", counts, describe(counts, why, seconds), output,
              test.again)
    for label, trace in TRACE.findall(output):
        compare(tally, traces, test, label, trace)
    return counts


def compare(tally, traces, test, label, trace):
    """Checks that a seed gives the same trace in every build."""
    if label not in traces:
        traces[label] = (trace, test.build.name)
        return
    first, where = traces[label]
    name = f"{test.build.name}: trace of {label}"
    if trace == first:
        tally.ok(name, f"as in {where}")
    else:
        tally.fail(name, f"{trace}, but {first} in {where}", again=test.again)
