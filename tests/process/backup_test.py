"""Backups, restores and the deletion of buckets, with real processes."""

import contextlib
import json
import os
import pathlib
import signal
import ssl
import subprocess
import threading
import time
import unittest
import urllib.error
import urllib.request
from typing import Any

import redis

from accounts_test import Guarded
from cluster import ADMIN, COTERIE, PATIENCE, run, wait_until
from load import Load
from ports import free_ports
from redis_cluster import ATOMIC, BUCKETS, EVENTUAL, RedisCluster

FIELDS = 2000  # A hash of this size needs several calls of a backup.
PADDING = "x" * 300


def admin_command(cluster, *words):
    return [ADMIN, *map(str, words), "--json", "--node", cluster.peers[0].address("admin")]


def admin(cluster, *words, code=0, before=()):
    ended, out, errors = run([*before, *admin_command(cluster, *words)])
    assert ended == code, (ended, out, errors)
    return json.loads(out) if code == 0 else out


@contextlib.contextmanager
def held(cluster, has_begun, *words):
    """Starts a slow command, and stops it with SIGSTOP once it has begun."""
    with subprocess.Popen(admin_command(cluster, *words, "--rate=1"), text=True,
                          stdout=subprocess.PIPE) as process:
        try:
            wait_until(has_begun, "the command has begun")
            process.send_signal(signal.SIGSTOP)
            yield process
        finally:
            process.kill()


def tool(cluster, *words):
    code, out, errors = run([COTERIE, *words, "--json", *cluster.seeds()])
    assert code == 0, (code, out, errors)
    return json.loads(out)


def connect(cluster, database=0):
    return redis.Redis("127.0.0.1", cluster.redis_ports[0], database, decode_responses=True)


def buckets(cluster):
    return {each["name"]: each for each in cluster.peers[0].get("/v1/ring?partition=0")["buckets"]}


def fill(client, name, fields=FIELDS):
    client.hset(name, mapping={f"padding{i}": PADDING for i in range(fields)})


class Transfers(threading.Thread):
    """Moves amounts between the fields of a large hash. Their sum is 0 unless the hash is torn."""

    def __init__(self, client):
        super().__init__(daemon=True)
        self.client, self.done, self.most = client, 0, 1_000_000
        self.start()

    def run(self):
        while self.done < self.most:
            both = self.client.pipeline().hincrby("bank", f"from{self.done}", -1)
            both.hincrby("bank", f"to{self.done}", 1).execute()
            self.done += 1

    def stop(self):
        self.most = 0
        self.join()


def start_with_tls(cluster):
    """Starts a single node with an administrator. Returns the option that tools need."""
    for words in (["init", "--cluster=test"], ["issue", "one"]):
        run([os.path.abspath(ADMIN), "certificates", *words], cwd=cluster.directory)
    files = cluster.path("certificates")
    cluster.append(cluster.peers[0], f'[tls]\ncertificate = "{files}/node-one.crt"\n'
                   f'key = "{files}/node-one.key"\nauthority = "{files}/authority.crt"\n')
    cluster.tls = ssl.create_default_context(cafile=f"{files}/authority.crt")
    cluster.peers[0].start()
    option = f"--tls-authority={files}/authority.crt"
    words = ["create", "root", "admin", "--new-password-file", cluster.path("password"), option]
    wait_until(lambda: cluster.local(*words)[0] == 0, "the first administrator")
    return option


