"""Generates the types of examples/typescript, checks them, and runs the example.

Also checks what other generators need of the OpenAPI file."""

import os
import re
import shutil
import unittest

from contract import FILE, ROOT
from http_cluster import HttpCluster
from cluster import BUILD, run


class File(unittest.TestCase):
    def test_generators_can_use_the_openapi_file(self):
        def integers(node, name=""):
            if isinstance(node, list):
                return [found for item in node for found in integers(item, name)]
            if not isinstance(node, dict):
                return []
            name = node["name"] if isinstance(node.get("name"), str) else name
            own = [(name, node.get("format"))] if node.get("type") == "integer" else []
            return own + [found for key, item in node.items()
                          for found in integers(item, name if key in ("schema", "oneOf") else key)]

        for name, width in integers(FILE):
            is_wide = re.search(r"ms$|Ms$|Expiry|TimeToLive|Int64|count", name)
            self.assertIn(width, ["int64"] if is_wide else ["int32", "int64"], name)
        # Some generators write a file for each of these names, and file systems may ignore case.
        parts = FILE["components"]
        names = [name.lower().replace("_", "") for name in parts["parameters"]]
        names += map(str.lower, parts["schemas"])
        self.assertEqual([name for name in names if names.count(name) > 1], [])


class Example(unittest.TestCase):
    def succeeds(self, *command, **options):
        code, out, errors = run(command, **options)
        self.assertEqual(code, 0, out + errors)
        return out

    def test_it_builds_and_runs(self):
        copy = os.path.abspath(os.path.join(BUILD, "tests/rest/copy"))
        for folder in ("examples/typescript", "docs/reference"):
            shutil.copytree(ROOT / folder, os.path.join(copy, folder), dirs_exist_ok=True,
                            ignore=shutil.ignore_patterns("node_modules"))
        example = os.path.join(copy, "examples/typescript")
        self.succeeds("npm", "ci", "--ignore-scripts", "--prefer-offline", "--no-audit",
                      "--no-fund", cwd=example)
        self.succeeds("npm", "run", "build", cwd=example)
        path = os.pathsep.join([os.path.abspath(BUILD), os.environ["PATH"]])
        out = self.succeeds("npm", "test", cwd=example, env=os.environ | {"PATH": path})
        self.assertRegex(out, r"pass [1-9]")
        readme = (ROOT / "examples/typescript/README.md").read_text()
        with HttpCluster() as cluster:
            cluster.start()
            for words in re.findall(r"^    cluster-admin ((?:bucket|index) .*)", readme, re.M):
                cluster.admin(*words.removesuffix(" --wait").split())
            cluster.wait_for("/v1/buckets/shop/indexes/by_customer")
            out = self.succeeds("npm", "start", "--silent", "--",
                                f"http://{cluster.peers[0].address('http')}", cwd=example)
        self.assertEqual([out], re.findall(r"^```text\n(.*?)^```", readme, re.S | re.M))


if __name__ == "__main__":
    unittest.main(verbosity=2)
