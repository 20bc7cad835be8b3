"""The skips that CI allows. With --strict-skips, any other skip is a failure."""

import re

PEERS = ("tests/setup needs micromamba and conda-forge for a current Redis and Valkey. The tests "
         "with Debian's Redis always run.")
# Each row has patterns for the whole name of the test and the whole reason, and why CI allows it.
ALLOWED = (
    ("release: process redis comparison", "this server is not installed.*", PEERS),
    ("release: process field_expiry", "(a current Redis|valkey-server) is not installed.*", PEERS),
    (".*: process sentinel", "a current redis-py is not installed.*", PEERS),
    ("release: process live_analysis", "pyspark is not installed.*",
     "Spark needs Java and a large download, and only one example uses it."),
    ("release: process bench", "(garage|mongod|couchdb) is not installed.*",
     "The case only measures another product beside Coterie."),
    ("release: process instructions", "The counts were recorded for .* This build is .*unity=off.*",
     "./check --long compiles each file alone, which changes the counts."),
    ("release: process s3 memory", "no cgroup can be made: .*|.* gets no memory controller",
     "The host decides whether a container may make cgroups. No package can change that."),
    (".*: process hung_disks", "no file system can be frozen here: .*",
     "That needs root and a loop device. The other cases imitate a freeze, and always run."),
    ("(tsan|sanitizers): process s3 memory", "sanitizers multiply the memory of a process",
     "The stage release runs these cases."),
)


def is_allowed(test: str, reason: str) -> bool:
    return any(re.fullmatch(tests, test) and re.fullmatch(reasons, reason)
               for tests, reasons, _ in ALLOWED)
