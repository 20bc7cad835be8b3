"""What tools for Redis ask a node: INFO, CLIENT, MONITOR and the map of the cluster."""

import json
import shutil
import subprocess
import unittest

import redis

from cluster import ADMIN, PATIENCE, SLOWNESS, run, wait_until
from redis_cluster import ATOMIC, EVENTUAL, PLAIN, RedisCluster


class Tools(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(RedisCluster(shards=2, partitions=16))
        cls.cluster.start()

    def setUp(self):
        self.client().flushall()

    def client(self, db=PLAIN, node=0, **options):
        """Connects at once. A node gives new connections to its shards in turn."""
        client = redis.Redis("127.0.0.1", self.cluster.redis_ports[node], db, **options,
                             decode_responses=True, socket_timeout=PATIENCE)
        self.addCleanup(client.connection_pool.disconnect)
        client.ping()
        return client

    def counted(self, node):
        """Each test asks another node, because a node rests after a count that was slow."""
        client = self.client(node=node)
        client.info("keyspace")
        wait_until(lambda: client.info("stats")["coterie_keyspace_age_seconds"] >= 0, "a count")
        return {name: (row["keys"], row["expires"]) for name, row in client.info().items()
                if name.startswith("db")}

    def test_info_counts_the_keys_of_each_database(self):
        for db in (PLAIN, ATOMIC, EVENTUAL):
            pipeline = self.client(db).pipeline(transaction=False)
            for i in range(40 + db):
                pipeline.set(f"{{{i % 2 * i}}}{i}", "x" * 2000, ex=600 if i < 10 else None)
            pipeline.execute()
        self.assertEqual(self.counted(1), {"db0": (40, 10), "db1": (41, 10), "db2": (42, 10)})

    def test_info_estimates_many_keys(self):
        pipeline = self.client().pipeline(transaction=False)
        for tag in range(800):
            pipeline.mset({f"{{{tag}}}{i}": 1 for i in range(25)})
            if (tag + 1) % (50 if SLOWNESS == 1 else 5) == 0:  # sanitizers are slow
                pipeline.execute()
        self.assertAlmostEqual(self.counted(2)["db0"][0], 20_000, delta=4000)

    def test_info_sums_the_commands_of_all_shards(self):
        clients = [self.client(), self.client()]
        before = clients[0].info("stats")
        for client in clients:
            pipeline = client.pipeline(transaction=False).hset("h", "a", 1).hgetall("h")
            pipeline.set("s", "").mget("s", "{s}no", "{s}no").hlen("s").execute_command("HLEN")
            pipeline.execute(raise_on_error=False)
        after = clients[0].info("all")
        self.assertEqual([after[name] - before[name] for name in
                          ("keyspace_hits", "keyspace_misses", "total_error_replies")], [4, 4, 4])
        self.assertEqual([after["cmdstat_hlen"][name] for name in
                          ("calls", "failed_calls", "rejected_calls")], [2, 2, 2])
        self.assertGreater(after["cmdstat_hset"]["usec"], 0)
        self.assertLess(1 << 20, after["used_memory"])
        self.assertLess(after["used_memory"], after["used_memory_peak"])
        self.assertEqual(after["used_memory_human"], f"{after['used_memory'] / 2 ** 20:.2f}M")
        self.assertEqual(clients[0].execute_command("ROLE"), ["master", 0, []])

    def test_info_counts_expired_keys(self):
        clients = [self.client(node=node) for node in range(3)]
        for name in "abc":
            clients[0].set(name, 1, px=1)
            wait_until(lambda: clients[0].set(name, 1, nx=True), "the key to expire")
        wait_until(lambda: sum(each.info("stats")["expired_keys"] for each in clients) == 3,
                   "three expired keys")

    def test_connections_of_all_shards_are_monitored_listed_and_closed(self):
        own = self.client()
        with self.client().monitor() as monitor:
            others = [self.client(client_name="other") for _ in range(2)]
            for client in others:
                client.get("watched")
            seen = [monitor.next_command()["command"] for _ in range(6)]
            self.assertEqual(seen.count("GET watched"), 2)
        ids = [row["id"] for row in own.client_list() if row["name"] == "other"]
        self.assertEqual({int(each) % 2 for each in ids}, {0, 1})
        self.assertEqual([own.client_kill_filter(_id=each) for each in ids], [1, 1])
        self.assertNotIn("other", [row["name"] for row in own.client_list()])

    def test_a_cluster_client_gets_each_key_once(self):
        names = [f"key{i}" for i in range(20)]
        client = self.client()
        wait_until(lambda: len(client.execute_command("CLUSTER NODES")) == 3, "all nodes")
        with redis.RedisCluster("127.0.0.1", self.cluster.redis_ports[0],
                                decode_responses=True) as spread:
            spread.mset_nonatomic(dict.fromkeys(names, 1))
            self.assertCountEqual(spread.scan_iter(), names)
            self.assertCountEqual([node.port for node in spread.get_replicas()],
                                  self.cluster.redis_ports[1:])
        flags = [row["flags"] for row in client.execute_command("CLUSTER NODES").values()]
        self.assertCountEqual(flags, ["myself,master", "slave", "slave"])

    @unittest.skipUnless(shutil.which("redis-benchmark"), "redis-tools is not installed")
    def test_the_cluster_modes_of_the_tools_of_redis_work(self):
        for client in [self.client(node=node) for node in range(3)]:
            wait_until(lambda: len(client.execute_command("CLUSTER NODES")) == 3, "all nodes")
        port = str(self.cluster.redis_ports[1])
        for command in (["redis-cli", "--cluster", "check", "127.0.0.1:" + port],
                        ["redis-benchmark", "-p", port, *"--cluster -n 30 -c 3 -t set".split()]):
            code, out, errors = run(command)
            self.assertEqual(code, 0, out + errors)

    @unittest.skipUnless(shutil.which("redis-cli"), "redis-tools is not installed")
    def test_each_way_to_ask_for_the_nodes_shows_one_master(self):
        def flags(commands):
            out = subprocess.check_output(["redis-cli", "-p", str(self.cluster.redis_ports[0])],
                                          input=commands, text=True, timeout=PATIENCE)
            return [line.split()[2] for line in out.splitlines() if "@" in line]

        usual = ["myself,master", "slave", "slave"]
        wait_until(lambda: sorted(flags("cluster nodes")) == usual, "all nodes")
        self.assertCountEqual(flags("CLIENT SETNAME map\nCLUSTER NODES"), usual)
        self.assertEqual(flags("CLUSTER NODES"), ["noaddr"] * 2 + flags("cluster nodes"))

    @unittest.skipUnless(shutil.which("sidekiq"), "ruby-sidekiq is not installed")
    def test_a_cluster_client_without_a_greeting_gets_each_key_once(self):
        client = self.client()
        wait_until(lambda: len(client.execute_command("CLUSTER NODES")) == 3, "all nodes")
        client.set("key", 1)
        script = "client = Redis.new(cluster: ARGV); p client.scan_each.to_a + client.keys"
        _, out, errors = run(["ruby", "-rredis", "-e", script,
                              f"redis://127.0.0.1:{self.cluster.redis_ports[0]}"])
        self.assertEqual(out, '["key", "key"]\n', errors)


class ManyShards(unittest.TestCase):
    def test_a_key_remembers_all_shards_of_a_node_as_one_client(self):
        with RedisCluster(peers=1, shards=4, partitions=16) as cluster:
            cluster.start()

            def stored_bytes_after(connections):
                for _ in range(connections):
                    with redis.Redis("127.0.0.1", cluster.redis_ports[0]) as client:
                        client.incr("counter")
                out = run([ADMIN, "scrub", "--json", "--node", cluster.peers[0].address("admin")])
                return json.loads(out[1])["nodes"][0]["last"]["bytes"]

            first = stored_bytes_after(1)
            self.assertGreater(first, 0)
            # A further client would take more than this, for its id and its time alone.
            self.assertLess(stored_bytes_after(4) - first, 14)


if __name__ == "__main__":
    unittest.main()
