"""Indexes on real nodes: builds, faults, mistakes, backups, encryption and an earlier release."""

import concurrent.futures
import json
import os
import pathlib
import random
import sys
import tempfile
import time
import unittest

import httpx

import namespaces
import side_by_side
from cluster import ADMIN, COTERIE, NODE, PATIENCE, run, wait_until
from releases import HERE, LAST, LAST_OF_0_3, node_of
from safe_cluster import SafeCluster

sys.path.append(str(HERE.parent / "python"))
from local_nodes import LocalNodes, coterie  # noqa: E402

CUSTOMERS = ["ann", "bob", "eve"]
CREATE = "index create orders by_customer --field customer --field number"
# The record stores the escape, and the index stores "Interlaken". So a search for that word finds
# only the file of the index.
ESCAPED = r'{"town": "\u0049nterlaken"}'


def file_of_entries(peer):
    return next(path for path in pathlib.Path(peer.data).glob("*/lmdb/run-*")
                if b"Interlaken" in path.read_bytes())


def zero_page(path):
    with open(path, "r+b") as file:
        file.seek(path.read_bytes().index(b"Interlaken") // 4096 * 4096)
        file.write(bytes(4096))


class Orders:
    """Writes orders to a local cluster, and remembers what the cluster has acknowledged."""

    def __init__(self, nodes, count):
        self.nodes, self.count = nodes, count
        self.customers = {}  # by the number of the order
        self.random = random.Random(1)

    def client(self, at):
        return coterie.Client(self.nodes.address(at), discover=False, timeout=PATIENCE)

    def write(self, at, numbers, **options):
        """Gives each of these orders a random customer, or deletes it."""
        changes = {number: self.random.choice([*CUSTOMERS, None]) for number in numbers}
        with self.client(at) as client:
            results = client.bucket("orders", **options).batch(
                coterie.Request.put(str(number), json.dumps({"customer": name, "number": number}))
                if name else coterie.Request.delete(str(number))
                for number, name in changes.items())
        assert not any(isinstance(result, coterie.Error) for result in results), results
        self.customers |= changes

    def change_some(self, at):
        self.write(at, self.random.sample(range(self.count), 40))

    def check(self, at, customers=None, **options):
        """Compares a query for each customer with the acknowledged writes."""
        known = sorted((customers or self.customers).items())
        with self.client(at) as client:
            bucket = client.bucket("orders", **options)
            for customer in CUSTOMERS:
                found = [int(record.key) for record in bucket.find("by_customer", customer)]
                wanted = [number for number, name in known if name == customer]
                assert found == wanted, (customer, sorted(set(found) ^ set(wanted)), found[:20])


class Indexes(unittest.TestCase):
    def local(self, shape, bucket, count):
        nodes = self.enterContext(LocalNodes(shape, [bucket]))
        orders = Orders(nodes, count)
        orders.write(1, range(count), w="all")
        return nodes, orders

    def while_running(self, nodes, words, work):
        """Repeats `work` while a command of cluster-admin runs."""
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            command = pool.submit(nodes.admin, words)
            work()
            while not command.done():
                work()
            command.result()

    def test_a_full_bucket_gets_an_index_that_survives_kills_and_a_join(self):
        nodes, orders = self.local("--nodes 3", "orders", 2000)
        self.while_running(nodes, CREATE + " --wait", lambda: orders.change_some(2))
        orders.check(3)

        # Node 3 misses writes. Node 1 dies before it can replay its hints for them.
        nodes.local("kill 3")
        orders.change_some(1)
        orders.check(2)
        nodes.local("kill 1")
        with self.assertRaises(coterie.Unavailable):
            orders.check(2, timeout=1)
        nodes.local("start 3")
        orders.check(3)

        def change_and_check():
            orders.change_some(1)
            orders.check(2)

        nodes.local("start --nodes 4 --free-ports")
        nodes.admin(f"join {nodes.address(4, 'gossip')} --yes")
        self.while_running(nodes, "transfers --wait", change_and_check)
        nodes.local("kill 2")
        orders.check(4)

    def test_each_site_finds_its_own_writes_during_a_cut(self):
        nodes, orders = self.local("--sites east=2,west=2", "orders --w local", 200)
        nodes.admin(CREATE + " --wait")
        orders.check(3)
        before = dict(orders.customers)
        nodes.local("cut")
        orders.write(1, range(100))
        orders.check(2)
        in_the_east = {number: orders.customers[number] for number in range(100)}
        orders.write(3, range(200, 300))
        orders.check(4, orders.customers | before)
        orders.check(2, before | in_the_east)
        with self.assertRaises(coterie.Unavailable):
            orders.check(1, r="each", timeout=1)
        nodes.local("heal")
        orders.check(1, r="each")

    def test_mistakes_are_named(self):
        nodes, _ = self.local("--nodes 1", "orders", 50)
        nodes.admin(CREATE + " --wait")
        for words, why in (("orders other --field items[].name", r"items\[\]\.name is no path"),
                           ("orders other --field items[0]", "is no path"),
                           ("orders other --field town,street", "town,street has a comma"),
                           ("orders by_customer --field name", "by_customer already"),
                           ("redis by_holder --field holder", "a database number or indexes")):
            with self.assertRaisesRegex(AssertionError, why):
                nodes.admin("index create " + words)

        port = self.enterContext(httpx.Client(
            base_url=f"http://{nodes.address(1)}/v1/buckets/orders/indexes", timeout=PATIENCE,
            trust_env=False))

        def refuses(why, answer):
            self.assertEqual(answer.status_code, 400, answer.text)
            self.assertIn(why, answer.json()["error"]["message"])

        def get(**parameters):
            return port.get("/by_customer", params=parameters)

        refuses("no index by_town; it has by_customer", port.get("/by_town"))
        refuses("only the fields customer, number", get(value=["ann", "1", "2"]))
        refuses("for the field number, `from` and `to` have different types",
                port.post("/by_customer", json={"equal": ["ann"], "from": 1, "to": "9"}))
        cursor = get(value="ann", limit=1).json()["cursor"]
        self.assertEqual(len(get(value="ann", limit=1, cursor=cursor).json()["records"]), 1)
        refuses("the cursor belongs to another query", get(value="bob", cursor=cursor))
        refuses("cursor", get(value="ann", cursor=cursor[4:]))
        nodes.admin("index drop orders by_customer --yes")
        nodes.admin(CREATE + " --wait")
        refuses("an earlier index with the name by_customer", get(value="ann", cursor=cursor))

    def test_untidy_values_are_found_or_named(self):
        nodes, _ = self.local("--nodes 1", "orders", 0)
        port = self.enterContext(httpx.Client(
            base_url=f"http://{nodes.address(1)}/v1/buckets/orders", timeout=PATIENCE,
            trust_env=False))
        for key, value in (
                ("a", r'{"who":"Ann","sent":"2027-01-31T23:30:00+01:00","total":"25","x":NaN}'),
                ("b", r'{"who":"ANN","sent":null,"total":"100","x":"\ud83d"}'),
                ("c", '{"who":"ann","sent":1801436400,"total":"9.5"}'),
                ("d", "no JSON")):
            port.put(f"/keys/{key}", content=value).raise_for_status()

        def create(words):
            code, out, errors = run([ADMIN, "index", "create", "orders", *words.split(), "--wait",
                                     "--node", nodes.address(1, "admin")])
            self.assertEqual(code, 0, errors)
            return out

        told = create("by --field who:nocase --field sent:time")
        self.assertEqual(create("by --field who:nocase --field sent:time"), told)
        self.assertIn("who:nocase, sent:time", told)
        self.assertIn('1 of 4 values: left out, because the value is not JSON; for example "d"',
                      told)
        self.assertIn('listed as null, because sent has no time; for example "c"', told)
        self.assertIn("--field total:number", create("by_total --field total"))

        def find(words):
            code, out, errors = run([COTERIE, "find", "--seed", nodes.address(1, "client"), "-b",
                                     "orders", "by", "--keys-only", *words.split()])
            self.assertEqual(code, 0, errors)
            return sorted(out.split())

        self.assertEqual(find("aNN"), ["a", "b", "c"])
        self.assertEqual(find("ann null --null"), ["b", "c"])
        self.assertEqual(find("ann --to 2027-01-31"), [])
        self.assertEqual(find("ann --through 2027-01-31"), ["a"])

        answer = port.put("/keys/a", content="{}", headers={"Coterie-Expires-Ms": "1801436400"})
        self.assertIn("looks like seconds", answer.json()["error"]["message"])
        self.assertEqual(find("ann"), ["a", "b", "c"])

    def test_a_large_group_of_a_merging_bucket_comes_in_order(self):
        nodes = self.enterContext(LocalNodes("--nodes 3", ["tickets --resolver merge"]))
        nodes.admin("index create tickets by --field status --field opened:number --wait")
        tickets = self.enterContext(
            coterie.Client(nodes.address(1), timeout=PATIENCE)).bucket("tickets")

        def opening(number):
            fields = {"status": "open" if number % 3 else "closed", "opened": str(number)}
            if number % 2:
                return coterie.Request.put(str(number), json.dumps(fields))
            return coterie.Request.change(
                str(number), [coterie.Operation.set_field(*pair) for pair in fields.items()])

        tickets.batch(opening(number) for number in range(300))
        newest = tickets.find("by", "open", descending=True, limit=5)
        self.assertEqual([int(each.key) for each in newest], [299, 298, 296, 295, 293])
        self.assertEqual(tickets.find_count("by", "open", start=150), 100)

    def test_numbers_and_bounds_that_mislead_are_named(self):
        nodes, _ = self.local("--nodes 1", "orders", 0)
        port = self.enterContext(httpx.Client(
            base_url=f"http://{nodes.address(1)}/v1/buckets/orders", timeout=PATIENCE,
            trust_env=False))
        for key in "abcdefgh":
            port.put(f"/keys/{key}", content='{"total":5,"code":"5"}').raise_for_status()
        nodes.admin("index create orders by --field total --field code --wait")

        def warning(method, path, **request):
            answer = port.request(method, path, **request)
            answer.raise_for_status()
            return answer.headers.get("Coterie-Warning", "")

        self.assertIn("pass a number", warning("POST", "/indexes/by", json={"equal": ["5"]}))
        self.assertIn("pass a text", warning("POST", "/indexes/by", json={"equal": [5, 5]}))
        self.assertEqual(warning("POST", "/indexes/by", json={"equal": [6, "5"]}), "")
        self.assertIn("swap", warning("GET", "/indexes/by?from=20&to=5&only=count"))
        self.assertIn("swap", warning("GET", "/keys?key=a&from=z&to=b&descending=true"))
        self.assertIn("swap", warning("DELETE", "/keys?key=a&from=z&to=b"))
        now_ms = int(time.time()) * 1000
        self.assertIn("subtract", warning("PUT", f"/keys/x?ttl_ms={now_ms}"))
        self.assertIn("divide",
                      warning("PUT", "/keys/x", headers={"Coterie-Expires-Ms": f"{now_ms}000"}))
        self.assertIn("for a duration",
                      warning("PUT", "/keys/y", headers={"Coterie-Expires-Ms": "3600000"}))

        for words, expected, text in (
                ("export a --from z --to b", 0, "swap"),
                ("find by --from 20 --to 5 --descending", 0, "swap"),
                ("find by 1,000 --count", 0, "as in JSON"),
                ("find by 5 --from 6 --to 20", 0, "type number"),
                ("export a --limit 010", 0, "means 8"),
                ("export a --limit 1,000", 2, "only digits"),
                ("add x 99999999999999999999", 2, "64 bits"),
                ("put z b --if-revision=", 0, "without a condition"),
                ("get a --deadline 5000", 0, "; write 5000ms"),
                (f"put x y --time-to-live {now_ms}ms", 0, "subtract")):
            code, _, errors = run([COTERIE, *words.split(), "-b", "orders", "--seed",
                                   nodes.address(1, "client")])
            self.assertEqual(code, expected, errors)
            self.assertIn(text, errors)
        folder = self.enterContext(tempfile.TemporaryDirectory())
        code, _, errors = run([ADMIN, "backup", folder, "--max-pause=2s",
                               "--rate=64000000", "--node", nodes.address(1, "admin")])
        self.assertEqual(code, 0, errors)
        self.assertIn("counts megabytes", errors)

    def test_a_drop_erases_the_entries_and_a_restore_builds_them_again(self):
        nodes, orders = self.local("--nodes 1", "orders", 300)
        with orders.client(1) as client:
            client.bucket("orders").put("note", "not JSON")
        nodes.admin(CREATE + " --wait")

        def listed():
            return [[index[name] for name in ("name", "fields", "state", "entries", "missing")]
                    for index in nodes.admin("index list")["indexes"]]

        living = sum(name is not None for name in orders.customers.values())
        whole = [["by_customer", ["customer", "number"], "ready", living, 1]]
        wait_until(lambda: listed() == whole, "an entry for each order")
        nodes.admin(f"backup {nodes.directory}/backups")

        nodes.admin("index drop orders by_customer --yes")
        log = pathlib.Path(nodes.nodes[0]["log"])
        wait_until(lambda: "has erased the index by_customer" in log.read_text() and not listed(),
                   "the end of the drop")
        with self.assertRaisesRegex(coterie.InvalidArgument, "no index by_customer"):
            orders.check(1)

        # The backup's index replaces another one with its name.
        nodes.admin("index create orders by_customer --field town")
        code, out, errors = run([ADMIN, "restore", f"{nodes.directory}/backups", "--bucket=orders",
                                 "--replace", *nodes.options, "--node", nodes.address(1, "admin")])
        self.assertEqual(code, 0, errors)
        self.assertRegex(out + errors, r"orders loses the index by_customer \(town\)")
        self.assertRegex(errors, "orders has lost this index.*by_customer.*town")
        wait_until(lambda: listed() == whole, "the restored index")
        orders.check(1)

    def tool(self, cluster, *words):
        code, out, errors = run([COTERIE, *words, *cluster.seeds()])
        self.assertEqual(code, 0, errors)
        return out

    def test_an_encrypted_disk_shows_only_the_terms_that_the_operator_allows(self):
        cluster = self.enterContext(SafeCluster(peers=1, partitions=16))
        peer, = cluster.peers
        mail, town = "ann@example.org", "Interlaken"
        by_mail = ("index", "create", "default", "by_mail", "--field=mail")
        by_town = ("index", "create", "default", "by_town", "--field=town")
        cluster.start()
        self.tool(cluster, "put", "old", json.dumps({"mail": mail, "town": town}))
        cluster.admin(*by_mail, "--wait")
        cluster.admin(*by_town, "--wait")
        self.assertEqual(peer.terminate(), 0)
        self.assertNotEqual(cluster.files_with(peer, mail.encode()), [])

        key = os.urandom(32).hex()
        cluster.set_storage_keys(peer, key)
        code, _, errors = run([NODE, "--config", peer.config], timeout=PATIENCE)
        self.assertNotEqual(code, 0)
        self.assertRegex(errors, "by_mail of the bucket default.*--plain-terms.*--equal-only")

        cluster.set_storage_keys(peer)
        cluster.start()
        cluster.admin(*by_town, "--plain-terms")
        cluster.admin("index", "drop", "default", "by_mail", "--yes")
        cluster.admin(*by_mail, "--equal-only", "--wait")
        self.assertEqual(peer.terminate(), 0)
        cluster.set_storage_keys(peer, key)
        cluster.start()
        wait_until(lambda: peer.metric("coterie_store_encryption") == 2, "all is encrypted")

        # A large record also gets a list of its terms.
        for name, rest in (("small", ""), ("large", "x" * 5000)):
            self.tool(cluster, "put", name, json.dumps({"mail": mail, "town": town, "rest": rest}))
        self.assertEqual(self.tool(cluster, "find", "by_mail", mail, "--count"), "3\n")
        self.assertEqual(self.tool(cluster, "find", "by_town", "--prefix=Inter", "--count"), "3\n")
        self.assertIn("only equal values",
                      run([COTERIE, "find", "by_mail", "--prefix=ann", *cluster.seeds()])[2])
        code, _, errors = cluster.try_admin("index", "create", "default", "plain", "--field=mail")
        self.assertNotEqual(code, 0)
        self.assertIn("--equal-only", errors)
        self.assertEqual(peer.terminate(), 0)
        self.assertEqual(cluster.files_with(peer, mail.encode()), [])
        self.assertNotEqual(cluster.files_with(peer, town.encode()), [])

        cluster.start()
        cluster.admin("bucket", "empty", "default", "--yes")
        self.tool(cluster, "put", "new", json.dumps({"mail": mail}))
        self.assertEqual(self.tool(cluster, "find", "by_mail", mail, "--count"), "1\n")
        self.assertEqual(peer.terminate(), 0)
        self.assertEqual(cluster.files_with(peer, mail.encode()), [])

    def test_a_first_key_after_a_crash_erases_the_terms_of_a_dropped_index(self):
        self.crash_during_a_drop(has_damage=False)

    def test_a_first_key_erases_the_terms_of_a_dropped_index_beyond_a_damaged_page(self):
        self.crash_during_a_drop(has_damage=True)

    def crash_during_a_drop(self, has_damage):
        cluster = self.enterContext(SafeCluster(peers=1, partitions=16))
        peer, = cluster.peers
        cluster.start()
        cluster.admin("index", "create", "default", "by_mail", "--field=mail", "--wait")
        # The drop must erase 80,000 entries, so the kill interrupts it. The entries stay in the
        # log, unless a clean stop moves them to the table.
        for key in range(20):
            mails = [f"ann@{number}" for number in range(4000)]
            self.tool(cluster, "put", str(key), json.dumps({"mail": mails}))
        if has_damage:
            self.tool(cluster, "put", "last", ESCAPED.replace("town", "mail"))
            self.assertEqual(peer.terminate(), 0)
            cluster.start()
        httpx.post(f"http://{peer.address('admin')}/v1/indexes", timeout=PATIENCE, trust_env=False,
                   json={"action": "drop", "bucket": "default", "name": "by_mail",
                         "confirmed": True}).raise_for_status()
        peer.kill()
        if has_damage:
            zero_page(file_of_entries(peer))
        self.assertNotEqual(cluster.files_with(peer, b"ann@123"), [])
        cluster.set_storage_keys(peer, os.urandom(32).hex())
        cluster.start()
        wait_until(lambda: peer.metric("coterie_store_encryption") == 2, "all is encrypted")
        self.assertEqual(peer.terminate(), 0)
        self.assertEqual(cluster.files_with(peer, b"ann@123"), [])

    def test_a_first_key_fits_a_table_with_damaged_entries(self):
        for damage in (zero_page, pathlib.Path.unlink):
            with self.subTest(damage.__name__), SafeCluster(peers=3, partitions=16) as cluster:
                peer = cluster.peers[-1]
                cluster.start()
                cluster.admin("index", "create", "default", "by_town", "--field=town",
                              "--plain-terms", "--wait")
                self.tool(cluster, "put", "--w=all", "ann", ESCAPED)
                self.assertEqual(peer.terminate(), 0)
                damage(file_of_entries(peer))
                cluster.set_storage_keys(peer, os.urandom(32).hex())
                peer.start()
                cluster.wait_ready()
                for other in cluster.peers[:-1]:
                    other.kill()
                find = [COTERIE, "find", "by_town", "Interlaken", "--count", "--r=1",
                        *cluster.seeds()]
                wait_until(lambda: run(find)[1] == "1\n", "the index is built again")

    def test_a_restore_shows_no_terms_that_the_operator_has_hidden_since(self):
        cluster = self.enterContext(SafeCluster(peers=1, partitions=16))
        peer, = cluster.peers
        cluster.set_storage_keys(peer, os.urandom(32).hex())
        cluster.start()
        self.tool(cluster, "put", "ann", '{"kept": "a", "hidden": "b", "dropped": "c", "new": "d"}')

        def create(name, form):
            cluster.admin("index", "create", "default", name, "--field", name, form, "--wait")

        for name in ("kept", "hidden", "dropped"):
            create(name, "--plain-terms")
        cluster.admin("backup", cluster.path("backups"))
        for name in ("hidden", "dropped"):
            cluster.admin("index", "drop", "default", name, "--yes")
        create("hidden", "--equal-only")
        create("new", "--equal-only")
        for how in ("--as=copy", "--replace"):
            cluster.admin("restore", cluster.path("backups"), "--bucket=default", how)
        forms = {bucket["name"]: {index["name"]: index["terms"] for index in bucket["indexes"]}
                 for bucket in peer.get("/v1/ring")["buckets"]}
        self.assertEqual(forms["copy"], {"kept": "shown", "hidden": "hashed", "dropped": "plain"})
        self.assertEqual(forms["default"], forms["copy"] | {"new": "hashed"})
        found = json.loads(self.tool(cluster, "find", "new", "d", "--json"))
        read = json.loads(self.tool(cluster, "get", "ann", "--json"))
        self.assertEqual((found["key"], found["context"]), ("ann", read["context"]))

    def test_a_copy_from_another_cluster_shows_no_terms_that_the_original_hides(self):
        source, _ = self.local("--nodes 1", "orders", 10)
        source.admin(CREATE + " --plain-terms --wait")
        source.admin(f"backup {source.directory}/backups")
        nodes, _ = self.local("--nodes 1", "orders", 10)
        nodes.admin(CREATE + " --equal-only")
        nodes.admin(f"restore {source.directory}/backups --bucket=orders --as=old")
        self.assertEqual(self.forms(nodes)["old"], {"by_customer": "hashed"})

    def forms(self, nodes):
        """Returns the form of each index, for each bucket that has indexes."""
        ring = httpx.get(f"http://{nodes.address(1, 'admin')}/v1/ring", timeout=PATIENCE,
                         trust_env=False).json()
        return {bucket["name"]: {index["name"]: index["terms"] for index in bucket["indexes"]}
                for bucket in ring["buckets"] if bucket["indexes"]}

    def with_large_backup(self, options):
        """Returns a cluster with one index, and a backup that takes ten seconds to restore."""
        nodes, orders = self.local("--nodes 1", "orders", 10)
        nodes.admin(f"{CREATE} {options}")
        with orders.client(1) as client:
            for number in range(100):
                client.bucket("orders").put(f"picture {number}", os.urandom(100_000))
        nodes.admin(f"backup {nodes.directory}/backups")
        return nodes

    def restore_beside(self, nodes, *commands):
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            restore = pool.submit(nodes.admin, f"restore {nodes.directory}/backups --replace "
                                               "--bucket=orders --rate=1")
            wait_until(lambda: len(self.forms(nodes)) == 2, "the staging bucket")
            for words in commands:
                nodes.admin(words)
            restore.result()

    def test_a_restore_stops_if_an_index_with_readable_terms_is_dropped_meanwhile(self):
        nodes = self.with_large_backup("--plain-terms --wait")
        with self.assertRaisesRegex(AssertionError, "by_customer.*dropped during the restore"):
            self.restore_beside(nodes, "index drop orders by_customer --yes")
        self.assertEqual(self.forms(nodes), {})

    def test_a_restore_keeps_the_changes_that_indexes_get_meanwhile(self):
        nodes = self.with_large_backup("--wait")
        nodes.admin("index create orders by_town --field town")
        self.restore_beside(nodes, "index drop orders by_town --yes",
                            "index drop orders by_customer --yes", CREATE + " --equal-only")
        self.assertEqual(self.forms(nodes), {"orders": {"by_customer": "hashed"}})

    def test_entries_count_for_size_limits_and_plans(self):
        nodes = self.enterContext(LocalNodes("--nodes 3", ["full", "cache"]))
        client = self.enterContext(
            coterie.Client(nodes.address(1), discover=False, timeout=PATIENCE))
        full, cache = client.bucket("full", w="all"), client.bucket("cache", w="all")
        numbers = json.dumps(list(range(200)))  # 900 bytes, with 12 kB of entries

        def listed(name):
            return next(bucket for bucket in nodes.admin("bucket list")["buckets"]
                        if bucket["name"] == name)

        for name, evict in (("full", "none"), ("cache", "lru")):
            nodes.admin(f"bucket set {name} --max-size 1MB --evict {evict}")
            with self.assertRaisesRegex(AssertionError, "(?s)count for the size limit.*--yes"):
                nodes.admin(f"index create {name} by_number --members")
            nodes.admin(f"index create {name} by_number --members --wait --yes")
        nodes.admin("index create full by_number --members --plain-terms")  # adds no entries
        # The records share a partition key, so the same shard decides all these puts.
        full.put("one", "x" * len(numbers), sort_key="flat")
        with self.assertRaisesRegex(coterie.Error, "has reached its limit"):
            for key in range(200):
                full.put("one", numbers, sort_key=str(key))
        self.assertGreater(key, 60)
        nodes.admin("bucket set full --max-size 500kB")
        with self.assertRaisesRegex(coterie.Error, "has reached its limit"):
            full.put("one", numbers, sort_key="flat")
        full.put("one", numbers.replace("199", "777"), sort_key="0")
        full.put("one", "[1, 2]", sort_key="flat")

        for key in range(200):
            cache.put(str(key), numbers)
        wait_until(lambda: listed("cache")["keys"] < 85, "evictions")
        self.assertGreater(listed("cache")["keys"], 50)

        nodes.local("start --nodes 4 --free-ports")
        nodes.admin(f"join {nodes.address(4, 'gossip')}")
        wait_until(lambda: nodes.admin("plan")["plan"]["bytes"] > 400_000, "entries in the plan")
        nodes.admin("index drop full by_number --yes")
        wait_until(lambda: listed("full")["bytes"] < 200_000, "the size without the index")

    def test_a_node_of_an_earlier_release_must_be_upgraded_first(self):
        try:
            program = node_of(LAST_OF_0_3)
        except SystemExit:
            self.skipTest("the history lacks that release")
        cluster = self.enterContext(SafeCluster(peers=2, partitions=16))
        old = cluster.peers[1]
        old.program = program
        cluster.start()
        cluster.wait_well()
        self.tool(cluster, "put", "ann", '{"town": "Bern"}')
        create = ("index", "create", "default", "by_town", "--field=town", "--wait")
        code, _, errors = cluster.try_admin(*create)
        self.assertNotEqual(code, 0)
        self.assertRegex(errors, r"indexes only when all.*install a newer version.*\(0\.3\.0")
        # The old node itself knows neither the path of a new command nor a new setting.
        for words in (create, ("index", "list"), ("bucket", "set", "default", "--max-rate", "100")):
            code, _, errors = cluster.try_admin(*words, at=1)
            self.assertEqual(code, 2)
            self.assertRegex(errors, r"runs 0\.3\.0.*upgrade these nodes first: [^,]+$")

        self.assertEqual(old.terminate(), 0)
        old.program = NODE
        old.start()
        cluster.wait_well()
        cluster.admin(*create)
        self.assertEqual(self.tool(cluster, "find", "by_town", "Bern", "--count"), "1\n")

    def test_an_index_of_0_4_finds_more_after_the_upgrade_and_works_on_the_way_back(self):
        try:
            program = node_of(LAST)
        except SystemExit:
            self.skipTest("the history lacks that release")
        cluster = self.enterContext(SafeCluster(peers=2, partitions=16))
        old = cluster.peers[1]
        old.program = program
        cluster.start()
        cluster.wait_well()

        def find(*words):
            _, out, _ = run([COTERIE, "find", cluster.seeds()[0], "by", "--keys-only", *words])
            return out.split()

        def restart(release):
            self.assertEqual(old.terminate(), 0)
            old.program = release
            old.start()
            cluster.wait_well()

        serial = "8949020000123456700"
        for key, value in (("1", f'{{"a":{serial}1,"b":1}}'), ("2", f'{{"a":{serial}2,"b":1}}'),
                           ("3", '{"a":"x","c":NaN}')):
            self.tool(cluster, "put", key, value, "--w", "all", "--time-to-live", "1h")
        cluster.admin("index", "create", "default", "by", "--field=a", "--field=b", "--wait")
        typed = ("index", "create", "default", "typed", "--field=a:number", "--wait")
        self.assertIn("install a newer version", cluster.try_admin(*typed)[2])
        # The old node may run the query. It rounds, and so also finds the other serial number.
        self.assertIn("2", find(serial + "2"))
        code, _, said = run([COTERIE, "find", cluster.seeds()[0], "by", "x", "null", "--null"])
        self.assertNotEqual(code, 0)
        self.assertIn("null", said)

        restart(NODE)
        wait_until(lambda: find("x", "null", "--null") == ["3"], "the entries for null")
        self.assertEqual(find(serial + "2"), ["2"])
        restart(program)
        wait_until(lambda: "2" in find(serial + "2"), "a new build on the old node")
        restart(NODE)
        cluster.admin(*typed)


if __name__ == "__main__":
    namespaces.enter()  # so that no other local cluster takes the ports of a node that is down
    side_by_side.main()
