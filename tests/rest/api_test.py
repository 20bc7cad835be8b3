"""Every route of the HTTP port, held to the OpenAPI file."""

import base64
import concurrent.futures
import http.client
import json
import math
import re
import socket
import sys
import time
import unittest

import contract
from http_cluster import Answer, HttpCluster, WithCluster, encoded, key_path
from cluster import COTERIE, PATIENCE, run, wait_until

KINDS = ("default", "newest", "ordered")
ALL_BYTES = bytes(range(256))


def values_of(record):
    return sorted(value["value"] for value in record["values"])


def records_in(pages):
    return [event for page in pages for event in page["events"] if event["kind"] == "record"]


class Api(WithCluster):
    options = {"shards": 2}

    @classmethod
    def prepare(cls):
        cls.cluster.start()
        cls.cluster.create("carts", "--resolver", "merge", "--feed", "1h")
        cls.cluster.create("fed", "--feed", "1h")
        cls.cluster.create("log", "--kind", "linearizable", "--feed", "1h")
        cls.cluster.create("orders")
        cls.cluster.admin("index", "create", "orders", "by_customer", "--field", "customer",
                          "--field", "total")
        cls.cluster.wait_for("/v1/buckets/orders/indexes/by_customer")

    def test_the_commands_of_the_guide(self):
        guide = (contract.ROOT / "docs/guides/http.md").read_text()
        sessions = re.findall(r"^    \$ (curl .*(?:\n {8}.*)*)((?:\n    [^$ ].*)*)", guide, re.M)
        self.assertGreater(len(sessions), 5)
        for command, shown in sessions:
            command = command.replace("localhost:8098", self.cluster.peers[0].address("http"))
            code, out, errors = run(["sh", "-c", "curl --noproxy '*' " + command[5:]])
            pattern = re.escape(shown.replace("\n    ", "")).replace(r"\.\.\.", ".*")
            self.assertEqual(code, 0, errors)
            self.assertRegex(out.replace("\n", ""), f"^{pattern}$", command)

    def test_answers_from_a_redis_database_say_so(self):
        self.cluster.create("cache", "--kind", "linearizable", "--redis-database", "3")
        self.assertEqual(self.http.send("GET", "/v1/buckets/cache").json["redis_database"], 3)
        read = {"key": self.key}
        for answer in (self.gives("not_found", self.http.get("cache", self.key), "Redis"),
                       self.gives(204, self.http.put("cache", self.key, "v")),
                       self.http.get("cache", self.key), self.http.delete("cache", self.key),
                       self.http.transact(read | {"op": "read"}, bucket="cache"),
                       self.http.send("POST", "/v1/buckets/cache/batch",
                                      {"requests": [read | {"op": "get"}]}),
                       self.http.send("GET", "/v1/buckets/cache/keys")):
            self.assertIn("Redis database 3", answer.headers["Coterie-Warning"])
        refusal = self.gives("invalid_argument", self.http.delete_range("cache", **read),
                             "coterie delete --raw")
        self.assertNotIn("Coterie-Warning", refusal.headers)
        self.assertNotIn("Coterie-Warning", self.http.get("ordered", self.key).headers)

    def test_a_write_without_a_context_replaces_what_is_there(self):
        other = self.client(1)
        for bucket in (*KINDS, "carts"):
            self.gives("not_found", self.http.get(bucket, self.key))
            self.gives(204, self.http.put(bucket, self.key, "one"))
            self.assertEqual(other.put(bucket, self.key, "two").headers["Coterie-Siblings"], "1")
            self.assertEqual(self.http.get(bucket, self.key).body, b"two")
            for _ in range(2):
                self.gives(204, other.delete(bucket, self.key))
                self.gives("not_found", self.http.get(bucket, self.key))

    def test_siblings_stay_until_a_context_covers_them(self):
        absent = self.http.get("default", self.key).context
        self.http.put("default", self.key, "tea", context=absent)
        seen = self.http.get("default", self.key).context
        self.client(1).put("default", self.key, "jam", context="none")
        both = self.gives(300, self.http.get("default", self.key))
        self.assertEqual(values_of(both.json), ["jam", "tea"])
        self.gives("wrong_context", self.http.put("default", "other", "x", context=both.context))
        self.gives(204, self.http.delete("default", self.key, context=seen))
        self.assertEqual(self.http.get("default", self.key).body, b"jam")

    def test_a_put_can_name_the_time_of_its_expiry(self):
        def put(bucket, time_ms):
            return self.http.put(bucket, self.key, "v", headers={"Coterie-Expires-Ms": time_ms})

        for bucket in KINDS:
            self.gives(204, put(bucket, "4000000000000"))
            read = self.http.get(bucket, self.key)
            self.assertEqual(read.headers["Coterie-Expires-Ms"], "4000000000000", bucket)
            self.gives(204, put(bucket, "1"))
            self.gives("not_found", self.http.get(bucket, self.key))
        for bad in ("0", "-1", "soon"):
            self.gives("invalid_argument", put("default", bad), "Coterie-Expires-Ms")

    def test_prechecks_pass_without_a_rival(self):
        seen = self.gives(204, self.http.put("default", self.key, "v", precheck="absent")).context
        self.gives(204, self.http.delete("default", self.key, context=seen, precheck="unchanged"))

    def test_a_delete_that_has_seen_nothing_deletes_nothing(self):
        for bucket in ("default", "carts"):
            self.http.put(bucket, self.key, "stays")
            self.gives(204, self.http.delete(bucket, self.key, context="none"))
            self.assertEqual(self.http.get(bucket, self.key).body, b"stays", bucket)
        self.gives(204, self.http.put("ordered", self.key, "stays", context="none"))
        self.gives("condition_failed", self.http.put("ordered", self.key, "v", context="none"))
        self.gives("condition_failed", self.http.delete("ordered", self.key, context="none"))
        self.assertEqual(self.http.get("ordered", self.key).body, b"stays")

    def test_contexts_are_those_of_the_command_line(self):
        self.http.put("default", self.key, "one")
        out = run([COTERIE, "get", self.key, "--json", *self.cluster.seeds()])[1]
        self.http.put("default", self.key, "two", context=json.loads(out)["context"])
        self.assertEqual(self.http.get("default", self.key).body, b"two")

    def test_binary_keys_and_values(self):
        key, text = b"\xff\x00/ +?%", base64.urlsafe_b64encode(b"\xff\x00/ +?%").decode()
        for bucket in KINDS:
            self.http.put(bucket, key, ALL_BYTES, sort_key=b"\xfe")
            self.assertEqual(self.http.get(bucket, key, sort_key=b"\xfe").body, ALL_BYTES)
            record = self.http.get(bucket, text, sort_key="_g", key_encoding="base64",
                                   format="json").json
            self.assertEqual((record["key"], record["sort_key"], values_of(record)),
                             (encoded(key), encoded(b"\xfe"), [encoded(ALL_BYTES)]))
        self.http.put("default", "Li4", 'a"\\\n\0é'.encode(), key_encoding="base64")
        self.assertEqual(values_of(self.http.get("default", "..", format="json").json),
                         ['a"\\\n\0é'])
        self.http.send("PUT", "/v1/buckets/default/keys/a/b+c", b"")
        self.assertEqual(self.gives(200, self.http.get("default", "a/b+c")).body, b"")

    def test_options_reach_the_coordinator(self):
        options = {"r": "all", "w": 3, "sloppy": "false", "durability": "commit", "sort_key": "cw",
                   "key_encoding": "base64"}
        self.gives(204, self.http.put("default", "a2V5", "v", ttl_ms=3_600_000, **options))
        got = self.http.get("default", "key", sort_key="s", r=1, sloppy="false")
        self.assertEqual(got.headers["Coterie-Weak"], "true")
        self.assertAlmostEqual(int(got.headers["Coterie-Expires-Ms"]) / 1000, time.time() + 3600,
                               delta=PATIENCE)
        self.gives(204, self.http.delete("default", "a2V5", **options))
        self.gives(200, self.http.change("carts", "a2V5", {"op": "add", "amount": 1}, **options))
        self.gives("invalid_argument", self.http.get("default", "key", r=4))
        self.gives("invalid_argument", self.http.put("default", "key", "v", sloppy="true"))
        for bucket in (*KINDS, "carts"):
            self.http.put(bucket, self.key, "brief", ttl_ms=1)
            wait_until(lambda: self.http.get(bucket, self.key).status == 404, "the expiry")

    def test_conditions(self):
        def put(outcome, headers):
            return self.gives(outcome, self.http.put("ordered", self.key, "v", headers=headers))

        absent = self.http.get("ordered", self.key).context
        put("condition_failed", {"If-Match": "*"})
        first = put(204, {"If-None-Match": "*"}).headers["ETag"]
        put("condition_failed", {"If-None-Match": "*"})
        put("condition_failed", {"Coterie-Context": absent})
        second = put(204, {"If-Match": first})
        put("condition_failed", {"If-Match": first})
        put("invalid_argument", {"If-Match": first, "Coterie-Context": second.context})
        put("wrong_context", {"Coterie-Context": "AAAA"})
        self.assertEqual(self.http.get("ordered", self.key).headers["ETag"], second.headers["ETag"])
        self.gives("condition_failed",
                   self.http.delete("ordered", self.key, headers={"If-Match": first}))
        for name in ("If-Match", "If-None-Match"):
            self.gives(204, self.http.delete("ordered", self.key, headers={name: "*"}))
        self.gives("invalid_argument", self.http.put("default", self.key, "v",
                                                     headers={"If-Match": "*"}), "linearizable")

    def test_conditions_of_a_read(self):
        def read(bucket, match=None, none_match=None):
            given = {"If-Match": match, "If-None-Match": none_match}
            headers = {name: tags for name, tags in given.items() if tags}
            answer = self.http.get(bucket, self.key, headers=headers)
            with self.cluster.client() as other:
                other.connection.request("HEAD", key_path(bucket, self.key), headers=headers)
                head = other.connection.getresponse()
                self.assertEqual((head.status, head.headers["ETag"]),
                                 (answer.status, answer.headers["ETag"]))
            return answer

        for bucket in ("default", "ordered"):
            for given in (["*"], ['"0"'], [None, "*"], [None, '"0"']):
                self.gives("not_found", read(bucket, *given))
            tag = self.http.put(bucket, self.key, "v").headers["ETag"]
            self.assertEqual([read(bucket, *given).status for given in (
                ["*"], ['"0"'], [None, "*"], [None, '"0"'], ["*", "*"], ['"0"', "*"])],
                [200, 412, 304, 200, 304, 412])
        for tags, statuses in ((tag, (200, 304)), (f'"a,b" , {tag},"0"', (200, 304)),
                               (tag.strip('"'), (200, 304)), ("W/" + tag, (412, 304)),
                               (f'"a,{tag[1:-1]},b"', (412, 200)), ("nonsense", (412, 200))):
            self.assertEqual((read("ordered", tags).status, read("ordered", None, tags).status),
                             statuses, tags)
        same = read("ordered", None, tag)
        self.assertEqual((same.headers["ETag"], same.body), (tag, b""))
        self.http.put("ordered", self.key, "new")
        self.assertEqual(read("ordered", None, tag).body, b"new")
        self.http.put("default", self.key, "sibling", context="none")
        self.gives(300, read("default", None, "*"))

    def outcomes(self, key, *operations, **options):
        answer = self.gives(200, self.http.change("carts", key, *operations, **options))
        return [int(result["outcome"]) for result in answer.json["results"]]

    def test_counters(self):
        most = 2 ** 63 - 1
        self.assertEqual(self.outcomes("n", {"op": "add", "amount": str(most - 1)},
                                       {"op": "add", "amount": 1}), [most - 1, most])
        self.gives("overflow", self.http.change("carts", "n", {"op": "add", "amount": 1}))
        self.gives("wrong_type", self.http.change("carts", "n", {"op": "add_member", "member": ""}))
        self.assertEqual(self.http.get("carts", "n").json["values"],
                         [{"type": "counter", "value": str(most)}])
        self.gives("invalid_argument", self.http.change("default", "n", {"op": "read"}), "merge")

    def test_sets_maps_and_their_expiry(self):
        self.outcomes("set", {"op": "add_member", "member": "a"})
        seen = self.http.get("carts", "set").context
        self.outcomes("set", {"op": "add_member", "member": encoded(b"\xff")},
                      {"op": "add_member", "member": "b"}, {"op": "remove_member", "member": "b"})
        self.outcomes("set", {"op": "remove_key"}, context=seen)
        self.assertEqual(self.http.get("carts", "set").json["values"],
                         [{"type": "set", "members": [encoded(b"\xff")]}])
        results = self.http.change(
            "carts", "map", {"op": "set_field", "field": "name", "value": "Ann"},
            {"op": "set_field", "field": "gone", "value": ""},
            {"op": "remove_field", "field": "gone"},
            {"op": "add_to_field", "field": "visits", "amount": 2},
            {"op": "expire_at", "ms": 4_000_000_000_000}, {"op": "read"}).json["results"]
        self.assertEqual(results[-1]["value"], {
            "type": "map", "expires_ms": 4_000_000_000_000,
            "fields": [{"field": "name", "type": "text", "value": "Ann"},
                       {"field": "visits", "type": "counter", "value": "2"}]})
        self.assertEqual(self.outcomes("map", {"op": "persist"}, {"op": "persist"}), [1, 0])
        self.outcomes("text", {"op": "set_text", "value": "t"}, {"op": "expire_in", "ms": 900_000})
        self.assertIn("Coterie-Expires-Ms", self.http.get("carts", "text").headers)

    def test_a_batch_keeps_the_order_of_each_record(self):
        for bucket in (*KINDS, "carts"):
            key = {"key": self.key}
            results = self.http.batch(bucket, [
                *({"op": "put", "value": str(i)} | key for i in range(5)), {"op": "get"} | key,
                {"op": "delete"} | key, {"op": "get"} | key,
                {"op": "change", "operations": [{"op": "add", "amount": 7}]} | key,
                {"op": "put", "value": "x" * (2 << 20), "key": "large"},
            ], r=2, w=2, sloppy="false", durability="commit")
            self.assertEqual([values_of(results[i]["record"]) for i in (5, 7)], [["4"], []])
            self.assertEqual(list(results[8]), ["changed" if bucket == "carts" else "error"])
            self.assertEqual(results[9]["error"]["code"], "too_large")
        self.assertEqual(self.http.batch("default", []), [])

    def test_a_malformed_request_of_a_batch_fails_alone(self):
        put = {"op": "put", "key": self.key, "value": "v"}
        faults = (("have 401 bytes; at most 400", put | {"key": "x" * 401}),
                  ("the key is empty", put | {"key": ""}),
                  ("valid Base64", put | {"sort_key": {"base64": "?"}}),
                  ("one of: get, put", put | {"op": "set"}),
                  ("requests[9].ttl is unknown", put | {"ttl": 1}),
                  ("requests[11].value must be", put | {"value": 1}),
                  ("value must be", put | {"value": json.loads('{"a": [' * 20 + "]}" * 20)}),
                  ("context is damaged", put | {"context": "?"}),
                  ("; it has 0", {"op": "change", "key": self.key, "operations": []}),
                  ("must be a JSON object", None))
        for bucket in KINDS:
            requests = [each for at, (_, fault) in enumerate(faults)
                        for each in (put | {"value": str(at)}, fault)]
            *results, read = self.http.batch(bucket, [*requests, {"op": "get", "key": self.key}])
            self.assertEqual([list(each) for each in results[::2]], [["written"]] * len(faults))
            for (words, _), result in zip(faults, results[1::2]):
                self.assertIn(words, result["error"]["message"])
                self.assertFalse(result["error"]["retryable"])
            self.assertEqual(values_of(read["record"]), [str(len(faults) - 1)])
        self.assertEqual(list(self.http.batch("default", [7])[0]), ["error"])
        self.gives("too_large", self.http.send("POST", "/v1/buckets/default/batch",
                                               {"requests": [put] * 1001}),
                   "0 to 1000 objects; it has 1001")

    def test_ranges_of_a_key_and_of_a_bucket(self):
        for bucket, kind in (("many", "eventual"), ("registers", "linearizable")):
            self.cluster.create(bucket, "--kind", kind)
            # A scan of a linearizable bucket only names a large key.
            names = [(f"k{i}", "") for i in range(40)] + [("wide", f"{i:03}") for i in range(120)]
            names += [("small", str(i)) for i in range(9)]
            results = self.http.batch(bucket, [
                {"op": "put", "key": key, "sort_key": sort_key,
                 "value": "v" * (900 if key == "wide" else 1)} for key, sort_key in names])
            self.assertEqual({name for result in results for name in result}, {"written"})

            def read(limit=1000, **query):
                pages = list(self.http.pages(bucket, limit=limit, **query))
                self.assertLessEqual(max(map(len, pages)), limit)
                return [(each["key"], each["sort_key"]) for page in pages for each in page]

            for limit in (7, 1000):
                self.assertCountEqual(read(limit, r=2, sloppy="false"), names)
            self.assertCountEqual([name for p in range(16) for name in read(partition=p)], names)
            self.assertEqual(read(7, key="wide", to="030", **{"from": "010"}), names[50:70])
            self.assertEqual(len(read(key="d2lkZQ", key_encoding="base64")), 120)
            path = f"/v1/buckets/{bucket}/keys"
            cursor = self.http.send("GET", path, key="wide", limit=1).json["cursor"]
            self.gives("invalid_argument", self.http.send("GET", path, key="k1", cursor=cursor))
            self.gives("invalid_argument", self.http.send("GET", path, cursor="AAAA"))
            self.gives("invalid_argument", self.http.send("GET", path, to="a"))
            self.gives("invalid_argument", self.http.send("GET", path, partition=16))

    def fill(self, bucket, key, sort_keys, value="v"):
        results = self.http.batch(bucket, [
            {"op": "put", "key": key, "sort_key": each, "value": value} for each in sort_keys])
        self.assertEqual({name for result in results for name in result}, {"written"})

    def sort_keys(self, bucket, **query):
        return [each["sort_key"] for page in self.http.pages(bucket, key=self.key, **query)
                for each in page]

    def test_a_prefix_narrows_a_range(self):
        high = [encoded(b"b\xff"), encoded(b"b\xff\xff")]
        for bucket in KINDS:
            self.fill(bucket, self.key, ["", "a", "b", "b1", "b2", *high, "c"])
            for query, found in (({"prefix": "b"}, ["b", "b1", "b2", *high]),
                                 ({"prefix": b"b\xff"}, high), ({"prefix": "b", "to": "a"}, []),
                                 ({"prefix": "b", "from": "b1", "to": "b2"}, ["b1"])):
                self.assertEqual(self.sort_keys(bucket, limit=2, **query), found, bucket)
            pages = self.http.pages(bucket, key=encoded(self.key.encode())["base64"], prefix="Yv8",
                                    key_encoding="base64")
            self.assertEqual([each["sort_key"] for page in pages for each in page], high)
        path = "/v1/buckets/default/keys"
        for query in ({"prefix": "b"}, {"descending": "true"}):
            self.gives("invalid_argument", self.http.send("GET", path, **query), "parameter key")
        self.gives("invalid_argument", self.http.send("GET", path, only="values"), "keys or count")
        self.gives("too_large", self.http.send("GET", path, key="k", prefix="p" * 400), "401")

    def test_a_range_descends(self):
        names = ["", *(f"{i:02}" for i in range(30))]
        for bucket in (*KINDS, "carts"):
            self.fill(bucket, self.key, names)
            for limit in (1, 7, 1000):
                self.assertEqual(self.sort_keys(bucket, descending="true", limit=limit),
                                 names[::-1], bucket)
            for query in ({"from": "10", "to": "20"}, {"prefix": "1"}):
                self.assertEqual(self.sort_keys(bucket, descending="true", limit=3, **query),
                                 names[20:10:-1], bucket)
            path, query = f"/v1/buckets/{bucket}/keys", {"key": self.key, "limit": 1}
            for one, other in (("true", "false"), ("false", "true")):
                cursor = self.http.send("GET", path, descending=one, **query).json["cursor"]
                self.gives("invalid_argument", self.http.send(
                    "GET", path, descending=other, cursor=cursor, **query), "another range")

    def test_a_cursor_does_not_lead_out_of_the_range(self):
        for bucket in KINDS:
            self.fill(bucket, self.key, ["a1", "a2", "b1", "c1", "c2"])
            for descending in ("false", "true"):
                path = f"/v1/buckets/{bucket}/keys"
                query = {"key": self.key, "descending": descending}
                cursor = self.http.send("GET", path, limit=1, **query).json["cursor"]
                self.gives("invalid_argument", self.http.send(
                    "GET", path, prefix="b", cursor=cursor, **query), "cursor")

    def test_a_range_has_only_keys_or_only_a_count(self):
        wide = [f"{i:04}" for i in range(1200)]
        for bucket, kind in (("counted", "eventual"), ("counted-registers", "linearizable")):
            self.cluster.create(bucket, "--kind", kind)
            for half in (wide[:600], wide[600:]):
                self.fill(bucket, "wide", half, "v" * 200)
            self.fill(bucket, "small", ["", "a", "gone"], "")
            self.http.delete(bucket, "small", sort_key="gone")
            names = [("small", ""), ("small", "a"), *(("wide", each) for each in wide)]
            self.assertCountEqual([tuple(each.values()) for page in self.http.pages(
                bucket, only="keys", limit=500) for each in page], names)
            self.assertEqual(
                [self.http.count(bucket, limit=1, **query) for query in (
                    {}, {"key": "wide"}, {"key": "wide", "prefix": "01", "descending": "true"},
                    {"key": "absent"})], [len(names), len(wide), 100, 0], bucket)

    def put_orders(self, *totals):
        """The customer is the name of the test, and the sort keys count from 0."""
        for at, total in enumerate(totals):
            value = json.dumps({"customer": self.key, "total": total})
            self.gives(204, self.http.put("orders", self.key, value, sort_key=at))

    def pages_of_query(self, body=None, **query):
        while True:
            page = self.gives(200, self.http.find("orders", "by_customer", body, **query)).json
            yield page
            if page["cursor"] is None:
                return
            query["cursor"] = page["cursor"]

    def found(self, body=None, **query):
        return [int(record["sort_key"]) for page in self.pages_of_query(body, **query)
                for record in page["records"]]

    def test_a_query_takes_words_or_typed_values(self):
        big = 2**53
        self.put_orders(True, 7, 7.5, big, big + 1, "", "7", "a&b")
        for expected, query in (([1, 6], {"value": [self.key, 7]}), ([], {"value": [7, self.key]}),
                                ([5], {"value": [self.key, ""]}), ([7], {"prefix": "a&"}),
                                ([5, 6, 7], {"prefix": ""}), ([2], {"from": 7.1, "to": 8})):
            self.assertEqual(self.found(**{"value": self.key} | query), expected, query)
        for expected, value in (([0], True), ([], 1), ([1], 7.0), ([4], big + 1), ([6], "7"),
                                ([7], encoded(b"a&b"))):
            self.assertEqual(self.found({"equal": [self.key, value]}), expected, value)
        self.assertEqual(self.found({"equal": [self.key], "from": 7.5, "to": big + 1}), [2, 3])
        self.assertEqual(self.found({"equal": [self.key], "prefix": "a"}), [7])

    def test_a_query_includes_its_upper_bound_and_finds_null(self):
        self.put_orders(None, 7, 8, 9, "null")
        self.assertEqual(self.found(value=self.key, through=8, **{"from": 7}), [1, 2])
        self.assertEqual(self.found({"equal": [self.key], "through": 8}), [1, 2])
        self.assertEqual(self.found(value=[self.key, "null"]), [4])
        self.assertEqual(self.found(value=[self.key, "null"], null="true"), [0])
        self.assertEqual(self.found({"equal": [self.key, None]}), [0])

    def test_a_query_has_the_pages_of_a_range(self):
        # Texts with a long common start make the longest cursors.
        self.put_orders(*("x" * 1900 + str(at) for at in range(5)))
        key = encoded(self.key.encode())["base64"]
        for body, query in ((None, {"value": self.key}), ({"equal": [self.key]}, {})):
            pages = list(self.pages_of_query(body, limit=2, r="all", **query))
            self.assertEqual(max(len(page["records"]) for page in pages), 2)
            self.assertEqual([values_of(record) for page in pages for record in page["records"]],
                             [values_of(record) for page in self.http.pages("orders", key=self.key)
                              for record in page])
            self.assertEqual(self.found(body, descending="true", limit=2, only="keys", **query),
                             [4, 3, 2, 1, 0])
            self.assertEqual(self.found(body, key="other", **query), [])
            counts = self.pages_of_query(body, only="count", key=key, key_encoding="base64",
                                         **{name: key for name in query})
            self.assertEqual(sum(page["count"] for page in counts), 5)

    def test_a_query_returns_siblings_with_their_context(self):
        self.put_orders(1)
        self.http.put("orders", self.key, "no JSON", context="none", sort_key=0)
        record, = [record for page in self.pages_of_query(value=self.key)
                   for record in page["records"]]
        self.assertEqual(len(record["values"]), 2)
        self.gives(204, self.http.delete("orders", self.key, context=record["context"], sort_key=0))
        self.assertEqual(self.found(value=self.key), [])

    def test_a_wrong_query_is_named(self):
        self.assertEqual(self.http.send("GET", "/v1/buckets/orders/indexes").json["indexes"], [
            {"name": "by_customer", "fields": ["customer", "total"], "terms": "plain"}])
        self.gives("invalid_argument", self.http.find("orders", "absent"), "by_customer")
        for words, body, query in (("3 equal values", None, {"value": [1, 2, 3]}),
                                   ("5 values", None, {"value": [1] * 5}),
                                   ("cursor", None, {"cursor": "AAAA"}),
                                   ("cursor", {}, {"cursor": "?"}), ("from", {}, {"from": 1}),
                                   ("twice", None, {"to": [1, 2]}), ("null", {"to": None}, {}),
                                   ("equal[0]", {"equal": [[]]}, {}), ("stop", {"stop": 1}, {}),
                                   ("prefix", {"prefix": 1}, {}),
                                   ("different types", {"from": 1, "to": "a"}, {})):
            answer = self.client().find("orders", "by_customer", body, **query)
            self.gives("invalid_argument", answer, words)
        self.gives("too_large", self.http.find("orders", "by_customer", key="k" * 2000))

    def test_a_range_is_deleted(self):
        def delete(bucket, **query):
            answer = self.gives(200, self.http.delete_range(bucket, **{"key": self.key} | query))
            if answer.json["done"]:
                return answer.json["deleted"]
            return answer.json["deleted"] + delete(bucket, **query | {"from": answer.json["next"]})

        names = [f"{i:03}" for i in range(200)]
        for bucket in (*KINDS, "carts"):
            self.fill(bucket, self.key, ["", *names])
            self.fill(bucket, self.key + "2", ["000"])
            self.assertEqual(delete(bucket, to="020", **{"from": "010"}), 10)
            self.assertEqual(delete(bucket, prefix="01", r=2, w="all", sloppy="false",
                                    durability="commit"), 0)
            self.assertEqual(delete(bucket, prefix="1", to="0"), 0)
            self.assertEqual(delete(bucket, key=encoded(self.key.encode())["base64"], prefix="MTk",
                                    key_encoding="base64"), 10)
            self.assertEqual(self.sort_keys(bucket), ["", *names[:10], *names[20:190]])
            self.assertEqual((delete(bucket), self.sort_keys(bucket)), (181, []))
            self.gives(200, self.http.get(bucket, self.key + "2", sort_key="000"))

    def test_the_delete_of_a_range_refuses_what_it_would_ignore(self):
        for bucket in ("default", "ordered"):
            self.fill(bucket, self.key, ["", "a"])
            self.gives("invalid_argument", self.http.delete_range(bucket), "parameter key")
            self.gives("invalid_argument", self.http.delete_range(bucket, key=""), "not empty")
            for words, options in (
                    *(("is empty", {name: ""}) for name in ("from", "to", "prefix")),
                    *(("no parameter", {name: "1"}) for name in (
                        "limit", "cursor", "descending", "only", "sort_key", "partition")),
                    *(("does not apply", {"headers": {name: "*"}}) for name in (
                        "If-Match", "If-None-Match", "If-Unmodified-Since", "Coterie-Context")),
                    ("no body", {"body": {"to": "a"}})):
                self.gives("invalid_argument",
                           self.client().delete_range(bucket, key=self.key, **options), words)
            self.gives("too_large", self.http.delete_range(bucket, key=self.key, to="x" * 400))
            self.assertEqual(self.sort_keys(bucket), ["", "a"])

    def test_a_transaction_changes_all_keys_or_none(self):
        def move(expected):
            return self.http.transact(
                {"op": "add", "key": "bob", "amount": 30},
                {"op": "add", "key": "ann", "amount": "-30", "if": {"value": expected}}).json

        self.http.transact({"op": "put", "key": "ann", "value": "100", "if": {"present": False}})
        self.assertEqual([each["value"] for each in move("100")["records"]], ["30", "70"])
        again = move("100")
        self.assertEqual((again["applied"], again["failed"]), (False, 1))
        self.assertEqual(self.http.get("ordered", "bob").body, b"30")
        records = self.http.transact(
            {"op": "append", "key": "ann", "value": "!"},
            {"op": "expire", "key": "ann", "ttl_ms": 900_000},
            {"op": "clear", "key": "bob"}, {"op": "delete", "key": "cy"}).json["records"]
        self.assertEqual((records[1]["value"], "expires_ms" in records[1]), ("70!", True))
        self.gives("not_found", self.http.get("ordered", "bob"))
        self.gives("invalid_argument", self.http.transact({"op": "read", "key": "a"},
                                                          bucket="default"), "linearizable")

    def test_a_transaction_waits_for_a_change(self):
        read = {"op": "read", "key": self.key}
        revision = self.http.transact(read | {"op": "put", "value": "old"}).json["revision"]
        began = time.monotonic()
        self.assertEqual(self.http.transact(read, after_revision=revision, wait_ms=300)
                         .json["revision"], revision)
        self.assertGreater(time.monotonic() - began, 0.29)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            waits = pool.submit(self.client(1).transact, read, after_revision=revision,
                                wait_ms=60_000)
            self.assertFalse(concurrent.futures.wait([waits], 0.3).done)
            self.http.put("ordered", self.key, "new")
            self.assertEqual(waits.result(50).json["records"][0]["value"], "new")

    def test_the_feed_follows_and_goes_on_at_another_node(self):
        for bucket in ("fed", "log"):
            keys = [f"k{i}" for i in range(20)]
            self.http.batch(bucket, [{"op": "put", "key": key, "value": "1"} for key in keys])
            parts = [list(self.client().feed(bucket, follow="false", part=part, parts=2).lines())
                     for part in (1, 2)]
            self.assertEqual({each["key"] for each in records_in(parts[0] + parts[1])}, set(keys))
            live = self.client(1).feed(bucket, from_now="true").lines()
            cursor = next(live)["cursor"]
            self.http.put(bucket, "late", ALL_BYTES)
            self.assertEqual(next(values_of(each) for page in live for each in records_in([page])
                                  if each["key"] == "late"), [encoded(ALL_BYTES)])
            self.http.delete(bucket, "late")
            path = f"/v1/buckets/{bucket}/feed"
            for answer in (self.client(2).feed(bucket, cursor=cursor, follow="false"),
                           self.client(2).send("POST", path, {"cursor": cursor}, follow="false",
                                               from_now="true", part=1, parts=1)):
                last = {each["key"]: each["values"] for each in records_in(answer.lines())}
                self.assertEqual(last["late"], [])
        self.gives("invalid_argument", self.http.feed("default"), "--feed")
        self.gives("invalid_argument", self.http.feed("fed", cursor=cursor), "belongs")
        self.gives("corrupt", self.http.feed("fed", cursor=cursor[:20]))

    def test_the_feed_shows_merged_values(self):
        self.outcomes(self.key, {"op": "add_member", "member": "tea"})
        events = records_in(self.http.feed("carts", follow="false").lines())
        self.assertEqual([each["values"] for each in events if each["key"] == self.key][-1],
                         [{"type": "set", "members": ["tea"]}])

    def test_the_cluster_keeps_the_cursor_of_a_named_reader(self):
        path, part = "/v1/buckets/fed/readers/indexer", {"part": 2, "parts": 2}
        cursor = next(self.client().feed("fed", **part).lines())["cursor"]
        self.gives("not_found", self.http.send("GET", path, **part))
        body = {"cursor": cursor, "revision": 0}
        stored = self.gives(200, self.http.send("PUT", path, body, **part)).json
        self.gives("condition_failed", self.http.send("PUT", path, body, **part))
        self.gives("invalid_argument", self.http.send("PUT", path, {"cursor": "AAAA"}))
        self.assertEqual(self.client(1).send("GET", path, **part).json, stored)
        self.assertEqual(stored["cursor"], cursor)
        wait_until(lambda: "indexer/2of2" in str(self.cluster.peers[0].get("/v1/status")),
                   "the reader in the status")
        self.gives(204, self.http.send("DELETE", path, **part))
        self.gives("not_found", self.http.send("GET", path, **part))

    def test_a_node_describes_the_cluster(self):
        nodes = self.http.send("GET", "/v1/nodes").json["nodes"]
        self.assertCountEqual([(node["address"], node["self"]) for node in nodes],
                              [(peer.address("http"), at == 0)
                               for at, peer in enumerate(self.cluster.peers)])
        self.assertIn({"name": "carts", "kind": "eventual", "resolver": "merge", "feed": True},
                      self.http.send("GET", "/v1/buckets").json["buckets"])
        self.gives("unknown_bucket", self.http.get("system%20accounts", "users"))
        self.gives(200, self.http.send("GET", "/livez"))
        self.http.get("default", "any")
        wait_until(lambda: any('protocol="http"' in peer.get_text("/metrics")
                               for peer in self.cluster.peers), "the metrics of the port")

    def test_a_mistyped_bucket_is_not_retryable(self):
        wait_until(lambda: not self.http.get("defualt", self.key).error["retryable"],
                   "the final error")
        self.gives("unknown_bucket", self.http.get("defualt", self.key), '"defualt"; see')

    def test_a_bucket_above_its_rate_limit_answers_429(self):
        self.cluster.create("metered")
        self.cluster.admin("bucket", "set", "metered", "--max-rate", "2")
        gets = [{"op": "get", "key": str(i)} for i in range(50)]

        def is_limited(error):
            return error.get("reason") == "rate_limited" and error["retryable"]

        wait_until(lambda: any(is_limited(each.get("error", {}))
                               for each in self.http.batch("metered", gets)), "a refusal")
        answer = next(each for each in (self.http.get("metered", "k") for _ in range(50))
                      if each.status == 429)
        self.assertTrue(is_limited(answer.error))
        self.assertEqual(int(answer.headers["Retry-After"]),
                         math.ceil(answer.error["retry_after_ms"] / 1000))
        # The limit never allows the scans of all partitions at once, so the count needs a cursor.
        wait_until(lambda: self.http.send("GET", "/v1/buckets/metered/keys", only="count").status
                   == 200, "a page of the empty bucket")

    def test_a_batch_begins_nothing_after_a_rate_limit(self):
        def refusals():
            metrics = "".join(peer.get_text("/metrics") for peer in self.cluster.peers)
            return sum(map(int, re.findall(r'rate_limited_total{bucket="slow"} (\d+)', metrics)))

        self.cluster.create("slow", "--max-rate", "2")
        gets = [{"op": "get", "key": str(i)} for i in range(1000)]
        wait_until(lambda: self.http.batch("slow", gets)[-1].get("error", {}).get("reason")
                   == "rate_limited", "a refusal")
        wait_until(refusals, "the metric")
        self.assertLess(refusals(), 500)

    def test_the_node_has_only_the_methods_and_parameters_of_the_file(self):
        for operation in contract.OPERATIONS:
            path = re.sub(r"\{\w+\}", "default", operation.path)
            message = self.http.send(operation.method, path, unknown=1).error["message"]
            self.assertEqual(set(message.partition("it has: ")[2].split()), operation.query)
            self.assertCountEqual(
                self.http.send("PATCH", path).headers["Allow"].split(", "),
                [each.method for each in contract.OPERATIONS if each.path == operation.path])

    def test_bad_input_gets_a_clear_error_and_changes_nothing(self):
        path, batch = key_path("default", self.key), "/v1/buckets/default/batch"
        put = {"op": "put", "key": self.key, "value": "v"}
        for words, method, url, body in (
                ("ttl_ms must be", "PUT", path + "?ttl_ms=0", "v"),
                ("w must be", "PUT", path + "?w=most", "v"),
                ("given twice", "PUT", path + "?w=1&w=2", "v"),
                ("no parameter", "PUT", path + "?%ff=1", "v"),
                ("hexadecimal", "PUT", path + "%f", "v"),
                ("hexadecimal", "PUT", path + "?sort_key=%", "v"),
                ("is empty", "PUT", key_path("default", ""), "v"),
                ("no body", "GET", path, "v"),
                ("use PUT", "POST", path, "v"),
                ("not valid JSON", "POST", batch, '{"requests": ['),
                ("must be a JSON object", "POST", batch, "[]"),
                ("requests must be a list", "POST", batch, {"requests": put}),
                ("ttl is unknown", "POST", batch, {"requests": [put], "ttl": 1}),
                ("whole number", "POST", key_path("carts", self.key),
                 {"operations": [{"op": "add", "amount": 2 ** 63}]}),
                ("all read", "POST", "/v1/buckets/ordered/transaction",
                 {"steps": [put], "after_revision": 1})):
            with self.subTest(words):
                self.gives("invalid_argument", self.client().send(method, url, body), words)
        for method, url, body in (("PUT", path, bytes((1 << 20) + 1)),
                                  ("PUT", path, iter([bytes(1 << 20), b"x"])),
                                  ("PUT", path + "x" * 400, "v"),
                                  ("GET", path + "x" * 40_000, None),
                                  ("POST", batch, "[" * 100_000),
                                  ("POST", batch, {"requests": [put] * 1001})):
            self.gives("too_large", self.client().send(method, url, body))
        for headers in ({"Coterie-Context": "?"}, {"Content-Encoding": "gzip"},
                        {"Content-Range": "bytes 4-4/5"}):
            self.gives("invalid_argument", self.client().send("PUT", path, "v", headers))
        self.gives("not_found", self.http.send("GET", "/v1/keys"))
        self.gives("not_found", self.http.send("GET", path))

    def test_pipelines_large_bodies_and_head(self):
        value, path = ALL_BYTES * 4096, key_path("default", self.key)
        peer = self.cluster.peers[0]
        with socket.create_connection((peer.host, peer.ports["http"]), PATIENCE) as connection:
            connection.sendall(f"PUT {path} HTTP/1.1\r\nContent-Length: {len(value)}\r\n"
                               "Expect: 100-continue\r\n\r\n".encode())
            self.assertIn(b"100 Continue", connection.recv(100))
            connection.sendall(value + f"HEAD {path} HTTP/1.1\r\n\r\n"
                               f"GET {path} HTTP/1.1\r\nConnection: close\r\n\r\n".encode())
            with connection.makefile("rb") as answers:
                put, head, get, body = answers.read().split(b"\r\n\r\n", 3)
        self.assertEqual([each[9:12] for each in (put, head, get)], [b"204", b"200", b"200"])
        self.assertIn(b"Content-Length: 1048576", head)
        self.assertTrue(body == value)
        with socket.create_connection((peer.host, peer.ports["http"]), PATIENCE) as connection:
            connection.sendall(b"*1\r\n$4\r\nPING\r\n")
            with http.client.HTTPResponse(connection) as response:
                response.begin()
                self.gives("invalid_argument", Answer(response, None), "HTTP/1.1")

    def test_web_pages_stay_out_and_values_never_run(self):
        self.http.put("default", self.key, "<script>", headers={"Content-Type": "text/html"})
        headers = self.http.get("default", self.key).headers
        self.assertEqual((headers["Content-Type"], headers["X-Content-Type-Options"]),
                         ("application/octet-stream", "nosniff"))
        self.assertIn("sandbox", headers["Content-Security-Policy"])
        as_json = {"Content-Type": "application/json"}
        for outcome, given in ((200, {"Host": "localhost:1"}), (200, {"Host": "shop.test"}),
                               ("forbidden", {"Host": "other.test"}),
                               ("forbidden", {"Origin": "http://other.test"} | as_json),
                               ("forbidden", {"Origin": "null"} | as_json),
                               ("forbidden", {"Origin": "http://127.0.0.1:1"}),
                               (200, {"Origin": "https://shop.test"} | as_json)):
            self.gives(outcome, self.client().send("POST", "/v1/buckets/default/batch",
                                                   {"requests": []}, given))
        self.gives(200, self.http.send("GET", "/readyz", headers={"Host": "balancer.test"}))


