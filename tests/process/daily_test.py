"""An operator's daily work with a local cluster: names, profiles, recoveries and restores."""

import contextlib
import json
import os
import pathlib
import pwd
import shutil
import signal
import socket
import subprocess
import tempfile
import unittest

import redis

from cluster import ADMIN, BUILD, COTERIE, NODE, PATIENCE, run, wait_until


class Daily(unittest.TestCase):
    def setUp(self):
        self.scratch = pathlib.Path(tempfile.mkdtemp(prefix="coterie-daily-"))
        self.addCleanup(shutil.rmtree, self.scratch)
        self.directory = self.scratch / "cluster"
        self.env = {**os.environ, "COTERIE_PROFILE": str(self.directory / "profile.toml")}
        self.addCleanup(self.local, "delete")
        self.nodes = self.local("start", "--free-ports")

    def local(self, *words):
        code, out, errors = run([ADMIN, "local", *words, "--json", "--directory", self.directory])
        self.assertEqual(code, 0, out + errors)
        return json.loads(out)["nodes"]

    def tool(self, *command, code=0, **options):
        ended, out, errors = run(command, env=self.env, **options)
        if code is not None:
            self.assertEqual(ended, code, out + errors)
        return out + errors

    def status(self):
        return self.tool(ADMIN, "status", code=None)

    def address(self, number, port):
        host, port = self.nodes[number - 1]["addresses"][port].split(":")
        return host, int(port)

    def ids(self):
        nodes = json.loads(self.tool(ADMIN, "members", "--json"))["nodes"]
        return {node["node_name"]: node["id"] for node in nodes}

    def recover(self, number, *words, code=0):
        return self.tool(NODE, "--config", "node.toml", "--prepare-only", "--recover-as", *words,
                         code=code, cwd=self.directory / f"node{number}")

    def test_a_dead_node_is_recovered_by_its_name(self):
        self.tool(COTERIE, "put", "greeting", "hello")
        ids = self.ids()
        self.assertIn("systemctl stop", self.recover(1, "node1", "--discard-data", code=1))
        self.local("kill", "node1")
        self.assertIn("is alive at", self.recover(1, "node2", "--discard-data", code=1))
        self.assertIn("(node3)", self.recover(1, "node7", "--discard-data", code=2))
        data = self.directory / "node1/data"
        self.assertTrue((data / "shard-0").exists())

        for action in ("kill", "start"):
            for number in "23":
                self.local(action, number)
        self.assertEqual(self.tool(COTERIE, "get", "greeting").strip(), "hello")
        self.assertIn(f"node {ids['node1'][:8]} (node1, zone node1)", self.status())
        self.assertRegex(self.tool(ADMIN, "members", "--node", "node3"), r"\*  node3 ")

        shutil.rmtree(data)
        user = self.give_to_service(data.parent)
        self.assertIn(ids["node1"], self.recover(1, "node1"))
        self.assertEqual({path.stat().st_uid for path in [data, *data.rglob("*")]}, {user})
        with subprocess.Popen([NODE, "--config", "node.toml"], cwd=data.parent,
                              stderr=subprocess.DEVNULL) as node:
            try:
                wait_until(lambda: self.tool(ADMIN, "members").count(" alive ") == 3, "its return")
                self.assertEqual(self.ids(), ids)
            finally:
                node.kill()

    def give_to_service(self, folder):
        """As root, gives the folder to another user, if there is one. Returns its owner."""
        if os.geteuid() == 0:
            self.scratch.chmod(0o755)
            with contextlib.suppress(OSError):
                os.chown(folder, pwd.getpwnam("nobody").pw_uid, -1)
        return folder.stat().st_uid

    def test_no_command_reaches_what_has_taken_the_place_of_a_node(self):
        for number in "23":
            self.local("kill", number)
        config = self.directory / "node2/node.toml"
        second, third = (node["addresses"]["admin"] for node in self.nodes[1:])
        config.write_text(config.read_text().replace(second, third))
        self.local("start", "2")
        self.assertIn("another node answers", self.tool(ADMIN, "members", "--node=node3", code=5))

        # Root gives no directory of its own to the user who points a link at it.
        data, roots = self.directory / "node3/data", self.scratch / "roots"
        shutil.rmtree(data)
        roots.mkdir()
        data.symlink_to(roots)
        user = self.give_to_service(self.directory / "node3/node.toml")
        if user != os.geteuid():
            os.lchown(data, user, -1)
            self.assertIn("symbolic link", self.recover(3, self.ids()["node3"], code=1))
            self.assertEqual(roots.stat().st_uid, 0)

    def test_commands_take_names_and_status_shows_what_is_left_to_do(self):
        self.tool(os.path.join(BUILD, "coterie-bench"), "--load-only", "--records=2000")
        newcomer = self.local("start", "--nodes", "4")[3]["addresses"]["gossip"]
        # The newcomer fills slowly, so that its change can still be paused at the end.
        self.local("kill", "4")
        with open(self.directory / "node4/node.toml", "a") as config:
            config.write("\n[streams]\nbytes_per_second = 1024\n")
        self.local("start", "4")
        self.assertIn("(node4", self.tool(ADMIN, "join", newcomer, "--node", "node2"))
        self.assertRegex(self.status(), r"\(node2\) has 1 staged change")
        self.tool(ADMIN, "unstage", "node4", "--node", "node2")
        self.assertIn("all is well", self.status())
        replace = [ADMIN, "replace", "node3", newcomer, "--yes"]
        self.tool(*replace, "--zone= ", code=2)
        self.assertIn("committed", self.tool(*replace, "--zone=cellar"))
        self.assertIn("cellar", self.tool(ADMIN, "status", code=None))
        self.tool(ADMIN, "pause")
        self.assertRegex(self.tool(ADMIN, "status", "--json", code=None), "cluster-admin resume")

    def test_waiting_clients_follow_a_restore_and_end_with_their_bucket(self):
        client = redis.Redis(*self.address(2, "redis"), socket_timeout=PATIENCE)
        self.addCleanup(client.close)
        client.rpush("saved", "old")
        for number in range(8):
            self.tool(COTERIE, "put", f"large{number}", "x" * 120_000)
        self.tool(COTERIE, "put", "--bucket=redis", "watched", "saved")
        backups = self.scratch / "backups"
        self.tool(ADMIN, "backup", backups)
        client.delete("saved")
        self.tool(COTERIE, "put", "--bucket=redis", "watched", "later")
        watch = self.enterContext(subprocess.Popen(
            [COTERIE, "watch", "--bucket=redis", "watched"], env=self.env, text=True,
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL))
        self.addCleanup(watch.kill)
        self.assertEqual(watch.stdout.readline(), "later\n")
        pool = client.connection_pool
        waiting = {key: pool.get_connection("") for key in ("saved", "later", "no")}
        for key, connection in waiting.items():
            self.addCleanup(connection.disconnect)
            connection.send_command("BLPOP", key, 0)
        wait_until(lambda: client.info()["blocked_clients"] == 3, "three blocked clients")

        with subprocess.Popen([ADMIN, "restore", backups, "--replace", "--rate=1"], env=self.env,
                              stderr=subprocess.DEVNULL) as restore:
            wait_until(lambda: "restoring" in self.tool(ADMIN, "bucket"), "a staging bucket")
            restore.kill()
        self.assertIn("a restore has not finished", self.tool(ADMIN, "status", code=1))
        self.local("start")
        self.assertRegex(self.tool(ADMIN, "restore", backups, "--replace"),
                         "warning: locks go back .* redis")
        self.assertNotIn("restore", self.status())

        self.assertEqual(waiting["saved"].read_response(), [b"saved", b"old"])
        self.assertEqual(watch.stdout.readline(), "saved\n")
        client.rpush("later", "new")
        self.assertEqual(waiting["later"].read_response(), [b"later", b"new"])
        self.tool(ADMIN, "bucket", "delete", "redis", "--yes")
        self.assertRaisesRegex(redis.ResponseError, "was deleted", waiting["no"].read_response)
        self.assertEqual(watch.wait(timeout=PATIENCE), 2)

        # The kernel takes a burst of connections to the admin port while the node is busy.
        os.kill(self.nodes[0]["process"], signal.SIGSTOP)
        for _ in range(50):
            self.addCleanup(socket.create_connection(self.address(1, "admin"), PATIENCE).close)


if __name__ == "__main__":
    unittest.main()
