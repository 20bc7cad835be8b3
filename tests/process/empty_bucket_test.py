"""`cluster-admin bucket empty`: what goes, what stays, and who notices."""

import pathlib
import sys
import unittest

import namespaces
from cluster import ADMIN, PATIENCE, run

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "python"))
from local_nodes import LocalNodes, coterie  # noqa: E402

TOY = '{"kind": "toy"}'


class EmptyBucket(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(LocalNodes("--nodes 3"))

    def bucket(self, name, at=1, **options):
        client = coterie.Client(self.nodes.address(at), discover=False, timeout=PATIENCE)
        return self.enterContext(client).bucket(name, **options)

    def try_admin(self, words):
        code, out, errors = run([ADMIN, *words.split(), "--node", self.nodes.address(1, "admin")])
        return code, out + errors

    def settings(self, name):
        found, = (each for each in self.nodes.admin("bucket list")["buckets"]
                  if each["name"] == name)
        return {key: found[key] for key in ("resolver", "time_to_live_s", "feed_s", "max_bytes")}

    def test_records_go_and_settings_stay_and_a_feed_has_a_gap(self):
        self.nodes.admin("bucket create shop --resolver lww --time-to-live 1h --feed 1h "
                         "--max-size 1GB")
        self.nodes.admin("index create shop by_kind --field kind --wait --yes")
        shop, settings = self.bucket("shop", at=2), self.settings("shop")
        old = shop.put("old", TOY)
        cursor = list(shop.change_pages(follow=False))[-1].cursor

        self.assertEqual(self.nodes.admin("bucket empty shop --yes")["unconfirmed"], [])
        self.assertEqual([index["state"] for index in self.nodes.admin("index list")["indexes"]
                          if index["name"]], ["ready"])
        self.assertEqual((list(shop.scan()), list(shop.find("by_kind", "toy"))), ([], []))
        self.assertEqual(self.settings("shop"), settings)
        with self.assertRaisesRegex(coterie.InvalidArgument, "emptied"):
            shop.put("old", TOY, context=old.context)
        shop.put("new", TOY)
        self.assertEqual([record.key for record in shop.find("by_kind", "toy")], [b"new"])
        gap, *rest = (event for page in shop.change_pages(cursor=cursor, follow=False)
                      for event in page.events)
        self.assertIn("emptied", gap.cause)
        self.assertEqual({event.record.key for event in rest if hasattr(event, "record")}, {b"new"})
        self.assertIn("indexes are deleted with it: by_kind",
                      self.try_admin("bucket delete shop --yes")[1])

    def test_a_node_that_was_down_brings_nothing_back(self):
        default = self.bucket("default")
        self.bucket("default", w="all").put("at all nodes", "old")
        self.nodes.local("kill 3")
        default.put("in a hint", "old")
        code, said = self.try_admin("bucket empty default --yes")
        self.assertEqual((code, said.count("has not confirmed")), (0, 1), said)
        default.put("later", "new")
        self.nodes.local("start 3")
        found = self.bucket("default", at=3, r="all").scan()
        self.assertEqual([record.key for record in found], [b"later"])

    def test_fencing_tokens_keep_growing(self):
        self.nodes.admin("bucket create locks --kind linearizable")
        tokens = []
        for _ in range(3):
            with self.bucket("locks").lock("job") as lock:
                tokens.append(lock.token)
            self.nodes.admin("bucket empty locks --yes")
        self.assertEqual(tokens, sorted(set(tokens)))

    def test_refusals_say_what_to_do(self):
        for words, why in (("default", "add --yes"), ("--yes", "name of the bucket is missing"),
                           ("absent --yes", "no bucket absent"),
                           ("default --feed 1h --yes", "bucket set"),
                           ("redis-9 --yes", "FLUSHDB to database 9")):
            code, said = self.try_admin("bucket empty " + words)
            self.assertNotEqual(code, 0, words)
            self.assertIn(why, said)


if __name__ == "__main__":
    namespaces.enter()  # so that no other local cluster takes the ports of a node that is down
    unittest.main(verbosity=2)
