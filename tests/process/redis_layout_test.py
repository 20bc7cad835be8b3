"""Where Redis keys lie: files that differ, restores, and what explain and export show."""

import json
import pathlib
import unittest

import redis

from cluster import ADMIN, COTERIE, PATIENCE, run, wait_until
from redis_cluster import ATOMIC, PLAIN, SETTINGS, RedisCluster

LONG_KEY = "long" * 200


class WithCluster(unittest.TestCase):
    def start(self, peers, **options):
        self.cluster = self.enterContext(RedisCluster(peers, partitions=16, **options))
        self.cluster.start()

    def client(self, database=PLAIN, peer=0):
        client = redis.Redis("127.0.0.1", self.cluster.redis_ports[peer], database,
                             socket_timeout=PATIENCE, decode_responses=True)
        self.addCleanup(client.connection_pool.disconnect)
        return client

    def try_admin(self, *words):
        return run([ADMIN, "--node", self.cluster.peers[0].address("admin"), *words])

    def admin(self, *words):
        code, out, errors = self.try_admin(*words)
        self.assertEqual(code, 0, out + errors)
        return out

    def tool(self, *words):
        code, out, errors = run([COTERIE, *words, *self.cluster.seeds()])
        self.assertEqual(code, 0, errors)
        return out

    def stored(self, name):
        """Returns the database number and the layout that the epoch has for a bucket."""
        buckets = json.loads(self.admin("bucket", "list", "--json"))["buckets"]
        return next((each["redis_database"], each["redis_layout"])
                    for each in buckets if each["name"] == name)

    def edit(self, peer, old, new):
        path = pathlib.Path(self.cluster.peers[peer].config)
        self.assertIn(old, path.read_text())
        path.write_text(path.read_text().replace(old, new))

    def restart(self, peer):
        self.cluster.peers[peer].terminate()
        self.cluster.peers[peer].start()
        self.cluster.wait_ready()

    def wait_for_status(self, *texts):
        wait_until(lambda: all(text in self.try_admin("status")[1] for text in texts),
                   f"{texts} in the status")


