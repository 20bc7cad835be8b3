"""Redis strings that lie in chunks: at the Redis port, and in the tools."""

import base64
import json
import pathlib
import random
import subprocess
import unittest

import redis

from cluster import ADMIN, PATIENCE, run, wait_until
from feed_commands import FeedCase, objects
from redis_cluster import ATOMIC, PLAIN

MIB = 1 << 20


def noise(size):
    return random.Random(size).randbytes(size)


def value_in(line):
    if "value_base64" in line:
        return base64.b64decode(line["value_base64"])
    return line["value"].encode()


class Reader:
    """Keeps a copy of the strings, as the guide to the change feed describes it."""

    def __init__(self, case):
        self.case = case
        self.records = {}

    def catch_up(self):
        """Returns the number of bytes in the values of the new events."""
        received = 0
        for event in objects(self.case.coterie("changes", "-b", "redis", "--json", "--cursor",
                                               self.case.path("cursor"))):
            parts = self.records.setdefault(event["key"], {})
            if event.get("all"):
                parts.clear()
            elif event["deleted"]:
                parts.pop(event["sort_key"], None)
            else:
                self.case.assertEqual(event["type"], "string")
                parts[event["sort_key"]] = value_in(event)
                received += len(parts[event["sort_key"]])
        return received

    def strings(self):
        out = {}
        for key, parts in self.records.items():
            for offset, part in sorted(parts.items()):
                text = out.setdefault(key, bytearray())
                text += bytes(int(offset or 0) - len(text)) + part
        return out


class LongStrings(FeedCase):
    def client(self, database=PLAIN, node=0):
        client = redis.Redis("127.0.0.1", self.cluster.redis_ports[node], database,
                             socket_timeout=PATIENCE)
        self.addCleanup(client.connection_pool.disconnect)
        return client

    def setUp(self):
        self.db = self.client()

        def stores_chunks():
            try:
                return self.db.setbit("probe", 8 * 5 * MIB, 0) == 0
            except redis.ResponseError:
                return False

        wait_until(stores_chunks, "an epoch that allows long strings")
        self.db.flushall()

    def output(self, *words):
        return subprocess.run(self.command(*words), capture_output=True, check=True,
                              timeout=3 * PATIENCE).stdout

    def strings(self, client):
        return {key.decode(): client.get(key) for key in client.scan_iter(_type="string")}

    def same(self, one, other):
        self.assertEqual(sorted(one), sorted(other))
        self.assertEqual([key for key in one if one[key] != other[key]], [])

    def fill(self):
        self.db.set("whole", noise(MIB + 1), ex=1000)
        self.db.setbit("sparse", 8 * 40_960, 1)  # its records fit into the root of the register
        self.db.setrange("{tag}large", 9 * MIB, noise(20_000))
        self.db.setrange("{tag}large", 5, "begin")
        self.db.set("{tag}short", "text")
        return {"whole": noise(MIB + 1), "sparse": bytes(40_960) + b"\x80", "{tag}short": b"text",
                "{tag}large": (bytes(5) + b"begin").ljust(9 * MIB, b"\0") + noise(20_000)}

    def test_strings_move_between_tags(self):
        expected = self.fill()
        self.db.rename("{tag}large", "renamed")
        self.db.copy("whole", "copied")
        self.db.bitop("or", "both", "sparse", "{tag}short")
        expected.update(renamed=expected.pop("{tag}large"), copied=expected["whole"],
                        both=b"text" + expected["sparse"][4:])
        self.same(self.strings(self.client(node=1)), expected)
        self.assertGreater(self.db.ttl("copied"), 0)

    def test_a_string_of_64_mib_is_written_and_read_whole(self):
        text = bytearray(noise(MIB) * 64)
        self.db.set("huge", bytes(text))
        self.db.setbit("huge", 8 * 50 * MIB, 1)
        text[50 * MIB] |= 0x80
        other = self.client(node=1)
        self.assertEqual(other.bitcount("huge"), int.from_bytes(text).bit_count())
        self.assertTrue(other.get("huge") == text)

    def test_get_and_explain_show_one_string(self):
        for key, text in self.fill().items():
            found = json.loads(self.output("get", "-b", "redis", "--json", key))
            self.assertTrue(value_in(found["siblings"][0]) == text, key)
            out = run([ADMIN, "explain", "--bucket", "redis", key, "--node",
                       self.cluster.peers[0].address("admin")])[1]
            self.assertIn(f"the Redis key is a string of length {len(text)},", out)

    def test_an_export_has_one_line_for_each_string_and_can_be_imported(self):
        expected = self.fill()
        lines = objects(self.coterie("export", "-b", "redis", "--json"))
        self.assertEqual(len(lines), len(expected))
        self.same({line["key"]: value_in(line) for line in lines}, expected)
        file = pathlib.Path(self.path("export.tsv"))
        file.write_bytes(self.output("export", "-b", "redis"))
        self.coterie("compare", "-b", "redis", str(file))
        self.db.flushdb()
        self.coterie("import", "-b", "redis", str(file))
        self.same(self.strings(self.db), expected)

    def test_an_rdb_file_has_whole_strings_and_can_be_imported(self):
        expected = self.fill()
        file = pathlib.Path(self.path("dump.rdb"))
        for options in ([], ["--no-snapshot"]):
            file.write_bytes(self.output("export", "--format", "rdb", "-b", "redis", *options))
            self.coterie("import", str(file), "--database", "0", "-b", "redis-atomic")
            atomic = self.client(ATOMIC)
            self.same(self.strings(atomic), expected)
            self.assertEqual([atomic.ttl(key) > 0 for key in ("whole", "{tag}large")],
                             [True, False])
            atomic.flushdb()

    def test_a_reader_of_the_feed_ends_with_the_strings(self):
        self.admin("bucket", "set", "redis", "--feed", "1h")
        expected = self.fill()
        reader = Reader(self)
        reader.catch_up()
        self.same(reader.strings(), expected)
        self.assertEqual([list(reader.records[key]) for key in ("whole", "sparse")], [[""], [""]])
        self.db.setbit("{tag}large", 8 * 5 * MIB, 1)
        self.db.append("{tag}large", "end")
        self.assertLess(reader.catch_up(), 50_000)
        self.same(reader.strings(), self.strings(self.db))
        for change in (lambda: self.db.setbit("whole", 7, 1) + self.db.setbit("whole", 7, 0),
                       lambda: self.db.setrange("sparse", 5 * MIB, "grown"),
                       lambda: self.db.rename("{tag}large", "{tag}short"),
                       lambda: self.db.set("sparse", noise(2 * MIB)),
                       lambda: self.db.delete("whole", "{tag}short")):
            change()
            reader.catch_up()
            self.same(reader.strings(), self.strings(self.db))


if __name__ == "__main__":
    unittest.main()
