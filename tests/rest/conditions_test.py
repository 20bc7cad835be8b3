"""Bounds, writes with lists of ETags, and writes to which no condition in a header applies."""

import concurrent.futures
import unittest

from http_cluster import WithCluster


class Conditions(WithCluster):
    @classmethod
    def prepare(cls):
        cls.cluster.start()
        cls.cluster.create("log", "--kind", "linearizable", "--feed", "1h")

    def test_a_write_takes_lists_of_etags(self):
        for write in (lambda **given: self.http.put("ordered", self.key, "new", **given),
                      lambda **given: self.http.delete("ordered", self.key, **given)):
            for match, none_match, outcome in (
                    ('"a,b", "1{0}" ,"{0}"', None, 204), ('"1{0}", "x"', None, "condition_failed"),
                    ('W/"{0}"', None, "condition_failed"), ('"x"', None, "condition_failed"),
                    (None, '"1{0}", "x"', 204), (None, '"x", W/"{0}"', "condition_failed"),
                    ("*", '"x"', 204), ('"{0}"', "*", "condition_failed"),
                    ("x", None, "invalid_argument"), (None, '"{0}', "invalid_argument"),
                    (None, '"x" "{0}"', "invalid_argument")):
                revision = self.http.put("ordered", self.key, "old").headers["ETag"].strip('"')
                given = {"If-Match": match, "If-None-Match": none_match}
                headers = {name: tags.format(revision) for name, tags in given.items() if tags}
                self.gives(outcome, write(headers=headers))
                self.assertEqual(self.http.get("ordered", self.key).body == b"old", outcome != 204)
        self.http.delete("ordered", self.key)
        for outcome, name in (("condition_failed", "If-Match"), (204, "If-None-Match")):
            self.gives(outcome, self.http.put("ordered", self.key, "v", headers={name: '"1", "2"'}))

    def test_only_one_of_several_writes_with_the_same_list_succeeds(self):
        tags = '"x", ' + self.http.put("ordered", self.key, "old").headers["ETag"]

        def status(client):
            return client.put("ordered", self.key, "new", headers={"If-Match": tags}).status

        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            statuses = pool.map(status, [self.client() for _ in range(8)])
        self.assertEqual(sorted(statuses), [204] + [412] * 7)

    def test_buyers_at_all_nodes_never_take_more_than_the_stock(self):
        self.http.put("ordered", self.key, "25")
        take = {"op": "add", "key": self.key, "amount": -1, "if": {"at_least": 1}}

        def buy(client):
            order = {"op": "add", "key": f"{self.key} orders", "amount": 1}
            return sum(client.transact(order, take).json["applied"] for _ in range(5))

        with concurrent.futures.ThreadPoolExecutor(9) as pool:
            self.assertEqual(sum(pool.map(buy, [self.client(at % 3) for at in range(9)])), 25)
        self.assertEqual([self.http.get("ordered", self.key + end).body for end in ("", " orders")],
                         [b"0", b"25"])

    def test_a_bound_that_cannot_work_is_refused(self):
        self.http.put("ordered", self.key, '{"stock": 1}')
        take = {"op": "add", "key": "stock", "amount": -1, "if": {"at_least": 0}}
        for words, steps in (
                ("an earlier step", [take, {"op": "read", "key": "other"}, take]),
                ("record of its own", [take, take | {"key": self.key}]),
                ("below at_least", [take | {"if": {"at_least": 2, "at_most": 1}}]),
                ("at_least", [take | {"if": {"at_least": 1.5}}]),
                ("atleast", [take | {"if": {"atleast": 1}}]),
                ("null", [take | {"if": {"revision": None}}]),
                ("is missing", [take | {"if": {}}]),
                ("has either", [take | {"if": {"present": True, "at_least": 1}}])):
            self.gives("invalid_argument", self.http.transact(*steps), words)
        self.gives("invalid_argument", self.http.change("ordered", self.key, {"op": "read"}),
                   "/v1/buckets/ordered/transaction")
        self.gives("not_found", self.http.get("ordered", "stock"))

    def test_no_write_ignores_a_condition(self):
        put = {"op": "put", "key": self.key, "value": "v"}
        blind = [("POST", "transaction", {"steps": [put]}), ("POST", "batch", {"requests": [put]})]
        readers = [("PUT", "readers/copy", {"cursor": "a"}), ("DELETE", "readers/copy", None)]
        for name in ("If-Match", "If-None-Match", "Coterie-Context"):
            for method, path, body in blind if name == "Coterie-Context" else blind + readers:
                answer = self.http.send(method, "/v1/buckets/log/" + path, body, {name: "*"})
                self.gives("invalid_argument", answer, "for one key")
        self.gives("not_found", self.http.get("log", self.key))

    def test_a_header_that_changes_no_outcome_is_ignored(self):
        for name, value in (("Coterie-Context", "AA"), ("If-None-Match", '"x"')):
            context = self.http.put("log", self.key, "old").headers["Coterie-Context"]
            put = {"op": "put", "key": self.key}
            for path, body in (
                    ("batch", {"requests": [put | {"value": "batch", "context": context}]}),
                    ("transaction", {"steps": [put | {"value": "transaction",
                                                      "if": {"value": "batch"}}]})):
                answer = self.http.send("POST", "/v1/buckets/log/" + path, body, {name: value})
                self.gives(200, answer)
                self.assertEqual(self.http.get("log", self.key).body, path.encode())
            self.gives(204, self.http.send("DELETE", "/v1/buckets/log/readers/copy", None,
                                           {name: value}))


if __name__ == "__main__":
    unittest.main(verbosity=2)
