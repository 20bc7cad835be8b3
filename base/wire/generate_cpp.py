#!/usr/bin/env python3
"""Writes the structs of the messages, and the code that copies them to and from their tables.

    generate_cpp.py OUTPUT... SCHEMA...

The top of messages.fbs explains the attributes. The codec does not depend on the C++ types of the
members: overloads in fields.h and frame_builder.h convert them. mapping.h describes the codec.
"""

import pathlib
import re
import sys
import textwrap
from dataclasses import dataclass

NUMBER_BYTES = {"bool": 1, "ubyte": 1, "ushort": 2, "uint": 4, "ulong": 8}
NUMBER_TYPES = {name: "bool" if name == "bool" else f"std::uint{8 * size}_t"
                for name, size in NUMBER_BYTES.items()}
OFFSET_BYTES = 4
MAIN_HEADER = "messages.h"
HEADER_START = "#pragma once\n\n" + "".join(
    f"#include <{name}>\n"
    for name in ("cstddef", "cstdint", "optional", "type_traits", "utility", "vector")) + "\n"


@dataclass
class Field:
    name: str
    type: str  # without the brackets of a vector
    shape: str  # "number", "struct", "table", "bytes", or "numbers", "structs", "tables"
    attributes: dict[str, str]
    comment: str  # at the end of its line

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
class Definition:
    """A table, struct or enum of the schema."""
    keyword: str
    name: str
    attributes: dict[str, str]
    comment: str
    body: str
    header: str
    lines: list[Field | str]  # of a table: its fields, comments and blank lines

    @property
    def cpp_name(self) -> str:
        return self.attributes.get("as", self.name)

    @property
    def fields(self) -> list[Field]:
        return [line for line in self.lines if isinstance(line, Field)]

    @property
    def kinds(self) -> list[str]:
        return self.attributes.get("kind", "").split()

    @property
    def values(self) -> list[str]:
        """The values of an enum, as C++ names them."""
        entries = re.sub(r"//.*", "", self.body) if self.keyword == "enum" else ""
        return [f"{self.cpp_name}::{name}" for name in re.findall(r"(\w+)[^,]*", entries)]


Schema = dict[str, Definition]


# Reading the schema.

def parse_attributes(text: str | None) -> dict[str, str]:
    return dict(re.findall(r'(\w+)(?:\s*:\s*"([^"]*)")?', text or ""))


def parse_field(text: str, comment: str, schema: Schema) -> Field:
    found = re.fullmatch(r"(\w+)\s*:\s*(\[?)(\w+)\]?\s*(?:\((.*)\))?", text, re.DOTALL)
    if not found or comment[:2] not in ("", "//"):
        sys.exit(f"the codec does not support this field: {text}; {comment}")
    name, is_vector, kind, attributes = found.groups()
    if kind not in NUMBER_BYTES and (kind not in schema or schema[kind].keyword == "enum"):
        sys.exit(f"a field needs an unsigned number, or an earlier table or struct: {text}")
    shape = "number" if kind in NUMBER_BYTES else schema[kind].keyword
    if is_vector:
        shape = "bytes" if kind == "ubyte" else shape + "s"
    field = Field(name, kind, shape, parse_attributes(attributes), comment)
    if is_vector and "most" not in field.attributes:
        sys.exit(f"a vector needs the attribute `most`: {text}")
    return field


def parse_lines(body: str, schema: Schema) -> list[Field | str]:
    lines = re.findall(r"\n *(?:(?://.*)?$|\S[^;]*.*)", body.rstrip(), re.MULTILINE)
    if "".join(lines) != body.rstrip():
        sys.exit(f"each field needs a line of its own: {body}")
    parsed: list[Field | str] = []
    for line in map(str.strip, lines):
        text, _, comment = line.partition(";")
        is_field = line[:2] not in ("", "//")
        parsed.append(parse_field(text, comment.strip(), schema) if is_field else line)
    return parsed


def parse(text: str) -> Schema:
    schema: Schema = {}
    header, introduction = MAIN_HEADER, ""
    for block in re.split(r"\n\n+(?=\S)", text.strip()):
        if section := re.match(r"// C\+\+ header: (\S+)\n?", block):
            header, introduction = section[1], block[section.end():]
        elif found := re.fullmatch(r"((?://[^\n]*\n)*)(table|struct|enum) (\w+)([^{]*)\{(.*)\}",
                                   block, re.DOTALL):
            comment, keyword, name, attributes, body = found.groups()
            schema[name] = Definition(
                keyword, name, parse_attributes(attributes.partition("(")[2]),
                f"{introduction}\n\n{comment}".lstrip(), body, header,
                parse_lines(body, schema) if keyword == "table" else [])
            introduction = ""
        elif re.search(r"^(table|struct|enum) ", block, re.MULTILINE):
            sys.exit(f"a definition needs blank lines around it: {block}")
    return schema


