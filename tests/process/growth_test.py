"""A cluster grows from the packaged single node to three copies, and shrinks to two, under load."""

import json
import pathlib
import re
import shutil
import socket
import threading
import unittest

from cluster import ADMIN, DOORS, PATIENCE, run, wait_until
from load import Load
from redis_cluster import RedisCluster

PACKAGED = pathlib.Path(__file__).parents[2] / "packaging/node.toml"


class Packaged(RedisCluster):
    """Peers with the packaged configuration, but with free ports, one shard and few partitions."""

    more = ""  # further sections for the peers that are added next

    def configure(self, peer, zone, cluster):
        text = PACKAGED.read_text().replace("/var/lib/coterie", peer.data)
        for port, door in enumerate(DOORS, 7400):
            text = text.replace(f'"127.0.0.1:{port}"', f'"{peer.address(door)}"')
        text = text.replace("\n[node]\n", "\n[node]\nshards = 1\n")
        text = text.replace("\n[cluster]\n", "\n[cluster]\npartitions = 32\n")
        text = text.replace("\n[redis]\n", f'\n[redis]\nlisten = "{peer.address("redis")}"\n')
        if not cluster:  # This node joins later, and its file states an outdated number.
            text = re.sub(r"(?m)^initial_members.*", "replicas = 1", text)
        pathlib.Path(peer.config).write_text(text + self.more)


class Counter(threading.Thread):
    """Increments a key of the linearizable bucket through `peer`, and keeps the answers."""

    def __init__(self, peer):
        super().__init__(daemon=True)
        self.peer, self.answers, self.tries = peer, [], 0
        self.ended = threading.Event()
        self.start()

    def run(self):
        while not self.ended.wait(0.01):
            self.tries += 1
            try:
                with socket.create_connection(("127.0.0.1", self.peer.ports["redis"]), 10) as link:
                    link.sendall(b"INCR counter\r\n")
                    answer = link.recv(1000)
            except OSError:
                continue
            if answer.startswith(b":"):
                self.answers.append(int(answer[1:]))

    def wait_for(self, more):
        target = len(self.answers) + more
        wait_until(lambda: len(self.answers) >= target, f"{target} increments")


def id_of(peer):
    return next(node["id"] for node in peer.get("/v1/status")["nodes"] if node["self"])


