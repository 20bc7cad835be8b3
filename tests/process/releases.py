"""The earlier releases, from which the tests of upgrades begin.

COTERIE_RELEASE names another commit instead of the last release. COTERIE_RELEASE_BUILD names a
directory that has its coterie-node already. Run as a program, this builds the releases that the
full check uses.
"""

import functools
import os
import pathlib
import subprocess
import sys

# Commits and versions, as in docs/guides/upgrade.md. The last release comes last.
RELEASES = {"54e9ad5": "0.1.0", "04face73": "0.2.0", "87b83cfa": "0.2.0", "e1142557": "0.3.0",
            "e08cc222": "0.4.0"}
LAST = os.environ.get("COTERIE_RELEASE", list(RELEASES)[-1])
# The last release without sorted runs, snapshots, merging buckets, the autopilot and S3 policies.
LAST_OF_0_2 = "87b83cfa"
# The last release without indexes, sessions, rate limits, range deletes and the newer S3 checksums.
LAST_OF_0_3 = "e1142557"
HERE = pathlib.Path(__file__).resolve().parent
NO_HISTORY = 77


@functools.cache
def node_of(release):
    """Returns the path of a release's coterie-node. The first call on a machine builds it."""
    directory = os.environ.get("COTERIE_RELEASE_BUILD") if release == LAST else None
    if not directory:
        done = subprocess.run([HERE / "build_release", release], text=True, capture_output=True,
                              check=False)
        if done.returncode == NO_HISTORY:
            print("SKIP: " + done.stderr)
            sys.exit(NO_HISTORY)
        if done.returncode != 0:
            raise AssertionError(done.stderr)
        directory = done.stdout.strip()
    return os.path.join(directory, "coterie-node")


def release_has(release, commit):
    command = ["git", "-C", HERE, "merge-base", "--is-ancestor", commit, release]
    return subprocess.run(command, capture_output=True, check=False).returncode == 0


if __name__ == "__main__":
    node_of(LAST)
    node_of(LAST_OF_0_3)
    node_of(LAST_OF_0_2)
