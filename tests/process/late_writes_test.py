"""A frozen node holds the first attempts of writes. When it goes on, they must undo nothing."""

import collections
import contextlib
import pathlib
import signal
import socket
import subprocess
import time
import unittest

import redis

from cluster import COTERIE, PATIENCE, run, wait_until
from redis_cluster import EVENTUAL, RedisCluster

KEYS = [f"key{number}" for number in range(100)]


class LateWrites(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(RedisCluster(peers=4))
        self.cluster.start()
        self.frozen = self.cluster.peers[3]
        self.seed = self.cluster.seeds()[0]

    def contents(self, bucket):
        """Returns the lines of an export that has asked all owners."""
        def exported():
            code, self.out, _ = run([COTERIE, "export", self.seed, "-b", bucket, "--r", "all"])
            return code == 0

        wait_until(exported, "an answer from all owners")
        return sorted(self.out.splitlines())

    def test_the_redis_port_repeats_a_set(self):
        port = self.enterContext(redis.Redis(port=self.cluster.redis_ports[0], db=EVENTUAL))
        port.mset(dict.fromkeys(KEYS, "first"))
        self.frozen.signal(signal.SIGSTOP)
        port.mset(dict.fromkeys(KEYS, "old"))
        port.mset(dict.fromkeys(KEYS[:50], "new"))
        port.delete(*KEYS[50:])
        self.frozen.signal(signal.SIGCONT)
        self.contents("redis-eventual")
        self.assertEqual(port.mget(KEYS), [b"new"] * 50 + [None] * 50)

    def test_a_redis_client_repeats_a_set_at_another_node(self):
        def connect():
            address = ("127.0.0.1", self.frozen.ports["redis"])
            return self.enterContext(socket.create_connection(address, timeout=PATIENCE))

        port = self.enterContext(redis.Redis(port=self.cluster.redis_ports[0]))
        early, patient = connect(), connect()
        early.sendall(b"SET early first\r\n")
        self.assertEqual(early.recv(5), b"+OK\r\n")
        self.frozen.signal(signal.SIGSTOP)
        time.sleep(1)
        for key, connection in (("early", early), ("late", connect())):
            connection.sendall(f"SET {key} old\r\n".encode())
            connection.close()
            port.set(key, "new")
        patient.sendall(b"SET patient new\r\n")
        self.frozen.signal(signal.SIGCONT)
        self.assertEqual(patient.recv(5), b"+OK\r\n")
        self.contents("default")
        self.assertEqual(port.mget("early", "late", "patient"), [b"new"] * 3)

    def test_a_proxy_keeps_the_connection_of_a_client_that_gave_up(self):
        def connect():
            address = ("127.0.0.1", self.frozen.ports["redis"])
            return self.enterContext(socket.create_connection(address, timeout=PATIENCE))

        def reply(connection):
            with contextlib.suppress(ConnectionResetError):
                return connection.recv(7)
            return b""

        port = self.enterContext(redis.Redis(port=self.cluster.redis_ports[0]))
        early, idle = connect(), connect()
        for connection in (early, idle):
            connection.sendall(b"PING\r\n")
            self.assertEqual(reply(connection), b"+PONG\r\n")
        self.frozen.signal(signal.SIGSTOP)
        waiting = {"early": early, "late": connect()}
        for key, connection in waiting.items():
            connection.sendall(f"SET {key} old\r\n".encode())
        time.sleep(3.5)
        port.mset(dict.fromkeys(waiting, "new"))
        idle.sendall(b"PING\r\n")
        self.frozen.signal(signal.SIGCONT)
        self.assertEqual([reply(each) for each in (*waiting.values(), idle)],
                         [b"", b"", b"+PONG\r\n"])
        self.assertEqual(port.mget(*waiting), [b"new"] * 2)

    def test_import_repeats_a_put(self):
        def command(value):
            path = pathlib.Path(self.cluster.directory, value + ".tsv")
            path.write_text("".join(f"key{number}\t{value}\n" for number in range(10_000)))
            return [COTERIE, "import", self.seed, str(path), "--deadline=500ms"]

        with subprocess.Popen([*command("old"), "--in-flight=8"],
                              stdout=subprocess.DEVNULL) as tool:
            wait_until(lambda: run([COTERIE, "get", self.seed, "key100"])[0] == 0, "some records")
            self.frozen.signal(signal.SIGSTOP)
        self.assertEqual(tool.returncode, 0)
        self.assertEqual(run([*command("new"), "--overwrite"])[0], 0)
        self.frozen.signal(signal.SIGCONT)
        values = collections.Counter(line.split("\t")[-1] for line in self.contents("default"))
        self.assertEqual(values, {"new": 10_000})


if __name__ == "__main__":
    unittest.main()
