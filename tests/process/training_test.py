"""Runs packaging/train at a small scale, so that its load keeps working."""

import os
import pathlib
import tempfile
import unittest

from cluster import BUILD, NODE, run

TRAIN = pathlib.Path(__file__).resolve().parents[2] / "packaging/train"


class Training(unittest.TestCase):
    def train(self, node):
        scratch = self.enterContext(tempfile.TemporaryDirectory())
        # The user's proxy and settings must have no effect. Neither of these could work.
        env = os.environ | {"TMPDIR": scratch, "http_proxy": "none://none",
                            "COTERIE__NODE__SHARDS": "x"}
        result = run([TRAIN, node, BUILD, "--scale", "0.002"], env=env)
        self.assertEqual(list(pathlib.Path(scratch).glob("coterie-train-*")), [])
        return result

    def test_all_parts_get_the_right_answers(self):
        code, out, errors = self.train(NODE)
        self.assertEqual(code, 0, out + errors)

    def test_it_fails_if_a_node_does_not_run(self):
        code, _, errors = self.train("/bin/false")
        self.assertEqual(code, 1)
        self.assertIn("node1 does not answer", errors)


if __name__ == "__main__":
    unittest.main()
