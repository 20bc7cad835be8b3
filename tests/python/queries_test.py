"""The queries of the Python clients before a scripted server. These tests need no node."""

import datetime
import decimal
import http.server
import json
import threading
import unittest
import urllib.parse

from local_nodes import async_client, coterie

BUILDING = {"error": {"code": "unavailable", "message": "the index i is still being built",
                      "executed": "no", "retryable": True, "retry_after_ms": 20}}
LIMITED = {"error": {"code": "overloaded", "reason": "rate_limited", "message": "",
                     "executed": "no", "retryable": True, "retry_after_ms": 20}}


def page(keys, cursor=None):
    return 200, {"cursor": cursor, "records": [
        {"key": key, "sort_key": "", "context": "AA", "values": [{"type": "text", "value": "v"}]}
        for key in keys]}


class Handler(http.server.BaseHTTPRequestHandler):
    """Gives the server's answers in their order, and then repeats the last one."""

    def serve(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        path, _, query = self.path.partition("?")
        self.server.requests.append((path, dict(urllib.parse.parse_qsl(query)), body))
        answers = self.server.answers
        status, answer = answers.pop(0) if len(answers) > 1 else answers[0]
        self.send_response_only(status)
        self.end_headers()
        self.wfile.write(json.dumps(answer).encode())

    do_GET = do_POST = serve


class Blocking(unittest.TestCase):
    connect = staticmethod(coterie.Client)

    def bucket(self, *answers, **options):
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler))
        self.requests = server.requests = []
        server.answers = list(answers)
        threading.Thread(target=server.serve_forever, args=[0.02]).start()
        self.addCleanup(server.shutdown)
        client = self.enterContext(self.connect(f"127.0.0.1:{server.server_port}", discover=False))
        return client.bucket("b", **options)

    def test_a_point_in_time_is_no_time_to_live(self):
        with self.assertWarnsRegex(coterie.CoterieWarning, "subtract time.time"):
            coterie.Request.put("k", "v", ttl=datetime.datetime.now().timestamp() + 3600)
        with self.assertRaisesRegex(TypeError, "not a point in time"):
            coterie.Request.put("k", "v", ttl=datetime.datetime.now())

    def test_values_keep_their_types_and_digits(self):
        bucket = self.bucket(page(""), r=3, sloppy=True)
        list(bucket.find("a/b", 2**64 - 1, True, "1", b"\xff", start=0, end=0.1, prefix="",
                         key=b"\xff", descending=True))
        self.assertEqual(self.requests, [(
            "/v1/buckets/b/indexes/a%2Fb",
            {"r": "3", "descending": "true", "key_encoding": "base64", "key": "_w",
             "limit": "1000"},
            b'{"equal":[18446744073709551615,true,"1",{"base64":"/w=="}],'
            b'"from":0,"to":0.1,"prefix":""}')])

    def test_null_and_times_are_sent_as_json(self):
        def noon(**offset):
            zone = datetime.timezone(datetime.timedelta(**offset))
            return datetime.datetime(2027, 1, 31, 12, tzinfo=zone)

        list(self.bucket(page("")).find("i", coterie.NULL, noon(seconds=30), start=noon(hours=1),
                                        through=datetime.date(2027, 2, 1)))
        self.assertEqual(json.loads(self.requests[0][2]), {
            "equal": [None, "2027-01-31T11:59:30+00:00"], "from": "2027-01-31T12:00:00+01:00",
            "through": "2027-02-01"})

    def test_a_page_is_filled_from_short_pages(self):
        for call in ("find_page", "range_page"):
            read = getattr(self.bucket(page("a", "one"), page("", "two"), page("bc", "three"),
                                       page("d")), call)
            first = read("i", limit=3, cursor="")
            last = read("i", limit=5000, cursor=first.cursor)
            self.assertEqual([(len(each.records), each.cursor) for each in (first, last)],
                             [(3, "three"), (1, None)])
            asked = [(query["limit"], query.get("cursor")) for _, query, _ in self.requests]
            self.assertEqual(asked, [("3", None), ("2", "one"), ("2", "two"), ("1000", "three")])
            self.assertRaisesRegex(coterie.InvalidArgument, "`limit`", read, "i", limit=0)
            self.assertRaisesRegex(TypeError, "`cursor`", read, "i", cursor=first)

    def test_a_rate_limit_between_pages_is_waited_for(self):
        bucket = self.bucket(page("a", "one"), (429, LIMITED), (429, LIMITED), page("b"))
        self.assertEqual([record.key for record in bucket.find("i")], [b"a", b"b"])
        self.assertEqual([query.get("cursor") for _, query, _ in self.requests],
                         [None, "one", "one", "one"])

    def test_the_limit_holds_over_short_and_empty_pages(self):
        bucket = self.bucket(page("ab", "one"), page("", "two"), page("c", "three"))
        self.assertEqual([record.key for record in bucket.find("i", limit=3)], [b"a", b"b", b"c"])
        self.assertEqual(list(bucket.find("i", limit=0)), [])
        self.assertEqual([query for _, query, _ in self.requests], [
            {"limit": "3"}, {"limit": "1", "cursor": "one"}, {"limit": "1", "cursor": "two"}])

    def test_keys_and_counts_follow_the_cursor(self):
        bucket = self.bucket(page("a", "one"), page("b"), (200, {"count": 2, "cursor": "one"}),
                             (200, {"count": 3, "cursor": None}))
        self.assertEqual(list(bucket.find_keys("i", limit=5000)), [(b"a", b""), (b"b", b"")])
        self.assertEqual(bucket.find_count("i"), 5)
        self.assertEqual([(query["only"], query["limit"]) for _, query, _ in self.requests],
                         [("keys", "1000")] * 2 + [("count", "1000")] * 2)

    def test_a_wrong_argument_is_named_before_a_request(self):
        bucket, invalid = self.bucket(page("")), coterie.InvalidArgument
        for kind, words, equal, options in (
                (TypeError, "equal value 2 .* not None", ["a", None], {}),
                (TypeError, "equal value 1 .* not list", [["a"]], {}),
                (TypeError, "`start` .* not Decimal", [], {"start": decimal.Decimal(1)}),
                (TypeError, "`prefix` .* not int", [], {"prefix": 1}),
                (TypeError, "`limit` .* not bool", [], {"limit": True}),
                (invalid, "equal value 1 is nan", [float("nan")], {}),
                (TypeError, "`through` is NULL", [], {"through": coterie.NULL}),
                (invalid, "`end` or `through`", [], {"end": 0, "through": 0}),
                (invalid, "`start` .* time zone", [], {"start": datetime.datetime(2027, 1, 1)}),
                (invalid, "`end` is inf", [], {"end": float("inf")}),
                (invalid, "`limit`", [], {"limit": -1}), (invalid, "key", [], {"key": ""})):
            self.assertRaisesRegex(kind, words, bucket.find, "i", *equal, **options)
        self.assertEqual(self.requests, [])

    def test_a_query_is_repeated_although_it_is_a_post(self):
        bucket = self.bucket((502, "a proxy has failed"), (503, BUILDING), page("a"))
        self.assertEqual([record.text for record in bucket.find("i")], ["v"])

    def test_an_unfinished_index_is_reported_and_is_no_fault_of_the_node(self):
        bucket = self.bucket((503, BUILDING), timeout=0.2)
        self.assertRaisesRegex(coterie.Unavailable, "still being built", bucket.find_count, "i")
        # The client would check a node that has failed before it sends a write there.
        self.assertRaises(coterie.Unavailable, bucket.add_members, "k", "m")
        paths = [path for path, _, _ in self.requests]
        self.assertEqual(next(path for path in paths if "/indexes/" not in path),
                         "/v1/buckets/b/keys/aw")


class Asyncio(Blocking):
    connect = staticmethod(async_client)


if __name__ == "__main__":
    unittest.main()
