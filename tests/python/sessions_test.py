"""Sessions and gets with a context, on real nodes of which some are cut off or away."""

import concurrent.futures
import json
import re
import unittest
import urllib.request
from unittest import mock

from local_nodes import LocalNodes, async_client, coterie

from cluster import wait_until

KINDS = ("siblings", "lww", "merge")


class WithNodes(unittest.TestCase):
    shape, quorums = "--nodes 3", ""

    @classmethod
    def setUpClass(cls):
        buckets = [f"{kind} --resolver {kind} {cls.quorums}" for kind in KINDS]
        cls.nodes = cls.enterClassContext(LocalNodes(cls.shape, buckets))

    def setUp(self):
        self.key, self.session = self._testMethodName, coterie.Session()

    def at(self, number, kind="siblings", connect=coterie.Client, **options):
        """Returns a bucket with R = 1 at one node. It is in the session unless `options` differ."""
        client = self.enterContext(connect(self.nodes.address(number), discover=False, timeout=3))
        return client.bucket(kind, **{"r": 1, "session": self.session} | options)

    def cut(self, side):
        self.nodes.local(f"cut {side}")
        self.addCleanup(self.nodes.local, "heal")

    def refuses(self, words, call):
        """A node keeps trying, and the call times out, until the node has noticed the cut."""
        wait_until(lambda: words in self.refusal_of(call), f"a refusal with: {words}")

    def refusal_of(self, call):
        with self.assertRaises(coterie.Unavailable) as caught:
            call()
        return caught.exception.message

    def extra_requests(self):
        total = 0
        for number in range(1, len(self.nodes.nodes) + 1):
            url = f"http://{self.nodes.address(number, 'admin')}/metrics"
            with urllib.request.urlopen(url) as page:
                total += sum(map(int, re.findall(r"^coterie_session_\S+ (\d+)$",
                                                 page.read().decode(), re.M)))
        return total

    def wait_until_cheap(self, read):
        def is_cheap():
            before = self.extra_requests()
            read()
            return self.extra_requests() == before

        wait_until(is_cheap, "reads that ask one owner")


