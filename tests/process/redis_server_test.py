"""Scripts, channels, and the commands on a whole database or cluster, through redis-py."""

import binascii
import collections
import itertools
import signal
import time
import unittest

import redis

from cluster import COTERIE, PATIENCE, SLOWNESS, run, wait_until
from redis_cluster import ATOMIC, EVENTUAL, PLAIN, SETTINGS, RedisCluster

BROADCAST_SECONDS = 2  # redis_broadcast_patience in base/limits/redis_limits.h


def library(body):
    return f"#!lua name=test\nredis.register_function('f', function(keys) {body} end)"


class Served(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        settings = SETTINGS + "route_to_owners = true\n"
        cls.cluster = cls.enterClassContext(RedisCluster(shards=2, settings=settings))
        cls.cluster.start()
        for port in cls.cluster.redis_ports:
            with redis.Redis("127.0.0.1", port) as client:
                wait_until(lambda: len(client.execute_command("CLUSTER NODES")) == 3, "all nodes")

    def client(self, node=0, db=PLAIN):
        client = redis.Redis("127.0.0.1", self.cluster.redis_ports[node], db,
                             decode_responses=True, socket_timeout=PATIENCE)
        self.addCleanup(client.connection_pool.disconnect)
        return client

    def listener(self, node, name):
        listener = self.client(node).pubsub()
        (listener.psubscribe if "*" in name else listener.subscribe)(name)
        self.assertEqual(self.heard(listener), 1)
        self.addCleanup(listener.close)
        return listener

    def heard(self, listener):
        return listener.get_message(timeout=PATIENCE)["data"]

    def pages(self, db, **options):
        """Asks another node for each page."""
        cursor = 0
        for client in itertools.cycle([self.client(node, db) for node in range(3)]):
            cursor, keys = client.scan(cursor, **options)
            self.assertLess(cursor, 2 ** 53)
            yield keys
            if cursor == 0:
                return


class Healthy(Served):
    def setUp(self):
        self.client().flushall()

    def test_every_node_knows_a_loaded_script(self):
        name = self.client().script_load("return redis.call('incr', KEYS[1])")
        self.assertEqual([self.client(i // 2).evalsha(name, 1, "n") for i in range(6)],
                         [1, 2, 3, 4, 5, 6])
        self.assertEqual(self.client().pipeline().evalsha(name, 1, "n").get("n").execute(),
                         [7, "7"])
        self.assertRaisesRegex(redis.ResponseError, "read-only",
                               self.client().evalsha_ro, name, 1, "n")
        self.client(1).script_flush()
        self.assertRaises(redis.exceptions.NoScriptError, self.client().evalsha, name, 1, "n")

    def test_the_oldest_scripts_are_forgotten(self):
        client = self.client()
        names = [client.script_load(f"return {i}".ljust(256 << 10)) for i in range(33)]
        self.assertEqual(client.script_exists(*names), [False] + [True] * 32)

    def test_a_lock_has_one_holder(self):
        first, second = (self.client(node).lock("lock", timeout=600) for node in (0, 1))
        with first:
            self.assertTrue(first.extend(600))
            self.assertFalse(second.acquire(blocking=False))
        self.assertTrue(second.acquire(blocking=False))

    def test_an_endless_script_changes_nothing(self):
        pipeline = self.client(db=ATOMIC).pipeline(transaction=False).set("a", "before")
        pipeline.eval("redis.call('set', 'a', 'within') while true do end", 0).get("a")
        _, error, value = pipeline.execute(raise_on_error=False)
        self.assertIn("too long", str(error))
        self.assertEqual(value, "before")

    def test_all_keys_are_listed_counted_and_erased(self):
        names = sorted([f"key{i}" for i in range(150)] + ["{small}a", "{small}b"]
                       + [f"{{large}}{i}" for i in range(300)])
        written = names + ["gone"]
        step = len(written) if SLOWNESS == 1 else 10  # sanitizers are slow
        for db in (PLAIN, ATOMIC, EVENTUAL):
            client = self.client(db=db)
            for at in range(0, len(written), step):
                client.mset(dict.fromkeys(written[at:at + step], "x" * 200))
            client.delete("gone")
        for db in (PLAIN, ATOMIC, EVENTUAL):
            with self.subTest(db=db):
                client = self.client(1, db)
                pages = list(self.pages(db, count=5))
                self.assertEqual(sorted(set(sum(pages, []))), names)
                self.assertLess(max(map(len, pages)), 30)
                self.assertEqual(sorted(client.keys()), names)
                self.assertEqual(sorted(client.keys("*}[0a]")), ["{large}0", "{small}a"])
                self.assertEqual(client.dbsize(), len(names))
                self.assertIn(client.randomkey(), names)
                client.flushdb()
                self.assertEqual((client.dbsize(), client.randomkey()), (0, None))

    def test_scan_returns_the_keys_that_stay(self):
        client = self.client()
        names = {f"{tag}stays{i}" for i in range(60) for tag in ("", "{t}")}
        client.mset(dict.fromkeys(names, 1))
        client.rpush("stays as a list", 1)
        seen = set()
        for i, page in enumerate(self.pages(PLAIN, match="*stays*", _type="string")):
            seen.update(page)
            client.delete("none", *page)
            client.mset({f"new{i}": 1, f"{{t}}new{i}": 1})
        self.assertEqual(seen, names)

    def test_randomkey_finds_the_last_keys_among_many_deleted_ones(self):
        for db in (PLAIN, EVENTUAL):
            client = self.client(db=db)
            gone = [f"gone{i}" for i in range(300)]
            client.mset({"a": 1, "b": 1})
            for first in range(0, len(gone), 20):  # more at once overload a node under TSan
                client.mset(dict.fromkeys(gone[first:first + 20], 1))
                client.delete(*gone[first:first + 20])
            drawn = set()
            wait_until(lambda: drawn.add(client.randomkey()) or len(drawn) > 1, "another key")
            self.assertEqual(drawn, {"a", "b"})
            client.delete("a", "b")
            self.assertIsNone(client.randomkey())

    def test_keys_is_bounded(self):
        client = self.client(db=ATOMIC)
        for i in range(90):
            client.set(str(i).ljust(100_000), 1)
        self.assertEqual(len(client.keys()), 90)
        self.assertRaisesRegex(redis.ResponseError, "use SCAN", client.eval,
                               "return redis.call('keys', '*')", 0)
        self.assertLess(len(client.scan(count=1000)[1]), 20)
        self.assertEqual(len(set(client.scan_iter(count=1000))), 90)

    def test_export_reads_small_and_large_registers(self):
        self.client().mset({f"{{large}}{i}": "x" * 100 for i in range(1200)})
        self.client().mset({"a": 1, "b": 2})
        _, out, errors = run([COTERIE, "export", "--json", "--bucket", "redis",
                              *self.cluster.seeds()])
        self.assertEqual(len(set(out.splitlines())), 1202, errors)

    def test_messages_reach_all_shards_of_all_nodes_in_order(self):
        listeners = [self.listener(i // 2, "news") for i in range(6)] + [self.listener(1, "n*")]
        client = self.client()
        self.assertEqual(client.pubsub_channels("n*"), ["news"])
        self.assertEqual(client.pubsub_numsub("news", "no"), [("news", 6), ("no", 0)])
        self.assertEqual(client.pubsub_numpat(), 1)
        self.assertEqual([client.publish("news", i) for i in range(20)], [7] * 20)
        client.eval("redis.call('publish', 'news', 20)", 0)
        client.pipeline().set("a", 1).publish("news", 21).execute()
        for listener in listeners:
            self.assertEqual([int(self.heard(listener)) for _ in range(22)], list(range(22)))
        listeners[0].unsubscribe()
        listeners[-1].punsubscribe("n*")
        listeners[3].close()
        wait_until(lambda: client.publish("news", "") == 4, "three subscriptions to end")

    def test_channels_are_bounded(self):
        client = self.client()
        self.assertRaisesRegex(redis.ResponseError, "too large",
                               client.publish, "c", "x" * (4 << 20))
        self.assertRaisesRegex(redis.ResponseError, "too many subscriptions",
                               client.execute_command, "PSUBSCRIBE", *range(10_000))
        listener = self.listener(1, "c")
        began = time.monotonic()
        receivers = client.publish("c", "x" * ((4 << 20) - 1))
        # PUBLISH counts only the nodes that answer in time, which a sanitizer may prevent.
        is_late = SLOWNESS > 1 and time.monotonic() - began >= BROADCAST_SECONDS
        self.assertIn(receivers, (0, 1) if is_late else (1,))
        self.assertEqual(len(self.heard(listener)), (4 << 20) - 1)

    def test_shard_channels_work_at_every_node(self):
        listener = self.client(1).connection_pool.get_connection("SSUBSCRIBE")
        listener.send_command("SSUBSCRIBE", "news")
        self.assertEqual(listener.read_response(), ["ssubscribe", "news", 1])
        client = self.client()
        self.assertEqual(client.publish("news", "plain"), 0)
        self.assertEqual(client.execute_command("SPUBLISH", "news", 1), 1)
        client.eval("redis.call('spublish', 'news', 2)", 0)
        client.pipeline().execute_command("SPUBLISH", "news", 3).execute()
        self.assertEqual([listener.read_response() for _ in "123"],
                         [["smessage", "news", number] for number in "123"])

    def test_nobody_publishes_on_the_channels_of_sentinel(self):
        listener, client = self.listener(1, "*"), self.client()
        for channel in ("+switch-master", "-sdown", "+slave-reconf-done", "__sentinel__:hello"):
            for verb in ("PUBLISH", "SPUBLISH"):
                for send in (lambda *words: client.execute_command(*words),
                             lambda *words: client.eval("redis.call(unpack(ARGV))", 0, *words),
                             lambda *words: client.pipeline().execute_command(*words).execute()):
                    self.assertRaisesRegex(redis.ResponseError, "Sentinel", send, verb, channel, 1)
        client.publish("+4930123", "a phone number")
        self.assertEqual(self.heard(listener), "a phone number")

    def test_a_transaction_keeps_the_order_of_its_commands(self):
        for client in (self.client(), self.client(db=ATOMIC)):
            client.set("older", 1)
            self.assertEqual(client.pipeline().flushall().set("old", 1).get("older").execute(),
                             [True, True, None])
            with self.assertRaisesRegex(redis.ResponseError, "before MULTI"):
                client.pipeline().set("a", 1).flushall().set("seed", 1).execute()
            self.assertEqual(client.keys(), ["old"])
            text = "redis.call('set','b',1) redis.call('del','old') return redis.call('keys','*')"
            sha = client.script_load(text)
            client.script_flush()
            *_, keys = client.pipeline().script_load(text).set("a", 1).evalsha(sha, 0).execute()
            self.assertEqual(sorted(keys), ["a", "b"])
            client.pipeline().set("c", 1).flushall().publish("news", "flushed").execute()
            self.assertEqual(client.keys(), [])

    def test_a_transaction_announces_its_writes_by_its_own_setting(self):
        client, listener = self.client(), self.listener(1, "__keyevent@0__:*")
        self.addCleanup(client.config_set, "notify-keyspace-events", "")

        def events(pipeline, letters):
            return pipeline.config_set("notify-keyspace-events", letters)

        self.assertEqual(events(client.pipeline(), "E$").set("on", 1).execute(), [True, True])
        events(client.pipeline(), "").set("off", 1).execute()
        with client.pipeline() as loser:
            loser.watch("off")
            client.set("off", 2)
            loser.multi()
            self.assertRaises(redis.WatchError, events(loser, "E$").set("lost", 1).execute)
        self.assertEqual(client.config_get("notify*"), {"notify-keyspace-events": ""})
        events(client.pipeline().set("before", 1), "E$").execute()
        events(client.pipeline().set("first", 1), "Eh").hset("second", "f", 1).execute()
        self.assertEqual([self.heard(listener) for _ in range(3)], ["on", "first", "second"])

    def test_a_transaction_uses_the_scripts_and_functions_of_its_earlier_commands(self):
        client = self.client()
        self.addCleanup(client.function_flush)
        text = "return 7"
        sha = client.script_load(text)

        def results(*commands):
            pipeline = client.pipeline()
            for words in commands:
                pipeline.execute_command(*words)
            *replies, last = pipeline.set("last", 1).execute(raise_on_error=False)
            self.assertIs(last, True)
            return ["error" if isinstance(reply, Exception) else reply
                    for words, reply in zip(commands, replies) if words in (by_hash, call)]

        by_hash, flush, call = ("EVALSHA", sha, 0), ("SCRIPT", "FLUSH"), ("FCALL", "F", 0)
        self.assertEqual(results(by_hash, flush, by_hash, ("SCRIPT", "LOAD", text), by_hash, flush,
                                 by_hash, ("EVAL", text, 0), by_hash), [7, "error", 7, "error", 7])
        self.assertEqual(results(("FUNCTION", "FLUSH"), call,
                                 ("FUNCTION", "LOAD", library("return 1")), call,
                                 ("FUNCTION", "LOAD", library("return 2")), call,
                                 ("FUNCTION", "LOAD", "REPLACE", library("return 3")), call),
                         ["error", 1, 1, 3])
        other = "#!lua name=other\nredis.register_function('g', function() return 0 end)"
        self.assertEqual(results(("FUNCTION", "LOAD", other), call,
                                 ("FUNCTION", "DELETE", "test"), call), [3, "error"])
        self.assertEqual(client.fcall("g", 0), 0)

    def test_every_node_calls_the_latest_function(self):
        clients = [self.client(i // 2, (PLAIN, ATOMIC)[i % 2]) for i in range(6)]
        for number, loader in enumerate(clients):
            loader.function_load(library(f"return {number}"), replace=True)
            self.assertEqual([client.fcall("f", 1, "key") for client in clients], [number] * 6)
        clients[0].function_flush()
        self.assertRaisesRegex(redis.ResponseError, "not found", clients[3].fcall, "f", 0)

    def events(self, setting, pattern):
        """Returns a function that returns the next events as "event key"."""
        self.client(2).config_set("notify-keyspace-events", setting)
        self.addCleanup(self.client().config_set, "notify-keyspace-events", "")
        listener = self.listener(1, pattern)

        def take(count):
            messages = [listener.get_message(timeout=PATIENCE) for _ in range(count)]
            return [f"{each['channel'].split(':')[1]} {each['data']}" for each in messages]
        return take

    def test_only_changes_that_take_effect_give_events(self):
        take, client = self.events("Egls", "__keyevent@0__:*"), self.client()
        self.assertRaises(redis.ResponseError, client.eval,
                          "redis.call('sadd', KEYS[1], 1) while true do end", 1, "undone")
        self.client(db=ATOMIC).sadd("elsewhere", 1)
        client.set("string", 1)
        client.pipeline().rpush("list", 1).publish("__keyevent@0__:between", 2).execute()
        client.blpop("list")
        client.sadd("set", 1)
        client.spop("set")
        self.assertEqual(take(7), ["rpush list", "between 2", "lpop list", "del list", "sadd set",
                                   "spop set", "del set"])

    def test_keys_that_nobody_touches_expire_once(self):
        take, client = self.events("Ex", "__keyevent@*"), self.client()
        life_ms = round(2500 * SLOWNESS)
        client.set("flushed", 1, px=life_ms)
        client.flushdb()
        for key in ("deleted", "kept", "replaced", "{t}renamed", "prolonged"):
            client.pipeline().set(key, 1).pexpire(key, life_ms).execute()
        client.delete("deleted")
        self.client(1).persist("kept")
        self.client(2).set("replaced", 2)
        client.rename("{t}renamed", "{t}new")
        client.pexpire("prolonged", life_ms + 100)
        self.assertEqual(take(2), ["expired {t}new", "expired prolonged"])
        client.set("lock", 1, px=1)
        while not client.set("lock", 2, nx=True):
            pass
        client.set("last", 1, px=100)
        self.assertEqual(take(2), ["expired lock", "expired last"])

    def test_fields_that_nobody_touches_expire_once(self):
        take, client = self.events("Eghx", "__keyevent@0__:*"), self.client()
        start_ms = round(1000 * (time.time() + 2 * SLOWNESS))

        def put(key, field, after_ms=0):
            time_ms = start_ms + after_ms
            client.execute_command("HSETEX", key, "PXAT", time_ms, "FIELDS", 1, field, 1)

        put("flushed", "f")
        client.flushdb()
        for key in ("last", "some", "steps", "kept", "replaced", "deleted", "{t}old", "outlived"):
            put(key, "f")
        put("steps", "g", round(500 * SLOWNESS))
        put("end", "f", round(1000 * SLOWNESS))
        client.hset("some", "stays", 1)
        client.pexpireat("last", start_ms + 100)
        client.pexpireat("outlived", start_ms - 100)
        self.client(1).execute_command("HPERSIST", "kept", "FIELDS", 1, "f")
        self.client(2).set("replaced", 1)
        client.delete("deleted")
        client.rename("{t}old", "{t}new")
        heard = collections.defaultdict(list)
        while "del" not in heard["end"]:
            event, key = take(1)[0].split()
            if event in ("hexpired", "del", "expired"):
                heard[key].append(event)
        ended = ["hexpired", "del"]
        self.assertEqual(heard, {"last": ended, "some": ["hexpired"], "steps": ["hexpired", *ended],
                                 "deleted": ["del"], "{t}new": ended, "outlived": ["expired"],
                                 "end": ended})

    def test_a_command_that_finds_a_field_expired_does_not_repeat_its_event(self):
        take, client = self.events("Egh", "__keyevent@0__:*"), self.client()
        client.execute_command("HSETEX", "h", "PX", 50, "FIELDS", 1, "f", 1)
        while not client.hsetnx("h", "f", 2):
            pass
        client.execute_command("HSETEX", "end", "PX", 100, "FIELDS", 1, "f", 1)
        self.assertEqual(take(9), ["hset h", "hexpire h", "hexpired h", "del h", "hset h",
                                   "hset end", "hexpire end", "hexpired end", "del end"])

    def test_a_node_describes_itself(self):
        client = self.client()
        self.assertEqual(client.info()["process_id"], self.cluster.peers[0].process.pid)
        self.assertEqual(client.info("cluster"), {"cluster_enabled": 1})
        self.assertEqual(client.config_get("data*"), {"databases": "3"})
        self.assertEqual(client.wait(1, 0), 1)
        self.assertEqual(len(client.command()), client.command_count())
        self.assertEqual(client.command()["mset"]["step_count"], 2)
        self.assertEqual(client.command_getkeys("eval", "", 1, "a", "b"), ["a"])
        self.assertEqual(client.cluster("KEYSLOT", "{a}b"), binascii.crc_hqx(b"a", 0) % 16384)
        self.assertRaisesRegex(redis.ResponseError, "unknown subcommand", client.cluster, "MEET")


class Interruptions(Served):
    def test_scripts_functions_and_the_event_setting_survive_a_restart(self):
        client = self.client()
        flushed = client.script_load("return 0")
        client.script_flush()
        names = [client.script_load(f"return {i}".ljust(100_000)) for i in range(3)]
        client.function_load(library("return redis.call('incr', keys[1])"))
        client.config_set("notify-keyspace-events", "K$")
        client.flushall()
        self.assertEqual((client.dbsize(), client.keys()), (0, []))
        for peer in self.cluster.peers:
            peer.kill()
        self.cluster.start()
        self.assertEqual(self.client(1).script_exists(names[0], flushed), [True, False])
        pipeline = self.client(2, ATOMIC).pipeline(transaction=False).ping().get("a")
        for name in names:
            pipeline.evalsha(name, 0)
        self.assertEqual(pipeline.fcall("f", 1, "a").execute(), [True, None, 0, 1, 2, 1])
        self.assertEqual(self.client(1).pipeline().evalsha(names[1], 0).execute(), [1])
        self.assertRaises(redis.exceptions.NoScriptError, self.client().evalsha, flushed, 0)
        listener = self.listener(0, "__keyspace@0__:a")
        self.client().set("a", 1)
        self.assertEqual(self.heard(listener), "set")

    def test_thousands_of_messages_arrive_while_a_node_hangs(self):
        listener, client = self.listener(1, "news"), self.client()
        wait_until(lambda: client.pubsub_numsub("news") == [("news", 1)], "the subscriber")
        self.assertEqual(client.publish("news", 0), 1)
        self.cluster.peers[2].signal(signal.SIGSTOP)
        self.addCleanup(self.cluster.peers[2].signal, signal.SIGCONT)
        client.eval("for i = 1, 3000 do redis.call('publish', 'news', i) end", 0)
        self.assertEqual([int(self.heard(listener)) for _ in range(3001)], list(range(3001)))


class OneNodeDies(Served):
    def test_the_others_take_over_and_scans_miss_nothing(self):
        client, ports = self.client(), self.cluster.redis_ports

        def write_as_cluster_client(names, masters):
            with redis.RedisCluster("127.0.0.1", ports[0]) as spread:
                self.assertCountEqual([node.port for node in spread.get_primaries()], masters)
                for name in names:
                    self.assertEqual(spread.incr(name), 1)

        write_as_cluster_client(map(str, range(20)), ports)
        listener = self.listener(1, "news")
        expired = self.listener(1, "__keyevent@0__:expired")
        client.config_set("notify-keyspace-events", "Ex")
        writer = self.client(2)
        writer.set("brief", 1, px=round(1500 * SLOWNESS))
        writer.publish("news", "the event has arrived")
        self.cluster.peers[2].kill()
        self.assertEqual(client.publish("news", "still"), 1)
        self.assertEqual([self.heard(listener) for _ in "12"][1], "still")
        self.assertEqual(self.heard(expired), "brief")
        wait_until(lambda: len(client.execute_command("CLUSTER NODES")) == 2, "the death noticed")
        write_as_cluster_client(map(str, range(20, 40)), ports[:2])
        client.delete(*range(10))
        self.cluster.peers[2].start()
        self.cluster.wait_ready()
        self.assertCountEqual(map(int, self.client(2).keys()), range(10, 40))


if __name__ == "__main__":
    unittest.main()
