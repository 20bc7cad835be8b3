"""Chooses the costly work that the full check does only after its code has changed.

The file MARK names a commit at which all of it has passed. ./check --long ignores the mark."""

import os

from .lint_mark import git, headers_of, read

MARK = "tests/runner/tested_commit"
BUILD_FILES = ("meson.build", "meson_options.txt", "tests/setup")
# Each test, and how the paths of its code begin.
TESTS = {
    "process bench": ("bench/", "client/core/", "node/config/", "tests/process/bench_test.py"),
    "process packages": (*BUILD_FILES, "packaging/", "configs/", "docs/guides/install.md",
                         "node/config/", "node/main.cc", "node/process/", "tests/debian_tree",
                         "client/admin_tool/", "client/cli/", "node/accounts/",
                         "tests/process/cluster.py",
                         "tests/process/debian_machine.py", "tests/process/packages_test.py"),
    "process sdk": (*BUILD_FILES, "packaging/", "base/", "ring/", "redis_formats/", "client/",
                    "docs/guides/sdk.md", "tests/process/sdk_test.py"),
}
# These tests need many tools and minutes.
ONLY_LONG = ("process image", "process chart")


def differing(commit):
    names = git("diff", "-z", "--name-only", "--no-renames", commit) + \
        git("ls-files", "-z", "--others", "--exclude-standard")
    return {name for name in names.split("\0") if name}


class Changes:
    """The files that differ from the mark. If the history lacks the mark, everything is due."""

    def __init__(self, is_long):
        self.is_long = is_long
        mark = read(MARK).strip()
        self.is_all = is_long or git("merge-base", "--is-ancestor", mark, "HEAD") is None
        self.names = set() if self.is_all else differing(mark)
        self.included = {}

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


def are_marks(names):
    return all(name.endswith("_commit") for name in names)


def clean_head():
    """Returns the current commit, or None if other files than the marks differ from it."""
    head = git("rev-parse", "HEAD")
    return head if head and are_marks(differing("HEAD")) else None


def advance(tested):
    """Moves the mark to the commit with which the run began, if the tree is still the same."""
    changes = Changes(is_long=False)
    if tested is None or tested != clean_head() or (
            not changes.is_all and are_marks(changes.names)):
        return False
    with open(MARK, "w", encoding="utf-8") as file:
        file.write(tested)
    return True
