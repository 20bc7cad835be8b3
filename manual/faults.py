"""How a step of the build fails."""

import subprocess
from pathlib import Path


class Faults(Exception):
    """The build has failed. The message has a line for each fault."""

    def __init__(self, *lines: str) -> None:
        super().__init__("\n".join(lines))


class DownloadFailed(Faults):
    """The pages are sound, but a library cannot be fetched."""


def run(command: list[str], folder: Path) -> None:
    """Runs a tool, and shows its output only if it fails."""
    done = subprocess.run(command, cwd=folder, text=True, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    if done.returncode != 0:
        raise Faults(f"{command[0]} failed:", done.stdout.strip())
