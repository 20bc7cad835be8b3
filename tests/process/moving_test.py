"""coterie import and export between a cluster and redis-server.

COTERIE_REDIS_SERVER names another program than Debian's redis-server, such as valkey-server.
"""

import contextlib
import gzip
import json
import os
import random
import select
import signal
import socket
import socketserver
import subprocess
import tempfile
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import redis
from cluster import COTERIE, PATIENCE, wait_until
from ports import free_ports
from redis_cluster import (ATOMIC, EVENTUAL, MERGING, PLAIN, RedisCluster, answers_ping,
                           with_merging)

SERVER = os.environ.get("COTERIE_REDIS_SERVER", "redis-server")
DONE, FAILED, USAGE, UNKNOWN, UNAVAILABLE = 0, 1, 2, 4, 5
LATER = 4_000_000_000_123  # an expiry time in milliseconds
MIB = 1 << 20
EXPORT = ["export", "--format=rdb", "--max-pause=2s"]  # the machine may be busy
NO_SNAPSHOT = "cannot export a snapshot"


def fill_stream(db, key, entries, padding):
    """Makes a stream with a gap, two groups, and pending entries, of which one is deleted."""
    with db.pipeline(transaction=False) as pipe:
        for n in range(1, entries + 1):
            pipe.xadd(key, {"n": n, f"f{n % 3}": "x" * padding}, id=f"{n}-7")
        pipe.execute()
    db.xgroup_create(key, "workers", "0")
    db.xgroup_create(key, "late", "$")
    db.xreadgroup("workers", "ann", {key: ">"}, count=3)
    db.xreadgroup("workers", "bob", {key: ">"}, count=2)
    db.xclaim(key, "workers", "bob", 0, ["1-7"])
    db.xgroup_createconsumer(key, "workers", "idle")
    db.xdel(key, "2-7", f"{entries}-7")


def fill(db):
    """Makes keys of each type, in the compact and in the plain encodings of Redis."""
    db.mset({b"\xff\r\n": bytes(range(256)), "": "", "number": -70000, "packed": "ab" * 500})
    db.pfadd("counter", *range(100))
    for size in (3, 600):
        db.rpush(f"list{size}", *range(size), "text")
        db.sadd(f"numbers{size}", *range(size))
        db.sadd(f"set{size}", *(f"m{n}" for n in range(size)))
        db.hset(f"hash{size}", mapping={n: f"v{n}" for n in range(size)})
        db.zadd(f"zset{size}", {"top": float("inf"), **{n: n / 3 for n in range(size)}})
    fill_stream(db, "stream", 150, 1)
    db.xgroup_create("empty stream", "group", "$", mkstream=True)
    for key in ("number", "hash600", "stream"):
        db.pexpireat(key, LATER)


def stream_of(db, key):
    groups = [(group["name"], group["last-delivered-id"],
               [consumer["name"] for consumer in db.xinfo_consumers(key, group["name"])],
               [(each["message_id"], each["consumer"], each["times_delivered"])
                for each in db.xpending_range(key, group["name"], "-", "+", 100)])
              for group in db.xinfo_groups(key)]
    entries = []
    while page := db.xrange(key, b"(" + entries[-1][0] if entries else "-", count=200):
        entries += page
    return entries, db.xinfo_stream(key)["last-generated-id"], groups


def contents(db):
    read = {b"string": db.get, b"set": db.smembers, b"hash": db.hgetall,
            b"list": lambda key: [item for at in range(0, db.llen(key), 200)
                                  for item in db.lrange(key, at, at + 199)],
            b"zset": lambda key: db.zrange(key, 0, -1, withscores=True),
            b"stream": lambda key: stream_of(db, key)}

    def expiry(key):
        left = db.pttl(key)
        return left if left < 0 else round((time.time() * 1000 + left - LATER) / 60_000)

    return {key: (read[db.type(key)](key), expiry(key)) for key in db.scan_iter(count=1000)}


def library(name, result, padding=0):
    return (f"#!lua name={name}\nredis.register_function('{name}', function() return {result} end)"
            + " " * padding)


