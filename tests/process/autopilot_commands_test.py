"""What operators see of the autopilot, and balancing by hand."""

import json
import pathlib
import re
import unittest

import redis

from cluster import ADMIN, Cluster, run, wait_until
from redis_cluster import RedisCluster

PASSWORD = "a password for tests"


class Commands(unittest.TestCase):
    def admin(self, peer, *words, code=0):
        ended, out, errors = run([ADMIN, *words, "--node", peer.address("admin")])
        self.assertEqual(ended, code, f"{words}: {out}{errors}")
        return out if code == 0 else out + errors

    def document(self, peer, *words):
        return json.loads(self.admin(peer, *words, "--json"))

    def test_a_dry_run_advises_and_then_the_autopilot_acts(self):
        with Cluster(partitions=16) as cluster:
            cluster.start()
            first, second, third = cluster.peers
            self.assertIn("the autopilot is off", self.admin(first, "autopilot"))
            self.assertNotIn("autopilot", self.admin(first, "status"))
            self.check_refusals(first)
            out = self.admin(first, "autopilot", "set", "--dry-run", "--join", "on",
                             "--replace-after", "1h", "--patience", "1s")
            self.assertIn("only advises", out)
            self.assertIn("join on, replace-after 1h, balance off", out)
            self.assertIn("only advises",
                          self.admin(first, "autopilot", "set", "--move-per-day", "50%"))
            new = self.start_newcomer(cluster)
            wait_until(lambda: "advice: join: node" in self.admin(first, "autopilot"), "advice")
            self.assertIn(new.address("gossip"), self.admin(first, "autopilot"))
            self.assertEqual(self.document(first, "status")["problems"], [])
            self.assertEqual(first.get("/v1/autopilot")["actions"], [])

            self.assertIn("acts by itself", self.admin(first, "autopilot", "set", "--dry-run=off"))
            for peer in (first, second, third):
                peer.wait_for_log('"event":"autopilot"')
            self.assertRegex(second.log_text(), r'"action":"join".*"why":"node \w{8} arrived')
            self.assertRegex(first.log_text(), r'"event":"order".*"dry_run":"false"')
            self.wait_until_settled(cluster)
            self.assertRegex(self.admin(second, "status"), r"acts by itself.*\n.* ago, join: node")
            self.assertRegex(self.admin(second, "autopilot"), r"ago +\d+ +join .*arrived")

            new.kill()
            status = [ADMIN, "status", "--node", third.address("admin")]
            wait_until(lambda: "waiting (not_yet)" in run(status)[1], "the hold in the status")
            wait_until(lambda: "autopilot gives it up after 60m" in run(status)[1], "the advice")
            self.assertIn("needs the load of all members", self.admin(first, "balance", code=1))
            self.assertIn("waiting (member_away)",
                          self.admin(first, "autopilot", "set", "--balance", "on"))
            self.assertIn("held back (member_away)",
                          self.admin(first, "autopilot", "set", "--replace-after", "off"))

    def start_newcomer(self, cluster):
        new, = cluster.make_peers(1, len(cluster.peers))
        cluster.configure(new, "zone0", f'seeds = ["{cluster.peers[0].address("gossip")}"]\n')
        cluster.peers.append(new)
        new.start()
        return new

    def wait_until_settled(self, cluster):
        def is_settled(peer):
            status = peer.get("/v1/status") or {}
            return (status.get("verdict", {}).get("level") == "ok"
                    and status["partitions"]["changing"] == 0 and status["cluster"]["epoch_agreed"])
        wait_until(lambda: all(map(is_settled, cluster.peers)), "the change has ended")

    def check_refusals(self, peer):
        for words, why in (("set", "needs a setting"),
                           ("--join on", "autopilot set"),
                           ("set --join maybe", "--join"),
                           ("set --replace-after 30", "the unit is missing"),
                           ("set --replace-after 0s", "off means never"),
                           ("set --replace-after 400d", "366 days"),
                           ("set --patience 1500ms", "whole number of seconds"),
                           ("set --move-per-day half", "like 50%"),
                           ("set --join on --move-per-day 4294967297%", "from 1 to 1000")):
            self.assertIn(why, self.admin(peer, "autopilot", *words.split(), code=2))
        self.assertEqual(peer.get("/v1/autopilot")["mode"], "off")

    def test_balance_by_hand(self):
        with RedisCluster(partitions=16, extra='[[bucket]]\nname = "redis"\nresolver = "lww"\n',
                          settings='databases = ["redis"]\n', peers=6) as cluster:
            cluster.start()
            first = cluster.peers[0]
            self.assertIn("nothing is worth moving", self.admin(first, "balance", "--yes"))
            self.assertIn("nothing to reset", self.admin(first, "balance", "--reset", code=1))
            fair = self.partitions_by_node(first)
            self.fill_partitions_of(first)

            wait_until(lambda: self.document(first, "balance")["staged"], "the sizes are known")
            self.assertRegex(self.admin(first, "balance"), r"bytes +after(?s:.*)overloaded")
            balancing = self.document(first, "balance")["balancing"]
            self.assertLess(max(load["bytes"] for load in balancing["after"]),
                            max(load["bytes"] for load in balancing["before"]))
            first.terminate()
            first.start()
            self.wait_until_settled(cluster)
            plan = self.admin(first, "plan")
            self.assertRegex(plan, r"balance \d+ partition")
            self.assertNotIn("fair share", plan)
            self.admin(first, "commit", self.document(first, "plan")["plan"]["hash"])
            self.wait_until_settled(cluster)
            self.assertNotEqual(self.partitions_by_node(first), fair)
            self.assertIsNone(self.document(first, "plan")["plan"])

            self.assertIn("follow the weights again",
                          self.admin(first, "balance", "--reset", "--yes"))
            self.wait_until_settled(cluster)
            self.assertEqual(self.partitions_by_node(first), fair)

    def partitions_by_node(self, peer):
        return {node["id"]: node["partitions"] for node in peer.get("/v1/ring")["members"]}

    def fill_partitions_of(self, peer):
        """Writes large values only into partitions that the peer owns."""
        own = peer.get("/healthz")["node"]
        with redis.Redis("127.0.0.1", peer.ports["redis"]) as client:
            for key in range(120):
                owners = peer.get(f"/v1/explain?bucket=redis&key={key}")["owners"]
                if own in json.dumps(owners):
                    client.set(key, bytes(range(256)) * 200)

    def test_a_hot_key_is_named_but_never_logged(self):
        with RedisCluster(partitions=16) as cluster:
            cluster.start()
            first = cluster.peers[0]

            def is_named():
                for _ in range(200):
                    client.incr("hot\x1bkey")
                return r'key "hot\u001bkey"' in self.admin(first, "balance")

            with redis.Redis("127.0.0.1", cluster.redis_ports[0]) as client:
                wait_until(is_named, "the hot key is named")
            self.assertEqual(self.document(first, "plan")["staged"], [])
            logged = [line for peer in cluster.peers for line in peer.log_text().splitlines()]
            self.assertEqual([line for line in logged if re.search("hot.{1,6}key", line)], [])

    def test_monitors_may_look_and_only_administrators_may_set(self):
        with Cluster(peers=1, partitions=16, extra='[accounts]\nmode = "required"\n') as cluster:
            cluster.start()
            peer, = cluster.peers
            file = pathlib.Path(cluster.path("password"))
            file.touch(0o600)
            file.write_text(PASSWORD, encoding="utf-8")
            for name, role in (("root", "admin"), ("watcher", "monitor")):
                self.admin(peer, "user", "create", name, role, "--data-directory", peer.data,
                           "--new-password-file", file)
            root, watcher = (("--user", name, "--password-file", file)
                             for name in ("root", "watcher"))
            self.admin(peer, "autopilot", code=1)
            self.assertIn("is off", self.admin(peer, "autopilot", *watcher))
            for words in ("autopilot set --join on", "balance"):
                self.assertIn("lacks the role admin",
                              self.admin(peer, *words.split(), *watcher, code=1))
            self.admin(peer, "autopilot", "set", "--join", "on", *root)
            for user, result in (("watcher", "forbidden"), ("root", "ok")):
                self.assertRegex(peer.log_text(), f'"user":"{user}".*"result":"{result}".*'
                                                  '"join":"true","path":"/v1/autopilot"')


if __name__ == "__main__":
    unittest.main()