class Backups(unittest.TestCase):
    def test_a_backup_under_load_with_a_node_down_is_restored_into_another_cluster(self):
        extra = BUCKETS + '[[bucket]]\nname = "loose"\nsloppy = true\ntime_to_live_s = 9000\n'
        extra += 'compression = "zstd"\n'
        with RedisCluster(shards=2, extra=extra, partitions=16) as old:
            old.start()
            directory = old.path("backups")
            client = connect(old)
            fill(client, "bank")
            client.expire("bank", 9000)
            client.rpush("list", *range(500))
            client.zadd("scores", {"a": 1.5, "b": -2})
            client.set("deleted", "soon")
            connect(old, EVENTUAL).set("newest", "value", ex=9000)
            for value in ("one", "two"):
                tool(old, "put", "--bucket=loose", "--blind", "cart", value)
            self.assertTrue(admin(old, "backup", directory)["full"])

            old.peers[2].kill()
            wait_until(lambda: old.states()[2] == "dead", "the node is dead")
            client.delete("deleted")
            fill(client, "bank", 2 * FIELDS)
            load, transfers = Load(old, in_flight=8, a_second=1000), Transfers(client)
            load.wait_for(300)
            wait_until(lambda: transfers.done > 3, "transfers")
            acknowledged, transferred = pathlib.Path(load.file).read_bytes(), transfers.done
            self.assertFalse(admin(old, "backup", directory, "--rate=1")["full"])
            transfers.stop()
            load.stop()
            pathlib.Path(load.file).write_bytes(acknowledged[:acknowledged.rindex(b"\n") + 1])
            token = tool(old, "put", "--bucket=redis-atomic", "lock", "late")["revision"]
            expected = self.samples(old)
            for peer in old.peers[:2]:
                peer.kill()

            with RedisCluster(peers=1, extra="", partitions=32) as new:
                new.start()
                admin(new, "restore", directory)
                self.assertEqual(self.samples(new), expected)
                load.cluster = new
                load.verify(self)
                bank = connect(new).hgetall("bank").values()
                amounts = [int(each) for each in bank if each != PADDING]
                self.assertEqual((sum(amounts), len(bank) - len(amounts)), (0, 2 * FIELDS))
                self.assertGreaterEqual(len(amounts), 2 * transferred)
                after = tool(new, "put", "--bucket=redis-atomic", "lock", "next")["revision"]
                self.assertGreater(after, token)
                self.assertTrue(admin(new, "backup", directory)["full"])

    def samples(self, cluster):
        client = connect(cluster)
        carts = tool(cluster, "get", "--bucket=loose", "cart")["siblings"]
        self.assertEqual(len(carts), 2)
        settings = ("kind", "sloppy", "durability", "resolver", "time_to_live_s", "compression")
        return [carts, tool(cluster, "get", "--bucket=redis-eventual", "newest")["siblings"],
                sorted(client.keys()), client.lrange("list", 0, -1),
                client.zrange("scores", 0, -1, withscores=True),
                client.execute_command("PEXPIRETIME", "bank"),
                {name: [each[key] for key in settings] for name, each in buckets(cluster).items()}]

    def test_compressed_buckets_are_backed_up_with_a_key_that_can_be_changed(self) -> None:
        with RedisCluster(partitions=16) as cluster:
            cluster.start()
            directory = pathlib.Path(cluster.path("backups"))
            keys = {"old": "1" * 64, "new": "2" * 64, "both": "2" * 64 + "\n" + "1" * 64}
            for name, text in keys.items():
                pathlib.Path(cluster.path(name)).write_text(text, encoding="ascii")
            old, new, both = (f"--key-file={cluster.path(name)}" for name in keys)
            admin(cluster, "bucket", "set", "redis-eventual", "--compression=lz4")
            client = connect(cluster, EVENTUAL)
            client.mset({f"secret{i}": "v" * 5000 for i in range(30)})
            with urllib.request.urlopen(
                    f"http://{cluster.peers[0].address('admin')}/metrics") as page:
                self.assertRegex(page.read().decode(), r"frames_saved_bytes_total\S* [1-9]")

            made = [admin(cluster, "backup", directory)]
            self.assertEqual(run([ADMIN, "verify-backup", str(directory), old])[0], 1)
            made += [admin(cluster, "backup", directory, old) for _ in range(2)]
            self.assertEqual([(each["full"], each["encrypted"]) for each in made],
                             [(True, False), (True, True), (False, True)])
            self.assertNotIn(b"redis-eventual", (directory / "000002.backup").read_bytes())
            client.set("secret0", "later")
            for command in (["backup"], ["restore", "--replace"]):
                self.assertIn("name its key", admin(cluster, *command, directory, code=1))
                self.assertIn("not in the key", admin(cluster, *command, directory, new, code=1))
            self.assertIn("is encrypted", admin(cluster, "backup", directory, "--full", code=1))
            self.assertIn("not encrypted",
                          admin(cluster, "restore", directory, old, "--number=1", code=1))
            admin(cluster, "backup", directory, "--key-file", "", code=2)
            self.assertEqual((len(list(directory.glob("*.backup"))), client.get("secret0")),
                             (len(made), "later"))

            self.assertTrue(admin(cluster, "backup", directory, both)["full"])
            self.assertEqual(run([ADMIN, "verify-backup", str(directory), both])[0], 0)
            self.assertEqual(run([ADMIN, "verify-backup", str(directory), new])[0], 1)
            admin(cluster, "restore", directory, both, "--number=3", "--replace")
            self.assertEqual(client.get("secret0"), "v" * 5000)
            self.assertEqual(buckets(cluster)["redis-eventual"]["compression"], "lz4")

            plain = admin_command(cluster, "restore", directory, "--number=1", "--replace")
            self.assertEqual(run(plain)[2].count("revisions may be given a second time"), 1)
            pathlib.Path(cluster.path("both")).chmod(0o666)
            self.assertIn("by every user", admin(cluster, "backup", directory, both, code=1))

    def test_a_bucket_is_restored_under_another_name(self):
        with RedisCluster(peers=1, partitions=16) as cluster:
            cluster.start()
            client = connect(cluster, ATOMIC)
            fill(client, "hash")
            tool(cluster, "put", "key", "old")
            admin(cluster, "bucket", "set", "redis-atomic", "--feed=1h")
            admin(cluster, "backup", cluster.path("backups"))
            client.delete("hash")
            tool(cluster, "put", "key", "new")
            before = buckets(cluster)
            restore = ("restore", cluster.path("backups"))
            for words in (["--as=x"], ["--bucket=default", "--bucket=redis", "--as=x"],
                          ["--bucket=coterie.feeds", "--as=x"], ["--s3-bucket=abc", "--as=A"],
                          *(["--bucket=default", "--as", name] for name in (
                              "", "default", "a b", "restoring x", "system accounts", "x" * 65,
                              "\u00e4", "coterie.feeds", "coterie.s3.blocks"))):
                self.assertIn("--as", admin(cluster, *restore, *words, code=2))
            self.assertIn("--replace", admin(cluster, *restore, "--bucket=redis", "--as=default",
                                             code=1))

            copy = (*restore, "--bucket=redis-atomic", "--as=copy")
            admin(cluster, *copy, "--dry-run")
            self.assertEqual(buckets(cluster), before)
            with held(cluster, lambda: len(buckets(cluster)) > len(before), *copy):
                pass
            # The copy does not take the number of the original, even if that is free.
            admin(cluster, "bucket", "set", "redis-atomic", "--redis-database=9")
            done = admin(cluster, *copy, "--replace")
            self.assertEqual(done["buckets"], ["copy"])
            self.assertIn("bucket set copy --redis-database", "".join(done["changes"]))
            admin(cluster, *restore, "--bucket=default", "--as=plain")
            after = buckets(cluster)
            self.assertEqual(set(after), {*before, "copy", "plain"})
            self.assertEqual([after[name]["id"] for name in before],
                             [each["id"] for each in before.values()])
            self.assertEqual([after["copy"][each] for each in
                              ("redis_database", "redis_layout", "feed_s")], [None, "atomic", 3600])
            admin(cluster, "bucket", "set", "copy", "--redis-database=20")
            self.assertEqual([connect(cluster, each).hlen("hash") for each in (9, 20)], [0, FIELDS])
            self.assertEqual([run([COTERIE, "get", "-b", name, "key", *cluster.seeds()])[1].strip()
                              for name in ("default", "plain")], ["new", "old"])
            self.assertIn("hold data: copy", admin(cluster, *copy, code=1))
            notes = "".join(admin(cluster, *copy, "--replace")["changes"])
            self.assertIn("stays the Redis database 20", notes)
            self.assertNotIn("--redis-database", notes)
            self.assertEqual(buckets(cluster)["copy"]["redis_database"], 20)

    def test_interruptions_a_full_disk_and_damage_lose_nothing(self):
        with RedisCluster(peers=1, partitions=16) as cluster:
            cluster.start()
            directory = pathlib.Path(cluster.path("backups"))
            client, plain = connect(cluster), connect(cluster, EVENTUAL)
            fill(client, "hash")
            for i in range(20):
                plain.set(i, os.urandom(30000))  # compression does not shrink these
            # A restore pauses only between batches of 512 writes, so it needs more than one.
            plain.mset({f"small{i}": "" for i in range(600)})
            began = time.monotonic()
            full = admin(cluster, "backup", directory, "--rate=1")
            self.assertGreater(time.monotonic() - began, 0.8)

            with subprocess.Popen(admin_command(cluster, "backup", directory, "--full", "--rate=1"),
                                  stdout=subprocess.DEVNULL) as process:
                wait_until((directory / "unfinished.backup").exists, "the backup has begun")
                process.kill()
            admin(cluster, "backup", directory, "--full", code=1,
                  before=["prlimit", "--fsize=9999"])
            self.assertEqual(sorted(os.listdir(directory)), ["000001.backup", "LOCK"])
            client.hdel("hash", "padding7")
            plain.delete(7)
            later = admin(cluster, "backup", directory)
            self.assertEqual(later["records"], full["records"] - 2)
            self.assertLess(later["moved_bytes"], full["moved_bytes"] / 50)
            self.assertLess(later["stored_bytes"], full["stored_bytes"] / 200)
            for path in (directory, *directory.iterdir()):
                self.assertEqual(path.stat().st_mode & 0o077, 0)
            self.assertEqual(len(admin(cluster, "verify-backup", directory)["backups"]), 2)

            client.set("later", "value")
            self.assertIn("--replace", admin(cluster, "restore", directory, code=1))
            names = sorted(buckets(cluster))
            slowly = admin_command(cluster, "restore", directory, "--replace", "--rate=1")
            with subprocess.Popen(slowly, stdout=subprocess.DEVNULL) as process:
                wait_until(lambda: len(buckets(cluster)) == 2 * len(names), "the restore has begun")
                process.kill()
            self.assertEqual(client.get("later"), "value")
            admin(cluster, "restore", "--replace", "--number=1", "--bucket", "redis", directory)
            self.assertEqual(sorted(buckets(cluster)), names)
            self.assertEqual((client.keys(), client.hlen("hash"), plain.get(7)),
                             (["hash"], FIELDS, None))

            with open(directory / "000001.backup", "r+b") as file:
                file.seek(500_000)
                file.write(b"damage")
            before = buckets(cluster)
            for words in (["verify-backup"], ["backup"], ["restore", "--replace"]):
                self.assertIn("000001.backup is damaged", admin(cluster, *words, directory, code=1))
            self.assertEqual(buckets(cluster), before)
            self.assertEqual(admin(cluster, "backup", directory, "--full")["number"], 3)

    def test_expiring_hashes_between_large_strings_are_restored(self):
        with RedisCluster(peers=1, partitions=16) as cluster:
            cluster.start()
            client = connect(cluster, ATOMIC)
            hashes = client.pipeline()
            for i in range(200):
                hashes.hset(f"hash{i}", "field", i).expire(f"hash{i}", 9000)
            hashes.execute()
            for i in range(20):
                client.set(f"string{i}", "v" * 1_000_000)
            admin(cluster, "backup", cluster.path("backups"))
            admin(cluster, "restore", cluster.path("backups"), "--replace", "--bucket=redis-atomic")
            self.assertEqual([client.strlen(f"string{i}") for i in range(20)], [1_000_000] * 20)
            for i in range(200):
                self.assertEqual(client.hgetall(f"hash{i}"), {"field": str(i)})
            self.assertGreater(client.ttl("hash7"), 0)

    def test_a_cursor_from_before_a_restore_skips_no_key(self) -> None:
        with RedisCluster(peers=1, partitions=16) as cluster:
            address = f"127.0.0.1:{free_ports(1)[0]}"
            with open(cluster.peers[0].config, "a", encoding="utf-8") as file:
                file.write(f'[http]\nlisten = "{address}"\n')
            cluster.start()
            direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))

            def page(bucket: str, cursor: str = "") -> dict[str, Any]:
                query = "limit=7" + (f"&cursor={cursor}" if cursor else "")
                url = f"http://{address}/v1/buckets/{bucket}/keys?{query}"
                with direct.open(url, timeout=PATIENCE) as answer:
                    return json.load(answer)

            def scan(database: int, cursor: int) -> list[str]:
                client, found = connect(cluster, database), []
                while True:
                    cursor, keys = client.scan(cursor, count=7)
                    found += keys
                    if cursor == 0:
                        return sorted(found)

            names = sorted(f"key{i}" for i in range(60))
            databases = {0: "redis", EVENTUAL: "redis-eventual"}
            cursors = {}
            for database, bucket in databases.items():
                client = connect(cluster, database)
                client.mset(dict.fromkeys(names, "v"))
                cursors[database] = client.scan(0, count=30)[0], page(bucket)["cursor"]
            admin(cluster, "backup", cluster.path("backups"))
            admin(cluster, "restore", cluster.path("backups"), "--replace")
            for database, bucket in databases.items():
                self.assertEqual(scan(database, cursors[database][0]), names)
                self.assertEqual(scan(database, 0), names)
                with self.assertRaises(urllib.error.HTTPError) as refused:
                    page(bucket, cursors[database][1])
                with refused.exception as error:
                    self.assertEqual((error.code, b"restored" in error.read()), (400, True))
                pages = [page(bucket)]
                while pages[-1]["cursor"]:
                    pages.append(page(bucket, pages[-1]["cursor"]))
                self.assertEqual(sum(len(each["records"]) for each in pages), len(names))

    def test_a_backup_reads_enough_owners_after_the_highest_r_was_lowered(self):
        extra = BUCKETS + '[[bucket]]\nname = "strict"\nr = 3\nw = 3\n'
        with RedisCluster(extra=extra, partitions=16) as cluster:
            cluster.start()
            directory = pathlib.Path(cluster.path("backups"))
            connect(cluster, EVENTUAL).mset({i: "v" * 30000 for i in range(40)})
            has_begun = (directory / "unfinished.backup").exists
            with held(cluster, has_begun, "backup", directory) as process:
                admin(cluster, "bucket", "set", "strict", "--r=1")
                for peer in cluster.peers[1:]:
                    peer.kill()
                process.send_signal(signal.SIGCONT)
                self.assertRaises(subprocess.TimeoutExpired, process.wait, 3)
                cluster.peers[1].start()
                self.assertEqual(json.load(process.stdout)["records"], 40)

    def test_a_backup_warns_of_fallbacks_that_hold_writes_or_do_not_answer(self):
        extra = BUCKETS + "sloppy = true\nw = 3\n"
        with RedisCluster(peers=4, extra=extra, partitions=16) as cluster:
            hidden = cluster.peers[1]
            Guarded.append(hidden, f'[advertise]\nadmin = "127.0.0.1:{free_ports(1)[0]}"\n')
            cluster.start()
            cluster.peers[3].terminate()
            wait_until(lambda: cluster.states()[3] != "alive", "the node is away")
            connect(cluster, EVENTUAL).mset({i: "value" for i in range(60)})
            made = json.loads(admin(cluster, "backup", cluster.path("backups"), code=1))
            self.assertEqual(made["records"], 60)
            self.assertIn("has not delivered", made["warnings"][0])
            self.assertIn(hidden.get("/v1/handoff")["name"] + " does not answer",
                          made["warnings"][0])

    def test_a_dead_node_may_hold_sloppy_writes_but_no_strict_ones(self):
        with RedisCluster(peers=4, partitions=16) as cluster:
            cluster.start()
            admin(cluster, "bucket", "create", "carts", "--sloppy")
            name = cluster.peers[3].get("/v1/handoff")["name"]
            cluster.peers[3].kill()
            wait_until(lambda: cluster.states()[3] == "dead", "the node is dead")
            words = ["backup", cluster.path("backups"), "--max-pause=2000"]
            made = json.loads(admin(cluster, *words, code=1))
            self.assertIn(f"sloppy buckets: carts; node {name} is down", made["warnings"][0])
            admin(cluster, "bucket", "delete", "carts", "--yes")
            self.assertEqual(admin(cluster, *words)["warnings"], [])

    def test_a_restore_leaves_another_one_alone_unless_that_has_ended(self):
        with Guarded(1, mode="off") as cluster:
            cluster.start()
            directory = cluster.path("backups")
            fill(connect(cluster), "hash", 2 * FIELDS)
            admin(cluster, "backup", directory)
            before = set(buckets(cluster))
            second = ["restore", directory, "--bucket=default"]
            with held(cluster, lambda: set(buckets(cluster)) != before, "restore", directory,
                      "--replace") as process:
                for more in ([], ["--take-over"]):
                    self.assertIn(f"is running, as process {process.pid} ",
                                  admin(cluster, *second, *more, code=1))
                process.send_signal(signal.SIGCONT)
                self.assertEqual(process.wait(), 0)
            self.assertEqual(connect(cluster).hlen("hash"), 2 * FIELDS)

            # This order has the effect of a restore on another machine.
            order = {"action": "stage_bucket", "name": "0123456789abcdef-0", "revision_base": 0}
            self.assertEqual(cluster.http("/v1/changes", order, user=None)[0], 200)
            self.assertIn("--take-over", admin(cluster, *second, code=1))
            admin(cluster, "bucket", "set", "default", "--time-to-live=1h")
            changes = admin(cluster, *second, "--take-over", "--dry-run")["changes"]
            self.assertRegex(changes[0], "default gets time_to_live_s = .* in place of 3600")
            self.assertIn("restoring 0123456789abcdef-0", buckets(cluster))
            admin(cluster, *second, "--take-over")
            self.assertEqual(set(buckets(cluster)), before)

    def test_a_restore_that_fails_leaves_no_staging_bucket(self):
        with RedisCluster(peers=1, partitions=16) as cluster:
            cluster.start()
            directory, client = cluster.path("backups"), connect(cluster)
            fill(client, "hash", 2 * FIELDS)
            admin(cluster, "backup", directory)
            client.delete("hash")
            before = buckets(cluster)
            with held(cluster, lambda: buckets(cluster) != before, "restore", directory) as process:
                client.set("written", "meanwhile")
                process.send_signal(signal.SIGCONT)
                self.assertIn("hold data", json.load(process.stdout)["error"]["message"])
            self.assertEqual(buckets(cluster), before)

    def test_a_restore_deletes_a_staging_bucket_whose_order_came_late(self):
        with RedisCluster(peers=1, partitions=16) as cluster:
            cluster.start()
            directory = cluster.path("backups")
            fill(connect(cluster), "hash", 2 * FIELDS)
            admin(cluster, "backup", directory)
            before = set(buckets(cluster))
            with held(cluster, lambda: set(buckets(cluster)) != before, "restore", directory,
                      "--replace") as process:
                late = urllib.request.Request(
                    f"http://{cluster.peers[0].address('admin')}/v1/changes",
                    json.dumps({"action": "stage_bucket", "name": "late",
                                "revision_base": 0}).encode(),
                    {"Content-Type": "application/json"})
                urllib.request.urlopen(late, timeout=PATIENCE).close()
                process.send_signal(signal.SIGCONT)
                self.assertEqual(process.wait(), 0)
            self.assertEqual(set(buckets(cluster)), before)

    def test_revisions_rise_across_restores_and_very_high_ones_get_a_warning(self):
        def restore(cluster, *words):
            code, _, notes = run(admin_command(cluster, "restore", directory, "--replace",
                                               "--bucket=redis", *words))
            self.assertEqual(code, 0, notes)
            return tool(cluster, "put", "--bucket=redis", "lock", "mine")["revision"], notes

        with RedisCluster(1, partitions=16) as old, Guarded(1, mode="off") as new:
            old.start()
            new.start()
            directory = old.path("backups")
            for _ in range(2):
                admin(old, "backup", directory)
                token, notes = restore(old)
            self.assertNotRegex(notes, "jq|another cluster")
            time.sleep(1)  # The jump of the revisions grows once a second.
            self.assertGreater(restore(new, "--number=1")[0], token)
            admin(new, "backup", directory)
            # This order has the effect of an interrupted restore of a very old backup.
            order = {"action": "stage_bucket", "name": "old", "kind": "linearizable",
                     "revision_base": 2**53}
            self.assertEqual(new.http("/v1/changes", order, user=None)[0], 200)
            token, notes = restore(new)
            self.assertGreater(token, 2**53)
            self.assertIn("2^53", notes)
            self.assertIn("backup 2 is of another cluster", notes)

    def test_a_restore_names_the_users_that_come_back_or_leaves_them_out(self):
        with Guarded(1, mode="optional") as cluster:
            cluster.start()
            cluster.make_root()
            cluster.change("create", "former", role="read", bucket="default")
            directory = cluster.path("backups")
            self.assertEqual(cluster.admin("backup", directory)[0], 0)
            cluster.change("delete", "former")
            self.assertRegex(admin(cluster, "restore", directory, code=1),
                             "Nothing was changed.*--no-accounts")
            self.assertEqual(cluster.admin("restore", directory, "--no-accounts")[0], 0)
            self.assertRegex(cluster.admin("restore", directory, "--dry-run")[2],
                             "these users come back.*: former\n")
            self.assertNotIn("former", cluster.admin("user", "list")[1])
            self.assertIn("passwords and rights: former\n", cluster.admin("restore", directory)[2])

    def test_accounts_are_restored_and_only_administrators_back_up(self):
        with Guarded(1) as old, Guarded(1) as new:
            old_tls, new_tls = start_with_tls(old), start_with_tls(new)
            directory = old.path("backups")
            old.change("create", "reader", role="read", bucket="default")
            old.change("grant", "reader", role="monitor")
            old.coterie("root", "put", "key", "value", old_tls)
            self.assertIn("No backup", old.admin("backup", directory, old_tls, user="reader")[2])
            self.assertEqual(old.admin("backup", directory, old_tls)[0], 0)
            self.assertIn("accounts added: 1", new.admin("restore", directory, new_tls)[1])
            wait_until(lambda: new.coterie("reader", "get", "key", new_tls)[1].strip() == "value",
                       "the restored user reads the restored value")
            refusal = new.admin("bucket", "delete", "system accounts", "--yes", new_tls)[2]
            self.assertIn("cannot be deleted", refusal)

    def test_a_deleted_bucket_goes_everywhere_and_its_name_is_used_again(self):
        with RedisCluster(partitions=16) as cluster:
            cluster.start()
            client = connect(cluster)
            fill(client, "hash", 500)
            tool(cluster, "put", "--bucket=relaxed", "kept", "value")
            token = tool(cluster, "put", "--bucket=redis", "lock", "old")["revision"]
            load = Load(cluster, in_flight=8, a_second=1000)
            load.wait_for(200)
            cluster.peers[2].kill()
            load.wait_for(200)
            self.assertIn("--yes", admin(cluster, "bucket", "delete", "default", code=2))
            for name in ("default", "redis"):
                admin(cluster, "bucket", "delete", name, "--yes")
            self.assertRaisesRegex(redis.ResponseError, "does not exist", client.hlen, "hash")
            cluster.peers[2].start()
            cluster.wait_ready()
            wait_until(lambda: all(peer.metric("coterie_store_records") == 1 and
                                   peer.metric("coterie_hints_waiting") == 0
                                   for peer in cluster.peers), "only the other bucket is left")
            self.assertNotIn("default", buckets(cluster))

            admin(cluster, "bucket", "create", "default")
            admin(cluster, "bucket", "create", "redis", "--kind=linearizable")
            load.wait_for(200)
            load.stop()
            self.assertEqual(client.hlen("hash"), 0)
            after = tool(cluster, "put", "--bucket=redis", "lock", "new")["revision"]
            self.assertGreater(after, token)


if __name__ == "__main__":
    unittest.main()
