"""`cluster-admin local`, with free ports. first_session_test.py tries the usual ports."""

import fcntl
import json
import os
import pathlib
import re
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import unittest
import urllib.error
import urllib.request

import redis

import namespaces
from cluster import ADMIN, BUILD, COTERIE, PATIENCE, run, wait_until

SOURCE = pathlib.Path(__file__).resolve().parents[2]


def running(nodes):
    return [node["number"] for node in nodes if node["running"]]


class Local(unittest.TestCase):
    def setUp(self):
        self.scratch = pathlib.Path(tempfile.mkdtemp(prefix="coterie-local-"))
        self.addCleanup(shutil.rmtree, self.scratch)
        self.directory = self.scratch / "it's a \"cluster\""
        self.addCleanup(run, [ADMIN, "local", "delete", "--directory", self.directory])

    def local(self, words, code=0, directory=None):
        """Returns the nodes that the command prints, or its error message."""
        ended, out, errors = run([ADMIN, "local", *words.split(), "--json",
                                  "--directory", directory or self.directory])
        self.assertEqual(ended, code, out + errors)
        return json.loads(out).get("nodes", errors)

    def ask(self, node, *words):
        code, out, errors = run([COTERIE, *words, "--seed", node["addresses"]["client"]])
        self.assertEqual(code, 0, errors)
        return out.strip()

    def test_a_start_does_not_wait_for_failed_disks(self):
        nodes = self.local("start --free-ports")
        for node in nodes[:2]:
            log = pathlib.Path(node["log"])
            (log.parent / "data").rename(log.parent / "away")
            wait_until(lambda: "' was removed" in log.read_text(), "the disk has failed")
        self.assertEqual(running(self.local("start --nodes 4")), [1, 2, 3, 4])

    def test_five_nodes_are_killed_restarted_and_stopped(self):
        nodes = self.local("start --nodes 5 --free-ports")
        self.assertEqual(running(nodes), [1, 2, 3, 4, 5])
        self.ask(nodes[4], "put", "greeting", "hello")
        for number in (0, 1, 15):
            with redis.from_url(f"redis://{nodes[0]['addresses']['redis']}/{number}") as database:
                self.assertEqual(database.incr("visits"), 1)
        for node in nodes:
            with self.assertRaises(urllib.error.HTTPError) as refusal:
                urllib.request.urlopen("http://" + node["addresses"]["s3"], timeout=PATIENCE)
            with refusal.exception as answer:
                self.assertIn(b"the S3 port of a Coterie node", answer.read())
        self.assertEqual(self.local("start"), nodes)
        self.assertIn("has 5 nodes", self.local("start --nodes 3", 1))
        self.assertIn("no node 6", self.local("kill 6", 2))

        self.assertEqual(running(self.local("kill 3")), [1, 2, 4, 5])
        self.assertEqual(running(self.local("status", 1)), [1, 2, 4, 5])
        self.local("status 2")
        self.assertNotEqual(self.local("restart 2")[1]["process"], nodes[1]["process"])
        self.assertEqual(self.local("restart 3")[0], nodes[0])
        self.assertEqual(self.ask(nodes[2], "get", "greeting"), "hello")

        os.kill(nodes[0]["process"], signal.SIGSTOP)
        self.assertEqual(running(self.local("stop")), [])
        self.assertEqual(running(self.local("start 1")), [1])
        self.local("start")
        self.assertEqual(self.ask(nodes[0], "get", "greeting"), "hello")
        self.assertEqual(self.local("delete"), [])
        self.assertFalse(self.directory.exists())

    def test_files_with_the_old_name_of_listen_are_read(self):
        node = self.local("start --nodes 1 --free-ports")[0]
        config = pathlib.Path(node["config"])
        self.assertIn("[listen]", config.read_text())
        config.write_text(config.read_text().replace("[listen]", "[doors]"))
        self.assertEqual(self.local("restart 1")[0]["addresses"], node["addresses"])
        self.assertEqual(running(self.local("start --nodes 2")), [1, 2])

    def test_a_restart_does_not_wait_for_a_wrong_file_to_become_right(self):
        config = pathlib.Path(self.local("start --nodes 2 --free-ports")[0]["config"])
        config.write_text(config.read_text() + "[limits]\nvalue_bytes = 5000\n")
        self.local("restart 1")
        self.assertEqual(running(self.local("restart 2")), [1, 2])

    def test_a_restart_does_not_wait_for_room_in_a_full_bucket(self):
        addresses = self.local("start --nodes 2 --free-ports")[0]["addresses"]
        with redis.Redis.from_url("redis://" + addresses["redis"]) as client:
            client.set("large", "x" * 100_000)
        node = ["--node", addresses["admin"]]
        self.assertEqual(run([ADMIN, "bucket", "set", "redis", "--max-size", "64kB", *node])[0], 0)
        wait_until(lambda: "bucket_full" in run([ADMIN, "status", "--json", *node])[1], "a warning")
        self.assertEqual(running(self.local("restart 2")), [1, 2])

    def test_only_its_own_nodes_get_signals(self):
        nodes = self.local("start --nodes 1 --free-ports")
        copy = self.scratch / "copy"
        shutil.copytree(self.directory, copy, ignore=shutil.ignore_patterns("data"))
        self.local("kill 1", directory=copy)
        self.assertEqual(self.local("status"), nodes)

        with subprocess.Popen(["cat"], stdin=subprocess.PIPE, cwd=copy / "node1") as stranger:
            (copy / "node1/node.pid").write_text(str(stranger.pid))
            for words in ("kill 1", "stop", "delete"):
                self.local(words, directory=copy)
        self.assertEqual(stranger.returncode, 0)

    def frozen_node(self, directory):
        """Returns a function that tells whether the new node has ended."""
        self.addCleanup(run, [ADMIN, "local", "delete", "--directory", directory])
        [node] = self.local("start --nodes 1 --free-ports", directory=directory)
        handle = os.pidfd_open(node["process"])
        self.addCleanup(os.close, handle)
        signal.pidfd_send_signal(handle, signal.SIGSTOP)
        return lambda: bool(select.select([handle], [], [], 0)[0])

    def test_delete_leaves_nothing_behind(self):
        nested = self.scratch / "made" / "by" / "start"
        has_ended = self.frozen_node(f"{nested}/")
        other_has_ended = self.frozen_node(self.directory)
        # An interrupted start can leave these two states.
        (nested / "node1/node.pid").unlink()
        (nested / "profile.toml.new").touch()
        self.local("delete", directory=nested)
        self.assertTrue(has_ended())
        self.assertEqual(list(self.scratch.iterdir()), [self.directory])

        self.assertFalse(other_has_ended())
        shutil.rmtree(self.directory)
        self.local("delete")
        self.assertTrue(other_has_ended())

    def node_with_secrets(self, data="data", has_key=True):
        """Starts a node with accounts. Returns the file that has its password."""
        config = pathlib.Path(self.local("start --nodes 1 --free-ports")[0]["config"])
        self.local("stop")
        key = self.scratch / "key"
        key.touch(0o600)
        key.write_text("1" * 64)
        config.write_text(config.read_text().replace("'data'", f"'{data}'") +
                          '[accounts]\nmode = "optional"\n' +
                          (f'[storage]\nkey_file = "{key}"\n' if has_key else ""))
        self.local("start")
        secret = (config.parent / data / "local-password").resolve(strict=True)
        self.addCleanup(secret.unlink, missing_ok=True)
        self.assertEqual(str(secret.parent) == "/dev/shm", has_key)
        return secret

    def test_delete_removes_the_secret_in_memory(self):
        moved = self.scratch / "moved"
        for before, directory in ((lambda: None, self.directory),
                                  (lambda: shutil.rmtree(self.directory / "node1"), self.directory),
                                  (lambda: shutil.rmtree(self.directory), self.directory),
                                  (lambda: self.directory.rename(moved), moved)):
            secret = self.node_with_secrets()
            self.local("kill 1")
            before()
            self.local("delete", directory=directory)
            self.assertFalse(secret.exists())

    def test_delete_removes_the_secrets_of_data_that_stays(self):
        for has_key in (True, False):
            data, copy = self.scratch / f"data-{has_key}", self.scratch / "copy"
            secret = self.node_with_secrets(data, has_key)
            (data / "gossip-keys.new").touch()
            shutil.copytree(self.directory, copy, symlinks=True)
            self.local("delete", directory=copy)
            self.assertTrue(secret.exists())
            self.local("delete")
            self.assertFalse(secret.exists())
            self.assertEqual([name for name in os.listdir(data) if name.startswith(
                ("local-password", "accounts", "gossip-keys", "epochs"))], ["epochs"])

    def test_delete_removes_linked_secrets_of_a_node_without_settings(self):
        config = pathlib.Path(self.local("start --nodes 2 --free-ports")[0]["config"])
        self.local("stop")
        data = (config.parent / "data").rename(self.scratch / "linked")
        (config.parent / "data").symlink_to(data)
        (data / "accounts").touch()
        config.unlink()
        self.local("delete")
        self.assertFalse((data / "accounts").exists())

    def test_delete_names_the_secrets_of_a_cluster_without_settings(self):
        config = pathlib.Path(self.local("start --nodes 1 --free-ports")[0]["config"])
        self.local("stop")
        data = (config.parent / "data").rename(self.scratch / "linked")
        (config.parent / "data").symlink_to(data)
        config.unlink()
        errors = run([ADMIN, "local", "delete", "--directory", self.directory], cwd=data)[2]
        self.assertEqual(re.findall("the secrets in (.*) stay", errors), [str(data.resolve())])

    def test_delete_keeps_the_files_of_another_cluster_or_program(self):
        for is_link, more in ((False, {}), (False, {"cluster": "other"}), (True, {"cluster": "b"})):
            other = pathlib.Path(tempfile.mkdtemp(dir=self.scratch))
            files = {name: name for name in ("LOCK", "accounts", "gossip-keys")} | more
            for name, text in files.items():
                (other / name).write_text(text)
            config = pathlib.Path(self.local("start --nodes 1 --free-ports")[0]["config"])
            self.local("kill 1")
            if is_link:
                shutil.rmtree(config.parent / "data")
                (config.parent / "data").symlink_to(other)
            else:
                config.write_text(config.read_text().replace("'data'", f"'{other}'"))
            self.local("delete")
            self.assertEqual({file.name: file.read_text() for file in other.iterdir()}, files)

    def test_delete_of_a_copy_keeps_the_secret_of_the_original(self):
        secret, copy = self.node_with_secrets(), self.scratch / "copy"
        shutil.copytree(self.directory, copy, symlinks=True, ignore=lambda folder, names: (
            set(names) - {"LOCK", "local-password"} if folder.endswith("/data") else ()))
        self.local("delete", directory=copy)
        self.assertTrue(secret.exists())

    def test_delete_keeps_the_files_of_the_user(self):
        target = self.scratch / "target"
        target.mkdir()
        self.directory.symlink_to(target)
        self.local("start --nodes 1 --free-ports")
        (target / "notes").touch()
        code, _, errors = run([ADMIN, "local", "delete", "--directory", self.directory])
        self.assertEqual(code, 0, errors)
        self.assertIn("not the cluster's: notes", errors)
        (target / "notes").unlink()
        self.local("delete")
        self.assertEqual(os.listdir(self.directory), [])

    def test_a_start_that_has_waited_for_a_delete_makes_a_new_cluster(self):
        self.directory.mkdir()
        with open(self.directory / "local-cluster", "w") as mark:
            fcntl.flock(mark, fcntl.LOCK_EX)
            start = self.enterContext(subprocess.Popen(
                [ADMIN, "local", "start", "--nodes=1", "--free-ports", "--directory",
                 self.directory], stdout=subprocess.DEVNULL))
            wait_until(lambda: f" {start.pid} " in pathlib.Path("/proc/locks").read_text(),
                       "the start waits for the lock")
            shutil.rmtree(self.directory)
        self.assertEqual(start.wait(), 0)
        self.assertEqual(running(self.local("status")), [1])

    def test_an_error_is_shown_although_the_log_goes_on_after_it(self):
        config = pathlib.Path(self.local("start --nodes 1 --free-ports")[0]["config"])
        key, plain = self.scratch / "key", config.read_text()
        key.write_text("1" * 64)
        config.write_text(plain + f'[storage]\nkey_file = "{key}"\n')
        self.local("restart 1")
        config.write_text(plain)
        self.assertIn("storage.key_file is not set", self.local("restart 1", 1))

    def test_a_node_that_cannot_start_says_why(self):
        node = self.local("start --nodes 1 --free-ports")[0]
        config = pathlib.Path(node["config"])
        good = config.read_text()
        config.write_text("[broken")
        self.assertEqual(running(self.local("stop")), [])
        self.assertIn("node.toml:1", self.local("start", 1))
        config.write_text(good + "[log]\nlevle = 'debug'\n")
        self.assertIn("levle", self.local("start", 1))
        config.write_text(good)
        host, port = node["addresses"]["admin"].split(":")
        with socket.create_server((host, int(port))):
            self.assertIn(f"another program uses {host}:{port}", self.local("start", 1))

    def test_mistakes_change_nothing(self):
        for words in ("start --nodes 0", "start --nodes 33", "start --nodes 3x", "start --node 5",
                      "kill", "kill 0", "stop --nodes 2", "delete 1"):
            self.local(words, 2)
        self.assertIn("no local cluster", self.local("start 5", 1))
        self.assertEqual(self.local("stop"), [])
        self.assertFalse(self.directory.exists())
        (self.directory / "node1").mkdir(parents=True)
        for words in ("start --free-ports", "delete"):
            self.assertIn("is not empty", self.local(words, 1))
        self.assertEqual(os.listdir(self.directory), ["node1"])

    def test_the_program_in_the_manual_works(self):
        guide = (SOURCE / "docs/guides/local.md").read_text()
        program = re.search(r"```python\n(.*?)```", guide, re.S)[1]
        code, _, errors = run([sys.executable, "-c", program],
                              env={**os.environ, "PATH": os.path.abspath(BUILD)})
        self.assertEqual(code, 0, errors)


if __name__ == "__main__":
    namespaces.enter()  # so that no other local cluster takes the ports of a node that is down
    unittest.main()
