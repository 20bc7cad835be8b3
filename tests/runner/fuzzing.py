"""Runs the fuzz targets. Real ones must survive, and those with a planted bug must crash."""

import os
import re
import shutil

from . import passed
from .programs import run_limited
from .tally import Counts

RUNS = 200_000
LONG_RUNS = 5_000_000
PLANTED_RUNS = 200_000
# These targets are slow, so their number of runs is divided by the given factor.
SLOW_TARGETS = {"fuzz http": 10, "fuzz log_in": 10, "fuzz redis_rdb": 10, "fuzz redis_values": 20,
                "fuzz rest": 10, "fuzz s3": 10, "fuzz table_file": 25, "fuzz tls": 25,
                "fuzz index": 10, "fuzz dumps": 25}
LIMIT_S = 1200
EXECUTED = re.compile(r"^stat::number_of_executed_units:\s*(\d+)", re.M)
CRASH = re.compile(
    r"^(?:SUMMARY: (?:Address|UndefinedBehavior)Sanitizer: .*|==\d+== ERROR: .*)", re.M)


def begin(tests, options, lanes):
    for test in tests:
        lanes.compute(lambda test=test: lanes.tally.add(*run_once(test, options, lanes.records)),
                      lanes.costs.of(test.build.name, test.name).cpu_seconds)


def run_once(test, options, records):
    """Runs a target, unless the same program has passed with the same corpus, seed and runs."""
    # This file holds the seed, the numbers of runs and the limits.
    key = passed.key_of([*test.command, os.path.abspath(__file__)],
                        test.build.environment() | test.env)
    if (note := records.output_of(key)) is not None:
        return f"sanitizers: {test.name}", Counts(passed=1), f"{note}, {passed.NOTE}"
    name, counts, note, output, again = \
        (run_planted if "planted" in test.suites else run_target)(test, options)
    if not counts.failed and not options.long:  # a long run has another seed
        records.add(key, note)
    return name, counts, note, output, again


def run_target(test, options):
    """Runs a target many times. No run may crash, leak, hang or use too much memory."""
    runs = LONG_RUNS if options.long else RUNS
    runs //= SLOW_TARGETS.get(test.name, 1)
    output, exit_code, seconds, again = fuzz(test, runs, 0 if options.long else 1)
    executed = EXECUTED.search(output)
    executed = int(executed.group(1)) if executed else 0
    is_clean = exit_code == 0 and executed >= runs
    note = f"{executed} executions in {seconds:.0f} s"
    if not is_clean:
        note += f", exit code {exit_code}"
    counts = Counts(int(is_clean), int(not is_clean))
    return f"sanitizers: {test.name}", counts, note, output, again


def run_planted(test, options):
    """Runs a decoder without its length check. The fuzzer has to notice that."""
    output, exit_code, seconds, again = fuzz(test, PLANTED_RUNS, 1)
    crash = CRASH.search(output)
    seen = exit_code != 0 and crash is not None
    note = f"crash seen after {seconds:.0f} s, as it must be" if seen else \
        f"the bug planted on purpose was not found in {PLANTED_RUNS} executions"
    return f"sanitizers: {test.name}", Counts(int(seen), int(not seen)), note, output, again


def fuzz(test, runs, seed):
    name = test.name.replace(" ", "_")
    work = os.path.join(test.build.directory, "corpus", name)
    artifacts = os.path.join(test.build.directory, "crashes", name) + "/"
    # With a planted bug, the corpus is not kept, because it would end in crashing inputs.
    if "planted" in test.suites:
        shutil.rmtree(work, ignore_errors=True)
    os.makedirs(work, exist_ok=True)
    os.makedirs(artifacts, exist_ok=True)
    program, corpus = test.command[0], test.command[-1]
    command = [program, f"-runs={runs}", f"-seed={seed}", "-timeout=20", "-rss_limit_mb=2048",
               "-print_final_stats=1", f"-artifact_prefix={artifacts}", work, corpus]
    env = test.build.environment() | test.env
    output, exit_code, seconds = run_limited(command, env, ".", LIMIT_S,
                                             f"{test.build.name}: {test.name}", yields=True)
    return output, exit_code, seconds, f"{program} {artifacts}<the input named above>"
