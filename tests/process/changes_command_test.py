"""`coterie changes` with its cursors and targets, against real nodes."""

import base64
import contextlib
import os
import pathlib
import resource
import signal
import sqlite3
import subprocess
import time
import unittest

import redis

from accounts_test import Guarded
from cluster import BUILD, PATIENCE, run, wait_until
from feed_commands import FeedCase, objects
from redis_cluster import ATOMIC


def numbered(count, value="v"):
    return [(f"k{i % 50}", f"s{i}", f"{value}{i}") for i in range(count)]


def triples(events):
    return sorted({(event["key"], event["sort_key"], event["value"]) for event in events})


def sql(file, statement):
    with contextlib.closing(sqlite3.connect(file, isolation_level=None)) as database:
        return database.execute(statement).fetchall()


def mirrored(file, table):
    try:
        return sorted(sql(file, f'SELECT key, sort_key, value FROM "{table}"'))
    except sqlite3.OperationalError:
        return None


def in_folder(folder):
    return [event for file in sorted(pathlib.Path(folder).glob("[!.]*"))
            for event in objects(file.read_text())]


def small_files():
    """Makes writes beyond 100 kB fail, as on a full disk."""
    signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
    resource.setrlimit(resource.RLIMIT_FSIZE, (100_000, 100_000))


