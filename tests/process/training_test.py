"""Runs packaging/train at a small scale, so that its load keeps working."""

import os
import pathlib
import tempfile
import unittest

from cluster import BUILD, NODE, run

TRAIN = pathlib.Path(__file__).resolve().parents[2] / "packaging/train"


class Training(unittest.TestCase):
    def train(self, node, tools=BUILD):
        scratch = self.enterContext(tempfile.TemporaryDirectory())
        # The user's proxy and settings must have no effect. Neither of these could work.
        env = os.environ | {"TMPDIR": scratch, "http_proxy": "none://none",
                            "COTERIE__NODE__SHARDS": "x"}
        result = run([TRAIN, node, tools, "--scale", "0.002"], env=env)
        self.assertEqual(list(pathlib.Path(scratch).glob("coterie-train-*")), [])
        return result

    def test_all_parts_get_the_right_answers(self):
        code, out, errors = self.train(NODE)
        self.assertEqual(code, 0, out + errors)

    def test_it_fails_if_a_node_does_not_run(self):
        code, _, errors = self.train("/bin/false")
        self.assertEqual(code, 1)
        self.assertIn("node1 does not answer", errors)

    def test_only_a_timeout_has_the_exit_code_for_another_try(self):
        tools = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for message, wanted in (("no answer within the deadline", 75), ("the deadline passed", 75),
                                ("too few owners have answered in time", 75),
                                ("unknown option --deadline", 1)):
            (tools / "cluster-admin").write_text(f"#!/bin/sh\necho {message} >&2\nexit 1\n")
            (tools / "cluster-admin").chmod(0o755)
            code, _, errors = self.train(NODE, tools)
            self.assertEqual(code, wanted, errors)
            self.assertIn(message, errors)


if __name__ == "__main__":
    unittest.main()
