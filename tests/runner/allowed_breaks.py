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


LARGE_VALUES = "Linearizable buckets take values of 4 MiB, unless the operator sets a lower limit."
BREAKS: tuple[Break, ...] = (
    *(Break("process moving", "Doubts.test_no_import_undoes_the_write_in_between",
            f"'redis-eventual', '{counted}'", "closes a hole",
            "An import into an lww database writes with the SDK, so it brings no deleted key back. "
            "It learns that a write with a lost answer has run, and counts the key as imported.")
      for counted in ("existed", "failed")),
    # 0.4.0 broke what worked in 0.3.0, and these tests demand that break.
    *(Break("process http api", "Api.test_the_limit_of_a_value_holds_" + case,
            "200 != 'too_large'", "corrects a wrong result", LARGE_VALUES)
      for case in ("in_linearizable_buckets", "for_records_that_look_like_redis_data")),
    Break("process redis_layout",
          "Keys.test_only_a_bucket_for_redis_takes_redis_keys_above_the_limit_of_a_value",
          "self.assertNotEqual(code, 0)", "corrects a wrong result", LARGE_VALUES),
    Break("process s3 operations",
          "Operations.test_missing_features_are_refused_and_change_nothing",
          "200 != 'NotImplemented' : ?list-type=3", "corrects a wrong result",
          "A signed read ignores a query word or value that names no operation of Amazon's."),
    Break("process sentinel", "Sentinel.test_only_the_ready_check_of_ioredis_lacks_the_role",
          "[True, True] != [False, True]", "corrects a wrong result",
          "INFO tells ioredis the role, unless it has asked Sentinel for a replica."),
)