class ApiInSessions(WithCluster):
    def in_session(self, method, path, body=None, **query):
        answer = self.http.send(method, path, body, {"Coterie-Session": self.token}, **query)
        self.token = answer.headers["Coterie-Session"]
        return answer

    def test_each_request_for_records_gives_the_next_token(self):
        self.cluster.create("sets", "--resolver", "merge")
        self.cluster.admin("index", "create", "newest", "by_tag", "--field", "tag")
        self.token, key, keys = "none", key_path("newest", "k"), "/v1/buckets/newest/keys"
        self.gives("not_found", self.in_session("GET", key, r=1))
        self.gives(204, self.in_session("PUT", key, '{"tag": "x"}'))
        self.assertIn(".", self.token)
        self.gives(200, self.in_session("GET", key, r=1))
        self.assertEqual(len(self.in_session("GET", keys, key="k", r=1).json["records"]), 1)
        index = "/v1/buckets/newest/indexes/by_tag"
        self.cluster.wait_for(index)
        self.assertEqual(len(self.in_session("GET", index, r=1).json["records"]), 1)
        self.assertEqual(len(self.in_session("POST", index, {"equal": ["x"]}).json["records"]), 1)
        self.gives(200, self.in_session("POST", "/v1/buckets/newest/batch",
                                        {"requests": [{"op": "put", "key": "k", "value": "v"}]}))
        self.assertEqual(self.in_session("DELETE", keys, key="k").json["deleted"], 1)
        self.gives(204, self.in_session("DELETE", key))
        changed = self.in_session("POST", key_path("sets", "k"), {"operations": [{"op": "read"}]})
        at_least = {"Coterie-At-Least": changed.json["version"]}
        self.gives("not_found", self.http.send("GET", key_path("sets", "k"), None, at_least, r=1))
        before = self.token
        self.gives(204, self.in_session("PUT", key_path("ordered", "k"), "v"))
        self.assertEqual(self.token, before)

    def test_a_context_must_belong_to_its_key_and_a_token_must_be_whole(self):
        context = self.http.put("default", "one", "v").context
        for outcome, key, headers in ((200, "one", {"Coterie-At-Least": context}),
                                      ("wrong_context", "other", {"Coterie-At-Least": context}),
                                      ("invalid_argument", "one", {"Coterie-At-Least": "?"}),
                                      ("invalid_argument", "one", {"Coterie-Session": "AQEA"}),
                                      ("too_large", "one", {"Coterie-Session": "A" * 25000})):
            self.gives(outcome, self.http.send("GET", key_path("default", key), None, headers, r=1))
        at_least = {"Coterie-At-Least": context}
        self.gives("invalid_argument", words="only the get of one key",
                   answer=self.http.send("GET", "/v1/buckets/default/keys", None, at_least))

    def test_a_page_of_fewer_owners_than_the_bucket_asks_for_is_weak(self):
        self.cluster.create("tagged")
        self.cluster.admin("index", "create", "tagged", "by_tag", "--field", "tag")
        index, keys = "/v1/buckets/tagged/indexes/by_tag", "/v1/buckets/tagged/keys"
        self.cluster.wait_for(index)
        self.gives(204, self.http.send("PUT", key_path("tagged", "k"), '{"tag": "x"}', w="all"))
        for path, query in ((index, {}), (keys, {}), (keys, {"key": "k"}), (keys, {"key": "no"})):
            for shape in ({}, {"only": "keys"}, {"only": "count"}):
                for r, weak in ((1, True), (2, None)):
                    page = self.http.send("GET", path, r=r, **query, **shape)
                    self.assertEqual(page.json.get("weak"), weak)
                    self.assertEqual(page.headers.get("Coterie-Weak"), weak and "true")
                    for record in [] if shape else page.json["records"]:
                        self.assertEqual(record.get("weak"), weak)

    def test_another_cluster_refuses_a_token(self):
        self.token, key, keys = "none", key_path("default", "k"), "/v1/buckets/default/keys"
        self.gives(204, self.in_session("PUT", key, "v"))
        own, other = self.token, self.enterContext(HttpCluster(peers=1))
        other.start()
        other.admin("index", "create", "default", "by_tag", "--field", "tag")
        index = "/v1/buckets/default/indexes/by_tag"
        other.wait_for(index)
        self.http = self.enterContext(other.client())
        self.token = "none"
        self.assertEqual(self.in_session("GET", index).json["records"], [])
        self.assertIn(".", self.token)
        self.gives("invalid_argument", self.client().send(
            "GET", key, None, {"Coterie-Session": self.token}), "another cluster")
        self.token = own
        for answer in (self.in_session("GET", key), self.in_session("PUT", key, "v"),
                       self.in_session("GET", keys, key="k"),
                       self.in_session("DELETE", keys, key="k"), self.in_session("GET", index)):
            self.gives("invalid_argument", answer, "another cluster")
            self.assertEqual(answer.error["reason"], "bad_session")
        self.assertEqual(self.token, own)


class Coverage(unittest.TestCase):
    @unittest.skipIf(set(sys.argv[1:]) - {"-v"}, "only some tests have run")
    def test_the_tests_above_use_everything_in_the_file(self):
        self.assertEqual({f"{each.method} {each.path}": each.unused()
                          for each in contract.OPERATIONS if each.unused()}, {})


if __name__ == "__main__":
    unittest.main(verbosity=2)
