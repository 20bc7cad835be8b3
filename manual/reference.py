"""The common form of the references for C++ and Python."""

import dataclasses
import re
from collections.abc import Iterator

from .markup import anchors_of
from .pages import Page

GUIDE = re.compile(r"(?<![\w/`])docs/([\w/-]+\.md)")
NAME = re.compile(r"\w+(?:(?:::|\.)\w+)?")


@dataclasses.dataclass
class Entry:
    """A type, a function, a constant or a field. Overloads are entries with the same name."""

    name: str
    declaration: str
    text: str  # Markdown
    fields: list["Entry"] = dataclasses.field(default_factory=list)
    members: list["Entry"] = dataclasses.field(default_factory=list)


@dataclasses.dataclass
class Section:
    """The public entries of a source file."""

    title: str
    source: str  # "" if the entries come from several files
    entries: list[Entry]
    text: str = ""  # Markdown


def link_guides(text: str) -> str:
    """Turns each path such as docs/guides/sdk.md into a link from a page in docs/reference."""
    return GUIDE.sub(r"[\g<0>](../\1)", text)


def reference_page(path: str, title: str, introduction: str, language: str,
                   sections: list[Section]) -> Page:
    headings = [(1, title, list[Entry]())]
    for section in sections:
        headings += [(2, section.title, []), *_headings(section.entries, 3)]
    names = [name for _, name, _ in headings]
    anchors = dict(zip(names, anchors_of(names)))
    texts = {section.title: section.text for section in sections}
    blocks = [f"# {title}", introduction]
    for level, name, overloads in headings[1:]:
        blocks += ["#" * level + " " + re.sub(r"[_*<\[]", r"\\\g<0>", name), texts.get(name, "")]
        for entry in overloads:
            blocks += [f"```{language}\n{entry.declaration}\n```", entry.text,
                       *map(_field, entry.fields)]
        own = (name, *re.split(r"::|\.", name))
        if related := [to for to in _mentions(overloads) if to in anchors and to not in own]:
            blocks.append("See " + ", ".join(f"[{to}](#{anchors[to]})" for to in related) + ".")
    return Page(path, link_guides("\n\n".join(filter(None, blocks))),
                {section.source: anchors[section.title] for section in sections if section.source})


def _headings(entries: list[Entry], level: int) -> Iterator[tuple[int, str, list[Entry]]]:
    """Yields the level, the title and the overloads of each heading."""
    for name in dict.fromkeys(entry.name for entry in entries):
        overloads = [entry for entry in entries if entry.name == name]
        yield level, name, overloads
        yield from _headings(overloads[0].members, level + 1)


def _field(field: Entry) -> str:
    text = "\\\n" + field.text if field.text else ""
    return f"- `{field.declaration}`" + text.replace("\n", "\n  ")


def _mentions(entries: list[Entry]) -> list[str]:
    """Returns the types in the declarations, and the qualified names in the texts."""
    found: list[str] = []
    for entry in entries:
        found += re.findall(r"(?<![\w:])(?:[a-z]+::)?[A-Z]\w+", entry.declaration)
        found += [name for name in NAME.findall(entry.text) if not name.isidentifier()]
        found += _mentions(entry.fields)
    return list(dict.fromkeys(found))
