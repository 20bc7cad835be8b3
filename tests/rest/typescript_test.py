"""Generates the types of examples/typescript, checks them, and runs the example."""

import os
import shutil
import unittest

from contract import ROOT
from http_cluster import HttpCluster
from cluster import BUILD, run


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
        with HttpCluster() as cluster:
            cluster.start()
            cluster.create("carts", "--resolver", "merge", "--feed", "1h")
            for peer in cluster.peers[:2]:
                out = self.succeeds("npm", "start", "--silent", "--",
                                    f"http://{peer.address('http')}", cwd=example)
                self.assertEqual(out.splitlines(), [
                    "2 siblings became: jam, tea", "bytes: c328", "visits: 9007199254740993",
                    "the cart of ann: milk, tea"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
