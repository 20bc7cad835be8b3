"""Sends the same generated commands to Coterie and to another server, and compares the answers.

That server is Debian's redis-server 7.0, and a current Redis and Valkey if
tests/process/current_servers.py finds them.
COTERIE_SEED chooses other commands, and COTERIE_ROUNDS multiplies their number.
"""

import itertools
import json
import os
import socket
import subprocess
import sys
import unittest

from generated_commands import (FORMS_OF_SEVERAL_KEYS, KEYS, MIXED_KEYS, SORT_BY_PATTERNS,
                                Generator)
from merging_commands import MERGING_FORMS, MERGING_KEYS, MergingGenerator, OneKeyGenerator
from other_servers import CurrentRedis, Redis70, Valkey, is_same_number, with_our_texts
from sample_scripts import FUNCTION_COMMANDS, LIBRARIES, SCRIPTS

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../process"))
from cluster import PATIENCE, wait_until  # noqa: E402
from ports import free_ports  # noqa: E402
from redis_cluster import ATOMIC, MERGING, PLAIN, answers_ping, with_merging  # noqa: E402

SEED = int(os.environ.get("COTERIE_SEED", "1"))
ROUNDS = int(os.environ.get("COTERIE_ROUNDS", "1"))
READ_ALL = {"string": "GET", "none": "GET", "hash": "HGETALL", "set": "SMEMBERS",
            "list": "LRANGE 0 -1", "zset": "ZRANGE 0 -1 WITHSCORES",
            "stream": "XRANGE - +"}
# For answers without an order: how many neighbouring items belong together.
UNORDERED = {"HGETALL": 2, "HKEYS": 1, "HVALS": 1, "SMEMBERS": 1, "SUNION": 1, "SINTER": 1,
             "SDIFF": 1, "HSCAN": 2, "SSCAN": 1, "ZSCAN": 2}
WITH_SUBCOMMANDS = {"OBJECT", "MEMORY", "XGROUP", "XINFO"}
# For answers that depend on the clock: their units in a second.
TIMED = {"TTL": 1, "EXPIRETIME": 1, "PTTL": 1000, "PEXPIRETIME": 1000,
         "HTTL": 1, "HEXPIRETIME": 1, "HPTTL": 1000, "HPEXPIRETIME": 1000}
# Runs the commands in ARGV[1], and declares none of their keys.
RUN_ALL = """local answers = {}
for at, words in ipairs(cjson.decode(ARGV[1])) do answers[at] = redis.pcall(unpack(words)) end
return answers"""


class Client:
    """Returns an answer as (type, contents). Client libraries hide the types."""

    def __init__(self, port):
        with socket.create_connection(("127.0.0.1", port), timeout=PATIENCE) as connection:
            self.file = connection.makefile("rwb")

    def __call__(self, *words):
        return self.pipeline([words])[0]

    def pipeline(self, commands):
        for words in commands:
            text = f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)
            self.file.write(text.encode("latin-1"))
        self.file.flush()
        return [self.read() for _ in commands]

    def transaction(self, commands):
        return self.pipeline([["MULTI"], *commands, ["EXEC"]])[-1][1]

    def script(self, commands):
        return self("EVAL", RUN_ALL, "0", json.dumps(commands, ensure_ascii=False))[1]

    def read(self):
        line = self.file.readline().decode("latin-1")
        kind, rest = line[0], line[1:-2]
        if kind not in "$=*~%>":
            return kind, rest
        if rest == "-1":
            return kind, None
        if kind in "$=":
            return kind, self.file.read(int(rest) + 2)[:-2].decode("latin-1")
        return kind, [self.read() for _ in range(int(rest) * (2 if kind == "%" else 1))]


def mapped(answer, change):
    kind, contents = answer
    if isinstance(contents, list):
        return kind, [mapped(item, change) for item in contents]
    return kind, contents if contents is None or kind == "-" else change(contents)


