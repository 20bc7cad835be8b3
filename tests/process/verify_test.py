"""`coterie-bench verify` passes with sound nodes under faults, and finds planted bugs."""

import json
import os
import pathlib
import signal
import subprocess
import tempfile
import unittest

import side_by_side
from cluster import BUILD, PATIENCE, SLOWNESS, Cluster, run, wait_until
from ports import free_ports
from releases import LAST_OF_0_2, node_of
from safe_cluster import SafeCluster

VERIFY = [os.path.join(BUILD, "coterie-bench"), "verify"]
PLANTED_NODE = os.path.join(BUILD, "tests/process/planted-node")
DEADLINE = f"--deadline={2 * SLOWNESS}s"
RUNNING = "the clients are running"


def processes_in(folder):
    """Returns the ids of the processes whose working directory is below the folder."""
    found = []
    for link in pathlib.Path("/proc").glob("[0-9]*/cwd"):
        try:
            if os.readlink(link).startswith(folder):
                found.append(int(link.parent.name))
        except OSError:
            continue
    return found


def has_planted_bugs():
    options = json.loads(pathlib.Path(BUILD, "meson-info/intro-buildoptions.json").read_text())
    return any(option["name"] == "planted_bugs" and option["value"] for option in options)


class Verifying(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix="coterie-test-"))
        self.local = ["--local", "--directory", self.folder]

    def verify(self, *words, code, **options):
        """Runs the command, and returns its report."""
        ended, out, errors = run([*VERIFY, "--json", *words], **options)
        report = json.loads(out or "{}")
        self.assertEqual(ended, code, f"{errors}\n{report | {'intervals': None}}")
        return report

    def start(self, *words, **options):
        """Returns the process of the command when its clients run."""
        process = self.enterContext(subprocess.Popen(
            [*VERIFY, "--json", DEADLINE, f"--duration={2 * PATIENCE}s", *words], text=True,
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, **options))
        self.addCleanup(process.kill)
        lines = []
        for line in process.stderr:
            if RUNNING in line:
                return process
            lines.append(line)
        raise AssertionError("".join(lines))

    def assert_nothing_is_left(self):
        self.assertEqual(processes_in(self.folder), [])
        self.assertEqual(list(pathlib.Path(self.folder).glob("coterie-verify-*")), [])


