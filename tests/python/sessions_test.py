"""Sessions and gets with a context, on real nodes of which some are cut off or away."""

import concurrent.futures
import json
import re
import unittest
import urllib.request
from unittest import mock

from faulty_proxy import FaultyProxy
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

    def at(self, number, kind="siblings", connect=coterie.Client, timeout=3, **options):
        """Returns a bucket with R = 1 at one node. It is in the session unless `options` differ.
        The timeout is short, so that refusals come soon. Heavy calls need a longer one."""
        client = self.enterContext(
            connect(self.nodes.address(number), discover=False, timeout=timeout))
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
        bucket = self.at(1, "lww", timeout=30)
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

        bucket = self.at(1, "lww", timeout=30)
        with concurrent.futures.ThreadPoolExecutor(24) as threads:
            self.assertEqual(set().union(*threads.map(fill, range(48))), {coterie.Written})
        self.assertLessEqual(len(self.session.token), 3800)
        self.assertEqual(self.at(3, "lww").get(f"{self.key}-0-0").text, "v")

    def test_a_long_token_is_shortened_in_pieces_that_proxies_allow(self):
        tokens = []
        for part in range(5):
            session = coterie.Session()
            self.at(1, "lww", timeout=30, session=session).batch(
                [coterie.Request.put(f"{self.key}-{part}-{at}", "v") for at in range(60)])
            tokens.append(session.token)
        self.session = coterie.Session(".".join(tokens))
        self.assertGreater(len(self.session.token), 7000)
        with mock.patch.object(coterie.sessions, "Call", wraps=coterie.sessions.Call) as calls:
            self.assertEqual(self.at(3, "lww").get(f"{self.key}-0-0").text, "v")
        lengths = [len(call.kwargs["headers"]["Coterie-Session"]) for call in calls.call_args_list]
        self.assertTrue(3800 < max(lengths) <= 7000, lengths)

    def test_weak_writes_go_on_while_owners_are_away(self):
        for away, connect in (("3", coterie.Client), ("1", async_client)):
            self.cut(away)
            for kind in KINDS:
                bucket = self.at(1, kind, connect, w=1, session=coterie.Session())
                keys = [f"{self.key}-{away}-{number}" for number in range(160)]
                for key in keys[:80]:
                    bucket.put(key, "v")
                results = bucket.batch([coterie.Request.put(key, "v") for key in keys[80:]])
                self.assertEqual({type(result) for result in results}, {coterie.Written})
                bucket.delete(keys[1])
                self.assertEqual([bucket.get(key).text for key in keys[:2]], ["v", None])

    def test_a_write_whose_answer_lacks_its_token_is_in_doubt(self):
        proxy = self.enterContext(FaultyProxy(self.nodes.address(1)))
        for connect, fault in ((coterie.Client, "no token"), (async_client, "half token")):
            client = self.enterContext(connect(proxy.address, discover=False))
            bucket = client.bucket("merge", session=self.session)
            put = coterie.Request.put(self.key, "v", sort_key="s")
            for method, call, argument in (("POST", bucket.increment, self.key),
                                           ("POST", bucket.batch, [put]),
                                           ("DELETE", bucket.delete, self.key),
                                           ("DELETE", bucket.delete_range, self.key)):
                proxy.faults = [(method, fault)]
                self.assertRaises(coterie.UnknownOutcome, call, argument)
            proxy.faults = [("GET", fault)]
            with self.assertRaisesRegex(coterie.Error, "outside its session") as caught:
                bucket.get(self.key)
            self.assertNotIsInstance(caught.exception, coterie.UnknownOutcome)

    def test_a_token_that_is_cut_short_is_refused(self):
        self.at(1).put(self.key, "v")
        token = self.session.token
        for size in range(1, len(token)):
            with self.assertRaises(coterie.BadSession, msg=size):
                self.at(1, session=coterie.Session(token[:size])).get(self.key)
        of_release_0_4 = ".".join(token.split(".")[1:-1])
        self.assertEqual(coterie.Session(of_release_0_4).token, token)

    def test_bad_tokens_are_refused(self):
        for token in ("", "a b", "x\r\nEvil: 1"):
            self.assertRaises(coterie.BadSession, coterie.Session, token)
        self.assertRaises(TypeError, self.at, 1, session="none")
        with self.assertRaisesRegex(coterie.BadSession, "token is damaged"):
            self.at(1, session=coterie.Session("AAAAAAAA")).put(self.key, "v")
        self.assertIsNone(self.at(1, r="all").get(self.key).text)


class WithoutRepair(WithNodes):
    """Neither hints nor comparisons bring the owners together."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for file in cls.nodes.directory.glob("nodes/node*/node.toml"):
            file.write_text(file.read_text() + "[anti_entropy]\nenabled = false\n")
        cls.nodes.local("restart")
        cls.nodes.admin("index create lww by_tag --field tag --wait")
        cls.nodes.admin("handoff pause")

    def test_a_record_that_a_page_has_left_out_does_not_return(self):
        pages = [(kind, lambda bucket, key: list(bucket.range(key))) for kind in KINDS] + [
            ("siblings", lambda bucket, key: bucket.count(key)),
            ("lww", lambda bucket, key: list(bucket.range(key, descending=True))),
            ("lww", lambda bucket, key: list(bucket.find("by_tag", key)))]
        cases = [(kind, f"{self.key}-{at}", read, coterie.Session())
                 for at, (kind, read) in enumerate(pages)]
        # Node 2 misses the puts, and only node 1 has the deletes.
        self.cut(2)
        for kind, key, _, _ in cases:
            self.at(1, kind, session=None).put(key, json.dumps({"tag": key}))
        self.cut(1)
        for kind, key, _, _ in cases:
            self.at(1, kind, w=1, session=None).delete(key)
        self.nodes.local("kill 3")
        self.nodes.local("heal")
        for kind, key, read, session in cases:
            self.assertFalse(read(self.at(1, kind, session=session, timeout=30), key))
            # The session goes on without node 3.
            self.assertFalse(read(self.at(2, kind, session=session, timeout=30), key))
            self.at(2, kind, session=session).put(key + "-other", "v")
        self.cut(1)
        self.nodes.local("start 3")
        *ranges, (kind, key, _, session) = cases
        self.refuses("needs all", lambda: self.at(3, kind, session=session).get(key))
        for kind, key, _, session in ranges:
            self.assertFalse(self.at(3, kind, session=session, timeout=30).get(key))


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
