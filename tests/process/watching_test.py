"""The admin port's view of feed readers, and its route /v1/records, with real nodes."""

import concurrent.futures
import json
import signal
import time
import unittest
import urllib.error
import urllib.parse
import urllib.request

from accounts_test import Checks, Guarded
from cluster import wait_until

RECORDS_MOST = 10_000


class Watching(Checks):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cluster = cls.enterClassContext(Guarded(peers=3, shards=2))
        cluster.start()
        cluster.make_root()
        for words in ("events --feed 1h", "ordered --kind linearizable",
                      "jobs --kind linearizable --redis-layout atomic"):
            assert cluster.admin("bucket", "create", *words.split())[0] == 0
        cluster.change("create", "eye", role="monitor")
        cluster.change("create", "app", role="read", all_buckets=True, prefix="app:")
        cluster.change("create", "guest", role="read", bucket="ordered")
        cluster.change("create_key", "app")  # This creates the buckets of the file store.
        wait_until(lambda: all(cluster.http("/v1/records?bucket=coterie.s3.index&key=k",
                                            user="guest", at=at)[0] == 403 for at in range(3)),
                   "all nodes know the users and the buckets")

    def coterie(self, *words):
        return self.works(self.cluster.coterie("root", *words))

    def records(self, user="root", **parameters):
        status, body = self.cluster.http("/v1/records?" + urllib.parse.urlencode(parameters),
                                         user=user)
        return json.loads(body) if status == 200 else status

    def write(self, bucket, key, records):
        with open(self.cluster.path("rows.tsv"), "w", encoding="utf-8") as out:
            out.writelines(f"{key}\t{sort_key}\t{value}\n" for sort_key, value in records)
        self.coterie("import", "-b", bucket, out.name)

    def feed(self, bucket="events"):
        status = json.loads(self.cluster.admin("status", "--json", user="eye")[1])
        feed, = (each for each in status["feeds"] if each["bucket"] == bucket)
        return {**feed, "readers": {reader["name"]: reader for reader in feed["readers"]}}

    def wait_for_reader(self, name, condition, bucket="events"):
        def is_met():
            reader = self.feed(bucket)["readers"].get(name)
            return reader and condition(reader["state"], reader["lag_ms"])
        wait_until(is_met, f"the state of {name}")

    def test_the_last_records_of_a_key_come_within_the_limits(self):
        for bucket, count, padding in (("relaxed", RECORDS_MOST + 500, 0), ("ordered", 30, 10**5)):
            rows = [(str(1799999000 + i), f"<{i}>" + "x" * padding) for i in range(count)]
            self.write(bucket, "long", rows)
            answer = self.records(bucket=bucket, key="long")
            found = [(record["sort_key"], record["value"]) for record in answer["records"]]
            self.assertTrue(answer["cut"])
            self.assertTrue(found == rows[-(20 if padding else RECORDS_MOST):], len(found))
            answer = self.records(bucket=bucket, key="long", **{"from": rows[-2][0]})
            self.assertEqual((len(answer["records"]), answer["cut"]), (2, False))
            self.assertEqual(self.records(bucket=bucket, key="absent")["records"], [])
            self.assertIn({"key": "long"}, self.records(bucket=bucket)["keys"])

    def test_bad_questions_are_refused_and_bytes_come_in_base64(self):
        self.assertEqual(self.records(bucket="absent", key="k"), 404)
        self.assertEqual(self.records(bucket="system accounts", key="users"), 404)
        self.assertEqual(self.records(key="k"), 400)
        self.assertEqual(self.records(bucket="default", key_base64="*"), 400)
        for bucket in ("default", "ordered"):
            self.assertEqual(self.records(bucket=bucket, key="k" * 401), 400)
        self.coterie("put", b"\xff", b"\xfe")
        self.assertEqual(self.records(bucket="default", key_base64="/w==")["records"],
                         [{"sort_key": "", "value_base64": "/g=="}])

    def test_grants_apply_as_in_the_native_protocol(self):
        allowed = {("app", bucket, "app:1") for bucket in ("default", "ordered", "redis-eventual")}
        allowed |= {("guest", "ordered", key) for key in ("app:1", "other")}
        for user in ("app", "guest", "eye"):
            for bucket, key in (("default", "app:1"), ("default", "other"), ("ordered", "app:1"),
                                ("ordered", "other"), ("redis", "app:1"), ("jobs", "app:1"),
                                ("redis-eventual", "app:1"), ("coterie.s3.index", "app:1"),
                                ("coterie.s3.blocks", "app:1")):
                case = (user, bucket, key)
                answer = self.records(user, bucket=bucket, key=key)
                self.assertEqual(answer, {"format": 1, "records": [], "cut": False}
                                 if case in allowed else 403, case)
                if user == "app":
                    errors = self.cluster.coterie(user, "get", "-b", bucket, key)[2]
                    self.assertEqual("lacks the role" in errors, answer == 403, (case, errors))
        self.assertEqual(self.records(None, bucket="default", key="app:1"), 401)

    def test_the_choices_show_only_what_the_user_may_read(self):
        self.coterie("put", "-b", "ordered", "events", "{}")
        self.assertEqual(self.records("eye")["buckets"], [])
        self.assertEqual(self.records("eye", bucket="ordered"), 403)
        self.assertEqual(self.records("guest")["buckets"], ["ordered"])
        self.assertIn({"key": "events"}, self.records("guest", bucket="ordered")["keys"])
        self.assertEqual(self.records("app", bucket="ordered")["keys"], [])
        self.assertNotIn("redis", self.records("app")["buckets"])

    def test_a_grant_for_cursors_does_not_cover_buckets_with_longer_names(self):
        for bucket in ("sales", "sales2"):
            self.works(self.cluster.admin("bucket", "create", bucket, "--feed", "1h"))
            self.coterie("changes", "-b", bucket, "--reader", "index")
        self.cluster.change("create", "seller", role="read", bucket="sales")
        self.cluster.change("grant", "seller", role="write", bucket="coterie.feeds", prefix="sales")
        forget = ("seller", "changes", "--reader", "index", "--forget", "-b")
        wait_until(lambda: self.cluster.coterie(*forget, "sales")[0] == 0, "the grant works")
        self.assertIn("lacks the role", self.cluster.coterie(*forget, "sales2")[2])
        self.assertIn("index", self.feed("sales2")["readers"])

    def test_pages_of_other_sites_get_no_records(self):
        url = f"http://{self.cluster.peers[0].address('admin')}/v1/records?bucket=default&key=k"
        for header in ({"Origin": "http://other.example"}, {"Host": "other.example"}):
            with self.assertRaises(urllib.error.HTTPError) as raised:
                urllib.request.urlopen(urllib.request.Request(url, headers=header))
            self.assertEqual(raised.exception.code, 403)

    def test_the_lag_is_the_age_of_the_oldest_unread_change(self):
        read = ("changes", "-b", "events", "--reader", "index")
        self.coterie(*read)
        self.coterie("changes", "-b", "events", "--reader", "half", "--part", "2/2")
        self.coterie("put", "-b", "coterie.feeds", "events", "--sort-key", "broken", "no cursor")
        self.wait_for_reader("index", lambda state, lag: (state, lag) == ("following", 0))
        began = time.time()
        self.write("events", "key", [("", "value")])
        self.wait_for_reader("index", lambda _, lag: lag and lag > 500)
        self.assertLess(self.feed()["readers"]["index"]["lag_ms"], (time.time() - began) * 1000)
        self.wait_for_reader("half/2of2", lambda state, lag: state == "following")
        self.wait_for_reader("broken", lambda state, lag: (state, lag) == ("unreadable", None))
        self.assertIn("--bucket events --reader broken --forget", self.cluster.admin("status")[1])
        self.assertRegex(self.cluster.http("/metrics", user="eye")[1],
                         r'feed_reader_lag_seconds{bucket="events",reader="index"} (?!0\n)')
        self.coterie(*read)
        self.wait_for_reader("index", lambda _, lag: lag == 0)
        self.coterie("changes", "-b", "events", "--reader", "broken", "--forget")
        self.assertNotIn("broken", self.feed()["readers"])

    def test_a_reader_that_cannot_go_on_is_shown(self):
        self.works(self.cluster.admin("bucket", "create", "brief", "--feed", "1s"))
        self.coterie("changes", "-b", "brief", "--reader", "slow")
        self.coterie("put", "-b", "brief", "key", "value")
        self.wait_for_reader("slow", lambda state, _: state == "gap_ahead", "brief")
        line = 'coterie_feed_reader_state{bucket="brief",reader="slow",state="gap_ahead"} 1'
        wait_until(lambda: line in self.cluster.http("/metrics")[1], line)
        for keep in ("0", "1h"):
            self.works(self.cluster.admin("bucket", "set", "brief", "--feed", keep))
        self.wait_for_reader("slow", lambda state, _: state == "other_feed", "brief")

    def test_without_a_quorum_the_status_still_answers(self):
        for peer in self.cluster.peers[1:]:
            peer.signal(signal.SIGSTOP)
            self.addCleanup(peer.signal, signal.SIGCONT)
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            read = pool.submit(self.records, bucket="ordered", key="k")
            status = json.loads(self.cluster.http("/v1/status")[1])
            self.assertFalse(read.done(), "the status has waited as long as a read of records")
            read.result()
        self.assertIn("cannot be read", status["feeds"][0]["trouble"])


if __name__ == "__main__":
    unittest.main()