class WithRedis(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        self.dump = os.path.join(self.folder, "dump.rdb")
        self.port = self.start_redis(self.folder)
        self.url = f"redis://127.0.0.1:{self.port}"

    def start_redis(self, folder):
        port, = free_ports(1)
        server = self.enterContext(subprocess.Popen(
            [SERVER, "--bind", "127.0.0.1", "--port", str(port), "--save", "", "--dir", folder,
             "--repl-diskless-sync-delay", "0"], stdout=subprocess.DEVNULL))
        self.addCleanup(server.kill)
        wait_until(lambda: server.poll() is not None or answers_ping(port), "redis-server ready")
        self.assertIsNone(server.poll(), "redis-server has refused its file")
        return port

    def client(self, port, database):
        client = redis.Redis("127.0.0.1", port, database, socket_timeout=PATIENCE)
        self.addCleanup(client.connection_pool.disconnect)
        return client

    def ours(self, database=PLAIN):
        return self.client(self.cluster.redis_ports[0], database)

    def theirs(self, database=PLAIN):
        return self.client(self.port, database)

    def command(self, *words):
        return [COTERIE, *words, "--seed", self.cluster.peers[0].address("client")]

    def ends(self, code, *words, stdin=b"", env=None):
        done = subprocess.run(self.command(*words), input=stdin, capture_output=True, check=False,
                              timeout=3 * PATIENCE, env={**os.environ, **(env or {})})
        self.assertEqual(done.returncode, code, (words, done.stdout[:500], done.stderr))
        return done.stdout, done.stderr.decode()

    def imports(self, *words, code=DONE, **options):
        out, err = self.ends(code, "import", "--json", *words, **options)
        return {name: count for name, count in json.loads(out).items()
                if count and name not in ("seconds", "keys")}, err

    def saved(self):
        self.theirs().save()
        with open(self.dump, "rb") as file:
            return file.read()

    def exported(self, *words):
        """Returns the port of a redis-server that has loaded the export of a snapshot."""
        dump, err = self.ends(DONE, *EXPORT, *words)
        self.assertNotIn(NO_SNAPSHOT, err)
        return self.loaded(dump)

    def loaded(self, dump):
        folder = tempfile.mkdtemp(dir=self.folder)
        with open(os.path.join(folder, "dump.rdb"), "wb") as file:
            file.write(dump)
        return self.start_redis(folder)

    def same(self, one, other):
        one, other = contents(one), contents(other)
        self.assertEqual(sorted(one), sorted(other))
        self.assertEqual([key for key in one if one[key] != other[key]], [])


class Moving(WithRedis):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(RedisCluster(partitions=16))
        cls.cluster.start()

    def setUp(self):
        super().setUp()
        self.ours().function_flush()
        for database in (PLAIN, ATOMIC):
            self.ours(database).flushdb()

    def test_all_types_move_in_from_a_file_and_out_again(self):
        for database in (PLAIN, ATOMIC):
            fill(self.theirs(database))
        self.theirs(ATOMIC).delete("packed")
        self.saved()
        counts, err = self.imports(self.dump, "--progress", "lines")
        self.assertEqual(counts, {"imported": 33})
        self.assertIn("imported 33 of 33, 0 failed", err)
        self.assertEqual(self.ours().execute_command("PEXPIRETIME", "stream"), LATER)
        port = self.exported()
        for database in (PLAIN, ATOMIC):
            self.same(self.theirs(database), self.ours(database))
            self.same(self.theirs(database), self.client(port, database))
        port = self.exported("--bucket", "redis-atomic")
        self.assertEqual(list(self.client(port, 0).info("keyspace")), ["db1"])

    def test_all_types_move_in_from_a_server_with_a_password(self):
        theirs = self.theirs()
        fill(theirs)
        theirs.config_set("requirepass", "p@ss/w:rd")
        address = f"127.0.0.1:{self.port}"
        self.assertIn("REDISCLI_AUTH", self.ends(FAILED, "import", self.url)[1])
        err = self.ends(FAILED, "import", f"redis://:hunter2@{address}")[1]
        self.assertIn("WRONGPASS", err)
        self.assertNotIn("hunter2", err)
        counts, _ = self.imports(f"redis://default:p%40ss/w:rd@{address}/0", "--in-flight", "5")
        self.assertEqual(counts, {"imported": 17})
        self.same(theirs, self.ours())
        counts, _ = self.imports(self.url, env={"REDISCLI_AUTH": "p@ss/w:rd"})
        self.assertEqual(counts, {"existed": 17})

    def test_large_values_move_in_parts(self):
        theirs = self.theirs()
        theirs.rpush("list", *(b"%d" % n + b"x" * 100_000 for n in range(260)))  # beyond DUMP
        theirs.sadd("{tag}set", *(f"{n:1000}" for n in range(1100)))
        theirs.hset("hash", mapping={n: "x" * 1000 for n in range(1100)})
        theirs.zadd("zset", {"low": float("-inf"), **{f"{n:500}": n / 7 for n in range(1100)}})
        fill_stream(theirs, "stream", 260, 100_000)
        theirs.pexpireat("hash", LATER)
        self.ours().set("zset", "old")
        self.assertEqual(self.imports(self.url, "--overwrite")[0], {"imported": 5})
        self.assertEqual(self.imports(self.url)[0], {"existed": 5})
        self.same(theirs, self.ours())
        self.same(theirs, self.client(self.exported("--bucket", "redis"), 0))

    def test_keys_that_cannot_be_stored_are_named_and_expired_ones_are_counted(self):
        theirs = self.theirs()
        theirs.rpush("huge", b"x" * 17 * MIB)
        theirs.set("fine", "1")
        theirs.set("brief", "1", px=500)
        self.saved()
        wait_until(lambda: not theirs.exists("brief"), "the expiry")
        expected = {"imported": 1, "expired": 1, "failed": 1}
        self.assertEqual(self.imports("--dry-run", self.dump, code=FAILED)[0], expected)
        self.assertEqual(self.ours().dbsize(), 0)
        counts, err = self.imports(self.dump, code=FAILED)
        self.assertEqual(counts, expected)
        self.assertRegex(err, 'key "huge" of database 0: .* at most 4 MiB')
        self.assertEqual(self.ours().keys(), [b"fine"])

    def test_a_damaged_file_writes_nothing(self):
        self.theirs().mset({f"key{n}": f"value{n}" for n in range(300)})
        good = self.saved()
        for file, why in [(good[:-100], "is cut off or damaged at byte"),
                          (good[:-3], "is cut off in its checksum"),
                          (good.replace(b"value299", b"value29x"), "its checksum is wrong"),
                          (good[:-9] + b"\x63" + good[-8:], "unknown kind 99"),
                          (good + b"*1\r\n$4\r\nPING\r\n", "append-only file"),
                          (b"key\tvalue\n", "is not an RDB file"), (b"", "is not an RDB file")]:
            self.assertIn(why, self.ends(USAGE, "import", "--format", "rdb", stdin=file)[1])
        self.assertEqual(self.ours().dbsize(), 0)
        self.assertEqual(self.imports(stdin=gzip.compress(good))[0], {"imported": 300})

    def test_metadata_of_modules_is_counted(self):
        keys = b"".join(b"\xf3\1abcd\0\0\1%c\1v" % name for name in b"ab")
        _, err = self.imports("--format", "rdb", stdin=b"REDIS0013" + keys + b"\xff" + bytes(8))
        self.assertEqual(err.count("2 keys with metadata"), 1, err)

    def test_databases_are_checked_first_and_can_be_chosen(self):
        self.theirs(0).set("zero", "0")
        self.theirs(9).set("nine", "9", px=600_000)
        self.saved()
        for source in (self.dump, self.url):
            self.assertIn("--redis-database 9", self.ends(USAGE, "import", source)[1])
            self.assertIn("--redis-database 9", self.ends(USAGE, "import", "--dry-run", source)[1])
            self.assertIn("databases 0, 9", self.ends(USAGE, "import", "-b", "redis", source)[1])
        self.assertEqual(self.ours().dbsize(), 0)
        self.imports(self.dump, "--database", "9", "--bucket", "redis")
        self.assertEqual(self.ours().keys(), [b"nine"])
        for expected in ("imported", "existed"):
            counts, _ = self.imports(self.url + "/9", "--bucket", "redis-eventual")
            self.assertEqual(counts, {expected: 1})
        copy = self.client(self.exported("--bucket", "redis-eventual"), EVENTUAL)
        self.assertEqual(copy.get("nine"), b"9")
        self.assertTrue(0 < copy.ttl("nine") <= 610)

    def test_an_export_can_choose_the_number_of_its_database(self):
        self.ours(ATOMIC).set("key", "value")
        port = self.exported("--bucket", "redis-atomic", "--database", "7")
        self.assertEqual(self.client(port, 7).get("key"), b"value")
        words = [*EXPORT, "--database", "16"]
        self.assertIn('"databases 17"', self.ends(DONE, *words, "--bucket", "redis-atomic")[1])
        self.assertIn("--bucket", self.ends(USAGE, *words)[1])

    def test_an_export_names_the_streams_that_crash_some_servers(self):
        sizes = {16377: b"", 16378: b"\x7f\xff", 16379: b"", 2097146: b"\x7f\xff\xff"}
        for size in sizes:
            self.ours().xadd(f"s{size}", {"f": "x" * size}, id="7-1")
        for words, victim in (([], "and later crash"), (["--for-new-redis"], "Servers before")):
            file, err = self.ends(DONE, *EXPORT, *words)
            self.assertEqual(err.count(victim), 2)
            for size, new_end in sizes.items():
                self.assertEqual(f'entry 7-1 of the stream "s{size}"' in err, bool(new_end))
                end = new_end if words or not new_end else b"\0" + b"\xff" * len(new_end)
                self.assertTrue(size.to_bytes(4, "little") + b"x" * size + end in file, size)
        self.assertIn("--format rdb", self.ends(USAGE, "export", "--for-new-redis")[1])

    def test_an_export_has_the_dump_of_each_key(self):
        dumps = []
        for db in (self.ours(PLAIN), self.ours(ATOMIC)):
            fill(db)
            db.set("long" * 500, "string")
            db.rpush("{%s}list" % ("tag" * 500), "a", "c")
            db.linsert("{%s}list" % ("tag" * 500), "before", "c", "b")
            db.rename("hash3", "{set3}renamed")
            db.sadd("brief", "member")
            db.pexpire("brief", 1)
            wait_until(lambda: not db.exists("brief"), "the expiry")
            dumps += [(key, db.dump(key)) for key in db.keys()]
        file, err = self.ends(DONE, *EXPORT)
        self.assertNotIn(NO_SNAPSHOT, err)
        self.assertNotIn(b"brief", file)
        # A dump has a type before the value, and a version and a checksum after it.
        self.assertEqual([key for key, dump in dumps if key + dump[1:-10] not in file], [])
        live = self.ends(DONE, *EXPORT, "--no-snapshot")[0]
        self.assertEqual([key for key, dump in dumps if key + dump[1:-10] not in live], [])
        port = self.loaded(file)
        for database in (PLAIN, ATOMIC):
            self.same(self.ours(database), self.client(port, database))

    def test_the_pause_of_an_export_is_checked(self):
        self.assertIn("--format rdb", self.ends(USAGE, "export", "--max-pause=1s")[1])
        self.assertIn("--max-pause", self.ends(USAGE, *EXPORT[:2], "--max-pause=1m")[1])

    def test_libraries_move_in_and_out(self):
        self.theirs().function_load(library("one", 1))
        self.saved()
        counts, err = self.imports(self.dump, "--bucket", "redis", "--overwrite")
        self.assertEqual((counts, self.ours().function_list()), ({}, []))
        self.assertIn("--bucket leaves out the libraries", err)
        for source in (self.dump, self.url):
            self.assertEqual(self.imports(source)[0], {"libraries": 1})
        for words in ([], ["--bucket", "redis"], ["--bucket", "redis-eventual"]):
            self.assertEqual(self.client(self.exported(*words), 0).fcall("one", 0), 1)
        self.theirs().function_load(library("one", 2), replace=True)
        for words in (["--dry-run"], []):
            self.assertIn("other code", self.imports(self.url, *words, code=FAILED)[1])
        self.assertEqual(self.ours().fcall("one", 0), 1)
        self.imports(self.url, "--overwrite")
        self.assertEqual(self.ours().fcall("one", 0), 2)

    def test_a_dry_run_names_libraries_beyond_the_limits(self):
        for n in range(10):
            self.theirs().function_load(library(f"f{n}", n, 250_000 if n else 300_000))
        counts, err = self.imports("--dry-run", self.url, code=FAILED)
        self.assertEqual(counts, {"libraries": 8, "failed_libraries": 2})
        self.assertIn("256 KiB", err)
        self.assertIn("2 MiB together", err)
        self.assertEqual(self.ours().function_list(), [])

    def test_a_cache_loses_no_keys_to_the_import(self):
        theirs = self.theirs()
        for n in range(20):
            theirs.set(f"page{n}", os.urandom(900_000))
        theirs.config_set("maxmemory", theirs.info()["used_memory"] + 6 * MIB)
        theirs.config_set("maxmemory-policy", "allkeys-lru")
        for rule in ("+memory", "-memory"):
            theirs.execute_command("ACL SETUSER default", rule)
            self.assertEqual(self.imports("--dry-run", self.url)[0], {"imported": 20})
        self.assertEqual(theirs.dbsize(), 20)

    def test_what_the_source_forbids_is_not_taken_as_absent(self):
        theirs = self.theirs()
        theirs.set("zero", "0")
        self.theirs(ATOMIC).set("one", "1")
        theirs.execute_command("ACL SETUSER default -function")
        counts, err = self.imports(self.url, code=FAILED)
        self.assertEqual(counts, {"imported": 2, "failed_libraries": 1})
        self.assertIn("cannot be read: NOPERM", err)
        theirs.execute_command("ACL SETUSER default +function -select -info")
        self.assertIn("database 1: NOPERM", self.ends(FAILED, "import", self.url)[1])
        self.assertEqual(self.imports(self.url + "/0")[0], {"existed": 1})

    def test_large_keys_with_odd_braces_move_in(self):
        theirs = self.theirs()
        for key, fields in (("cache:{}", 150), ("a}b", 11), ("a{b", 11)):
            theirs.hset(key, mapping={n: "x" * 100_000 for n in range(fields)})
        theirs.pexpireat("a}b", LATER)
        self.ours().hset("a}b", "left by", "a killed import")
        self.ours().set("a}b:coterie-import", "")
        self.assertEqual(self.imports(self.url)[0], {"imported": 3})
        self.assertEqual(self.imports(self.url)[0], {"existed": 3})
        self.same(theirs, self.ours())

    def start_import(self, keys):
        """Returns an import that has written some keys."""
        self.theirs().mset({f"key{n}": n for n in range(keys)})
        running = self.enterContext(subprocess.Popen(
            self.command("import", "--json", "--in-flight", "4", self.url), stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL)))
        self.addCleanup(running.kill)
        wait_until(self.ours().randomkey, "the first key")
        return running

    def test_an_interrupted_import_is_finished_by_a_repeat(self):
        running = self.start_import(2000)
        running.send_signal(signal.SIGINT)
        out, err = running.communicate(timeout=PATIENCE)
        self.assertEqual(running.returncode, -signal.SIGINT)
        self.assertIn(b"interrupted. Repeat the command", err)
        done = json.loads(out)["imported"]
        self.assertEqual(self.imports(self.url)[0], {"existed": done, "imported": 2000 - done})

    def test_an_import_goes_on_when_its_node_is_killed(self):
        running = self.start_import(500)
        own = {os.readlink(entry) for entry in os.scandir(f"/proc/{running.pid}/fd")}
        with open("/proc/net/tcp") as table:
            ports = {int(row[2].split(":")[1], 16) for row in map(str.split, table)
                     if f"socket:[{row[9]}]" in own}
        victim, = (peer for peer in self.cluster.peers if peer.ports["redis"] in ports)
        victim.kill()
        out, err = running.communicate(timeout=PATIENCE)
        victim.start()
        self.cluster.wait_ready()
        self.assertEqual((running.returncode, json.loads(out)["imported"]), (DONE, 500), err)
        self.assertEqual(self.ours().dbsize(), 500)

    def test_replication_commands_name_the_tools(self):
        with self.assertRaisesRegex(redis.ResponseError, "coterie import redis://"):
            self.ours().execute_command("REPLICAOF", "127.0.0.1", self.port)
        done = subprocess.run(["redis-cli", "-p", str(self.cluster.redis_ports[0]), "--rdb",
                               self.dump], capture_output=True, check=False, timeout=PATIENCE)
        self.assertIn(b"coterie export --format rdb", done.stderr)


