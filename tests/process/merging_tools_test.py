"""coterie and cluster-admin with the counters, sets and maps of merging buckets."""

import base64
import contextlib
import json
import pathlib
import sqlite3
import subprocess
import unittest

import redis
from backup_test import admin
from cluster import ADMIN, BUILD, COTERIE, PATIENCE, run, wait_until
from feed_commands import FeedCase, objects
from mock_kafka import MockKafka
from redis_cluster import RedisCluster

FAILED, USAGE, NOT_FOUND = 1, 2, 3
GUIDE = pathlib.Path(__file__).parents[2] / "docs/guides/merging.md"
LATER = 4_000_000_000_123  # an expiry time in milliseconds
MOST = 2**63 - 1
BINARY = {"base64": base64.b64encode(b"\xff\x00\n").decode()}
LINES = [
    {"key": "binary", "type": "map", "value": [["a", BINARY], [BINARY, -3]]},
    {"key": "cart", "type": "map", "expires_ms": LATER,
     "value": {"big": {"count": str(-MOST - 1)}, "digits": "7", "note": "a\t\"b\"\\", "tea": 2}},
    {"key": "tags", "sort_key": "s", "type": "set", "value": ["", "[a,b]", "é", BINARY]},
    {"key": "text", "value": "12", "expires_ms": LATER},
    {"key": "visits", "type": "counter", "value": str(MOST)},
    {"key": "zero", "type": "counter", "value": "0", "expires_ms": LATER}]


def exported(cluster, bucket, *words):
    code, out, errors = run([COTERIE, "export", "--json", "-b", bucket, *words, *cluster.seeds()])
    assert code == 0, errors
    return sorted(objects(out), key=lambda line: line["key"])


class MergingCase(FeedCase):
    def merging(self, name, lines=()):
        self.bucket(name, "--resolver=merge")
        if lines:
            self.coterie("import", "-b", name, self.file_of(lines))

    def file(self, name, text):
        pathlib.Path(self.path(name)).write_text(text, encoding="utf-8")
        return self.path(name)

    def file_of(self, lines):
        return self.file("lines.jsonl", "".join(json.dumps(line) + "\n" for line in lines))

    def lines(self, bucket, *words):
        return exported(self.cluster, bucket, *words)


