"""TLS with real nodes, the three tools, and other people's clients."""

import json
import os
import pathlib
import select
import shutil
import signal
import socket
import ssl
import unittest
import urllib.request

import redis

from cluster import ADMIN, BUILD, COTERIE, NODE, PATIENCE, Cluster, run, wait_until
from ports import free_ports

BENCH = os.path.join(BUILD, "coterie-bench")
GOSSIP_KEY = "31415926535897932384626433832795"


class TlsCluster(Cluster):
    """Peers with certificates and Redis ports. `tls` has further lines for the section [tls]."""

    def __init__(self, peers, tls=""):
        super().__init__(peers, shards=2, partitions=16,
                         extra='[[bucket]]\nname = "redis"\nkind = "linearizable"\n')
        self.authority = self.path("own/authority.crt")
        self.trust = ["--tls-authority", self.authority]
        for authority in ("own", "other"):
            self.certificates(authority, "init", "--cluster", "test")
        for peer, port in zip(self.peers, free_ports(peers)):
            peer.ports["redis"] = port
            peer.files = self.certificates("own", "issue", peer.name)
            edit(peer, "[cluster]\n", f'[redis]\nlisten = "{peer.address("redis")}"\n'
                 f'[tls]\ncertificate = "{peer.files["certificate"]}"\n'
                 f'key = "{peer.files["key"]}"\nauthority = "{self.authority}"\n{tls}\n'
                 f'[cluster]\ngossip_key = "{GOSSIP_KEY}"\n')
            peer.is_ready = lambda peer=peer: self.https(peer, "/healthz") != ""

    def certificates(self, authority, *words):
        code, out, err = run([ADMIN, "certificates", *words, "--json",
                              "--directory", self.path(authority)])
        assert code == 0, err
        return json.loads(out)

    def context(self):
        return ssl.create_default_context(cafile=self.authority)

    def https(self, peer, path):
        """Returns an empty text if the peer does not answer."""
        try:
            with urllib.request.urlopen(f"https://{peer.address('admin')}{path}", timeout=PATIENCE,
                                        context=self.context()) as answer:
                return answer.read().decode()
        except OSError:
            return ""

    def connect(self, door, newest=ssl.TLSVersion.TLSv1_3):
        context = self.context()
        context.maximum_version = newest
        plain = socket.create_connection(("127.0.0.1", self.peers[0].ports[door]), PATIENCE)
        return context.wrap_socket(plain, server_hostname="localhost", suppress_ragged_eofs=False)

    def admin(self, *words):
        return run([ADMIN, *words, "--node", self.peers[0].address("admin")])

    def redis_cli(self, *words):
        return run(["redis-cli", "-p", str(self.peers[0].ports["redis"]), *words])[1].strip()


def edit(peer, old, new):
    file = pathlib.Path(peer.config)
    assert old in file.read_text()
    file.write_text(file.read_text().replace(old, new))


