"""Accounts, roles and the audit log on all three doors, with real nodes."""

import base64
import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import socketserver
import ssl
import struct
import subprocess
import threading
import unittest
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import redis

from cluster import ADMIN, COTERIE, PATIENCE, SLOWNESS, Cluster, run, wait_until
from redis_cluster import ATOMIC, EVENTUAL, PLAIN, RedisCluster

PASSWORD = "open: sesame"
NEW_PASSWORD = "another sesame"


class Guarded(RedisCluster):
    """A cluster with accounts. All users have the same password."""

    def __init__(self, peers, shards=1, mode="required"):
        super().__init__(peers, shards, partitions=16)
        self.tls = None
        for peer in self.peers:
            self.append(peer, f'[accounts]\nmode = "{mode}"\n'
                              f'[log]\naudit_file = "{peer.log}.audit"\n')
        with open(self.path("password"), "w", encoding="utf-8") as out:
            out.write(PASSWORD + "\n")
        os.chmod(self.path("password"), 0o600)

    @staticmethod
    def append(peer, text):
        with open(peer.config, "a", encoding="utf-8") as out:
            out.write(text)

    def wait_ready(self):
        Cluster.wait_ready(self)

    def restart(self, old_mode, new_mode):
        peer = self.peers[0]
        assert peer.terminate() == 0
        with open(peer.config, encoding="utf-8") as config:
            text = config.read()
        with open(peer.config, "w", encoding="utf-8") as out:
            out.write(text.replace(f'"{old_mode}"', f'"{new_mode}"'))
        self.start()

    def restart_with(self, at, mode, *arguments):
        """Starts one peer again. If `mode` is None, its file has no accounts.mode."""
        peer = self.peers[at]
        if peer.is_running():
            assert peer.terminate() == 0
        config = pathlib.Path(peer.config)
        config.write_text(re.sub(r'(?<=\[accounts\]\n)(mode = .*\n)?',
                                 f'mode = "{mode}"\n' if mode else "", config.read_text()))
        peer.start(arguments=arguments)
        wait_until(peer.is_ready, "the peer")

    def admits_strangers(self, at):
        """Returns the answers of the admin, Redis and client ports."""
        seed = self.peers[at].address("client")
        errors = run([COTERIE, "get", "key", "--seed", seed], env=account(""))[2]
        return [self.http("/v1/status", user=None, at=at)[0] == 200,
                self.redis(at=at)("PING") == b"PONG", f"{seed}: log in" not in errors]

    def http(self, path, order=None, user="root", password=PASSWORD, at=0):
        """Returns the status and the body."""
        request = urllib.request.Request(
            f"http{'s' if self.tls else ''}://{self.peers[at].address('admin')}{path}",
            None if order is None else json.dumps(order).encode(),
            {"Content-Type": "application/json"})
        if user:
            pair = base64.b64encode(f"{user}:{password}".encode()).decode()
            request.add_header("Authorization", "Basic " + pair)
        try:
            with urllib.request.urlopen(request, timeout=PATIENCE, context=self.tls) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()
        except OSError:
            return 0, ""

    def change(self, action, name, **fields):
        if action == "create":
            fields["password"] = PASSWORD
        status, body = self.http("/v1/users", {"action": action, "name": name, **fields})
        assert status == 200, body

    def admin(self, *words, user="root"):
        return run([ADMIN, *words, "--node", self.peers[0].address("admin")], env=account(user))

    def local(self, *words):
        return self.admin("user", *words, "--data-directory", self.peers[0].data, user="")

    def make_root(self):
        words = ["create", "root", "admin", "--new-password-file", self.path("password")]
        wait_until(lambda: self.local(*words)[0] == 0, "the first administrator")

    def coterie(self, user, *words, password=PASSWORD):
        return run([COTERIE, *words, *self.seeds()], env=account(user, password))

    def redis(self, user=None, db=PLAIN, at=0):
        return Talk(redis.Connection(port=self.redis_ports[at], db=db, username=user,
                                     password=user and PASSWORD, socket_timeout=PATIENCE))

    def audit(self):
        with open(self.peers[0].log + ".audit", encoding="ascii") as lines:
            return [json.loads(line) for line in lines]


class Talk:
    """One Redis connection. An error comes back as the name of its class."""

    def __init__(self, connection):
        self.connection = connection

    def __call__(self, command, *words):
        try:
            self.connection.send_command(*command.split(), *words)
        except redis.RedisError as error:
            return type(error).__name__
        return self.read()

    def read(self):
        try:
            return self.connection.read_response()
        except redis.RedisError as error:
            return "WRONGPASS" if "username-password" in str(error) else type(error).__name__


