"""Upgrades from earlier releases, while clients use Redis, files, a feed and accounts."""

import concurrent.futures
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import time
import unittest

import redis

from cluster import ADMIN, COTERIE, NODE, PATIENCE, run, wait_until
from ports import free_ports
from redis_cluster import ATOMIC, BUCKETS, EVENTUAL, PLAIN, SETTINGS
from releases import HERE, LAST, LAST_OF_0_2, LAST_OF_0_3, RELEASES, node_of
from safe_cluster import SafeCluster

sys.path.append(str(HERE.parent / "s3"))
from s3_cluster import MIB, S3Cluster, noise  # noqa: E402

ROUNDS_MOST = 2000
LIBRARY = "#!lua name=old\nredis.register_function('one', function() return 1 end)"


def own_version():
    """Returns the number and the commit of this build. The commit is None without git."""
    return re.fullmatch(r"\S+ (\S+)(?: \((.+)\))?\n", run([NODE, "--version"])[1]).groups()


def file_of(number):
    return noise((100, 20_000, 100, MIB + 1)[number % 4], number)


def fields_after(events):
    """Applies events as a mirror does. A feed may delete a collection and then send it again."""
    fields = set()
    for each in events:
        if each["key"] != "{b}hash":
            continue
        if each.get("all"):
            fields.clear()
        elif each["deleted"]:
            fields.discard(each["sort_key"])
        else:
            fields.add(each["sort_key"])
    return fields


class FullCluster(S3Cluster):
    """Four encrypted nodes of an earlier release, with three copies of each record."""

    def __init__(self, release):
        super().__init__(peers=4, shards=2, accounts=True)
        self.password = os.urandom(12).hex()
        for peer in self.peers:
            peer.program = node_of(release)
            peer.ports["redis"] = free_ports(1)[0]
            self.append(peer, f'{BUCKETS}[redis]\nlisten = "{peer.address("redis")}"\n{SETTINGS}')
            self.set_storage_keys(peer, os.urandom(32).hex())

    def start(self, preload=None):
        super().start(preload)
        file = pathlib.Path(self.path("password"))
        file.touch(0o600)
        file.write_text(self.password)
        self.admin("user", "password", "root", "--new-password-file", file,
                   "--data-directory", self.peers[0].data)
        self.environment |= {"COTERIE_USER": "root", "COTERIE_PASSWORD_FILE": str(file)}
        self.wait_well()
        wait_until(lambda: self.try_admin("bucket", "set", "redis", "--feed", "1h")[0] == 0,
                   "the feed")

    def redis(self, at, db=PLAIN):
        return redis.Redis("127.0.0.1", self.peers[at].ports["redis"], db, username="root",
                           password=self.password, decode_responses=True, socket_timeout=PATIENCE)


class Work:
    """Writes at one node and reads at the next, round after round. It repeats no request."""

    def __init__(self, cluster, pool):
        self.cluster, self.rounds, self.away, self.is_stopped = cluster, 0, None, False
        self.running = pool.submit(self.run)

    def run(self):
        while not self.is_stopped and self.rounds < ROUNDS_MOST:
            nodes = [at for at in range(len(self.cluster.peers)) if at != self.away]
            self.write(self.rounds, nodes[self.rounds % len(nodes)])
            self.check(self.rounds, nodes[(self.rounds + 1) % len(nodes)])
            self.rounds += 1
            time.sleep(0.1)

    def write(self, number, at):
        for db in (PLAIN, ATOMIC):
            with self.cluster.redis(at, db) as client:
                both = client.pipeline().incr("{a}count").hset("{b}hash", number, "v" * 500)
                assert both.execute() == [number + 1, 1]
                assert client.rpush("list", number) == number + 1
        with self.cluster.redis(at, EVENTUAL) as client:
            client.set(number, number)
        answer = self.cluster.signed("PUT", f"/files/{number}", body=file_of(number), at=at)
        assert answer.outcome == 200, answer.body

    def check(self, number, at):
        for db in (PLAIN, ATOMIC):
            with self.cluster.redis(at, db) as client:
                assert client.hget("{b}hash", number) == "v" * 500
                assert client.lindex("list", number) == str(number)
                assert client.fcall("one", 0) == 1
        with self.cluster.redis(at, EVENTUAL) as client:
            assert client.get(number) == str(number)
        assert self.cluster.signed("GET", f"/files/{number}", at=at).body == file_of(number)

    def wait_for(self, more):
        target = self.rounds + more
        wait_until(lambda: self.running.done() or self.rounds >= target, f"{target} rounds")
        if self.running.done():
            raise self.running.exception() or AssertionError("the work has ended too early")

    def stop(self):
        self.is_stopped = True
        self.running.result()


