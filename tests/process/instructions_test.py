"""A request must not need more instructions than bench/results/instructions.json records."""

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
RECORDED = ROOT / "bench/results/instructions.json"
OTHER_BUILD = 3


class Counts(unittest.TestCase):
    def check(self, *words):
        done = subprocess.run([sys.executable, "-B", ROOT / "bench/instructions", "--check",
                               "--build", os.environ["COTERIE_BUILD"], *words],
                              capture_output=True, text=True, check=False)
        if done.returncode == OTHER_BUILD:
            self.skipTest(done.stdout.splitlines()[-1])
        return done

    def test_no_count_has_grown(self):
        done = self.check()
        self.assertEqual(done.returncode, 0, done.stderr + done.stdout)

    def test_growth_fails_the_check(self):
        recorded = json.loads(RECORDED.read_text(encoding="utf-8"))
        recorded["instructions"]["get"] //= 2
        with tempfile.NamedTemporaryFile("w", encoding="utf-8") as lowered:
            json.dump(recorded, lowered)
            lowered.flush()
            done = self.check("--recorded", lowered.name, "--kinds", "get", "--runs", "1",
                              "--requests", "2000")
        self.assertEqual(done.returncode, 1, done.stdout + done.stderr)
        self.assertRegex(done.stderr, r"get has grown from [\d,]+ to [\d,]+ .*--record")


if __name__ == "__main__":
    unittest.main()