class OneSite(WithNodes):
    def test_a_stale_node_refuses_instead_of_showing_older_data(self):
        for kind in KINDS:
            self.at(1, kind, w="all", session=None).put(self.key, "old")
        self.cut(3)
        contexts = {kind: self.at(1, kind).put(self.key, "new").context for kind in KINDS}
        self.session = coterie.Session(self.session.token)
        for kind in KINDS:
            plain = self.at(3, kind, session=None)
            self.assertEqual(plain.get(self.key).text, "old")
            self.refuses("must not read older data", lambda: self.at(3, kind).get(self.key))
            self.refuses("must not read older data", lambda: list(self.at(3, kind).range(self.key)))
            self.refuses("version of the request's context",
                         lambda: plain.get(self.key, at_least=contexts[kind]))
            self.assertEqual(self.at(2, kind, async_client).get(self.key).text, "new")

    def test_a_weak_write_is_read_at_all_nodes_by_gets_ranges_batches_and_queries(self):
        self.nodes.admin("index create lww by_tag --field tag --wait")
        self.cut(1)
        self.at(1, "lww", w=1).put(self.key, json.dumps({"tag": self.key}))
        version = self.at(1, "merge", w=1).change(
            self.key, [coterie.Operation.add_member("tea")]).version
        self.refuses("needs all", lambda: list(self.at(2, "lww").find("by_tag", self.key)))
        self.refuses("needs all", lambda: self.at(2, "merge").remove_members(self.key, "tea"))
        self.refuses("context",
                     lambda: self.at(2, "merge", session=None).get(self.key, at_least=version))
        result, = self.at(2, "lww").batch([coterie.Request.get(self.key)])
        self.assertIsInstance(result, coterie.Unavailable)
        self.nodes.local("heal")
        self.assertEqual(self.at(2, "lww").find_count("by_tag", self.key), 1)
        self.assertEqual(self.at(3, "merge").remove_members(self.key, "tea"), 1)

    def test_a_deleted_range_stays_deleted(self):
        for kind in KINDS:
            for sort_key in "abc":
                self.at(1, kind, w="all").put(self.key, "v", sort_key=sort_key)
        self.cut(3)
        for kind in KINDS:
            self.assertEqual(self.at(1, kind).delete_range(self.key), 3)
            self.refuses("older data", lambda: self.at(3, kind).get(self.key, sort_key="b"))
            self.assertEqual(self.at(2, kind).count(self.key), 0)

    def test_a_full_token_stays_right_and_gets_cheap_and_short_again(self):
        keys = [f"{self.key}-{number}" for number in range(300)]
        self.cut(3)
        bucket = self.at(1, "lww")
        with concurrent.futures.ThreadPoolExecutor(8) as threads:
            list(threads.map(lambda key: bucket.put(key, "v"), keys))
        bucket.get("another")
        self.assertIn(len(self.session.token), range(2500, 3001))
        for key in keys[::100]:
            self.refuses("must not read older data", lambda: self.at(3, "lww").get(key))
        self.nodes.local("heal")
        third = self.at(3, "lww")
        self.wait_until_cheap(
            lambda: self.assertEqual({third.get(key).text for key in keys}, {"v"}))
        wait_until(lambda: third.get(keys[0]) and len(self.session.token) < 60, "a short token")

    def test_concurrent_batches_keep_the_token_short(self):
        def fill(part):
            puts = [coterie.Request.put(f"{self.key}-{part}-{at}", "v") for at in range(60)]
            return {type(result) for result in bucket.batch(puts)}

        bucket = self.at(1, "lww")
        with concurrent.futures.ThreadPoolExecutor(24) as threads:
            self.assertEqual(set().union(*threads.map(fill, range(48))), {coterie.Written})
        self.assertLessEqual(len(self.session.token), 3800)
        self.assertEqual(self.at(3, "lww").get(f"{self.key}-0-0").text, "v")

    def test_a_long_token_is_shortened_in_pieces_that_proxies_allow(self):
        tokens = []
        for part in range(5):
            session = coterie.Session()
            self.at(1, "lww", session=session).batch(
                [coterie.Request.put(f"{self.key}-{part}-{at}", "v") for at in range(60)])
            tokens.append(session.token)
        self.session = coterie.Session(".".join(tokens))
        self.assertGreater(len(self.session.token), 7000)
        with mock.patch.object(coterie.sessions, "Call", wraps=coterie.sessions.Call) as calls:
            self.assertEqual(self.at(3, "lww").get(f"{self.key}-0-0").text, "v")
        lengths = [len(call.kwargs["headers"]["Coterie-Session"]) for call in calls.call_args_list]
        self.assertTrue(3800 < max(lengths) <= 7000, lengths)

    def test_bad_tokens_are_refused(self):
        for token in ("", "a b", "x\r\nEvil: 1"):
            self.assertRaises(coterie.BadSession, coterie.Session, token)
        self.assertRaises(TypeError, self.at, 1, session="none")
        with self.assertRaisesRegex(coterie.BadSession, "token is damaged"):
            self.at(1, session=coterie.Session("AAAAAAAA")).put(self.key, "v")
        self.assertIsNone(self.at(1, r="all").get(self.key).text)


class TwoSites(WithNodes):
    shape, quorums = "--sites east=3,west=3", "--w local"

    def test_a_session_stays_local_until_it_moves(self):
        self.cut("west")
        keys = [f"{self.key}-{number}" for number in range(100)]
        east = [self.at(number, "lww") for number in (1, 2, 3)]
        for number, key in enumerate(keys):
            east[number % 3].put(key, "east")
        for number, key in enumerate(keys):
            self.assertEqual(east[(number + 1) % 3].get(key).text, "east")
        self.assertEqual(east[0].count(keys[0]), 1)
        self.refuses("changed sites", lambda: self.at(4, "lww").get(keys[0]))
        self.nodes.local("heal")
        west = self.at(4, "lww")
        self.wait_until_cheap(
            lambda: self.assertEqual({west.get(key).text for key in keys}, {"east"}))


if __name__ == "__main__":
    unittest.main(verbosity=2)