class Upgrade(unittest.TestCase):
    def test_this_build_has_a_higher_version_than_all_releases(self):
        def numbers(version):
            return [int(part) for part in version.split(".")]

        self.assertGreater(numbers(own_version()[0]), max(map(numbers, RELEASES.values())))
        source = HERE.parents[1]
        is_archive = "$Format:" not in (source / "meson.build").read_text()
        self.assertEqual(own_version()[1] is not None, is_archive or (source / ".git").exists())

    def test_the_upgrade_can_be_held_at_the_last_release(self):
        version = list(RELEASES.values())[-1]
        cluster = self.enterContext(SafeCluster(peers=2, partitions=16))
        new, old = cluster.peers
        old.program = node_of(LAST)
        old.start()
        new.start(arguments=["--set", f"cluster.hold_upgrade={version}"])
        cluster.wait_well()
        self.assertIn(f"holds the upgrade at {version}, so that you can go back",
                      cluster.admin("status")["problems"][0]["text"])
        # The hold keeps back no feature of that release.
        cluster.admin("index", "create", "default", "by_town", "--field=town")

    def test_no_request_fails_and_nothing_is_lost(self):
        self.upgrade_under_work(LAST)

    def test_no_request_fails_while_the_features_of_0_4_begin(self):
        self.upgrade_under_work(LAST_OF_0_3)

    def upgrade_under_work(self, release):
        cluster = self.cluster = self.enterContext(FullCluster(release))
        cluster.start()
        self.assertEqual(cluster.signed("PUT", "/files").outcome, 200)
        self.prepare_redis()
        events = self.follow_feed()
        work = Work(cluster, self.enterContext(concurrent.futures.ThreadPoolExecutor(1)))
        self.addCleanup(work.stop)
        keys = [cluster.key]
        for at, peer in enumerate(cluster.peers):
            work.wait_for(4)
            work.away = at
            work.wait_for(2)
            self.assertEqual(peer.terminate(), 0)
            work.wait_for(3)
            peer.program = NODE
            peer.start()
            cluster.wait_well()
            work.away = None
            if at == 1:
                keys.append(cluster.make_user("new", "admin"))
                self.check_versions(new_nodes=2)
        work.wait_for(4)
        work.stop()

        self.check_versions(new_nodes=4)
        for number in range(work.rounds):
            work.check(number, number % len(cluster.peers))
        fields = set(map(str, range(work.rounds)))
        wait_until(lambda: fields_after(events()) == fields,
                   "all changes in the feed, without a gap")
        for key in keys:
            cluster.wait_for_outcome(key, 200)
        with self.assertRaises(redis.AuthenticationError):
            redis.Redis("127.0.0.1", cluster.peers[0].ports["redis"]).get("list")
        for peer in cluster.peers:
            self.assertEqual(peer.terminate(), 0)
            for _, secret in keys:
                self.assertEqual(cluster.files_with(peer, secret.encode()), [])

    def test_one_node_holds_the_way_back_open(self):
        cluster = self.enterContext(SafeCluster(partitions=16))
        holder, other, _ = cluster.peers
        for peer in cluster.peers:
            peer.program = node_of(LAST_OF_0_2)
            peer.ports["redis"] = free_ports(1)[0]
            with open(peer.config, "a", encoding="utf-8") as file:
                file.write(f'{BUCKETS}[redis]\nlisten = "{peer.address("redis")}"\n{SETTINGS}')
        cluster.start()
        wait_until(lambda: self.try_redis(cluster, "SET", "kept", 1), "the Redis database")

        def restart(peer, program, *arguments, is_wiped=False):
            self.assertEqual(peer.terminate(), 0)
            if is_wiped:
                shutil.rmtree(peer.data)
            peer.program = program
            peer.start(arguments=list(arguments))
            cluster.wait_well()

        def problems():
            return [each["code"] for each in cluster.admin("status")["problems"]]

        hold = ("--set", "cluster.hold_upgrade=0.2.0")
        for peer in cluster.peers:
            restart(peer, NODE, *(hold if peer is holder else ()))
        self.assertEqual(problems(), ["upgrade_held"])
        create = ("bucket", "create", "carts", "--resolver", "merge")
        for words in (create, ("autopilot", "set", "--join", "on")):
            self.assertIn("remove cluster.hold_upgrade", cluster.try_admin(*words, at=1)[2])
        time.sleep(3)  # without the hold, the Redis database would now get large changes
        node = re.search(r"node ([0-9a-f]{32}),", other.log_text())[1]
        restart(other, node_of(LAST_OF_0_2), "--recover-as", node, is_wiped=True)
        self.assertEqual(self.try_redis(cluster, "INCR", "kept"), 2)

        restart(other, NODE)
        restart(holder, NODE)
        wait_until(lambda: cluster.try_admin(*create)[0] == 0, "the merging bucket")
        self.assertEqual(problems(), [])
        self.assertEqual(holder.terminate(), 0)
        holder.start(arguments=list(hold))
        wait_until(lambda: "that release cannot run here" in cluster.try_admin("status")[1],
                   "a warning that the hold comes too late")

    def try_redis(self, cluster, *words):
        with redis.Redis("127.0.0.1", cluster.peers[1].ports["redis"]) as client:
            reply, = client.pipeline(False).execute_command(*words).execute(False)
        return None if isinstance(reply, Exception) else reply

    def prepare_redis(self):
        def has_transactions(at):
            with self.cluster.redis(at) as client:
                replies = client.pipeline(False).mset({"{a}": 1, "{b}": 1}).execute(False)
            return replies == [True]

        wait_until(lambda: all(map(has_transactions, range(4))), "transactions at all nodes")
        with self.cluster.redis(0) as client:
            client.function_load(LIBRARY)

    def follow_feed(self):
        """Starts a reader. Returns a function that gives its events so far."""
        file = pathlib.Path(self.cluster.path("events"))
        with file.open("wb") as out:
            reader = self.enterContext(subprocess.Popen(
                [COTERIE, "changes", "--bucket", "redis", "--reader", "copy", "--follow", "--json",
                 *self.cluster.seeds()], env=self.cluster.environment, stdout=out))
        self.addCleanup(reader.kill)
        wait_until(file.read_text, "the first event")
        return lambda: map(json.loads, file.read_text().split("\n")[:-1])

    def check_versions(self, new_nodes):
        def output_of(*words):
            return run([ADMIN, *words, "--node", self.cluster.peers[-1].address("admin")],
                       env=self.cluster.environment)[1]

        build = "+".join(filter(None, own_version()))
        self.assertEqual(output_of("members").count(build), new_nodes)
        report = output_of("doctor", "--duration", "1s")
        self.assertIn(build, report)
        self.assertEqual("different versions" in report, new_nodes < len(self.cluster.peers))


if __name__ == "__main__":
    node_of(LAST)
    unittest.main()
