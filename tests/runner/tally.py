"""Sums up all tests that passed, failed or were skipped. No other place does that."""

import dataclasses
import re
import threading

from . import skips

# The lines in which unittest names a failed case and its exception.
CAUSE = re.compile(r"^(?:FAIL: |ERROR: |[\w.]*Error: ).{,200}", re.M)


@dataclasses.dataclass
class Counts:
    passed: int = 0
    failed: int = 0
    skips: list = dataclasses.field(default_factory=list)  # one written reason each


class Tally:
    def __init__(self, strict_skips=False):
        self.strict_skips = strict_skips
        self.lock = threading.Lock()
        self.passed = 0
        self.failed = 0
        self.skipped = 0
        self.unproven = set()  # the tests of which no case passed
        self.failures = []  # (name, how to run it again, the lines that tell why)

    def ok(self, name, note=""):
        self.add(name, Counts(passed=1), note)

    def fail(self, name, why, output="", again=""):
        """Counts one failed test that has no finer count."""
        self.add(name, Counts(failed=1), why, output, again)

    def add(self, name, counts, note="", output="", again=""):
        with self.lock:
            self.add_locked(name, counts, note, output, again)

    def add_locked(self, name, counts, note, output, again):
        refused = [reason for reason in counts.skips
                   if self.strict_skips and not skips.is_allowed(name, reason)]
        if refused:
            counts = Counts(counts.passed, counts.failed + len(refused),
                            [reason for reason in counts.skips if reason not in refused])
            note += f"; {len(refused)} skipped without a row in tests/runner/skips.py"
            output += "".join(f"\nFAIL: skipped: {reason}" for reason in sorted(set(refused)))
        self.passed += counts.passed
        self.failed += counts.failed
        self.skipped += len(counts.skips)
        if not counts.passed:
            self.unproven.add(name)
        if counts.failed:
            self.failures.append((name, again, CAUSE.findall(output)[:4]))
            say(f"  FAIL  {name}: {note}")
            for line in tail(output):
                say(f"        | {line}")
            if again:
                say(f"        run again: {again}")
        else:
            say(f"  ok    {name} ({note})")
        for reason in counts.skips:
            say(f"        skipped: {reason}")

    def total(self):
        return self.passed + self.failed + self.skipped

    def print_failures(self):
        if not self.failures:
            return
        say("\nfailures:")
        for name, again, causes in self.failures:
            say(f"  {name}{again and f'    run again: {again}'}")
            for cause in causes:
                say(f"        | {cause}")

    def line(self):
        skipped = f", {self.skipped} skipped" if self.skipped else ""
        return f"{self.passed} passed, {self.failed} failed{skipped}"


def tail(output, lines=60):
    kept = output.rstrip().splitlines()
    if len(kept) > lines:
        return [f"... {len(kept) - lines} lines before"] + kept[-lines:]
    return kept


def say(line):
    print(line + "\n", end="", flush=True)  # one write, because several threads print
