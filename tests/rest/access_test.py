"""The HTTP port with TLS and accounts."""

import contextlib
import http.client
import json
import pathlib
import resource
import socket
import ssl
import unittest

from http_cluster import HttpCluster, WithCluster
from cluster import PATIENCE, wait_until

PASSWORD = "a: long password"
LOG_IN_CONNECTIONS = 1024


class Accounts(WithCluster):
    options = {"peers": 1}

    @classmethod
    def prepare(cls):
        cls.cluster.set_modes(cls.cluster.peers[0], "require", "required")
        cls.cluster.use_tls_in_clients()
        cls.cluster.start()
        cls.password_file = pathlib.Path(cls.cluster.path("password"))
        cls.password_file.touch(0o600)
        cls.password_file.write_text(PASSWORD)
        root = cls.make_user("root", "admin")
        cls.cluster.admin("bucket", "create", "fed", "--feed", "1h", "--user=root",
                          f"--password-file={cls.password_file}")
        cls.cluster.wait_for("/v1/buckets/fed", user=root)

    @classmethod
    def admin(cls, *words):
        return cls.cluster.admin(*words, f"--data-directory={cls.cluster.peers[0].data}")

    @classmethod
    def make_user(cls, name, *grant):
        cls.admin("user", "create", name, *grant, f"--new-password-file={cls.password_file}")
        cls.cluster.wait_for("/v1/nodes", user=(name, PASSWORD))
        return name, PASSWORD

    def assert_audited(self, client, **fields):
        """Repeats a refused request, because the log takes only some refusals in each period."""
        def is_there():
            client.get("default", self.key)
            lines = pathlib.Path(self.cluster.peers[0].log + ".audit").read_text().splitlines()
            return any(fields.items() <= entry.items() and "http" in entry.values()
                       for entry in map(json.loads, lines))

        wait_until(is_there, f"{fields} in the audit log")

    def test_each_request_needs_its_own_log_in(self):
        refused = self.gives("unauthenticated", self.http.send("GET", "/v1/nodes"), "Basic")
        self.assertIn("Basic", refused.headers["WWW-Authenticate"])
        self.gives(200, self.http.send("GET", "/readyz"))
        for user, outcome in ((("root", PASSWORD), "not_found"), (None, "unauthenticated"),
                              (("root", PASSWORD), "not_found"),
                              (("root", PASSWORD[::-1]), "unauthenticated"),
                              (None, "unauthenticated")):
            self.http.user = user
            self.gives(outcome, self.http.get("default", self.key))
        self.assert_audited(self.client(user=("root", "wrong")), event="log_in", user="root")
        self.http.user = ("root", PASSWORD)
        self.gives(200, self.http.send("GET", "/v1/nodes", headers={"Host": "any.test"}))
        self.gives("forbidden", self.http.send("GET", "/v1/nodes", headers={
            "Host": "any.test", "Origin": "https://any.test"}))

    def test_a_certificate_logs_in(self):
        self.cluster.admin("certificates", "issue-user", "root")
        tls = ssl.create_default_context(cafile=self.cluster.authority)
        files = self.cluster.path("certificates/user-root")
        tls.load_cert_chain(files + ".crt", files + ".key")
        self.gives(204, self.client(tls=tls).put("default", self.key, "v"))

    def test_plain_text_is_refused_with_a_reason(self):
        peer = self.cluster.peers[0]
        plain = http.client.HTTPConnection(peer.address("http"), timeout=PATIENCE)
        with contextlib.closing(plain):
            plain.request("GET", "/v1/nodes")
            self.assertIn("TLS", json.load(plain.getresponse())["error"]["message"])

    def test_a_grant_holds_on_every_route(self):
        app = self.client(user=self.make_user("app", "write", "--bucket=ordered", "--prefix=own/"))
        mine, other = {"key": "own/a"}, {"key": "other"}
        self.gives(204, app.put("ordered", "own/a", "v"))
        self.gives(200, app.send("GET", "/v1/buckets/ordered/keys", **mine))
        for answer in (app.get("ordered", "other"), app.put("ordered", "other", "v"),
                       app.delete("ordered", "other"), app.get("default", "own/a"),
                       app.change("default", "own/a", {"op": "read"}),
                       app.send("GET", "/v1/buckets/ordered/keys"),
                       app.send("GET", "/v1/buckets/ordered/keys", only="count"),
                       app.delete_range("ordered", **other),
                       app.send("GET", "/v1/buckets/default"), app.feed("fed"),
                       app.send("GET", "/v1/buckets/fed/readers/any"),
                       app.transact({"op": "delete"} | mine, {"op": "read"} | other)):
            self.gives("forbidden", answer)
        results = app.batch("ordered", [{"op": "get"} | mine, {"op": "get"} | other])
        self.assertEqual((len(results[0]["record"]["values"]), results[1]["error"]["code"]),
                         (1, "forbidden"))
        self.assertEqual([each["name"] for each in app.send("GET", "/v1/buckets").json["buckets"]],
                         ["ordered"])
        self.assert_audited(app, user="app", result="forbidden")

    def test_a_query_needs_the_right_to_read_the_whole_bucket(self):
        self.guard_queries("newest")
        self.guard_queries("ordered")

    def guard_queries(self, bucket):
        self.cluster.admin("index", "create", bucket, "own", "--field", "n", "--user=root",
                           f"--password-file={self.password_file}")
        self.cluster.wait_for(f"/v1/buckets/{bucket}/indexes/own", user=("root", PASSWORD))
        root = self.client(user=("root", PASSWORD))
        for key in ("own/a", "other"):
            self.gives(204, root.put(bucket, key, '{"n": 1}'))
        whole = self.client(user=self.make_user(f"whole-{bucket}", "read", f"--bucket={bucket}"))
        # The index has the name of the prefix, which must not count as a key.
        part = self.client(user=self.make_user(f"part-{bucket}", "read", f"--bucket={bucket}",
                                               "--prefix=own"))
        for body in (None, {"equal": [1]}):
            self.assertEqual(len(whole.find(bucket, "own", body).json["records"]), 2)
            records = whole.find(bucket, "own", body, key="own/a").json["records"]
            self.assertEqual([record["key"] for record in records], ["own/a"])
            for answer in (part.find(bucket, "own", body), whole.find("default", "own", body),
                           part.find(bucket, "own", body, only="count"),
                           part.find(bucket, "own", body, key="own/a")):
                self.gives("forbidden", answer)
        self.gives(200, part.send("GET", f"/v1/buckets/{bucket}/indexes"))
        self.gives("forbidden", part.send("GET", "/v1/buckets/default/indexes"))

    def test_a_stream_ends_with_its_user(self):
        user = self.make_user("eye", "read", "--bucket=fed")
        reader = self.client(user=user)
        self.gives("forbidden", reader.put("fed", "key", "v"))
        self.gives("forbidden", reader.delete_range("fed", key="key"))
        lines = self.client(user=user).feed("fed").lines()
        next(lines)
        self.admin("user", "delete", "eye")
        self.assertEqual(list(lines)[-1]["error"]["code"], "unauthenticated")
        self.gives("unauthenticated", reader.get("fed", "key"))