NOPERM, NOAUTH, CLOSED = "NoPermissionError", "AuthenticationError", "ConnectionError"


def account(user, password=PASSWORD):
    return {**os.environ, "COTERIE_USER": user, "COTERIE_PASSWORD": password}


class Checks(unittest.TestCase):
    def works(self, outcome):
        self.assertEqual(outcome[0], 0, outcome)
        return outcome[1]

    def fails(self, outcome, words, code=1):
        self.assertEqual(outcome[0], code, outcome)
        self.assertIn(words, outcome[2])


class OneNode(Checks):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Guarded(peers=1, shards=2))
        cls.cluster.start()
        cls.cluster.make_root()
        cls.cluster.change("create", "app", role="write", all_buckets=True, prefix="app:")
        cls.cluster.change("create", "eye", role="monitor")

    def test_the_sdk_logs_in_and_keeps_to_its_prefix(self):
        coterie = self.cluster.coterie
        self.fails(coterie("", "get", "app:1"), "log in")
        self.fails(coterie("app", "get", "app:1", password="not this one"), "password is wrong")
        self.fails(coterie("nobody", "get", "app:1"), "password is wrong")
        self.works(coterie("app", "put", "app:1", "x" * 20000))
        self.assertIn("xxx", self.works(coterie("app", "get", "app:1")))
        self.fails(coterie("app", "put", "other", "x"), "lacks the role")
        self.fails(coterie("eye", "get", "app:1"), "lacks the role read")
        self.fails(coterie("app", "get", "app:1", "--bucket", "redis"), "whole bucket")

    def test_a_merging_database_keeps_a_user_to_the_prefix(self):
        self.works(self.cluster.admin(*"bucket create sums --resolver merge".split(),
                                      "--redis-database", "9"))
        app = self.cluster.redis("app")
        wait_until(lambda: app("SELECT 9") == b"OK", "the new database")
        self.assertEqual([app("INCR app:n"), app("SADD app:s a"), app("SUNION app:s app:t")],
                         [1, 1, [b"a"]])
        for command in ("INCR n", "SUNION app:s s", "MGET app:n n", "FLUSHDB"):
            self.assertEqual(app(command), NOPERM)
        self.assertEqual([app("MULTI"), app("INCR n"), app("EXEC")],
                         [b"OK", NOPERM, "ExecAbortError"])
        self.works(self.cluster.admin(*"bucket set sums --redis-database none".split()))

    def test_an_export_for_redis_logs_in_at_the_redis_port(self):
        words = [COTERIE, "export", "--format", "rdb", "--max-pause=2s", "--bucket", "redis",
                 *self.cluster.seeds()]
        for user, code in (("root", 0), ("app", 1)):
            done = subprocess.run(words, env=account(user), capture_output=True, check=False)
            self.assertEqual(done.returncode, code, done.stderr)
            self.assertEqual(b"cannot export a snapshot" in done.stderr, user != "root")
        self.assertIn(b"NOPERM", done.stderr)
        self.cluster.change("create", "second", role="read", bucket="redis-atomic")
        words[words.index("redis")] = "redis-atomic"
        done = subprocess.run(words, env=account("second"), capture_output=True, check=True)
        self.assertRegex(done.stderr, b"cannot export a snapshot: .*admin")
        self.assertRegex(done.stderr.splitlines()[-1],
                         b"warning: the file is not of one moment.*role admin.*--no-snapshot")

    def test_an_import_keeps_to_a_prefix_and_a_bucket(self):
        root, words = self.cluster.redis("root"), ["--bucket", "redis", *self.cluster.seeds()]
        root("FLUSHDB")
        root("FUNCTION LOAD", "#!lua name=f\nredis.register_function('f', function() end)")
        root("RPUSH app:large", *["x" * 100_000] * 11)
        dump = subprocess.run([COTERIE, "export", "--format", "rdb", "--max-pause=2s", *words],
                              env=account("root"), capture_output=True, check=True).stdout
        root("FUNCTION FLUSH")
        root("DEL app:large")
        done = subprocess.run([COTERIE, "import", *words], env=account("app"), input=dump,
                              capture_output=True, check=False)
        self.assertEqual((done.returncode, root("LLEN app:large")), (0, 11), done.stderr)
        root("DEL app:large")

    def test_only_writers_store_scripts_and_only_admins_write_the_catalog_natively(self):
        self.cluster.change("create", "reader", role="read", all_buckets=True)
        self.cluster.change("create", "tenant", role="write", bucket="redis")
        for user, is_stored in (("reader", False), ("tenant", True)):
            talk = self.cluster.redis(user)
            name = talk("SCRIPT LOAD", f"return '{user}'")
            self.assertEqual(talk("EVALSHA", name, 0), user.encode())
            stored = self.cluster.coterie("root", "get", "-b", "redis", "{catalog}",
                                          "--sort-key", "s" + name.decode())
            self.assertEqual(stored[0] == 0, is_stored, stored)
        self.assertEqual([self.cluster.redis(user)("FUNCTION LIST") for user in ("reader", "eye")],
                         [[], NOPERM])
        self.fails(self.cluster.coterie("tenant", "put", "-b", "redis", "{catalog}", "x"), "admin")

    def test_commands_that_run_say_that_their_user_is_gone(self):
        cluster = self.cluster
        self.works(cluster.admin("bucket", "create", "locks", "--kind", "linearizable"))
        cluster.change("create", "leaver", role="write", all_buckets=True)
        self.works(cluster.coterie("leaver", "put", "--bucket=locks", "watched", "runs"))
        commands = [
            self.enterContext(subprocess.Popen(
                [COTERIE, *cluster.seeds(), "--bucket=locks", *words], env=account("leaver"),
                text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE))
            for words in (["watch", "watched"],
                          ["lock", f"--time-to-live={round(3 * SLOWNESS)}s", "job", "--",
                           "sh", "-c", f"echo runs; sleep {2 * PATIENCE}"])]
        for command in commands:
            self.addCleanup(command.kill)
            self.assertEqual(command.stdout.readline(), "runs\n")
        cluster.change("delete", "leaver")
        for command in commands:
            self.assertIn('no longer accepts the user "leaver"',
                          command.communicate(timeout=PATIENCE)[1])
        self.fails(cluster.coterie("leaver", "get", "a"), "deleted or disabled")

    def test_a_large_frame_before_the_log_in_closes_the_connection(self):
        golden = os.path.join(os.path.dirname(__file__), "../unit/wire/golden/hello_client.hex")
        door = ("127.0.0.1", self.cluster.peers[0].ports["client"])
        with open(golden, encoding="ascii") as hello, socket.create_connection(door, 8) as raw:
            raw.sendall(bytes.fromhex(hello.read()))
            self.assertEqual(struct.unpack_from("<H", raw.recv(4096), 4), (1,))
            raw.sendall(struct.pack("<IHHQI4s", 8192, 12, 0, 1, 0, b"COT1"))
            self.assertEqual(raw.recv(4096), b"")

    def test_the_admin_door_refuses_by_default(self):
        http = self.cluster.http
        for path, order, expected in [
                ("/healthz", None, [200, 200, 200, 200]),
                ("/v1/whoami", None, [200, 200, 200, 200]),
                ("/metrics", None, [401, 403, 200, 200]),
                ("/v1/status", None, [401, 403, 200, 200]),
                ("/v1/users", None, [401, 403, 403, 200]),
                ("/v1/explain?key=app:1", None, [401, 200, 403, 200]),
                ("/v1/explain?key=other", None, [401, 403, 403, 200]),
                ("/v1/explain?key=app:1&bucket=redis", None, [401, 403, 403, 200]),
                ("/v1/explain?key=users&bucket=system%20accounts", None, [401, 404, 404, 404]),
                ("/v1/not-listed", None, [401, 403, 403, 404]),
                ("/v1/handoff", {"action": "resume"}, [401, 403, 403, 200]),
                ("/v1/changes", {"action": "set_bucket", "name": "system accounts",
                                 "time_to_live_s": 1}, [401, 403, 403, 400])]:
            found = [http(path, order, user)[0] for user in (None, "app", "eye", "root")]
            self.assertEqual(found, expected, path)
        for user in ("root", "@local"):
            for password in ("", "not this one"):
                self.assertEqual(http("/v1/status", None, user, password)[0], 401)
        self.assertNotIn("system accounts", http("/v1/ring")[1] + http("/v1/config")[1])
        self.assertNotIn("argon2", http("/v1/users")[1])

    def test_a_prefix_opens_no_register_of_a_redis_bucket_that_no_file_names(self):
        self.works(self.cluster.admin("bucket", "create", "jobs", "--kind", "linearizable",
                                      "--redis-layout", "atomic"))
        path = "/v1/explain?key=app:1&bucket=jobs"
        self.assertEqual([self.cluster.http(path, None, user)[0] for user in ("app", "root")],
                         [403, 200])

    def test_the_administrator_of_a_bucket_manages_only_that_one(self):
        self.cluster.change("create", "team", role="admin", bucket="ours")
        admin = self.cluster.admin
        self.works(admin("bucket", "create", "ours", user="team"))
        self.fails(admin("bucket", "create", "theirs", user="team"), "lacks the role admin")
        self.works(admin("bucket", "empty", "ours", "--yes", user="team"))
        self.works(self.cluster.coterie("team", "put", "--bucket=ours", "key", "value"))
        self.fails(admin("bucket", "empty", "default", "--yes", user="team"), "lacks the role")
        self.fails(admin("user", "grant", "team", "admin", user="team"), "lacks the role admin")

    def test_a_grant_on_a_missing_bucket_warns(self):
        for bucket, warns in (("defualt", True), ("default", False)):
            words = ["typist", "read", "--bucket", bucket]
            code, _, errors = self.cluster.admin("user", "create", *words, "--no-password")
            self.assertEqual((code, f'no bucket "{bucket}"' in errors), (0, warns), errors)
            self.works(self.cluster.admin("user", "delete", "typist"))

    def test_notes_say_which_ways_in_remain(self):
        def says(*words):
            code, out, errors = self.cluster.admin("user", *words)
            self.assertEqual(code, 0, errors)
            return out

        says("create", "noted", "read", "--all-buckets", "--no-password")
        says("grant", "noted", "read", "--bucket", "default")
        self.assertIn("keeps its other roles", says("revoke", "noted", "read", "--bucket=default"))
        says("key", "create", "noted")
        self.assertIn("access keys stay valid", says("password", "noted", "--new-password-file",
                                                     self.cluster.path("password")))
        says("delete", "noted")

    def test_mistakes_change_nothing(self):
        admin, http = self.cluster.admin, self.cluster.http
        before = http("/v1/users")
        for words in ("delete root", "revoke root admin", "password root --no-password"):
            self.fails(admin("user", *words.split()), "last administrator")
        for command in ("ACL DELUSER root", "ACL SETUSER root off", "ACL SETUSER root -@write"):
            self.assertEqual(self.cluster.redis("root")(command), "ResponseError")
        self.fails(admin("user", "grant", "app", "write"), "--all-buckets", 2)
        self.fails(admin("user", "grant", "app", "admin", "--bucket", ""), "empty", 2)
        self.fails(admin("user", "revoke", "app", "read", "--bucket", "b"), "no such grant", 2)
        self.fails(admin("user", "create", "app", "--no-password"), "already")
        self.fails(admin("user", "create", "@local", "--no-password"), "name", 2)
        for order in ({"action": "create", "name": "new", "password": "short"},
                      {"action": "grant", "name": "app", "role": "admin", "buckt": "b"},
                      {"action": "import", "accounts": "AQID"}):
            self.assertEqual(http("/v1/users", order)[0], 400)
        self.assertEqual(http("/v1/users"), before)

    def test_passwords_change_without_a_pause_and_can_be_recovered(self):
        cluster = self.cluster
        cluster.change("create", "turn")
        cluster.change("password", "turn", password=NEW_PASSWORD, keep_old=True)
        old, new = cluster.redis("turn"), cluster.redis()
        self.assertEqual([old("PING"), new("AUTH turn", NEW_PASSWORD)], [b"PONG", b"OK"])
        cluster.change("password", "turn", password=NEW_PASSWORD)
        self.assertEqual([old("PING"), new("PING")], [CLOSED, b"PONG"])
        self.assertEqual(new("AUTH turn", PASSWORD), "WRONGPASS")
        self.works(cluster.local("password", "turn",
                                 "--new-password-file", cluster.path("password")))
        self.assertEqual(cluster.redis("turn")("PING"), b"PONG")
        for name in ("local-password", "accounts"):
            self.assertEqual(os.stat(f"{cluster.peers[0].data}/{name}").st_mode & 0o77, 0)

    def test_a_password_works_from_every_source_with_marks_and_line_ends(self):
        cluster = self.cluster
        marked = "\ufeff" + PASSWORD
        path = cluster.path("saved-on-windows")
        with open(path, "wb") as out:
            out.write(marked.encode() + b"\r\n")
        os.chmod(path, 0o644)
        created = cluster.admin("user", "create", "clean", "monitor", "--new-password-file", path)
        self.works(created)
        self.assertIn("byte-order mark before the password is not stored", created[2])
        for password in (PASSWORD, PASSWORD + "\n", marked + "\r\n"):
            self.works(run([ADMIN, "members", "--node", cluster.peers[0].address("admin")],
                           env=account("clean", password)))
        # This password is stored with its mark.
        cluster.change("password", "clean", password=marked)
        self.works(cluster.admin("members", "--password-file", path, user="clean"))
        cluster.change("delete", "clean")

    def test_an_import_adds_the_missing_users(self):
        http = self.cluster.http
        self.cluster.change("create", "kept", role="monitor")
        parts = json.loads(http("/v1/users", {"action": "export"})[1])["parts"]
        self.cluster.change("delete", "kept")
        self.assertEqual(http("/metrics", user="kept")[0], 401)
        answers = [http("/v1/users", {"action": "import", "accounts": part}) for part in parts]
        self.assertEqual(sum(json.loads(body)["added"] for _, body in answers), 1)
        self.assertEqual(http("/metrics", user="kept")[0], 200)

    def test_redis_logs_in(self):
        talk = self.cluster.redis()
        self.assertIn(b"proto", talk("HELLO 2"))  # libraries greet a Sentinel without a password
        for command in ("PING", "GET app:1", "MULTI", "ACL WHOAMI", "SUBSCRIBE a"):
            self.assertEqual(talk(command), NOAUTH)
        for command in ("AUTH any", "AUTH app wrong", "HELLO 2 AUTH default any"):
            self.assertEqual(talk(command), "WRONGPASS")
        self.assertIn(b"proto", talk("HELLO 2 SETNAME auth AUTH app", PASSWORD))
        self.assertEqual([talk("ACL WHOAMI"), talk("CLIENT GETNAME")], [b"app", b"auth"])
        self.assertEqual([talk("RESET"), talk("PING")], [b"RESET", NOAUTH])

    def test_redis_has_no_way_round_a_prefix(self):
        for db in (PLAIN, ATOMIC, EVENTUAL):
            root, app = self.cluster.redis("root", db), self.cluster.redis("app", db)
            self.assertEqual([root("SET their:{t} 1"), app("SET app:{t} 2")], [b"OK", b"OK"])
            for command in ("GET their:{t}", "MGET app:{t} their:{t}", "COPY their:{t} app:{t}2",
                            "RENAME app:{t} their:{t}", "SORT app:{t}l STORE their:{t}",
                            "ZUNIONSTORE app:{t}z 1 their:{t}", "BLPOP their:{t} 1",
                            "WATCH their:{t}", "MEMORY USAGE their:{t}", "KEYS *", "KEYS app?*",
                            "SCAN 0", "SCAN 0 MATCH app:* MATCH *", "RANDOMKEY", "DBSIZE",
                            "FLUSHDB", "FLUSHALL", "SCRIPT FLUSH", "PUBLISH app:c m",
                            "SUBSCRIBE app:c", "PSUBSCRIBE *", "PUBSUB CHANNELS", "ACL LIST",
                            "ACL SETUSER app allkeys", "CLIENT KILL USER root", "MONITOR"):
                self.assertEqual(app(command), NOPERM, command)
            for command in ("SORT app:{t}l BY their:*", "SORT app:{t}l GET their:*"):
                self.assertEqual(app(command), "ResponseError", command)
            self.assertEqual(app("KEYS app:*"), [b"app:{t}"])
            self.assertEqual(app("INFO keyspace"), b"# Keyspace\r\n")
            self.assertEqual([app("MULTI"), app("DEL their:{t}"), app("EXEC")],
                             [b"OK", NOPERM, "ExecAbortError"])
            if db != EVENTUAL:
                script = ["return redis.call(unpack(ARGV))", 1, "app:{t}"]
                self.assertEqual(app("EVAL", *script, "GET", "app:{t}"), b"2")
                for call in ("GET their:{t}", "DEL their:{t}", "KEYS *", "FLUSHDB", "PUBLISH c m"):
                    self.assertEqual(app("EVAL", *script, *call.split()), NOPERM, call)
                app("MULTI")
                app("EVAL", *script, "DEL", "their:{t}")
                self.assertIsInstance(app("EXEC")[0], redis.exceptions.NoPermissionError)
            self.assertEqual(root("GET their:{t}"), b"1")

    def test_acl_manages_the_same_users(self):
        root = redis.Redis(port=self.cluster.redis_ports[0], username="root", password=PASSWORD)
        root.acl_setuser("made", enabled=True, passwords=["+" + PASSWORD], keys=["m:*"],
                         categories=["+@read"])
        self.assertIn("user made on %R~m:* resetchannels -@all +@read", root.acl_list())
        self.assertIn("made", root.acl_users())
        self.assertTrue(root.acl_getuser("made")["enabled"])
        self.assertRegex(self.works(self.cluster.admin("user", "list")), 'made .* read .* "m:"')
        made = self.cluster.redis("made")
        self.assertEqual([made("GET m:1"), made("SET m:1 x")], [None, NOPERM])
        self.assertEqual(root.acl_deluser("made", "never"), 1)
        self.assertEqual(made("GET m:1"), CLOSED)


