"""A session store and a rate limiter work in both of two sites, through a cut and after it."""

import json
import os
import shutil
import subprocess
import sys
import tempfile
import unittest

import flask
import flask_session
import redis

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../process"))
import namespaces  # noqa: E402
from cluster import ADMIN, PATIENCE, run, wait_until  # noqa: E402

os.environ["COTERIE_TEST_PATIENCE"] = str(PATIENCE)
SESSIONS, LIMITS = 16, 17  # the numbers of the databases


def shop(database):
    """Returns a web application whose sessions are in the database."""
    app = flask.Flask("shop")
    app.config.update(SESSION_TYPE="redis", SESSION_REDIS=database, TESTING=True)
    flask_session.Session(app)

    @app.get("/login/<name>")
    def login(name):
        flask.session["name"] = name
        return flask.session.sid

    @app.get("/name")
    def name():
        return flask.session.get("name", "nobody")

    @app.get("/logout")
    def logout():
        flask.session.clear()
        return "bye"

    return app


class Site:
    def __init__(self, test, node):
        host, port = node["addresses"]["redis"].split(":")
        self.sessions, self.limits = (redis.Redis(host, port, number, socket_timeout=PATIENCE)
                                      for number in (SESSIONS, LIMITS))
        for client in (self.sessions, self.limits):
            test.addCleanup(client.connection_pool.disconnect)
        self.shop = shop(self.sessions)
        self.throttled = test.enterContext(subprocess.Popen(
            ["ruby", os.path.join(HERE, "throttled_site.rb"), port, str(LIMITS)], text=True,
            bufsize=1, stdin=subprocess.PIPE, stdout=subprocess.PIPE))

    def serves(self):
        try:
            return self.sessions.set("probe", 1) and self.limits.set("probe", 1)
        except redis.ResponseError:
            return False

    def visit(self, path, cookie=None):
        headers = {"Cookie": f"session={cookie}"} if cookie else {}
        return self.shop.test_client(use_cookies=False).get(path, headers=headers).text

    def has_session(self, cookie):
        return self.sessions.exists(f"session:{cookie}") == 1

    def statuses(self, address, count):
        self.throttled.stdin.write(f"{address}\n" * count)
        return [int(self.throttled.stdout.readline()) for _ in range(count)]

    def counted(self, address):
        return sum(int(self.limits.get(key)) for key in self.limits.keys(f"*:{address}"))


class TwoSites(unittest.TestCase):
    def admin(self, words):
        code, out, errors = run([ADMIN, *words.split(), "--json"])
        self.assertEqual(code, 0, out + errors)
        return json.loads(out)

    def setUp(self):
        self.directory = tempfile.mkdtemp(prefix="coterie-cut-")
        self.addCleanup(shutil.rmtree, self.directory, ignore_errors=True)
        self.addCleanup(run, [ADMIN, "local", "delete", "--directory", self.directory])
        nodes = self.local("start --free-ports --sites east=2,west=2")["nodes"]
        for name, number in (("sessions", SESSIONS), ("limits", LIMITS)):
            self.admin(f"bucket create {name} --w local --resolver merge --redis-database {number} "
                       f"--node {nodes[0]['addresses']['admin']}")
        self.sites = Site(self, nodes[0]), Site(self, nodes[2])
        wait_until(lambda: all(map(Site.serves, self.sites)), "the databases in both sites")

    def local(self, words):
        return self.admin(f"local {words} --directory {self.directory}")

    def test_concurrent_commands_merge_as_the_guide_says(self):
        # A row has a command before the cut, one in the east, a later one in the west, and a read.
        rows = (("SET a 10", "INCRBY a 2", "INCRBY a 3", "GET a", b"15"),
                ("HSET b n 10", "HINCRBY b n 2", "HINCRBY b n 3", "HGET b n", b"15"),
                ("INCRBY c 10", "INCR c", "DEL c", "GET c", b"1"),
                ("INCRBY d 10", "INCR d", "SET d 0", "GET d", b"1"),
                ("SADD e x y", "SADD e x", "SREM e x y", "SMEMBERS e", {b"x"}),
                ("SADD f x y", "SADD f x", "DEL f", "SMEMBERS f", {b"x"}),
                ("HSET g x 0", "HSET g x 1", "HSET g y 2", "HVALS g", [b"1", b"2"]),
                ("SET h old", "SET h early", "SET h late", "GET h", b"late"),
                ("SET i old", "SET i new", "DEL i", "GET i", b"new"),
                ("SET j old", "EXPIREAT j 4000000001", "EXPIREAT j 4000000000", "EXPIRETIME j",
                 4000000000))
        east, west = (site.limits for site in self.sites)

        def ask(client, column):
            return [client.execute_command(*row[column].split()) for row in rows]

        ask(east, 0)
        wait_until(lambda: west.exists(*"abcdefghij") == len(rows), "the keys in the west")
        self.local("cut")
        ask(east, 1)
        ask(west, 2)
        self.local("heal")
        for client in (east, west):
            wait_until(lambda: ask(client, 3) == [row[4] for row in rows], "the merged values")

    def test_sessions_and_limits_go_on_through_a_cut(self):
        east, west = sites = self.sites
        ann, bob = east.visit("/login/ann"), east.visit("/login/bob")
        self.assertEqual(east.statuses("10.0.0.1", 2), [200] * 2)
        wait_until(lambda: west.has_session(ann) and west.has_session(bob)
                   and west.counted("10.0.0.1") == 2, "the east's writes in the west")

        self.local("cut")
        self.assertEqual([site.visit("/name", ann) for site in sites], ["ann", "ann"])
        eve, kim = east.visit("/login/eve"), west.visit("/login/kim")
        west.visit("/logout", bob)
        self.assertEqual([east.visit("/name", eve), west.visit("/name", kim)], ["eve", "kim"])
        self.assertEqual([east.has_session(kim), west.has_session(eve)], [False, False])
        self.assertEqual([east.has_session(bob), west.has_session(bob)], [True, False])
        for site in sites:
            self.assertEqual(site.statuses("10.0.0.1", 3), [200] * 3)
            self.assertEqual(site.counted("10.0.0.1"), 5)
            # Each site enforces the whole limit on its own.
            self.assertEqual(site.statuses("10.0.0.2", 11), [200] * 10 + [429])

        self.local("heal")
        for site in sites:
            wait_until(lambda: site.has_session(eve) and site.has_session(kim)
                       and not site.has_session(bob) and site.counted("10.0.0.1") == 8
                       and site.counted("10.0.0.2") == 22, "the writes of both sites")
        for site in sites:
            self.assertEqual([site.visit("/name", cookie) for cookie in (ann, bob, eve, kim)],
                             ["ann", "nobody", "eve", "kim"])
            self.assertGreater(site.sessions.ttl(f"session:{eve}"), 0)
        self.assertEqual(west.statuses("10.0.0.1", 3), [200, 200, 429])


if __name__ == "__main__":
    namespaces.enter()  # so that no other local cluster takes these ports
    unittest.main(warnings="ignore")  # Flask-Session uses names that Flask has deprecated
