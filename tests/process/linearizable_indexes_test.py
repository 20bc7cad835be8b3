"""Indexes in linearizable buckets on real nodes: transactions, faults, sites, encryption,
backups and mistakes."""

import concurrent.futures
import json
import os
import random
import sys
import time
import unittest

import namespaces
import side_by_side
from cluster import COTERIE, PATIENCE, run, wait_until
from releases import HERE, LAST, node_of
from safe_cluster import SafeCluster

sys.path.append(str(HERE.parent / "python"))
from local_nodes import LocalNodes, coterie  # noqa: E402

CUSTOMERS = ["ann", "bob", "eve"]
CREATE = "index create shop by_customer --field customer --field number"
SHOP = '[[bucket]]\nname = "shop"\nkind = "linearizable"\n'
Step = coterie.Step


class Shop:
    """Even orders have keys of their own. The odd ones share a key, which needs many pages."""

    def __init__(self, nodes):
        self.nodes, self.customers, self.random = nodes, {}, random.Random(1)

    def bucket(self, test, at):
        return test.enterContext(coterie.Client(self.nodes.address(at), discover=False,
                                                timeout=PATIENCE)).bucket("shop")

    def change(self, bucket, numbers):
        """Gives each of these orders a random customer, or deletes it, in one transaction."""
        changes = {number: self.random.choice([*CUSTOMERS, None]) for number in numbers}
        steps = [Step.increment("changes")]
        for number, name in changes.items():
            key, sort_key = ("odd", str(number)) if number % 2 else (str(number), "")
            value = json.dumps({"customer": name, "number": number, "note": "n" * 100})
            steps.append(Step.put(key, value, sort_key=sort_key) if name
                         else Step.delete(key, sort_key=sort_key))
        bucket.transact(steps)
        self.customers |= changes

    def check(self, bucket):
        for customer in CUSTOMERS:
            found = [json.loads(each.value)["number"]
                     for each in bucket.find("by_customer", customer)]
            wanted = sorted(number for number, name in self.customers.items() if name == customer)
            assert found == wanted, (customer, sorted(set(found) ^ set(wanted)))

    def change_and_check(self, writer, reader):
        self.change(writer, self.random.sample(sorted(self.customers), 10))
        self.check(reader)


