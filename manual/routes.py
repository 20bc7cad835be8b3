"""Generates the page of the HTTP routes from the OpenAPI file."""

# mypy: disable-error-code="import"

import json
import textwrap
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml

from .pages import OPENAPI, Page
from .reference import link_guides

METHODS = ("get", "head", "put", "post", "patch", "delete")
# The keywords of a schema that limit a value, and how the page says them.
BOUNDS = {"default": "default {}", "minimum": "at least {}", "maximum": "at most {}",
          "minLength": "length at least {}", "maxLength": "length at most {}",
          "minItems": "length at least {}", "maxItems": "length at most {}",
          "pattern": "pattern {}"}
LOG_INS = {"basic": "HTTP Basic authentication, with the name and the password of a user",
           "mutualTLS": "a user's certificate, which the client shows in the TLS handshake"}

Node = dict[str, Any]


def routes_page(root: Path) -> Page:
    api = yaml.safe_load((root / OPENAPI).read_text(encoding="utf-8"))
    shared = api["components"]
    blocks = ["# HTTP routes", api["info"]["description"],
              "This page is generated from [openapi.yaml](openapi.yaml).", "## Authentication",
              "If the cluster has accounts (docs/guides/accounts.md), each request logs in with "
              "one of these, unless its route says otherwise:",
              *(_bullet(LOG_INS[way.get("scheme", way["type"])])
                for way in shared["securitySchemes"].values()), "## Routes"]
    for path, item in api["paths"].items():
        for method in filter(METHODS.__contains__, item):
            blocks += [f"### {method.upper()} {path}", *_route(item, item[method], shared)]
    blocks.append("## Common answers")
    for name, response in shared["responses"].items():
        blocks += [f"### Answer {name}", _response(response)]
    blocks += ["## Common headers",
               *(_item(f"`{name}`", header) for name, header in _common_headers(api).items()),
               "## Schemas"]
    for name, schema in shared["schemas"].items():
        blocks += [f"### {name}", schema.get("description", ""), f"Type: {_type(schema)}.",
                   _parts(schema)]
    return Page("docs/reference/routes.md", link_guides("\n\n".join(blocks)), {OPENAPI: ""})


def _route(item: Node, operation: Node, shared: Node) -> Iterator[str]:
    yield from (operation["summary"], item.get("description", ""), operation.get("description", ""))
    if parameters := item.get("parameters", []) + operation.get("parameters", []):
        rows = [shared["parameters"][_name(each)] if "$ref" in each else each
                for each in parameters]
        yield "**Parameters**"
        yield "\n".join(_item(f"`{row['name']}` in the {row['in']}", row) for row in rows)
    if body := operation.get("requestBody"):
        yield from ("**Body**", body.get("description", ""), _content(body))
    yield "**Answers**"
    for status, response in operation["responses"].items():
        text = f"See [{_name(response)}](#answer-{_name(response).lower()})." \
            if "$ref" in response else _response(response)
        yield _bullet(f"**{status.replace('default', 'Any other')}**: {text}")


def _response(response: Node) -> str:
    headers = response.get("headers", {})
    rows = [_content(response), *(_item(f"Header `{name}`", header)
                                  for name, header in headers.items() if "$ref" not in header)]
    if common := [f"`{name}`" for name, header in headers.items() if "$ref" in header]:
        rows.append(f"- [Common headers](#common-headers): {', '.join(common)}")
    return f"{response['description']}\n\n" + "\n".join(filter(None, rows))


def _common_headers(api: Node) -> Node:
    """Returns the shared headers by their names in HTTP, which only the responses state."""
    responses = [response for item in api["paths"].values() for method in METHODS
                 for response in item.get(method, {}).get("responses", {}).values()]
    return {name: api["components"]["headers"][_name(header)]
            for response in [*responses, *api["components"]["responses"].values()]
            for name, header in response.get("headers", {}).items() if "$ref" in header}


def _content(message: Node) -> str:
    return "\n".join(_item(f"`{media}`", form)
                     for media, form in message.get("content", {}).items())


def _item(label: str, node: Node, is_required: bool = False) -> str:
    """Returns a list item for a schema, or for something that has a schema."""
    schema = node.get("schema", node)
    required = ", required" if is_required or node.get("required") is True else ""
    text = node.get("description", schema.get("description", "")).strip()
    return _bullet(f"{label}: {_type(schema)}{required}. {text}\n{_parts(schema)}")


def _parts(schema: Node) -> str:
    """Returns a list of the fields of an object, or of the forms of a choice."""
    if "items" in schema:
        return _parts(schema["items"])
    rows = [_item(f"`{name}`", field, name in schema.get("required", ()))
            for name, field in schema.get("properties", {}).items()]
    if any("properties" in form or "description" in form for form in _forms(schema)):
        rows += [_item(f"Form {number}", form) for number, form in enumerate(_forms(schema), 1)]
    return "\n".join(rows)


def _type(schema: Node) -> str:
    if "$ref" in schema:
        text = f"[{_name(schema)}](#{_name(schema).lower()})"
    elif "const" in schema or "enum" in schema:
        text = " or ".join(map(_literal, schema.get("enum") or [schema["const"]]))
    elif forms := _forms(schema):
        text = " or ".join(dict.fromkeys(map(_type, forms)))
    elif "items" in schema:
        items = _type(schema["items"])
        text = f"array of ({items})" if " or " in items else f"array of {items}"
    else:
        kinds: str | list[str] = "binary" if schema.get("format") == "binary" else \
            schema.get("type", "any")
        text = kinds if isinstance(kinds, str) else " or ".join(kinds)
    bounds = [words.format(_literal(schema[key])) for key, words in BOUNDS.items() if key in schema]
    return f"{text} ({', '.join(bounds)})" if bounds else text


def _forms(schema: Node) -> list[Node]:
    return [*schema.get("oneOf", ()), *schema.get("anyOf", ())]


def _literal(value: object) -> str:
    return f"`{value if isinstance(value, str) and value else json.dumps(value)}`"


def _name(reference: Node) -> str:
    return str(reference["$ref"]).rpartition("/")[2]


def _bullet(text: str) -> str:
    return "- " + textwrap.indent(text, "  ").strip()
