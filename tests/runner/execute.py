"""Runs tests, several at once, each with its time limit, and counts them."""

import concurrent.futures
import functools
import pathlib
import re
import tempfile

from . import costs, passed
from . import seconds as taken
from .counting import describe
from .lane import Job, Lane
from .programs import run_limited

# A test shares the cores with others, so it gets more time than Meson would give it.
LIMIT_FACTOR = 3
LEAST_LIMIT_S = 900
# Process tests need their CPU in bursts. So on average they leave this part of the cores to others.
SPARED_PART = 0.4
PROCESS_TESTS_A_CORE = 6
PROCESS_TESTS_MOST = 16  # they share one disk
# A test prints such a line for a run that must be the same in every build, with any compiler.
TRACE = re.compile(r"^TRACE (\S+) ([0-9a-f]+)$", re.M)


class Lanes:
    """Process tests mostly wait, and depend on real clocks. So as many run at once as their
    recorded CPU allows. All other work keeps one core busy, and yields it to them."""

    def __init__(self, jobs, tally, records):
        self.records = records
        self.tally = tally
        self.traces = {}
        self.costs = costs.Costs(costs.read(costs.FILE))
        self.real_time = Lane(jobs * (1 - SPARED_PART),
                              min(jobs * PROCESS_TESTS_A_CORE, PROCESS_TESTS_MOST))
        self.computing = Lane(jobs, jobs)

    def begin(self, tests, scale):
        """Queues these tests, and returns at once."""
        def job_of(test):
            cost = self.costs.of(test.build.name, test.name)
            work = functools.partial(self.run, test, scale)
            if test.kind == "process":
                return Job(work, cost.seconds, lambda: cost.cores(self.costs.slowness(taken.rows)),
                           "alone" in test.suites)
            return Job(work, cost.cpu_seconds)

        self.real_time.add([job_of(test) for test in tests if test.kind == "process"])
        self.computing.add([job_of(test) for test in tests if test.kind != "process"])

    def compute(self, work, cpu_seconds=0):
        """Queues other work for one core, and returns its future."""
        return self.computing.add([Job(work, cpu_seconds)])[0]

    def wait(self):
        self.computing.wait()
        self.real_time.wait()

    def close(self):
        """Drops the work that has not begun, and waits for the rest. Nothing reports afterwards."""
        self.real_time.drop_waiting()
        self.computing.drop_waiting()
        concurrent.futures.wait([*self.real_time.futures, *self.computing.futures])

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
    counts, why = test.count(output, exit_code)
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
