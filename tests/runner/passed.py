"""Remembers the deterministic tests that have passed on this machine, so that they run only once.

A record is named by the hash of all that decides the result: the program, its libraries, its
arguments, the files that they name, and its settings. The record holds the test's output."""

import functools
import hashlib
import os
import pathlib
import re
import subprocess
import tempfile
import time

NOTE = "remembered"
KEEP_S = 30 * 24 * 3600  # after the last use
# The results of these programs depend on no real clock, socket, disk or order of threads.
DETERMINISTIC = ("sim ", "unit explore ")
SETTINGS = re.compile(r"COTERIE_|[A-Z]+SAN_OPTIONS$")
LIBRARY = re.compile(r"=> (/\S+)")


def default_folder() -> pathlib.Path:
    cache = os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache"
    return pathlib.Path(cache, "coterie", "passed")


def key_of(command: list[str], env: dict[str, str]) -> str:
    """Returns a hash that is the same in every checkout. Paths count only by their contents."""
    parts = [hash_of_path(pathlib.Path(word)) if os.path.isabs(word) else word for word in command]
    libraries = subprocess.run(["ldd", command[0]], text=True, capture_output=True).stdout
    parts += [hash_of_path(pathlib.Path(name)) for name in LIBRARY.findall(libraries)]
    parts += [f"{name}={value}" for name, value in sorted(env.items()) if SETTINGS.match(name)]
    return hashlib.sha256("\0".join(parts).encode()).hexdigest()


def hash_of_path(path: pathlib.Path) -> str:
    if path.is_dir():
        return repr([(inner.name, hash_of_path(inner)) for inner in sorted(path.iterdir())])
    if not path.exists():
        return str(path)
    status = path.stat()
    return hash_of_file(path, (status.st_ctime_ns, status.st_size))


@functools.cache
def hash_of_file(path: pathlib.Path, _version: tuple[int, int]) -> str:
    with open(path, "rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


class Passed:
    """The records in one folder. If the folder cannot be used, all tests run."""

    def __init__(self, folder: pathlib.Path, is_used: bool = True) -> None:
        self.folder = folder
        self.is_used = is_used
        self.found: list[str] = []

    def output_of(self, key: str) -> str | None:
        """Returns the output of the run that passed, or None if the test has to run."""
        try:
            if not self.is_used:
                # The test may fail now, and the old record would hide that from the next check.
                (self.folder / key).unlink()
                return None
            output = (self.folder / key).read_text(encoding="utf-8")
            os.utime(self.folder / key)
        except OSError:
            return None
        self.found.append(key)
        return output

    def add(self, key: str, output: str) -> None:
        try:
            self.folder.mkdir(parents=True, exist_ok=True)
            with tempfile.NamedTemporaryFile("w", encoding="utf-8", dir=self.folder,
                                             delete=False) as file:
                file.write(output)
            os.replace(file.name, self.folder / key)
        except OSError:
            return

    def remove_unused(self) -> None:
        try:
            for path in self.folder.iterdir():
                if path.stat().st_mtime < time.time() - KEEP_S:
                    path.unlink()
        except OSError:
            return
