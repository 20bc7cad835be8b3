"""A certificate from a public authority at the Redis, S3 and admin ports, with real clients."""

import pathlib
import signal
import socket
import ssl
import tempfile
import time
import unittest
from unittest import mock

import redis

from s3_cluster import REGION, Config, S3Cluster, boto3
from cluster import ADMIN, COTERIE, NODE, PATIENCE, run, wait_until
from ports import free_ports

EC = "ec -pkeyopt ec_paramgen_curve:P-256"
SERVER = "basicConstraints=CA:FALSE\nextendedKeyUsage=serverAuth\n"
# The nodes' own certificates name localhost too.
NAMES = "subjectAltName=DNS:*.shop.test,DNS:localhost"
EXPIRY = 'coterie_tls_certificate_expiry_timestamp_seconds{certificate="public_certificate"}'


class PublicAuthority:
    """A root and an intermediate authority. The link `live` leads to the newest certificate."""

    def __init__(self, parent):
        self.folder = pathlib.Path(tempfile.mkdtemp(dir=parent))
        for name in ("root", "middle"):
            self.sign(name, "basicConstraints=CA:TRUE", issuer="root", days=900)
        self.root = str(self.folder / "root/chain")
        self.settings = [f"--set=tls.public_certificate={self.folder}/live/chain",
                         f"--set=tls.public_certificate_key={self.folder}/live/key"]

    def sign(self, name, extensions, issuer="middle", days=90, key=EC, subject=None):
        """Returns the paths of the chain and the key."""
        at = self.folder / name
        at.mkdir()
        (at / "extensions").write_text(extensions)
        signer = f"-CA ../{issuer}/chain -CAkey ../{issuer}/key" if name != issuer else "-key key"
        for line in (f"req -new -newkey {key} -nodes -keyout key -out request "
                     f"-subj {subject or '/CN=' + name}",
                     f"x509 -req -in request {signer} -days {days} -extfile extensions -out chain"):
            code, _, errors = run(["openssl", *line.split()], cwd=at)
            assert code == 0, errors
        if issuer != "root":
            with open(at / "chain", "ab") as out:
                out.write((self.folder / issuer / "chain").read_bytes())
        return str(at / "chain"), str(at / "key")

    def publish(self, name, extensions=SERVER + NAMES, **options):
        self.sign(name, extensions, **options)
        (self.folder / "next").symlink_to(name)
        (self.folder / "next").replace(self.folder / "live")


