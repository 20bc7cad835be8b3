"""Runs shellcheck and eslint on the scripts that are newer than these checks."""

import re
import shutil
import subprocess

from .marks import git
from .python_lint import report

# The files of this commit are not checked.
BEFORE = "198f65a1"
ESLINT = "build-check/eslint"


def is_shell(name):
    with open(name, "rb") as file:
        return name.endswith(".sh") or re.match(rb"#!.*\b(ba|da)?sh\b", file.readline(100))


def last_parts(name):
    return tuple(name.split("/")[-2:])


def new_scripts(names, before=BEFORE):
    """Returns the new shell scripts, and the new files of JavaScript and TypeScript."""
    old = set((git("ls-tree", "-rz", "--name-only", before) or "").split("\0"))
    # A file stays old if it has moved together with its folder.
    moved = {last_parts(name) for name in old.difference(names)}
    new = [name for name in names if name not in old and last_parts(name) not in moved]
    return ([name for name in new if is_shell(name)],
            [name for name in new if name.endswith((".js", ".mjs", ".cjs", ".ts"))])


def check(names, tally):
    shell, javascript = new_scripts(names)
    report(tally, "house: shellcheck", ["shellcheck", *shell], shell, "shellcheck FILE")
    shutil.copytree("tests/runner/eslint", ESLINT, dirs_exist_ok=True)
    done = subprocess.run(["npm", "ci", "--ignore-scripts", "--prefer-offline", "--no-audit",
                           "--no-fund"], cwd=ESLINT, text=True, capture_output=True, check=False)
    if done.returncode != 0:
        tally.fail("house: eslint", "npm cannot install it", done.stderr)
        return
    command = [f"{ESLINT}/node_modules/.bin/eslint", "--config", f"{ESLINT}/eslint.config.js",
               "--max-warnings=0"]
    report(tally, "house: eslint", [*command, *javascript], javascript,
           " ".join([*command, "FILE"]))
