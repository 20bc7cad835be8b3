"""Generates the reference of the Python package from its sources, without importing them.

Debian's mkdocstrings cannot do this. It reads no `#:` comments, and it takes the blocking methods,
such as `get = _call(AsyncBucket.get)`, for plain attributes."""

import ast
import copy
import dataclasses
import re
from collections.abc import Iterator
from pathlib import Path

from .pages import Page
from .reference import Entry, Section, reference_page

PACKAGE = "client/python/coterie"
LINE_COLUMNS = 76
INTRODUCTION = """\
This page is generated from the docstrings of the package `coterie`. The
[guide](../guides/python.md) shows how to install and use it. Import all names from `coterie`."""

# These methods need no docstring.
STATEMENTS = {"__enter__": "Lets you use the object in a `with` statement.",
              "__aenter__": "Lets you use the object in an `async with` statement."}

Function = ast.FunctionDef | ast.AsyncFunctionDef


def python_reference(root: Path) -> Page:
    package = Package(root / PACKAGE)
    exports = package.modules["__init__"]
    sections = []
    for statement in exports.body:
        if isinstance(statement, ast.ImportFrom) and (module := statement.module):
            entries = {entry.name: entry for entry in package.entries(module)}
            sections.append(Section(f"coterie.{module}", f"{PACKAGE}/{module}.py",
                                    [entries[alias.name] for alias in statement.names]))
    sections.append(Section("Short names for types", "", _aliases(package, sections)))
    page = reference_page("docs/reference/python.md", "Python reference",
                          f"{INTRODUCTION}\n\n{ast.get_docstring(exports)}", "python", sections)
    return dataclasses.replace(page, sources=page.sources | {PACKAGE: ""})


class Package:
    """The parsed modules of a package."""

    def __init__(self, folder: Path) -> None:
        texts = {file.stem: file.read_text(encoding="utf-8")
                 for file in sorted(folder.glob("*.py"))}
        self.modules = {name: ast.parse(text) for name, text in texts.items()}
        self._lines = {name: text.splitlines() for name, text in texts.items()}
        self._classes = {node.name: node for name, module in self.modules.items()
                         for node in module.body
                         if isinstance(node, ast.ClassDef) and not name.startswith("_")}

    def entries(self, module: str) -> Iterator[Entry]:
        for node in self.modules[module].body:
            if isinstance(node, ast.ClassDef):
                yield self._class(module, node)
            elif isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
                yield _function(node, node.name)
            elif name := _assigned_name(node):
                yield Entry(name, ast.unparse(node), self._comment(module, node))

    def _class(self, module: str, node: ast.ClassDef) -> Entry:
        bases = ", ".join(map(ast.unparse, node.bases))
        entry = Entry(node.name, f"class {node.name}({bases})".removesuffix("()"),
                      ast.get_docstring(node) or "")
        # Users call only the constructors that have a docstring.
        constructor = self._method(node.name, "__init__") or self._method(bases, "__init__")
        if constructor and (text := ast.get_docstring(constructor)):
            entry.declaration = _signature(f"class {node.name}", constructor.args, "")
            entry.text += "\n\n" + text
        for member in [*node.body, *self._attributes(node)]:
            if isinstance(member, ast.FunctionDef | ast.AsyncFunctionDef):
                method = _function(member, f"{node.name}.{member.name}")
                is_special = member.name.endswith("__") and member.name != "__init__"
                if not member.name.startswith("_") or (is_special and method.text):
                    entry.members.append(method)
            elif (name := _assigned_name(member)) and not name.startswith("_"):
                if wrapped := self._wrapped(member):
                    entry.members.append(_blocking(_function(wrapped, f"{node.name}.{name}")))
                else:
                    entry.fields.append(
                        Entry(name, _field(member, name), self._comment(module, member)))
        return entry

    def _method(self, owner: str, name: str) -> Function | None:
        body = self._classes[owner].body if owner in self._classes else []
        return next((node for node in body if isinstance(
            node, ast.FunctionDef | ast.AsyncFunctionDef) and node.name == name), None)

    def _attributes(self, node: ast.ClassDef) -> list[ast.stmt]:
        """Returns the constructor's assignments to `self`."""
        constructor = self._method(node.name, "__init__")
        return [each for each in (constructor.body if constructor else [])
                if ast.unparse(each).startswith("self.")]

    def _wrapped(self, assignment: ast.stmt) -> Function | None:
        """Returns AsyncBucket.get for `get = _call(AsyncBucket.get)`."""
        match = re.match(r"\w+ = _\w+\((\w+)\.(\w+)", ast.unparse(assignment))
        return self._method(match[1], match[2]) if match else None

    def _comment(self, module: str, node: ast.stmt) -> str:
        """Returns the `#:` lines above a statement."""
        lines: list[str] = []
        for line in reversed(self._lines[module][:node.lineno - 1]):
            if not line.lstrip().startswith("#:"):
                break
            lines.insert(0, line.lstrip()[3:])
        return "\n".join(lines)


