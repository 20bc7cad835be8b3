"""The console in Chromium, with real nodes."""

import contextlib
import json
import os
import pathlib
import socket
import sys
import threading
import unittest
import urllib.error
import urllib.request

import redis

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../process"))

from cluster import ADMIN, COTERIE, Cluster, wait_until  # noqa: E402
from in_chromium import InChromium, output, url_of  # noqa: E402
from redis_cluster import SETTINGS, RedisCluster  # noqa: E402

KEY_WITH_MARKUP = '<b id="markup">a+b&c=%20 ü</b>'
# Most requests count as slow, and a change of owners lasts long enough to be watched.
SLOW = "[log]\nslow_ms = 1\n[streams]\nbytes_per_second = 65536\n"
NEW_YEAR = 1767225600
PASSWORD = "pässword: for tests"


def admin(peer, *words):
    return json.loads(output(ADMIN, *words, "--json", "--node", peer.address("admin")))


@contextlib.contextmanager
def hot_key(port, key):
    """Writes the key again and again while the `with` block runs."""
    done = threading.Event()

    def write():
        with redis.Redis("127.0.0.1", port) as client:
            while not done.wait(0.01):
                batch = client.pipeline(transaction=False)
                for _ in range(50):
                    batch.set(key, "value")
                batch.execute(raise_on_error=False)

    writer = threading.Thread(target=write)
    writer.start()
    try:
        yield
    finally:
        done.set()
        writer.join()


