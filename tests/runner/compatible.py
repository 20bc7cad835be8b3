"""Runs the process tests of the last release, with its Python package, on today's programs.

The tests run in a whole checkout of that release. So they find its guides, its examples and its
version number, and only the programs are new. allowed_breaks.py lists the tests that may fail."""

import dataclasses
import os
import pathlib
import re
from collections.abc import Iterable

from .allowed_breaks import REASONS, Break
from .build import Build, Test
from .programs import run_limited
from .tally import Counts

FOLDERS = ("process", "python", "rest", "s3", "clients")
LIST = "tests/runner/allowed_breaks.py"
# These tests judge the release's own files, and no promise of its programs.
ABOUT_OWN_FILES = {
    "process setup": "it tests the script tests/setup",
    "process packages": "it tests the scripts that make the packages",
    "process completions": "it tests the script that makes the completions",
    "process instructions": "it compares with the counts that were recorded for that commit",
}
# Changes of the checkout, as (file, old text, new text). Some tests demand that the release's files
# name all that the programs have, but a later release may add to its programs. Others have a race.
EDITS = (
    # The OpenAPI file tells clients to ignore further fields of an answer.
    ("tests/rest/contract.py", '{"additionalProperties": False}', "{}"),
    ("tests/rest/contract.py", "assert not unnamed,", "assert True,"),
    # The old commands must be among the present ones.
    ("tests/process/install_test.py",
     r'assertEqual(re.findall(r"^  ([\w-]+)", listed, re.MULTILINE), commands, name)',
     r'assertLessEqual(set(commands), set(re.findall(r"^  ([\w-]+)", listed, re.MULTILINE)))'),
    # The old parameters of a route must be among the present ones.
    ("tests/rest/api_test.py", 'assertEqual(set(message.partition("it has: ")[2].split()),',
     'assertGreaterEqual(set(message.partition("it has: ")[2].split()),'),
    # If a checkpoint happens to have no room, the backup rightly warns, so it is made again.
    ("tests/s3/restore_test.py",
     'old.admin("backup", old.path("backups"))\n            return is_refused()',
     'code, _, errors = old.try_admin("backup", old.path("backups"))\n'
     '            if code == 1 and "gave the snapshot up: its disk is full" in errors:\n'
     '                pathlib.Path(old.peers[0].data).with_name("other").unlink()\n'
     '                wait_until(lambda: not is_refused(), "room for the checkpoint")\n'
     '                return False\n'
     '            self.assertEqual(code, 0, errors)\n'
     '            return is_refused()'),
    # These cases would mix the old sources with the new installation, so they do not run.
    ("tests/process/install_test.py", "def test_man_pages_have_the_options_of", "def left_out_of"),
    ("tests/process/sdk_test.py", "def test_each_header_compiles_alone", "def left_out_alone"),
    ("tests/process/sdk_test.py", "def test_it_is_a_subproject", "def left_out_subproject"),
)
# unittest's report of one failure: the method, its place, and the traceback.
FAILURE = re.compile(r"^={70}\n(?:FAIL|ERROR): (\w+) \(([\w.]+)\)(.*?)(?=^={70}$|^Ran \d+ test|\Z)",
                     re.M | re.S)


class CannotRun(Exception):
    """The tests of the release cannot be prepared."""


@dataclasses.dataclass(frozen=True)
class OldTest(Test):
    breaks: tuple[Break, ...] = ()

    @property
    def again(self):
        return f"./check --compatible '{self.name}'"

    def count(self, output, exit_code):
        counts, why = super().count(output, exit_code)
        return excuse(counts, why, output, self.breaks)


class OldTree(Build):
    """A checkout of a release. Meson only lists its tests, and builds nothing there."""

    def __init__(self, folder: str) -> None:
        super().__init__("compatible", "g++", [])
        self.source = pathlib.Path(folder, "source").resolve()
        self.directory = os.path.join(folder, "build")

    def environment(self):
        # These variables are about today's last release, and the old tests mean another one.
        return {name: value for name, value in super().environment().items()
                if not name.startswith("COTERIE_RELEASE")}

    def check_out(self, commit: str) -> None:
        for command in (["git", "clone", "--quiet", "--shared", "--no-checkout", ".", self.source],
                        ["git", "-C", self.source, "checkout", "--quiet", "--detach", commit],
                        ["meson", "setup", self.directory, self.source]):
            output, exit_code, _ = run_limited(command, self.environment(), ".")
            if exit_code:
                raise CannotRun(output)
        edit(self.source, EDITS)

    def tests_for(self, programs: Build, breaks: Iterable[Break]) -> list[OldTest]:
        """Returns the old tests, which find their programs in the build `programs`."""
        env = next(test.env for test in programs.tests() if test.kind == "process")
        folders = [self.source / "tests" / name for name in FOLDERS]
        return [OldTest(**vars(test) | {"env": env, "workdir": str(self.source)},
                        breaks=tuple(row for row in breaks if row.test == test.name))
                for test in self.tests()
                if test.kind == "process" and test.name not in ABOUT_OWN_FILES and
                pathlib.Path(test.command[-1]).resolve().parent in folders]


def edit(source: pathlib.Path, edits: Iterable[tuple[str, str, str]]) -> None:
    for name, old, new in edits:
        text = (source / name).read_text(encoding="utf-8")
        if text.count(old) != 1:
            raise CannotRun(f"{name} does not have this text once; see EDITS in {__file__}: {old}")
        (source / name).write_text(text.replace(old, new), encoding="utf-8")


def mistakes_in(breaks: Iterable[Break], tests: set[str]) -> list[str]:
    """Returns what is wrong with the rows of the list."""
    out = []
    for row in breaks:
        if row.reason not in REASONS:
            out.append(f"{row.case}: the reason must be one of: {', '.join(REASONS)}")
        if row.test not in tests:
            out.append(f"{row.case}: the release has no test '{row.test}'")
        if not row.words or not row.change:
            out.append(f"{row.case}: name the words of the failure, and the change")
    return out


def failures_in(output: str) -> list[tuple[str, str]]:
    """Returns the case, such as "Api.test_conditions", and the text of each failure."""
    return [(place.partition(".")[2].removesuffix("." + method) + "." + method, text)
            for method, place, text in FAILURE.findall(output)]


def excuse(counts: Counts, why: str, output: str, breaks: tuple[Break, ...]) -> tuple[Counts, str]:
    """A listed failure counts as passed, and a row without its failure counts as failed."""
    failures = failures_in(output)
    rows = [[row for row in breaks if row.case == case and row.words in text]
            for case, text in failures]
    excused = min(counts.failed, sum(map(bool, rows)))
    unlisted = sorted({case for (case, _), found in zip(failures, rows) if not found})
    has_run = counts.passed + counts.failed > 0
    unused = [row.case for row in breaks if has_run and not any(row in found for found in rows)]
    notes = [why, excused and f"{excused} failed as {LIST} allows",
             unlisted and f"not listed: {', '.join(unlisted)}",
             unused and f"listed, but did not fail that way: {', '.join(unused)}"]
    return (Counts(counts.passed + excused, counts.failed - excused + len(unused), counts.skips),
            "; ".join(note for note in notes if note))