# The structs.

def with_own_type(schema: Schema) -> list[Definition]:
    """Returns the tables and enums for which a C++ type is generated."""
    taken = {"BytesView"}
    found = []
    for each in schema.values():
        if each.keyword != "struct" and each.cpp_name not in taken:
            taken.add(each.cpp_name)
            found.append(each)
    return found


def members(table: Definition) -> dict[str, list[Field]]:
    """Returns the name of each member of the struct, with the fields that fill it."""
    found: dict[str, list[Field]] = {}
    for field in table.fields:
        found.setdefault(field.member.split(".")[1], []).append(field)
    return found


def member_type(field: Field, schema: Schema) -> str:
    if "as" in field.attributes or field.shape == "bytes":
        return field.attributes.get("as", "BytesView")
    if field.shape == "tables" and "small_list" in schema[field.type].attributes:
        return schema[field.type].attributes["small_list"]
    entry = NUMBER_TYPES.get(field.type) or schema[field.type].cpp_name
    if field.shape == "table" and "sparse" not in field.attributes:
        return f"std::optional<{entry}>"
    return f"std::vector<{entry}>" if field.shape.endswith("s") else entry


def declare_member(name: str, field: Field, schema: Schema) -> str:
    cpp_type = member_type(field, schema)
    defaults = dict.fromkeys(NUMBER_TYPES.values(), "0")
    defaults["bool"] = "true" if field.negation else "false"
    defaults |= {each.cpp_name: each.values[0] for each in schema.values() if each.values}
    if (field.shape, field.type) == ("number", "ubyte") and cpp_type != "Quorum":
        defaults.setdefault(cpp_type, "{}")  # it is an enum, so no constructor would set it
    initial = field.attributes.get("initial", defaults.get(cpp_type))
    declaration = f"{cpp_type} {name} = {initial};" if initial else f"{cpp_type} {name};"
    return f"{declaration}  {field.comment}".rstrip()


def define(definition: Definition, schema: Schema) -> str:
    """Returns the C++ definition of an enum or a table, with the types that are nested in it."""
    name = definition.cpp_name.split("::")[-1]
    if definition.keyword == "enum":
        return f"{definition.comment}enum class {name} : std::uint8_t {{{definition.body}}};\n"
    lines = [define(each, schema) for each in schema.values()
             if each.cpp_name.startswith(name + "::")]
    names = {fields[0].name: member for member, fields in members(definition).items()}
    for line in definition.lines:
        if isinstance(line, str):
            lines.append(line.removeprefix("// C++: "))
        elif line.name in names:
            lines.append(declare_member(names[line.name], line, schema))
    body = textwrap.indent("".join(line + "\n" for line in lines), "  ")
    small_list = definition.attributes.get("small_list")
    alias = f"using {small_list} = SmallVector<{name}, 1>;\n" if small_list else ""
    return f"{definition.comment}struct {name} {{\n{body}}};\n{alias}"


def structs_header(header: str, schema: Schema) -> str:
    own = [each for each in with_own_type(schema) if each.header == header]
    used = {schema[field.type].header for each in own for field in each.fields
            if field.shape.startswith("table")} | {MAIN_HEADER}
    code = "\n".join(define(each, schema) for each in own if "::" not in each.cpp_name)
    return source(["field_types.h", *sorted(used - {header})],
                  re.sub(r"(?<=\S)( +)// ", r"\1///< ", code))


# The views that a struct holds.

def use_member(name: str, fields: list[Field], schema: Schema) -> list[str]:
    member, cpp_type = f"message.{name}", member_type(fields[0], schema)
    if fields[0].shape == "tables":
        return [f"for (auto& entry : {member}) use_views(entry, use);"]
    if cpp_type.startswith("std::optional"):
        return [f"if ({member}) use_views(*{member}, use);"]
    has_views = any(field.shape in ("bytes", "table") for field in fields)
    return [f"use_views({member}, use);"] if has_views and "vector" not in cpp_type else []


