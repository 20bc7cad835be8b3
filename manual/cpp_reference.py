"""Generates the reference of the C++ SDK from its headers, which Doxygen parses."""

import re
import textwrap
from collections.abc import Iterator
from pathlib import Path
from xml.etree.ElementTree import Element, parse

from .faults import run
from .pages import Page
from .reference import Entry, Section, reference_page

MAIN_HEADER = "client/client.h"
# The reference also shows these headers, because the SDK's functions use their types.
BASE_HEADERS = ("base/error.h", "base/bytes.h")
# From each of these headers, the reference shows only the listed types.
BORROWED = {"base/hlc.h": "Timestamp", "base/ids.h": "Id PartitionId EpochNumber",
            "base/wire/batch.h": "wire::Condition wire::Action",
            "base/wire/field_types.h": "wire::Quorum",
            "base/wire/merging.h": "merging::Verb merging::Operation merging::Failure",
            "base/wire/range_shape.h": "wire::RangeShape"}
WIRE_SCHEMA = "base/wire/messages.fbs"
# A plain comment explains the declarations below it, up to a blank line or another comment. If a
# blank line follows it, it is a heading, and reaches to the next heading if there is one.
PLAIN = r"(?:^(?:  )?// .*\n)+"
GROUP = re.compile(rf"({PLAIN})(?=(\n(?s:.*?){PLAIN}\n|\n?(?:^ *[^/ \n].*\n)*))", re.M)
# Moves and destructors are shown only if they have a comment.
ROUTINE = re.compile(r"~.*|.*\(\w+&& other\) noexcept")
LINE_COLUMNS = 76
INTRODUCTION = """\
This page is generated from the headers of `libcoterie`. The [guide](../guides/sdk.md) shows how to
build and write a program. The names of `client/` are in the namespace `coterie::client`, and those
of `base/` in `coterie`."""


def cpp_reference(root: Path, scratch: Path) -> Page:
    headers = [str(file.relative_to(root)) for file in sorted(root.glob("client/*.h"))]
    headers = list(dict.fromkeys([MAIN_HEADER, *headers, *BASE_HEADERS]))
    texts = {header: (root / header).read_text(encoding="utf-8")
             for header in [*headers, *BORROWED]}
    schema = (root / WIRE_SCHEMA).read_text(encoding="utf-8")
    sections = {header: Section(header, header, [], _introduction(texts[header]))
                for header in headers}
    others = Section("Other types in signatures", "", [])
    for element, entry in sorted(_entries(_run_doxygen(texts, root, scratch), texts),
                                 key=lambda row: _place(row[0])):
        for each in (entry, *entry.fields):
            _add_wire_values(each, schema)
        if (header := _place(element)[0]) in sections:
            sections[header].entries.append(entry)
        elif entry.name in BORROWED[header].split():
            others.entries.append(entry)
    return reference_page("docs/reference/cpp.md", "C++ reference", INTRODUCTION, "cpp",
                          [*sections.values(), others])


def _introduction(header: str) -> str:
    """Returns the comment above the namespace. Doxygen would merge those of all headers."""
    comment = re.search(r"(?m)(^///.*\n)+(?=namespace)", header)
    return re.sub(r"(?m)^/// ?", "", comment[0]) if comment else ""


def _group_comments(header: str, line: int) -> Iterator[str]:
    """Yields the plain comments that explain the declaration in this line."""
    for group in GROUP.finditer(header):
        if header.count("\n", 0, group.start(2)) < line <= header.count("\n", 0, group.end(2)):
            yield re.sub(r"(?m)^ *// ", "", group[1]).strip()


def _run_doxygen(texts: dict[str, str], root: Path, scratch: Path) -> list[Element]:
    """Returns the namespaces, classes and structs."""
    for header, text in texts.items():
        # Convert /// comments to /** */, because Doxygen splits some of them after the first line.
        # Its option MULTILINE_CPP_IS_BRIEF would instead join the comments of neighboring members.
        text = re.sub(r"(?m)(^ *///(?!<).*\n)+", lambda lines: re.sub(
            r"(?m)^( *)///", r"\1 * ", lines[0]).replace(" * ", "/**", 1)[:-1] + " */\n", text)
        text = text.replace(" local = ", " local= ")  # Doxygen would take this name for a keyword
        (scratch / header).parent.mkdir(parents=True, exist_ok=True)
        (scratch / header).write_text(text.replace("[[nodiscard]] ", ""), encoding="utf-8")
    run(["doxygen", str(root / "manual/Doxyfile")], scratch)
    return [compound for file in sorted(scratch.glob("xml/*.xml"))
            for compound in parse(file).iterfind("compounddef")]