def texts(answer):
    found = []
    mapped(answer, found.append)
    return found


def groups(items, size):
    return list(zip(*[iter(items)] * size))


def without_times(answer, words):
    """Blanks the integers of XINFO and XPENDING that are times or describe the memory of Redis."""
    kind, items = answer
    if not isinstance(items, list):
        return kind, "time" if kind == ":" and len(items) == len("1700000000000") else items
    items = [without_times(item, words) for item in items]
    for at, (_, name) in enumerate(items[:-1]):
        if name in ("idle", "radix-tree-keys", "radix-tree-nodes"):
            items[at + 1] = (":", "any")
    if words[0] == "XPENDING" and [each[0] for each in items] == list("$$::"):
        items[2] = (":", int(items[2][1]) > 900_000)
    return kind, items


def ask(client, words):
    """Returns the comparable answer. A scan runs to its end."""
    answer = client(*words)
    if answer[0] != "-" and words[0].endswith("SCAN"):
        (_, cursor), answer = answer[1]
        while cursor != "0":
            (_, cursor), (_, more) = client(*words[:2], cursor, *words[3:])[1]
            answer[1].extend(more)
    return comparable(answer, words)


def comparable(answer, words):
    """Returns the answer, without what docs/reference/redis.md allows to differ."""
    name = words[0]
    if answer[0] == "-":
        return answer
    if name.startswith(("Z", "BZ")):
        answer = mapped(answer, lambda text: "0" if text == "-0" else text)
    if name in ("XINFO", "XPENDING"):
        return without_times(answer, words)
    if name.startswith(("GEOSEARCH", "GEORADIUS")) and answer[0] == "*":
        is_sorted = {"ASC", "DESC", "COUNT", "count"} & set(words)
        return answer if is_sorted else (answer[0], sorted(answer[1]))
    if name in UNORDERED:
        has_only_names = name.endswith("SCAN") and {"NOVALUES", "NOSCORES"} & set(words[3:])
        return answer[0], sorted(groups(answer[1], 1 if has_only_names else UNORDERED[name]))
    return mapped(answer, bool) if name in ("OBJECT", "MEMORY") else answer


def is_same_time(ours, theirs, units):
    if ours.isdigit() and theirs.isdigit():
        return abs(int(ours) - int(theirs)) < PATIENCE * units
    return False


def can_be_grouped(form):
    """Returns False if the command can only be compared alone."""
    name = form.split()[0]
    return name not in TIMED and not any(part in name for part in ("RAND", "SPOP", "SCAN", "PF"))


