"""The files of packaging/monitoring, with a real Prometheus."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import time
import unittest
import urllib.error
import urllib.parse
import urllib.request

import namespaces
from cluster import ADMIN, COTERIE, PATIENCE, run, wait_until
from namespaces import NamespacedCluster
from ports import free_ports

FILES = pathlib.Path(__file__).resolve().parents[2] / "packaging/monitoring"
ALERTS = (FILES / "alerts.yml").read_text()
METRICS_PAGE = FILES.parents[1] / "docs/reference/metrics.md"
LATENCY = "coterie_client_request_duration_seconds"

# For each alert: a series, its values while all is well, and values that must raise the alert.
# "5+2" is a series that starts at 5 and grows by 2 a minute.
CAUSES = {
    "NodeDown": ("up{}", "1+0", "0+0"),
    "ClusterDown": ("up{}", "1+0", "0+0"),
    "CopiesMissing": ('coterie_partitions{state="short"}', "0+0", "1+0"),
    "VotesMissing": ("coterie_partitions_without_votes{}", "0+0", "1+0"),
    "QuorumLost": ('coterie_partitions{state="without_quorum"}', "0+0", "1+0"),
    "SiteAway": ('coterie_site_nodes_alive{site="s"}', "1+0", "0+0"),
    "WritesAtRisk": ('coterie_site_at_risk_seconds{site="s"}', "60+0", "61+0"),
    "WritesAtRiskUnknown": ('coterie_site_at_risk_complete{site="s"}', "1+0", "0+0"),
    "SiteMayNotFail": ('coterie_site_may_fail{site="s"}', "0+0", "1 0+0"),
    "NotHealthy": ('coterie_verdict{level="ok"}', "1+0", "0+0"),
    "ShardStuck": ("coterie_shards_answering{}", "100+0", "99+0"),
    "DiskFilling": ("coterie_disk_free_bytes{}", "11+0", "60-1"),
    "DiskLow": ("coterie_disk_free_bytes{}", "11+0", "9+0"),
    "WritesRefused": ('coterie_store_state{state="stopped"}', "0+0", "1+0"),
    "DataDamaged": ("coterie_scrub_unreadable_total{}", "1+0", "0+1"),
    "RequestsFail": ("coterie_requests_failed_total{}", "0+4", "0+6"),
    "OutcomesUnknown": ("coterie_requests_unknown_total{}", "9+0", "0+1"),
    "Overloaded": ("coterie_requests_refused_total{}", "0+50", "0+70"),
    "BucketHeldBack": ('coterie_bucket_held_back{bucket="b",reason="rate"}', "0+0", "1+0"),
    "RequestsSlow": (LATENCY + '_bucket{le="0.5"}', "0+100", "0+98"),
    "SiblingsGrow": ("coterie_writes_many_siblings_total{}", "9+0", "0+1"),
    "GarbageStays": ("coterie_s3_collector_failing{}", "0+0", "1+0"),
    "FeedReaderBehind": ('coterie_feed_reader_lag_seconds{bucket="b",reader="r"}', "49+0", "51+0"),
    "FeedNotesDropped": ("coterie_feed_notes_dropped_early_total{}", "9+0", "0+1"),
    "AutopilotHeld": ('coterie_autopilot_holds{code="c",needs_operator="true"}', "0+0", "1+0"),
    "ClockWrong": ("coterie_clock_ahead_seconds{}", "0.4+0", "-0.6+0"),
    "MemoryLow": ("coterie_anonymous_memory_bytes{}", "89+0", "91+0"),
    "DescriptorsLow": ("process_open_fds{}", "69+0", "71+0"),
    "NodeRestarts": ("process_start_time_seconds{}", "1+0", "1+60"),
    "CertificateExpires": ("coterie_tls_certificate_expiry_timestamp_seconds{}", "1300000+0",
                           "1200000+0"),
}
HEALTHY = {
    **{series: good for series, good, _ in CAUSES.values()},
    **{LATENCY + end: "0+100" for end in ("_count{}", '_bucket{le="1"}', '_bucket{le="+Inf"}')},
    'coterie_feed_keep_seconds{bucket="b"}': "100+0",
    **{name + "{}": "100+0" for name in ("coterie_shards", "coterie_epoch_number",
                                         "coterie_disk_size_bytes", "coterie_memory_limit_bytes",
                                         "process_max_fds")}}


def rule_test(values, alert, count):
    """Returns a test for promtool: after half an hour, `count` alerts with this name fire."""
    query = f'count(ALERTS{{alertname=~"Coterie{alert}",alertstate="firing"}}) or vector(0)'
    return {"interval": "1m",
            "input_series": [{"series": series.replace("{", '{job="coterie",instance="a",'),
                              "values": each + "x30"} for series, each in values.items()],
            "promql_expr_test": [{"expr": query, "eval_time": "30m",
                                  "exp_samples": [{"labels": "{}", "value": count}]}]}


def dashboard_queries():
    dashboard = json.loads((FILES / "dashboard.json").read_text())
    queries = [each["expr"] for panel in dashboard["panels"] for each in panel.get("targets", [])]
    queries += [re.sub(r"label_values\((.*), (\w+)\)", r"count by (\2) (\1)", variable["query"])
                for variable in dashboard["templating"]["list"] if variable["type"] == "query"]
    values = {"job": "coterie", "instance": ".*", "bucket": ".*", "__rate_interval": "1m"}
    return [re.sub(r"\$(\w+)", lambda found: values[found[1]], query) for query in queries]


class Prometheus:
    """Runs with the shipped files. Only the targets differ, and the times are shorter."""

    def __init__(self, cluster):
        targets = json.dumps([peer.address("admin") for peer in cluster.peers])
        config, count = re.subn(r"targets: .*", "targets: " + targets,
                                (FILES / "prometheus.yml").read_text())
        assert count == 1
        directory = pathlib.Path(cluster.directory)
        (directory / "prometheus.yml").write_text(config.replace("15s", "500ms"))
        (directory / "alerts.yml").write_text(re.sub(r"for: \w+", "for: 500ms", ALERTS))
        self.address = f"127.0.0.1:{free_ports(1)[0]}"
        self.process = subprocess.Popen(
            ["prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=series",
             "--web.listen-address=" + self.address, "--log.level=error"], cwd=directory)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def get(self, path):
        url = f"http://{self.address}/api/v1/{path}"
        with urllib.request.urlopen(url, timeout=PATIENCE) as answer:
            return json.load(answer)["data"]

    def query(self, text):
        return self.get("query?query=" + urllib.parse.quote(text))["result"]

    def sees(self, nodes):
        try:
            return len(self.query("up == 1")) == nodes
        except urllib.error.URLError:
            return False

    def firing(self):
        """Returns the name and the node of each alert that fires."""
        return {(alert["labels"]["alertname"].removeprefix("Coterie"),
                 alert["labels"].get("instance"))
                for alert in self.get("alerts")["alerts"] if alert["state"] == "firing"}


@unittest.skipUnless(shutil.which("prometheus"), "prometheus is not installed")
class Monitoring(unittest.TestCase):
    def promtool(self, *words, text=""):
        done = subprocess.run(["promtool", *words], input=text, text=True, capture_output=True,
                              timeout=2 * PATIENCE, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_each_alert_fires_for_its_cause_and_none_without(self):
        self.promtool("check", "config", FILES / "prometheus.yml")
        self.assertCountEqual(re.findall(r"alert: Coterie(\w+)", ALERTS), CAUSES)
        tests = [rule_test({**HEALTHY, series: bad}, alert, 1)
                 for alert, (series, _, bad) in CAUSES.items()]
        gap = 'coterie_feed_reader_state{bucket="b",reader="r",state="gap_ahead"}'
        tests.append(rule_test({**HEALTHY, gap: "1+0"}, "FeedReaderBehind", 1))
        cut = {CAUSES["QuorumLost"][0]: "1+0", 'coterie_verdict{level="degraded"}': "1+0"}
        tests.append(rule_test({**HEALTHY, **cut}, "QuorumLost", 0))
        spare = {CAUSES["NotHealthy"][0]: "0+0", "coterie_autopilot_spare{}": "1+0"}
        tests.append(rule_test({**HEALTHY, **spare}, ".*", 0))
        with tempfile.NamedTemporaryFile("w") as file:
            json.dump({"rule_files": [str(FILES / "alerts.yml")], "evaluation_interval": "5m",
                       "tests": [rule_test(HEALTHY, ".*", 0), *tests]}, file)
            file.flush()
            self.promtool("test", "rules", file.name)

    def check_queries(self, cluster, prometheus):
        def has_numbers(query):
            if any(row["value"][1] != "NaN" for row in prometheus.query(query)):
                return True
            run([COTERIE, "put", *cluster.seeds(), "key", "value"])
            return False

        node = cluster.peers[0].address("admin")
        for command in ([ADMIN, "bucket", "create", "events", "--feed=1h", "--node", node],
                        [COTERIE, "changes", *cluster.seeds(), "--bucket=events", "--reader=r"]):
            self.assertEqual(run(command)[0], 0, command)
        for query in dashboard_queries():
            wait_until(lambda: has_numbers(query), query)
        with urllib.request.urlopen(f"http://{cluster.peers[0].address('admin')}/metrics") as page:
            metrics = page.read().decode()
        self.promtool("check", "metrics", text=metrics)
        for rule in prometheus.get("rules")["groups"][0]["rules"]:
            self.assertEqual(rule["health"], "ok", rule)
            for selector in re.findall(r"(?:coterie|process)_\w+(?:{.*?})?", rule["query"]):
                if selector.startswith("coterie_site_"):  # these nodes have no sites
                    self.assertIn(f"`{selector}`", METRICS_PAGE.read_text())
                elif selector.startswith("coterie_tls_"):  # these nodes have no certificates
                    self.assertIn(f"# TYPE {selector} ", metrics)
                elif selector.startswith("coterie_autopilot_holds"):  # their autopilot is off
                    self.assertIn("# TYPE coterie_autopilot_holds ", metrics)
                elif "gap_ahead" not in selector:  # watching_test.py has a reader in this state
                    wait_until(lambda: prometheus.query(selector), selector)

    def test_a_filling_disk_and_killed_nodes_raise_alerts(self):
        with NamespacedCluster(disk_mib=200) as cluster, Prometheus(cluster) as prometheus:
            def expect(*alerts):
                wait_until(lambda: set(alerts) <= prometheus.firing(), f"the alerts {alerts}")

            cluster.start()
            full, killed, _ = cluster.peers
            filling, low, refuses = ((name, full.address("admin"))
                                     for name in ("DiskFilling", "DiskLow", "WritesRefused"))
            down = ("NodeDown", killed.address("admin"))
            short, lost = ("CopiesMissing", None), ("QuorumLost", None)
            incident = {filling, low, refuses, down, short, lost}
            wait_until(lambda: prometheus.sees(3), "Prometheus reads all nodes")
            self.check_queries(cluster, prometheus)
            wait_until(lambda: not incident & prometheus.firing(), "no alert before the incident")

            growing = pathlib.Path(full.data).with_name("growing")
            growing.write_bytes(bytes(shutil.disk_usage(full.data).free - (70 << 20)))
            killed.kill()
            expect(filling, down, short)
            self.assertFalse({low, refuses} & prometheus.firing())

            def write_is_refused():
                # Overwrites of one key need no new room, so a full disk may take them for ever.
                key = f"key{time.monotonic_ns()}"
                subprocess.run([COTERIE, "put", *cluster.seeds(), "--deadline=1s", key, "-"],
                               input=bytes(1000000), capture_output=True, timeout=PATIENCE,
                               check=False)
                return refuses in prometheus.firing()

            ballast = cluster.fill_disk(full)
            wait_until(write_is_refused, "the alert on refused writes")
            expect(low)
            full.kill()
            expect(lost)

            os.remove(ballast)
            growing.unlink()
            full.start()
            killed.start()
            wait_until(lambda: prometheus.sees(3) and not incident & prometheus.firing(),
                       "the alerts end")


if __name__ == "__main__":
    namespaces.enter()
    unittest.main(verbosity=2)
