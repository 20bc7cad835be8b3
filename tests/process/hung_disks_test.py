"""A file system that is frozen or hangs stops no control loop, and leaves no client waiting."""

import contextlib
import os
import signal
import socket
import subprocess
import time
import unittest
import urllib.error
import urllib.request

import redis

from cluster import COTERIE, PATIENCE, SLOWNESS, run, wait_until
from piloted_cluster import RedisWriter, redis_at, wait_for_verdict
from redis_cluster import EVENTUAL, answers_ping
from sick_cluster import SickCluster


def codes(peer):
    return {problem["code"] for problem in (peer.get("/v1/status") or {}).get("problems", [])}


def why_unready(peer):
    try:
        urllib.request.urlopen(f"http://{peer.address('admin')}/readyz", timeout=PATIENCE).close()
    except urllib.error.HTTPError as error:
        with error:
            return error.read().decode()
    return ""


def write_burst(peer):
    """A shard leaves a single write to another thread, so this makes many."""
    with redis_at(peer, EVENTUAL) as client:
        for number in range(50):
            client.set(f"burst{number}", "value")


def write_until(peer, condition, what):
    wait_until(lambda: condition() or write_burst(peer), what)


def is_closed(connection):
    try:
        return connection.recv(1) == b""
    except ConnectionResetError:
        return True


def connect(peer, port):
    return socket.create_connection(("127.0.0.1", peer.ports[port]), PATIENCE)


@contextlib.contextmanager
def guarded(undo):
    """Runs the shell command at the end, even if this program is killed."""
    with subprocess.Popen(["sh", "-c", f"read nothing; {undo}"], stdin=subprocess.PIPE,
                          start_new_session=True):
        yield


