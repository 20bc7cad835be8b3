"""The HTTP port while a node still runs the last release."""

import os
import unittest

from http_cluster import HttpCluster, key_path
from cluster import wait_until
from releases import LAST, LAST_OF_0_2, node_of
from safe_cluster import SafeCluster

KEYS = [f"k{i}" for i in range(40)]


class HalfUpgraded(HttpCluster):
    """The last peer runs a release that has no HTTP port."""

    def configure(self, peer, zone, cluster):
        if peer is self.peers[-1]:
            peer.program = node_of(LAST_OF_0_2)
            SafeCluster.configure(self, peer, zone, cluster)
        else:
            super().configure(peer, zone, cluster)


class Upgrade(unittest.TestCase):
    def test_ranges_and_the_feed_have_the_keys_of_all_nodes_on_encrypted_disks(self):
        cluster = self.enterContext(HalfUpgraded(peers=4))
        for peer in cluster.peers:
            cluster.set_storage_keys(peer, os.urandom(32).hex())
        cluster.start()
        for bucket in ("eventual", "linearizable"):
            cluster.create(bucket, "--kind", bucket, "--feed", "1h")
            http, reader = (self.enterContext(cluster.client(at)) for at in (0, 1))
            lines, seen = reader.feed(bucket, from_now="true").lines(), set()
            next(lines)
            http.batch(bucket, [{"op": "put", "key": key, "value": "v" * 5000} for key in KEYS])
            self.assertCountEqual([each["key"] for page in http.pages(bucket) for each in page],
                                  KEYS)

            def has_all_events():
                seen.update(event.get("key") for event in next(lines)["events"])
                return seen.issuperset(KEYS)

            wait_until(has_all_events, f"the events of {bucket}")

    def test_a_session_is_served_by_a_new_owner_or_refused_before_it_writes(self):
        cluster = self.enterContext(HalfUpgraded(peers=4))
        cluster.start()
        http, outcomes = self.enterContext(cluster.client()), set()
        for key in KEYS:
            written = http.put("default", key, "v", headers={"Coterie-Session": "none"})
            outcomes.add(written.outcome)
            read = http.send("GET", key_path("default", key), r="all")
            self.assertEqual(read.status, 200 if written.status == 204 else 404)
        self.assertEqual(outcomes, {204, "unsupported_version"})

    def test_a_node_of_the_last_release_heeds_the_tokens_of_a_lone_new_node(self):
        cluster = self.enterContext(HttpCluster())
        lone, other, old = cluster.peers
        old.program = node_of(LAST)
        cluster.start()
        token = "none"

        def send(http, method, key, body=None, **query):
            nonlocal token
            answer = http.send(method, key_path("newest", key), body, {"Coterie-Session": token},
                               **query)
            token = answer.headers["Coterie-Session"]
            return answer.outcome

        other.terminate()
        old.terminate()
        keys = [f"weak{number}" for number in range(80)]
        with cluster.client(0) as http:
            self.assertEqual({send(http, "PUT", key, "v", w=1) for key in keys}, {204})
        lone.terminate()
        other.start()
        old.start()
        cluster.wait_for("/v1/buckets/newest")
        with cluster.client(2) as http:
            for key in (keys[0], keys[-1]):
                self.assertIn(send(http, "GET", key, r=1), ("unavailable", "expired"))
        lone.start()
        for at in (2, 1):
            with cluster.client(at) as http:
                wait_until(lambda: send(http, "GET", keys[at], r=1) == 200, "a read of all owners")


if __name__ == "__main__":
    unittest.main(verbosity=2)
