#!/usr/bin/env python3
"""Writes the code that copies messages between their structs and their FlatBuffers tables.

    generate_codec.py SCHEMA CODEC_CC KINDS_H

The top of the schema explains its attributes. This program knows nothing about the C++ types of
the members: overloads in fields.h and frame_builder.h convert them. mapping.h describes the output.
"""

import pathlib
import re
import sys
from dataclasses import dataclass

NUMBER_BYTES = {"bool": 1, "ubyte": 1, "ushort": 2, "uint": 4, "ulong": 8}
OFFSET_BYTES = 4


@dataclass
class Field:
    name: str
    type: str  # without the brackets of a vector
    shape: str  # "number", "struct", "table", "bytes", or "numbers", "structs", "tables"
    attributes: dict[str, str]

    @property
    def member(self) -> str:
        path = self.attributes.get("member", self.name).lstrip("!")
        return "message" if path == "." else f"message.{path}"

    @property
    def negation(self) -> str:
        return "!" if self.attributes.get("member", "").startswith("!") else ""

    @property
    def is_inline(self) -> bool:
        """Whether the table holds the value itself, and not an offset to it."""
        return self.shape in ("number", "struct")

    @property
    def called(self) -> str:
        words = self.name.replace("_", " ")
        article = "" if self.is_inline else "the " if self.shape == "bytes" else "the list of "
        return '"' + self.attributes.get("called", article + words) + '"'


@dataclass
class Table:
    name: str
    attributes: dict[str, str]
    fields: list[Field]

    @property
    def kinds(self) -> list[str]:
        return self.attributes.get("kind", "").split()


def parse_attributes(text: str | None) -> dict[str, str]:
    return dict(re.findall(r'(\w+)(?:\s*:\s*"([^"]*)")?', text or ""))


def parse_field(text: str, structs: list[str]) -> Field:
    found = re.fullmatch(r"(\w+)\s*:\s*(\[?)(\w+)\]?\s*(?:\((.*)\))?", text, re.DOTALL)
    if not found:
        sys.exit(f"the codec does not support this field: {text}")
    name, is_vector, kind, attributes = found.groups()
    shape = "number" if kind in NUMBER_BYTES else "struct" if kind in structs else "table"
    if is_vector:
        shape = "bytes" if kind == "ubyte" else shape + "s"
    field = Field(name, kind, shape, parse_attributes(attributes))
    if is_vector and "most" not in field.attributes:
        sys.exit(f"a vector needs the attribute `most`: {text}")
    return field


def parse(schema: str) -> list[Table]:
    schema = re.sub(r"//.*", "", schema)
    structs = re.findall(r"\bstruct (\w+)", schema)
    return [Table(name, parse_attributes(attributes),
                  [parse_field(text.strip(), structs) for text in body.split(";")[:-1]])
            for name, attributes, body in re.findall(r"\btable (\w+)([^{]*)\{([^}]*)\}", schema)]


def call_rule(attributes: dict[str, str], which: str = "rule") -> list[str]:
    return [f"rules::{attributes[which]}(message, fields);"] if which in attributes else []


def read_field(field: Field) -> list[str]:
    arguments = [f"{field.negation}table.{field.name}()", field.member, field.called]
    if "most" in field.attributes:
        arguments.append(field.attributes["most"])
    arguments += [f"[&] {{ {call} }}" for call in call_rule(field.attributes, "entry_rule")]
    lines = [f"fields.read({', '.join(arguments)});"]
    if "nonempty" in field.attributes:
        lines.append(f"fields.require_nonempty({field.member}, {field.called});")
    return lines + call_rule(field.attributes)


def read_table(table: Table) -> list[str]:
    fields = sorted(table.fields, key=lambda field: "read_first" not in field.attributes)
    return [line for field in fields for line in read_field(field)] + call_rule(table.attributes)


