"""A cluster whose peers have the HTTP port, and a client that checks every answer."""

import base64
import contextlib
import http.client
import json
import os
import sys
import unittest
import urllib.parse

import contract

sys.path.append(os.path.join(os.path.dirname(__file__), "../process"))
from cluster import PATIENCE, wait_until  # noqa: E402
from ports import free_ports  # noqa: E402
from safe_cluster import SafeCluster  # noqa: E402

BUCKETS = """
[[bucket]]
name = "newest"
resolver = "lww"
[[bucket]]
name = "ordered"
kind = "linearizable"
[[bucket]]
name = "loose"
sloppy = true
"""


def encoded(data):
    return {"base64": base64.b64encode(data).decode()}


def key_path(bucket, key):
    return f"/v1/buckets/{bucket}/keys/{urllib.parse.quote(key, safe='')}"


class Answer:
    """`outcome` is the code of the error, or the status if there is none."""

    def __init__(self, response, operation):
        self.response, self.status, self.headers = response, response.status, response.headers
        self.schema = contract.check_head(operation, self.status, self.headers)
        self.context = self.headers["Coterie-Context"]
        self.outcome, self.json = self.status, None
        if self.headers["Content-Type"] == "application/x-ndjson":
            return
        self.body = response.read()
        self.json = self.checked(self.body) if self.schema else None
        if self.status >= 400:
            self.error = self.json["error"]
            self.outcome = self.error["code"]
            contract.check_failure(self.status, self.error)

    def checked(self, text):
        document = json.loads(text)
        contract.validate(document, self.schema)
        return document

    def lines(self):
        while line := self.response.readline():
            yield self.checked(line)


class Client:
    """One connection. `user` is a name and a password."""

    def __init__(self, peer, user=None, tls=None):
        address = (peer.host, peer.ports["http"])
        self.connection = (
            http.client.HTTPSConnection(*address, timeout=PATIENCE, context=tls or peer.tls)
            if peer.tls else http.client.HTTPConnection(*address, timeout=PATIENCE))
        self.user, self.last = user, None

    def close(self):
        if self.last:
            self.last.close()
        self.connection.close()

    def send(self, method, path, body=None, headers=(), **query):
        headers = dict(headers)
        if self.user:
            headers["Authorization"] = "Basic " + encoded(":".join(self.user).encode())["base64"]
        if isinstance(body, dict):
            body = json.dumps(body)
        url = path + ("?" + urllib.parse.urlencode(query, doseq=True) if query else "")
        # The node may refuse a request and close the connection before it has read the body.
        with contextlib.suppress(BrokenPipeError):
            self.connection.request(method, url, body, headers)
        self.last = self.connection.getresponse()
        operation = contract.operation_of(method, path.partition("?")[0])
        answer = Answer(self.last, operation)
        if answer.status < 400:
            operation.check_request(query, headers, body, answer.json)
        return answer

    def get(self, bucket, key, /, **query):
        return self.send("GET", key_path(bucket, key), **query)

    def write(self, method, bucket, key, body, context=None, headers=(), **query):
        given = dict(headers) | ({"Coterie-Context": context} if context else {})
        return self.send(method, key_path(bucket, key), body, given, **query)

    def put(self, bucket, key, value, **options):
        return self.write("PUT", bucket, key, value, **options)

    def delete(self, bucket, key, **options):
        return self.write("DELETE", bucket, key, None, **options)

    def change(self, bucket, key, *operations, **options):
        return self.write("POST", bucket, key, {"operations": operations}, **options)

    def batch(self, bucket, requests, **query):
        path = f"/v1/buckets/{bucket}/batch"
        return self.send("POST", path, {"requests": requests}, **query).json["results"]

    def transact(self, *steps, bucket="ordered", **fields):
        return self.send("POST", f"/v1/buckets/{bucket}/transaction", {"steps": steps} | fields)

    def pages(self, bucket, **query):
        while True:
            page = self.send("GET", f"/v1/buckets/{bucket}/keys", **query).json
            yield page["records"]
            if page["cursor"] is None:
                return
            query["cursor"] = page["cursor"]

    def count(self, bucket, **query):
        page = self.send("GET", f"/v1/buckets/{bucket}/keys", only="count", **query).json
        rest = self.count(bucket, **query | {"cursor": page["cursor"]}) if page["cursor"] else 0
        return page["count"] + rest

    def delete_range(self, bucket, **options):
        return self.send("DELETE", f"/v1/buckets/{bucket}/keys", **options)

    def find(self, bucket, index, body=None, **query):
        """With a body, this sends a POST. A list stands for a repeated parameter."""
        path = f"/v1/buckets/{bucket}/indexes/{index}"
        return self.send("GET" if body is None else "POST", path, body, **query)

    def feed(self, bucket, **query):
        return self.send("GET", f"/v1/buckets/{bucket}/feed", **query)


class HttpCluster(SafeCluster):
    def __init__(self, peers=3, shards=1):
        super().__init__(peers=peers, shards=shards, partitions=16, extra=BUCKETS)

    def configure(self, peer, zone, cluster):
        peer.ports["http"] = free_ports(1)[0]
        super().configure(peer, zone, cluster + (
            f'[http]\nlisten = "{peer.address("http")}"\nallowed_hosts = ["shop.test"]\n'
            f'[log]\naudit_file = "{peer.log}.audit"\n'))

    def client(self, at=0, **options):
        return contextlib.closing(Client(self.peers[at], **options))

    def wait_for(self, path, outcome=200, **options):
        """Waits until a GET has this outcome at every running peer."""
        def holds(at):
            with self.client(at, **options) as client, contextlib.suppress(ConnectionError):
                return client.send("GET", path).outcome == outcome

        for at, peer in enumerate(self.peers):
            if "http" in peer.ports:
                wait_until(lambda: not peer.is_running() or holds(at), f"{path}: {outcome} at {at}")

    def start(self, preload=None):
        super().start(preload)
        self.wait_for("/readyz")

    def create(self, bucket, *options):
        self.admin("bucket", "create", bucket, *options)
        self.wait_for(f"/v1/buckets/{bucket}")


class WithCluster(unittest.TestCase):
    """The tests of a class share a cluster."""

    options = {}

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(HttpCluster(**cls.options))
        cls.prepare()

    @classmethod
    def prepare(cls):
        cls.cluster.start()

    @classmethod
    def tearDownClass(cls):
        for peer in cls.cluster.peers:
            peer.process.terminate()
        for peer in cls.cluster.peers:
            assert peer.process.wait(PATIENCE) == 0, peer.log_text()[-3000:]

    def setUp(self):
        self.http = self.client()
        self.key = self._testMethodName

    def client(self, at=0, **options):
        return self.enterContext(self.cluster.client(at, **options))

    def gives(self, outcome, answer, words=""):
        self.assertEqual(answer.outcome, outcome, getattr(answer, "body", None))
        if words:
            self.assertIn(words, answer.error["message"])
        return answer