def _entries(compounds: list[Element], texts: dict[str, str]) -> Iterator[tuple[Element, Entry]]:
    for compound in compounds:
        kind = compound.get("kind")
        scope = re.sub(r"^coterie::(client::)?", "", _plain(compound, "compoundname") + "::")
        if kind == "namespace":
            yield from ((each, _member(each, scope, texts)) for each in _public_members(compound))
        elif kind in ("class", "struct") and compound.get("prot") == "public":
            name = scope.removesuffix("::")
            entry = Entry(name, f"{_template(compound)}{kind} {name}", _comment(compound))
            for member in _public_members(compound):
                if ROUTINE.fullmatch(_plain(member, "name") + _plain(member, "argsstring")) and \
                        not _comment(member):
                    continue
                is_field = member.get("kind") in ("variable", "typedef")
                (entry.fields if is_field else entry.members).append(_member(member, scope, texts))
            yield compound, entry


def _public_members(compound: Element) -> list[Element]:
    return sorted(compound.iterfind("sectiondef/memberdef[@prot='public']"), key=_place)


def _place(element: Element) -> tuple[str, int]:
    location = next(element.iterfind("location"))
    return location.attrib["file"], int(location.attrib["line"])


def _member(member: Element, scope: str, texts: dict[str, str]) -> Entry:
    name, kind, type_ = _plain(member, "name"), member.get("kind"), _plain(member, "type")
    header, line = _place(member)
    comments = [_comment(member), *_group_comments(texts[header], line)]
    entry = Entry(scope + name, "", "\n\n".join(filter(None, comments)))
    words = [word for word in ("static", "explicit", "constexpr") if member.get(word) == "yes"]
    head = " ".join(filter(None, [*(word for word in words if word not in type_), type_, name]))
    if kind == "typedef":
        entry.declaration = f"using {name} = {type_}{_plain(member, 'argsstring')}"
    elif kind == "enum":
        entry.declaration = f"enum class {name}"
        entry.fields = [Entry("", _plain(value, "name"), _comment(value))
                        for value in member.iterfind("enumvalue")]
    elif kind == "function":
        entry.declaration = _signature(head, member)
    else:
        value = _plain(member, "initializer").removesuffix("{}").removesuffix("= ")
        entry.declaration = head + _plain(member, "argsstring") + re.sub("^=", " =", value)
    entry.declaration = _template(member) + entry.declaration
    return entry


def _signature(head: str, function: Element) -> str:
    parameters = [" = ".join(filter(None, [_parameter(each), _plain(each, "defval")]))
                  for each in function.iterfind("param")]
    tail = _plain(function, "argsstring").rpartition(")")[2]
    tail = re.sub(r" ?= ?", " = ", tail)
    line = f"{head}({', '.join(parameters)}){tail}"
    if len(line) <= LINE_COLUMNS:
        return line
    return f"{head}(\n    " + ",\n    ".join(parameters) + f"){tail}"


def _parameter(parameter: Element) -> str:
    return f"{_plain(parameter, 'type')} {_plain(parameter, 'declname')}".strip()


def _template(element: Element) -> str:
    parameters = ", ".join(map(_parameter, element.iterfind("templateparamlist/param")))
    return f"template <{parameters}>\n" if parameters else ""


def _plain(element: Element, tag: str) -> str:
    """Returns the text of a child, without the spaces that Doxygen adds to types."""
    text = "".join(part for child in element.iterfind(tag) for part in child.itertext())
    text = re.sub(r"(?<=<) | (?=[>&*])", "", " ".join(text.split()))
    return re.sub(r"&(?=\w)", "& ", text)


def _comment(element: Element) -> str:
    parts = [*element.iterfind("briefdescription"), *element.iterfind("detaileddescription")]
    return "".join(map(_markdown, parts)).strip()


def _markdown(element: Element) -> str:
    if element.tag == "computeroutput":
        return f"`{''.join(element.itertext())}`"
    if element.tag == "verbatim":
        return f"\n\n```cpp\n{textwrap.dedent(element.text or '').strip()}\n```\n\n"
    inner = (element.text or "").strip("\n") + "".join(
        _markdown(child) + (child.tail or "").strip("\n") for child in element)
    forms = {"para": "{}\n\n", "itemizedlist": "\n{}", "listitem": "- {}"}
    return forms.get(element.tag, "{}").format(inner)


def _add_wire_values(entry: Entry, schema: str) -> None:
    """Lists the values of an alias whose enum the build generates from the schema."""
    if (alias := re.fullmatch(r"using \w+ = wire::(\w+)", entry.declaration)) and \
            (enum := re.search(rf"enum {alias[1]}:\w+ {{(.*?)}}", schema, re.S)):
        values = ", ".join(f"`{name}`" for name in re.findall(r"(\w+) = \d", enum[1]))
        entry.text = f"{entry.text}\n\nThe values are {values}.".lstrip()