class Changes(FeedCase):
    def events(self, bucket, *options):
        return objects(self.coterie("changes", "-b", bucket, "--json", *options))

    def test_lines_and_a_cursor(self):
        self.bucket("lines")
        cursor = ("--cursor", self.path("cursor"))
        odd = 'a"b\\\n\t\x1b€'
        self.coterie("put", "-b", "lines", "k", "--sort-key", "s", odd, "--time-to-live", "1h")
        read = objects(self.coterie("get", "-b", "lines", "k", "--sort-key", "s", "--json"))[0]
        self.assertEqual(self.events("lines", *cursor), [{
            "key": "k", "sort_key": "s", "value": odd, "values": read["siblings"], "deleted": False,
            "expires_ms": read["siblings"][0]["expires_ms"], "version": read["context"]}])
        self.assertEqual(self.coterie("changes", "-b", "lines"),
                         'put\tk\ts\ta"b\\\\\\n\\t\\x1b€\n')
        self.assertEqual(self.events("lines", "--from-now"), [])

        self.coterie("delete", "-b", "lines", "k", "--sort-key", "s")
        for value in ("1", "2"):
            self.coterie("put", "-b", "lines", b"\xff", value, "--blind")
        last = {event.get("key"): event for event in self.events("lines", *cursor)}
        self.assertEqual((last["k"]["deleted"], last["k"]["values"]), (True, []))
        self.assertEqual(base64.b64decode(last[None]["key_base64"]), b"\xff")
        self.assertEqual(sorted(one["value"] for one in last[None]["values"]), ["1", "2"])
        self.assertNotIn("value", last[None])

    def test_faults_of_the_cursor_and_the_output_lose_nothing(self):
        self.bucket("faults")
        file = pathlib.Path(self.path("cursor"))
        words = ("changes", "-b", "faults", "--cursor", str(file))
        with self.running(*words, "--follow") as first:
            wait_until(file.exists, "a cursor")
            self.refused(1, "another reader is using", *words)
            self.stop(first)
        self.load("faults", numbered(20))

        with open("/dev/full", "wb") as full:
            done = subprocess.run(self.command(*words), stdout=full, stderr=subprocess.PIPE)
        self.assertEqual(done.returncode, 1)
        self.assertIn(b"No space left", done.stderr)
        reading, writing = os.pipe()
        os.close(reading)
        self.assertEqual(subprocess.call(self.command(*words), stdout=writing), -signal.SIGPIPE)
        os.close(writing)

        good = file.read_text()
        for damaged in ("not Base64", good[8:], ""):
            file.write_text(damaged)
            self.refused(1, f"damaged; nothing was read. To begin again with all present records, "
                            f"remove {file}", *words)
            self.assertEqual(file.read_text(), damaged)
        file.write_text(good)
        self.refused(2, "another part", *words, "--part", "1/2")
        self.assertEqual(triples(self.events("faults", *words[3:])), self.contents("faults"))

    def test_wrong_command_lines(self):
        for message, *words in (
                ("has no feed",), ("1/N", "--part", "3/2"), ("--reader", "--forget"),
                ('no target "kafak:"', "--to", "kafak://x"), ("empty", "--to", ""),
                ("give --to sqlite:mirror.db", "--to", "mirror.db"),
                ("leave out --cursor", "--to", "sqlite:x", "--cursor", "c"),
                ("needs --to sqlite", "--table", "t"), ("not a regular file", "--cursor", ".")):
            self.refused(2, message, "changes", *words, cwd=self.cluster.directory)
        self.assertFalse(os.path.exists(self.cluster.path("kafak:")))

    def test_named_readers_share_a_bucket_by_parts(self):
        self.bucket("named", "--kind", "linearizable")
        self.load("named", numbered(100))
        readers = [("--reader", "r", "--part", f"{part}/2") for part in (1, 2)]
        first, second = (triples(self.events("named", *reader)) for reader in readers)
        self.assertTrue(first and second)
        self.assertEqual(sorted(first + second), self.contents("named"))
        self.coterie("put", "-b", "named", "new", "1")
        news = self.events("named", *readers[0]) + self.events("named", *readers[1])
        self.assertIn(("new", "", "1"), triples(news))
        self.assertLess(len(triples(news)), 50)
        self.assertTrue(all(event["revision"] > 0 for event in news))

        # A new mirror gets all records, although its name has a cursor.
        file = self.path("db")
        with contextlib.ExitStack() as stack:
            for part in [stack.enter_context(self.running("changes", "-b", "named", *reader,
                                                          "--to", f"sqlite:{file}"))
                         for reader in readers]:
                self.assertEqual(part.wait(PATIENCE), 0, part.errors())
        self.assertEqual(mirrored(file, "named"), self.contents("named"))

        self.events("named", "--reader", "r")
        for name in ("r/1of1", "r/2of2"):
            self.coterie("changes", "-b", "named", "--reader", name, "--forget")
            self.refused(3, "no reader", "changes", "-b", "named", "--reader", name, "--forget")
        forget = ("changes", "-b", "named", "--reader", "r", "--forget")
        self.coterie(*forget)
        self.refused(3, "has no reader r", *forget)
        self.assertGreaterEqual(set(triples(self.events("named", *readers[0]))), set(first))

    def test_a_mirror_has_siblings_and_blobs_and_drops_expired_rows(self):
        self.bucket("kinds")
        file, table = self.path("db"), 'a "b"; --'
        words = ("changes", "-b", "kinds", "--to", f"sqlite:{file}", "--table", table)

        def values():
            return {row[0] for row in sql(file, 'SELECT value FROM "a ""b""; --"')}

        self.coterie(*words)
        for value in ('{"n":1}', b"\xff"):
            self.coterie("put", "-b", "kinds", "k", value, "--blind")
        with self.running(*words, "--follow") as reader:
            self.becomes(values, {'{"n":1}', b"\xff"})
            self.coterie("put", "-b", "kinds", "short", "x", "--time-to-live", "4s")
            wait_until(lambda: "x" in values(), "the value that expires")
            self.refused(1, "another reader is using the table", *words)
            self.coterie("put", "-b", "kinds", "k", "merged")
            self.becomes(values, {"merged"})
            self.stop(reader)

        sql(file, "CREATE TABLE kinds AS SELECT 'mine' AS x")
        self.refused(2, "not a mirror", *words[:5])
        self.assertEqual(sql(file, "SELECT x FROM kinds"), [("mine",)])
        self.refused(2, "mirrors the bucket kinds", "changes", *words[3:])
        sql(file, "UPDATE coterie_cursors SET cursor = '?'")
        self.refused(1, "drop the table", *words)
        sql(file, 'DROP TABLE "a ""b""; --"')
        self.coterie(*words)
        self.assertEqual(values(), {"merged"})

    def test_a_full_disk_loses_nothing(self):
        self.bucket("full")
        self.load("full", numbered(300, "x" * 1000))
        file, folder = self.path("db"), self.path("folder")
        for target, message in ((f"sqlite:{file}", "Nothing is lost"), (folder, "cannot write")):
            words = ("changes", "-b", "full", "--to", target)
            self.refused(1, message, *words, preexec_fn=small_files)
            self.coterie(*words)
        self.assertEqual(mirrored(file, "full"), self.contents("full"))
        self.assertEqual(triples(in_folder(folder)), self.contents("full"))
        self.refused(2, "belongs to coterie changes",
                     "analyze", "-b", "full", "--state", file, "--keep", "1s", "SELECT 1")
        self.assertEqual(mirrored(file, "full"), self.contents("full"))

        lines = pathlib.Path(self.path("lines"))
        command = self.command("changes", "-b", "full", "--json", "--cursor", self.path("cursor"))
        for limit, code in ((small_files, 1), (None, 0)):
            with lines.open("ab") as out:
                done = subprocess.run(command, stdout=out, stderr=subprocess.PIPE, preexec_fn=limit)
            self.assertEqual(done.returncode, code, done.stderr)
        self.assertEqual(triples(objects(lines.read_text())), self.contents("full"))

    def test_a_new_cursor_in_a_used_folder_marks_a_gap(self):
        self.bucket("used")
        self.load("used", numbered(20))
        folder = self.path("folder")

        def markers(*parts):
            for part in parts:
                self.coterie("changes", "-b", "used", "--to", folder, "--part", part)
            events = in_folder(folder)
            for file in pathlib.Path(folder).glob("*.jsonl"):
                file.unlink()
            return [(next(iter(event)), *event["partitions"])
                    for event in events if "key" not in event]

        self.assertEqual(markers("1/2", "2/2", "1/2"), [])
        self.assertEqual(markers("1/1", "1/1"), [("gap", 0, 15), ("gap_end", 0, 15)])
        os.remove(folder + "/.cursor-1of1")
        self.assertEqual(markers("1/1"), [("gap", 0, 15), ("gap_end", 0, 15)])

    def test_redis_keys(self):
        self.admin("bucket", "set", "redis", "--feed", "1h")
        client = redis.Redis(port=self.cluster.redis_ports[0], decode_responses=True)
        self.addCleanup(client.close)
        file, long = self.path("db"), "L" * 2000

        def expect(*rows):
            def read():  # the sort keys of a list only give the order
                return [(key, "" if key == "list" else sort_key, value)
                        for key, sort_key, value in mirrored(file, "redis") or []]
            self.becomes(read, sorted(rows, key=lambda row: row[:2]))

        client.set("string", "1")
        client.hset("hash", mapping={"f": "1", long: "2"})
        client.rpush("list", "b", "a")
        with self.running("changes", "-b", "redis", "--to", f"sqlite:{file}", "--follow"):
            stay = [("string", "", "1"), ("hash", long, "2")]
            expect(*stay, ("hash", "f", "1"), ("list", "", "b"), ("list", "", "a"))
            client.hdel("hash", "f")
            client.lpush("list", "c")
            client.rpop("list")
            client.sadd("set", "m", long)
            client.zadd("zset", {"m": 1.5})
            client.xadd("stream", {"a": "1", "b": '"'}, id="5-1")
            stay += [("list", "", "c"), ("list", "", "b"), ("stream", "5-1", '{"a":"1","b":"\\""}')]
            expect(*stay, ("set", "m", ""), ("set", long, ""), ("zset", "m", "1.5"))
            self.assertEqual(sql(file, "SELECT type FROM redis WHERE key = 'zset'"), [("zset",)])
            client.delete("set")
            client.zadd("{a}1", {"n": 2})
            client.rename("{a}1", "{a}2")
            client.set("zset", "now a string")
            expect(*stay, ("{a}2", "n", "2"), ("zset", "", "now a string"))
            client.flushdb()
            expect()

    def test_very_long_redis_keys(self):
        self.admin("bucket", "set", "redis-atomic", "--feed", "1h")
        file, long = self.path("db"), "L" * 2000
        words = ("changes", "-b", "redis-atomic", "--to", f"sqlite:{file}", "--retry-for", "1s")
        with redis.Redis(port=self.cluster.redis_ports[0], db=ATOMIC) as client:
            self.coterie(*words)
            client.set(long, "1")
            client.hset(long + "h", "f", "2")
            self.coterie(*words)
            self.assertEqual(mirrored(file, "redis-atomic"),
                             [(long, "", "1"), (long + "h", "f", "2")])
            client.delete(long, long + "h")
            self.coterie(*words)
            self.assertEqual(mirrored(file, "redis-atomic"), [])

    def test_a_gap_is_told_and_mended(self):
        self.bucket("short", feed="1s")
        self.load("short", numbered(40))
        file, cursor = self.path("db"), pathlib.Path(self.path("cursor"))
        parts = [("changes", "-b", "short", "--to", f"sqlite:{file}", "--part", f"{part}/2")
                 for part in (1, 2)]
        for words in parts:
            self.coterie(*words)
        self.events("short", "--cursor", str(cursor))
        before = cursor.read_text()
        for key, sort_key, _ in numbered(10):
            self.coterie("delete", "-b", "short", key, "--sort-key", sort_key)
        events = []

        def has_gap():
            time.sleep(0.3)
            cursor.write_text(before)
            events[:] = self.events("short", "--cursor", str(cursor))
            return any("gap" in event for event in events)

        wait_until(has_gap, "a gap")
        begin, end = (next(i for i, event in enumerate(events) if name in event)
                      for name in ("gap", "gap_end"))
        self.assertEqual(events[begin]["partitions"], [0, 15])
        self.assertEqual(triples(events[begin + 1:end]), self.contents("short"))
        for words in parts:
            self.refused(0, "has a gap", *words)
        self.assertEqual(mirrored(file, "short"), self.contents("short"))

    def test_killed_readers_and_nodes(self):
        self.bucket("kills")
        file, folder = self.path("db"), self.path("folder")
        words = ("changes", "-b", "kills", "--follow", "--to")
        for round_ in range(3):
            with (self.running(*words, f"sqlite:{file}"),
                  self.running(*words, folder, "--file-every", "100ms")):
                self.load("kills", numbered(300, f"round{round_}-"))
        peers = self.cluster.peers
        self.addCleanup(self.cluster.wait_ready)
        with (self.running(*words, f"sqlite:{file}") as mirror,
              self.running(*words, folder, "--file-every", "1h") as files):
            self.becomes(lambda: mirrored(file, "kills"), self.contents("kills"))
            peers[2].kill()
            self.addCleanup(peers[2].start)
            self.load("kills", numbered(100, "last"))
            expected = self.contents("kills")
            self.becomes(lambda: mirrored(file, "kills"), expected)
            self.stop(files)
            self.coterie("changes", "-b", "kills", "--to", folder)
            last = {(event["key"], event["sort_key"]): event
                    for event in in_folder(folder) if "key" in event}
            self.assertEqual(triples(last.values()), expected)

            peers[1].kill()
            self.addCleanup(peers[1].start)
            self.refused(5, "gave up", "changes", "-b", "kills", "--retry-for", "1s",
                         "--deadline", "500ms")
            self.becomes(lambda: "waiting for the cluster" in mirror.errors(), True)
            self.stop(mirror)
            self.assertEqual(mirror.errors().split("available again")[-1].count("waiting for"), 1)

    def test_the_example_of_the_sdk(self):
        self.bucket("example")
        self.load("example", numbered(3))
        seed = self.cluster.peers[0].address("client")
        self.assertEqual(run([os.path.join(BUILD, "client/coterie-feed-example"), seed, "example"]),
                         (0, "3 records\n", ""))


