"""Installs the pinned packages of npm for the programs in a folder of tests/clients."""

import os
import shutil
import subprocess

HERE = os.path.dirname(os.path.abspath(__file__))


def install(build, folder):
    """Copies the folder into the build directory, and installs there. Returns the copy's path."""
    directory = os.path.abspath(os.path.join(build, "tests/clients", folder))
    shutil.copytree(os.path.join(HERE, folder), directory, dirs_exist_ok=True)
    subprocess.run(["npm", "ci", "--ignore-scripts", "--omit=optional", "--prefer-offline",
                    "--no-audit", "--no-fund", "--loglevel=error"],
                   cwd=directory, stdout=subprocess.DEVNULL, timeout=120, check=True)
    return directory
