"""Types the first sessions of README.md and docs/guides/local.md, on a first day and on a second.
Also tries ./peers. All use the default ports, so the test has a network namespace of its own.
"""

import os
import re
import shutil
import socket
import subprocess
import tempfile
import unittest

import namespaces
from cluster import PATIENCE, wait_until

BUILD = os.path.abspath(os.environ["COTERIE_BUILD"])
SOURCE = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
LOCAL = "build/cluster-admin local "


def typed_commands(path, heading):
    """Returns the indented lines of a page, from this heading to the next."""
    with open(os.path.join(SOURCE, path), encoding="utf-8") as page:
        section = page.read().partition(heading)[2].partition("\n## ")[0]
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
        self.addCleanup(self.shell, f"./peers stop; {LOCAL}stop")

    def shell(self, commands):
        """Runs the commands in a new shell. Returns its exit code and its output."""
        done = subprocess.run(["bash", "-c", commands], cwd=self.directory, text=True, check=False,
                              env={**os.environ, "COTERIE_BUILD": BUILD},
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=300)
        return done.returncode, done.stdout

    def assert_all_run(self, nodes, shown):
        """Starts the nodes once more, which waits until all is well."""
        code, started = self.shell(f"{LOCAL}start && {LOCAL}status && build/cluster-admin members")
        self.assertEqual(code, 0, shown + started)
        self.assertEqual(started.count(" alive "), nodes, shown + started)

    @unittest.skipUnless(all(map(shutil.which, ("curl", "rclone", "redis-cli"))),
                         "curl, rclone or redis-cli is missing; `tests/setup full` has them")
    def test_it_works_as_typed_on_both_days(self):
        shutil.copytree(os.path.join(SOURCE, "docs"), self.directory + "/docs")
        session = ("unset AWS_CA_BUNDLE\n"
                   "export AWS_EC2_METADATA_DISABLED=true RCLONE_CONFIG=/dev/null\n"
                   + typed_commands("README.md", "## A first session by hand")
                   .replace("/tmp/manual", "manual"))
        carts = re.findall(r"# (\[.*\])$", session, re.MULTILINE)
        self.assertEqual(carts, ['["jam"]', '["jam","milk"]'])
        code, first = self.shell(f"set -e\n{session}\ndiff -r docs manual")
        self.assertEqual(code, 0, first)
        self.assertIn("the network is cut between the nodes 1 2 3 | 4 5 6", first)
        self.assertEqual(re.findall(r'^\[".*', first, re.MULTILINE), carts, first)
        self.assertRegex(first, r"(?s)\n +1 +down .*sunny.*jasmine-tea")
        self.assert_all_run(6, first)

        self.assertEqual(self.shell(LOCAL + "stop")[0], 0)
        code, second = self.shell(f"rm -r manual\n{session}\ndiff -r docs manual")
        self.assertEqual(code, 0, second)
        self.assertIn("there is a bucket carts already", second)
        self.assertEqual(re.findall(r'^\[".*', second, re.MULTILINE)[1:], carts[1:], second)
        self.assertRegex(second, r"(?s)\n +1 +down .*sunny.*jasmine-tea")
        self.assert_all_run(6, second)

    def test_the_local_cluster_grows_as_typed_on_both_days(self):
        session = "PATH=$PATH:$PWD/build\n" + typed_commands("docs/guides/local.md", "# A cluster")
        code, first = self.shell(f"set -e\n{session}\n{LOCAL}status")
        self.assertEqual(code, 0, first)
        self.assertEqual(first.count("hello"), 2, first)
        self.assert_all_run(4, first)

        self.assertEqual(self.shell(LOCAL + "stop")[0], 0)
        code, second = self.shell(f"{session} && {LOCAL}status")
        self.assertEqual(code, 0, second)
        self.assertEqual(second.count("hello"), 2, second)
        self.assertIn("is a member of this cluster already", second)
        self.assert_all_run(4, second)

        self.assertEqual(self.shell(LOCAL + "delete")[0], 0)
        self.assertNotIn("coterie-local", os.listdir(self.directory))

    def test_the_tools_work_without_options_while_node_1_is_down(self):
        code, shown = self.shell(f"""set -e; {LOCAL}start; build/coterie put greeting hello
            {LOCAL}kill 1; tools=$PWD/build; cd /
            $tools/coterie get greeting; $tools/cluster-admin members""")
        self.assertEqual(code, 0, shown)
        self.assertIn("\nhello", shown)
        self.assertIn("*  node2 ", shown)
        self.assertIn("asks the local cluster at 127.0.0.1:7413", shown)
        self.assertNotIn("--profile", shown)
        # Silent listeners stand for a tunnel to another cluster.
        with socket.create_server(("127.0.0.1", 7400)), socket.create_server(("127.0.0.1", 7403)):
            for command in ("coterie delete greeting", "cluster-admin members"):
                code, shown = self.shell("build/" + command)
                self.assertNotEqual(code, 0, shown)

    def test_a_local_cluster_names_the_ports_that_are_taken(self):
        with socket.create_server(("127.0.0.1", 7411)):
            code, shown = self.shell(LOCAL + "start")
        self.assertEqual(code, 1, shown)
        self.assertRegex(shown, "127.0.0.1:7411.*--free-ports")
        with socket.create_server(("127.0.0.1", 6379)), socket.create_server(("127.0.0.1", 9000)):
            code, shown = self.shell(LOCAL + "start --nodes 1")
        self.assertEqual(code, 0, shown)
        port = re.search(r"serves S3 clients at 127.0.0.1:(\d+)", shown)[1]
        socket.create_connection(("127.0.0.1", int(port))).close()
        port = re.search(r"serves Redis clients at 127.0.0.1:(\d+)", shown)[1]
        self.assertEqual(self.shell(f"redis-cli -p {port} set a b")[1], "OK\n")

    def test_the_peers_of_configs_grow_to_four_and_start_again(self):
        code, shown = self.shell("""set -e; ./peers start; ./peers stop two; ./peers start two four
            build/cluster-admin join 127.0.0.1:7432 --yes; build/cluster-admin transfers --wait
            ./peers stop; ./peers start""")
        self.assertEqual(code, 0, shown)
        _, started = self.shell("./peers start")
        self.assertEqual(started.count("runs already"), 4, shown + started)
        self.assertEqual(started.count(" alive "), 4, shown + started)

    def test_the_peers_start_although_another_program_has_the_redis_port(self):
        with socket.create_server(("127.0.0.1", 6379)):
            code, shown = self.shell("./peers start")
        self.assertEqual(code, 0, shown)
        self.assertIn("peer one serves no Redis clients", shown)
        self.assertEqual(self.shell("redis-cli -p 6380 set a b; redis-cli -p 6381 get a")[1],
                         "OK\nb\n")
        self.assertIn("peer one has stopped", self.shell("./peers reset")[1])
        self.assertEqual(os.listdir(self.directory + "/data"), [])

    def test_a_peer_starts_alone_and_is_stopped_also_if_it_was_started_by_hand(self):
        code, shown = self.shell("./peers start two && ./peers stop")
        self.assertEqual((code, re.findall(r"(\w+) has stopped", shown)), (0, ["two"]), shown)
        node = self.enterContext(subprocess.Popen(
            ["build/coterie-node", "--config", "configs/one.toml"], cwd=self.directory,
            stderr=subprocess.DEVNULL))
        self.addCleanup(node.kill)
        wait_until(lambda: " three " in self.shell("build/cluster-admin members")[1], "its data")
        self.assertEqual(self.shell("./peers stop"), (0, "peer one has stopped\n"))
        self.assertEqual(node.wait(PATIENCE), 0)

    def test_a_port_that_is_taken_is_named(self):
        with socket.create_server(("127.0.0.1", 7400)):
            code, shown = self.shell("./peers start")
        self.assertEqual(code, 1, shown)
        self.assertIn("127.0.0.1:7400", shown)
        self.assertIn("node 1 cannot start", shown)


if __name__ == "__main__":
    namespaces.enter()
    unittest.main()