class Comparison(unittest.TestCase):
    server = Redis70()

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(with_merging())
        cls.cluster.start()
        cls.port, = free_ports(1)
        server = cls.enterClassContext(subprocess.Popen(
            [cls.server.program, "--bind", "127.0.0.1", "--port", str(cls.port), "--save", "",
             "--hz", "500", "--zset-max-listpack-entries", "0"],
            cwd=cls.cluster.directory, stdout=subprocess.DEVNULL,
            env={**os.environ, "LC_ALL": "C"}))
        cls.addClassCleanup(server.kill)
        wait_until(lambda: answers_ping(cls.port), "redis-server ready")

    def setUp(self):
        self.ours, self.theirs = Client(self.cluster.redis_ports[0]), Client(self.port)
        self.addCleanup(self.ours.file.close)
        self.addCleanup(self.theirs.file.close)

    def same(self, words, ours, theirs):
        if ours != theirs:
            self.fail(f"seed {SEED}: {words[:20]}\nCoterie: {ours!s:.600}\nRedis: {theirs!s:.600}")

    def same_answer(self, words, ours, theirs, where=()):
        self.same([*words[:17], *where], *self.server.aligned(words, ours, theirs))

    def beginning_with(self, prefix):
        return [form for form in self.server.forms if form.startswith(prefix)]

    def is_counter(self, key):
        return self.theirs("GETRANGE", key, "0", "3")[1] == "HYLL"

    def read_all(self, key):
        """Returns the command that reads all of the key."""
        if self.is_counter(key):
            return ["PFCOUNT", key]
        name, *rest = READ_ALL[self.theirs("TYPE", key)[1]].split()
        return [name, key, *rest]

    def compare(self, words):
        name = words[0]
        if not name.startswith(("PF", "DEL", "PEXPIRETIME")) and any(
                self.is_counter(word) for word in set(words) & {*KEYS, *MIXED_KEYS}):
            return None  # equal counters may have different bytes
        if len(words) > 1 and ("RAND" in name or name == "SPOP"):
            return self.compare_random(words)
        if len(words) > 1 and (name == "ZLEXCOUNT" or any("BYLEX" in word for word in words)):
            if len(set(texts(self.theirs("ZRANGE", words[1], "0", "-1", "WITHSCORES"))[1::2])) > 1:
                return None  # a range of names is not defined if scores differ
        if self.server.skips(words) or self.server.skips(words, ours := ask(self.ours, words)):
            return None
        if ours[0] != "-":
            self.theirs.pipeline(self.server.preparations(words))
        theirs = ask(self.theirs, words)
        if name in TIMED:
            theirs = with_our_texts(ours, theirs, lambda *both: is_same_time(*both, TIMED[name]))
        return self.same_answer(words, ours, theirs)

    def compare_random(self, words):
        """The answers must have one shape, and ours must be a possible choice."""
        name, key, *rest = words
        self.theirs("COPY", key, "scratch")
        ours, theirs = ask(self.ours, words), self.theirs(name, "scratch", *rest)
        self.theirs("DEL", "scratch")
        self.same(words, mapped(ours, type), mapped(theirs, type))
        width = max(len(rest), 1)
        chosen = groups(texts(ours), width)
        if not chosen or ours[0] == "_":
            return
        stored = texts(self.theirs(*self.read_all(key)))
        if name == "ZRANDMEMBER":
            scores = {name: score for name, score, *_ in chosen} if width == 2 else {}
            stored = [text for name, score in groups(stored, 2) for text in (name, with_our_texts(
                scores.get(name), "0" if score == "-0" else score, is_same_number))]
        possible = {each[:width] for each in groups(stored, 1 if name[0] == "S" else 2)}
        self.same(words, set(chosen) - possible, set())
        if rest and int(rest[0]) > 0:
            self.same(words, len(set(chosen)), len(chosen))
        if name == "SPOP":
            self.theirs("SREM", key, *texts(ours))

    def renew(self, generator, key):
        """Compares what earlier commands have left in the key, and fills it again."""
        for words in (self.read_all(key), ["PEXPIRETIME", key], *generator.refill(key)):
            self.compare(words)

    def generator(self, seed, size, kind=Generator, **choices):
        generator = kind(seed, size, **{"forms": self.server.forms, **choices})
        generator.replacements = self.server.replacements
        return generator

    def generated(self, version, database, count, size, kind=Generator, **choices):
        """Yields a generator `count` times, and meanwhile compares and refills its keys."""
        for client in (self.ours, self.theirs):
            self.assertNotEqual(client("HELLO", str(version))[0], "-")
            self.assertEqual(client("SELECT", str(database)), ("+", "OK"))
        generator = self.generator(SEED * 10 + version, size, kind, **choices)
        keys = generator.keys
        for key in keys:
            self.renew(generator, key)
        for number in range(count * ROUNDS):
            yield generator
            if number % 10 == 0:
                self.renew(generator, keys[number // 10 % len(keys)])
        for key in keys:
            self.compare(self.read_all(key))

    def run_commands(self, version, database, count, size, wrong_share, **choices):
        for generator in self.generated(version, database, count, size, **choices):
            self.compare(generator.command(wrong_share))

    def run_groups(self, send, version, count, size, forms=None):
        """Compares groups of commands on keys with mixed tags. `send` is a method of Client."""
        forms = list(filter(can_be_grouped, forms or self.server.forms))
        # The counters are left out, because equal counters may have different bytes.
        keys = [key.replace("counter", "string") for key in MIXED_KEYS]
        self.compare_groups(send, self.generated(version, PLAIN, count, size, forms=forms,
                                                 keys=keys))

    def compare_groups(self, send, generators):
        for generator in generators:
            group = [each for words in generator.group()
                     if self.server.can_group(words, is_script=send is Client.script)
                     for each in (*self.server.preparations(words), words)]
            if not group:
                continue
            answers = [send(client, group) for client in (self.ours, self.theirs)]
            self.same(group, *map(len, answers))
            for words, *both in zip(group, *answers):
                self.same_answer(words, *(comparable(each, words) for each in both), ["in", group])
            key = generator.random.choice(generator.keys)
            self.compare(self.read_all(key))

    def test_resp2_in_an_atomic_database(self):
        self.run_commands(version=2, database=ATOMIC, count=2500, size=6, wrong_share=0.3)

    def test_resp3_with_mixed_tags(self):
        self.run_commands(3, PLAIN, count=2500, size=6, wrong_share=0.3, keys=MIXED_KEYS)

    def test_commands_on_several_tags(self):
        self.run_commands(2, PLAIN, count=600, size=6, wrong_share=0.1, keys=MIXED_KEYS,
                          forms=FORMS_OF_SEVERAL_KEYS)

    def test_collections_of_many_pages(self):
        self.run_commands(version=2, database=PLAIN, count=300, size=1500, wrong_share=0)

    def test_collections_of_many_pages_move_between_tags(self):
        self.run_commands(2, PLAIN, count=100, size=1500, wrong_share=0, keys=MIXED_KEYS,
                          forms=FORMS_OF_SEVERAL_KEYS)

    def test_pipelines(self):
        self.run_groups(Client.pipeline, version=2, count=100, size=6)

    def test_transactions(self):
        self.run_groups(Client.transaction, version=3, count=150, size=6)

    def test_transactions_on_collections_of_many_pages(self):
        self.run_groups(Client.transaction, 3, count=20, size=600, forms=FORMS_OF_SEVERAL_KEYS)

    def test_scripts_with_undeclared_keys(self):
        self.run_groups(Client.script, version=2, count=150, size=6)

    def test_commands_in_a_merging_database(self):
        for version, count, size, wrong_share in ((2, 1000, 6, 0.3), (3, 1000, 6, 0.1),
                                                  (2, 60, 1500, 0)):
            self.run_commands(version, MERGING, count, size, wrong_share, kind=MergingGenerator,
                              forms=MERGING_FORMS, keys=MERGING_KEYS)

    def test_pipelines_and_transactions_in_a_merging_database(self):
        forms = list(filter(can_be_grouped, MERGING_FORMS))
        for send, version, kind in ((Client.pipeline, 2, MergingGenerator),
                                    (Client.pipeline, 3, OneKeyGenerator),
                                    (Client.transaction, 2, OneKeyGenerator),
                                    (Client.transaction, 3, OneKeyGenerator)):
            self.compare_groups(send, self.generated(version, MERGING, 100, 6, kind, forms=forms,
                                                     keys=MERGING_KEYS))

    def test_a_script_follows_the_keys_that_it_reads(self):
        script = """local key, path = KEYS[1], {}
            while key do path[#path + 1] = key key = redis.call('GETDEL', key) end
            return path"""
        self.compare(["MSET", *(f"link{at + step}" for at in range(30) for step in (0, 1))])
        for _ in range(2):
            self.compare(["EVAL", script, "1", "link0"])

    def test_watch_on_mixed_tags(self):
        others = [Client(self.cluster.redis_ports[1]), Client(self.port)]
        for other in others:
            self.addCleanup(other.file.close)
        outcomes = set()
        for generator in self.generated(3, PLAIN, count=60, size=6, keys=MIXED_KEYS):
            self.compare(generator.expand("WATCH string list [hash] [key]"))
            change = generator.expand(generator.random.choice(
                ("APPEND string x", "RPUSH list member", "LMOVE list list LEFT LEFT", "LLEN list")))
            self.same(change, *(other(*change) for other in others))
            group = [generator.expand("RPUSH list member"), generator.expand("LLEN list")]
            ours, theirs = (client.transaction(group) for client in (self.ours, self.theirs))
            self.same([change, "before", group], ours, theirs)
            outcomes.add(type(ours))
        self.assertEqual(outcomes, {list, str})  # the answer, and the null of RESP3

    def test_sort_by_other_keys(self):
        for words in self.generator(SEED, 10).weights():
            self.compare(words)
        self.run_commands(2, PLAIN, count=150, size=10, wrong_share=0, keys=MIXED_KEYS,
                          forms=[SORT_BY_PATTERNS])

    def test_waiting_clients_are_woken_by_a_key_with_another_tag(self):
        ports = self.cluster.redis_ports[0], self.port
        for wait, wake in (("BLPOP w1 w2 w3 0", "RPUSH w3 a b"),
                           ("BLMPOP 0 2 w4 w5 RIGHT COUNT 2", "RENAME w3 w5"),
                           ("BLMOVE w6 w7 LEFT RIGHT 0", "RPUSH w6 c"),
                           ("BRPOPLPUSH w8 w9 0", "SORT w7 ALPHA STORE w8"),
                           ("BZPOPMIN z1 z2 0", "ZADD z2 1 a 2 b"),
                           ("XREAD BLOCK 0 STREAMS x1 x2 $ $", "XADD x2 1 a b")):
            answers = []
            for client, port in zip((self.ours, self.theirs), ports):
                waiter = Client(port)
                with waiter.file:
                    waiter.file.write(f"{wait}\r\n".encode())
                    waiter.file.flush()
                    wait_until(lambda: "blocked_clients:1" in client("INFO", "clients")[1], wait)
                    answers.append((client(*wake.split()), waiter.read()))
            self.same([wait, wake], *answers)
        for number in range(1, 10):
            self.compare(self.read_all(f"w{number}"))

    def test_streams(self):
        for version, database, keys in ((2, ATOMIC, KEYS), (3, PLAIN, MIXED_KEYS)):
            self.run_commands(version, database, count=2000, size=6, wrong_share=0.15, keys=keys,
                              forms=self.beginning_with("X"))

    def test_places(self):
        self.run_commands(3, PLAIN, count=1200, size=40, wrong_share=0.1, keys=MIXED_KEYS,
                          forms=self.beginning_with("GEO"))

    def test_counters_of_both_forms_are_merged_by_the_other_server(self):
        for size in (0, 1, 100, 1500, 3000, 60_000):
            for client in (self.ours, self.theirs):
                client("DEL", "{c}own")
                client("PFADD", "{c}own", *(f"element {number}" for number in range(size)))
            for source, target in ((self.ours, self.theirs), (self.theirs, self.ours)):
                target("SET", "{c}other", source("GET", "{c}own")[1])
            for words in (["PFCOUNT", "{c}own"], ["PFCOUNT", "{c}other"], ["STRLEN", "{c}own"],
                          ["PFCOUNT", "{c}own", "{c}other"], ["PFADD", "{c}other", "element 0"]):
                self.same([size, *words], self.ours(*words), self.theirs(*words))

    def test_dumps_are_restored_by_the_other_server(self):
        # Redis has compact forms for small collections, and for those of integers.
        self.addCleanup(self.theirs, "CONFIG", "SET", "zset-max-listpack-entries", "0")
        self.theirs("CONFIG", "SET", "zset-max-listpack-entries", "128")
        numbers = [str(sign * 2**power + step) for power in range(63) for sign in (1, -1)
                   for step in (-1, 0)]
        for size, (source, target) in itertools.product(
                (4, 600), ((self.ours, self.theirs), (self.theirs, self.ours))):
            generator = self.generator(SEED, size)
            for key in KEYS[::2]:
                for words in generator.refill(key):
                    source(*words)
            source("XDEL", "{t}stream0", "2")
            source("RPUSH", "{t}list0", *numbers, "long" * 5000)
            source("SADD", "{t}integers", *numbers[:size])
            for key in (*KEYS[::2], "{t}integers"):
                dump = source("DUMP", key)[1]
                self.assertEqual(target("RESTORE", key, "0", dump, "REPLACE"), ("+", "OK"), key)
                self.compare(self.read_all(key))
            self.compare(["XINFO", "STREAM", "{t}stream0", "FULL", "COUNT", "0"])
            for rest in (["0", dump], ["-1", dump, "REPLACE"], ["0", dump[:-1], "REPLACE"],
                         ["9", dump, "REPLACE", "ABSTTL"], ["0", dump, "FREQ", "256"]):
                self.compare(["RESTORE", key, *rest])
                self.compare(["EXISTS", key])

    def test_scripts(self):
        for version in "23":
            for client in (self.ours, self.theirs):
                client("HELLO", version)
            for script in SCRIPTS:
                if self.server.skips(["EVAL", script]):
                    continue
                ours, theirs = (client("EVAL", script, "0") for client in (self.ours, self.theirs))
                if ours[0] == theirs[0] == "-" and not script.startswith("#!"):
                    continue  # the texts of Lua's errors differ
                self.same_answer(["EVAL", script], ours, theirs)

    def test_functions(self):
        for version in "23":
            for words in (["HELLO", version], ["FUNCTION", "FLUSH"], ["DEL", "n"]):
                self.ours(*words)
                self.theirs(*words)
            for words in (*(["FUNCTION", "LOAD", code] for code in LIBRARIES),
                          *map(str.split, FUNCTION_COMMANDS)):
                self.same_answer(words, self.ours(*words), self.theirs(*words))
        for source, target in ((self.ours, self.theirs), (self.theirs, self.ours)):
            dump = source("FUNCTION", "DUMP")[1]
            self.assertIn("already exists", target("FUNCTION", "RESTORE", dump)[1])
            for policy in ("REPLACE", "FLUSH"):
                self.assertEqual(target("FUNCTION", "RESTORE", dump, policy), ("+", "OK"))
            for words in map(str.split, FUNCTION_COMMANDS[:4]):
                self.same(words, self.ours(*words), self.theirs(*words))

    def test_shard_channels(self):
        for client in (self.ours, self.theirs):
            client("HELLO", "3")
        for line in ("SUNSUBSCRIBE", "SUBSCRIBE a", "SSUBSCRIBE a", "SSUBSCRIBE b", "PSUBSCRIBE c",
                     "SPUBLISH c 1", "PUBLISH b 1", "PUBSUB SHARDCHANNELS b*", "PUBSUB CHANNELS",
                     "PUBSUB SHARDNUMSUB a c", "PUBSUB NUMSUB b", "UNSUBSCRIBE", "SUNSUBSCRIBE a",
                     "SUNSUBSCRIBE", "SPUBLISH a", "PUBSUB SHARDCHANNELS"):
            self.same([line], self.ours(*line.split()), self.theirs(*line.split()))

    def test_events_on_keys(self):
        listeners = Client(self.cluster.redis_ports[1]), Client(self.port)
        for client, listener in zip((self.ours, self.theirs), listeners):
            self.addCleanup(listener.file.close)
            self.addCleanup(client, "CONFIG", "SET", "notify-keyspace-events", "")
            client("SELECT", str(ATOMIC))
            client("FLUSHDB")
            client("CONFIG", "SET", "notify-keyspace-events", "EKtzhsl$g")
            listener("PSUBSCRIBE", "__key*")
        self.compare(["CONFIG", "GET", "notify-keyspace-events"])

        def events(client, listener):
            client("PUBLISH", "__key", "end")
            return list(iter(lambda: texts(listener.read())[2:], ["__key", "end"]))

        generator = self.generator(SEED, 4)
        for number in range(1000 * ROUNDS):
            refill = generator.refill(KEYS[number // 8 % len(KEYS)]) if number % 8 == 0 else []
            for words in (*refill, generator.command(0.05)):
                self.compare(words)
                ours, theirs = map(events, (self.ours, self.theirs), listeners)
                if self.server.has_other_events(words, ours):
                    continue
                # compare_random() sends further commands to Redis. And Redis has no event if
                # BITFIELD extends a string, but then fails to set the field.
                if "RAND" not in words[0] and not {"SPOP", "FAIL"} & set(words):
                    self.same(words, ours, theirs)

    def test_ranges_of_names_in_small_sets_with_several_scores(self):
        self.addCleanup(self.theirs, "CONFIG", "SET", "zset-max-listpack-entries", "0")
        self.theirs("CONFIG", "SET", "zset-max-listpack-entries", "128")
        generator = self.generator(SEED, 5)
        for _ in range(200):
            form = "ZRANGEBYLEX|ZREVRANGEBYLEX|ZLEXCOUNT|ZREMRANGEBYLEX {t}zset0 edge edge"
            for words in (*generator.refill("{t}zset0"), generator.expand(form)):
                self.same(words, self.ours(*words), self.theirs(*words))

    def test_arity_and_keys_in_the_table(self):
        for name in sorted({form.split()[0] for form in self.server.forms} - WITH_SUBCOMMANDS):
            ours, theirs = (client("COMMAND", "INFO", name)[1][0][1]
                            for client in (self.ours, self.theirs))
            if name in ("ZRANK", "ZREVRANK") and isinstance(self.server, Redis70):
                theirs[1] = (":", "-3")  # with WITHSCORE
            self.same([name], ours[:2] + ours[3:6], theirs[:2] + theirs[3:6])
            self.same([name], set(texts(ours[2])),
                      self.server.flags_of(name, set(texts(theirs[2])) - {"denyoom"}))


class NewerComparison(Comparison):
    """The base of the comparisons with servers that let fields expire."""

    server = None

    @classmethod
    def setUpClass(cls):
        if not cls.server.program:
            raise unittest.SkipTest("this server is not installed; conda-forge has it")
        super().setUpClass()

    def test_hashes_whose_fields_expire(self):
        for version, database, size, count in ((2, ATOMIC, 3, 1500), (3, PLAIN, 300, 300)):
            forms = self.beginning_with(("H", "RENAME", "COPY", "PERSIST", "PTTL", "PEXPIREAT"))
            for generator in self.generated(version, database, count, size, forms=forms,
                                            keys=MIXED_KEYS):
                self.compare(generator.command(0.1))
                self.compare(generator.expand("HPEXPIRETIME hash FIELDS 3 member member member"))

    def test_scores_have_the_same_digits(self):
        scores = [f"{digits}e{exponent}" for digits in ("1", "-2.5", "1.234567", "9.87654321012345")
                  for exponent in (*range(-9, 27), -300, 300)]
        self.compare(["ZADD", "scores", *(word for score in scores for word in (score, score))])
        self.compare(["ZRANGE", "scores", "0", "-1", "WITHSCORES"])


class WithCurrentRedis(NewerComparison):
    server = CurrentRedis()


class WithValkey(NewerComparison):
    server = Valkey()


del NewerComparison

if __name__ == "__main__":
    unittest.main()
