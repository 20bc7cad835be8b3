"""Backups show one moment, or say that they do not."""

import concurrent.futures
import contextlib
import json
import os
import pathlib
import random
import signal
import threading
import unittest

from backup_test import admin, admin_command, connect, fill, held
from cluster import run, wait_until
from redis_cluster import EVENTUAL, RedisCluster
from releases import LAST_OF_0_2, node_of

ACCOUNTS = [f"account{number}" for number in range(50)]


@contextlib.contextmanager
def tellers(cluster):
    """Two clients move money. Each counts its transfers, and then copies the count to another
    bucket."""
    ends = threading.Event()

    def work(name):
        bank, receipts = connect(cluster), connect(cluster, EVENTUAL)
        for _ in range(100_000):
            payer, payee = random.sample(ACCOUNTS, 2)
            transfer = bank.pipeline().hincrby(payer, "money", -7).hincrby(payee, "money", 7)
            receipts.set(name, transfer.incr(name).execute()[2])
            if ends.is_set():
                break

    def count(name):
        return connect(cluster, EVENTUAL).get(name)

    before = {name: count(name) for name in ("ann", "bob")}
    with concurrent.futures.ThreadPoolExecutor() as pool:
        running = pool.map(work, before)
        try:
            wait_until(lambda: all(count(name) != before[name] for name in before), "transfers")
            yield
        finally:
            ends.set()
        list(running)  # raises a teller's error


def slow_backup(cluster, name="backups"):
    """Returns a backup that stands still after it has taken its snapshot."""
    directory = pathlib.Path(cluster.path(name))
    return held(cluster, (directory / "unfinished.backup").exists, "backup", directory,
                "--max-pause=1000")


def start_with_values(cluster):
    cluster.start()
    values = {f"key{number}": os.urandom(30_000).hex() for number in range(50)}
    client = connect(cluster, EVENTUAL)
    for key, value in values.items():
        client.set(key, value)
    return values


def snapshots(peer):
    return peer.metric("coterie_snapshots")


class Snapshots(unittest.TestCase):
    def test_backups_of_a_busy_bank_are_of_one_moment_also_with_a_node_down(self):
        with RedisCluster(peers=4, shards=2, partitions=16) as cluster:
            cluster.start()
            directory, bank = cluster.path("backups"), connect(cluster)
            for account in ACCOUNTS[:10]:
                fill(bank, account, 50)
            with tellers(cluster):
                made = [admin(cluster, "backup", directory) for _ in range(2)]
            cluster.peers[3].kill()
            with tellers(cluster):
                made += [admin(cluster, "backup", directory) for _ in range(2)]
            self.assertEqual([each["snapshot"] for each in made], [True] * 4)
            self.assertGreater(made[0]["pause_us"], 0)
            cluster.peers[3].start()
            cluster.wait_ready()
            for number in range(1, 5):
                admin(cluster, "restore", directory, f"--number={number}", "--replace",
                      "--bucket=redis", "--bucket=redis-eventual")
                self.assertEqual(sum(int(bank.hget(each, "money") or 0) for each in ACCOUNTS), 0)
                for name in ("ann", "bob"):
                    receipt = int(connect(cluster, EVENTUAL).get(name))
                    self.assertIn(int(bank.get(name)) - receipt, (0, 1))

    def test_a_snapshot_outlives_a_node_and_its_bucket(self):
        with RedisCluster(partitions=16) as cluster:
            values = start_with_values(cluster)
            with slow_backup(cluster) as backup:
                admin(cluster, "bucket", "delete", "redis-eventual", "--yes")
                # A slow node may have missed the pause. The snapshot then needs both others.
                lost = min(cluster.peers, key=snapshots)
                lost.kill()
                backup.send_signal(signal.SIGCONT)
                self.assertTrue(json.load(backup.stdout)["snapshot"])
            lost.start()
            cluster.wait_ready()
            wait_until(lambda: not any(map(snapshots, cluster.peers)), "the snapshot is dropped")
            admin(cluster, "restore", cluster.path("backups"), "--bucket=redis-eventual")
            self.assertEqual(connect(cluster, EVENTUAL).mget(list(values)), list(values.values()))

    def test_a_backup_begins_anew_if_its_snapshot_is_lost(self):
        with RedisCluster(peers=1, partitions=16) as cluster:
            values = start_with_values(cluster)
            with slow_backup(cluster) as backup:
                self.assertEqual(cluster.peers[0].terminate(), 0)
                cluster.start()
                admin(cluster, "bucket", "create", "later")
                connect(cluster).set("later", "value")
                backup.send_signal(signal.SIGCONT)
                made = json.load(backup.stdout)
            self.assertEqual((made["snapshot"], made["records"]), (True, len(values) + 1))
            listed = admin(cluster, "verify-backup", cluster.path("backups"))["backups"][0]
            self.assertIn("later", [bucket["name"] for bucket in listed["buckets"]])

    def test_a_backup_says_that_it_has_no_snapshot(self):
        with RedisCluster(peers=1, partitions=16) as cluster:
            values, directory = start_with_values(cluster), cluster.path("backups")
            with contextlib.ExitStack() as others:
                for number in range(4):
                    others.enter_context(slow_backup(cluster, f"other{number}"))
                made = json.loads(admin(cluster, "backup", directory, "--max-pause=500", code=1))
            self.assertEqual((made["snapshot"], made["records"]), (False, len(values)))
            self.assertRegex(made["warnings"][0], "not of one moment.*other backups")
            # The snapshots of the killed backups make room at once.
            self.assertTrue(admin(cluster, "backup", directory)["snapshot"])
            self.assertFalse(admin(cluster, "backup", directory, "--no-snapshot")["snapshot"])
            admin(cluster, "backup", directory, "--max-pause=9999", code=2)

    def test_a_chain_of_backups_goes_on_through_an_upgrade(self):
        with RedisCluster(partitions=16) as cluster:
            old, directory = cluster.peers[2], cluster.path("backups")
            new_program, old.program = old.program, node_of(LAST_OF_0_2)
            cluster.start()
            fill(connect(cluster), "hash")
            code, out, errors = run(admin_command(cluster, "backup", directory))
            self.assertEqual((code, json.loads(out)["snapshot"]), (0, False))
            self.assertIn("a release without snapshots", errors)
            self.assertEqual(old.terminate(), 0)
            old.program = new_program
            old.start()
            cluster.wait_ready()
            connect(cluster).hset("hash", "padding7", "new")
            expected = connect(cluster).hgetall("hash")
            wait_until(lambda: admin(cluster, "backup", directory)["snapshot"], "a snapshot")
            admin(cluster, "restore", directory, "--replace", "--bucket=redis")
            self.assertEqual(connect(cluster).hgetall("hash"), expected)


if __name__ == "__main__":
    unittest.main()