class Stages(Checks):
    def test_from_optional_to_required_with_an_audit_log(self):
        with Guarded(peers=1, mode="optional") as cluster:
            cluster.start()
            peer = cluster.peers[0]
            self.fails(cluster.admin("user", "create", "me", "admin", "--no-password", user=""),
                       "log")
            cluster.make_root()
            self.works(cluster.coterie("", "put", "key", "value"))
            self.assertEqual(cluster.redis()("ACL SETUSER me on"), NOPERM)
            self.assertEqual(cluster.redis()("AUTH default anything"), b"OK")
            listed = json.loads(self.works(cluster.admin("user", "list", "--json")))
            self.assertEqual([each["door"] for each in listed["without_log_in"]],
                             ["admin", "client", "redis"])
            cluster.restart("optional", "required")
            self.fails(cluster.coterie("", "get", "key"), "log in")
            self.works(cluster.admin("bucket", "create", "fresh"))
            self.assertEqual(cluster.redis("root")("ACL SETUSER x", ">" + PASSWORD), b"OK")
            cluster.redis()("AUTH", PASSWORD, "root")
            cluster.redis()("AUTH root", NEW_PASSWORD)
            cluster.http("/v1/later", {"action": "a\nb", "token": PASSWORD})
            lines = cluster.audit()
            self.assertNotIn("sesame", json.dumps(lines) + peer.log_text())
            self.assertIn({"accounts.mode": '"optional" -> "required"'},
                          [line["details"] for line in lines])
            self.assertLessEqual({("order", "@local", "admin", "create", "ok"),
                                  ("order", "root", "admin", "create_bucket", "ok"),
                                  ("order", "root", "admin", "a\nb", "not_found"),
                                  ("order", "root", "redis", "acl setuser", "ok"),
                                  ("log_in", None, "client", None, "tolerated"),
                                  ("log_in", "root", "redis", None, "unauthenticated")},
                                 {(line["event"], line["user"], line["door"],
                                   line["details"].get("action"), line["result"])
                                  for line in lines if "127.0.0.1:" in line.get("from", "")})
            os.rename(peer.log + ".audit", peer.log + ".old")
            peer.signal(signal.SIGHUP)
            wait_until(lambda: os.path.exists(peer.log + ".audit") and cluster.audit(), "a line")
            self.assertIn("reload", [line["event"] for line in cluster.audit()])
            cluster.restart("required", "off")
            self.works(cluster.coterie("anybody", "get", "key"))
            self.assertEqual(cluster.http("/v1/users")[0], 409)

    def test_changes_reach_all_nodes_and_outlast_a_quorum(self):
        with Guarded(peers=3) as cluster:
            cluster.start()
            cluster.make_root()
            root = cluster.redis("root")
            self.assertEqual(root("ACL SETUSER app on ~a:* &a:* +@all", ">" + PASSWORD), b"OK")
            for at in (1, 2):
                wait_until(lambda: cluster.http("/v1/whoami", user="app", at=at)[0] == 200, "app")
            listener, waiter = cluster.redis("app", at=1), cluster.redis("app", at=2)
            self.assertEqual(listener("PSUBSCRIBE a:*")[0], b"psubscribe")
            self.assertEqual(waiter("EVAL", "return redis.call('get', 'b:{t}')", 1, "a:{t}"),
                             NOPERM)
            waiter.connection.send_command("BLPOP", "a:queue", 0)
            wait_until(lambda: b"blocked_clients:1" in cluster.redis("root", at=2)("INFO"), "pop")
            self.assertEqual(root("ACL SETUSER app -@all"), b"OK")
            self.assertEqual([listener.read(), waiter.read()], [CLOSED, CLOSED])

            for peer in cluster.peers:
                peer.kill()
            alone = cluster.peers[0]
            alone.start()
            wait_until(lambda: cluster.http("/v1/status")[0] == 200, "a log-in without a quorum")
            self.assertEqual(cluster.http("/v1/status", user="app")[0], 403)
            self.assertEqual(alone.terminate(), 0)
            os.truncate(alone.data + "/accounts", 30)
            alone.start()
            wait_until(alone.is_ready, "the node with a damaged copy")
            self.assertEqual([cluster.http("/v1/status", user=user)[0] for user in ("root", None)],
                             [503, 401])
            cluster.peers[1].start()
            wait_until(lambda: cluster.http("/v1/status")[0] == 200, "the users again")

    def test_a_certificate_logs_in_at_every_door(self):
        with Guarded(peers=1) as cluster:
            peer, path = cluster.peers[0], cluster.path
            for words in ("init --cluster test", "issue one", "issue-user bot"):
                self.works(run([ADMIN, "certificates", *words.split(), "--directory", path("c")]))
            authority = path("c/authority.crt")
            certificate, key = path("c/user-bot.crt"), path("c/user-bot.key")
            cluster.append(peer, f'[tls]\ncertificate = "{path("c/node-one.crt")}"\n'
                                 f'key = "{path("c/node-one.key")}"\nauthority = "{authority}"\n')
            cluster.tls = ssl.create_default_context(cafile=authority)
            cluster.tls.load_cert_chain(certificate, key)
            peer.start()
            wait_until(lambda: cluster.http("/metrics", user=None)[0] == 401, "the node")
            flags = ["--tls-authority", authority, "--tls-certificate", certificate,
                     "--tls-key", key]
            talk = Talk(redis.SSLConnection(port=peer.ports["redis"], ssl_ca_certs=authority,
                                            ssl_certfile=certificate, ssl_keyfile=key))
            self.fails(cluster.coterie("", "put", "k", "v", *flags), "does not exist")
            self.assertEqual(talk("PING"), NOAUTH)
            self.works(cluster.local("create", "bot", "write", "--bucket", "default",
                                     "--no-password", *flags))
            self.works(cluster.coterie("", "put", "k", "v", *flags))
            self.assertEqual([talk("ACL WHOAMI"), talk("GET k")], [b"bot", NOPERM])
            self.assertEqual(cluster.http("/v1/explain?key=k", user=None)[0], 200)
            self.assertEqual(cluster.http("/v1/explain?key=k", user="bot", password="")[0], 401)