class Bank(WithRedis):
    """Clients move money between accounts while exports run."""

    ACCOUNTS = [f"account{n}" for n in range(50)]

    def transfer(self, db, stop, done):
        while not stop.is_set():
            payer, payee = random.sample(self.ACCOUNTS, 2)
            amount = random.randrange(1, 1000)
            with contextlib.suppress(redis.RedisError):  # any outcome keeps the sum
                db.pipeline().decrby(payer, amount).incrby(payee, amount).execute()
                done.add(id(db))

    def test_each_export_has_all_the_money_even_if_a_node_is_down(self):
        self.cluster = self.enterContext(RedisCluster(shards=2, partitions=16))
        self.cluster.start()
        plain, atomic = self.ours(PLAIN), self.ours(ATOMIC)
        for db in (plain, atomic):
            db.mset(dict.fromkeys(self.ACCOUNTS, 100))
        stop, done = threading.Event(), set()
        pool = self.enterContext(ThreadPoolExecutor(4))
        self.addCleanup(stop.set)
        for db in (plain, plain, plain, atomic):
            pool.submit(self.transfer, db, stop, done)
        for turn in range(8):
            if turn == 4:
                self.cluster.peers[2].kill()
            done.clear()
            wait_until(lambda: len(done) == 2, "transfers in both databases")
            # Without a snapshot, the sum could still be right if one pipeline read all accounts.
            port = self.exported("--in-flight=2")
            for database in (PLAIN, ATOMIC):
                balances = [int(each) for each in self.client(port, database).mget(self.ACCOUNTS)]
                self.assertEqual(sum(balances), 5000, (turn, database))
                self.assertNotEqual(set(balances), {100})


