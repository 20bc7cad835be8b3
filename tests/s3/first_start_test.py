"""What the settings of [first_start] make, that they make it once, and given access keys."""

import contextlib
import os
import pathlib
import shutil
import unittest

import redis

from s3_cluster import PATIENCE, S3Cluster, free_ports, wait_until
from cluster import NODE, run

KEY = ("minioadmin", "a/secret+with $igns")
BUCKETS = {"s3_buckets": "photos,logs"}
ONLY_KEY = {"access_key": KEY[0], "secret_key": KEY[1]}
ALL = {"admin_password": "for-the-admin", "redis_password": "1234567890"} | ONLY_KEY | BUCKETS


def variables(settings):
    return {"COTERIE__FIRST_START__" + name.upper(): value for name, value in settings.items()}


class NewCluster(S3Cluster):
    def __init__(self, settings, **options):
        super().__init__(**options)
        self.settings, self.key = settings, KEY
        self.environment.update(COTERIE_USER="root", COTERIE_PASSWORD=ALL["admin_password"])
        for peer in self.peers:
            peer.ports["redis"] = free_ports(1)[0]
            self.append(peer, '[[bucket]]\nname = "redis"\nkind = "linearizable"\n'
                              f'[redis]\nlisten = "{peer.address("redis")}"\n')

    def launch(self, peer, *arguments):
        if peer.is_running():
            assert peer.terminate() == 0
        pathlib.Path(peer.log).write_text("")
        peer.spawn([NODE, *arguments], variables(self.settings))

    def start(self):
        for peer in self.peers:
            self.launch(peer)
        wait_until(lambda: all(peer.get("/readyz") for peer in self.peers), "all nodes are ready")

    def locally(self, *words, at=0):
        return self.admin("user", *words, f"--data-directory={self.peers[at].data}", at=at)

    def users(self, at=0):
        return {user["name"]: user["access_keys"] for user in self.locally("list", at=at)["users"]}

    def buckets(self, **options):
        with contextlib.closing(self.client(**options)) as client:
            return [bucket["Name"] for bucket in client.list_buckets()["Buckets"]]

    def redis(self, at=0):
        return redis.Redis("127.0.0.1", self.peers[at].ports["redis"], socket_timeout=PATIENCE,
                           password=ALL["redis_password"], ssl=self.has_tls,
                           ssl_ca_certs=self.authority)

    def secret_file(self, text):
        file = pathlib.Path(self.path("secret"))
        file.touch(0o600)
        file.write_text(text + "\n")
        return str(file)


