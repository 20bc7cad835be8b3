"""What the health checks of all ports say while a node forms, is alone, is refilled, or stops."""

import os
import pathlib
import socket
import unittest

import redis

from s3_cluster import PATIENCE, S3Cluster, free_ports, wait_until

S3_PATHS = ("/minio/health/live", "/minio/health/ready", "/minio/health/cluster", "/health")


class AllPorts(S3Cluster):
    def __init__(self, **options):
        super().__init__(**options)
        for peer in self.peers:
            peer.ports["redis"] = free_ports(1)[0]
            self.append(peer, '[[bucket]]\nname = "redis"\nkind = "linearizable"\n'
                              f'[redis]\nlisten = "{peer.address("redis")}"\n')

    def start(self):
        super().start()
        wait_until(lambda: all(peer.get("/readyz") for peer in self.peers), "all nodes are ready")

    def connect_redis(self):
        return socket.create_connection(("127.0.0.1", self.peers[0].ports["redis"]), PATIENCE)

    def ask(self, command):
        """Returns the first node's answer on a new connection, as text."""
        with self.connect_redis() as link:
            link.sendall(command.encode() + b"\r\nQUIT\r\n")
            return link.makefile().read().removesuffix("+OK\n")

    def master(self):
        return ":".join(self.ask("sentinel get-master-addr-by-name any").split()[2::2])

    def s3_checks(self):
        return [self.request("GET", path, {"Host": "balancer.test"}).status for path in S3_PATHS]


class Readiness(unittest.TestCase):
    def test_a_forming_node_is_alive_but_not_ready(self):
        with AllPorts() as cluster:
            first = cluster.peers[0]
            first.start()
            wait_until(lambda: first.get("/livez"), "the node is alive")
            self.assertIsNone(first.get("/readyz"))

    def test_a_lone_node_says_so_on_each_port(self):
        with AllPorts() as cluster:
            cluster.start()
            first, *others = cluster.peers
            self.assertEqual(cluster.master(), first.address("redis"))
            self.assertEqual(cluster.s3_checks(), [200] * 4)
            self.assertEqual(cluster.signed("PUT", "/files").outcome, 200)
            idle, reading = (self.enterContext(cluster.connect_redis()) for _ in range(2))
            for peer in others:
                peer.kill()
            reading.sendall(b"echo a\r\nget a\r\n")
            self.assertEqual(reading.makefile().read(), "$1\na\n")
            mixed = self.enterContext(cluster.connect_redis())
            mixed.sendall(b"get a\r\necho b\r\n")
            self.assertRegex(mixed.makefile().read(), r"^-.*too few.*\n\$1\nb\n")
            self.assertEqual(idle.recv(1), b"")
            subscriber = self.enterContext(cluster.connect_redis())
            subscriber.sendall(b"subscribe news\r\n")
            self.assertIn("news", subscriber.makefile().read())
            self.assertIsNone(first.get("/readyz"))
            self.assertTrue(first.get("/livez") and first.get("/healthz"))
            for command, text in {"ping": "-MASTERDOWN", "cluster info": "cluster_state:fail",
                                  "info replication": "role:slave", "role": "slave",
                                  "sentinel ckquorum any": "-NOQUORUM",
                                  "sentinel masters": "s_down", "cluster slots": "-CLUSTERDOWN",
                                  "set a 1": "-CLUSTERDOWN this node reaches too few"}.items():
                self.assertIn(text, cluster.ask(command))
            self.assertEqual(cluster.master(), "")
            self.assertEqual(cluster.s3_checks(), [200, 503, 503, 503])
            self.assertIn(b"reaches too few", cluster.signed("GET", "/files").body)
            first.kill()
            first.start()
            wait_until(first.is_ready, "the node has started alone")
            self.assertIn("-NOQUORUM", cluster.ask("sentinel ckquorum any"))
            self.assertIn("cluster_state:fail", cluster.ask("cluster info"))
            others[0].start()
            wait_until(lambda: first.get("/readyz"), "two nodes are enough")
            wait_until(lambda: cluster.ask("get a") == "$-1\n", "the refused write is absent")

    def test_a_node_that_is_refilled_is_not_ready(self):
        with AllPorts() as cluster:
            cluster.start()
            first, second, last = cluster.peers
            with redis.Redis("127.0.0.1", first.ports["redis"]) as client:
                for key in range(100):
                    client.set(key, os.urandom(100_000))
            node = last.get("/livez")["node"]
            last.terminate()
            second.terminate()  # the refill needs both other copies
            last.start(arguments=["--recover-as", node, "--discard-data"])
            wait_until(last.is_ready, "the empty node is healthy")
            self.assertIsNone(last.get("/readyz"))
            second.start()
            wait_until(lambda: last.get("/readyz"), "the node is refilled")
            second.kill()
            for key in range(100):
                self.assertEqual(cluster.ask(f"strlen {key}"), ":100000\n")

    def test_a_stopping_node_is_unready_while_it_still_serves(self):
        with AllPorts() as cluster:
            first, *others = cluster.peers
            config = pathlib.Path(first.config)
            config.write_text(config.read_text().replace("[node]", "[node]\nstop_delay_s = 6"))
            cluster.start()
            first.process.terminate()
            wait_until(lambda: not first.get("/readyz"), "the node is not ready")
            self.assertEqual(cluster.ask("incr a"), ":1\n")
            self.assertIn(cluster.master(), [peer.address("redis") for peer in others])
            self.assertEqual(cluster.s3_checks(), [200, 503, 503, 503])
            self.assertEqual(first.process.wait(PATIENCE), 0)

    def test_checks_need_no_login_and_hide_no_bucket(self):
        with AllPorts(accounts=True) as cluster:
            cluster.start()
            self.assertEqual(cluster.master(), cluster.peers[0].address("redis"))
            self.assertEqual(cluster.ask("sentinel sentinels any"), "*0\n")
            self.assertEqual(cluster.signed("GET", "/health").outcome, "NoSuchBucket")
            for path in ("/health", "/minio"):
                self.assertEqual(cluster.signed("PUT", path).outcome, 200)
            self.assertEqual(cluster.signed("PUT", S3_PATHS[0], body=b"mine").outcome, 200)
            self.assertEqual(cluster.signed("GET", S3_PATHS[0]).body, b"mine")
            self.assertEqual(cluster.s3_checks(), [200] * 4)
            self.assertNotEqual(cluster.request("GET", S3_PATHS[0]).body, b"mine")
            cluster.signed("PUT", "/minio?acl", {"x-amz-acl": "public-read"})
            self.assertEqual(cluster.request("GET", S3_PATHS[0]).body, b"mine")


if __name__ == "__main__":
    unittest.main()
