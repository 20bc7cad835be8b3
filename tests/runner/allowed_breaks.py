"""The tests of the last release that may fail on today's programs, in ./check --compatible.

Empty the list after a release."""

import dataclasses

REASONS = ("corrects a wrong result", "closes a hole", "prevents a loss")


@dataclasses.dataclass(frozen=True)
class Break:
    test: str  # such as "process http api"
    case: str  # such as "Api.test_conditions"; the check prints it
    words: str  # a part of the failure's traceback, so that the row excuses no other failure
    reason: str  # one of REASONS
    change: str  # what the programs do differently now


BREAKS: tuple[Break, ...] = (
    *(Break("process moving", "Doubts.test_no_import_undoes_the_write_in_between",
            f"'redis-eventual', '{counted}'", "closes a hole",
            "An import into an lww database writes with the SDK, so it brings no deleted key back. "
            "It learns that a write with a lost answer has run, and counts the key as imported.")
      for counted in ("existed", "failed")),
)
