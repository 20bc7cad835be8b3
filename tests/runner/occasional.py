"""Chooses the costly work that the full check does only after its code has changed.

MARK names a commit at which all of it has passed. ./check --long ignores the mark."""

import os

from . import generated
from .lint_mark import headers_of
from .marks import ForgedMark, Mark, UnusableMark, git

MARK = Mark("tests/runner/tested_commit", lambda name: not name.endswith("_commit"))
BUILD_FILES = ("meson.build", "meson_options.txt", "tests/setup")
# Each test, and how the paths of its code begin.
TESTS = {
    "process bench": ("bench/", "client/core/", "node/config/", "tests/process/bench_test.py"),
    "process packages": (*BUILD_FILES, "packaging/", "configs/", "docs/guides/install.md",
                         "node/config/", "node/main.cc", "node/process/", "tests/debian_tree",
                         "tools/cluster_admin/", "tools/cli/", "node/accounts/", "manual/",
                         "tests/process/cluster.py",
                         "tests/process/debian_machine.py", "tests/process/packages_test.py"),
    "process sdk": (*BUILD_FILES, "packaging/", "base/", "ring/", "redis_formats/", "client/",
                    "tools/", "node/", "docs/guides/sdk.md", "tests/process/sdk_test.py"),
    "process training": ("packaging/train", "bench/node_process.py", "bench/peers.py",
                         "bench/s3_load.py", "node/config/", "node/ports/", "tools/",
                         "tests/process/ports.py", "tests/process/training_test.py"),
}
# These tests need many tools and minutes.
ONLY_LONG = ("process image", "process chart")


class Changes:
    """The files that differ from the mark. If the mark cannot be used, everything is due."""

    def __init__(self, is_long):
        self.is_long = is_long
        self.is_all = True
        self.names = set()
        self.included = {}
        self.refusal = None  # why the mark is a fault of the tree
        try:
            if not is_long:
                commit = MARK.commit()
                self.names = MARK.differing(commit) | generated.differing(commit)
                self.is_all = False
        except ForgedMark as error:
            self.refusal = str(error)
        except UnusableMark:
            pass

    def is_due(self, test_name):
        if test_name in ONLY_LONG:
            return self.is_long
        return self.is_all or test_name not in TESTS or \
            any(name.startswith(TESTS[test_name]) for name in self.names)

    def reach(self, folder):
        """Returns True if a file in this folder has changed, or a header that it includes."""
        return self.is_all or any(name.startswith(folder + "/") for name in self.names) or any(
            self.names & headers_of(name, self.included)
            for name in git("ls-files", "-z", f"{folder}/*.cc").split("\0") if os.path.exists(name))


def advance(tested, names):
    """Moves the mark to the commit with which the run began, if the tree is still the same.
    `names` are the tests that ran."""
    changes = Changes(is_long=False)
    ran = ["stage release", *(name for name in (*TESTS, *ONLY_LONG) if name in names)]
    return (changes.is_all or bool(changes.names)) and MARK.record(tested, ", ".join(ran))