class Tools(MergingCase):
    def test_the_session_of_the_guide_prints_what_the_guide_says(self):
        page = GUIDE.read_text(encoding="utf-8")
        session = page.split("```console\n")[1].split("```")[0]
        self.merging("carts")
        commands = session.split("$ coterie ")[1:]
        self.assertTrue(commands)
        for command in commands:
            words, printed = command.split("\n", 1)
            self.assertEqual(self.coterie(*words.split()), printed)

    def test_commands_and_the_sdk_change_and_print_each_type(self):
        self.merging("shop")

        def shop(*words):
            return self.coterie(*words, "-b", "shop").strip()

        self.assertEqual([shop("add", "n", "5"), shop("add", "n", "-7"), shop("get", "n")],
                         ["5", "-2", "-2"])
        self.assertEqual(json.loads(shop("add", "n", "1", "--json"))["value"], "-1")
        self.assertEqual(shop("add-members", "tags", "red", "[a,b]", "red"), "2")
        seen = json.loads(shop("get", "tags", "--json"))
        self.assertEqual([(each["type"], each["value"]) for each in seen["siblings"]],
                         [("set", ["[a,b]", "red"])])
        self.assertEqual(shop("add-members", "tags", "red"), "0")
        self.assertEqual(shop("remove-members", "tags", "red", "[a,b]", "--context",
                              seen["context"]), "1")
        self.assertEqual(shop("get", "tags"), '["red"]')
        self.assertEqual([shop("set-fields", "cart", "colour", "red", "size", "42"),
                          shop("add", "--field", "tea", "cart", "2", "--time-to-live=1h"),
                          shop("remove-fields", "cart", "colour", "none"), shop("get", "cart")],
                         ["2", "2", "1", '{"size":"42","tea":2}'])
        self.assertIn("expires_ms", self.lines("shop", "cart")[0])
        shop("persist", "cart")
        shop("persist", "cart")
        self.assertNotIn("expires_ms", self.lines("shop", "cart")[0])

        shop("add", "full", str(MOST))
        before = self.lines("shop")
        for code, message, *words in (
                (FAILED, "holds a set", "add", "tags", "1"),
                (FAILED, "holds a map", "put", "cart", "text"),
                (FAILED, "64-bit", "add", "full", "1"),
                (USAGE, "at most 10000 members", "add-members", "tags", *map(str, range(10_000))),
                (USAGE, "a text after the name", "set-fields", "cart", "colour"),
                (NOT_FOUND, "not found", "expire", "none", "1h")):
            self.refused(code, message, *words, "-b", "shop")
        self.refused(USAGE, "does not merge", "add-members", "tags", "red")
        self.refused(USAGE, "--resolver merge", "add", "n", "1")
        self.assertEqual(self.lines("shop"), before)

        shop("expire", "full", "1ms")
        for key in ("n", "tags", "cart"):
            shop("delete", key)
        wait_until(lambda: self.lines("shop") == [], "all keys gone")

        example = [f"{BUILD}/client/coterie-merging-example",
                   self.cluster.peers[0].address("client")]
        self.assertEqual(run(example), (0, "visit 1\ntag red\ntag sale\ntea is now 3\nnote gift\n"
                                           "tea 3\nthe key holds a set, not a counter\n", ""))
        self.assertEqual([line["key"] for line in self.lines("shop") if "expires_ms" in line],
                         ["cart:ann", "visits"])

    def test_an_export_is_imported_with_the_same_values_however_often(self):
        self.merging("from", LINES)
        self.assertEqual(self.lines("from"), LINES)
        for words in ([], ["--overwrite"]):
            self.coterie("import", "-b", "from", self.file_of(LINES), *words)
            self.assertEqual(self.lines("from"), LINES)
        self.coterie("compare", "-b", "from", self.file_of(LINES))
        self.refused(FAILED, "different", "compare", "-b", "from",
                     self.file_of([{"key": "zero", "value": "0"}]))

        self.merging("tsv")
        text = self.coterie("export", "-b", "from")
        self.coterie("import", "-b", "tsv", self.file("from.tsv", text))
        self.assertEqual(self.lines("tsv"), [
            {name: each for name, each in line.items() if name != "expires_ms"} for line in LINES])

        self.coterie("add", "-b", "from", "zero", "4")
        self.refused(FAILED, "zero: it has another value", "import", "-b", "from",
                     self.file_of(LINES))
        self.assertEqual(self.coterie("get", "-b", "from", "zero"), "4\n")
        self.coterie("import", "-b", "from", "--overwrite", self.file_of(LINES))
        self.assertEqual(self.lines("from"), LINES)
        self.refused(USAGE, "does not merge", "import", self.file_of(LINES))
        self.assertEqual(self.lines("default"), [])

    def test_the_largest_keys_are_imported_and_have_no_siblings(self):
        names = [f"{n:0104}" for n in range(10_000)]
        lines = [{"key": "map", "type": "map", "value": dict.fromkeys(names, 1234)},
                 {"key": "set", "type": "set", "value": names}]
        self.merging("large")
        self.coterie("import", "-b", "large", "--deadline=1m", self.file_of(lines))
        self.assertTrue(self.lines("large", "--deadline=1m") == lines)
        owner = admin(self.cluster, "explain", "set", "--bucket=large")["owners"][0]
        self.assertEqual((owner["type"], owner["siblings"]), ("set", []))
        self.assertIn("and 9992 more]", owner["values"][0]["value"])
        nodes = self.cluster.peers[0].get("/v1/activity")["nodes"]
        self.assertEqual({(node["siblings"]["many_writes"], len(node["siblings"]["keys"]))
                          for node in nodes}, {(0, 0)})

    def test_a_map_beyond_the_limit_is_refused_quickly(self):
        self.merging("huge")
        fields = dict.fromkeys((f"{n:06}" for n in range(100_000)), 1)
        self.refused(FAILED, "100000 members or fields; a merging bucket takes at most 10000",
                     "import", "-b", "huge",
                     self.file_of([{"key": "map", "type": "map", "value": fields}]))
        self.refused(USAGE, "unknown field name", "import", self.file_of([{"name": 1, "id": 2}]))

    def test_the_sinks_of_the_feed_get_values(self):
        self.merging("fed", LINES)
        events = sorted(objects(self.coterie("changes", "-b", "fed", "--json")),
                        key=lambda event: event["key"])
        self.assertEqual([(each.get("type"), each["value"]) for each in events],
                         [(each.get("type"), each["value"]) for each in LINES])
        self.assertIn('put\ttags\ts\t["","[a,b]","é",', self.coterie("changes", "-b", "fed"))

        self.coterie("changes", "-b", "fed", "--to", "sqlite:" + self.path("mirror.db"))
        with contextlib.closing(sqlite3.connect(self.path("mirror.db"))) as database:
            rows = database.execute("SELECT value ->> 'tea' FROM fed WHERE type = 'map'")
            self.assertCountEqual(rows.fetchall(), [(None,), (2,)])
        self.merging("sums")
        self.coterie("analyze", "-b", "fed", "--into=sums",
                     "SELECT key, value ->> 'tea' AS tea FROM records WHERE key = 'cart'")
        self.assertEqual(self.contents("sums"), [("fed", "cart", '{"key":"cart","tea":2}')])

        self.merging("copy")
        with MockKafka() as kafka:
            topic = kafka.create("fed")
            self.coterie("changes", "-b", "fed", "--to", topic)
            self.coterie("import", "-b", "copy", topic)
            self.coterie("import", "-b", "relaxed", topic)
        self.assertEqual(self.lines("copy"), LINES)
        as_text = self.coterie("get", "-b", "relaxed", "cart")
        self.assertEqual(json.loads(as_text), LINES[1]["value"])

    def test_followed_lines_have_types_only_in_a_merging_bucket(self):
        self.merging("followed")
        self.bucket("log")
        text = pathlib.Path(self.file_of(LINES)).read_bytes()
        for bucket in ("followed", "log"):
            subprocess.run(self.command("import", "-b", bucket, "--follow", "--format=jsonl"),
                           input=text, capture_output=True, timeout=PATIENCE, check=True)
        self.assertEqual(self.lines("followed"), LINES)
        self.assertIn(LINES[1], [json.loads(line["value"]) for line in self.lines("log")])

    def test_rdb_files_carry_strings_sets_and_hashes(self):
        source = redis.Redis("127.0.0.1", self.cluster.redis_ports[0])
        source.set("text", b"\xff")
        source.sadd("set", "a", b"\xfe")
        source.hset("hash", mapping={"n": 1, "t": "x"})
        source.rpush("list", "a")
        source.pexpireat("hash", LATER)

        def dump(bucket, *words):
            with open(self.path("dump.rdb"), "wb") as file:
                done = subprocess.run(
                    self.command("export", "--format=rdb", "--max-pause=2s", "-b", bucket, *words),
                    stdout=file, stderr=subprocess.PIPE, timeout=PATIENCE, check=False)
            self.assertEqual(done.returncode, 0, done.stderr)
            return self.path("dump.rdb")

        self.bucket("database", "--resolver=merge", "--redis-database=5")
        for _ in range(2):
            self.refused(FAILED, "a list needs a linearizable bucket", "import", "-b", "database",
                         dump("redis"))
        self.coterie("add", "-b", "database", "--field=n", "hash", "2")
        self.coterie("add", "-b", "database", "count", "-4")
        for words in ([], ["--no-snapshot"]):
            source.flushdb()
            self.coterie("import", "-b", "redis", dump("database", *words))
            self.assertEqual(
                (source.dbsize(), source.mget("text", "count"), source.smembers("set"),
                 source.hgetall("hash")),
                (4, [b"\xff", b"-4"], {b"a", b"\xfe"}, {b"n": b"3", b"t": b"x"}))
            self.assertAlmostEqual(source.execute_command("PEXPIRETIME", "hash"), LATER,
                                   delta=PATIENCE * 1000 if words else 0)