class FirstStart(unittest.TestCase):
    def test_all_works_at_a_ready_node_and_nothing_comes_back(self):
        with NewCluster(ALL, shards=2, accounts=True, tls=True) as cluster:
            for peer in cluster.peers:
                cluster.set_storage_keys(peer, "ab" * 32)
                cluster.launch(peer)
            for at, peer in enumerate(cluster.peers):
                wait_until(lambda: peer.get("/readyz"), "the node is ready")
                self.assertEqual(cluster.admin("user", "key", "list", at=at)["keys"],
                                 [{"user": "root", "access_key_id": KEY[0]}])
                self.assertEqual(cluster.signed("PUT", "/photos/a", body=b"a", at=at).outcome, 200)
                self.assertEqual(cluster.redis(at).incr("count"), at + 1)
                peer.wait_for_log("node ready")
                self.assertIn("no effect any more", peer.log_text().partition("node ready")[0])
            shown = str(cluster.admin("config")) + "".join(
                peer.log_text() + pathlib.Path(peer.log + ".audit").read_text()
                for peer in cluster.peers)
            for name in ("admin_password", "redis_password", "secret_key"):
                self.assertNotIn(ALL[name], shown)
            self.assertEqual(cluster.signed("DELETE", "/logs").outcome, 204)
            self.assertEqual(cluster.signed("PUT", "/more").outcome, 200)
            cluster.locally("delete", "default")
            cluster.locally("delete", "root", "--force")
            first, _, last = cluster.peers
            node = last.get("/healthz")["node"]
            last.kill()
            shutil.rmtree(last.data)
            cluster.launch(last, "--recover-as", node)
            last.wait_for_log("set up before")
            wait_until(lambda: last.get("/readyz"), "the node is refilled")
            cluster.launch(first)
            wait_until(lambda: first.get("/readyz"), "the node is back")
            self.assertEqual([cluster.users(at) for at in range(3)], [{}] * 3)
            cluster.locally("create", "other", "admin", "--no-password")
            key = cluster.make_key("other", f"--data-directory={first.data}")
            self.assertEqual(cluster.buckets(key=key), ["more", "photos"])

    def test_it_completes_after_a_crash(self):
        with NewCluster(ALL, peers=1) as cluster:
            peer = cluster.peers[0]
            # These are the steps before the users.
            cluster.settings = BUCKETS
            cluster.start()
            peer.kill()
            cluster.settings = ALL
            cluster.start()
            self.assertEqual(cluster.buckets(), ["logs", "photos"])
            self.assertEqual(cluster.users(), {"default": [], "root": [KEY[0]]})

    def test_deleted_buckets_stay_deleted_without_accounts(self):
        with NewCluster(BUCKETS, peers=1, shards=4) as cluster:
            cluster.start()
            for name in ("logs", "photos"):
                self.assertEqual(cluster.signed("DELETE", "/" + name).outcome, 204)
            cluster.start()
            self.assertEqual(cluster.buckets(), [])
            cluster.admin("bucket", "delete", "coterie.s3.index", "--yes")
            cluster.start()
            self.assertEqual(cluster.buckets(), [])

    def test_a_redis_password_alone_makes_no_administrator(self):
        with NewCluster({}, peers=1) as cluster:
            cluster.settings = dict.fromkeys(["admin_user", "admin_password", *BUCKETS], "") | {
                "redis_password_file": cluster.secret_file(ALL["redis_password"])}
            cluster.start()
            client = cluster.redis()
            self.assertEqual(client.register_script("return redis.call('incr', KEYS[1])")(["a"]), 1)
            self.assertEqual(client.publish("news", "a"), 0)
            self.assertIn("redis_version", client.info())
            self.assertTrue(client.flushall())
            self.assertRaises(redis.exceptions.NoPermissionError, client.acl_users)
            cluster.settings = ALL
            cluster.start()
            self.assertEqual(cluster.users(), {"default": []})
            cluster.locally("create", "root", "admin", "--no-password")

    def test_given_keys(self):
        with NewCluster(ONLY_KEY, peers=1) as cluster:
            cluster.start()
            cluster.locally("create", "app", "read", "--all-buckets", "--no-password")

            def add(name, secret):
                return cluster.locally("key", "create", "app", name,
                                       "--secret-key-file", cluster.secret_file(secret))

            for name, secret, words in ((KEY[0], "long enough", "root has a key"),
                                        ("a:b", "long enough", "colons"), ("abc", "short", "8 to")):
                self.assertRaisesRegex(AssertionError, words, add, name, secret)
            for key in (("GK" + "3a" * 12, "7d" * 32), ("AKIA" + "X" * 16, "a/B+" * 10),
                        ("me@a/b+c=", "schlüssel")):
                self.assertNotIn("secret_access_key", add(*key))
                for signature in ("s3v4", "s3"):
                    self.assertEqual(cluster.buckets(key=key, signature=signature), [])

    def test_a_node_stays_closed_when_the_passwords_are_removed(self):
        with NewCluster(ALL, peers=1) as cluster:
            cluster.start()
            cluster.settings = {"redis_password": ""}
            cluster.start()
            self.assertTrue(cluster.redis().ping())
            stranger = redis.Redis("127.0.0.1", cluster.peers[0].ports["redis"])
            self.assertRaises(redis.AuthenticationError, stranger.get, "a")

    def test_a_restore_keeps_the_new_users_and_keys(self):
        with NewCluster(ALL | {"admin_user": "former"}, peers=1) as old, \
                NewCluster(ALL, peers=1) as new:
            old.environment["COTERIE_USER"] = "former"
            old.start()
            old.signed("DELETE", "/logs")
            old.admin("backup", old.path("backup"), "--max-pause=2000")  # sanitizers are slow
            new.start()
            code, _, errors = new.try_admin("restore", old.path("backup"), "--replace")
            self.assertEqual(code, 0, errors)
            self.assertIn(f"the access key {KEY[0]} is not restored", errors)
            new.start()
            self.assertEqual(new.users(), {"default": [], "former": [], "root": [KEY[0]]})
            self.assertEqual(new.buckets(), ["photos"])

    def test_bad_settings_are_refused(self):
        with NewCluster({}, peers=1) as cluster:
            for settings, words, *options in (
                    ({"admin_password": "hunter2"}, "8 to 1024"),
                    ({"redis_password": "hunter2\nhunter2"}, "one line"),
                    ({"access_key": "abc"}, "needs a valid first_start.secret_key"),
                    ({"secret_key": "hunter22"}, "needs a valid first_start.access_key"),
                    (ALL | {"access_key": "a,b"}, "commas"),
                    ({"admin_user": "@local"}, "begins with"),
                    (ALL | {"admin_user": "default"}, "another name"),
                    ({"s3_buckets": "logs,Photos"}, '"Photos"'),
                    (ALL, "let everybody in", "--set=listen.insecure=true"),
                    (ALL, "protect nothing", "--set=accounts.mode=off")):
                code, _, errors = run([NODE, "--check-config", "-c", cluster.peers[0].config,
                                       *options], env=os.environ | variables(settings))
                self.assertEqual(code, 2, settings)
                self.assertIn(words, errors)
                self.assertNotIn("hunter2", errors)


if __name__ == "__main__":
    unittest.main()