class Relay(socketserver.BaseRequestHandler):
    """Passes bytes between a client and `server.target`. If `server.hook` returns bytes for a
    request, the client gets them instead, and the connection ends. If it returns a function, the
    request is passed on, and that function runs in place of the answer."""

    def handle(self):
        with (socket.create_connection(("127.0.0.1", self.server.target)) as target,
              contextlib.suppress(ConnectionResetError)):
            while True:
                ready = select.select([self.request, target], [], [])[0][0]
                data = ready.recv(MIB)
                if not data:
                    break
                if ready is target:
                    self.request.sendall(data)
                elif (answer := self.server.hook(data)) is None:
                    target.sendall(data)
                elif callable(answer):
                    target.sendall(data)
                    target.recv(MIB)
                    answer()
                    break
                else:
                    self.request.sendall(answer)
                    break


class RelayServer(socketserver.ThreadingTCPServer):
    # The default queue holds 5 connections. Further clients would wait a second to connect, and
    # the node refuses a write that is so late.
    request_queue_size = 128


class BehindRelays(WithRedis):
    def start_behind_relays(self, settings, hook):
        """Starts a node that advertises relays with this `hook` as its client and Redis ports."""
        self.cluster = self.enterContext(with_merging(peers=1, partitions=16))
        peer = self.cluster.peers[0]
        with open(peer.config, "a", encoding="utf-8") as config:
            config.write(settings + "[advertise]\n")
            for port in ("client", "redis"):
                relay = self.enterContext(RelayServer(("127.0.0.1", 0), Relay))
                relay.target, relay.hook = peer.ports[port], hook
                threading.Thread(target=relay.serve_forever, daemon=True).start()
                self.addCleanup(relay.shutdown)
                config.write(f'{port} = "127.0.0.1:{relay.server_address[1]}"\n')
        self.cluster.start()


