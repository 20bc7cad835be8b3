"""The calls of the Python package, with both clients. The cluster has more nodes than copies."""

import asyncio
import concurrent.futures
import contextlib
import datetime
import gc
import json
import os
import pickle
import queue
import subprocess
import time
import unittest
import warnings

from local_nodes import LocalNodes, async_client, coterie, on_loop

from cluster import COTERIE, PATIENCE, run, wait_until
from coterie import Operation, Request, Step

CLUSTER = LocalNodes("--nodes 4", ["locks --kind linearizable", "merging --resolver merge",
                                   "blocking --feed 1h", "asyncio --feed 1h",
                                   "indexed"])
ODD_KEYS = [b"\xff\x00", ".", "..", "a/../b", "a b?c#d&e=%2F+", "line\r\nbreak", "\u2028ü"]


def setUpModule():
    unittest.enterModuleContext(CLUSTER)
    CLUSTER.admin("index create merging by_member --members")
    CLUSTER.admin("index create indexed by_owner --field owner --field n --wait")
    CLUSTER.admin("index create indexed by_time --field owner --field at:time --wait")


def union(values):
    return b" ".join(sorted({word for value in values for word in value.split()}))


class Blocking(unittest.TestCase):
    connect = staticmethod(coterie.Client)
    feed_name = "blocking"

    def setUp(self):
        self.client = self.enterContext(self.connect(CLUSTER.address(1), timeout=PATIENCE))
        self.plain, self.locks, self.merging = map(self.client.bucket,
                                                   ["default", "locks", "merging"])
        self.key = self.id()

    def make_siblings(self, *values, **options):
        context = self.plain.get(self.key).context
        for value in values:
            self.plain.put(self.key, value, context=context, **options)

    def test_calls_on_a_redis_database_warn(self):
        bucket = self.client.bucket("redis")
        for call in (bucket.get, lambda key: bucket.put(key, "plain"), bucket.delete):
            with self.assertWarnsRegex(coterie.CoterieWarning, "Redis database 0"):
                call(self.key)

    def test_values_are_written_read_and_deleted(self):
        for bucket in (self.plain, self.locks, self.merging):
            absent = bucket.get(self.key)
            self.assertEqual((bool(absent), absent.value, absent.text), (False, None, None))
            for value in (b"", bytes(range(256)), "grün".encode(), b'{"error": 1}'):
                bucket.put(self.key, value)
                self.assertEqual(bucket.get(self.key).value, value)
                self.assertTrue(bucket.get(self.key))
            bucket.delete(self.key)
            self.assertFalse(bucket.get(self.key))
        self.assertLessEqual({"default", "locks"}, set(self.client.bucket_names()))

    def test_any_bytes_are_a_key(self):
        for number, key in enumerate(ODD_KEYS):
            self.plain.put(key, str(number), sort_key=key)
        self.assertEqual([self.plain.get(key, sort_key=key).text for key in ODD_KEYS],
                         [str(number) for number in range(len(ODD_KEYS))])
        self.plain.put(self.key + "/ü", "hello")
        seed = "--seed=" + CLUSTER.address(2, "client")
        self.assertEqual(run([COTERIE, "get", self.key + "/ü", seed])[1].strip(), "hello")

    def test_mistakes_get_clear_errors(self):
        for mistake in (lambda: self.plain.get(""), lambda: self.plain.get("k" * 500),
                        lambda: self.plain.put("k", "v", ttl=0), lambda: self.client.bucket(".."),
                        lambda: self.plain.put("k", "v", context="a\r\nX: b"),
                        lambda: self.plain.put("k", bytes(20 << 20)),
                        lambda: self.plain.put("k", "v", if_absent=True),
                        lambda: self.client.bucket(r=9).get("k"),
                        lambda: self.locks.lock("k", ttl=0.5), lambda: self.plain.increment("k"),
                        lambda: self.connect("host:port"), lambda: self.connect("ftp://host"),
                        lambda: self.connect("host", tls_authority=""),
                        lambda: self.connect("host", user="ann")):
            with self.subTest(line=mistake.__code__.co_firstlineno):
                self.assertRaises(coterie.InvalidArgument, mistake)
        self.assertRaises(TypeError, self.plain.put, "k", 5)
        self.assertRaises(TypeError, self.locks.lock, "k", on_losing=asyncio.Queue().put)
        self.assertRaises(TypeError, self.merging.increment, "k", 1.5)
        self.assertFalse(self.plain.get("k"))
        with self.assertRaises(coterie.Error) as caught:
            self.client.bucket("missing").get("k")
        self.assertEqual(pickle.loads(pickle.dumps(caught.exception)).code, "unknown_bucket")
        with self.connect(CLUSTER.address(1, "admin")) as wrong_port:
            self.assertRaisesRegex(coterie.Error, "http.listen", wrong_port.bucket().get, "k")
        self.client.close()
        self.assertRaisesRegex(coterie.Error, "closed", self.plain.get, "k")

    def test_a_resolver_merges_siblings_and_keeps_their_expiry(self):
        self.make_siblings("tea milk", "jam tea", ttl=datetime.timedelta(hours=1))
        record = self.plain.get(self.key)
        self.assertEqual(sorted(record.siblings), [b"jam tea", b"tea milk"])
        self.assertRaises(coterie.TooManySiblings, lambda: record.value)
        self.assertRaises(coterie.TooManySiblings, self.plain.update, self.key, lambda _: "lost")
        resolved = self.plain.get(self.key, resolver=union)
        self.assertEqual(resolved.text, "jam milk tea")
        self.assertEqual(resolved.values[0].expires_ms,
                         max(value.expires_ms for value in record.values))
        merged, = self.plain.get(self.key).values
        self.assertEqual(merged.expires_ms, resolved.values[0].expires_ms)

        self.make_siblings("old", "new")
        # Two nodes can give the same timestamp within one millisecond. The greater value wins then.
        _, newest = max((value.timestamp, value.data) for value in self.plain.get(self.key).values)
        self.assertEqual(self.plain.update(self.key, bytes.upper, resolver=coterie.keep_newest),
                         newest.upper())
        self.assertRaises(TypeError, self.plain.update, self.key, lambda _: None)
        self.assertIsNotNone(self.plain.get(self.key).value)
        self.assertIsNone(self.plain.update(self.key, lambda _: coterie.DELETE))
        self.assertFalse(self.plain.get(self.key))

    def test_updates_do_not_move_the_expiry(self):
        for bucket in (self.plain, self.locks, self.merging):
            bucket.put(self.key, "old", ttl=3600)
            before = bucket.get(self.key).values[0].expires_ms
            for _ in range(5):
                bucket.update(self.key, lambda old: time.sleep(0.02) or old + b"!")
            self.assertEqual(bucket.get(self.key).values[0].expires_ms, before, bucket.name)
            bucket.update(self.key, bytes.upper, ttl=7200)
            self.assertGreater(bucket.get(self.key).values[0].expires_ms, before, bucket.name)

    def test_puts_that_go_on_with_their_contexts_replace_each_other(self):
        absent = context = self.plain.get(self.key).context
        self.plain.put(self.key, "foreign", context=absent)
        for number in range(5):
            context = self.plain.put(self.key, f"own {number}", context=context).context
        self.assertEqual(sorted(self.plain.get(self.key).siblings), [b"foreign", b"own 4"])

    def test_concurrent_updates_lose_nothing(self):
        def add_words(bucket, writer):
            for turn in range(5):
                word = b"%d.%d" % (writer, turn)
                bucket.update(self.key, lambda old: union([old or b"", word]), resolver=union)

        for bucket in (self.plain, self.locks):
            with concurrent.futures.ThreadPoolExecutor(4) as pool:
                list(pool.map(add_words, [bucket] * 4, range(4)))
            self.assertEqual(len(bucket.get(self.key, resolver=union).value.split()), 20)

    def test_a_counter(self):
        self.assertEqual(self.merging.get(self.key).count, 0)
        self.assertEqual(self.merging.increment(self.key, 2**62), 2**62)
        self.assertEqual(self.merging.increment(self.key, -1), 2**62 - 1)
        self.assertRaisesRegex(coterie.Error, "overflow", self.merging.increment, self.key,
                               2**63 - 1)
        self.assertRaises(coterie.WrongType, self.merging.add_members, self.key, "tea")
        self.assertRaises(coterie.WrongType, lambda: self.merging.get(self.key).members)
        self.assertEqual(self.merging.get(self.key).count, 2**62 - 1)
        self.assertTrue(self.merging.expire(self.key, 0.05))
        wait_until(lambda: not self.merging.get(self.key), "the counter has expired")

    def test_a_counter_in_a_linearizable_bucket(self):
        self.assertEqual([self.locks.increment(self.key, by, sort_key="n") for by in (5, -7)],
                         [5, -2])
        self.assertEqual(self.locks.get(self.key, sort_key="n").count, -2)
        self.locks.put(self.key, "text")
        self.assertRaises(coterie.Error, self.locks.increment, self.key)
        self.assertRaises(coterie.WrongType, lambda: self.locks.get(self.key).count)
        self.assertRaisesRegex(coterie.InvalidArgument, "linearizable", self.plain.increment, "k")

    def test_a_set(self):
        self.assertEqual(self.merging.add_members(self.key, "tea", b"\xff", "tea"), 2)
        self.assertEqual(self.merging.add_members(self.key), 0)
        seen = self.merging.get(self.key)
        self.merging.add_members(self.key, "jam")
        self.assertEqual(self.merging.remove_members(self.key, "tea", "jam",
                                                     context=seen.context), 1)
        self.assertEqual(self.merging.get(self.key).members, {b"\xff", b"jam"})

    def test_a_map(self):
        self.merging.set_fields(self.key, {"name": "Ann", "town": "Bern"})
        self.assertEqual(self.merging.increment_field(self.key, "visits", 3), 3)
        self.assertEqual(self.merging.remove_fields(self.key, "town", "street"), 1)
        changed = self.merging.change(self.key, [Operation.increment_field("visits"),
                                                 Operation.expire(None), Operation.read()])
        self.assertEqual(changed.outcomes[0], 4)
        self.assertEqual(changed.values[2].data, {b"name": b"Ann", b"visits": 4})
        self.assertEqual(self.merging.get(self.key).fields, changed.values[2].data)
        self.merging.change(self.key, [Operation.delete(), Operation.set_text("gone")])
        self.assertEqual(self.merging.get(self.key).text, "gone")

    def test_each_request_of_a_batch_succeeds_or_fails_alone(self):
        written, wrong, read, _, absent, changed = self.merging.batch([
            Request.put(self.key, "one"), Request.change(self.key, [Operation.add_member("a")]),
            Request.get(self.key), Request.delete(self.key), Request.get(self.key),
            Request.change(self.key, [Operation.increment(7)], sort_key="n")])
        self.assertIsInstance(written, coterie.Written)
        self.assertIsInstance(wrong, coterie.WrongType)
        self.assertEqual((read.text, absent.text, changed.outcomes), ("one", None, (7,)))
        self.assertEqual(self.plain.batch([]), [])

    def test_ranges_and_scans_go_through_all_pages(self):
        sort_keys = [bytes([number * 10]) for number in range(25)]
        self.plain.batch(Request.put(self.key, key, sort_key=key) for key in sort_keys)
        self.assertEqual([record.value for record in self.plain.range(self.key, page_size=4)],
                         sort_keys)
        part = self.plain.range(self.key, start=sort_keys[3], end=sort_keys[20], page_size=4)
        self.assertEqual([record.sort_key for record in part], sort_keys[3:20])
        self.assertEqual(list(self.plain.range(self.key, end="")), [])
        whole = [(record.key, record.sort_key) for record in self.plain.scan(page_size=10)]
        self.assertEqual([sort for key, sort in whole if key == self.key.encode()], sort_keys)
        self.assertCountEqual(whole, [(record.key, record.sort_key)
                                      for partition in range(self.client.partitions())
                                      for record in self.plain.scan(partition=partition)])

    def test_queries_find_typed_values(self):
        bucket, big = self.client.bucket("indexed", sloppy=False), 2**63
        values = [True, 1, 1.5, big, big + 1, "1", "grün"]
        bucket.batch(Request.put(self.key, json.dumps({"owner": self.key, "n": value}),
                                 sort_key=str(at)) for at, value in enumerate(values))

        def found(*equal, **options):
            return [int(sort_key) for _, sort_key
                    in bucket.find_keys("by_owner", self.key, *equal, **options)]

        self.assertEqual([found(value) for value in values], [[at] for at in range(7)])
        self.assertEqual((found(1.0), found(start=1.5, end=big + 1), found(prefix="gr")),
                         ([1], [2, 3], [6]))
        self.assertEqual((found(descending=True, limit=2), found(key="other")), ([6, 5], []))
        self.assertEqual(bucket.find_count("by_owner", self.key, key=self.key), 7)
        self.assertRaisesRegex(coterie.InvalidArgument, "by_owner", bucket.find_count, "absent")

    def test_queries_find_times_and_null(self):
        bucket, day = self.client.bucket("indexed"), datetime.date(2027, 1, 31)
        noon = datetime.datetime(2027, 1, 31, 12, tzinfo=datetime.timezone.utc)
        for at, time_text in enumerate([None, "2027-01-31T13:00:00+01:00", "2027-02-01"]):
            bucket.put(self.key, json.dumps({"owner": self.key, "at": time_text}), sort_key=str(at))
        for expected, equal, bounds in (([b"0"], [coterie.NULL], {}), ([b"1"], [noon], {}),
                                        ([b"1"], [], {"through": day}), ([], [], {"end": noon})):
            query = ("by_time", self.key, *equal)
            self.assertEqual([each.sort_key for each in bucket.find(*query, **bounds)], expected)
            self.assertEqual(len(list(bucket.find_keys(*query, **bounds))), len(expected))
            self.assertEqual(len(bucket.find_page(*query, **bounds).records), len(expected))
            self.assertEqual(bucket.find_count(*query, **bounds), len(expected))
        self.assertCountEqual(bucket.indexes(), [
            coterie.Index("by_owner", ("owner", "n"), ("any", "any"), None, "plain"),
            coterie.Index("by_time", ("owner", "at"), ("any", "time"), None, "plain")])

    def test_another_client_continues_at_a_cursor(self):
        bucket = self.client.bucket("indexed")
        other = self.enterContext(self.connect(CLUSTER.address(2), timeout=PATIENCE,
                                               discover=False)).bucket("indexed")
        bucket.batch(Request.put(self.key, json.dumps({"owner": self.key, "n": n}),
                                 sort_key=str(n)) for n in range(5))
        for call, query in (("range_page", [self.key]), ("find_page", ["by_owner", self.key])):
            first = getattr(bucket, call)(*query, descending=True, limit=3)
            self.assertRegex(first.cursor, r"^[A-Za-z0-9_-]+$")
            last = getattr(other, call)(*query, descending=True, limit=3, cursor=first.cursor)
            self.assertEqual([[int(record.sort_key) for record in page.records]
                              for page in (first, last)], [[4, 3, 2], [1, 0]])
            self.assertIsNone(last.cursor)
        for cursor in (first.cursor, "a&b"):
            self.assertRaisesRegex(coterie.InvalidArgument, "cursor", other.find_page, "by_owner",
                                   "somebody else", cursor=cursor)

    def test_queries_return_whole_records(self):
        bucket, owner = self.client.bucket("indexed"), self.key
        for n in (1, 2):
            bucket.put(self.key, json.dumps({"owner": owner, "n": n}), context="none")
        record, = bucket.find("by_owner", owner)
        self.assertEqual(len(record.siblings), 2)
        bucket.delete(self.key, context=record.context)
        self.assertEqual(bucket.find_count("by_owner", owner), 0)
        member = b"\xff" + self.key.encode()
        self.merging.add_members(self.key, member, "other")
        self.assertEqual([record.members for record in self.merging.find("by_member", member)],
                         [{member, b"other"}])

    def test_ranges_descend_count_and_are_deleted(self):
        keys = [b"a", b"b1", b"b2", b"b\xff", b"c", b"\xff"]
        for bucket in (self.plain, self.locks, self.merging):
            bucket.batch(Request.put(self.key, key, sort_key=key) for key in keys)
            newest = bucket.range(self.key, descending=True, page_size=4)
            self.assertEqual([record.value for record in newest], keys[::-1])
            self.assertEqual(list(bucket.sort_keys(self.key, prefix="b", page_size=2)), keys[1:4])
            self.assertEqual([bucket.count(self.key, **bounds) for bounds in
                              ({}, {"prefix": b"\xff"}, {"start": "b2"}, {"end": ""})],
                             [6, 1, 4, 0])
            self.assertIn((self.key.encode(), b"c"), list(bucket.scan_keys()))
            self.assertGreaterEqual(bucket.count(), 6)
            self.assertEqual(bucket.delete_range(self.key, prefix="b", end=b"b\xff"), 2)
            self.assertEqual(list(bucket.sort_keys(self.key)), keys[:1] + keys[3:])
            self.assertEqual([bucket.delete_range(self.key) for _ in range(2)], [4, 0])

    def test_conditions_and_transactions(self):
        first = self.locks.put(self.key, "100", if_absent=True)
        self.assertRaises(coterie.ConditionFailed, self.locks.put, self.key, "0", if_absent=True)
        self.assertEqual(self.locks.get(self.key).revision, first.revision)
        transfer = [Step.increment(self.key + " savings", 70),
                    Step.increment(self.key, -70).if_revision(first.revision)]
        self.assertEqual([found.value for found in self.locks.transact(transfer).records],
                         [b"70", b"30"])
        with self.assertRaises(coterie.ConditionFailed) as caught:
            self.locks.transact(transfer)
        self.assertEqual((caught.exception.step, caught.exception.records[0].value), (1, b"70"))
        self.assertRaises(coterie.ConditionFailed, self.locks.delete, self.key,
                          if_revision=first.revision)
        self.locks.transact([Step.append(self.key, "!").if_value("30"),
                             Step.put(self.key, "x", sort_key="more", ttl=60).if_absent()])

        seen = self.locks.transact([Step.read(self.key).if_present()])
        self.assertEqual(seen.records[0].value, b"30!")
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            watch = pool.submit(self.locks.transact, [Step.read(self.key)],
                                after_revision=seen.revision, wait=50)
            self.assertRaises(concurrent.futures.TimeoutError, watch.result, 0.3)
            self.locks.transact([Step.clear(self.key)])
            self.assertFalse(watch.result().records[0].present)

    def test_changes_go_on_after_a_cursor_or_a_name(self):
        bucket = self.client.bucket(self.feed_name)

        def texts(events):
            return {event.record.key: event.record.text for event in events
                    if isinstance(event, coterie.RecordChanged)}

        bucket.put("a", "one\u2028line\x85only")
        pages = list(bucket.change_pages(follow=False))
        first = {b"a": "one\u2028line\x85only"}
        self.assertEqual(texts(event for page in pages for event in page.events), first)
        for _ in bucket.changes(reader="mirror", follow=False):
            break  # this event has not been handled, so it comes again
        self.assertEqual(texts(bucket.changes(reader="mirror", follow=False)), first)

        live = bucket.change_pages(from_now=True)
        self.assertEqual(next(live).events, ())
        bucket.put("b", "two")
        seen = {}
        while b"b" not in seen:
            seen |= texts(next(live).events)
        live.close()
        bucket.delete("a")
        later = bucket.change_pages(cursor=pages[-1].cursor, follow=False)
        news = {b"a": None, b"b": "two"}
        self.assertEqual(texts(event for page in later for event in page.events), news)
        self.assertEqual(texts(bucket.changes(reader="mirror", follow=False)), news)
        self.assertRaises(coterie.InvalidArgument, next, self.plain.changes())

    def test_holders_of_a_lock_take_turns(self):
        tokens = []

        def count(_):
            with self.locks.lock(self.key, ttl=PATIENCE) as lock:
                tokens.append(lock.token)
                number = int(self.plain.get(self.key).value or 0)
                self.plain.put(self.key, str(number + 1))

        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            list(pool.map(count, range(12)))
        self.assertEqual(self.plain.get(self.key).text, "12")
        self.assertEqual(tokens, sorted(set(tokens)))

    def test_a_lock_that_is_taken_away_says_so(self):
        losses = queue.Queue()
        with self.assertRaises(coterie.LockLost):
            with self.locks.lock(self.key, ttl=4, on_losing=losses.put) as lock:
                report = [lock.guard(), Step.put(self.key, "text", sort_key="report")]
                self.locks.transact(report)
                self.locks.delete(self.key)
                self.assertIsInstance(losses.get(timeout=PATIENCE), coterie.LockLost)
                self.assertRaises(coterie.ConditionFailed, self.locks.transact, report)
        self.assertFalse(lock.is_held)
        self.locks.put(self.key + " data", "precious")
        self.assertRaisesRegex(coterie.InvalidArgument, "not a lock",
                               self.locks.lock(self.key + " data").acquire)
        self.assertEqual(self.locks.get(self.key + " data").text, "precious")

    def test_python_and_cpp_exclude_each_other(self):
        def tool(*words):
            return [COTERIE, "lock", "--bucket", "locks", "--seed", CLUSTER.address(2, "client"),
                    self.key, *words]

        with self.locks.lock(self.key, ttl=3, holder="python") as lock:
            # The tool waits for longer than the time to live, so it would notice a missing renewal.
            code, _, errors = run(tool("--wait", "4s", "--", "true"))
            self.assertNotEqual(code, 0)
            self.assertIn('held by "python"', errors)
            self.assertTrue(lock.is_held)
        with subprocess.Popen(tool("--time-to-live", "3s", "--", "sh", "-c",
                                   "echo $COTERIE_TOKEN; exec cat"),
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
            token = int(holder.stdout.readline())
            self.assertGreater(token, lock.token)
            self.assertRaises(coterie.ConditionFailed, self.locks.lock(self.key, wait=0).acquire)
            holder.kill()
        killed = time.monotonic()
        with self.locks.lock(self.key, wait=PATIENCE) as heir:
            self.assertGreater(time.monotonic() - killed, 2.9)
            self.assertGreater(heir.token, token)


class Asyncio(Blocking):
    connect = staticmethod(async_client)
    feed_name = "asyncio"

    def test_many_tasks_share_a_client(self):
        async def count():
            bucket = self.merging.inner
            await asyncio.gather(*(bucket.increment(self.key) for _ in range(200)))

        on_loop(count())
        self.assertEqual(self.merging.get(self.key).count, 200)

    def test_cancelled_calls_leave_the_client_usable(self):
        async def cancel(step, after):
            with contextlib.suppress(asyncio.TimeoutError):
                await asyncio.wait_for(step, after)

        self.plain.put(self.key, "right")
        with self.locks.lock(self.key, ttl=PATIENCE):
            waiter = self.locks.inner.lock(self.key)
            for turn in range(100):
                on_loop(cancel(waiter.acquire(), turn / 10_000))
                on_loop(cancel(self.plain.inner.get("other"), turn / 40_000))
                self.assertEqual(self.plain.get(self.key).text, "right")
        self.assertFalse(waiter.is_held)


class BothClients(unittest.TestCase):
    def test_they_have_the_same_calls(self):
        for name in ("Client", "Bucket", "Lock"):
            blocking, other = ({call for call in dir(getattr(coterie, prefix + name))
                                if not call.startswith("_")} for prefix in ("", "Async"))
            self.assertEqual(blocking, other)

    def test_the_blocking_client_works_within_an_event_loop(self):
        async def as_in_a_notebook():
            with coterie.Client(CLUSTER.address(1), timeout=PATIENCE) as client:
                client.bucket().put("notebook", "cell")
                return [record.text for record in client.bucket().range("notebook")]

        self.assertEqual(asyncio.run(as_in_a_notebook()), ["cell"])

    def test_an_async_client_outlives_its_event_loop(self):
        client = coterie.AsyncClient(CLUSTER.address(1), discover=False, timeout=PATIENCE)
        with warnings.catch_warnings(action="ignore", category=ResourceWarning):
            counts = [asyncio.run(client.bucket("merging").increment("loops")) for _ in range(3)]
            asyncio.run(client.close())
            gc.collect()
        self.assertEqual(counts, [1, 2, 3])

    def test_a_fork_does_not_use_the_connections_of_its_parent(self):
        def new_connections(bucket):
            before = len(os.listdir("/proc/self/fd"))
            bucket.get("key")
            return len(os.listdir("/proc/self/fd")) - before

        with coterie.Client(CLUSTER.address(1), discover=False, timeout=PATIENCE) as client:
            client.bucket().get("key")
            child, count = os.fork(), 0
            if not child:
                try:
                    count = new_connections(client.bucket())
                finally:
                    os._exit(count)
            self.assertEqual(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), 1)

    def test_a_fork_neither_holds_nor_releases_the_lock_of_its_parent(self):
        with coterie.Client(CLUSTER.address(1), timeout=PATIENCE) as client:
            with client.bucket("locks").lock("forked", ttl=PATIENCE) as lock:
                child, code = os.fork(), 2
                if not child:
                    try:
                        was_held = lock.is_held
                        lock.release()
                        code = int(was_held)
                    finally:
                        os._exit(code)
                code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
                client.bucket("locks").transact([lock.guard()])
                self.assertEqual(code, 0)


if __name__ == "__main__":
    unittest.main()
