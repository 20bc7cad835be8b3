"""How data moves: at the operator's rate, only once, and by a stream wherever that is possible."""

import json
import os
import shutil
import tempfile
import unittest

from cluster import ADMIN, BUILD, COTERIE, Cluster, run, wait_until

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BENCH = os.path.join(BUILD, "coterie-bench")
RECORDS = 20000
USAGE = 2


def id_of(peer):
    return next(node["id"] for node in peer.get("/v1/status")["nodes"] if node["self"])


class Transfers(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(shards=2, partitions=16))
        self.cluster.start()
        self.first = self.cluster.peers[0]

    def admin(self, *words, code=0):
        ended, out, errors = run([ADMIN, *words, "--node", self.first.address("admin")])
        self.assertEqual(ended, code, f"{words}: {out}{errors}")
        return out + errors if code else out

    def load(self):
        code, _, errors = run([BENCH, *self.cluster.seeds(), "--load-only", "--records",
                               str(RECORDS), "--value-size", "200"])
        self.assertEqual(code, 0, errors)
        for peer in self.cluster.peers:
            wait_until(lambda each=peer: each.metric("coterie_store_records") == RECORDS,
                       "each owner has all records")

    def new_peer(self):
        peer = self.cluster.add(["zone2"])[0]
        wait_until(lambda: peer.get("/v1/status"), "the new peer waits")
        return peer

    def exported(self, peer):
        code, out, errors = run([COTERIE, "export", "--seed", peer.address("client")])
        self.assertEqual(code, 0, errors)
        return sorted(out.splitlines())

    def test_a_rate_bounds_a_running_join_until_it_is_lifted(self):
        self.load()
        self.assertIn("1KiB per second", self.admin("rates", "--streams", "1KiB"))
        new = self.new_peer()
        self.admin("join", new.address("gossip"))
        plan = json.loads(self.admin("plan", "--json"))["plan"]
        self.assertAlmostEqual(plan["seconds_least"], plan["bytes"] / 1024, delta=1)
        self.assertGreater(plan["seconds_most"], plan["seconds_least"])
        self.admin("commit", plan["hash"])
        wait_until(lambda: (new.get("/v1/transfers") or {}).get("bound_by") == "rate",
                   "the new peer names the rate")
        try:
            wait_until(lambda: "the rate limit" in self.admin("transfers"), "transfers names it")
        except AssertionError as error:
            self.fail(f"{error}\n{self.admin('transfers')}")

        self.admin("rates", "--streams", "default")
        wait_until(lambda: self.first.get("/v1/changes")["changes"] == [], "the join has ended")
        wait_until(lambda: new.get("/v1/transfers")["bound_by"] is None, "no stream runs")

    def test_rates_outlast_a_restart_and_wrong_ones_change_nothing(self):
        self.admin("rates", "--streams", "2MiB")
        self.admin("rates", "--repairs", "3MiB")
        for wrong in ("64", "0MB", "fast", "-1MB"):
            self.assertIn("with a unit", self.admin("rates", "--streams=" + wrong, code=USAGE))
        self.assertIn("1 KiB and 1 TiB", self.admin("rates", "--repairs", "10B", code=USAGE))
        for peer in self.cluster.peers:
            self.assertEqual(peer.terminate(), 0)
        self.cluster.start()
        self.assertEqual(json.loads(self.admin("rates", "--json"))["rates"],
                         {"streams": 2 << 20, "repairs": 3 << 20})

    def test_a_replace_of_a_dead_node_streams_each_record_once(self):
        self.load()
        before = self.exported(self.first)
        dead = self.cluster.peers[2]
        lost = id_of(dead)
        dead.kill()
        wait_until(lambda: any(node["id"] == lost and node["state"] == "dead"
                               for node in self.first.get("/v1/status")["nodes"]), "it is dead")
        new = self.new_peer()
        self.admin("replace", "--dead", lost, new.address("gossip"), "--yes")
        wait_until(lambda: self.first.get("/v1/changes")["changes"] == [], "the change has ended")
        self.assertLess(new.metric("coterie_stream_records_total"), 1.1 * RECORDS)

        new.kill()  # the streamed records have passed no log
        new.start()
        wait_until(lambda: new.get("/healthz"), "it serves again")
        self.assertEqual(new.metric("coterie_store_records"), RECORDS)
        self.first.kill()
        self.assertEqual(self.exported(new), before)

    def test_a_node_that_has_lost_its_data_is_refilled_by_streams(self):
        self.load()
        wiped = self.cluster.peers[2]
        lost = id_of(wiped)
        self.assertEqual(wiped.terminate(), 0)
        shutil.rmtree(wiped.data)
        wiped.start(arguments=["--recover-as", lost])
        self.cluster.wait_ready()
        wait_until(lambda: wiped.metric("coterie_store_records") == RECORDS
                   and wiped.metric("coterie_copies_unsure") == 0, "it is filled again")
        self.assertGreater(wiped.metric("coterie_stream_records_total"), RECORDS / 2)


class Benchmark(unittest.TestCase):
    def test_moving_measures_each_step_and_draws_the_time_line(self):
        with tempfile.TemporaryDirectory() as directory:
            code, out, errors = run(
                ["python3", "-B", os.path.join(ROOT, "bench/moving"), "--node",
                 os.path.join(BUILD, "coterie-node"), "--bench", BENCH, "--admin", ADMIN, "--tool",
                 COTERIE, "--directory", directory, "--records", "2000", "--rate", "100",
                 "--rest", "2", "--passes", "warm", "--steps", "rest", "join", "restore",
                 "--json", directory + "/steps.json", "--svg", directory + "/steps.svg"])
            self.assertEqual(code, 0, out + errors)
            with open(directory + "/steps.json", encoding="utf-8") as file:
                steps = {row["step"]: row for row in json.load(file)["steps"]}
            self.assertGreater(steps["join"]["bytes"], 0)
            self.assertGreater(steps["restore"]["p99_ms"], 0)
            self.assertGreaterEqual(steps["join"]["p99_9_ms"], steps["join"]["p99_ms"])
            with open(directory + "/steps.svg", encoding="utf-8") as file:
                self.assertIn(">join<", file.read())


if __name__ == "__main__":
    unittest.main(verbosity=2)