class LinearizableIndexes(unittest.TestCase):
    def shop(self, shape, count):
        nodes = self.enterContext(LocalNodes(shape, ["shop --kind linearizable"]))
        shop = Shop(nodes)
        shop.change(shop.bucket(self, 1), range(count))
        return nodes, shop

    def while_running(self, nodes, words, work):
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            command = pool.submit(nodes.admin, words)
            work()
            while not command.done():
                work()
            command.result()

    def test_each_transaction_is_found_at_once_beside_a_build_kills_and_a_join(self):
        nodes, shop = self.shop("--nodes 3", 1200)
        one, two, three = (shop.bucket(self, at) for at in (1, 2, 3))
        self.while_running(nodes, CREATE + " --wait", lambda: shop.change(two, range(0, 1200, 97)))
        for _ in range(10):
            shop.change_and_check(one, three)
        nodes.local("kill 3")
        for _ in range(5):
            shop.change_and_check(one, two)
        nodes.local("start 3")
        nodes.local("kill 1")
        shop.check(three)

        nodes.local("start --nodes 4 --free-ports")
        nodes.admin(f"join {nodes.address(4, 'gossip')} --yes")
        self.while_running(nodes, "transfers --wait", lambda: shop.check(two))
        nodes.local("kill 2")
        shop.change_and_check(three, shop.bucket(self, 4))

    def test_the_site_with_the_majority_finds_its_transactions_during_a_cut(self):
        nodes, shop = self.shop("--sites east=2,west=1", 100)
        east, west = shop.bucket(self, 1), shop.bucket(self, 3)
        nodes.admin(CREATE + " --wait")
        shop.change_and_check(east, west)
        nodes.local("cut")
        shop.change_and_check(east, shop.bucket(self, 2))
        with coterie.Client(nodes.address(3), discover=False, timeout=1) as cut_off:
            with self.assertRaises(coterie.Unavailable):
                shop.check(cut_off.bucket("shop"))
        nodes.local("heal")
        shop.check(west)

    def test_an_encrypted_disk_shows_only_the_terms_that_the_operator_allows(self):
        cluster = self.enterContext(SafeCluster(peers=1, partitions=16, extra=SHOP))
        peer, = cluster.peers
        cluster.set_storage_keys(peer, os.urandom(32).hex())
        cluster.start()

        def tool(command, *words):
            code, out, errors = run([COTERIE, command, "-b", "shop", *words, *cluster.seeds()])
            self.assertEqual(code, 0, errors)
            return out

        def put(key, mail):
            tool("put", key, json.dumps({"mail": mail, "town": "Interlaken"}))

        put("before", "ann@example.org")
        by_mail = ("index", "create", "shop", "by_mail", "--field=mail")
        self.assertIn("--equal-only", cluster.try_admin(*by_mail)[2])
        cluster.admin(*by_mail, "--equal-only", "--wait")
        cluster.admin("index", "create", "shop", "by_town", "--field=town", "--plain-terms",
                      "--wait")
        put("after", "bob@example.org")
        put("after", "ann@example.org")
        self.assertEqual(peer.terminate(), 0)
        self.assertEqual(cluster.files_with(peer, b"@example.org"), [])
        self.assertNotEqual(cluster.files_with(peer, b"Interlaken"), [])
        cluster.start()
        self.assertEqual([tool("find", *words, "--count") for words in (
            ("by_mail", "ann@example.org"), ("by_mail", "bob@example.org"),
            ("by_town", "--prefix=Inter"))], ["2\n", "0\n", "2\n"])

    def test_a_restore_builds_the_index_again_and_an_emptied_bucket_keeps_it(self):
        nodes, shop = self.shop("--nodes 1", 200)
        bucket = shop.bucket(self, 1)
        nodes.admin(CREATE + " --wait")
        living = sum(name is not None for name in shop.customers.values())
        wait_until(lambda: nodes.admin("index list")["indexes"][0]["entries"] == living,
                   "an entry for each order")
        nodes.admin(f"backup {nodes.directory}/backups")
        nodes.admin("bucket empty shop --yes")
        self.assertEqual(bucket.find_count("by_customer"), 0)
        nodes.admin("index drop shop by_customer --yes")
        nodes.admin(f"restore {nodes.directory}/backups --bucket=shop --replace")
        shop.check(bucket)

    def test_results_have_revisions_and_mistakes_are_named(self):
        nodes, shop = self.shop("--nodes 1", 0)
        bucket = shop.bucket(self, 1)
        nodes.admin(CREATE + " --wait")
        bucket.put("brief", '{"customer": "ann"}', ttl=0.05)
        written = bucket.put("order", '{"customer": "ann", "number": 1}')
        time.sleep(0.05)
        found, = bucket.find("by_customer", "ann")
        self.assertEqual((found.key, found.revision), (b"order", written.revision))
        done = bucket.rewrite_found(lambda one: one.text.replace("ann", "bob"),
                                    "by_customer", "ann")
        self.assertEqual((done.changed, bucket.find_count("by_customer", "ann")), (1, 0))
        self.assertEqual(run([COTERIE, "find", "--seed", nodes.address(1, "client"), "-b", "shop",
                              "by_customer", "bob", "--keys-only"])[1], "order\n")
        with self.assertRaisesRegex(coterie.InvalidArgument, "more than 4096 entries"):
            bucket.transact([Step.put("wide", json.dumps({"customer": list(range(5000))}))])
        with self.assertRaisesRegex(coterie.InvalidArgument, "several transactions"):
            bucket.transact(Step.put(f"k{at}", json.dumps({"customer": list(range(4000))}))
                            for at in range(40))
        with self.assertRaisesRegex(AssertionError, "a database number or indexes"):
            nodes.admin("bucket set shop --redis-database 99")

    def test_a_node_of_the_last_release_must_be_upgraded_first(self):
        cluster = self.enterContext(SafeCluster(peers=3, shards=1, partitions=16, extra=SHOP))
        cluster.peers[2].program = node_of(LAST)
        cluster.start()
        with self.assertRaisesRegex(AssertionError, "install a newer version"):
            cluster.admin(*CREATE.split())


if __name__ == "__main__":
    namespaces.enter()  # so that no other local cluster takes the ports of a node that is down
    side_by_side.main()
