"""A cluster whose peers serve the Redis protocol."""

import socket

from cluster import DOORS, Cluster, Peer, wait_until
from ports import free_ports

PLAIN, ATOMIC, EVENTUAL, MERGING = range(4)  # the numbers of the databases
BUCKETS = """
[[bucket]]
name = "redis"
kind = "linearizable"
[[bucket]]
name = "redis-atomic"
kind = "linearizable"
[[bucket]]
name = "redis-eventual"
resolver = "lww"
"""
SETTINGS = 'databases = ["redis", "redis-atomic", "redis-eventual"]\natomic = ["redis-atomic"]\n'


class RedisCluster(Cluster):
    """`settings` is the text of the section [redis] after `listen`."""

    def __init__(self, peers=3, shards=1, extra=BUCKETS, partitions=64, settings=SETTINGS):
        self.settings = settings
        super().__init__(peers, shards, extra, partitions)

    @property
    def redis_ports(self):
        return [peer.ports["redis"] for peer in self.peers]

    def make_peers(self, count, first=0):
        ports = free_ports((len(DOORS) + 1) * count)
        peers = [Peer(self.directory, f"peer{first + i}", ports[i::count]) for i in range(count)]
        for peer, port in zip(peers, ports[-count:]):
            peer.ports["redis"] = port
        return peers

    def configure(self, peer, zone, cluster):
        section = f'\n[redis]\nlisten = "{peer.address("redis")}"\n{self.settings}'
        super().configure(peer, zone, cluster + section)

    def wait_ready(self):
        super().wait_ready()
        wait_until(lambda: all(map(answers_ping, self.redis_ports)), "every Redis port ready")


def with_merging(settings="", **choices):
    """Returns a RedisCluster that also has the database MERGING."""
    return RedisCluster(extra=BUCKETS + '[[bucket]]\nname = "merging"\nresolver = "merge"\n',
                        settings=SETTINGS.replace('"]', '", "merging"]', 1) + settings, **choices)


def answers_ping(port):
    try:
        with socket.create_connection(("127.0.0.1", port), Peer.answer_seconds) as connection:
            connection.sendall(b"PING\r\n")
            return connection.recv(7) == b"+PONG\r\n"
    except OSError:
        return False
