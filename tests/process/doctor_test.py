"""cluster-admin doctor and bundle, with real nodes."""

import base64
import json
import os
import pathlib
import subprocess
import sys
import unittest

from cluster import ADMIN, COTERIE, Cluster, run, wait_until
from load import Load
from ports import free_ports

# These findings depend on the machine that runs the test.
OF_THE_MACHINE = {"disk_limit"}


def admin(peer, *words, **options):
    return run([ADMIN, *words, "--node", peer.address("admin")], **options)


def findings(peer, **options):
    """Returns the findings of doctor by their codes."""
    code, out, errors = admin(peer, "doctor", "--json", "--duration", "1s", **options)
    found = json.loads(out).get("findings")
    assert code == (1 if found else 0), out + errors
    return {each["code"]: each for each in found if each["code"] not in OF_THE_MACHINE}


def add_settings(peer, text):
    """Adds lines after the cluster's name, or whole sections at the end."""
    file = pathlib.Path(peer.config)
    old, name = file.read_text(), 'name = "test"\n'
    file.write_text(old + text if text.startswith("[") else old.replace(name, name + text))


class Doctor(unittest.TestCase):
    def succeed(self, command, **options):
        code, out, errors = run(command, **options)
        self.assertEqual(code, 0, out + errors)
        return out

    def delay_requests_to(self, peer):
        port, = free_ports(1)
        script = os.path.join(os.path.dirname(__file__), "slow_link.py")
        link = self.enterContext(subprocess.Popen(
            [sys.executable, script, str(port), peer.address("peer"), "150"],
            stdout=subprocess.PIPE))
        self.addCleanup(link.kill)
        link.stdout.readline()
        add_settings(peer, f'[advertise]\npeer = "127.0.0.1:{port}"\n')

    def test_an_idle_cluster_has_no_findings_and_load_reveals_a_slow_node(self):
        with Cluster() as cluster:
            first, _, slow = cluster.peers
            self.delay_requests_to(slow)
            cluster.start()
            wait_until(lambda: admin(first, "status")[0] == 0, "all is well")
            self.assertEqual(findings(first), {})
            load = Load(cluster, bucket="relaxed", in_flight=256, a_second=4000)
            slow_id = slow.get("/healthz")["node"]
            try:
                wait_until(lambda: findings(first).get("slow_node", {}).get("node") == slow_id,
                           "doctor names the slow node")
            finally:
                load.stop()

    def start_with_secrets(self, cluster):
        """Starts one node with TLS and accounts. Returns the tools' environment and the secrets."""
        peer, = cluster.peers
        gossip_key, password = os.urandom(16).hex(), os.urandom(8).hex()
        for words in (["init", "--cluster", "test"], ["issue", "one", "--days", "20"]):
            made = self.succeed([ADMIN, "certificates", *words, "--json",
                                 "--directory", cluster.path("tls")])
        files = json.loads(made)
        add_settings(peer, f'gossip_key = "{gossip_key}"\n')
        add_settings(peer, '[accounts]\nmode = "required"\n[tls]\nmode = "accept"\n' + "".join(
            f'{name} = "{files[name]}"\n' for name in ("certificate", "key", "authority")))
        cluster.start()
        password_file = pathlib.Path(cluster.path("password"))
        password_file.touch(0o600)
        password_file.write_text(password)
        env = dict(os.environ, COTERIE_TLS_AUTHORITY=files["authority"])
        self.succeed([ADMIN, "user", "create", "root", "admin", "--node", peer.address("admin"),
                      "--data-directory", peer.data, "--new-password-file", password_file], env=env)
        secrets = [gossip_key, password, f"root:{password}", "$argon2",
                   pathlib.Path(peer.data, "local-password").read_text().strip(),
                   *pathlib.Path(files["key"]).read_text().splitlines()]
        return dict(env, COTERIE_USER="root", COTERIE_PASSWORD=password), secrets

    def test_doctor_names_a_key_but_a_bundle_has_no_secret_key_or_value(self):
        with Cluster(peers=1) as cluster:
            peer, = cluster.peers
            env, secrets = self.start_with_secrets(cluster)
            key, sort_key, value = "private-key\x1b[2J", "private-sort-key", "private-value"
            for _ in range(10):
                self.succeed([COTERIE, "put", key, value, "--sort-key", sort_key, "--blind",
                              *cluster.seeds()], env=env)
            found = findings(peer, env=env)
            self.assertEqual(set(found), {"siblings_grow", "certificate_expires"})
            self.assertIn(r'key "private-key\u001b[2J"', found["siblings_grow"]["keys"][0])

            file = pathlib.Path(cluster.path("bundle.json"))
            self.assertEqual(admin(peer, "bundle", file, "--duration", "1s", env=env)[0], 0)
            self.assertEqual(admin(peer, "bundle", file, env=env)[0], 2, "the file exists")
            self.assertEqual(file.stat().st_mode & 0o777, 0o600)
            text = file.read_text()
            for secret in (*secrets, "private-", key, sort_key, value):
                for form in (secret, base64.b64encode(secret.encode()).decode(),
                             secret.encode().hex()):
                    self.assertFalse(form in text, secret)
            bundle = json.loads(text)
            self.assertEqual(bundle["missing"], [])
            self.assertIn("siblings_grow", [each["code"] for each in bundle["doctor"]["findings"]])
            node, = bundle["nodes"].values()
            self.assertIn("cluster.gossip_key", str(node["config"]))
            self.assertIn('coterie_verdict{level="ok"} 1', node["metrics"])


if __name__ == "__main__":
    unittest.main()