def use_views(table: Definition, schema: Schema) -> str:
    lines = "".join(f"  {line}\n" for name, fields in members(table).items()
                    for line in use_member(name, fields, schema))
    parameters = "{}& message, const auto& use" if lines else "{}& /*message*/, const auto& /*use*/"
    return f"void use_views({parameters.format(table.cpp_name)}) {{\n{lines}}}\n"


def views_header(schema: Schema) -> str:
    return source(["codec.h"], """\
/// Each overload calls `use` with every view in its first argument. `use` may change the view.
void use_views(BytesView& view, const auto& use) {
  use(view);
}

void use_views(Key& key, const auto& use) {
  auto& [bucket, partition_key, sort_key] = key;
  use(partition_key);
  use(sort_key);
}

""" + "\n".join(use_views(each, schema) for each in with_own_type(schema)
                if each.keyword == "table"))


# The codec.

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


def read_table(table: Definition) -> list[str]:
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


def write_table(table: Definition) -> list[str]:
    outside = [field for field in table.fields if not field.is_inline]
    if "backwards" in table.attributes:
        outside.reverse()
    # This is the order of flatc's Create functions: the widest first, and the last of them first.
    inside = sorted(table.fields, key=lambda field: (
        NUMBER_BYTES[field.type] if field.shape == "number" else OFFSET_BYTES))[::-1]
    return [*(f"const Place {field.name}_place = {place(field)};" for field in outside),
            "frame.begin_table();", *map(add_field, inside), "return frame.end_table();"]


def bulk(table: Definition) -> list[str]:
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


def mapping(table: Definition) -> str:
    return (f"template <>\nstruct Mapping<fb::{table.name}> {{\n  using Table = fb::{table.name};\n"
            + function("void read(const Table& table, auto& message, Fields& fields)",
                       read_table(table))
            + function("Place write(FrameBuilder& frame, const auto& message)", write_table(table))
            + function("std::optional<BytesView> bulk(const auto& message)", bulk(table))
            + "};\n")


def message(table: Definition) -> str:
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


def known_values(enum: Definition) -> str:
    name = enum.cpp_name
    first, *_, last = [name + "{}", name + "{255}"] if "open" in enum.attributes else enum.values
    return f"constexpr auto known_values({name}) {{\n  return std::pair({first}, {last});\n}}\n"


def kinds_header(schema: Schema) -> str:
    visits = "".join(f"  visit(Kind::{kind}, std::type_identity<{table.name}>{{}});\n"
                     for table in schema.values() for kind in table.kinds)
    return source(["codec.h"], "\n".join([
        "/// Calls `visit` with each kind of frame and the type of its message.\n"
        f"constexpr void for_each_kind(const auto& visit) {{\n{visits}}}\n",
        *(known_values(each) for each in schema.values() if each.keyword == "enum")]))


def codec(schema: Schema) -> str:
    tables = [each for each in schema.values() if each.keyword == "table"]
    return source(["mapping.h", "rules.h"], "\n".join(
        [*map(mapping, tables), *(message(table) for table in tables if table.kinds)]))


# The files.

def source(includes: list[str], code: str) -> str:
    head = "".join(f'#include "base/wire/{name}"\n' for name in includes)
    return f"{head}\nnamespace coterie::wire {{\n\n{code}\n}}  // namespace coterie::wire\n"


def main(paths: list[pathlib.Path]) -> None:
    schema = parse("\n".join(path.read_text("utf-8") for path in paths if path.suffix == ".fbs"))
    headers = {each.header for each in schema.values()}
    texts = {header: structs_header(header, schema) for header in headers}
    texts |= {"messages_codec.cc": codec(schema), "messages_kinds.h": kinds_header(schema),
              "messages_views.h": views_header(schema)}
    outputs = {path.name: path for path in paths if path.suffix != ".fbs"}
    if differing := sorted(outputs.keys() ^ texts.keys()):
        sys.exit(f"meson.build and the schema must name the same headers: {', '.join(differing)}")
    for name, path in outputs.items():
        text = ("// Made from base/wire/*.fbs by generate_cpp.py. Do not edit.\n"
                + (HEADER_START if path.suffix == ".h" else "") + texts[name])
        # An unchanged header keeps its time, so that its users are not compiled again.
        if not path.exists() or path.read_text("utf-8") != text:
            path.write_text(text, "utf-8")


main([pathlib.Path(argument) for argument in sys.argv[1:]])
