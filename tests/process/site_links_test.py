"""Two sites with a wide-area link between them, which is slow, loses packets or is cut."""

import base64
import json
import os
import pathlib
import sys
import time
import unittest

from cluster import ADMIN, COTERIE, DOORS, Cluster, Peer, run, wait_until

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "bench"))
import wide_area  # noqa: E402

SITES = ["east"] * 3 + ["west"] * 3
NOT_FOUND = 3


class TwoSites(Cluster):
    def __init__(self, witnesses=0):
        super().__init__(len(SITES) + witnesses,
                         extra='[[bucket]]\nname = "carts"\nr = "local"\nw = "local"\n')
        self.sites = {"east": self.peers[:3], "west": self.peers[3:6]}
        settings = [f'site = "{site}"' for site in SITES] + ["witness = true"] * witnesses
        for setting, peer in zip(settings, self.peers):
            config = pathlib.Path(peer.config)
            config.write_text(config.read_text().replace("[node]\n", f"[node]\n{setting}\n"))

    def make_peers(self, count):
        places = [(wide_area.HOSTS[site], wide_area.within(site)) for site in SITES]
        places += [(wide_area.CALLER, [])] * (count - len(SITES))
        return [Peer(self.directory, f"peer{i}", range(7400 + 10 * i, 7400 + 10 * i + len(DOORS)),
                     *place) for i, place in enumerate(places)]

    def start(self):
        super().start()
        count = len(self.peers)
        wait_until(lambda: all(self.states(i) == ["alive"] * count for i in range(count)),
                   "all peers see each other")

    def tool(self, site, words):
        seeds = ",".join(peer.address("client") for peer in self.sites[site])
        return run([*wide_area.within(site), COTERIE, *words.split(), "--seed", seeds,
                    "--site", site, "--bucket", "carts"])

    def values(self, site, key):
        """Returns the sorted values of a key, or the error of the read."""
        code, out, errors = self.tool(site, f"get --json {key}")
        if code != 0:
            return [] if code == NOT_FOUND else errors
        return sorted(sibling["value"] for sibling in json.loads(out)["siblings"])

    def has_no_backlog(self):
        return all(peer.metric(name) == 0 for peer in self.peers
                   for name in ("coterie_hints_waiting", "coterie_hints_repair_marks"))

    def seconds_at_risk(self, site):
        """Asks a peer of the site. Returns None while it gives no figure."""
        status = self.sites[site][0].get("/v1/status") or {"cluster": {"sites": []}}
        return next((each.get("seconds_at_risk") for each in status["cluster"]["sites"]
                     if each["name"] == site), None)


