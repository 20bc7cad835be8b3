"""Holds requests and answers of the HTTP port to the OpenAPI file."""

import json
import pathlib
import re
import sys

try:
    import jsonschema
    import yaml
except ImportError as missing:
    print(f"SKIP: {missing}; `tests/setup full` installs it")
    sys.exit(77)

ROOT = pathlib.Path(__file__).resolve().parents[2]
METHODS = ("get", "put", "post", "delete")
FILE = yaml.safe_load((ROOT / "docs/reference/openapi.yaml").read_text())


def resolved(node):
    """Replaces references by their targets, and forbids the fields that an object does not name."""
    if isinstance(node, list):
        return [resolved(item) for item in node]
    if not isinstance(node, dict):
        return node
    if "$ref" in node:
        target = FILE
        for name in node["$ref"].split("/")[1:]:
            target = target[name]
        return resolved(target)
    closed = {"additionalProperties": False} if node.get("type") == "object" else {}
    return {name: resolved(value) for name, value in node.items()} | closed


def validate(document, schema):
    jsonschema.Draft202012Validator(schema).validate(document)


class Operation:
    def __init__(self, path, method, item):
        self.path, self.method, self.spec = path, method.upper(), item[method]
        parameters = item.get("parameters", []) + self.spec.get("parameters", [])
        self.query = {each["name"] for each in parameters if each["in"] == "query"}
        self.headers = {each["name"] for each in parameters if each["in"] == "header"}
        self.pattern = re.sub(r"\{\w+\}", "[^/]*", path.replace("{key}", ".*"))
        self.used = set()  # the statuses, and the parameters of good requests

    def unused(self):
        return (self.query | self.headers | set(self.spec["responses"]) - {"default"}) - self.used

    def check_request(self, query, headers, body, answer):
        """Checks a request that the node has accepted. `answer` is the JSON of its answer."""
        assert set(query) <= self.query, f"{self.path} takes {set(query) - self.query}"
        self.used |= set(query) | set(headers)
        content = self.spec.get("requestBody", {}).get("content", {})
        if "application/json" in content:
            document = json.loads(body)
            if self.path.endswith("/batch"):
                assert len(document["requests"]) == len(answer["results"])
                document["requests"] = [
                    request for request, result in zip(document["requests"], answer["results"])
                    if result.get("error", {}).get("code") != "invalid_argument"]
            validate(document, content["application/json"]["schema"])

    def response(self, status):
        responses = self.spec["responses"]
        assert status >= 400 or str(status) in responses, f"{self.path} has no status {status}"
        self.used.add(str(status))
        return responses.get(str(status), responses["default"])


OPERATIONS = [Operation(path, method, item) for path, item in resolved(FILE["paths"]).items()
              for method in METHODS if method in item]
FAILURE = resolved(FILE["components"]["responses"]["Failure"])


def operation_of(method, path):
    return next((each for each in OPERATIONS
                 if each.method == method and re.fullmatch(each.pattern, path)), None)


def check_head(operation, status, headers):
    """Returns the schema of the body, or None if it is not JSON."""
    assert operation or status >= 400, "the node serves a route that the file lacks"
    response = operation.response(status) if operation else FAILURE
    named = response.get("headers", {})
    for name, header in named.items():
        assert name in headers or not header.get("required"), f"the header {name} is missing"
        if name in headers:
            validate(headers[name], header["schema"])
    unnamed = [name for name in headers
               if name.startswith(("Coterie-", "ETag")) and name not in named]
    assert not unnamed, f"the file lacks the headers {unnamed} for the status {status}"
    if "content" not in response:
        assert "Content-Type" not in headers
        return None
    schema = response["content"][headers["Content-Type"]]["schema"]
    return schema if "json" in headers["Content-Type"] else None


def check_failure(status, error):
    """The file has a table of the statuses and their codes."""
    rows = [row for row in FAILURE["description"].splitlines() if f"`{error['code']}`" in row]
    assert any(str(status) in row for row in rows), f"{error} has the status {status}"
    assert not (error["retryable"] and error["executed"] == "unknown"), error