class SoundNodes(Verifying):
    def test_all_faults_break_no_promise(self):
        history, page = self.folder + "/history", self.folder + "/page.html"
        report = self.verify(*self.local, "--faults=all", "--duration=30s", DEADLINE,
                             "--history", history, "--html", page, code=0)
        self.assert_nothing_is_left()
        self.assertEqual({fault["kind"] for fault in report["faults"]},
                         {"kill", "freeze", "cut", "join", "remove"})
        self.assertEqual([part["verdict"] for part in report["workloads"]], ["passed"] * 12)
        self.assertEqual([part["verdict"] for part in report["deletes"]], ["passed"] * 3)
        self.assertEqual(sum(fault["aimed"] for fault in report["faults"][:4]), 4)
        self.assertEqual(report["not_checked"]["ports"] + report["not_checked"]["workloads"], [])
        # These two need a request at the right moment, which a busy machine can miss.
        self.assertLessEqual(set(report["not_checked"]["properties"]),
                             {"unanswered_put", "delete_quorum"})
        for part in report["workloads"] + report["deletes"]:
            self.assertLessEqual({"native", "http"}, part["ports"].keys())
        self.assertIn("<svg", pathlib.Path(page).read_text())
        self.assertEqual(self.verify("--judge", history, code=0), report)

        head, *lines = pathlib.Path(history).read_text().splitlines()
        operations = [json.loads(line) for line in lines]
        self.assertLess(sum(each["action"] != "result" and "final" not in each
                            for each in operations), 0.4 * report["duration_ms"] + 200)
        # All counters are 0 at the end.
        counters = [part["workload"] for part in report["workloads"]].index("counters")
        for each in operations:
            if each["part"] == counters and "final" in each:
                each["values"] = [0]
        pathlib.Path(history).write_text("\r\n".join([head, *map(json.dumps, operations), "\n"]))
        examples = self.verify("--judge", history, code=1)["examples"]
        self.assertEqual({example["rule"] for example in examples}, {"lost"})
        pathlib.Path(history).write_text("\n".join([head, *lines[:-1]]))
        code, _, errors = run([*VERIFY, "--judge", history])
        self.assertEqual(code, 2)
        self.assertIn("cut off", errors)

    def test_nodes_without_an_http_port(self):
        try:
            old = node_of(LAST_OF_0_2)
        except SystemExit:
            self.skipTest("the history of git lacks release 0.2")
        report = self.verify(*self.local, "--nodes=3", "--node", old, "--faults=none", DEADLINE,
                             f"--duration={3 * SLOWNESS}s", "--workloads=linearizable", code=0)
        self.assertEqual(list(report["checked"]["ports"]), ["native"])
        self.assert_nothing_is_left()

    def test_a_node_that_exits_is_a_violation(self):
        process = self.start(*self.local, "--nodes=3", "--workloads=siblings")
        os.kill(processes_in(self.folder)[0], signal.SIGKILL)
        report = json.loads(process.communicate(timeout=PATIENCE)[0])
        self.assertEqual(process.returncode, 1)
        self.assertIn("exited by itself, with signal 9", report["examples"][0]["text"])
        self.assert_nothing_is_left()

    def test_a_killed_command_leaves_no_node(self):
        process = self.start(*self.local, "--nodes=3", "--workloads=siblings")
        self.assertEqual(len(processes_in(self.folder)), 3)
        process.kill()
        wait_until(lambda: not os.listdir(self.folder), "the folder is removed")
        self.assert_nothing_is_left()

    def test_a_safe_cluster_loses_a_node_and_keeps_only_its_own_buckets(self):
        cluster = self.enterContext(SafeCluster(partitions=16))
        password = os.urandom(16).hex()
        for peer in cluster.peers:
            cluster.set_modes(peer, "require", "required")
            cluster.set_storage_keys(peer, os.urandom(32).hex())
            with open(peer.config, "a", encoding="utf-8") as file:
                file.write(f'[first_start]\nadmin_password = "{password}"\n')
        cluster.use_tls_in_clients()
        cluster.environment |= {"COTERIE_USER": "root", "COTERIE_PASSWORD": password}
        cluster.start()
        cluster.wait_well()

        def buckets():
            return {bucket["name"]: bucket.get("keys", 0)
                    for bucket in cluster.admin("bucket", "list", at=1)["buckets"]}

        def has_keys(least):
            return all(keys >= least for name, keys in buckets().items() if "verify-" in name)

        before = buckets()
        ports = [*cluster.seeds(), *(f"--admin={peer.address('admin')}" for peer in cluster.peers)]
        stranger = cluster.environment | {"COTERIE_PASSWORD": "wrong"}
        code, _, errors = run([*VERIFY, *ports], env=stranger)
        self.assertEqual(code, 3, errors)
        self.assertIn("password", errors)
        process = self.start(*ports, env=cluster.environment)
        self.assertEqual(len(buckets()), len(before) + 5)
        wait_until(lambda: has_keys(2), "writes in each bucket")
        cluster.peers[0].kill()
        wait_until(lambda: has_keys(8), "more writes without the first node")
        process.send_signal(signal.SIGINT)
        out, errors = process.communicate(timeout=2 * PATIENCE)
        self.assertEqual(process.returncode, 6, out + errors)
        self.assertEqual(json.loads(out)["doubts"], [])
        self.assertEqual(buckets().keys(), before.keys())

    def test_queries_see_transactions_under_faults(self):
        code, out, errors = run([*VERIFY, "--json", *self.local, DEADLINE, "--duration=6s",
                                 "--workloads=orders", "--faults=kill,cut"])
        self.assertEqual(code, 0, out + errors)
        self.assertEqual([part["verdict"] for part in json.loads(out)["workloads"]], ["passed"])

    def test_too_few_requests_do_not_pass(self):
        cluster = self.enterContext(Cluster(peers=1, partitions=16))
        cluster.start()
        report = self.verify(*cluster.seeds(), "--admin", cluster.peers[0].address("admin"),
                             "--workloads=bank,staleness", "--rate=10", "--duration=1s", code=3)
        self.assertEqual([doubt.partition(":")[0] for doubt in report["doubts"]],
                         ["bank", "staleness 1/1"])
        self.assertEqual(report["checked"]["ports"].keys(), {"native"})
        self.assertIn("range_delete", report["not_checked"]["properties"])

    def test_the_http_ports_of_a_safe_cluster(self):
        cluster = self.enterContext(SafeCluster(peers=4, partitions=16))
        password = os.urandom(16).hex()
        for peer, port in zip(cluster.peers, free_ports(4)):
            peer.ports["http"] = port
            cluster.set_modes(peer, "require", "required")
            with open(peer.config, "a", encoding="utf-8") as file:
                file.write(f'[first_start]\nadmin_password = "{password}"\n'
                           f'[http]\nlisten = "{peer.address("http")}"\n')
        cluster.use_tls_in_clients()
        cluster.environment |= {"COTERIE_USER": "root", "COTERIE_PASSWORD": password}
        cluster.start()
        cluster.wait_well()
        admin = cluster.peers[0].address("admin")
        words = [*cluster.seeds(), "--admin", admin, DEADLINE, "--workloads=deletes"]
        for more, expected, hint in (([], 2, "needs --http"),
                                     (["--http", admin], 5, "not the HTTP port")):
            code, _, errors = run([*VERIFY, *words, *more], env=cluster.environment)
            self.assertEqual(code, expected, errors)
            self.assertIn(hint, errors)
        http = ",".join(peer.address("http") for peer in cluster.peers)
        report = self.verify(*words, "--http", http, f"--duration={5 * SLOWNESS}s", "--rate=100",
                             code=0, env=cluster.environment)
        self.assertEqual(report["not_checked"]["ports"], [])
        self.assertEqual(report["checked"]["workloads"].keys(), {"deletes"})

    def test_mistakes_start_nothing(self):
        for words, hint in {
            "--faults=all": "--local",
            "--seed=127.0.0.1:1": "--admin",
            "--local --seed=7": "--random-seed",
            "--local --faults=kill,flood": "freeze",
            "--local --workloads=,": "siblings",
            "--local --http=127.0.0.1:1": "none",
            "--local --quorums=2": "R/W",
            "--local --sites=east=1,west=3": "at least 3",
            "--local --node=/nowhere": "no program",
            "--local --html=/nowhere/page.html": "cannot be written",
            "--local --judge=file": "omit --local",
            "--judge=/dev/null": "empty",
            f"--local --history={self.folder}/same --html={self.folder}/./same": "overwrite",
        }.items():
            code, _, errors = run([*VERIFY, *words.split()])
            self.assertEqual(code, 2, words)
            self.assertIn(hint, errors)
        run([*VERIFY, "--judge=/dev/null", "--html", self.folder + "/page.html"])
        self.assertEqual(os.listdir(self.folder), [])