class HungDisks(unittest.TestCase):
    def assert_lives(self, cluster, sick):
        self.assertIsNotNone(sick.get("/livez"))
        self.assertIsNotNone(sick.get_text("/metrics"))
        self.assertEqual(cluster.states(), ["alive"] * 3)
        self.assertNotIn("node_dead", codes(cluster.peers[0]))

    def assert_recovers(self, cluster, sick, bucket):
        wait_until(lambda: bucket in str(sick.get("/v1/ring")), "the missed epoch")
        wait_until(lambda: sick.get("/readyz"), "the node is ready again")
        cluster.wait_well()
        code, _, errors = run([COTERIE, "put", "--bucket", bucket, "key", "value", "--w", "3",
                               "--seed", sick.address("client")])
        self.assertEqual(code, 0, errors)

    def test_a_node_on_a_hung_mount_lives_and_passes_requests_on(self):
        with SickCluster() as cluster:
            sick = cluster.begin()
            time.sleep(2 * SLOWNESS)  # The shard has written all that a start gives it to write.
            cluster.fault("hung-mount").touch()
            # The node must store a vote and an epoch, and has lines for its log.
            cluster.admin("bucket", "create", "later")
            sick.signal(signal.SIGHUP)
            for peer in cluster.peers:
                wait_for_verdict(peer, "hangs")
            self.assert_lives(cluster, sick)
            self.assertIn("hangs", why_unready(sick))
            with redis_at(sick, EVENTUAL) as client:
                self.assertTrue(client.set("passed on", "value"))
                self.assertEqual(client.get("passed on"), b"value")
            self.assertNotIn("later", str(sick.get("/v1/ring")))
            cluster.fault("hung-mount").unlink()
            sick.wait_for_log("the disk hangs")
            self.assert_recovers(cluster, sick, "later")

    def test_a_stuck_shard_is_named_and_its_clients_are_not_left_waiting(self):
        with SickCluster() as cluster:
            sick, first = cluster.begin(), cluster.peers[0]
            with connect(sick, "redis") as waiting:
                waiting.sendall(b"PING\r\n")
                self.assertEqual(waiting.recv(7), b"+PONG\r\n")
                cluster.fault("stuck").touch()
                write_until(first, lambda: not answers_ping(sick.ports["redis"]), "no answer")
                self.assertTrue(is_closed(waiting))
            sick.wait_for_log("shard 0 is stuck")
            for peer in cluster.peers:
                wait_until(lambda: {"shard_stuck", "disk_hangs"} <= codes(peer), "both problems")
                self.assertNotIn("shards_silent", codes(peer))
            self.assert_lives(cluster, sick)
            self.assertIn("shard 0 is stuck", why_unready(sick))
            self.assertIn("shard 0 is stuck", cluster.try_admin("doctor")[1])
            with connect(sick, "redis") as refused:
                self.assertRegex(refused.recv(1000), b"^-.* stuck")
            errors = run([COTERIE, "get", "key", "--seed", sick.address("client")])[2]
            self.assertIn("stuck", errors)
            cluster.admin("bucket", "create", "later")
            wait_until(lambda: "later" in str(sick.get("/v1/ring")), "the node has the epoch")
            cluster.fault("stuck").unlink()
            self.assert_recovers(cluster, sick, "later")

    def test_the_other_shards_take_the_clients_of_a_stuck_one(self):
        with SickCluster(shards=2) as cluster:
            sick, first = cluster.begin(), cluster.peers[0]
            cluster.fault("only").symlink_to("/shard-0/")
            cluster.fault("stuck").touch()
            write_until(first, lambda: "shard_stuck" in codes(first), "a stuck shard")
            for number in range(8):
                with redis_at(sick, number % 3) as client:
                    self.assertTrue(client.set(f"key{number}", "value"))
            code, out, errors = run([COTERIE, "get", "key", "--seed", sick.address("client")])
            self.assertEqual((code, out), (0, "value"), errors)

    def test_users_change_at_a_node_whose_data_directory_and_first_shard_hang(self):
        with SickCluster(shards=2) as cluster:
            for peer in cluster.peers:
                with open(peer.config, "a", encoding="utf-8") as config:
                    config.write('[accounts]\nmode = "optional"\n')
            sick, first = cluster.begin(), cluster.peers[0]
            password = cluster.fault("password")
            password.write_text("open sesame\n")
            password.chmod(0o600)

            def may_log_in(name):
                with contextlib.suppress(redis.RedisError), redis_at(sick) as client:
                    return client.auth("open sesame", name)
                return False

            def create(name):
                cluster.admin("user", "create", name, "admin", f"--new-password-file={password}",
                              f"--data-directory={first.data}")
                wait_until(lambda: may_log_in(name), f"the node knows {name}")

            create("root")
            cluster.fault("only").symlink_to("/shard-0/")
            cluster.fault("stuck").touch()
            write_until(first, lambda: "is stuck" in sick.log_text(), "a stuck shard")
            create("second")
            cluster.fault("only").unlink()
            cluster.fault("only").symlink_to("/accounts")
            cluster.fault("frozen").touch()
            create("third")
            create("fourth")

    def test_a_busy_shard_and_a_paused_process_are_not_stuck(self):
        with SickCluster() as cluster:
            sick, first = cluster.begin(), cluster.peers[0]
            cluster.fault("busy").touch()
            write_until(first, lambda: "shards_silent" in codes(sick), "a silent shard")
            time.sleep(9)
            cluster.fault("busy").unlink()
            sick.signal(signal.SIGSTOP)
            time.sleep(7)
            sick.signal(signal.SIGCONT)
            cluster.wait_well()
            self.assertNotRegex(sick.log_text(), "stuck|hangs")

    def mount_own_disk(self, cluster, stack):
        image, disk = cluster.path("image"), cluster.path("disk")
        os.mkdir(disk)
        code, _, errors = run(["sh", "-c", f"truncate -s 1G {image} && mkfs.ext4 -q {image} && "
                               f"mount -o loop {image} {disk}"])
        if code != 0:
            self.skipTest("no file system can be frozen here: " + " ".join(errors.split()))
        stack.enter_context(guarded(f"umount --lazy {disk}"))
        return disk

    def test_a_real_freeze_of_the_data_and_the_log(self):
        with SickCluster() as cluster, contextlib.ExitStack() as stack:
            disk = self.mount_own_disk(cluster, stack)
            sick, first = cluster.peers[2], cluster.peers[0]
            sick.start(arguments=["--set", f"node.data_directory={disk}/data",
                                  "--set", f"log.file={disk}/log"])
            for peer in cluster.peers[:2]:
                peer.start()
            cluster.wait_ready()
            cluster.wait_well()
            writer = RedisWriter(first)
            with guarded(f"fsfreeze --unfreeze {disk}"):
                subprocess.run(["fsfreeze", "--freeze", disk], check=True)
                cluster.admin("bucket", "create", "later")
                wait_until(lambda: "disk_hangs" in codes(first), "the hang is named")
                writer.stop()
                self.assert_lives(cluster, sick)
                # Whether the shard is stuck depends on which thread has met the freeze.
                with connect(sick, "redis") as connection:
                    connection.sendall(b"PING\r\n")
                    self.assertRegex(connection.recv(1000), b"PONG|stuck")
            self.assert_recovers(cluster, sick, "later")
            self.assertEqual(writer.missing_at(sick), [])
            self.assertEqual(sick.terminate(), 0)
            with open(f"{disk}/log", encoding="utf-8") as log:
                self.assertRegex(log.read(), "(?s)the disk hangs.*stopping")


if __name__ == "__main__":
    unittest.main(verbosity=2)
