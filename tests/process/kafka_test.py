"""coterie import kafka:// and coterie changes --to kafka://, against the mock cluster of
librdkafka. kcat is at the other end."""

import ctypes
import json
import os
import shutil
import signal
import socketserver
import subprocess
import threading
import time
import unittest
from unittest import mock

import redis
import side_by_side
from cluster import ADMIN, PATIENCE, run, wait_until
from collecting import DONE, FAILED, UNAVAILABLE, USAGE, CollectingTest, buckets
from mock_kafka import (FETCH, LIST_OFFSETS, OFFSET_COMMIT, PRODUCE, CarefulPopen, MockKafka,
                        RefusingBroker, call)
from redis_cluster import RedisCluster

# Errors in Kafka's protocol.
SERVER_ERROR, UNKNOWN_TOPIC, MESSAGE_TOO_LARGE, OUT_OF_ORDER = -1, 3, 10, 45


@unittest.skipUnless(shutil.which("kcat"), "kcat is missing; `tests/setup full` installs it")
class Kafka(CollectingTest):
    @classmethod
    def setUpClass(cls):
        cls.enterClassContext(mock.patch("subprocess.Popen", CarefulPopen))
        cls.cluster = cls.enterClassContext(RedisCluster(
            peers=1, partitions=16, settings='databases = ["redis-lin"]\n',
            extra=buckets("in", "in-lin", "fields", "group", "copy", "copy-lin", "followed",
                          "redis-lin", "rows", "rows-lin", "quiet", "steady", "anew", "anew-lin",
                          "paused", "half", "hung")))
        cls.cluster.start()
        node = "--node=" + cls.cluster.peers[0].address("admin")
        for words in [("set", "redis-lin")] + [
                ("create", name)
                for name in ("out", "parts", "expiring", "outage", "shaky", "lost", "idle")]:
            wait_until(lambda: run([ADMIN, "bucket", *words, "--feed=1h", node])[0] == DONE, words)

    def setUp(self):
        self.kafka = self.enterContext(MockKafka())

    def kcat(self, topic, *words, text=""):
        return subprocess.run(["kcat", "-b", self.kafka.brokers, "-t", topic, *words], input=text,
                              text=True, capture_output=True, timeout=PATIENCE, check=True).stdout

    def produce(self, topic, text):
        """Sends lines of KEY=VALUE. An empty value is a tombstone."""
        self.kcat(topic, "-P", "-K=", "-Z", text=text)

    def messages(self, topic):
        text = self.kcat(topic, "-C", "-e", "-J", "-X", "fetch.wait.max.ms=10")
        return [json.loads(line) for line in text.splitlines()]

    def compacted(self, topic):
        latest = {each["key"]: each["payload"] for each in self.messages(topic)}
        return {key: value for key, value in latest.items() if value is not None}

    def changes(self, bucket, *words):
        return ("changes", bucket, "--to", f"kafka://{self.kafka.brokers}/{bucket}",
                "--cursor", self.cluster.path(bucket + ".cursor"), *words)

    def config(self, text):
        path = self.cluster.path(self._testMethodName + ".properties")
        with open(path, "w", encoding="utf-8") as out:
            out.write(text)
        os.chmod(path, 0o600)
        return "--kafka-config=" + path

    def test_import_with_keys_and_tombstones(self):
        url = self.kafka.create("in")
        self.produce("in", "a=1\nb=2\na=3\nc=4\n")
        self.kcat("in", "-P", "-p", "1", text="no key\n")
        for bucket in ("in", "in-lin"):
            self.coterie("import", bucket, url)
        self.produce("in", "b=\nnever=\n")
        for bucket in ("in", "in-lin"):
            self.coterie("import", bucket, url)
            self.assertEqual(self.values(bucket), ["3", "4", "no key"])
            self.assertRegex(self.records(bucket)[2][0], r"^in:1:\d$")

    def test_import_by_a_field(self):
        url = self.kafka.create("fields", partitions=1)
        self.produce("fields", 'x={"id":1}\nx=no json\nx={"id":2}\nx={"id":3}\n{"id":1}=\n3=\n')
        _, errors = self.coterie("import", "fields", "--key=id", url, code=USAGE)
        self.assertIn("fields, partition 0, offset 1: it is not a JSON object", errors)
        self.assertEqual(self.records("fields"), [("2", "", '{"id":2}')])

    def test_a_tombstone_finds_the_record_of_its_key_or_is_reported(self):
        url = self.kafka.create("rows", partitions=1)

        def imports(rows, left, code=DONE):
            self.kcat("rows", "-P", "-K|", "-Z", text="".join(
                f"{key}|{json.dumps({'id': id_}) if id_ else ''}\n" for key, id_ in rows))
            for bucket in ("rows", "rows-lin"):
                said = self.coterie("import", bucket, "--key=id", "--json", "--group", bucket, url,
                                    code=code)
                self.assertEqual([key for key, _, _ in self.records(bucket)], left)
            return json.loads(said[0])["acknowledged"], said[1]

        keys = {"Struct{part=7,id=1,5}": "1,5", '"2"': "2", '{"schema":{},"payload":{"id":3}}': 3,
                '{"schema":{},"payload":4}': 4, "5": 5, "opaque": 6}
        # The key 6 is not that of the record 6, and the record 8 moves to another key.
        rows = [*keys.items(), ("6", 7), ("6", 8), ("other", 8), ("6", None), ("6", None)]
        self.assertEqual(imports(rows, ["1,5", "2", "3", "4", "5", "6", "8"])[1], "")
        acknowledged, errors = imports([(key, None) for key in keys], ["6", "8"], USAGE)
        self.assertEqual(acknowledged, 5)
        self.assertIn('its key "opaque" lacks the field of --key', errors)
        self.assertEqual(imports([("9", 9), ("compacted", None)], ["6", "8", "9"]), (2, ""))

    def test_offsets_of_quiet_partitions_are_stored_again(self):
        words = ("import", "quiet", "--group=quiet", self.config("debug=topic\n"),
                 self.kafka.create("quiet", partitions=2))
        for partitions in ("01", "", "0"):
            for partition in partitions:
                self.kcat("quiet", "-P", "-p", partition, text="v\n")
            self.assertRegex(self.coterie(*words)[1], r"OffsetCommitRequest\(v\d+, 2/2 partition")
        follower = self.start(*words, "--follow")
        wait_until(lambda: follower.errors().count("2/2 partition") >= 2, "two renewals")

    def test_followers_outlast_passing_errors(self):
        url = self.kafka.create("shaky", partitions=1)
        self.kafka.fail_topic("shaky", UNKNOWN_TOPIC)
        both = [self.start(*self.changes("shaky", "--follow")),
                self.start("import", "steady", "--follow", "--group=steady", url)]
        values = []

        def put():
            values.append(f"v{len(values)}")
            self.coterie("put", "shaky", values[-1], values[-1])

        def both_say(text):
            wait_until(lambda: all(text in each.errors().split("available again")[-1]
                                   for each in both), text)

        def all_arrives():
            self.wait_for_values("steady", values)
            wait_until(lambda: all("waiting" not in each.errors().split("available again")[-1]
                                   for each in both), "the end of the outage")

        both_say("Kafka has no topic shaky")
        self.kafka.fail_topic("shaky", 0)
        put()
        all_arrives()

        self.kafka.fail_topic("shaky", UNKNOWN_TOPIC)
        self.kafka.set_leader("shaky", 0, -1)  # the mock would take messages otherwise
        put()
        both_say("waiting for Kafka")
        self.kafka.set_leader("shaky", 0, 1)
        for request, error in ((PRODUCE, SERVER_ERROR), (PRODUCE, OUT_OF_ORDER),
                               (FETCH, SERVER_ERROR), (OFFSET_COMMIT, UNKNOWN_TOPIC)):
            self.kafka.fail_next(request, error)
        self.kafka.fail_topic("shaky", 0)
        all_arrives()

        self.kafka.set_leader("shaky", 0, -1)
        put()
        both_say("partition 0 of shaky has no leader")
        self.assertEqual([each.end() for each in both], [UNAVAILABLE, DONE])
        self.assertNotIn("anew", both[0].errors() + both[1].errors())

    def old_and_new_kafka(self):
        """The mock cannot delete a topic, so a second mock takes the place of the first. The
        second one is down at first."""
        old, new = self.kafka, self.enterContext(MockKafka())
        for self.kafka, text in ((new, "c=3\nd=4\ne=5\n"), (old, "a=1\nb=2\n")):
            self.kafka.create("anew", partitions=1)
            self.kafka.create("lost", partitions=1)
            self.produce("anew", text)
        new.set_up(False)
        return old, new, f"kafka://{old.brokers},{new.brokers}/"

    def test_a_new_topic_is_noticed_if_requests_have_only_timed_out(self):
        old, new, url = self.old_and_new_kafka()
        reader = self.start("import", "hung", "--follow", url + "anew")
        self.wait_for_values("hung", ["1", "2"], reader)
        old.hang(PATIENCE)
        outage_end = time.monotonic() + 5
        reader.wait_for("waiting for Kafka")
        wait_until(lambda: time.monotonic() > outage_end, "the end of the outage")
        new.set_up(True)
        old.set_up(False)
        self.wait_for_values("hung", list("12345"), reader)
        self.assertEqual(reader.errors().count("all of it is read again"), 1)

    def test_a_topic_that_is_created_anew_is_noticed(self):
        old, new, url = self.old_and_new_kafka()
        readers = {bucket: self.start("import", bucket, "--follow", *words, url + "anew")
                   for bucket, *words in (("anew",), ("paused",), ("anew-lin", "--group=g"))}
        self.coterie("put", "lost", "a", "1")
        writer = self.start("changes", "lost", "--follow", "--to", url + "lost")
        writer.wait_for("reading the topic lost back")
        for bucket, reader in readers.items():
            self.wait_for_values(bucket, ["1", "2"], reader)
        readers["paused"].process.send_signal(signal.SIGSTOP)
        old.set_up(False)
        pause_end = time.monotonic() + 5
        for bucket in ("anew", "anew-lin"):
            readers[bucket].wait_for("waiting for Kafka")
        wait_until(lambda: time.monotonic() > pause_end, "the end of the pause")
        new.set_up(True)
        readers["paused"].process.send_signal(signal.SIGCONT)
        self.coterie("put", "lost", "b", "2")
        for bucket, reader in readers.items():
            self.wait_for_values(bucket, list("12345"), reader)
            self.assertEqual(reader.errors().count("all of it is read again"), 1)
        writer.wait_for("the topic lost was created anew")

    def test_a_leader_that_cannot_be_reached_is_named(self):
        url = self.kafka.create("half", partitions=2)
        for partition in (0, 1):
            self.kafka.set_leader("half", partition, partition + 1)
            self.kcat("half", "-P", "-p", str(partition), text=f"{partition}\n")
        self.kafka.set_up(False, [2])
        follower = self.start("import", "half", "--follow", url)
        self.wait_for_values("half", ["0"])
        follower.wait_for(self.kafka.brokers.split(",")[1] + " failed")
        self.kafka.set_up(True)
        self.wait_for_values("half", ["0", "1"])

    def test_a_silent_broker_does_not_hold_the_start(self):
        self.kafka.delay_next(LIST_OFFSETS, PATIENCE)
        hasty = self.start("import", "in", "--retry-for=0", self.kafka.create("silent"))
        self.assertEqual(hasty.process.wait(PATIENCE / 2), UNAVAILABLE)

    def test_a_topic_is_created_only_if_the_user_asks(self):
        # The mock creates any topic, so the test looks at the producer's settings.
        for line, shown in (("", "false"), ("allow.auto.create.topics=true", "true")):
            errors = self.coterie("changes", "idle", "--from-now", "--to", self.kafka.create("new"),
                                  self.config("debug=conf\n" + line))[1]
            self.assertIn("allow.auto.create.topics = " + shown, errors)

    def test_a_refused_log_in_names_the_flaw_of_old_libraries(self):
        broker = self.enterContext(socketserver.TCPServer(("127.0.0.1", 0), RefusingBroker))
        threading.Thread(target=broker.serve_forever, args=(0.05,)).start()
        self.addCleanup(broker.shutdown)
        config = self.config("security.protocol=sasl_plaintext\nsasl.mechanism=SCRAM-SHA-256\n"
                             "sasl.username=u\nsasl.password=p\n")
        follower = self.start("import", "in", "--follow", config,
                              "kafka://%s:%d/t" % broker.server_address)
        follower.wait_for("invalid credentials")
        self.assertEqual(follower.end(), DONE)
        self.assertEqual("cannot use SCRAM with Kafka 4" in follower.errors(),
                         call("version", ctypes.c_int) < 0x02060100)

    def test_a_group_commits_only_what_is_acknowledged(self):
        words = ("import", "group", "--json", "--group=g", self.kafka.create("group"))
        self.produce("group", "a=1\nb=2\n")
        self.coterie(*words, "--w=7", code=USAGE)
        self.assertEqual(json.loads(self.coterie(*words)[0])["acknowledged"], 2)
        self.produce("group", "c=3\n")
        self.assertEqual(json.loads(self.coterie(*words)[0])["acknowledged"], 1)

    def test_a_topic_mirrors_a_bucket_and_gives_it_back(self):
        url = self.kafka.create("out")
        for words in (["a", "1"], ["a", "--sort-key=b", "2"], ["a\tb", "3"], ["empty", ""],
                      ["gone", "4"], ["two", "old"], ["two", "new", "--blind"],
                      ["later", "5", "--time-to-live=1h"]):
            self.coterie("put", "out", *words)
        self.coterie(*self.changes("out"))
        self.coterie("delete", "out", "gone")
        self.coterie(*self.changes("out"))
        self.assertEqual(self.compacted("out"), {"a": "1", "a\tb": "2", "a\\tb\t": "3", "empty": "",
                                                 "two": "new", "later": "5"})
        self.coterie("import", "copy", url)
        self.coterie("import", "copy", url)
        self.assertEqual(self.records("copy"), self.records("out"))
        self.assertEqual([each["key"] for each in self.export("copy") if "expires_ms" in each],
                         ["later"])
        self.coterie("import", "copy-lin", url)
        self.assertEqual(self.values("copy-lin"), ["", "1", "2", "3", "5", "new"])

    def test_a_new_cursor_removes_the_keys_that_are_gone_from_its_part(self):
        url = self.kafka.create("parts")
        self.produce("parts", "foreign=1\n")
        keys = [f"k{n}" for n in range(20)]
        for key in keys:
            self.coterie("put", "parts", key, "v")
        self.coterie("changes", "parts", "--to", url)
        first = {json.loads(line)["key"] for line in
                 self.coterie("changes", "parts", "--part=1/2", "--json")[0].splitlines()}
        for key in keys[1:]:
            self.coterie("delete", "parts", key)
        self.coterie("changes", "parts", "--part=1/2", "--to", url)
        self.assertEqual(set(self.compacted("parts")), set(keys) - first | {"k0", "foreign"})
        self.coterie("changes", "parts", "--part=2/2", "--to", url)
        self.assertEqual(set(self.compacted("parts")), {"k0", "foreign"})

    def test_a_deleted_collection_gets_a_tombstone_for_each_element(self):
        self.kafka.create("redis-lin")
        with redis.Redis(port=self.cluster.redis_ports[0]) as db:
            db.hset("h", mapping=dict.fromkeys(range(1100), 1))  # more than one batch of keys
            db.hset("h2", "a", 3)
            db.xadd("s", {"f": "v"}, id="1-1")
            self.coterie(*self.changes("redis-lin"))
            self.assertEqual(len(self.compacted("redis-lin")), 1102)
            db.delete("h")
        self.coterie(*self.changes("redis-lin"))
        self.assertEqual(self.compacted("redis-lin"), {"h2\ta": "3", "s\t1-1": '{"f":"v"}'})

    def test_an_expired_value_gets_a_tombstone_from_a_later_run(self):
        self.kafka.create("expiring")
        self.coterie(*self.changes("expiring"))
        self.coterie("put", "expiring", "stays", "1")
        self.coterie("put", "expiring", "goes", "2", "--time-to-live=2s")
        self.coterie(*self.changes("expiring"))
        self.start(*self.changes("expiring", "--follow")).wait_for("reading the topic expiring")
        wait_until(lambda: self.compacted("expiring") == {"stays": "1"}, "the tombstone")

    def test_brokers_that_are_away_or_refuse_lose_nothing(self):
        url = self.kafka.create("outage")
        self.coterie("put", "outage", "a", "1")
        self.kafka.fail_next(PRODUCE, MESSAGE_TOO_LARGE)
        self.assertIn('has not taken the record "a"',
                      self.coterie(*self.changes("outage"), code=FAILED)[1])
        writer = self.start(*self.changes("outage", "--follow"))
        reader = self.start("import", "followed", "--follow", "--group=followed", "--json", url)
        self.wait_for_values("followed", ["1"])
        self.kafka.set_up(False)
        try:
            self.coterie("put", "outage", "b", "2")
            hasty = [self.start("import", "in", "--retry-for=0", url),
                     self.start("changes", "out", "--retry-for=0", "--to", url)]
            for each in hasty:
                self.assertEqual(each.process.wait(PATIENCE), UNAVAILABLE)
                self.assertRegex(each.errors(), "gave up waiting for Kafka at .*refused\n")
            for each in (writer, reader):
                each.wait_for("waiting for Kafka at")
        finally:
            self.kafka.set_up(True)
        self.wait_for_values("followed", ["1", "2"])
        reader.process.terminate()
        self.assertEqual(json.load(reader.process.stdout)["acknowledged"],
                         len(self.messages("outage")))
        self.assertEqual([writer.end(), reader.process.wait(PATIENCE)], [DONE, DONE])

    def test_wrong_topics_and_properties(self):
        url = self.kafka.create("unknown")
        self.kafka.fail_topic("unknown", UNKNOWN_TOPIC)
        config = self.config("# a comment\nclient.id = test\nsasl.password: secret==\n")
        for words, message in (([url], "Kafka has no topic unknown"),
                               ([url + "/x"], "kafka://BROKER[,BROKER]/TOPIC"),
                               ([url, config], "line 3: it is not NAME=VALUE")):
            for command in (("import", "in"), ("changes", "out", "--to")):
                errors = self.coterie(*command, *words, code=USAGE)[1]
                self.assertIn(message, errors)
                self.assertNotIn("secret", errors)


if __name__ == "__main__":
    side_by_side.main()