class Doubts(BehindRelays):
    """Writes reach the node, but their answers are lost. Another client then writes the key."""

    DEADLINE = "--deadline=12s"  # the other client writes within this time

    def hook(self, sent):
        """Loses the answers to the requests in `self.lost`."""
        word = next((word for word in list(self.lost) if word in sent), None)
        if word is not None and self.lost[word] is None:  # the request itself is lost
            del self.lost[word]
            self.held[word] = sent
            return b""
        return None if word is None else lambda: self.lost[word](word)

    def from_file(self, bucket, *words):
        key = bucket + "".join(words)
        value = f"first:{key}:".encode()

        def in_between(word):
            self.lost[word] = lambda _: None  # the SDK's own retries get no answer either
            self.ends(DONE, "put", "-b", bucket, key, "later")

        self.lost[value] = in_between
        counts, errors = self.imports("-b", bucket, self.DEADLINE, *words, code=UNKNOWN,
                                      stdin=b"%b\t%b\n" % (key.encode(), value))
        self.assertEqual(counts["unknown"], 1)
        self.assertIn(key + ": it may have changed", errors)
        self.assertEqual(self.ends(DONE, "get", "-b", bucket, key)[0].strip(), b"later")

    def from_redis(self, source, database, bucket, counted, *words):
        key, value = f"key{source}", b"first%d:" % source
        self.theirs(source).set(key, value)
        last = value if counted == "imported" else b"later"

        def in_between(word):
            if database == PLAIN:  # only the SDK repeats a write by itself
                del self.lost[word]
            else:
                self.lost[word] = lambda _: None
            if last != value:
                self.ours(database).set(key, last)

        self.lost[value] = in_between
        counts, _ = self.imports(self.url, f"--database={source}", "--bucket", bucket, *words,
                                 self.DEADLINE, code=FAILED if counted == "failed" else DONE)
        self.assertEqual((counts, self.ours(database).get(key)), ({counted: 1}, last))

    def over_an_old_value(self, source, database, bucket):
        key, value = f"key{source}", b"first%d:" % source
        self.theirs(source).set(key, value)
        self.ours(database).set(key, "old")
        self.lost[value] = None
        counts, _ = self.imports(self.url, f"--database={source}", f"--bucket={bucket}",
                                 "--overwrite")
        self.assertNotIn(value, self.lost)
        self.assertEqual((counts, self.ours(database).get(key)), ({"imported": 1}, value))

    def over_an_old_set(self, source):
        key, member = f"key{source}", b"first%d:" % source
        self.theirs(source).sadd(key, member)
        self.ours(MERGING).sadd(key, "old")
        self.lost[member] = None
        began = time.monotonic()
        counts, _ = self.imports(self.url, f"--database={source}", "--bucket=merging",
                                 "--overwrite", self.DEADLINE)
        self.assertEqual((counts, self.ours(MERGING).smembers(key)), ({"imported": 1}, {member}))
        self.assertGreater(time.monotonic() - began, 12, "the first attempt could still run")

    def arrives_late(self, source, old):
        """The relay delivers the first attempt after the import, and after another write."""
        key, value = f"key{source}", b"first%d:" % source
        self.theirs(source).set(key, value)
        if old:
            self.ours().rpush(key, old)
        self.lost[value] = None
        counts, _ = self.imports(self.url, f"--database={source}", "--bucket=redis", "--overwrite")
        self.assertEqual((counts, self.ours().getset(key, "later")), ({"imported": 1}, value))
        with socket.create_connection(("127.0.0.1", self.cluster.redis_ports[0]), PATIENCE) as late:
            late.sendall(self.held[value])
            self.assertTrue(late.recv(MIB))
        self.assertEqual(self.ours().get(key), b"later")

    def in_parts(self):
        self.theirs(15).rpush("large", *[b"x" * 100_000] * 12)
        self.lost[b"RENAME"] = lambda word: (self.lost.pop(word), self.ours().rpush("large", "x"))
        counts, _ = self.imports(self.url, "--database=15", "--bucket=redis", "--overwrite")
        self.assertEqual((counts, self.ours().llen("large")), ({"imported": 1}, 13))

    def test_no_import_undoes_the_write_in_between(self):
        self.lost, self.held = {}, {}
        self.start_behind_relays('[[bucket]]\nname = "ordered"\nkind = "linearizable"\n', self.hook)
        cases = [(self.in_parts,), (self.over_an_old_value, 13, PLAIN, "redis"),
                 (self.over_an_old_value, 14, EVENTUAL, "redis-eventual"),
                 (self.over_an_old_value, 12, MERGING, "merging"), (self.over_an_old_set, 3),
                 (self.arrives_late, 4, "old"), (self.arrives_late, 5, None)]
        for bucket in ("redis-eventual", "merging", "ordered"):
            cases += [(self.from_file, bucket), (self.from_file, bucket, "--overwrite")]
        for database, bucket in ((PLAIN, "redis"), (EVENTUAL, "redis-eventual"),
                                 (MERGING, "merging")):
            cases += [(self.from_redis, 3 * database + i, database, bucket, *rest) for i, rest in
                      enumerate((["existed"], ["failed", "--overwrite"],
                                 ["imported", "--overwrite"]))]
        # An import through the Redis port waits 16 s, so all cases run together.
        with ThreadPoolExecutor(len(cases)) as pool:
            for case, run in [(case, pool.submit(*case)) for case in cases]:
                with self.subTest(case[1:]):
                    run.result()


