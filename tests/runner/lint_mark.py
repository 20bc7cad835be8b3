"""Finds the C++ files that clang-tidy and the check of headers have not seen yet.

The file MARK names a commit up to which all is clean. It is part of the repository, so a fresh
clone knows it too."""

import os
import subprocess

from tests.tidy import cpp

MARK = "tests/runner/linted_commit"
# Files from before this commit were never demanded to be clean.
FIRST_MARK = "1ae2dedb"
SAMPLE_FILES = 4
CPP = ("*.cc", "*.h")


class UnknownMark(Exception):
    pass


def git(*arguments):
    done = subprocess.run(["git", *arguments], text=True, errors="replace", stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE)
    return done.stdout if done.returncode == 0 else None


def read(name):
    with open(name, encoding="utf-8", errors="replace") as file:
        return file.read()


def differing(commit):
    """Returns the C++ files that were added, changed or removed since the commit."""
    names = git("diff", "-z", "--name-only", "--no-renames", commit, "--", *CPP) + \
        git("ls-files", "-z", "--others", "--exclude-standard", "--", *CPP)
    return {name for name in names.split("\0") if name}


def code_of(text):
    """Returns what a move leaves as it was: the code without comments, includes and layout."""
    lines = cpp.without_comments(text).splitlines()
    code = "".join("".join(line.split()) for line in lines if not cpp.INCLUDE.match(line))
    return code, text.count("NOLINT")


def changed_files():
    """Returns the C++ files whose code no file had at the mark."""
    mark = read(MARK).strip()
    if git("merge-base", "--is-ancestor", mark, "HEAD") is None:
        raise UnknownMark(f"{MARK} names the commit {mark}, which is not in this history. In a "
                          "shallow clone, run `git fetch --unshallow`. After a rebase, take that "
                          "file from the branch that you rebased on.")
    names = differing(mark)
    old = {code_of(text) for name in names if (text := git("show", f"{mark}:{name}")) is not None}
    return {name for name in names if os.path.exists(name) and code_of(read(name)) not in old}


def headers_of(name, included):
    """Returns our headers that a file includes, also indirectly. `included` keeps the results."""
    if name not in included:
        included[name] = set()
        for _, quote, target in cpp.includes(read(name)):
            if quote == '"' and os.path.exists(target):
                included[name] |= {target} | headers_of(target, included)
    return included[name]


def reached_by_changes(headers):
    """Returns the headers that differ from the mark, or include one that does. Here, includes count
    as changes. If the mark is unknown, all headers are returned."""
    mark = read(MARK).strip()
    if git("merge-base", "--is-ancestor", mark, "HEAD") is None:
        return headers
    names, included = differing(mark), {}
    if not all(os.path.exists(name) for name in names):  # somebody may still include it
        return headers
    return [name for name in headers if names & {name, *headers_of(name, included)}]


def sources_for(changed, sources):
    """Returns the files to check: the changed sources, and one of `sources` for each changed
    header. A header that none of them includes is checked by itself."""
    included = {}
    chosen = {name for name in changed if name.endswith(".cc")}
    for header in sorted(name for name in changed if name.endswith(".h")):
        users = [name for name in sources if header in headers_of(name, included)]
        own = header.removesuffix(".h") + ".cc"
        if not chosen.intersection(users):
            chosen.add(own if own in users else users[0] if users else header)
    return sorted(chosen)


def sample(first_mark=FIRST_MARK):
    """Returns a few sources that the mark calls clean, in case it is wrong. Each commit gets the
    next ones, unless it only moves marks."""
    added = git("diff", "-z", "--name-only", "-M", "-l0", "--diff-filter=A", first_mark,
                read(MARK).strip(), "--", "*.cc")
    names = [name for name in added.split("\0") if os.path.exists(name)]
    turn = int(git("rev-list", "--count", "HEAD", "--", ".", ":!*_commit"))
    return sorted({names[(turn * SAMPLE_FILES + at) % len(names)] for at in range(SAMPLE_FILES)})


def advance():
    """Moves the mark to HEAD. Returns False and leaves it if C++ files differ from HEAD."""
    if differing("HEAD"):
        return False
    with open(MARK, "w", encoding="utf-8") as file:
        file.write(git("rev-parse", "HEAD"))
    return True
