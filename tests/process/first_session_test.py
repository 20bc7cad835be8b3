"""Types the first session of README.md, on a first day and on a second. It uses the ports of
configs/, in a network namespace of its own.
"""

import os
import re
import shutil
import socket
import subprocess
import tempfile
import unittest

import namespaces

BUILD = os.path.abspath(os.environ["COTERIE_BUILD"])
SOURCE = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))


def typed_commands():
    """Returns the indented lines of the section."""
    with open(os.path.join(SOURCE, "README.md"), encoding="utf-8") as page:
        section = page.read().partition("## A first session by hand")[2].partition("\n## ")[0]
    return "\n".join(re.findall(r"^    (.*)$", section, re.MULTILINE))


class FirstSession(unittest.TestCase):
    def setUp(self):
        if namespaces.outside:
            self.skipTest(namespaces.outside)
        self.directory = tempfile.mkdtemp(prefix="coterie-session-")
        self.addCleanup(shutil.rmtree, self.directory)
        shutil.copytree(os.path.join(SOURCE, "configs"), self.directory + "/configs")
        shutil.copy(os.path.join(SOURCE, "peers"), self.directory)
        os.symlink(BUILD, self.directory + "/build")
        self.addCleanup(self.shell, "./peers stop")

    def shell(self, commands):
        """Runs the commands in a new shell. Returns its exit code and its output."""
        done = subprocess.run(["bash", "-c", commands], cwd=self.directory, text=True, check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=300)
        return done.returncode, done.stdout

    def assert_all_four_run(self, shown):
        """Starts the peers once more. That finds them running, and waits until all is well."""
        code, started = self.shell("./peers start")
        self.assertEqual(code, 0, shown + started)
        self.assertEqual(started.count("runs already"), 4, shown + started)
        self.assertEqual(started.count(" alive "), 4, shown + started)

    def test_it_works_as_typed_on_both_days(self):
        session = typed_commands()
        self.assertIn("coterie put greeting hello", session)
        code, first = self.shell(session)
        self.assertEqual(code, 0, first)
        self.assertEqual(first.count("hello"), 2, first)
        self.assert_all_four_run(first)

        self.assertEqual(self.shell("./peers stop")[0], 0)
        code, second = self.shell(session)
        self.assertEqual(code, 0, second)
        self.assertEqual(second.count("hello"), 2, second)
        self.assertIn("is a member of this cluster already", second)
        self.assert_all_four_run(second)

        self.assertEqual(self.shell("./peers reset")[0], 0)
        self.assertEqual(os.listdir(self.directory + "/data"), [])

    def test_the_peers_start_although_another_program_has_the_redis_port(self):
        with socket.create_server(("127.0.0.1", 6379)):
            code, shown = self.shell("./peers start")
        self.assertEqual(code, 0, shown)
        self.assertIn("peer one serves no Redis clients", shown)
        self.assertEqual(self.shell("redis-cli -p 6380 set a b; redis-cli -p 6381 get a")[1],
                         "OK\nb\n")
        self.assertIn("peer one has stopped", self.shell("./peers reset")[1])
        self.assertEqual(os.listdir(self.directory + "/data"), [])

    def test_a_port_that_is_taken_is_named(self):
        with socket.create_server(("127.0.0.1", 7400)):
            code, shown = self.shell("./peers start")
        self.assertEqual(code, 1, shown)
        self.assertIn("127.0.0.1:7400", shown)
        self.assertIn("peer one ended by itself", shown)


if __name__ == "__main__":
    namespaces.enter()
    unittest.main()
