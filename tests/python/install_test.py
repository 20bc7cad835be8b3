"""Installs the Python package with pip, outside of the checkout and without a network."""

import os
import pathlib
import re
import shutil
import sys
import tempfile
import unittest
import venv
import zipfile

from local_nodes import SOURCE, LocalNodes

import side_by_side
from cluster import run

PROGRAM = """
import sys
import coterie
with coterie.Client(sys.argv[1]) as client:
    client.bucket().put(sys.argv[2], "hello")
    print(client.bucket().get(sys.argv[2]).text, coterie.__file__)
"""
TYPED_PROGRAM = """
import coterie
number: int = coterie.Client().bucket().get("key").count
text: str = coterie.Client().bucket().increment("key")
async def main() -> None:
    await coterie.AsyncClient().bucket().put("key", "value", tll=5)
"""
# No type of httpx reaches a user, and reading it with all that it imports takes most of the time.
MYPY_OPTIONS = """
[mypy]
cache_dir = /dev/null
[mypy-httpx.*]
follow_imports = skip
"""
# Debian's httpx and setuptools stand in for those that pip would fetch.
OFFLINE = ["--no-index", "--no-build-isolation", "--no-cache-dir", "--disable-pip-version-check"]
CLUSTER = LocalNodes("--nodes 1")


def setUpModule():
    unittest.enterModuleContext(CLUSTER)


class Install(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        venv.create(self.folder / "venv", system_site_packages=True)
        self.python = self.folder / "venv/bin/python"

    def succeed(self, *command):
        environment = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
        code, out, errors = run(command, cwd=self.folder, env=environment)
        self.assertEqual(code, 0, out + errors)
        return out

    def install_and_use(self, source):
        self.succeed(self.python, "-m", "pip", "install", "--no-compile", *OFFLINE, source)
        out = self.succeed(self.python, "-c", PROGRAM, CLUSTER.address(1), self.id())
        self.assertIn(f"hello {self.folder}/venv/", out)

    def test_from_a_wheel_with_types(self):
        # pip builds within the source folder, which must stay clean.
        copy = shutil.copytree(SOURCE / "client/python", self.folder / "source")
        self.succeed(self.python, "-m", "pip", "wheel", "--no-deps", *OFFLINE, copy)
        version = re.search(r"version: '(.*?)'", (SOURCE / "meson.build").read_text())[1]
        wheel = self.folder / f"coterie-{version}-py3-none-any.whl"
        with zipfile.ZipFile(wheel) as archive:
            self.assertIn("LICENSE", [os.path.basename(name) for name in archive.namelist()])
        self.install_and_use(wheel)
        (self.folder / "mypy.ini").write_text(MYPY_OPTIONS)
        out = run([sys.executable, "-m", "mypy", "--strict", "--python-executable", self.python,
                   "-c", TYPED_PROGRAM], cwd=self.folder)[1]
        self.assertEqual(re.findall(r"^<string>:(\d+): error", out, re.M), ["4", "6"], out)

    @unittest.skipUnless((SOURCE / ".git").exists(), "these files are not in a git repository")
    def test_from_a_git_url(self):
        self.install_and_use(f"git+{SOURCE.as_uri()}#subdirectory=client/python")


if __name__ == "__main__":
    side_by_side.main()