class Grants(unittest.TestCase):
    def test_a_reader_needs_grants_and_is_told_which(self):
        with Guarded(peers=1) as cluster:
            cluster.start()
            cluster.make_root()
            self.assertEqual(cluster.admin("bucket", "create", "events", "--feed", "1h")[0], 0)
            cluster.coterie("root", "put", "-b", "events", "k", "v")
            cluster.change("create", "ann")
            words = ("changes", "-b", "events")
            self.assertEqual(cluster.coterie("ann", *words)[:2], (1, ""))
            cluster.admin("user", "grant", "ann", "read", "--bucket", "events")
            self.assertEqual(cluster.coterie("ann", *words)[:2], (0, "put\tk\t\tv\n"))
            code, out, errors = cluster.coterie("ann", *words, "--reader", "r")
            self.assertEqual((code, out), (1, ""))
            self.assertEqual(cluster.admin(*errors.split("cluster-admin ")[-1].split())[0], 0)
            self.assertEqual(cluster.coterie("ann", *words, "--reader", "r")[:2],
                             (0, "put\tk\t\tv\n"))
            cluster.admin("user", "revoke", "ann", "read", "--bucket", "events")
            errors = cluster.coterie("ann", *words, "--reader", "r")[2]
            self.assertIn("lacks the role read for the whole bucket events", errors)
            self.assertNotIn("grant ann write", errors)


if __name__ == "__main__":
    unittest.main()