class Strangers(unittest.TestCase):
    def test_connections_without_a_log_in_are_few_and_short(self):
        most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        cluster = self.enterContext(HttpCluster(peers=1))
        peer = cluster.peers[0]
        with open(peer.config, "a", encoding="utf-8") as config:
            config.write('[accounts]\nmode = "required"\n')
        cluster.start()

        def connect():
            made = socket.create_connection((peer.host, peer.ports["http"]), PATIENCE)
            made.sendall(b"GET /livez HTTP/1.1\r\n\r\n")
            self.assertIn(b"200 OK", made.recv(1000))
            made.setblocking(False)
            return self.enterContext(made)

        def is_closed(connection):
            with contextlib.suppress(BlockingIOError):
                return connection.recv(1) == b""

        connections = [connect() for _ in range(LOG_IN_CONNECTIONS + 1)]
        self.assertTrue(is_closed(connections[0]))
        self.assertFalse(is_closed(connections[-1]))
        wait_until(lambda: is_closed(connections[-1]), "the end of the time for a log-in")
        with socket.create_connection((peer.host, peer.ports["http"]), PATIENCE) as eager:
            eager.sendall(b"GET /v1/nodes HTTP/1.1\r\n\r\n" * 100)
            with eager.makefile("rb") as answers:
                self.assertEqual(answers.read().count(b"401 Unauthorized"), 32)


if __name__ == "__main__":
    unittest.main(verbosity=2)
