"""rewrite() beside other writers and under faults, with both clients and more nodes than copies."""

import dataclasses
import json
import sys
import unittest

from faulty_proxy import FaultyProxy
from local_nodes import LocalNodes, async_client, coterie

from cluster import PATIENCE
from coterie import Request, Step

CLUSTER = LocalNodes("--nodes 4", ["lww --resolver lww", "ordered --kind linearizable", "indexed",
                                   "merging --resolver merge", "whole"])


def setUpModule():
    unittest.enterModuleContext(CLUSTER)
    CLUSTER.admin("index create indexed by_price --field shop --field price --wait")


def marked(record):
    """Is not idempotent, so that a second call shows."""
    return b"+".join(record.siblings) + b"!"


class Blocking(unittest.TestCase):
    connect = staticmethod(coterie.Client)

    def setUp(self):
        self.client = self.enterContext(self.connect(CLUSTER.address(1), timeout=PATIENCE))
        self.rival = self.enterContext(coterie.Client(CLUSTER.address(2), timeout=PATIENCE))
        self.key = self.id()

    def fill(self, bucket, values, **options):
        results = bucket.batch(Request.put(self.key, value, sort_key=name, **options)
                               for name, value in values.items())
        self.assertEqual([each for each in results if isinstance(each, coterie.Error)], [])

    def texts(self, bucket):
        return {record.sort_key.decode(): record.text for record in bucket.range(self.key)}

    def test_writes_and_deletes_since_the_read_are_kept(self):
        for name in ("default", "lww", "ordered"):
            bucket, rival = self.client.bucket(name), self.rival.bucket(name)
            self.fill(bucket, {each: each for each in ("plain", "written", "deleted", "drop")})

            def change(record, rival=rival):
                if record.value == b"written":
                    rival.put(self.key, "newer", sort_key="written")
                    rival.delete(self.key, sort_key="deleted")
                    rival.put(self.key, "keep", sort_key="drop")
                return coterie.DELETE if record.value == b"drop" else marked(record)

            done = bucket.rewrite(change, key=self.key)
            self.assertEqual(self.texts(bucket),
                             {"plain": "plain!", "written": "newer!", "drop": "keep!"}, name)
            self.assertEqual(done, coterie.Rewritten(seen=4, changed=3, deleted=0, cursor=None))
            done = bucket.rewrite(
                lambda one: coterie.DELETE if one.value == b"keep!" else one.value, key=self.key)
            self.assertEqual((done.changed, done.deleted, len(self.texts(bucket))), (0, 1, 2))

    def test_expiries_stay(self):
        for name in ("default", "ordered"):
            bucket = self.client.bucket(name)
            self.fill(bucket, {"never": "v"})
            self.fill(bucket, {"soon": "v"}, ttl=3600)
            before = [record.values[0].expires_ms for record in bucket.range(self.key)]
            self.assertEqual(bucket.rewrite(marked, key=self.key).changed, 2)
            self.assertEqual([each.values[0].expires_ms for each in bucket.range(self.key)], before)

    def test_a_later_default_does_not_let_old_records_expire(self):
        name = "aging-" + type(self).__name__.lower()
        CLUSTER.admin("bucket create " + name)
        bucket = self.client.bucket(name)
        self.fill(bucket, {"": "v"})
        CLUSTER.admin(f"bucket set {name} --time-to-live 1h")
        bucket.rewrite(marked, key=self.key)
        self.assertGreater(bucket.get(self.key).values[0].expires_ms, 4.5e12)

    def test_a_stopped_rewrite_goes_on_at_its_cursor(self):
        bucket, steps = self.client.bucket("whole"), []
        keys = [f"k{at}" for at in range(700)]
        bucket.batch(Request.put(key, "v") for key in keys)

        def stop_halfway(progress):
            steps.append(progress)
            if progress.seen > 300:
                raise InterruptedError

        with self.assertRaises(InterruptedError):
            bucket.rewrite(marked, on_progress=stop_halfway)
        rest = bucket.rewrite(marked, cursor=steps[-1].cursor)
        self.assertEqual(steps[-1].changed + rest.changed, len(keys))
        self.assertEqual([record.text for record in bucket.scan()], ["v!"] * len(keys))

    def test_a_query_changes_each_record_once_and_only_while_it_matches(self):
        bucket, rival = self.client.bucket("indexed"), self.rival.bucket("indexed")
        self.fill(bucket, {str(at): json.dumps({"shop": self.key, "price": at})
                           for at in range(600)})

        def raise_price(record):
            item = json.loads(record.value)
            if item["price"] == 7:
                rival.put(self.key, '{"shop": "other", "price": 7}', sort_key="7")
            return json.dumps(item | {"price": item["price"] + 1000})

        self.assertEqual(bucket.rewrite_found(raise_price, "by_price", self.key).changed, 599)
        self.assertEqual({int(name): json.loads(text)["price"]
                          for name, text in self.texts(bucket).items()},
                         {at: at + 1000 for at in range(600)} | {7: 7})

    def test_a_lost_answer_or_request_changes_each_record_once(self):
        for fault in ("lose", "hold"):
            proxy = self.enterContext(FaultyProxy(CLUSTER.address(1)))
            bucket = self.enterContext(self.connect(proxy.address, discover=False)).bucket()
            self.fill(bucket, {"a": "a", "b": "b"})
            proxy.faults.append(("POST", fault))
            self.assertEqual(bucket.rewrite(marked, key=self.key).changed, 2)
            bucket.delete(self.key, sort_key="b")
            for late in proxy.held:
                proxy.deliver(late)
            self.assertEqual(self.texts(bucket), {"a": "a!"}, fault)

    def test_siblings_are_merged_or_left_and_large_values_are_written(self):
        bucket, ordered = self.client.bucket(), self.client.bucket("ordered")
        self.fill(bucket, {"": "a"}, context="none")
        self.fill(bucket, {"": "b"}, context="none")
        with self.assertRaisesRegex(coterie.TooManySiblings, "stopped at the key.*record.siblings"):
            bucket.rewrite(lambda record: record.value, key=self.key)
        self.assertEqual(bucket.rewrite(lambda record: record, key=self.key).changed, 0)
        bucket.rewrite(marked, key=self.key)
        self.assertIn(bucket.get(self.key).text, ("a+b!", "b+a!"))
        ordered.put(self.key, b"v" * (2 << 20), ttl=3600)
        before, = ordered.get(self.key).values
        ordered.rewrite(marked, key=self.key)
        after, = ordered.get(self.key).values
        self.assertEqual((after.data, after.expires_ms), (before.data + b"!", before.expires_ms))

    def test_weak_options_do_not_reach_a_rewrite(self):
        proxy = self.enterContext(FaultyProxy(CLUSTER.address(1)))
        client = self.enterContext(self.connect(proxy.address, discover=False))
        self.fill(self.client.bucket(), {"a": "a"})
        client.bucket(r=1, sloppy=True).rewrite(marked, key=self.key)
        urls = [request[1] for request in proxy.seen if "?" in request[1]]
        self.assertEqual([("sloppy=false" in url, "r=1" in url) for url in urls],
                         [(True, False)] * 2)

    def test_mistakes_are_named(self):
        with self.assertRaisesRegex(coterie.InvalidArgument, "merging bucket"):
            self.client.bucket("merging").rewrite(marked)
        bucket = self.client.bucket()
        self.fill(bucket, {"a": "a"})
        with self.assertRaises(ValueError) as raised:
            bucket.rewrite(lambda record: str(int(record.text)), key=self.key)
        if sys.version_info >= (3, 11):
            self.assertRegex(raised.exception.__notes__[0], "stopped at the key .* b'a'")

        @dataclasses.dataclass(frozen=True)
        class Frozen(Exception):
            pass

        def fail(_):
            raise Frozen

        try:  # assertRaises() would change the exception
            bucket.rewrite(fail, key=self.key)
            self.fail("the exception is lost")
        except Frozen:
            pass
        with self.assertRaisesRegex(TypeError, "returned None"):
            bucket.rewrite(lambda record: None, key=self.key)
        with self.assertRaisesRegex(coterie.InvalidArgument, "stopped at the key .* b'a'"):
            bucket.rewrite(lambda record: b"v" * (5 << 20), key=self.key)
        self.assertEqual(self.texts(bucket), {"a": "a"})

    def test_single_writes_take_prechecks_and_steps_take_bounds(self):
        bucket, ordered = self.client.bucket("lww"), self.client.bucket("ordered")
        first = bucket.put(self.key, "1", precheck="absent")
        bucket.put(self.key, "2", context=first.context, precheck="unchanged")
        with self.assertRaises(coterie.ConditionFailed):
            bucket.delete(self.key, context=first.context, precheck="unchanged")
        add = Step.increment(self.key).if_at_least(0).if_at_most(0)
        self.assertEqual(ordered.transact([add]).records[0].value, b"1")
        with self.assertRaises(coterie.ConditionFailed):
            ordered.transact([add])
        with self.assertRaisesRegex(coterie.InvalidArgument, "one condition"):
            Step.read(self.key).if_at_least(0).if_at_least(1)


class Asyncio(Blocking):
    connect = staticmethod(async_client)


if __name__ == "__main__":
    unittest.main()
