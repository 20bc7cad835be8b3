"""Types the commands and runs the programs of the guides. They use the usual ports, so the test has
a network namespace of its own."""

import inspect
import os
import pathlib
import re
import sys
import tempfile
import unittest

from local_nodes import SOURCE, coterie

import namespaces
from cluster import BUILD, run


def blocks(page, language):
    return re.findall(rf"^```{language}\n(.*?)^```", page, re.S | re.M)


def commands_in(block):
    """Returns each command of a console block, with the output that follows it."""
    return re.findall(r"^\$ (.*)\n((?:[^$].*\n)*)", block, re.M)


class Names(unittest.TestCase):
    def test_the_guide_names_only_arguments_that_find_has(self):
        page = (SOURCE / "docs/guides/python.md").read_text()
        paragraph = page.partition("## Queries")[2].partition("```")[0]
        named = set(re.findall(r"`(\w+)`", paragraph))
        self.assertIn("prefix", named)
        self.assertEqual(named - set(inspect.signature(coterie.AsyncBucket.find).parameters), set())


class Guides(unittest.TestCase):
    def setUp(self):
        if namespaces.outside:
            self.skipTest(namespaces.outside)
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "python3").symlink_to(sys.executable)
        self.addCleanup(self.shell, "cluster-admin local delete")

    def shell(self, commands):
        path = f"{self.folder}:{os.path.abspath(BUILD)}:{os.environ['PATH']}"
        code, out, errors = run(["bash", "-ec", commands], cwd=self.folder,
                                env={"PATH": path, "HOME": self.folder,
                                     "PYTHONDONTWRITEBYTECODE": "1",
                                     "PYTHONPATH": SOURCE / "client/python"})
        self.assertEqual(code, 0, out + errors)
        return out

    def test_the_cart_loses_nothing(self):
        page = (SOURCE / "docs/guides/carts.md").read_text()
        program, = blocks(page, "python")
        self.assertLessEqual(len(program.splitlines()), 20)
        (self.folder / "cart.py").write_text(program)
        start, story, end = blocks(page, "sh")
        self.shell(start)
        for _ in range(2):
            self.assertEqual([self.shell(story)], blocks(page, "text"))
        siblings, = blocks(page, "console")
        for command, shown in commands_in(siblings):
            self.assertCountEqual(self.shell(command).splitlines(), shown.splitlines(), command)
        self.shell(end)

    def test_the_examples_print_what_their_comments_say(self):
        self.run_examples((SOURCE / "docs/guides/python.md").read_text())

    def test_the_session_reads_what_its_guide_shows(self):
        self.run_examples((SOURCE / "docs/guides/sessions.md").read_text())

    def test_the_migration_changes_what_its_guide_shows(self):
        self.run_examples((SOURCE / "docs/guides/prechecks.md").read_text())

    def test_the_shop_finds_what_its_guide_shows(self):
        page = (SOURCE / "docs/guides/indexes.md").read_text()
        self.run_examples(page)
        later, = blocks(page, "console")
        for command, shown in commands_in(later):
            out = self.shell(command)
            if shown:  # the guide leaves out what cluster-admin prints
                self.assertEqual(out, shown, command)

    def run_examples(self, page):
        self.shell("\n".join(blocks(page, "sh")))
        program = "\n".join(blocks(page, "python"))
        (self.folder / "examples.py").write_text(program)
        self.assertEqual(self.shell("python3 examples.py").splitlines(),
                         re.findall(r"print\(.*\) +# (.*)", program))


if __name__ == "__main__":
    namespaces.enter()
    unittest.main()
