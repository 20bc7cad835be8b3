"""Prechecks in a cluster with more nodes than copies, and beside a node of the last release."""

import concurrent.futures
import time
import unittest

from http_cluster import HttpCluster, WithCluster
from cluster import wait_until
from releases import LAST, node_of

BUCKETS = ("default", "newest", "loose", "ordered")
FAILED = "condition_failed"


class Prechecks(WithCluster):
    options = {"peers": 4, "shards": 2}

    def test_a_write_is_refused_after_a_conflicting_one(self):
        other = self.client(1)
        for bucket in BUCKETS:
            for value in ("small", "large" * 50_000):
                key = self.key + value[:5]
                first = self.gives(204, self.http.put(bucket, key, value, precheck="absent"))
                self.gives(FAILED, other.put(bucket, key, "rival", precheck="absent"))
                stale = {"context": first.context, "precheck": "unchanged"}
                self.gives(204, other.put(bucket, key, value + "2", **stale))
                self.gives(FAILED, self.http.put(bucket, key, "stale", **stale))
                self.gives(FAILED, self.http.delete(bucket, key, **stale))
                read = self.http.get(bucket, key)
                self.assertEqual(read.body.decode(), value + "2")
                fresh = {"context": read.context, "precheck": "unchanged"}
                self.gives(204, other.delete(bucket, key, **fresh))
                self.gives(FAILED, self.http.put(bucket, key, "back", **fresh))
                self.gives(204, self.http.put(bucket, key, "anew", precheck="absent"))
                self.assertEqual(other.get(bucket, key).body, b"anew")

    def test_an_expired_record_is_absent(self):
        for bucket in BUCKETS:
            context = self.http.put(bucket, self.key, "old", ttl_ms=1).context
            wait_until(lambda at=bucket: self.http.get(at, self.key).status == 404, "the expiry")
            self.gives(FAILED, self.http.put(bucket, self.key, "back", context=context,
                                             precheck="unchanged"))
            of_nothing = self.http.get(bucket, self.key).context
            self.assertIn(self.http.put(bucket, self.key, "back", context=of_nothing,
                                        precheck="unchanged").status, (400, 412))
            self.gives(204, self.http.put(bucket, self.key, "new", precheck="absent"))

    def test_rivals_at_all_nodes_meet_at_the_first_owner(self):
        clients = [self.client(at % 4) for at in range(8)]
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            winners = [list(pool.map(lambda http, key=f"{self.key}{at}": http.put(
                "newest", key, "v", precheck="absent").status, clients)).count(204)
                for at in range(20)]
        # While the first owner is slow, another one takes writes too, so two puts may both pass.
        self.assertGreaterEqual(winners.count(1), 18, winners)
        self.assertNotIn(0, winners)

    def test_a_batch_has_prechecks_and_times_of_expiry(self):
        ends = round(time.time() * 1000) + 3_600_000
        put = {"op": "put", "key": self.key, "value": "v"}
        for bucket in BUCKETS:
            results = self.http.batch(bucket, [put | {"precheck": "absent", "expires_ms": ends},
                                               put | {"precheck": "absent"},
                                               {"op": "get", "key": self.key}])
            self.assertEqual(results[1]["error"]["code"], FAILED)
            self.assertEqual(results[2]["record"]["values"][0]["expires_ms"], ends)
        results = self.http.batch("default", [put | {"expires_ms": ends // 1000},
                                              put | {"expires_ms": ends, "ttl_ms": 5}])
        self.assertEqual([each["error"]["code"] for each in results], ["invalid_argument"] * 2)

    def test_a_precheck_that_cannot_work_is_refused(self):
        self.cluster.create("merging", "--resolver", "merge")
        put = self.http.put
        for words, answer in (
                ("needs the context", put("newest", self.key, "v", precheck="unchanged")),
                ("needs the context", put("ordered", self.key, "v", precheck="unchanged")),
                ("needs the context", self.http.delete("default", self.key, precheck="unchanged")),
                ("a delete cannot", self.http.delete("default", self.key, precheck="absent")),
                ("merging", put("merging", self.key, "v", precheck="absent")),
                ("sloppy", put("loose", self.key, "v", precheck="absent", sloppy="true")),
                ("unchanged or absent", put("default", self.key, "v", precheck="")),
                ("only one of", put("ordered", self.key, "v", precheck="absent",
                                    headers={"If-Match": "*"}))):
            self.gives("invalid_argument", answer, words)


class Upgrade(unittest.TestCase):
    def test_prechecks_and_bounds_are_refused_until_the_last_node_is_upgraded(self):
        cluster = self.enterContext(HttpCluster())
        old = cluster.peers[-1]
        new_program, old.program = old.program, node_of(LAST)
        cluster.start()
        http = self.enterContext(cluster.client())
        add = {"op": "add", "key": "k", "amount": 1, "if": {"at_most": 0}}
        for answer in (http.put("newest", "k", "v", precheck="absent"), http.transact(add)):
            self.assertEqual(answer.outcome, "refused")
            self.assertIn("need a newer version on all nodes", answer.error["message"])
        old.terminate()
        old.program = new_program
        old.start()
        wait_until(lambda: http.put("newest", "k", "v", precheck="absent").status == 204,
                   "the end of the upgrade")
        wait_until(lambda: http.transact(add).json.get("applied"), "an applied bound")


if __name__ == "__main__":
    unittest.main(verbosity=2)
