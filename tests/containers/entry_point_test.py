"""Tests what the image and the chart need of the node, without a container."""

import os
import re
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../process"))
from cluster import NODE, Cluster, run, wait_until  # noqa: E402
from debian_machine import SOURCE, output  # noqa: E402
from tls_test import TlsCluster  # noqa: E402


def check(*arguments, **variables):
    return run([NODE, "--check-config", "--config", SOURCE / "packaging/image/node.toml",
                *arguments], env=os.environ | variables)


class EntryPoint(unittest.TestCase):
    def test_each_line_of_the_refusal_is_a_way_to_start(self):
        code, _, errors = check()
        self.assertEqual(code, 2)
        ways = errors.splitlines()[1:]
        self.assertEqual(len(ways), 5, errors)
        for way in ways:
            variables = {name: value or "0123456789abcdef"
                         for name, value in re.findall(r"(COTERIE__\w+)=?(\w*)", way)}
            self.assertEqual(check(**variables)[::2], (0, ""), way)

    def test_a_stated_mode_is_named_as_the_cause(self):
        errors = check(COTERIE__ACCOUNTS__MODE="optional",
                       COTERIE__FIRST_START__REDIS_PASSWORD="0123456789abcdef")[2]
        self.assertIn('accounts.mode = "required"', errors)
        self.assertNotIn("REDIS_PASSWORD", errors)

    def test_the_file_for_clusters_replaces_the_first_and_needs_more_than_passwords(self):
        cluster = ["--config", SOURCE / "packaging/image/cluster.toml"]
        self.assertIn("7401 is not a loopback", check(*cluster)[2])
        self.assertEqual(check(*cluster, COTERIE__LISTEN__INSECURE="true",
                               COTERIE__NODE__ZONE="")[::2], (0, ""))

    def test_the_health_check_follows_readiness(self):
        for kind in (Cluster, TlsCluster):
            with self.subTest(kind.__name__), kind(2) as cluster:
                first, second = cluster.peers
                command = [NODE, "--check-ready", cluster.path("url")]
                self.assertEqual(run(command)[0], 1)
                first.start(arguments=["--url-file", cluster.path("url")])
                wait_until(lambda: '"error"' in run(command)[2], "the node says why it waits")
                self.assertEqual(run(command)[0], 1)
                second.start()
                wait_until(lambda: run(command)[0] == 0, "the node is ready")
                first.kill()
                self.assertEqual(run(command)[0], 1)

    def test_the_chart_has_the_version_of_the_programs(self):
        self.assertIn(f"appVersion: {output(NODE, '--version').split()[1]}\n",
                      (SOURCE / "packaging/helm/Chart.yaml").read_text())


if __name__ == "__main__":
    unittest.main()