class Console(InChromium):
    def test_the_arithmetic(self):
        output("node", os.path.join(HERE, "figures_test.js"))

    def test_the_page_follows_a_cluster(self):
        with RedisCluster(settings=SETTINGS + SLOW) as cluster:
            cluster.start()
            self.check_answers(cluster.peers[0])
            self.user("opens", url_of(cluster.peers[0]))
            self.user("sees", "#verdict", "All is well.*3 of 3")
            self.user("explainsByKeyboard", "absent")
            self.user("sees", "#explanation", "All 3 owners have no such record")
            with hot_key(cluster.redis_ports[1], KEY_WITH_MARKUP):
                self.watch_load()
            self.user("fitsOnAPhone")
            self.user("followsTheTheme")
            self.user("getsAVerdictWithoutReports")
            self.user("orders", "Repair this node")
            self.user("sees", "#work", r"Repair on \w+Finished")
            self.steer_a_change(cluster)
            self.lose_nodes(cluster)

    def check_answers(self, peer):
        """Browsers get the page with its policy. Programs get the list of routes."""
        request = urllib.request.Request(url_of(peer), headers={
            "Accept": "text/html", "Accept-Encoding": "gzip, br"})
        with urllib.request.urlopen(request) as answer:
            self.assertIn("default-src 'none'", answer.headers["Content-Security-Policy"])
            self.assertNotIn("unsafe", answer.headers["Content-Security-Policy"])
            self.assertEqual(answer.headers["Content-Encoding"], "gzip")
        for path in ("", "console/", "console/absent.js"):
            with self.assertRaises(urllib.error.HTTPError) as raised:
                urllib.request.urlopen(url_of(peer) + path)
            self.assertEqual(raised.exception.code, 404)
            self.assertIn("/v1/status", json.load(raised.exception)["error"]["message"])

    def watch_load(self):
        self.user("sees", "#throughput .u-series", "Writes[1-9]")
        self.user("sees", "#latency .u-series", r"p99\d")
        self.user("keepsFocus", "Scrub this node")
        self.user("sees", "#slow td", "<b id=")
        self.user("sees", "#hot-partitions td .node")
        self.user("clicksHotKey", KEY_WITH_MARKUP)
        self.user("sees", "#explanation td", "revision [1-9]")
        self.user("misses", "#markup")

    def steer_a_change(self, cluster):
        first = cluster.peers[0]
        with redis.Redis("127.0.0.1", cluster.redis_ports[0]) as client:
            for key in range(64):
                client.set(key, bytes(100_000))
        joining, = cluster.add(["zone0"])
        wait_until(lambda: joining.get("/v1/status"), "the new node answers")
        self.user("opens", url_of(joining))
        self.user("sees", "#verdict", "Forming")
        self.user("opens", url_of(first))
        admin(first, "join", joining.address("gossip"))
        admin(first, "commit", admin(first, "plan")["plan"]["hash"])
        self.user("sees", "#work", r"Transfer to .* of \d+ partitions")
        self.user("sees", "#ring td", "0 → [1-9]")
        self.user("orders", "Pause")
        self.user("sees", "#changes", "paused")

    def lose_nodes(self, cluster):
        first, second, _, killed = cluster.peers
        killed.kill()
        self.user("sees", "#nodes tr", killed.address("admin") + socket.gethostname() + "dead")
        self.user("sees", "#verdict", "Degraded.*3 of 4")
        self.user("sees", "#ring path.bad")
        first.kill()
        self.user("sees", "#gone", "does not answer.*" + second.address("admin"))
        first.start()
        self.user("misses", "#gone")

    def test_the_autopilot_is_shown(self):
        with Cluster(peers=4, partitions=16) as cluster:
            cluster.start()
            first, *_, last = cluster.peers
            self.user("opens", url_of(first))
            self.user("sees", "#verdict", "All is well")
            self.user("misses", "#autopilot-card")
            admin(first, "autopilot", "set", "--replace-after=1h", "--patience=1s", "--dry-run")
            self.user("sees", "#autopilot-now", "only advises")
            self.user("sees", "#autopilot", "after 60 min.*Advice: nothing to do")
            last.kill()
            self.user("sees", "#autopilot p", "waiting Node .* is given up after")
            admin(first, "autopilot", "set", "--replace-after=1s", "--dry-run=off")
            self.user("sees", "#autopilot tr", "agoremove.*was dead for")
            self.user("fitsOnAPhone")

    def test_only_administrators_give_orders(self):
        with Cluster(peers=1, extra='[accounts]\nmode = "required"\n') as cluster:
            cluster.start()
            peer, = cluster.peers
            file = pathlib.Path(cluster.path("password"))
            file.touch(0o600)
            file.write_text(PASSWORD, encoding="utf-8")
            for name, role in (("root", "admin"), ("watcher", "monitor")):
                admin(peer, "user", "create", name, role, "--data-directory", peer.data,
                      "--new-password-file", file)
            self.user("opens", url_of(peer))
            self.user("logsIn", "watcher", "wrong password")
            self.user("sees", "#log-in-error", "password")
            self.user("misses", "main")
            self.user("logsIn", "watcher", PASSWORD)
            self.user("sees", "#verdict", "All is well")
            self.user("misses", "#work button")
            self.user("explainsByKeyboard", "key")
            self.user("sees", "#explanation .bad", "watcher")
            self.user("presses", "Log out")
            self.user("logsIn", "root", PASSWORD)
            self.user("orders", "Scrub this node")
            self.user("sees", "#work", r"Scrub on \w+Finished")

    def test_results_are_charted_and_readers_are_shown(self):
        with Cluster(peers=1, partitions=16, extra='[accounts]\nmode = "required"\n') as cluster:
            cluster.start()
            peer, = cluster.peers
            file = pathlib.Path(cluster.path("password"))
            file.touch(0o600)
            file.write_text(PASSWORD, encoding="utf-8")
            for words in ("root admin", "watcher monitor", "guest read --bucket default"):
                admin(peer, "user", "create", *words.split(), "--data-directory", peer.data,
                      "--new-password-file", file)
            root = ("--user=root", "--password-file", file)

            def coterie(*words):
                output(COTERIE, *words, *cluster.seeds(), *root)

            def write(key, *rows):
                path = pathlib.Path(cluster.path("rows.jsonl"))
                path.write_text("\n".join(
                    json.dumps({"key": key, "sort_key": f"{second}/{host}",
                                "value": json.dumps({"time": second, "host": host, "load": load})})
                    for second, host, load in rows), encoding="utf-8")
                coterie("import", path)

            admin(peer, "bucket", "create", "events", "--feed=1h", *root)
            coterie("changes", "--bucket=events", "--reader=<i>index")
            coterie("put", "--bucket=events", "key", "value")
            coterie("put", "words", "no result")
            write("many", *((NEW_YEAR, f"host{i}", i) for i in range(20)))
            write(KEY_WITH_MARKUP, *((NEW_YEAR + i, KEY_WITH_MARKUP, i) for i in range(10)))
            self.user("opens", url_of(peer))
            self.user("logsIn", "watcher", PASSWORD)
            self.user("sees", "#feeds tr", r"events60 min.*<i>index[1-9]\d* sfollowing")
            self.user("fitsOnAPhone")
            self.user("follows", "Charts")
            self.user("sees", "#chart-notes", "role read for no bucket")
            self.user("opens", url_of(peer) + "#charts?bucket=default&key=many")
            self.user("sees", "#chart-notes .bad", "watcher lacks the role read")
            self.user("presses", "Log out")
            self.user("logsIn", "guest", PASSWORD)
            self.user("sees", "#chart-notes", "20 lines.*shows the 16")
            self.watch_results(url_of(peer), write)

    def watch_results(self, url, write):
        for choice, words in (("bucket=absent&key=k", 'no bucket "absent"'),
                              ("bucket=default&key=absent", '"absent" has no records'),
                              ("bucket=default&key=words", "not results.*not a JSON object"),
                              ("", "Choose a bucket")):
            self.user("opens", f"{url}#charts?{choice}")
            self.user("sees", "#chart-notes", words)
            self.user("misses", "#lines")
        self.user("choosesBucket", "default")
        self.user("follows", KEY_WITH_MARKUP)
        self.user("sees", "#legend .u-series", "load · <b id=.*9$")
        write(KEY_WITH_MARKUP, (NEW_YEAR + 10, KEY_WITH_MARKUP, 1234), (NEW_YEAR + 10, "new", 5))
        self.user("sees", "#legend", "1,234load · new5")
        self.user("sees", "#chart-notes", "^12 records")
        self.user("misses", "#markup")
        self.user("fitsOnAPhone")
        self.user("reloads")
        self.user("logsIn", "guest", PASSWORD)
        self.user("sees", "#legend", "1,234")


if __name__ == "__main__":
    unittest.main()
