"""Finds the C++ files that clang-tidy has not seen yet.

MARK names a commit up to which all is clean. It is part of the repository, so a fresh clone knows
it too."""

import hashlib
import os

from tests.tidy import cpp

from . import generated
from .marks import Mark, UnusableMark, git, is_in_history, read

CONFIG = ".clang-tidy"
MARK = Mark("tests/runner/linted_commit",
            lambda name: name.endswith((".cc", ".h")) or name == CONFIG)
# Files from before this commit were never demanded to be clean.
FIRST_MARK = "1ae2dedb"
SAMPLE_FILES = 16


def code_of(text):
    """Returns what a move leaves as it was: the code without comments, includes and layout."""
    lines = cpp.without_comments(text).splitlines()
    code = "".join("".join(line.split()) for line in lines if not cpp.INCLUDE.match(line))
    return code, text.count("NOLINT")


def settings_of(config):
    """Leaves out the header filter: it names every folder, so it changes only when files move."""
    lines = (line.strip() for line in config.splitlines())
    return [line for line in lines if line and not line.startswith(("#", "HeaderFilterRegex:"))]


def changed_files(commit, first_mark=FIRST_MARK):
    """Returns the C++ files whose code no file had at the mark's commit. If clang-tidy had other
    settings then, returns all files that have to be clean."""
    if settings_of(git("show", f"{commit}:{CONFIG}") or "") != settings_of(read(CONFIG)):
        if not is_in_history(first_mark):
            raise UnusableMark(f"{CONFIG} has changed, so the whole history is needed. In a "
                               "shallow clone, run `git fetch --unshallow`.")
        commit = first_mark
    names = MARK.differing(commit) - {CONFIG}
    old = {code_of(text) for name in names if (text := git("show", f"{commit}:{name}")) is not None}
    return {name for name in names if os.path.exists(name) and code_of(read(name)) not in old}


def headers_of(name, included):
    """Returns our headers that a file includes, also indirectly. `included` keeps the results."""
    if name not in included:
        included[name] = set()
        for _, quote, target in cpp.includes(generated.read(name)):
            if quote == '"' and (os.path.exists(target) or target in generated.headers()):
                included[name] |= {target} | headers_of(target, included)
    return included[name]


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


def sample(sources, changed, commit):
    """Returns the sources that the static analyzer checks. It draws only changed ones, so that no
    change fails for a finding in a file that it has not touched.

    The product comes before its tests, and a folder stays together, so that it fills one bundle.
    The mark's commit orders the folders. So the sample stays the same while findings are mended."""
    def rank(name):
        folder = hashlib.sha256((commit + os.path.dirname(name)).encode()).digest()
        return name.startswith("tests/"), folder, name

    return set(sorted(changed.intersection(sources), key=rank)[:SAMPLE_FILES])
