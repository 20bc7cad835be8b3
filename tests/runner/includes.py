"""Finds the C++ files that a change may have left without an include.

The unity build and clang-tidy's bundles hide a missing include, so these files are compiled alone.
An unchanged file can only break if its headers stop declaring something that it uses."""

import collections
import dataclasses
import functools
import pathlib
import re
from collections.abc import Callable

from tests.tidy import cpp

from . import generated
from .generated import read
from .marks import git, moves_since

PRECOMPILED = {target for _, _, target in
               cpp.includes(pathlib.Path(__file__).with_name("usual_headers").read_text())}
# Namespaces are not indented, so their declarations begin in the first column.
TYPE = re.compile(r"^(?:class|struct|union|enum(?: class)?) (?:\[\[.*?\]\] )?(\w+)(;?)", re.M)
OTHER = re.compile(r"^(?!class |struct |union |enum )(?:#define (\w+)|"
                   r"(?:\[\[.*?\]\] )?(?=\w)[^=;\n]*?\b(operator|\w+(?= =|[({;])))", re.M)
WORD = re.compile(r"\w+")
# Code uses these without naming them.
UNNAMED = re.compile(r"operator|formatter|hash|<.*\.h(?:pp)?>")


@dataclasses.dataclass(frozen=True)
class Header:
    includes: list[str]  # of our headers
    names: list[str]  # what it declares; `X;` for a declaration of X that is no definition


@functools.cache
def parse(text: str) -> Header:
    includes, code = cpp.includes(text), cpp.without_comments(text)
    names = ["".join(groups) for groups in TYPE.findall(code) + OTHER.findall(code)]
    return Header([target for _, quote, target in includes if quote == '"'],
                  names + [f"<{target}>" for _, quote, target in includes
                           if quote == "<" and target not in PRECOMPILED])


class Tree:
    """One version of the sources. `text_of` returns "" for a file that does not exist."""

    def __init__(self, text_of: Callable[[str], str]) -> None:
        self.text_of = text_of
        self.file = functools.cache(lambda name: parse(text_of(name)))

    def headers_of(self, name: str) -> set[str]:
        found, open_names = set(), [name]
        while open_names:
            new = set(self.file(open_names.pop()).includes) - found
            found |= new
            open_names += new
        return found

    def declared(self, headers: set[str]) -> collections.Counter[str]:
        """Counts the declarations of each name, so that a lost overload shows."""
        return collections.Counter(name for header in headers for name in self.file(header).names)


def old_text(differing: set[str], commit: str, moves: dict[str, str], name: str) -> str:
    """Returns what the file held at the commit, as if all files had had today's names."""
    if name not in differing:
        return read(name)
    old_name = next((old for old, new in moves.items() if new == name), name)
    return re.sub(r'(?<=^#include ")[^"]+', lambda header: moves.get(header[0], header[0]),
                  git("show", f"{commit}:{old_name}") or generated.headers(commit).get(name, ""),
                  flags=re.M)


def at_risk(names: list[str], differing: set[str], commit: str) -> list[str]:
    """Returns those of the files whose code differs from the commit, or may use a declaration that
    their headers had at the commit and have lost."""
    differing = differing | generated.differing(commit)
    new = Tree(read)
    old = Tree(functools.partial(old_text, differing, commit, moves_since(commit)))

    def has_lost(name: str) -> bool:
        before = old.headers_of(name)
        if not before & differing:
            return False
        now = new.headers_of(name)
        if any(not read(header) for header in now & differing):
            return True
        kept = new.declared(now)
        words = set(WORD.findall(cpp.without_comments(read(name))))
        for lost in old.declared(before) - kept:
            if lost[-1] in ";>" and (kept[lost] or kept[lost[:-1]]):
                continue  # one declaration or include is enough
            # The members of a type that is now only declared can be used without its name.
            if lost.strip("<>;") in words or UNNAMED.fullmatch(lost) or kept[lost + ";"]:
                return True
        return False

    def has_changed(name: str) -> bool:
        return name in differing and words_of(read(name)) != words_of(old.text_of(name))

    return [name for name in names if has_changed(name) or has_lost(name)]


def words_of(text: str) -> tuple[list[str], list[str]]:
    """Returns the includes and the code, without comments and layout. Only the first include keeps
    its place, because it shows that a header compiles alone."""
    headers = [target for _, _, target in cpp.includes(text)]
    code = cpp.INCLUDE.sub("", cpp.without_comments(text))
    return headers[:1] + sorted(headers[1:]), code.split()


def without_covered_headers(names: list[str]) -> list[str]:
    """Leaves out each header that one of these sources includes first, and thus compiles alone."""
    first = {target for name in names if name.endswith(".cc")
             for _, _, target in cpp.includes(read(name))[:1]
             if target == name.removesuffix(".cc") + ".h"}
    return [name for name in names if name not in first]