class SiteLinks(unittest.TestCase):
    def setUp(self):
        if wide_area.outside:
            self.skipTest(wide_area.outside)
        self.link = self.enterContext(wide_area.Link(delay_ms=40))

    def succeed(self, cluster, site, words):
        code, out, errors = cluster.tool(site, words)
        self.assertEqual(code, 0, out + errors)

    def test_a_write_crosses_the_link_once_and_reaches_all_owners(self):
        records = {f"key{number}": os.urandom(4096) for number in range(500)}
        with TwoSites() as cluster:
            cluster.start()
            file = pathlib.Path(cluster.path("records.jsonl"))
            file.write_text("".join(
                json.dumps({"key": key, "value_base64": base64.b64encode(value).decode()}) + "\n"
                for key, value in records.items()))
            before = self.link.total_bytes()
            self.succeed(cluster, "east", f"import --in-flight 8 {file}")
            wait_until(lambda: all(peer.metric("coterie_store_records") == len(records)
                                   for peer in cluster.peers), "each peer has all records")
            wait_until(cluster.has_no_backlog, "nothing is left to send")
            written = sum(len(key) + len(value) for key, value in records.items())
            ratio = (self.link.total_bytes() - before) / written
            self.assertTrue(1 <= ratio < 1.5, f"{ratio:.2f} bytes crossed for a byte written")
            self.link.cut()
            self.succeed(cluster, "west", f"compare {file}")

    def test_both_sites_go_on_during_a_cut_and_converge_afterwards(self):
        with TwoSites() as cluster:
            cluster.start()
            self.succeed(cluster, "east", "put --w each old gone")
            self.link.cut()
            self.succeed(cluster, "east", "put ann tea")
            self.succeed(cluster, "west", "put ann jam")
            self.succeed(cluster, "east", "delete old")
            wait_until(lambda: (cluster.seconds_at_risk("east") or 0) > 0, "writes are at risk")
            wait_until(lambda: cluster.states()[3:] == ["dead"] * 3, "the west is seen as dead")
            self.assertEqual(cluster.values("east", "ann"), ["tea"])
            self.assertEqual(cluster.values("west", "ann"), ["jam"])
            self.assertEqual(cluster.values("west", "old"), ["gone"])

            self.link.heal()
            wait_until(lambda: all(cluster.values(site, "ann") == ["jam", "tea"]
                                   for site in cluster.sites), "both sites have both values")
            wait_until(cluster.has_no_backlog, "nothing is left to send")
            wait_until(lambda: cluster.seconds_at_risk("east") == 0, "no write is at risk")
            for site in cluster.sites:
                self.assertEqual(cluster.values(site, "old"), [], site)

    def test_a_site_is_away_although_the_witness_reaches_it(self):
        def problems():
            status = cluster.peers[0].get("/v1/status") or {"problems": [{"code": "no answer"}]}
            return [problem["code"] for problem in status["problems"]]

        with TwoSites(witnesses=1) as cluster:
            cluster.start()
            # No request has needed the other site yet.
            self.link.cut()
            wait_until(lambda: "site_away" in problems() and cluster.states()[3:] == ["alive"] * 4,
                       "the west is away, and alive")
            self.succeed(cluster, "east", "put ann jam")
            self.assertEqual(cluster.values("east", "ann"), ["jam"])
            self.link.heal()
            wait_until(lambda: cluster.values("west", "ann") == ["jam"] and not problems(),
                       "all is well again")

    def test_the_writes_at_risk_stay_unknown_after_another_site_accepts_a_loss(self):
        def is_known():
            return cluster.peers[-1].get("/v1/status")["cluster"]["sites"][0]["at_risk_is_complete"]

        def is_refilling():
            return "copies_refilling" in str(cluster.peers[-1].get("/v1/status")["problems"])

        with TwoSites(witnesses=1) as cluster:
            cluster.start()
            wait_until(is_known, "the writes at risk are known")
            far = cluster.sites["west"][0]
            lost = next(node["id"] for node in far.get("/v1/status")["nodes"] if node["self"])
            self.link.cut()
            far.kill()
            far.start(arguments=["--recover-as", lost, "--discard-data"])
            wait_until(lambda: far.metric("coterie_copies_unsure") and is_refilling()
                       and not is_known(), "the witness hears of the loss")
            code, out, errors = run([ADMIN, "repair", "--accept-loss", "--member", lost, "--yes",
                                     "--node", far.address("admin")])
            self.assertEqual(code, 0, out + errors)
            wait_until(lambda: not is_refilling(), "the witness hears that the copies count again")
            self.assertFalse(is_known())
            self.assertEqual(far.terminate(), 0)
            far.start()
            wait_until(lambda: cluster.states(-1) == ["alive"] * len(cluster.peers)
                       and far.metric("coterie_copies_unsure") == 0 and not is_refilling(),
                       "the witness hears of the restart")
            for _ in range(10):
                self.assertFalse(is_known())
                time.sleep(0.3)
            self.link.heal()
            wait_until(is_known, "the copies are compared")

    def test_a_cluster_forms_over_a_slow_link_with_loss_and_no_peer_is_declared_dead(self):
        def deaths():
            return sum(peer.metric("coterie_gossip_deaths_declared_total")
                       for peer in cluster.peers)

        self.link.shape(delay_ms=200, loss=0.02)
        with TwoSites() as cluster:
            cluster.start()
            before = deaths()
            for _ in range(15):
                time.sleep(1)
                for seen_by in range(len(SITES)):
                    self.assertNotIn("dead", cluster.states(seen_by))
            # The counter also shows a death that was refuted between two looks.
            self.assertEqual(deaths(), before)


if __name__ == "__main__":
    wide_area.enter()
    unittest.main(verbosity=2)