@unittest.skipUnless(has_planted_bugs(), "SKIP: this build has no planted bugs")
class PlantedBugs(Verifying):
    def find(self, bug, workloads, *words, nodes=3):
        """Each workload must find the bug. That needs some luck, so a later run takes longer."""
        missing = set(workloads)
        for seconds in (5, 10, 30, 60):
            code, out, errors = run(
                [*VERIFY, "--json", *self.local, f"--nodes={nodes}", "--node", PLANTED_NODE,
                 DEADLINE, f"--duration={seconds}s", "--workloads", ",".join(missing), *words],
                env=os.environ | {"COTERIE_PLANT": bug})
            self.assertTrue(out, errors)
            report = json.loads(out)
            parts = report["workloads"] + report["deletes"]
            found = {part["workload"] for part in parts if part["violations"]}
            self.assertTrue(code == 1 or not found)
            missing -= found
            if not missing:
                return
        self.fail(f"{missing} has not found the bug '{bug}'")

    def test_a_read_asks_one_owner(self):
        self.find("read of one owner", ["siblings", "counters", "sets", "staleness"],
                  "--faults=cut", "--quorums=2/2")

    def test_a_swap_ignores_its_condition(self):
        self.find("any value matches", ["linearizable"])

    def test_a_transaction_reads_without_a_second_check(self):
        self.find("one look", ["bank"])

    def test_a_query_asks_one_owner(self):
        self.find("index one owner", ["indexes"], "--faults=cut")

    def test_a_query_ignores_locked_registers(self):
        self.find("query ignores marks", ["orders"])

    def test_a_repeated_put_takes_effect_twice(self):
        self.find("first attempt without trace", ["deletes"], "--faults=freeze", nodes=4)

    def test_a_delete_writes_nothing_after_an_empty_read(self):
        self.find("empty read ends delete", ["deletes"], "--faults=cut")

    def test_a_range_delete_skips_the_tombstone_of_one_owner(self):
        self.find("dead records agree", ["deletes"], "--faults=cut")

    def test_a_session_gets_the_cheap_read(self):
        self.find("session ignores floor", ["sessions"], "--faults=cut")


if __name__ == "__main__":
    side_by_side.main()
