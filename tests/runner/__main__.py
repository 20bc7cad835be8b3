"""./check: builds, runs and counts every test. See docs/internals/testing.md."""

import argparse
import fcntl
import os
import signal
import sys

from . import marks, seconds, stages
from .programs import PROGRAMS, Interrupted
from .tally import Tally

USAGE = """
examples:
  ./check                    the main unit tests, short simulations, two process tests, house rules
  ./check --quick            unit tests and house rules only, for a tight loop
  ./check --full             everything that has to pass before a change is landed, as CI runs it
  ./check --stage tsan       one stage; can be given several times
  ./check --long             everything, in every build, with long simulations and fuzzing
  ./check --compatible       the process tests of the last release, on today's programs
  ./check --compatible 'process http *'      only some of them
"""


def parse():
    parser = argparse.ArgumentParser(
        prog="./check", description=__doc__, epilog=USAGE,
        formatter_class=argparse.RawDescriptionHelpFormatter)
    size = parser.add_mutually_exclusive_group()
    size.add_argument("--quick", action="store_true", help="unit tests and house rules only")
    size.add_argument("--full", action="store_true", help="what CI runs")
    size.add_argument("--long", action="store_true", help="everything everywhere")
    size.add_argument("--compatible", nargs="*", metavar="TEST",
                      help="the tests of the last release, or those that match these patterns")
    parser.add_argument("--build", metavar="DIRECTORY",
                        help="with --compatible, take the programs of this Meson build")
    parser.add_argument("--stage", action="append", choices=list(stages.STAGES),
                        help="run only this stage")
    parser.add_argument("--again", action="store_true",
                        help="also run the deterministic tests that have passed before")
    parser.add_argument("--analyze", metavar="COMMIT",
                        help="in the stage house, run the static analyzer on all C++ that changed "
                        "since this commit, and not only on a sample")
    parser.add_argument("--strict-skips", action="store_true",
                        help="fail on a skip that tests/runner/skips.py does not allow, as CI does")
    parser.add_argument("-j", "--jobs", type=int, default=len(os.sched_getaffinity(0)),
                        help="processes at once (default: the number of cores)")
    options = parser.parse_args()
    if options.jobs < 1:
        parser.error("--jobs needs at least 1")
    if options.compatible is not None and options.stage:
        parser.error("--compatible does not go with --stage")
    if options.build and options.compatible is None:
        parser.error("--build needs --compatible")
    if options.analyze and "house" not in stages.chosen_stages(options):
        parser.error("--analyze needs the stage house")
    if options.analyze and not marks.is_in_history(options.analyze):
        parser.error(f"--analyze: {options.analyze} is no commit of this history")
    return options


def only_run():
    """Makes sure that only one run uses this tree. Two runs would overwrite each other's builds."""
    os.makedirs("build-check", exist_ok=True)
    lock = open("build-check/.lock", "w")
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        sys.exit("check: another ./check runs in this tree; wait for it")
    return lock


def main():
    options = parse()
    lock = only_run()
    tally = Tally(options.strict_skips)
    PROGRAMS.end_on(signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
    run = stages.Run(options, tally)
    try:
        run.all_stages()
    except Interrupted:
        tally.fail("check", "interrupted")
    finally:
        PROGRAMS.end_all()
        run.lanes.close()
        run.at_end.close()
    seconds.save()
    lock.close()
    tally.print_failures()
    if tally.total() == 0:
        tally.fail("check", "nothing was run")
    print(tally.line())
    return 1 if tally.failed else 0


sys.exit(main())