class Files(WithCluster):
    def test_a_file_that_contradicts_the_epoch_is_ignored_and_named(self):
        self.start(3)
        self.assertTrue(self.client(peer=1).set("lock", "B", nx=True))
        self.assertEqual(self.stored("redis"), (0, "tags"))
        self.edit(2, SETTINGS, 'databases = ["redis-atomic", "redis"]\natomic = ["redis"]\n'
                  "[limits]\nvalue_bytes = 5000\n")
        self.restart(2)
        self.assertIsNone(self.client(peer=2).set("lock", "A", nx=True))
        self.assertTrue(self.client(ATOMIC, peer=2).msetnx({"a": 1, "b": 2}))
        self.wait_for_status('redis.atomic = ["redis"] at node', "database 0 is the bucket redis",
                             "limits.value_bytes is 1048576 at nodes")

    def test_files_that_differ_from_the_start_are_refused_until_an_operator_chooses(self):
        self.cluster = self.enterContext(RedisCluster(partitions=16))
        self.edit(1, 'atomic = ["redis-atomic"]', "")
        self.cluster.start()
        for peer in range(3):
            self.assertTrue(self.client(peer=peer).set("key", "value"))
            with self.assertRaisesRegex(redis.ResponseError, "--redis-layout"):
                self.client(ATOMIC, peer).set("lock", "A", nx=True)
        self.wait_for_status('redis.atomic is ["redis-atomic"] at nodes')
        self.admin("bucket", "set", "redis-atomic", "--redis-layout", "atomic")
        wait_until(lambda: self.stored("redis-atomic") == (ATOMIC, "atomic"), "the choice")
        code, _, errors = self.try_admin("bucket", "set", "redis-atomic", "--redis-layout", "tags")
        self.assertEqual(code, 1)
        self.assertIn("create a new bucket", errors)

    def test_stored_keys_decide_the_layout_of_a_bucket_that_has_none(self):
        self.start(1)
        for database, source in ((PLAIN, "redis"), (ATOMIC, "redis-atomic")):
            self.client(database).set("lock", source)
            records = pathlib.Path(self.cluster.path("records.jsonl"))
            records.write_text(self.tool("export", "--raw", "--json", "--bucket", source))
            self.admin("bucket", "create", "old-" + source, "--kind", "linearizable")
            self.tool("import", "--bucket", "old-" + source, str(records))
        # The file is wrong about both buckets.
        self.edit(0, '"redis-eventual"]\natomic = [',
                  '"redis-eventual", "old-redis", "old-redis-atomic"]\natomic = ["old-redis", ')
        self.restart(0)
        self.assertEqual(self.client(3).get("lock"), "redis")
        self.assertEqual(self.client(4).get("lock"), "redis-atomic")
        wait_until(lambda: [self.stored("old-redis"), self.stored("old-redis-atomic")]
                   == [(3, "tags"), (4, "atomic")], "the layouts in the epoch")

    def test_a_restore_keeps_the_number_and_layout_that_no_file_has(self):
        self.start(1, settings="")
        self.admin("bucket", "create", "jobs", "--kind", "linearizable",
                   "--redis-database", "5", "--redis-layout", "atomic")
        self.assertRegex(self.admin("bucket", "list"), r"jobs .* 5 \(atomic\)")
        wait_until(lambda: self.client().config_get("databases") == {"databases": "6"}, "jobs")
        self.client(5).msetnx({"a": 1, "b": 2})
        self.admin("backup", self.cluster.path("backups"))
        self.client().flushall()
        self.assertEqual(self.client(5).dbsize(), 0)
        self.admin("bucket", "delete", "jobs", "--yes")
        self.admin("restore", self.cluster.path("backups"), "--bucket", "jobs")
        self.assertEqual(self.stored("jobs"), (5, "atomic"))
        self.assertEqual(self.client(5).mget("a", "b"), ["1", "2"])

    def test_the_catalog_stays_in_its_bucket(self):
        self.start(1, settings="")
        self.admin("bucket", "create", "jobs", "--kind", "linearizable",
                   "--redis-database", "5", "--redis-layout", "atomic")
        self.assertEqual(self.stored("redis"), (0, "tags"))
        self.client().function_load(
            "#!lua name=one\nredis.register_function('one', function() return 1 end)")
        self.client().config_set("notify-keyspace-events", "K$")
        self.admin("backup", self.cluster.path("backups"))
        for change in ("bucket set redis --redis-database 30",
                       "bucket create new --kind linearizable --redis-database 0 "
                       "--redis-layout tags",
                       f"restore {self.cluster.path('backups')} --replace --bucket redis",
                       "bucket set redis --redis-database none"):
            self.admin(*change.split())
            self.assertEqual(len(self.client(5).function_list()), 1, change)
        self.restart(0)
        self.assertEqual(self.client(5).fcall("one", 0), 1)
        self.assertEqual(self.client(5).config_get("notify*"), {"notify-keyspace-events": "$K"})
        self.assertIn("lose their functions", self.try_admin("bucket", "delete", "redis")[2])