class FaultCase(MergingCase):
    def apart(self, *peers):
        """Lets only these peers run."""
        for peer in self.cluster.peers:
            if peer not in peers and peer.is_running():
                peer.kill()
        for peer in peers:
            if not peer.is_running():
                peer.start()
        wait_until(lambda: run(self.command("get", f"--r={len(peers)}", "none"))[0] == NOT_FOUND,
                   "the peers answer")


class WithOneOwner(FaultCase):
    def test_a_repeated_import_undoes_nothing_of_the_other_side(self):
        self.merging("shop")
        self.coterie("import", "-b", "shop", "--w=all", self.file_of(LINES))
        first, second, _ = self.cluster.peers
        self.apart(first)
        self.coterie("delete", "-b", "shop", "--w=1", "visits")
        self.refused(NOT_FOUND, "not found", "delete", "-b", "shop", "--w=1", "visits")
        self.coterie("put", "-b", "shop", "--w=1", "text", "newer")
        self.coterie("remove-fields", "-b", "shop", "--w=1", "cart", "note")
        expected = self.lines("shop", "--r=1")
        self.apart(second)
        self.coterie("import", "-b", "shop", "--w=1", self.file_of(LINES))
        self.apart(*self.cluster.peers)
        self.assertEqual(self.lines("shop", "--r=all"), expected)

    def test_an_rdb_import_needs_no_more_owners_than_its_w(self):
        self.addCleanup(self.apart, *self.cluster.peers)
        self.bucket("database", "--resolver=merge", "--redis-database=5")
        self.coterie("add-members", "-b", "database", "tags", "red")
        with open(self.path("dump.rdb"), "wb") as file:
            subprocess.run(self.command("export", "--format=rdb", "-b", "database"), stdout=file,
                           stderr=subprocess.DEVNULL, timeout=PATIENCE, check=True)
        self.coterie("delete", "-b", "database", "--w=all", "tags")
        self.apart(self.cluster.peers[0])
        self.coterie("import", "-b", "database", "--w=1", "--retry-for=5s", self.path("dump.rdb"))
        self.assertEqual(self.coterie("get", "-b", "database", "--r=1", "tags"), '["red"]\n')