class Required(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(TlsCluster(3))
        cls.peer = cls.cluster.peers[0]
        os.chmod(cls.peer.config, 0o644)
        cls.cluster.start()
        wait_until(lambda: cls.cluster.admin("status", *cls.cluster.trust)[0] == 0, "all is well")

    def tools(self):
        return [[COTERIE, "put", "--w=all", "a", "1", *self.cluster.seeds()],
                [ADMIN, "members", "--node", self.peer.address("admin")],
                [BENCH, "--load-only", "--records=200", "--connections=2", *self.cluster.seeds()]]

    def test_the_tools_work_with_options_and_with_variables(self):
        user = self.cluster.certificates("own", "issue-user", "app")
        variables = {f"COTERIE_TLS_{name.upper()}": user[name]
                     for name in ("authority", "certificate", "key")}
        for tool in self.tools():
            for code, _, err in (run(tool + self.cluster.trust),
                                 run(tool, env=os.environ | variables)):
                self.assertEqual(code, 0, err)

    def test_the_tools_say_why_they_are_refused(self):
        user = self.cluster.certificates("other", "issue-user", "app")
        foreign = ["--tls-certificate", user["certificate"], "--tls-key", user["key"]]
        shared = shutil.copy(self.peer.config, self.cluster.path("shared"))
        os.chmod(shared, 0o666)
        for tool in self.tools():
            for options, reason in (
                    ([], "takes only TLS connections"),
                    (["--tls-authority", user["authority"]], "signed by another authority"),
                    (foreign + self.cluster.trust, "does not trust the authority"),
                    (foreign, "also give the authority"),
                    (["--tls-authority", ""], "must not be empty"),
                    (["--user", "app"], "needs a password"),
                    (["--user", "app", "--password-file", shared], "chmod 600")):
                code, _, err = run(tool + options)
                self.assertNotEqual(code, 0)
                self.assertIn(reason, err)

    def test_redis_clients_and_curl_work_only_with_tls(self):
        cluster = self.cluster
        self.assertEqual(cluster.redis_cli("--tls", "--cacert", cluster.authority, "INCR", "n"),
                         "1")
        self.assertIn("takes only TLS", cluster.redis_cli("INCR", "n"))
        with redis.Redis("127.0.0.1", self.peer.ports["redis"], ssl=True,
                         ssl_ca_certs=cluster.authority, socket_timeout=PATIENCE) as client:
            value = os.urandom(300_000)
            calls = client.pipeline(transaction=False).set("large", value).get("n")
            for _ in range(30):
                calls.get("large").echo(value)
            self.assertTrue(calls.execute() == [True, b"1"] + [value] * 60)
        with cluster.connect("redis") as connection, connection.makefile("rb") as answers:
            connection.sendall(b"QUIT\r\n")
            self.assertEqual(answers.read(), b"+OK\r\n")
        curl = ["curl", "-sS", "--noproxy", "*", "--cacert", cluster.authority]
        place = f"://{self.peer.address('admin')}/metrics"
        self.assertRegex(run([*curl, "https" + place])[1],
                         r'expiry_timestamp_seconds{certificate="node"} \d{10}\n')
        self.assertIn("takes only TLS", run([*curl, "http" + place])[1])

    def test_every_port_refuses_an_older_version(self):
        for door in self.peer.ports:
            with self.assertRaisesRegex(ssl.SSLError, "PROTOCOL_VERSION"):
                self.cluster.connect(door, ssl.TLSVersion.TLSv1_2)

    def test_doors_for_nodes_demand_a_certificate(self):
        for door in ("peer", "gossip"):
            with self.cluster.connect(door) as connection:
                self.assertRaisesRegex(ssl.SSLError, "CERTIFICATE_REQUIRED", connection.recv, 1)

    def test_the_admin_door_does_not_read_headers_without_end(self):
        with self.cluster.connect("admin") as connection, self.assertRaises(OSError):
            connection.sendall(b"GET /healthz HTTP/1.1\r\n" + b"A: b\r\n" * 10_000_000)
        self.assertTrue(self.peer.is_ready())

    def test_slow_connections_of_one_host_leave_the_admin_door_open_to_others(self):
        def begin(host):
            connection = self.enterContext(socket.create_connection(
                ("127.0.0.1", self.peer.ports["admin"]), PATIENCE, (host, 0)))
            connection.sendall(b"GET /healthz HTTP/1.1\r\n")
            return connection

        def is_answered(connection):
            connection.sendall(b"\r\n")
            with connection.makefile("rb") as answer:
                return b"takes only TLS" in answer.read()

        slow = []
        for _ in range(8 + 32):
            slow.append(begin("127.0.0.2"))
            self.assertTrue(is_answered(begin("127.0.0.3")))
            for connection in slow:
                connection.sendall(b"A: b\r\n")
        slow.append(begin("127.0.0.2"))
        closed, _, _ = select.select(slow, [], [], PATIENCE)
        self.assertEqual(len(closed), 1)
        slow.remove(closed[0])
        self.assertTrue(all(map(is_answered, slow)))
        self.assertTrue(is_answered(begin("127.0.0.2")))

    def test_sighup_takes_good_files_only_and_keeps_connections(self):
        cluster, peer = self.cluster, self.peer

        def shown(door):
            with cluster.connect(door) as connection:
                return connection.getpeercert()["serialNumber"]

        kept = self.enterContext(cluster.connect("redis"))
        old = shown("client")
        os.chmod(peer.files["key"], 0o666)
        cluster.certificates("own", "issue", peer.name, "--renew", "--days", "5")
        peer.signal(signal.SIGHUP)
        wait_until(lambda: "keeps its old certificates" in peer.log_text(), "a refusal")
        self.assertEqual(shown("client"), old)
        self.assertIn("chmod o-w", cluster.admin("status", *cluster.trust)[1])
        self.assertIn("\ncoterie_tls_reload_failed 1", cluster.https(peer, "/metrics"))
        os.chmod(peer.files["key"], 0o600)
        peer.signal(signal.SIGHUP)
        wait_until(lambda: "UTC; replace the file" in peer.log_text(), "a warning of the expiry")
        self.assertNotIn(old, [shown(door) for door in peer.ports])
        self.assertIn("the next certificate expires in 4 d",
                      cluster.admin("status", *cluster.trust)[1])
        kept.sendall(b"PING\r\n")
        self.assertEqual(kept.recv(99), b"+PONG\r\n")

    def test_no_secret_is_shown(self):
        self.assertIn("chmod 600 " + self.peer.config, self.peer.log_text())
        key = pathlib.Path(self.peer.files["key"]).read_text().splitlines()[2]
        pages = [self.cluster.https(self.peer, path)
                 for path in ("/metrics", "/v1/config", "/v1/status", "/v1/activity")]
        for text in (self.peer.log_text(), *pages):
            self.assertTrue(text)
            self.assertNotIn(GOSSIP_KEY, text)
            self.assertNotIn(key, text)


class OtherSettings(unittest.TestCase):
    def test_files_behind_a_swapped_link_are_taken_without_a_signal(self):
        with TlsCluster(1) as cluster:
            peer = cluster.peers[0]
            link = pathlib.Path(cluster.path("mounted"))

            def mount(version, certificate, key):
                """Publishes two files as Kubernetes does."""
                folder = pathlib.Path(cluster.path(version))
                folder.mkdir()
                for name, files in (("certificate", certificate), ("key", key)):
                    shutil.copy(files[name], folder / name)
                    os.chmod(folder / name, 0o644)
                link.with_name("next").symlink_to(folder)
                link.with_name("next").replace(link)

            def shown():
                serials = set()
                for door in peer.ports:
                    with cluster.connect(door) as connection:
                        serials.add(connection.getpeercert()["serialNumber"])
                return serials

            mount("v1", peer.files, peer.files)
            for name in ("certificate", "key"):
                edit(peer, peer.files[name], str(link / name))
            cluster.start()
            self.assertIn(f"chmod 600 {link / 'key'}", peer.log_text())
            old = shown()
            renewed = cluster.certificates("own", "issue", "renewed")
            mount("v2", renewed, peer.files)
            wait_until(lambda: "is not the key of" in cluster.admin("status", *cluster.trust)[1],
                       "the fault in status")
            self.assertEqual(shown(), old)
            mount("v3", renewed, renewed)
            wait_until(lambda: not shown() & old, "the new certificate on all ports")
            self.assertEqual(cluster.admin("status", *cluster.trust)[0], 0)
            self.assertEqual(peer.log_text().count("keeps its old certificates"), 1)

    def test_log_and_status_say_why_a_node_is_refused(self):
        with TlsCluster(2) as cluster:
            cluster.start()
            good, bad = cluster.peers
            self.assertEqual(bad.terminate(), 0)
            cluster.certificates("other", "issue", bad.name)
            edit(bad, "/own/", "/other/")
            bad.start()
            reason = 'the certificate of "peer1" was signed by another authority'
            wait_until(lambda: reason in good.log_text(), "the reason in the log")
            self.assertRegex(cluster.admin("status", *cluster.trust)[1],
                             "a TLS connection to .* failed: " + reason)

    def test_the_same_ports_take_plain_connections_and_version_1_2_if_allowed(self):
        with TlsCluster(1, 'mode = "accept"\noldest_version = "1.2"') as cluster:
            cluster.start()
            for options in ([], cluster.trust):
                self.assertEqual(run([COTERIE, "put", "a", "1", *cluster.seeds(), *options])[0], 0)
                self.assertEqual(cluster.admin("members", *options)[0], 0)
            self.assertEqual(cluster.redis_cli("PING"), "PONG")
            with cluster.connect("redis", ssl.TLSVersion.TLSv1_2) as connection:
                connection.sendall(b"PING\r\n")
                self.assertEqual(connection.recv(99), b"+PONG\r\n")
            self.assertGreater(cluster.peers[0].metric("coterie_tls_plain_connections_total"), 3)

    def test_tools_refuse_a_wrong_host_and_a_node_without_tls(self):
        with TlsCluster(1) as cluster, Cluster(1) as plain:
            moved = cluster.peers[0]
            for door in ("client", "admin"):
                edit(moved, moved.address(door), f"127.0.0.2:{moved.ports[door]}")
            moved.host = "127.0.0.2"
            moved.start()
            plain.start()
            wait_until(lambda: "listens for clients" in moved.log_text(), "open doors")
            for peer, reason in ((moved, "does not name the host 127.0.0.2"),
                                 (plain.peers[0], "may not use TLS")):
                for tool in ([COTERIE, "get", "a", "--seed", peer.address("client")],
                             [ADMIN, "status", "--node", peer.address("admin")]):
                    code, _, err = run(tool + cluster.trust)
                    self.assertEqual(code, 5, err)
                    self.assertIn(reason, err)

    def test_a_wrong_configuration_is_refused_without_showing_secrets(self):
        with TlsCluster(1) as cluster:
            peer = cluster.peers[0]
            key = pathlib.Path(peer.files["key"]).read_text()
            for old, new, reason in (
                    ('name = "test"', 'name = "bank"', "belongs to another cluster"),
                    (peer.address("peer"), "127.0.0.2:1", "does not name the host 127.0.0.2"),
                    ("\nkey = ", "\n#key = ", "tls.key: is missing"),
                    ("\ncertificate = ", "\n#certificate = ", "tls.certificate: is missing"),
                    (f'"{peer.files["key"]}"', f'"""{key}"""', "not its content"),
                    (f'"{GOSSIP_KEY}"', GOSSIP_KEY, "in quotes")):
                edit(peer, old, new)
                code, _, err = run([NODE, "--check-config", "--config", peer.config])
                self.assertEqual(code, 2)
                self.assertIn(reason, err)
                self.assertNotIn(GOSSIP_KEY[:12], err)
                self.assertNotIn(key.splitlines()[2], err)
                edit(peer, new, old)

    def test_only_protected_doors_may_listen_beyond_loopback(self):
        for mode, accounts, allowed in (
                ("send", "required", []), ("require", "optional", ["peer", "gossip"]),
                ("require", "required", ["client", "peer", "gossip", "admin", "redis"])):
            with TlsCluster(1, f'mode = "{mode}"\n[accounts]\nmode = "{accounts}"\n'
                               '[advertise]\nhost = "127.0.0.1"') as cluster:
                peer = cluster.peers[0]
                edit(peer, '= "127.0.0.1:', '= "0.0.0.0:')
                code, _, err = run([NODE, "--check-config", "--config", peer.config])
                self.assertEqual([door for door, port in peer.ports.items()
                                  if f":{port} is not a loopback" not in err], allowed)
                self.assertEqual(code == 0, "client" in allowed, err)


if __name__ == "__main__":
    unittest.main()