class Keys(WithCluster):
    def explain(self, bucket, key):
        owner = json.loads(self.admin("explain", "--json", "--bucket", bucket, key))["owners"][0]
        return owner["state"], owner.get("type"), owner.get("expires") is not None

    def test_explain_and_export_show_keys_as_redis_clients_know_them(self):
        self.start(1)
        for database, bucket in ((PLAIN, "redis"), (ATOMIC, "redis-atomic")):
            client = self.client(database)
            client.set("greeting", "hello", ex=9000)
            client.set(LONG_KEY, "long")
            client.rpush("{ann}:cart", "tea", "jam")
            client.sadd("{ann}:tags", "new")
            client.zadd("scores", {"ann": 1.5})
            large = {f"field{i}": "v" * 100 for i in range(1500)}
            client.hset("{bob}:large", mapping=large)
            self.tool("put", "--bucket", bucket, "native", "record")

            for key, expected in {"greeting": ("value", "string", True),
                                  LONG_KEY: ("value", "string", False),
                                  "{ann}:cart": ("value", "list", False),
                                  "{bob}:large": ("value", "hash", False),
                                  "{ann}:none": ("absent", None, False),
                                  "{bob}:none": ("absent", None, False),
                                  "native": ("value", None, False)}.items():
                self.assertEqual(self.explain(bucket, key), expected, key)
            self.assertIn("the Redis key is a zset, and does not expire",
                          self.admin("explain", "--bucket", bucket, "scores"))

            def exported(*key):
                lines = self.tool("export", "--bucket", bucket, *key).splitlines()
                return [tuple(line.split("\t")[:3]) for line in lines]

            cart = [("{ann}:cart", "0", "tea"), ("{ann}:cart", "1", "jam")]
            self.assertCountEqual(
                exported(),
                [("greeting", "", "hello"), (LONG_KEY, "", "long"), *cart, ("native", "record"),
                 ("{ann}:tags", "", "new"), ("scores", "ann", "1.5"),
                 *(("{bob}:large", field, value) for field, value in large.items())])
            self.assertEqual(exported("{ann}:cart"), cart)
            self.assertEqual(exported(LONG_KEY), [(LONG_KEY, "", "long")])
            self.assertEqual(
                json.loads(self.tool("export", "--json", "--bucket", bucket, "greeting")),
                {"key": "greeting", "value": "hello", "type": "string",
                 "stored": bucket + ":string",
                 "expires_ms": client.execute_command("PEXPIRETIME", "greeting")})

    def test_import_makes_the_stored_records_from_exported_redis_keys(self):
        self.start(1)
        lines = pathlib.Path(self.cluster.path("lines"))
        for database, bucket in ((PLAIN, "redis"), (ATOMIC, "redis-atomic")):
            client = self.client(database)
            client.set("", "the empty key")
            client.set("k" * 195, "a\tb\\n")
            client.sadd("{a}set", "a", "b", "")
            client.hset("{a}hash", mapping={"": "x", "field": ""})
            client.zadd("{a}zset", {"low": float("-inf"), "third": 1 / 3, "zero": 0})
            client.xadd("stream", {"field": "a\tb"})
            client.xgroup_create("stream", "group", 0)
            client.xreadgroup("group", "ann", {"stream": ">"})
            client.rpush("list", "b", "d")
            client.lpush("list", "a")
            client.linsert("list", "before", "d", "c")
            self.tool("put", "--bucket", bucket, "native", "record")
            stored = self.tool("export", "--raw", "--json", "--bucket", bucket).splitlines()
            for form in ("tsv", "jsonl"):
                copy = f"{bucket}-{form}"
                self.admin("bucket", "create", copy, "--kind", "linearizable")
                lines.write_text(self.tool("export", "--bucket", bucket, "--format", form))
                self.tool("compare", "--bucket", bucket, str(lines))
                self.tool("import", "--bucket", copy, str(lines))
                self.assertCountEqual(
                    self.tool("export", "--raw", "--json", "--bucket", copy).splitlines(), stored)

        for bad in ("z\tm\tnan\tredis:zset:0", "l\t0\tv\tredis:list:0:", "k\t\tv\tredis:stream:0"):
            lines.write_text(bad + "\n")
            code, _, errors = run([COTERIE, "import", "--dry-run", str(lines)])
            self.assertEqual(code, 2, errors)
            self.assertIn("line 1", errors)

    def test_only_a_bucket_for_redis_takes_redis_keys_above_the_limit_of_a_value(self):
        self.start(1, settings=SETTINGS + f"[limits]\nvalue_bytes = {1 << 20}\n")
        client, lines = self.client(), pathlib.Path(self.cluster.path("lines"))
        large = "v" * ((1 << 20) + 1)
        client.hset("hash", "field", large)
        exported = self.tool("export", "--bucket=redis") + f"text\t\t{large}\tredis:string\n"
        lines.write_text(exported)
        self.admin("bucket", "create", "copy", "--kind", "linearizable")
        code, _, errors = run([COTERIE, "import", "-b", "copy", str(lines), *self.cluster.seeds()])
        self.assertNotEqual(code, 0)
        self.assertRegex(errors, "limits.value_bytes.*bucket set copy --redis-layout")
        self.assertFalse(large in self.tool("export", "--bucket=copy"))

        self.admin("bucket", "set", "copy", "--redis-layout", "tags")
        wait_until(lambda: run([COTERIE, "import", "-b", "copy", str(lines),
                                *self.cluster.seeds()])[0] == 0, "the import")
        self.admin("backup", self.cluster.path("backup"))
        self.admin("restore", self.cluster.path("backup"), "--replace", "--bucket=copy")
        self.admin("bucket", "set", "copy", "--redis-database", "3")
        wait_until(lambda: client.config_get("databases") == {"databases": "4"}, "the database")
        copy = self.client(3)
        self.assertTrue(copy.get("text") == copy.hget("hash", "field") == large)

    def test_an_imported_collection_keeps_its_elements_for_as_long_as_its_key_lives(self):
        self.start(1)
        client, lines = self.client(ATOMIC), pathlib.Path(self.cluster.path("lines.jsonl"))

        def records():
            return self.tool("export", "--raw", "--json", "--bucket=redis-atomic").splitlines()

        client.hset("hash", "field", "value")
        client.expire("hash", 9000)
        lines.write_text(self.tool("export", "--json", "--bucket=redis-atomic"))
        client.flushdb()
        self.tool("import", "--bucket=redis-atomic", str(lines))
        self.assertGreater(client.ttl("hash"), 8000)
        self.assertTrue(client.persist("hash"))
        self.assertEqual([json.loads(line).get("expires_ms") for line in records()], [None] * 2)
        self.assertEqual(client.hgetall("hash"), {"field": "value"})
        client.pexpire("hash", 1)
        wait_until(lambda: client.set("other", 1) and len(records()) == 1, "the field's end")

    def test_a_collection_is_not_imported_under_the_id_of_another(self):
        self.start(1)
        client, lines = self.client(ATOMIC), pathlib.Path(self.cluster.path("lines"))

        def refusal(*keys_and_ids):
            lines.write_text("".join(f"{key}\tfield\tnew\tredis-atomic:hash:{number}\n"
                                     for key, number in keys_and_ids))
            code, _, errors = run([COTERIE, "import", "--bucket=redis-atomic", str(lines),
                                   *self.cluster.seeds()])
            self.assertIn(code, (0, 2), errors)
            return errors if code else ""

        client.hset("mine", "field", "value")
        self.assertIn("would get mixed", refusal(("theirs", 0)))
        self.assertIn("line 2: an earlier key", refusal(("one", 1), ("two", 1)))
        # An import may be repeated.
        self.assertEqual([refusal(("one", 1)), refusal(("one", 1))], ["", ""])
        self.assertEqual([client.hget(key, "field") for key in ("mine", "one", "two")],
                         ["value", "new", None])

    def test_an_import_leaves_no_collection_half_old_and_half_new(self):
        self.start(1)
        client, lines = self.client(ATOMIC), pathlib.Path(self.cluster.path("lines.jsonl"))
        client.zadd("scores", {"a": 1, "b": 2})
        exported = self.tool("export", "--json", "--bucket=redis-atomic")
        lines.write_text(exported)
        client.zadd("scores", {"a": 5})
        code, _, errors = run([COTERIE, "import", "--bucket=redis-atomic", str(lines),
                               *self.cluster.seeds()])
        self.assertEqual(code, 2, errors)
        self.assertEqual(client.zrange("scores", 0, -1), ["b", "a"])

        client.flushdb()
        lines.write_text(exported.replace('{"key"', '{"expires_ms":1,"key"'))
        self.tool("import", "--bucket=redis-atomic", str(lines))
        self.assertEqual(self.tool("export", "--raw", "--bucket=redis-atomic"), "")


if __name__ == "__main__":
    unittest.main()