OPEN, SHUT = [True] * 3, [False] * 3


class WholeCluster(Checks):
    def start(self):
        cluster = self.enterContext(Guarded(peers=3))
        cluster.start()
        cluster.make_root()
        return cluster

    def test_a_node_without_the_setting_neither_joins_nor_serves_strangers(self):
        cluster = self.start()
        added, = cluster.make_peers(1, 3)
        cluster.configure(added, "zone3", f'seeds = ["{cluster.peers[0].address("gossip")}"]\n')
        cluster.peers.append(added)
        added.start()
        wait_until(lambda: added.get("/livez"), "the new node")
        self.fails(cluster.admin("join", added.address("gossip"), "--yes"), "accounts.mode")
        self.works(cluster.admin("autopilot", "set", "--join", "on"))
        wait_until(lambda: "accounts.mode" in cluster.admin("autopilot", "--json")[1], "obstacle")
        added.kill()

        last = cluster.peers[2]
        node = last.get("/livez")["node"]
        cluster.restart_with(1, "optional")
        last.kill()
        shutil.rmtree(last.data)
        cluster.restart_with(2, None, "--recover-as", node)
        self.assertEqual(cluster.admits_strangers(2), SHUT)
        for peer in cluster.peers[:2]:
            peer.kill()
        # An older release leaves no such file.
        os.remove(cluster.peers[0].data + "/accounts-required")
        for mode in (None, "off"):
            cluster.restart_with(0, mode)
            self.assertEqual(cluster.admits_strangers(0), SHUT)

    def test_one_founder_that_requires_accounts_decides_for_all(self):
        cluster = self.enterContext(Guarded(peers=3))
        for peer, mode in zip(cluster.peers, ("off", "optional")):
            config = pathlib.Path(peer.config)
            config.write_text(config.read_text().replace('"required"', f'"{mode}"'))
        for peer in cluster.peers:
            peer.start()
        answers = []

        def ask_as_stranger(at):
            with contextlib.suppress(OSError, redis.RedisError):
                answers.append(cluster.redis(at=at)("PING"))
            return cluster.peers[at].is_ready()

        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda at: wait_until(lambda: ask_as_stranger(at), "the peer"), (0, 1)))
        self.assertNotIn(b"PONG", answers)
        cluster.wait_ready()
        cluster.make_root()
        for at in range(3):
            self.assertEqual(cluster.admits_strangers(at)[:2], SHUT[:2])
            wait_until(lambda: cluster.admits_strangers(at) == SHUT, "the first user")
        wait_until(lambda: re.search(r"accounts.mode is .*off.* at .*optional.* at .*required",
                                     cluster.admin("status")[1]), "the names of the nodes")

    def test_accounts_end_when_no_file_requires_them_and_begin_when_most_do(self):
        cluster = self.start()
        for at in (0, 1):
            cluster.restart_with(at, "optional")
            self.assertEqual(cluster.admits_strangers(at), SHUT)
        self.assertIn("accounts_still_required", cluster.admin("status", "--json")[1])
        cluster.restart_with(2, "optional")
        for at in range(3):
            wait_until(lambda: cluster.admits_strangers(at) == OPEN, "an optional log-in")
        cluster.restart_with(2, None)
        self.assertEqual(cluster.admits_strangers(2), OPEN)
        cluster.restart_with(2, "optional")
        for at in (0, 1):
            self.assertEqual(cluster.admits_strangers(2), OPEN)
            cluster.restart_with(at, "required")
        wait_until(lambda: cluster.admits_strangers(2) == SHUT, "a required log-in")

    def test_a_revocation_names_the_node_that_lacks_it(self):
        cluster = self.start()
        cluster.change("create", "leaver", role="monitor")
        last = cluster.peers[2]
        node = last.get("/livez")["node"]

        def unconfirmed():
            return json.loads(cluster.http("/v1/users")[1])["unconfirmed"]

        wait_until(lambda: cluster.http("/metrics", user="leaver", at=2)[0] == 200, "the user")
        wait_until(lambda: '"unconfirmed": []' in self.works(
            cluster.admin("user", "grant", "root", "monitor", "--json")), "all confirmations")
        self.assertEqual(last.terminate(), 0)
        answer = self.works(cluster.admin("user", "revoke", "leaver", "monitor", "--json"))
        self.assertIn(node, json.loads(answer)["unconfirmed"])
        self.assertRegex(self.works(cluster.admin("user", "delete", "leaver")),
                         f"have not confirmed.*{node[:8]}")
        # The answers of ACL have no room for a warning, so the node logs it.
        warning = re.compile(f"has not been confirmed by .*{node[:8]}")
        for command, answer, warnings in (("SETUSER guest on", b"OK", 0),
                                          ("SETUSER guest off", b"OK", 1), ("DELUSER guest", 1, 2)):
            self.assertEqual(cluster.redis("root", at=1)("ACL " + command), answer)
            wait_until(lambda count=warnings: count == len(
                warning.findall(cluster.peers[1].log_text())), f"{warnings} warnings")
        wait_until(lambda: "users_unconfirmed" in cluster.http("/v1/status", at=1)[1], "status")
        last.start()
        wait_until(lambda: not unconfirmed(), "the confirmation")
        self.assertEqual(cluster.http("/metrics", user="leaver", at=2)[0], 401)
        self.assertNotIn("users_unconfirmed", cluster.http("/v1/status")[1])

    def test_an_advertised_address_of_another_cluster_gets_no_password(self):
        other, cluster = (self.enterContext(Guarded(peers=count)) for count in (1, 3))
        other.start()
        golden = os.path.join(os.path.dirname(__file__), "../unit/wire/golden/hello_client.hex")
        with socket.create_connection(("127.0.0.1", other.peers[0].ports["client"]), 8) as raw:
            raw.sendall(bytes.fromhex(pathlib.Path(golden).read_text(encoding="ascii")))
            client = self.enterContext(Recorder(raw.recv(4096)))
        health = other.peers[0].get_text("/livez").encode()
        admin = self.enterContext(Recorder(
            b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%b" % (len(health), health)))
        cluster.append(cluster.peers[1],
                       f'[advertise]\nclient = "{client.address}"\nadmin = "{admin.address}"\n')
        cluster.start()
        cluster.make_root()
        node = cluster.peers[1].get("/livez")["node"]
        seed = f"--seed={cluster.peers[0].address('client')}"

        def is_client_port_tried():
            run([COTERIE, "put", os.urandom(4).hex(), "value", seed], env=account("root"))
            return client.heard

        wait_until(is_client_port_tried, "a connection to the advertised client port")
        self.assertIn("password was not sent", cluster.admin("status")[1])
        for words in (["user", "list"], ["drain", node], ["repair"]):
            cluster.admin(*words)
        run([ADMIN, "members", "--node", node],
            env=account("root") | {"COTERIE_ADMIN": cluster.peers[0].address("admin")})
        self.assertNotIn(PASSWORD.encode(), client.heard)
        self.assertIn(b"GET /livez", admin.heard)
        self.assertNotIn(b"authorization", admin.heard.lower())


class Recorder(socketserver.ThreadingTCPServer):
    """Gives one answer on each connection, and keeps all that it hears."""

    daemon_threads = True

    def __init__(self, answer):
        super().__init__(("127.0.0.1", 0), None)
        self.answer, self.heard = answer, bytearray()
        self.address = f"127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, args=[0.05]).start()

    def finish_request(self, request, _):
        self.heard.extend(request.recv(4096))
        request.sendall(self.answer)
        self.heard.extend(request.recv(4096))

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


if __name__ == "__main__":
    unittest.main()