class WithFaults(FaultCase):
    def test_concurrent_imports_count_once_and_a_backup_keeps_hidden_types(self):
        self.merging("shop")
        first, *others = self.cluster.peers
        for peers, words in (([first], ["add", "both", "3"]),
                             (others, ["add-members", "both", "tea"])):
            self.apart(*peers)
            self.coterie("import", "-b", "shop", "--w=1", self.file_of(LINES))
            self.coterie(*words, "-b", "shop", "--w=1")
        self.apart(*self.cluster.peers)
        self.assertEqual([line for line in self.lines("shop", "--r=all") if line["key"] != "both"],
                         LINES)
        for key in ("both", "text"):
            self.coterie("get", "-b", "shop", "--r=all", key)

        directory, key = self.path("backups"), "--key-file=" + self.file("key", "1" * 64)
        self.assertTrue(admin(self.cluster, "backup", directory, key)["full"])
        self.coterie("add", "-b", "shop", "zero", "9")
        self.coterie("delete", "-b", "shop", "binary")
        self.assertFalse(admin(self.cluster, "backup", directory, key)["full"])
        self.assertEqual(run([ADMIN, "verify-backup", directory, key])[0], 0)
        with RedisCluster(peers=1, partitions=16) as other:
            other.start()
            admin(other, "restore", directory, key, "--bucket=shop")
            self.assertEqual(exported(other, "shop"), self.lines("shop", "--r=all"))
            text = run([ADMIN, "explain", "both", "--bucket=shop", "--node",
                        other.peers[0].address("admin")])[1]
            self.assertRegex(text, r'set .* never +\["tea"\]\n.* counter \(hidden\) .* never +3\n')
            self.assertEqual(run([COTERIE, "add", "-b", "shop", "zero", "1", *other.seeds()])[1],
                             "10\n")


if __name__ == "__main__":
    unittest.main()
