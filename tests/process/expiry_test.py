"""Expiry beside a dead node: a wrong clock erases nothing, and expired values free their space."""

import unittest

import redis
from cluster import COTERIE, PATIENCE, WRONG_CLOCK, Cluster, Peer, run, wait_until
from redis_cluster import ATOMIC, EVENTUAL, MERGING, PLAIN, answers_ping, with_merging

DATABASES = (PLAIN, ATOMIC, EVENTUAL, MERGING)
KEYS = [f"session{number}" for number in range(20)]
QUORUMS = """
[[bucket]]
name = "local"
resolver = "merge"
r = "local"
w = "local"
[[bucket]]
name = "reads-all"
resolver = "merge"
r = 3
w = 2
[[bucket]]
name = "writes-all"
resolver = "merge"
r = 1
w = 3
[[bucket]]
name = "writes-one"
resolver = "merge"
r = 3
w = 1
[[bucket]]
name = "loose"
sloppy = true
"""


def client(peer: Peer, database: int) -> redis.Redis:
    return redis.Redis("127.0.0.1", peer.ports["redis"], database, socket_timeout=PATIENCE)


def count_keys(peer: Peer, database: int) -> int | None:
    try:
        return sum(client(peer, database).exists(key) for key in KEYS)
    except redis.RedisError:
        return None


def large_copies(peer: Peer, bucket: str, key: str) -> int:
    """Returns how many live owners store more than a tombstone for the key."""
    owners = peer.get(f"/v1/explain?bucket={bucket}&key={key}")["owners"]
    return sum(owner.get("record_bytes", 0) > 1000 for owner in owners)


class BesideDeadNode(unittest.TestCase):
    def assert_keys_live(self, peer: Peer) -> None:
        for database in DATABASES:
            counts = []
            wait_until(lambda: counts.append(count_keys(peer, database)) or counts[-1] is not None,
                       "an answer")
            self.assertEqual(counts[-1], len(KEYS), f"database {database}")

    def test_a_wrong_clock_erases_nothing(self) -> None:
        with with_merging() as cluster:
            cluster.start()
            right, dead, wrong = cluster.peers
            for database in DATABASES:
                for key in KEYS:
                    client(right, database).set(key, "value", ex=1800)
            client(right, PLAIN).hset("hash", "field", "value")
            client(right, PLAIN).execute_command("HEXPIRE", "hash", 1800, "FIELDS", 1, "field")
            dead.kill()
            # The second time, the wrong clock is alone at first, and no node knows the agreed time.
            for restarted in ([wrong], [wrong, right]):
                for peer in restarted:
                    self.assertEqual(peer.terminate(), 0)
                for peer in restarted:
                    peer.start(WRONG_CLOCK if peer is wrong else None)
                    wait_until(lambda: answers_ping(peer.ports["redis"]), "the start")
                self.assert_keys_live(wrong)
                self.assertEqual(client(wrong, PLAIN).hget("hash", "field"), b"value")
                client(wrong, PLAIN).set("short", "value", px=100)
                wait_until(lambda: not client(right, PLAIN).exists("short"), "the expiry")
            wrong.kill()
            wrong.start()
            dead.start()
            cluster.wait_ready()
            self.assert_keys_live(right)

    def test_expired_values_free_their_space(self) -> None:
        with with_merging() as cluster:
            cluster.start()
            first, _, dead = cluster.peers
            names = [(bucket, f"key{number}") for bucket in ("merging", "default")
                     for number in range(2)]
            for bucket, key in names:
                code, _, errors = run([COTERIE, *cluster.seeds(), "put", "-b", bucket, "--w", "all",
                                       "--time-to-live", "3s", key, "v" * 60_000])
                self.assertEqual(code, 0, errors)
            dead.kill()
            self.assertEqual(large_copies(first, *names[-1]), 2)
            wait_until(lambda: not any(large_copies(first, *name) for name in names), "free space")
            dead.start()
            cluster.wait_ready()
            for bucket, key in names:
                _, out, _ = run([COTERIE, *cluster.seeds(), "get", "-b", bucket, "--r", "all", key])
                self.assertEqual(out, "")

    def test_expired_values_go_unless_the_dead_node_may_know_a_later_expiry(self) -> None:
        def tool(command: str, bucket: str, *words: str) -> str:
            code, out, errors = run([COTERIE, *cluster.seeds(), command, "-b", bucket, *words])
            self.assertEqual(code, 0, errors)
            return str(out)

        with Cluster(extra=QUORUMS, partitions=16) as cluster:
            cluster.start()
            first, _, dead = cluster.peers
            tool("put", "loose", "--w", "all", "sibling", "lives")
            freed = [("local", "key"), ("reads-all", "key"), ("writes-all", "key"),
                     ("loose", "key"), ("loose", "sibling")]
            for bucket, key in [("writes-one", "key"), *freed]:
                tool("put", bucket, "--w", "all", "--time-to-live", "3s", "--blind", key,
                     "v" * 60_000)
            dead.kill()
            self.assertEqual(large_copies(first, *freed[-1]), 2)
            for name in freed:
                wait_until(lambda: not large_copies(first, *name), f"free space in {name}")
            self.assertEqual(large_copies(first, "writes-one", "key"), 2)
            self.assertEqual(tool("get", "loose", "sibling").strip(), "lives")


if __name__ == "__main__":
    unittest.main(verbosity=2)
