"""The base of the tests that use the console in Chromium."""

import json
import os
import shutil
import subprocess
import unittest

from cluster import BUILD, run

HERE = os.path.dirname(os.path.abspath(__file__))


def output(*command, **options):
    code, out, errors = run(command, **options)
    assert code == 0, f"{command}: {out}{errors}"
    return out


def url_of(peer):
    return f"http://{peer.address('admin')}/"


class InChromium(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        chromium = shutil.which("chromium")
        assert chromium, "chromium is not on the PATH; `tests/setup full` installs it"
        directory = os.path.join(BUILD, "tests/console", cls.__name__.lower())
        shutil.copytree(HERE, directory, dirs_exist_ok=True)
        output("npm", "ci", "--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund",
               cwd=directory)
        cls.browser = cls.enterClassContext(subprocess.Popen(
            ["node", "browser.js", chromium], cwd=directory, text=True, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE))

    def user(self, *step):
        """Runs a function of steps.js or another file of steps, and returns its result."""
        print(json.dumps(step), file=self.browser.stdin, flush=True)
        failures, result = json.loads(self.browser.stdout.readline())
        if failures:
            self.fail("\n".join(failures))
        return result