def place(field: Field) -> str:
    """Returns the expression that writes a vector or a nested table, and yields its place."""
    if field.shape == "bytes":
        value = f"to_fb({field.member})"
        if "cut" in field.attributes:
            value += f".substr(0, {field.attributes['most']})"
        how = next((name for name in ("bulk", "required") if name in field.attributes), "bytes")
        return f"frame.{how}({value})"
    table = f"<fb::{field.type}>" if field.shape.startswith("table") else ""
    call = f"write_{field.shape}{table}(frame, {field.member})"
    return f"is_empty({field.member}) ? 0 : {call}" if "sparse" in field.attributes else call


def add_field(field: Field) -> str:
    slot = f"Table::VT_{field.name.upper()}"
    if not field.is_inline:
        return f"frame.add_place({slot}, {field.name}_place);"
    call = f"frame.add_{field.shape}({slot}, {field.negation}to_fb({field.member}));"
    return f"if (!is_empty({field.member})) {call}" if "sparse" in field.attributes else call


def write_table(table: Table) -> list[str]:
    outside = [field for field in table.fields if not field.is_inline]
    if "backwards" in table.attributes:
        outside.reverse()
    # This is the order of flatc's Create functions: the widest first, and the last of them first.
    inside = sorted(table.fields, key=lambda field: (
        NUMBER_BYTES[field.type] if field.shape == "number" else OFFSET_BYTES))[::-1]
    return [*(f"const Place {field.name}_place = {place(field)};" for field in outside),
            "frame.begin_table();", *map(add_field, inside), "return frame.end_table();"]


def bulk(table: Table) -> list[str]:
    for field in table.fields:
        if "bulk" in field.attributes and field.shape == "bytes":
            return [f"return {field.member};"]
        if "bulk" in field.attributes:
            return [f"if ({field.member}.empty()) return std::nullopt;",
                    f"return Mapping<fb::{field.type}>::bulk({field.member}.front());"]
    return ["return std::nullopt;"]


def function(head: str, body: list[str]) -> str:
    head = re.sub(r"(\(|, )", r"\1[[maybe_unused]] ", head)
    lines = "".join(f"    {line}\n" for line in ["using namespace limits;", *body])
    return f"  static {head} {{\n{lines}  }}\n"


def mapping(table: Table) -> str:
    return (f"template <>\nstruct Mapping<fb::{table.name}> {{\n  using Table = fb::{table.name};\n"
            + function("void read(const Table& table, auto& message, Fields& fields)",
                       read_table(table))
            + function("Place write(FrameBuilder& frame, const auto& message)", write_table(table))
            + function("std::optional<BytesView> bulk(const auto& message)", bulk(table))
            + "};\n")


def message(table: Table) -> str:
    name, kinds = table.name, table.kinds
    return f"""template <>
struct Message<{name}> : Mapping<fb::{name}> {{
  static constexpr std::string_view name = "{kinds[0]}";
  static constexpr std::array kinds{{{", ".join("Kind::" + kind for kind in kinds)}}};
  static constexpr bool is_hot = {str("hot" in table.attributes).lower()};
}};
template Bytes encode(const {name}&, {"Kind, " if len(kinds) > 1 else ""}const Envelope&);
template Result<{name}> decode(BytesView);
"""


def write(path: str, head: str, code: str) -> None:
    with open(path, "w", encoding="utf-8") as file:
        file.write(f"// Made from messages.fbs by generate_codec.py. Do not edit.\n{head}\n\n"
                   f"namespace coterie::wire {{\n\n{code}\n}}  // namespace coterie::wire\n")


def main(codec_cc: str, kinds_h: str, *schemas: str) -> None:
    tables = parse("".join(pathlib.Path(each).read_text(encoding="utf-8") for each in schemas))
    write(codec_cc, '#include "base/wire/mapping.h"\n#include "base/wire/rules.h"',
          "\n".join([*map(mapping, tables), *(message(table) for table in tables if table.kinds)]))
    visits = "".join(f"  visit(Kind::{kind}, std::type_identity<{table.name}>{{}});\n"
                     for table in tables for kind in table.kinds)
    write(kinds_h, '#pragma once\n#include <type_traits>\n#include "base/wire/codec.h"',
          "/// Calls `visit` with each kind of frame and the type of its message.\n"
          f"constexpr void for_each_kind(const auto& visit) {{\n{visits}}}\n")


main(*sys.argv[1:])