class Detours(WithRedis):
    """The node advertises the port of a relay."""

    @classmethod
    def setUpClass(cls):
        cls.relay = cls.enterClassContext(RelayServer(("127.0.0.1", 0), Relay))
        threading.Thread(target=cls.relay.serve_forever, daemon=True).start()
        cls.addClassCleanup(cls.relay.shutdown)
        cls.address = "%s:%d" % cls.relay.server_address
        cls.cluster = cls.enterClassContext(RedisCluster(1, partitions=16))
        with open(cls.cluster.peers[0].config, "a", encoding="utf-8") as config:
            config.write(f'[advertise]\nredis = "{cls.address}"\n')
        cls.cluster.start()

    def test_a_server_that_is_no_node_gets_no_data_and_no_password(self):
        self.theirs().set("key", "old")
        self.saved()
        self.theirs().set("key", "new")
        heard = []
        self.relay.target, self.relay.hook = self.port, heard.append
        account = {"COTERIE_USER": "ann", "COTERIE_PASSWORD": "a long secret"}
        for words in (["import", "--overwrite", self.dump], ["export", "--format", "rdb"]):
            self.assertIn("advertise.redis", self.ends(UNAVAILABLE, *words, env=account)[1])
        self.assertEqual(self.theirs().get("key"), b"new")
        self.assertNotIn(b"secret", b"".join(heard))

    def test_a_key_that_existed_is_not_counted_as_imported_after_a_repeat(self):
        self.theirs().set("key", "theirs")
        self.ours().set("key", "ours")
        self.relay.target = self.cluster.redis_ports[0]
        for trouble, pause in (([b"-CLUSTERDOWN wait\r\n"], 0), ([b""], 16)):
            self.relay.hook = lambda sent: trouble.pop() if trouble and b"RESTORE" in sent else None
            began = time.monotonic()
            counts, errors = self.imports(self.url)
            self.assertEqual((counts, trouble), ({"existed": 1}, []))
            self.assertEqual("can no longer run" in errors, pause > 0)
            self.assertGreater(time.monotonic() - began, pause)

    def test_an_overwrite_reads_only_few_bytes_of_the_old_values_at_once(self):
        ours, theirs, heard = self.ours(), self.theirs(), []
        self.addCleanup(ours.flushdb)
        ours.mset({f"middle{n}": "x" * 400_000 for n in range(5)})
        ours.rpush("large list", "x", "x" * 2 * MIB, *["x"] * 20)  # a sample misses the long one
        for key in ("large string", "large}odd"):
            ours.setrange(key, 20 * MIB, "x")
        new = {f"middle{n}": b"new" for n in range(5)}
        new |= {"large list": b"", "large string": b"new", "large}odd": b"new"}
        theirs.mset(new)
        self.relay.target, self.relay.hook = self.cluster.redis_ports[0], heard.append
        self.assertEqual(self.imports(self.url, "--overwrite")[0], {"imported": len(new)})
        self.assertEqual({key: ours.get(key) for key in new}, new)
        self.assertEqual(ours.keys("*:coterie-import"), [])
        reads = [sent for sent in heard if b"\r\nDUMP\r\n" in sent]
        self.assertEqual(max(sent.count(b"middle") for sent in reads), 2)
        self.assertNotIn(b"large", b"".join(reads))

    def test_an_overwrite_goes_on_if_a_key_changes_after_its_read(self):
        ours = self.ours()
        self.addCleanup(ours.flushdb)
        ours.set("changed", "old")
        self.theirs().mset({"changed": "new", "created": "new"})
        changes = [{"changed": "other", "created": "other"}]

        def change(sent):
            if b"RESTORE" in sent and changes:
                ours.mset(changes.pop())

        self.relay.target, self.relay.hook = self.cluster.redis_ports[0], change
        self.assertEqual(self.imports(self.url, "--overwrite")[0], {"imported": 2})
        self.assertEqual((changes, ours.mget("changed", "created")), ([], [b"new", b"new"]))

    def test_a_command_in_doubt_resets_its_link_and_is_not_repeated_at_once(self):
        self.theirs().set("doubt", "old")
        endings = []

        class Doubting(Relay):
            def finish(self):
                try:
                    endings.append(self.request.recv(MIB))
                except ConnectionResetError:
                    endings.append("reset")

        self.enterContext(mock.patch.object(self.relay, "RequestHandlerClass", Doubting))
        doubt = b"-ERR the command may or may not have been executed\r\n"
        self.relay.target = self.cluster.redis_ports[0]
        self.relay.hook = lambda sent: doubt if b"RESTORE" in sent else None
        running = self.enterContext(subprocess.Popen(
            self.command("import", self.url), stdout=subprocess.DEVNULL, stderr=subprocess.PIPE))
        self.addCleanup(running.kill)
        wait_until(lambda: endings, "the end of the link")
        self.assertEqual(endings, ["reset"])
        self.assertIn(b"can no longer run", running.stderr.readline())
        running.terminate()
        self.assertEqual((running.wait(PATIENCE), endings), (-signal.SIGTERM, ["reset"]))

    def test_an_export_fails_if_it_cannot_read_the_libraries(self):
        self.relay.target = self.cluster.redis_ports[0]
        self.relay.hook = lambda sent: b"-ERR malformed\r\n" if b"FUNCTION" in sent else None
        _, err = self.ends(FAILED, *EXPORT, "--bucket=redis-atomic")  # it lacks the catalog
        self.assertIn("cannot be read: malformed", err)

    def test_an_export_without_a_snapshot_says_why_and_reads_each_key(self):
        ours = self.ours(ATOMIC)
        self.addCleanup(ours.flushdb)
        fill(ours)
        self.relay.target = self.cluster.redis_ports[0]

        def export(answer, code, reason):
            self.relay.hook = lambda sent: answer + b"*0\r\n" if b"layout" in sent else None
            file, err = self.ends(code, *EXPORT)
            self.assertRegex(err, f"{NO_SNAPSHOT}: .*{reason}")
            self.assertIn("warning: the file is not of one moment", err.splitlines()[-1])
            self.same(ours, self.client(self.loaded(file), ATOMIC))

        export(b"-ERR trouble\r\n", FAILED, "trouble")
        for n in range(26):  # these values are too large for DUMP
            ours.rpush("large list", *[b"%d" % n + b"x" * 100_000] * 10)
        fill_stream(ours, "large stream", 260, 100_000)
        export(b"$0\r\n\r\n", DONE, "older release")

    def test_evicted_keys_fail_the_import(self):
        theirs = self.theirs()
        theirs.set("key", "value")
        theirs.config_set("maxmemory-policy", "allkeys-lru")

        def evict(sent):
            if b"DUMP" in sent:
                theirs.config_set("maxmemory", 1)
                theirs.config_set("maxmemory", 0)

        source = self.enterContext(RelayServer(("127.0.0.1", 0), Relay))
        source.target, source.hook = self.port, evict
        threading.Thread(target=source.handle_request, daemon=True).start()
        self.relay.target, self.relay.hook = self.cluster.redis_ports[0], lambda sent: None
        counts, err = self.imports("redis://%s:%d" % source.server_address, code=FAILED)
        self.assertEqual(counts, {"vanished": 1, "evicted": 1})
        self.assertIn("has evicted 1 key", err)


if __name__ == "__main__":
    unittest.main()
