"""A mark is a committed file that says at which commit some costly work has passed.

It also says what ran, and holds a hash of that text and of the checked files. So it fits only the
files that the runner saw. The hash stops mistakes and short cuts; it is no signature."""

import dataclasses
import hashlib
import re
import subprocess
from collections.abc import Callable

TEXT = re.compile(r"commit: ([0-9a-f]+)\nran: (.*)\nhash: ([0-9a-f]+)\n")
VERSIONS_TRIED = 20  # of the mark's file, after a rebase


class UnusableMark(Exception):
    """The history has no commit that the mark fits."""


class ForgedMark(UnusableMark):
    """The runner did not write the mark."""


def git(*arguments: str) -> str | None:
    done = subprocess.run(["git", *arguments], text=True, errors="replace", stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE)
    return done.stdout if done.returncode == 0 else None


def read(name: str) -> str:
    with open(name, encoding="utf-8", errors="replace") as file:
        return file.read()


def is_in_history(commit: str) -> bool:
    return git("merge-base", "--is-ancestor", commit, "HEAD") is not None


def moves_since(commit: str) -> dict[str, str]:
    """Returns the new name of each file that git takes for moved."""
    words = (git("diff", "-z", "--name-status", "--diff-filter=R", "-M", "-l0", commit, "--")
             or "").split("\0")
    return dict(zip(words[1::3], words[2::3]))


@dataclasses.dataclass(frozen=True)
class Mark:
    path: str
    covers: Callable[[str], bool]  # tells whether the work depends on the file of this name

    def hash_of(self, commit: str, ran: str) -> str:
        entries = [entry for entry in (git("ls-tree", "-rz", commit) or "").split("\0")
                   if entry and self.covers(entry.partition("\t")[2])]
        return hashlib.sha256("\0".join([self.path, ran, *entries]).encode()).hexdigest()

    def differing(self, commit: str) -> set[str]:
        """Returns the covered files that were added, changed or removed since the commit."""
        names = (git("diff", "-z", "--name-only", "--no-renames", commit, "--") or "") + \
            (git("ls-files", "-z", "--others", "--exclude-standard") or "")
        return {name for name in names.split("\0") if name and self.covers(name)}

    def clean_head(self) -> str | None:
        """Returns the current commit, or None if covered files differ from it."""
        head = git("rev-parse", "HEAD")
        return head.strip() if head and not self.differing("HEAD") else None

    def commit(self) -> str:
        """Returns a commit of this history whose files have passed.

        A rebase or a shallow clone loses the commit that the mark names. Then the commit that
        holds the mark stands in, if it has the same files. If not, an earlier mark counts."""
        log = git("log", "--format=%H", f"-{VERSIONS_TRIED}", "--", self.path)
        if log is None:
            raise UnusableMark(f"{self.path} needs the git history, and this tree has none. "
                               "Run this stage in a clone.")
        mark = TEXT.fullmatch(read(self.path))
        if not mark or (is_in_history(mark[1]) and self.hash_of(mark[1], mark[2]) != mark[3]):
            raise ForgedMark(f"{self.path} has no hash that fits the files of its commit. Only "
                             "./check may write it. Take its last good version from "
                             f"`git log -p {self.path}`, and run the check again.")
        versions = [(mark, "HEAD"), *((TEXT.fullmatch(git("show", f"{holder}:{self.path}") or ""),
                                       holder) for holder in log.split())]
        for version, holder in versions:
            for commit in (version[1], holder) if version else ():
                if is_in_history(commit) and self.hash_of(commit, version[2]) == version[3]:
                    return commit
        raise UnusableMark(f"{self.path} names the commit {mark[1]}, which is not in this history. "
                           "In a shallow clone, run `git fetch --unshallow`.")

    def record(self, checked: str | None, ran: str) -> bool:
        """Writes the mark after a run has passed. `checked` is what clean_head() returned before
        the run. Returns False and writes nothing if the run did not see exactly that commit."""
        if checked is None or checked != self.clean_head():
            return False
        with open(self.path, "w", encoding="utf-8") as file:
            file.write(f"commit: {checked}\nran: {ran}\nhash: {self.hash_of(checked, ran)}\n")
        return True
