"""Types the `console` blocks of each guide into one shell, and compares what the commands print.

A command begins with `$ `, and goes on after a backslash. It must succeed, unless it ends with a
comment such as `# exits with 1`. The lines below it must be its whole output, standard error
included. In them, `…` stands for any text, and a line `…` for any lines. If the guide shows no
output of a command that succeeds, any is right. The guides use the usual ports, so the test has its
own network namespace."""

import os
import pathlib
import re
import shutil
import sys
import tempfile
import unittest

import namespaces
from cluster import BUILD, run

SOURCE = pathlib.Path(__file__).resolve().parents[2]
GUIDES = SOURCE / "docs/guides"
# Another test runs the example of these guides.
ELSEWHERE = {
    "carts": "python/guides_test.py",
    "containers": "containers/image_test.py",
    "indexes": "python/guides_test.py",
    "install": "process/packages_test.py",
    "local": "process/first_session_test.py",
    "merging": "process/merging_tools_test.py",
    "prechecks": "python/guides_test.py",
    "python": "python/guides_test.py",
    "sdk": "process/sdk_test.py",
    "sessions": "python/guides_test.py",
}
CLIENTS = ("curl", "rclone", "redis-cli")
COMMAND = re.compile(r"^\$ ((?:.*\\\n)*.*)\n((?:(?!\$ ).*\n)*)", re.M)


def commands_in(page):
    """Returns each command of the console blocks, with the output that the page shows."""
    return [command for block in re.findall(r"^```console\n(.*?)^```", page, re.S | re.M)
            for command in COMMAND.findall(block)]


def is_shown_rightly(shown, output):
    """Ignores the number of spaces, because the widths of a table's columns vary."""
    def lines(text):
        return [" ".join(line.split()) for line in text.splitlines() if line.strip()]

    pattern = "".join(r"(?:.*\n)*" if line == "…" else re.escape(line).replace("…", ".*") + "\n"
                      for line in lines(shown))
    return not shown or bool(re.fullmatch(pattern, "".join(line + "\n" for line in lines(output))))


class Comparison(unittest.TestCase):
    def test_only_the_gaps_may_differ(self):
        self.assertTrue(is_shown_rightly("a … c\n…\ne\n", "a  b c\nd\nd\ne"))
        for output in ("a b c\n", "a b d\ne\n", "a b c\ne\nf\n", "z\na b c\ne\n"):
            self.assertFalse(is_shown_rightly("a … c\n…\ne\n", output), output)

    def test_the_other_tests_read_their_guides(self):
        for name, test in ELSEWHERE.items():
            self.assertIn(f"docs/guides/{name}.md", (SOURCE / "tests" / test).read_text())


class Guides(unittest.TestCase):
    def shell(self, folder, script):
        path = f"{folder}/.bin:{os.path.abspath(BUILD)}:{os.environ['PATH']}"
        return run(["bash", "-c", "exec 2>&1; set -o pipefail\n" + script], cwd=folder,
                   env={"PATH": path, "HOME": folder, "LC_ALL": "C.UTF-8",
                        "PYTHONDONTWRITEBYTECODE": "1", "PYTHONPATH": SOURCE / "client/python",
                        "AWS_EC2_METADATA_DISABLED": "true", "RCLONE_CONFIG": "/dev/null"})[1]

    def follow(self, guide):
        commands = commands_in(guide.read_text(encoding="utf-8"))
        self.assertTrue(commands, "each guide needs an example")
        if namespaces.outside:
            self.skipTest(namespaces.outside)
        for client in CLIENTS:
            if any(client in command for command, _ in commands) and not shutil.which(client):
                self.skipTest(f"{client} is missing; `tests/setup full` has it")
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / ".bin").mkdir()
        (folder / ".bin/python3").symlink_to(sys.executable)
        (folder / "examples").symlink_to(SOURCE / "examples")
        self.addCleanup(self.shell, folder, "cluster-admin local delete")
        printed = self.shell(folder, "".join(f"{command}\nprintf '\\0%d\\0' $?\n"
                                             for command, _ in commands)).split("\0")
        self.assertEqual(len(printed), 2 * len(commands) + 1, printed)
        for (command, shown), output, code in zip(commands, printed[::2], printed[1::2]):
            wanted = re.search(r"# exits with (\d+)", command)
            story = f"$ {command}\n{output}"
            self.assertEqual(code, wanted[1] if wanted else "0", story)
            self.assertTrue(shown or not wanted, "a failure must show its message: " + story)
            self.assertTrue(is_shown_rightly(shown, output), f"{story}\nThe guide shows:\n{shown}")


for each in sorted(GUIDES.glob("*.md")):
    if each.stem not in ELSEWHERE:
        setattr(Guides, "test_" + each.stem.replace("-", "_"),
                lambda self, guide=each: self.follow(guide))

if __name__ == "__main__":
    namespaces.enter()
    unittest.main()