class WithPublicCertificate(unittest.TestCase):
    def start(self, *settings, key=EC, **options):
        self.cluster = self.enterContext(S3Cluster(**options))
        self.peer = self.cluster.peers[0]
        self.public = PublicAuthority(self.cluster.directory)
        self.public.publish("first", key=key)
        for peer in self.cluster.peers:
            peer.ports["redis"] = free_ports(1)[0]
            self.cluster.append(peer, '[[bucket]]\nname = "redis"\nkind = "linearizable"\n')
            own = [*settings, "s3.domains=s3.shop.test", "redis.listen=" + peer.address("redis"),
                   *(f"advertise.{port}=localhost:{peer.ports[port]}"
                     for port in ("admin", "redis"))]
            words = self.public.settings + ["--set=" + each for each in own]
            peer.start = lambda _, start=peer.start, words=words: start(arguments=words)
        self.cluster.start()
        look_up = socket.getaddrinfo
        self.enterContext(mock.patch("socket.getaddrinfo", lambda _, *rest, **more:
                                     look_up("127.0.0.1", *rest, **more)))

    def shown(self, port, name, newest=ssl.TLSVersion.TLSv1_3):
        """Returns the CN of the certificate for a client that asks for this name."""
        context = ssl.create_default_context(cafile=self.public.root)
        context.load_verify_locations(self.cluster.authority)
        context.check_hostname, context.maximum_version = False, newest
        plain = socket.create_connection((self.peer.host, self.peer.ports[port]), PATIENCE)
        with context.wrap_socket(plain, server_hostname=name) as connection:
            return connection.getpeercert()["subject"][-1][0][1]

    def curl(self, port, path, *words, name="db.shop.test", scheme="https"):
        """Returns the HTTP status, or 0."""
        host = f"{name}:{self.peer.ports[port]}"
        return int(run(["curl", "-s", "--noproxy", "*", "--resolve", host + ":127.0.0.1", "-w",
                        "%{http_code}", "--cacert", self.public.root, *words,
                        f"{scheme}://{host}{path}"])[1][-3:])

    def redis(self, certificate=None, key=None):
        return self.enterContext(redis.Redis(
            "db.shop.test", self.peer.ports["redis"], ssl=True, ssl_ca_certs=self.public.root,
            ssl_check_hostname=True, ssl_certfile=certificate, ssl_keyfile=key,
            socket_timeout=PATIENCE))

    def store_a_file(self):
        s3 = boto3.client("s3", REGION, verify=self.public.root,
                          endpoint_url=f"https://s3.shop.test:{self.peer.ports['s3']}",
                          config=Config(proxies={}, s3={"addressing_style": "path"}),
                          aws_access_key_id=self.cluster.key[0],
                          aws_secret_access_key=self.cluster.key[1])
        self.addCleanup(s3.close)
        s3.create_bucket(Bucket="photos")
        s3.put_object(Bucket="photos", Key="cat", Body=b"purr")
        self.assertEqual(s3.get_object(Bucket="photos", Key="cat")["Body"].read(), b"purr")
        self.assertIn(b"begin with a bucket",
                      self.cluster.signed("GET", "/", {"Host": "photos.shop.test"}).body)

    def status(self, *words, host="localhost"):
        return "".join(run([ADMIN, "status", f"--node={host}:{self.peer.ports['admin']}",
                            *words])[1:])

    def export(self, *words):
        """Runs a tool that uses the client port and the advertised Redis ports."""
        code, out, errors = run([COTERIE, "export", "--format=rdb", "--max-pause=2s",
                                 *self.cluster.seeds(), *words], errors="replace")
        self.assertEqual(code, 0, errors)
        self.assertIn("hello", out)

    def test_clients_and_tools_of_a_safe_cluster(self):
        self.start(peers=2, tls=True, accounts=True)
        user = [self.cluster.path("certificates/user-root" + end) for end in (".crt", ".key")]
        self.store_a_file()
        self.assertEqual(self.redis(*user).acl_whoami(), "root")
        self.redis(*user).set("greeting", "hello")
        self.assertEqual(self.curl("admin", "/v1/status", "--cert", user[0], "--key", user[1]), 200)
        self.assertEqual(self.curl("admin", "/v1/status"), 401)
        self.assertEqual(self.curl("admin", "/healthz", scheme="http"), 400)
        log_in = ["--tls-certificate", user[0], "--tls-key", user[1]]
        own = ["--tls-authority", self.cluster.authority]
        public = ["--tls-public-authority", self.public.root]
        for trust in (own, public, own + public):
            wait_until(lambda: "mode require on 2 nodes" in self.status(*trust, *log_in), trust)
        self.export(*own, *log_in)

        for kind, ports in (("user", ("admin", "redis", "s3", "client")), ("node", ("peer",))):
            context = ssl.create_default_context()
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            context.load_cert_chain(
                *self.public.sign(kind, NAMES, subject=f"/O=test/OU={kind}/CN=root"))
            for port in ports:
                plain = socket.create_connection((self.peer.host, self.peer.ports[port]), PATIENCE)
                with self.assertRaisesRegex(ssl.SSLError, "UNKNOWN_CA", msg=port):
                    with context.wrap_socket(plain, server_hostname="db.shop.test") as connection:
                        connection.recv(1)

    def test_the_choice_of_the_certificate(self):
        self.start("tls.public_ports=redis,admin", "tls.oldest_version=1.2", peers=1, tls=True,
                   key="rsa:2048")
        for port, name, holder in (("redis", None, "first"), ("admin", None, "peer0"),
                                   ("admin", "DB.shop.test", "first"),
                                   ("admin", "localhost", "first"), ("redis", "peer0", "peer0"),
                                   ("s3", "db.shop.test", "peer0"),
                                   ("client", "db.shop.test", "peer0")):
            for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
                self.assertEqual(self.shown(port, name, version), holder, (port, name))
        released_tool = ("openssl s_client -tls1_3 -groups X25519:P-256:P-384:P-521 -ciphersuites "
                         "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:"
                         "TLS_CHACHA20_POLY1305_SHA256 -connect " + self.peer.address("redis"))
        for words, holder in (("-noservername", "peer0"), ("-servername localhost", "peer0"),
                              ("-servername db.shop.test", "first"), ("-status", "first")):
            self.assertRegex(run(f"{released_tool} {words}".split())[1], f"subject=.*{holder}")
        self.public.publish("second", SERVER + NAMES + ",IP:127.0.0.1")
        self.peer.signal(signal.SIGHUP)
        wait_until(lambda: self.shown("admin", None) == "second", "the new certificate")

        # A faulty public certificate does not hold up the renewal of the node's own.
        self.public.publish("expired", days=-1)
        self.cluster.admin("certificates", "issue", "peer0", "--renew", "--days=2")
        self.peer.signal(signal.SIGHUP)
        wait_until(lambda: " (node " in self.status("--tls-authority", self.cluster.authority),
                   "the node's certificate expires first")
        self.assertEqual(self.shown("redis", None), "second")

    def test_a_single_node_without_an_authority(self):
        self.start(peers=1)
        self.store_a_file()
        old = self.redis()
        old.set("greeting", "hello")
        connection = old.client_id()
        self.assertEqual(self.curl("admin", "/v1/status"), 200)
        self.assertEqual(self.curl("admin", "/v1/status", "-HOrigin: https://blog.shop.test"), 403)
        self.assertEqual(self.curl("admin", "/v1/status", "-HHost: new.test"), 403)
        self.assertIn(b"own host names", self.cluster.signed("GET", "/", {"Host": "new.test"}).body)
        self.assertEqual(self.curl("admin", "/", "--interface", "127.0.0.2", scheme="http"), 400)
        public = ["--tls-public-authority", self.public.root]
        for trust in ([], public):
            self.assertRegex(self.status(*trust), "only a public certificate on 1 node.* 89 d")
            self.export(*trust)
        self.assertIn("add --tls-authority",
                      run([COTERIE, "get", "a", f"--seed=0.0.0.0:{self.peer.ports['client']}",
                           *public])[2])
        self.assertIn("does not name the host", self.status(*public, host="127.0.0.1"))
        self.assertIn("need --tls-public-auth", self.status("--tls-authority", self.public.root))
        self.assertIn("unknown issuer", self.status(public[0], self.cluster.authority))

        self.public.publish("expired", days=-1)
        self.peer.signal(signal.SIGHUP)
        self.peer.wait_for_log("keeps its old certificates: clients would refuse")
        self.assertEqual(self.shown("s3", None), "first")
        self.public.publish("second", SERVER + NAMES + ",DNS:new.test,DNS:new.shop.test", days=5)
        self.peer.wait_for_log("UTC; replace the file")
        self.assertEqual(self.curl("admin", "/v1/status", name="new.test"), 200)
        for host in ("new.test", "new.shop.test"):
            self.assertEqual(self.cluster.signed("GET", "/", {"Host": host}).outcome, 200)
        wait_until(lambda: 4 < (self.peer.metric(EXPIRY) - time.time()) / 86400 <= 5, "the metric")
        self.assertIn("certbot", self.cluster.try_admin("doctor")[1])
        self.assertEqual(old.client_id(), connection)

    def test_a_local_proxy_passes_no_plain_password_on(self):
        port, = free_ports(1)
        self.start(f"http.listen=127.0.0.1:{port}", peers=1)
        self.peer.ports["http"] = port
        for port, path in (("admin", "/v1/status"), ("http", "/v1/buckets")):
            def status(*words, scheme="http"):
                return self.curl(port, path, *words, scheme=scheme)

            proxy = "-HX-Forwarded-For: 192.0.2.1"
            for header in ("-HForwarded: for=192.0.2.1;proto=http", '-HForwarded: proto="http"',
                           "-HX-Forwarded-Proto: http"):
                self.assertEqual(status("-uann:secret", header), 403)
            # A proxy that ends TLS need not name the scheme.
            for header in (proxy, "-HX-Real-IP: 192.0.2.1", "-HForwarded: for=192.0.2.1"):
                self.assertEqual(status("-uann:secret", header), 200)
            for words in (["-uann:secret"], [proxy], ["-uann:secret", "-HForwarded: proto=https"],
                          ["-uann:secret", proxy, "-HX-Forwarded-Proto: https"]):
                self.assertEqual(status(*words), 200)
            self.assertEqual(status("-uann:secret", "-HX-Forwarded-Proto: http", scheme="https"),
                             200)

        self.peer.terminate()
        self.cluster.append(self.peer, "[tls]\nplain_from_localhost = false\n")
        self.peer.start(None)
        public = ["--tls-public-authority", self.public.root]
        wait_until(lambda: self.curl("admin", "/readyz") == 200, "the node")
        self.assertIn("only a public certificate", self.status(*public))
        for port in ("admin", "http", "s3"):
            url = f"http://{self.peer.address(port)}/"
            self.assertIn("only TLS", run(["curl", "-s", "--noproxy", "*", url])[1], port)
        with self.assertRaisesRegex(redis.RedisError, "only TLS"):
            redis.Redis("127.0.0.1", self.peer.ports["redis"], socket_timeout=PATIENCE).ping()
        self.redis().set("greeting", "hello")
        self.export(*public)

    def test_a_node_starts_with_an_expired_certificate(self):
        self.start(peers=1)
        self.peer.terminate()
        self.public.publish("expired", days=-1)
        self.cluster.start()
        self.assertRegex(self.peer.log_text(), "has expired on .*; this node starts anyway")
        self.assertIn("certificate_expired", self.status("--json"))
        self.public.publish("second")
        self.peer.wait_for_log("has read its certificates again")
        self.assertEqual(self.shown("s3", None), "second")
        self.assertNotIn("certificate_expired", self.status("--json"))

    def test_check_config(self):
        public = PublicAuthority(self.enterContext(tempfile.TemporaryDirectory()))

        def check(reason, *settings):
            code, out, errors = run([NODE, "--check-config", "--set=node.data_directory=data",
                                     *public.settings, *("--set=" + each for each in settings)],
                                    cwd=public.folder)
            self.assertIn(reason, out + errors)
            self.assertEqual(code, 0 if reason == "good" else 2)

        public.publish("first")
        wide = ("s3.listen=0.0.0.0:9000", "accounts.mode=required")
        check("good", *wide, "tls.mode=require", "tls.client_authority=root/chain")
        check("set accounts.mode", wide[0])
        check("set tls.mode", *wide, "tls.mode=accept")
        check("set tls.certificate", *wide, "tls.public_ports=redis")
        check("set tls.certificate", *wide, "listen.client=0.0.0.0:7400")
        check("one or more of", "tls.public_ports=peer")
        check("public_certificate_key: is missing", "tls.public_certificate_key=")
        check("is not the key of", "tls.public_certificate_key=root/key")
        for reason, options in (("good", {"issuer": "root"}),
                                ("has expired", {"issuer": "root", "days": -1}),
                                ("no alternative name", {"extensions": SERVER}),
                                ("key usage", {"extensions": "extendedKeyUsage=clientAuth"})):
            public.publish(reason[:2], **options)
            check(reason)


if __name__ == "__main__":
    unittest.main()
