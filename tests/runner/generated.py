"""The headers that the build writes from the schema of the messages.

Git does not have them, but they decide which files a change reaches."""

import functools
import os
import pathlib
import re
import subprocess
import sys
import tempfile

from . import marks

FOLDER = "base/wire"
GENERATOR = "generate_cpp.py"
OUTPUTS = re.compile(r"custom_target\('wire code'.*?output: \[(.*?)\]", re.S)


def headers(commit: str | None = None) -> dict[str, str]:
    """Returns the text of each header by its name, for a commit or else for the working tree."""
    return generate(os.getcwd(), commit)


@functools.cache
def generate(_top: str, commit: str | None) -> dict[str, str]:
    def text_of(name: str) -> str:
        path = f"{FOLDER}/{name}"
        if commit:
            return marks.git("show", f"{commit}:{path}") or ""
        return marks.read(path) if os.path.exists(path) else ""

    rules = text_of("meson.build")
    if not (listed := OUTPUTS.search(rules)):
        return {}
    inputs, outputs = [GENERATOR, *re.findall(r"'(\w+\.fbs)'", rules)], listed[1].split("'")[1::2]
    with tempfile.TemporaryDirectory() as folder:
        for name in inputs:
            pathlib.Path(folder, name).write_text(text_of(name), encoding="utf-8")
        # The build reports a failure. Here the headers then count as deleted.
        subprocess.run([sys.executable, *inputs, *outputs], cwd=folder, capture_output=True)
        return {f"{FOLDER}/{path.name}": marks.read(str(path))
                for path in pathlib.Path(folder).glob("*.h")}


def differing(commit: str) -> set[str]:
    """Returns the headers that were added, changed or removed since the commit."""
    return {name for name, _ in headers().items() ^ headers(commit).items()}


def read(name: str) -> str:
    """Returns the text of a file or of such a header, or "" if there is none."""
    return marks.read(name) if os.path.exists(name) else headers().get(name, "")
