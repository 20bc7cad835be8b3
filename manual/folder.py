"""Copies the finished site into the user's folder, and leaves the user's own files alone."""

import contextlib
import os
import shutil
from pathlib import Path

from .faults import Faults

RECORD = "built-files.txt"  # lists the files that a build has written
FIRST_LINE = "# The next manual/build replaces these files.\n"


def replace_site(site: Path, folder: Path) -> None:
    """Replaces the files of the last build in `folder`, which must be a resolved path."""
    def is_inside(path: Path) -> bool:
        return path.is_relative_to(folder) and path.resolve() == path

    record = folder / RECORD
    text = record.read_text("utf-8", "replace") if record.is_file() and is_inside(record) else ""
    if text.startswith(FIRST_LINE):
        listed = [folder / name for name in text.splitlines()[1:]]
    elif folder.is_file() or any(folder.glob("*")):
        raise Faults(f"{folder} is not empty, and no build has written it; choose another folder")
    else:
        listed = []
    old = {path for path in listed if is_inside(path) and path.is_file()} - {record}
    names = sorted(file.relative_to(site) for file in site.rglob("*") if file.is_file())
    if taken := [path for path in (folder / name for name in names) if path not in old and (
            not is_inside(path) or path.exists() or any(map(Path.is_file, path.parents)))]:
        raise Faults(*(f"{path} is in the way, and no build has written it" for path in taken))

    for path in old:
        path.unlink()
        with contextlib.suppress(OSError):
            os.removedirs(path.parent)  # removes only empty folders, and `folder` has the record
    # The record comes first, so that the next build can replace an interrupted one.
    folder.mkdir(parents=True, exist_ok=True)
    record.write_text(FIRST_LINE + "".join(f"{name}\n" for name in names), encoding="utf-8")
    for name in names:
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(site / name, folder / name)