def _aliases(package: Package, sections: list[Section]) -> list[Entry]:
    """Returns the aliases, such as Data, that signatures use although they are not exported."""
    exported = [entry for section in sections for entry in section.entries]
    used = {name for entry in exported for each in (entry, *entry.members)
            for name in re.findall(r"\b[A-Z][a-z]\w*", each.declaration)}
    used -= {entry.name for entry in exported}
    return sorted((entry for module in package.modules for entry in package.entries(module)
                   if entry.name in used and entry.declaration.startswith(f"{entry.name} = ")),
                  key=lambda entry: entry.name)


def _assigned_name(node: ast.stmt) -> str | None:
    if isinstance(node, ast.Assign | ast.AnnAssign):
        target = node.targets[0] if isinstance(node, ast.Assign) else node.target
        name = ast.unparse(target).removeprefix("self.")
        return name if name.isidentifier() else None
    return None


def _field(node: ast.stmt, name: str) -> str:
    if not isinstance(node, ast.AnnAssign):
        return name
    is_constant = isinstance(node.value, ast.Constant) and node.simple
    return ast.unparse(node) if is_constant else f"{name}: {ast.unparse(node.annotation)}"


def _function(node: Function, name: str) -> Entry:
    marks = "".join(f"@{ast.unparse(mark)}\n" for mark in node.decorator_list)
    keyword = "async def" if isinstance(node, ast.AsyncFunctionDef) else "def"
    result = f" -> {ast.unparse(node.returns)}" if node.returns else ""
    return Entry(name, marks + _signature(f"{keyword} {node.name}", node.args, result),
                 ast.get_docstring(node) or STATEMENTS.get(node.name) or "")


def _blocking(method: Entry) -> Entry:
    """Turns a method of an asyncio class into its blocking twin."""
    declaration = method.declaration.replace("async def", "def")
    declaration = re.sub(r"-> AsyncGenerator\[(.*), None\]", r"-> Iterator[\1]", declaration)
    return dataclasses.replace(method, declaration=declaration.replace("-> Async", "-> "))


def _signature(head: str, arguments: ast.arguments, tail: str) -> str:
    arguments = copy.copy(arguments)
    arguments.args = [each for each in arguments.args if each.arg not in ("self", "cls")]
    text = re.sub(r"(?<=[\w\]])=", " = ", ast.unparse(arguments))
    text = re.sub(r" = _\w+", " = ...", text)  # hides a private default
    if len(head + text + tail) + 2 <= LINE_COLUMNS:
        return f"{head}({text}){tail}"
    # A comma separates two parameters if a name and its type follow, or a star.
    return f"{head}(\n    " + re.sub(r", (?=\w+:|\*)", ",\n    ", text) + f",\n){tail}"
