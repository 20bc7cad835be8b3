"""The console's page Records in Chromium, with real nodes.

If COTERIE_SCREENSHOTS names a folder, the test saves pictures of the page there.
"""

import base64
import functools
import json
import os
import pathlib
import sys
import unittest
import urllib.error
import urllib.parse
import urllib.request

import redis

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../process"))

from cluster import ADMIN, Cluster, wait_until  # noqa: E402
from in_chromium import InChromium, output, url_of  # noqa: E402
from redis_cluster import MERGING, PLAIN, with_merging  # noqa: E402

MARKUP = '<img id="markup" src=x> a+b&c=%20#?/ü'
PASSWORD = "pässword: for tests"
LARGE_INTEGER = '{"id":18446744073709551615,"price":1.10}'
IN_2100_MS = 4102444800000
CHANGED = "has changed since it was shown"


def encoded(data):
    return base64.b64encode(data.encode() if isinstance(data, str) else data).decode()


def as_user(name, password=PASSWORD):
    return {"Authorization": "Basic " + encoded(f"{name}:{password}")}


class Records(InChromium):
    def start(self, cluster):
        self.enterContext(cluster).start()
        self.addCleanup(self.user, "opens", "about:blank")
        self.peer = cluster.peers[0]
        self.headers = {"Content-Type": "application/json"}

    def admin(self, *words):
        output(ADMIN, *words, "--node", self.peer.address("admin"))

    def send(self, headers=(), path="v1/data", **fields):
        """Returns the status and the document of a request like those of the page."""
        request = urllib.request.Request(url_of(self.peer) + path, json.dumps(fields).encode(),
                                         self.headers | dict(headers))
        try:
            answer = urllib.request.urlopen(request)
        except urllib.error.HTTPError as error:
            answer = error
        with answer:
            return answer.status, json.load(answer)

    def ask(self, action, bucket, key, **fields):
        status, document = self.send(action=action, bucket=bucket, key_base64=encoded(key),
                                     **fields)
        self.assertEqual(status, 200, document)
        return document

    def put(self, bucket, key, value, context="none", **fields):
        self.ask("put", bucket, key, body_base64=encoded(value), context=context, **fields)

    def replace(self, bucket, key, value):
        self.put(bucket, key, value, self.ask("get", bucket, key)["context"])

    def values(self, bucket, key):
        return [(each["value"], each.get("expires_ms"))
                for each in self.ask("get", bucket, key)["values"]]

    def open(self, bucket, key=None, **more):
        place = {"bucket": bucket, **more} | ({"key_base64": encoded(key)} if key else {})
        self.user("opens", f"{url_of(self.peer)}#records?{urllib.parse.urlencode(place)}")
        self.user("sees", "#records-path", bucket)

    def check_layout(self, name):
        self.user("misses", "#markup")
        self.user("fitsOnAPhone")
        if folder := os.environ.get("COTERIE_SCREENSHOTS"):
            self.user("photographs", os.path.join(os.path.abspath(folder), name))

    def test_without_accounts(self):
        self.start(with_merging(peers=1, partitions=16))
        self.list_and_find()
        self.find_typed_fields()
        self.keep_values_as_they_are()
        self.find_in_a_linearizable_bucket()
        self.edit_any_text()
        self.resolve_siblings()
        self.overwrite_nothing_unseen()
        self.change_merging_keys()
        self.show_redis_keys()
        self.refuse_bad_requests()

    def list_and_find(self):
        for number in range(60):
            order = {"customer": "ann" if number % 20 == 0 else "bob", "total": number}
            self.put("default", "orders", json.dumps(order),
                     sort_key_base64=encoded(f"{number:02}"))
        self.put("default", MARKUP, MARKUP)
        self.admin("index", "create", "default", "by_customer", "--field=customer", "--field=total",
                   "--wait")
        self.user("opens", url_of(self.peer))
        self.user("sees", "#explain select", "default")
        self.user("submits", "#explain", {"Bucket": "default", "Key": MARKUP}, "Explain")
        self.user("follows", "Open the record")
        self.user("seesExactly", "#record pre", MARKUP)
        self.user("follows", "Buckets")
        self.user("sees", "#records tr", "defaulteventualsiblingsR = ., W = .[0-9.]+ k?B61 keys"
                  "by_customer on customer, total ready60 entries.*1 value without the field")
        self.user("followsTheTheme")
        self.check_layout("buckets")
        self.user("follows", "default")
        self.assertEqual(sorted(self.user("listsAll", 1)), [MARKUP] + ["orders"] * 60)
        self.user("submits", "#search", {"Partition key": "orders", "From": "08", "Below": "11",
                                         "Descending": True}, "Show")
        self.user("seesExactly", "#found td:nth-child(2)", "10", "09", "08")
        self.user("submits", "#search", {"From": "11", "Below": "08"}, "Show")
        self.user("sees", "#found .warning", "swap them")
        self.user("submits", "#search", {"Find by": "by_customer", "Partition key": "",
                                         "customer =": "ann", "From": "5", "Below": ""}, "Show")
        self.user("seesExactly", "#found td:nth-child(2)", "40", "20")
        self.check_layout("query")
        self.user("follows", "20")
        self.user("sees", "#record pre", '"total": 20')

    def find_typed_fields(self):
        self.admin("bucket", "create", "parcels")
        self.admin("index", "create", "parcels", "by_time", "--field=to.name", "--field=sent:time",
                   "--field=Key", "--wait")
        for key, more in (("a", {"sent": "2027-01-31T12:00:00Z", "Key": [2**64 - 1, 'a "b"']}),
                          ("b", {"sent": "2027-02-01"}), ("c", {})):
            self.put("parcels", key, json.dumps({"to": {"name": MARKUP}} | more))
        self.open("parcels")
        self.user("submits", "#search", {"Find by": "by_time", "to.name =": MARKUP,
                                         "Through": "2027-01-31"}, "Show")
        self.user("seesExactly", "#found td.field", MARKUP, "2027-01-31T12:00:00Z",
                  '18446744073709551615, a "b"')
        self.user("sees", "#found td.words", "/ü")
        self.check_layout("fields")
        self.user("submits", "#search", {"Below": "2027-01-31"}, "Show")
        self.user("sees", "#search .bad", "either Below or Through")
        self.user("submits", "#search", {"Below": "", "Through": "", "sent =": "null",
                                         "null means no value": True}, "Show")
        self.user("seesExactly", "#found td:first-child", "c")
        self.user("follows", "c")
        self.user("sees", "#record pre", "/ü")
        self.user("follows", "Buckets")
        self.user("sees", "#records .index", "by_time on to.name, sent:time, Key ready")
        self.open("parcels")
        self.user("getsIndexes", [{"bucket": "default", "name": "", "fields": [], "entries": 1,
                                   "state": "dropping", "bytes": 9, "missing": 0}])
        self.user("follows", "Buckets")
        self.user("sees", "#records .index", r"^\(dropped\) dropping")

    def find_in_a_linearizable_bucket(self):
        self.admin("bucket", "create", "shop", "--kind=linearizable")
        self.admin("index", "create", "shop", "by_customer", "--field=customer", "--wait")
        for key, customer in (("a", "ann"), ("b", "bob"), ("b", "ann"), ("a", "eve")):
            self.replace("shop", key, json.dumps({"customer": customer}))
        self.open("shop")
        self.user("submits", "#search", {"Find by": "by_customer", "customer =": "ann"}, "Show")
        self.user("seesExactly", "#found td:first-child", "b")
        self.user("seesExactly", "#found td.field", "ann")
        self.user("follows", "b")
        self.user("sees", "#record pre", '"customer": "ann"')

    def edit_any_text(self):
        for before, after in (("a\r\nb", "a\r\nb!\r\n"), ("a\rb\n", "a\rb\n!\n"), ("42", "42!\n")):
            self.replace("default", "text", before)
            self.open("default")
            self.open("default", "text")
            self.user("presses", "Edit…")
            self.user("appends", "!\n")
            self.user("presses", "Save")
            self.user("sees", "#record .good", "Saved")
            self.assertEqual(self.values("default", "text"), [(after, None)])

    def keep_values_as_they_are(self):
        self.put("default", "json", LARGE_INTEGER, expires_ms=str(IN_2100_MS))
        self.open("default", "json")
        self.user("seesExactly", "#record pre",
                  '{\n  "id": 18446744073709551615,\n  "price": 1.10\n}')
        self.user("sees", "#record small", "expires .* (2099|2100)")
        self.user("presses", "Edit…")
        self.user("appends", "/")
        self.user("presses", "Save")
        self.user("sees", "#record-change .bad", "not JSON")
        self.user("submits", "#record-change", {"Value as": "Text"}, "Save")
        self.user("sees", "#record .good", "Saved")
        self.assertEqual(self.values("default", "json"), [(LARGE_INTEGER + "/", IN_2100_MS)])
        self.user("presses", "Edit…")
        self.user("appends", "!")
        self.user("pressesAt", "Save", IN_2100_MS)
        self.user("sees", "#record-change .bad", "has expired")
        self.assertEqual(self.values("default", "json"), [(LARGE_INTEGER + "/", IN_2100_MS)])
        self.user("presses", "Save")
        self.user("seesExactly", "#record pre", LARGE_INTEGER + "/!")
        for key, data in ((b"\xff\0", bytes(range(256)) * 300), (b"..", b"\xef\xbb\xbfa\r\nb")):
            self.put("default", key, data)
            before = self.values("default", key)
            self.open("default", key)
            self.user("changes", "Edit…", {}, "Save")
            self.assertEqual(self.values("default", key), before)

    def resolve_siblings(self):
        for item in ("tea", "jam"):
            self.put("default", "cart", json.dumps({"owner": MARKUP, "item": item}))
        self.open("default", "cart")
        self.user("sees", "#record h3", "Sibling 2")
        first, second = (value for value, _ in self.values("default", "cart"))
        self.user("seesExactly", "#record mark", *(json.loads(v)["item"] for v in (first, second)))
        self.check_layout("siblings")
        self.put("default", "cart", "unseen")
        self.user("changes", "Keep sibling 2", {}, "Keep")
        self.assertCountEqual(self.values("default", "cart"), [(second, None), ("unseen", None)])
        self.user("changes", "Merge from sibling 1", {"Value as": "Text", "Value": "both"}, "Save")
        self.assertEqual(self.values("default", "cart"), [("both", None)])
        self.put("default", "cart", "later")
        self.user("changes", "Delete…", {}, "Delete")
        self.user("seesExactly", "#record pre", "later")

    def overwrite_nothing_unseen(self):
        self.open("redis", "absent")
        self.user("sees", "#record small", "Redis does not see them")
        self.user("seesExactly", "#record button", "Refresh")
        self.open("redis-eventual", "new")
        self.user("changes", "Write a value…", {"Value": "shown"}, "Save")
        for bucket in ("redis", "redis-eventual"):  # linearizable, and lww
            self.replace(bucket, "plain", "shown")
            self.open(bucket, "plain")
            self.user("seesExactly", "#record pre", "shown")
            self.replace(bucket, "plain", "unseen")
            for start, label in (("Edit…", "Save"), ("Delete…", "Delete")):
                self.user("presses", start)
                self.user("presses", label)
                self.user("sees", "#record-change .bad", CHANGED)
            self.user("presses", "Refresh")
            self.user("seesExactly", "#record pre", "unseen")
            self.user("changes", "Delete…", {}, "Delete")
            self.assertEqual(self.values(bucket, "plain"), [])

    def change_merging_keys(self):
        client = self.enterContext(redis.Redis("127.0.0.1", self.peer.ports["redis"], MERGING))
        client.incrby("visits", 2**53)
        client.sadd("tags", "old", MARKUP)
        client.hset("ann", "color", "red")
        client.expire("ann", 1000)
        self.open("merging", "visits")
        self.user("changes", "Add to counter…", {"Amount": "1"}, "Add")
        self.user("seesExactly", "#record .figure", str(2**53 + 1))
        self.open("merging", "tags")
        self.user("changes", "Remove old", {}, "Remove")
        self.user("seesExactly", "#record td .key", MARKUP)
        self.open("merging", "ann")
        self.user("changes", "Edit color", {"Value": "blue"}, "Save")
        self.user("changes", "Add to field…", {"Field": "tea", "Amount": "2"}, "Add")
        self.user("seesExactly", "#record td .key", "color", "blue", "tea", "2")
        self.assertGreater(client.ttl("ann"), 0)
        self.check_layout("map")

    def show_redis_keys(self):
        client = self.enterContext(redis.Redis("127.0.0.1", self.peer.ports["redis"], PLAIN))
        client.set("{a}string", "x" * 100_000 + "end")
        client.rpush("{a}list", *range(201))
        client.sadd("set", MARKUP)
        client.hset("hash", "field", "value")
        client.zadd("zset", {"high": 2.5, "low": -1})
        client.xadd("stream", {"n": "1"}, id="5-1")
        self.open("redis")
        self.assertCountEqual(self.user("listsAll", 1),
                              ["{a}string", "{a}list", "set", "hash", "zset", "stream"])
        self.user("follows", "{a}list")
        self.user("sees", "#record .pill", "Redis list")
        self.user("presses", "Show more")
        self.user("sees", "#record tr", "^200200$")
        for key, cells in (("set", [MARKUP]), ("hash", ["field", "value", ""]),
                           ("zset", ["low", "-1", "high", "2.5"]), ("stream", ["5-1", "n: 1"])):
            self.open("redis", key)
            self.user("seesExactly", "#record td", *cells)
        self.check_layout("redis")
        self.open("redis", "{a}string")
        self.user("sees", "#record section", "^100 kB.*xxxOnly the start is shown")
        # A cursor of a list that has been replaced never shows elements of another list.
        cursor = self.ask("redis", "redis", "{a}list")["cursor"]
        client.rpush("{a}other", "other")
        client.delete("{a}list")
        client.rpush("{a}list", "new")
        status, page = self.send(action="redis", bucket="redis", key_base64=encoded("{a}list"),
                                 cursor=cursor)
        self.assertIn((status, page.get("records")), [(409, None), (200, [["new"]]), (200, [])])

    def refuse_bad_requests(self):
        put = {"action": "put", "bucket": "default", "key_base64": encoded("k"), "context": "none"}
        for change, words in (({"context": ""}, "context"), ({"context": "a\r\nb: c"}, "context"),
                              ({"key_base64": "?"}, "key_base64"), ({"action": "x"}, "action"),
                              ({"bucket": 1}, "bucket"), ({"other": ""}, "other")):
            status, document = self.send(**put | change)
            self.assertEqual(status, 400)
            self.assertIn(f'"{words}"', document["error"]["message"])
        self.assertEqual(self.send({"Content-Type": "text/plain"}, **put)[0], 400)
        self.assertEqual(self.send({"Origin": "http://other.test"}, **put)[0], 403)
        self.assertEqual(self.values("default", "k"), [])

    def test_with_accounts(self):
        cluster = Cluster(peers=1, partitions=16, extra='[accounts]\nmode = "required"\n')
        self.start(cluster)
        file = pathlib.Path(cluster.path("password"))
        file.touch(0o600)
        file.write_text(PASSWORD, encoding="utf-8")
        for words in ("ann write --bucket default --prefix ann/", "bob read --bucket default",
                      "cy admin --bucket own", "mo monitor", "al admin"):
            self.admin("user", "create", *words.split(), "--data-directory", self.peer.data,
                       "--new-password-file", file)
        # This comes first, because the audit log takes only a few refusals of one host.
        self.refuse_and_audit_writes()
        self.assertEqual(self.send(action="buckets")[0], 401)
        self.user("opens", url_of(self.peer))
        self.user("logsIn", "ann", PASSWORD)
        self.user("follows", "default")
        self.user("sees", "#found .bad", "ann lacks the role read")
        self.user("submits", "#open", {"Key": "ann/diary"}, "Open")
        self.user("changes", "Write a value…", {"Value": "a private line"}, "Save")
        self.open("default", "bob/diary")
        self.user("sees", "#record .bad", "ann lacks the role read")
        self.open("default", "ann/diary")
        self.user("presses", "Log out")
        self.user("logsIn", "bob", PASSWORD)
        self.user("seesExactly", "#record pre", "a private line")
        self.user("presses", "Delete…")
        self.user("presses", "Delete")
        self.user("sees", "#record-change .bad", "bob lacks the role write")
        wait_until(lambda: self.is_audited("/v1/data", "put", "ann/diary", "ok"), "the audit line")
        self.guard_indexes()
        for secret in ("a private line", encoded("a private line")):
            self.assertNotIn(secret, self.peer.log_text())

    def is_audited(self, *words):
        return any(all(word in line for word in ("order", "admin", *words))
                   for line in self.peer.log_text().splitlines())

    def refuse_and_audit_writes(self):
        self.assertIn("a few strings", str(self.send(as_user("bob"), action=[[]] * 5000)))
        local = pathlib.Path(self.peer.data, "local-password").read_text().strip()
        put = {"action": "put", "bucket": "default", "context": "none",
               "body_base64": encoded("a private line")}
        for user, key, more, status, result in (
                (as_user("ann"), "bob/letter", {}, 403, "forbidden"),
                (as_user("ann"), "ann/letter", {"expires_ms": 1}, 400, "invalid_argument"),
                (as_user("@local", local), "local/letter", {}, 403, "forbidden")):
            self.assertEqual(self.send(user, key_base64=encoded(key), **put | more)[0], status)
            is_logged = functools.partial(self.is_audited, "/v1/data", "put", key, result)
            wait_until(is_logged, f"{key} in the audit log")
            _, record = self.send(as_user("bob"), action="get", bucket="default",
                                  key_base64=encoded(key))
            self.assertEqual(record["values"], [])

    def guard_indexes(self):
        def order(user, path="v1/indexes", **fields):
            return self.send(as_user(user), path, **fields)[0]

        index = {"name": "by_town", "fields": ["town"]}
        create = {"path": "v1/changes", "action": "create_bucket", "name": "own"}
        self.assertEqual(order("cy", **create, indexes=json.dumps([index | {"terms": "shown"}])),
                         400)
        self.assertEqual(order("cy", **create), 200)
        self.assertEqual(order("mo", bucket="own", **index), 403)
        self.assertEqual(order("cy", bucket="default", **index), 403)
        self.assertEqual(order("cy", bucket="own", **index), 200)
        self.assertEqual(order("cy", bucket="own", terms="shown", **index), 403)
        self.assertEqual(order("al", bucket="own", terms="shown", **index), 200)


if __name__ == "__main__":
    unittest.main()