class Growth(unittest.TestCase):
    def admin(self, peer, *words, code=0):
        done, out, errors = run([ADMIN, *words, "--node", peer.address("admin")])
        self.assertEqual(done, code, out + errors)
        return out + errors

    def commit(self, peer):
        plan = json.loads(self.admin(peer, "plan", "--json"))["plan"]
        self.admin(peer, "commit", plan["hash"])

    def wait_for_copies(self, peers, count):
        def has_them(peer):
            cluster = (peer.get("/v1/status") or {}).get("cluster", {})
            return cluster.get("replicas") == count and "new_replicas" not in cluster

        wait_until(lambda: all(map(has_them, peers)), f"{count} copies")

    def stage_three(self, cluster):
        first = cluster.peers[0]
        self.assertIn("stage a `join`", self.admin(first, "replicas", "3", code=1))
        for peer in cluster.add(["default"] * 2):
            wait_until(lambda: peer.get("/v1/status"), "the new node answers")
            self.admin(first, "join", peer.address("gossip"))
        self.admin(first, "replicas", "3")

    def test_one_copy_becomes_three_and_then_two(self):
        with Packaged(peers=1) as cluster:
            cluster.start()
            first = cluster.peers[0]
            load, counter = Load(cluster, in_flight=4, a_second=200), Counter(first)
            self.addCleanup(load.process.kill)
            self.addCleanup(counter.ended.set)
            load.wait_for(100)
            self.stage_three(cluster)
            self.assertIn("bucket redis: R=1 W=1 now, R=2 W=2 after", self.admin(first, "plan"))
            self.commit(first)
            self.wait_for_copies(cluster.peers, 3)
            # This takes two seconds. The writer learns of new nodes only once a second.
            load.wait_for(400)

            second = counter.peer = cluster.peers[1]
            first.kill()
            load.wait_for(100)
            counter.wait_for(10)
            load.verify(self)
            self.assertIn("do not answer", self.admin(second, "replicas", "2", "--yes", code=1))

            # The file may state more copies than it has initial members.
            config = pathlib.Path(first.config)
            text = config.read_text()
            config.write_text(text.replace("\npartitions", "\nreplicas = 3\npartitions"))
            first.start()
            cluster.wait_ready()
            wait_until(lambda: cluster.states(1) == ["alive"] * 3, "all are alive")
            wait_until(lambda: run([ADMIN, "plan", "--node", second.address("admin")])[0] == 0,
                       "the plan counts the copies of the restarted node")
            self.commit(second)
            self.wait_for_copies(cluster.peers, 2)
            load.wait_for(50)
            counter.wait_for(10)
            counter.ended.set()
            counter.join(PATIENCE)
            load.stop()
            load.verify(self)
            self.assertEqual(counter.answers, sorted(set(counter.answers)))
            self.assertLessEqual(counter.answers[-1], counter.tries)

    def test_the_first_node_loses_its_disk_while_the_others_are_down(self):
        with Packaged(peers=1) as cluster:
            first = cluster.peers[0]
            config = pathlib.Path(first.config)
            config.write_text(config.read_text().replace("\n[node]\n", '\n[node]\nname = "one"\n'))
            cluster.start()
            lost = id_of(first)
            self.stage_three(cluster)
            self.commit(first)
            self.wait_for_copies(cluster.peers, 3)
            _, second, third = cluster.peers
            counter = Counter(second)
            self.addCleanup(counter.ended.set)
            counter.wait_for(3)
            for peer in cluster.peers:
                peer.kill()
            shutil.rmtree(first.data)
            first.start()
            wait_until(first.is_ready, "a new cluster")
            second.start()
            third.start()
            wait_until(lambda: not first.is_ready(), "the new cluster stops serving")
            self.assertIn(f"--recover-as {lost} --discard-data",
                          first.get("/v1/status")["verdict"]["text"])

            self.assertEqual(first.terminate(), 0)
            first.start(arguments=["--recover-as", "one", "--discard-data"])
            wait_until(lambda: second.metric("coterie_nodes_may_fail") == 1, "a node may fail")
            self.assertEqual(id_of(first), lost)
            self.admin(second, "drain", id_of(third))
            counter.wait_for(3)
            self.assertEqual(counter.answers, sorted(set(counter.answers)))

    def test_the_emptied_first_node_waits_and_is_recovered_by_its_name(self):
        with Packaged(peers=1) as cluster:
            first = cluster.peers[0]
            config = pathlib.Path(first.config)
            config.write_text(config.read_text().replace("\n[node]\n", '\n[node]\nname = "one"\n'))
            cluster.start()
            lost = id_of(first)
            self.stage_three(cluster)
            self.commit(first)
            self.wait_for_copies(cluster.peers, 3)
            first.kill()
            shutil.rmtree(first.data)
            first.start()
            wait_until(lambda: f"--recover-as {lost}" in first.log_text(), "the node waits")
            self.assertEqual(first.terminate(), 0)
            first.start(arguments=["--recover-as", "one"])
            cluster.wait_ready()
            self.assertEqual(id_of(first), lost)

    def test_an_abort_needs_none_of_the_new_nodes(self):
        with Packaged(peers=1) as cluster:
            cluster.start()
            first = cluster.peers[0]
            load = Load(cluster, in_flight=4, a_second=400)
            self.addCleanup(load.process.kill)
            load.wait_for(200)
            cluster.more = "\n[streams]\nbytes_per_second = 1024\n"
            self.stage_three(cluster)
            self.commit(first)
            for peer in cluster.peers[1:]:
                peer.kill()
            _, status, _ = run([ADMIN, "status", "--node", first.address("admin")])
            self.assertIn("1 copy (changing to 3)", status)
            self.admin(first, "abort", "2")
            self.wait_for_copies([first], 1)
            load.wait_for(50)
            load.stop()
            load.verify(self)


if __name__ == "__main__":
    unittest.main()
