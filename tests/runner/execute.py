"""Runs tests, several at once, each with its time limit, and counts them."""

import concurrent.futures
import re

from .counting import count, count_planted, describe
from .programs import run_limited
from .tally import say

NO_LIMIT_S = 3600  # for a test that Meson gives no time limit
# A test prints such a line for a run that must be the same in every build, with any compiler.
TRACE = re.compile(r"^TRACE (\S+) ([0-9a-f]+)$", re.M)


SLOWEST = 5


def run_all(tests, jobs, tally, scale, traces, meanwhile=lambda: None):
    """Runs all tests. Process tests start several peers, mostly wait, and depend on real clocks.
    So two of them run beside the other tests, which only compute and yield to them. Tests that are
    not `is_parallel` run one by one. The suite `alone` runs before all others.

    `meanwhile` is called when a core has no test left to compute. It can use the time in which the
    last process tests wait."""
    spent = []

    def report_all(running):
        for future in concurrent.futures.as_completed(running):
            test, output, exit_code, seconds = future.result()
            spent.append((seconds, test.name))
            report(tally, traces, test, output, exit_code, seconds)

    pool = concurrent.futures.ThreadPoolExecutor
    with pool(jobs) as computing, pool(1) as one_by_one, pool(1) as waiting:
        def lane(test):
            if not test.parallel:
                return one_by_one
            return waiting if test.kind == "process" else computing

        tests = in_order(tests)
        report_all([one_by_one.submit(run_one, test, scale)
                    for test in tests if "alone" in test.suites])
        running = [lane(test).submit(run_one, test, scale)
                   for test in tests if "alone" not in test.suites]
        other_work = computing.submit(meanwhile)
        report_all(running)
        other_work.result()
    slowest = sorted(spent, reverse=True)[:SLOWEST]
    if slowest:
        say("  slowest: " + ", ".join(f"{name} {seconds:.0f} s" for seconds, name in slowest))


def in_order(tests):
    """Sorts the tests, long ones first: by Meson's `priority`, and sims before units."""
    kinds = ("process", "sim", "unit", "fuzz")
    return sorted(tests, key=lambda test: (-test.priority, kinds.index(test.kind)))


def run_one(test, scale):
    env = test.build.environment() | test.env | {"COTERIE_TEST_SCALE": scale}
    limit_s = test.timeout if test.timeout > 0 else NO_LIMIT_S
    output, exit_code, seconds = run_limited(command_of(test), env, test.workdir, limit_s)
    return test, output, exit_code, seconds


def command_of(test):
    if test.kind != "process":
        return ["nice", "-n", "19", *test.command]
    # Python's unittest prints the reason for a skip only if it is verbose.
    return [*test.command, "-v"] if test.command[-1].endswith("_test.py") else test.command


def report(tally, traces, test, output, exit_code, seconds):
    planted = "planted" in test.suites
    counts, why = count_planted(output) if planted else count(output, exit_code)
    tally.add(f"{test.build.name}: {test.name}", counts, describe(counts, why, seconds), output,
              test.again)
    for label, trace in TRACE.findall(output):
        compare(tally, traces, test, label, trace)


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
