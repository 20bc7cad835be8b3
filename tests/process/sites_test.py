"""Clusters with several sites, through the tools. A site fails by having its nodes killed."""

import json
import pathlib
import shutil
import tempfile
import time
import unittest

import redis

import namespaces
from cluster import ADMIN, COTERIE, run, wait_until


class Sites(unittest.TestCase):
    def setUp(self):
        self.scratch = pathlib.Path(tempfile.mkdtemp(prefix="coterie-sites-"))
        self.addCleanup(shutil.rmtree, self.scratch)
        self.directory = self.scratch / "cluster"
        self.addCleanup(run, [ADMIN, "local", "delete", "--directory", self.directory])
        self.nodes = []

    def expect(self, command, code):
        ended, out, errors = run(command)
        self.assertEqual(ended, code, out + errors)
        return out + errors

    def local(self, words):
        command = [ADMIN, "local", *words.split(), "--json", "--directory", self.directory]
        ended, out, errors = run(command)
        self.assertEqual(ended, 0, errors)
        self.nodes = json.loads(out)["nodes"]

    def at(self, number, port):
        return self.nodes[number - 1]["addresses"][port]

    def admin(self, words, code=0):
        return self.expect([ADMIN, *words.split(), "--node", self.at(1, "admin")], code)

    def tool(self, words):
        seeds = ",".join(node["addresses"]["client"] for node in self.nodes if node["running"])
        return [COTERIE, *words.split(), "--seed", seeds, "--deadline", "3s"]

    def ask(self, words, code=0):
        return self.expect(self.tool(words), code).strip()

    def status(self):
        return json.loads(run([ADMIN, "status", "--json", "--node", self.at(1, "admin")])[1])

    def wait_for_sites(self, wanted):
        def has_them():
            status = self.status()
            sites = {site["name"]: site["copies"] for site in status["cluster"].get("sites", [])}
            return (sites == wanted and status["verdict"]["level"] == "ok"
                    and status["cluster"]["epoch_agreed"])
        wait_until(has_them, f"the sites are {wanted}")

    def commit(self, *more):
        plan = run([ADMIN, "plan", "--json", "--node", self.at(1, "admin")])[1]
        self.admin(" ".join(["commit", json.loads(plan)["plan"]["hash"], *more]))

    def test_a_site_goes_on_alone_and_the_other_catches_up(self):
        self.local("start --sites east=3,west=3,witness=1 --free-ports")
        self.assertIn("6 copies (east=3 west=3)", self.admin("status"))
        self.admin("bucket create carts --w local --feed 1h")
        self.admin("bucket create cache --w local --resolver lww --redis-database 20")
        self.assertIn("both be numbers", self.admin("bucket create odd --r 4 --w local", 2))
        self.assertIn("has one site", self.admin("bucket set default --w local", 1))
        self.assertIn("needs the site of the client", self.ask("put -b carts ann tea", 2))
        self.assertIn("holds no copies", self.ask("get --site north ann", 2))
        self.ask("put -b carts --site west --w each old gone")
        changes = f"changes -b carts --json --cursor {self.scratch / 'cursor'}"
        self.assertIn('"gone"', self.ask(changes))

        for number in (4, 5, 6):
            self.local(f"kill {number}")
        self.assertIn("gone", self.ask("get -b carts --site west --any-site old"))
        self.ask("put -b carts --site east ann tea")
        self.assertNotEqual(run([ADMIN, "backup", self.scratch / "partial", "--node",
                                 self.at(1, "admin")])[0], 0)
        self.ask("delete -b carts --site east old")
        self.assertTrue(json.loads(self.ask("put --site east --w local --json k v"))["weak"])
        self.assertNotEqual(run(self.tool("put -b carts --site east --w each bob jam"))[0], 0)
        self.assertNotEqual(run(self.tool("get -b carts --site west ann"))[0], 0)
        answer = json.loads(self.ask("get -b carts --site west --any-site --json ann"))
        self.assertEqual((answer["other_site"], answer["siblings"][0]["value"]), ("east", "tea"))
        with redis.from_url(f"redis://{self.at(2, 'redis')}/20") as database:
            database.set("colour", "red")
            self.assertEqual(database.get("colour"), b"red")

        self.local("start")
        wait_until(lambda: run(self.tool("get -b carts --site west ann"))[1] == "tea" and
                   run(self.tool("get -b carts --site west old"))[0] == 3, "the west catches up")
        events = [json.loads(line) for line in run(self.tool(changes))[1].splitlines()]
        deleted = {event["key"]: event["deleted"] for event in events}
        self.assertEqual((deleted["ann"], deleted["old"]), (False, True))

        backup = self.scratch / "backup"
        self.admin(f"backup {backup}")
        self.admin("bucket delete carts --yes")
        self.admin(f"restore {backup} --bucket carts")
        self.assertEqual(self.ask("get -b carts --site west ann"), "tea")
        self.assertIn("needs the site of the client", self.ask("get -b carts ann", 2))

    def test_writes_stay_at_risk_through_a_restart_and_a_replacement(self):
        def risk():
            east = self.status()["cluster"]["sites"][0]
            return east["seconds_at_risk"], east["at_risk_is_complete"]

        self.local("start --sites east=1,west=1 --free-ports")
        self.admin("bucket create carts --w local")
        self.local("start --sites east=1,west=2 --free-ports")
        wait_until(lambda: risk() == (0, True), "no write is at risk")
        # Without anti-entropy and handoff, a missed write stays in the east.
        for config in self.directory.glob("node*/node.toml"):
            config.write_text(config.read_text() + "[anti_entropy]\nenabled = false\n")
        self.local("restart 1")
        self.local("restart 3")
        self.assertEqual(risk(), (0, False))
        self.admin("handoff pause")
        self.local("kill 2")
        self.ask("put -b carts --site east ann tea")
        written = time.time()
        wait_until(lambda: risk()[0] > 0, "the put is at risk")
        self.local("restart 2")
        self.admin(f"replace node2 {self.at(3, 'gossip')} --yes")
        self.admin("transfers --wait")
        # The figure is announced a second after the hints for node 2 are dropped.
        replaced = time.time()
        wait_until(lambda: risk()[0] >= replaced + 3 - written, "the put is still at risk")
        self.assertFalse(risk()[1])

        self.admin("repair")
        wait_until(lambda: risk() == (0, True), "no write is at risk")
        self.assertEqual(self.ask("get -b carts --site west ann"), "tea")

    def test_a_site_is_added_and_taken_away(self):
        self.local("start --free-ports")
        self.ask("put greeting hello")
        self.admin("bucket set default --w local")
        self.local("start --sites east=3,west=3")
        for number in (4, 5, 6):
            self.assertIn("stage the copies of each site",
                          self.admin(f"join {self.at(number, 'gossip')}"))
        self.admin("replicas east=3 west=3")
        self.local("restart 1")
        self.assertIn("between sites", self.admin("plan"))
        self.commit()
        self.wait_for_sites({"east": 3, "west": 3})
        self.assertEqual(self.ask("get --site west greeting"), "hello")
        self.ask("put --site west note from-the-west")

        self.admin("replicas east=3 --yes")
        self.wait_for_sites({"east": 3})
        self.assertEqual(sum(node["member"] for node in self.status()["nodes"]), 3)
        self.nodes = self.nodes[:3]
        self.assertEqual(self.ask("get note"), "from-the-west")

    def test_a_lost_site_is_removed(self):
        self.local("start --sites east=3,west=3,witness=1 --free-ports")
        self.admin("bucket create carts --w local")
        self.ask("put -b carts --site west --w each ann tea")
        with redis.from_url(f"redis://{self.at(4, 'redis')}") as database:
            self.assertEqual(database.incr("visits"), 1)
        for number in (4, 5, 6):
            self.local(f"kill {number}")
        wait_until(lambda: sum(node["state"] == "dead" for node in self.status()["nodes"]) == 3,
                   "the west is dead")
        self.admin("replicas east=3")
        for number in (4, 5, 6):
            self.assertIn("They are LOST", self.admin(f"remove node{number} --yes --force"))
        self.commit("--force")
        self.wait_for_sites({"east": 3})
        self.assertEqual(self.ask("get -b carts ann"), "tea")
        with redis.from_url(f"redis://{self.at(1, 'redis')}") as database:
            self.assertEqual(database.incr("visits"), 2)


if __name__ == "__main__":
    namespaces.enter()  # so that no other local cluster takes the ports of a node that is down
    unittest.main()
