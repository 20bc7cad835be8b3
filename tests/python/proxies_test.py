"""Sessions behind nginx and HAProxy with their default buffers."""

import concurrent.futures
import contextlib
import http.client
import json
import os
import socket
import subprocess
import unittest

from local_nodes import LocalNodes, async_client, coterie

from cluster import wait_until
from ports import free_ports

KEYS = "/v1/buckets/default/keys/"


class BehindProxy:
    """A subclass names its `program`, the text of its `settings`, and the `options` to run it."""

    @classmethod
    def setUpClass(cls):
        if not os.path.exists(cls.program):
            raise unittest.SkipTest(f"{cls.program} is not installed; run tests/setup full")
        cls.nodes = cls.enterClassContext(LocalNodes("--nodes 3"))
        cls.port, = free_ports(1)
        folder = cls.nodes.directory
        (folder / "proxy.conf").write_text(
            cls.settings % {"port": cls.port, "node": cls.nodes.address(1)})
        proxy = cls.enterClassContext(subprocess.Popen([cls.program, *cls.options], cwd=folder))
        cls.addClassCleanup(proxy.terminate)
        wait_until(cls.is_listening, "the proxy listens")

    @classmethod
    def is_listening(cls):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", cls.port)) == 0

    def send(self, method, path, tokens=(), body=b"", context=None):
        """Sends each token as a header line. Returns the status and the next token."""
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, 60)) as link:
            link.putrequest(method, path)
            for token in tokens:
                link.putheader("Coterie-Session", token)
            if context:
                link.putheader("Coterie-Context", context)
            link.putheader("Content-Length", len(body))
            link.endheaders(body)
            answer = link.getresponse()
            return answer.status, answer.headers["Coterie-Session"]

    def full_token(self, name):
        puts = [{"op": "put", "key": f"{name}-{at}", "value": "v"} for at in range(100)]
        _, token = self.send("POST", "/v1/buckets/default/batch", ["none"],
                             json.dumps({"requests": puts}).encode())
        self.assertGreater(len(token), 2500)
        return token

    def test_a_full_token_passes_beside_the_context_of_many_siblings(self):
        for number in range(64):
            self.send("PUT", KEYS + "cart", body=b"item %d" % number, context="none")
        status, token = self.send("GET", KEYS + "cart", [self.full_token("shop")])
        self.assertEqual(status, 300)
        self.assertEqual(self.send("GET", KEYS + "shop-0?r=1", [token])[0], 200)

    def test_several_full_tokens_pass_in_one_line_or_in_several(self):
        tokens = [self.full_token(f"part{number}") for number in range(5)]
        for lines in ([".".join(tokens[:3])], [", ".join(tokens[:3])], tokens):
            self.assertEqual(self.send("GET", KEYS + "part2-0?r=1", lines)[0], 200)
        cut = tokens[1].rpartition(".")[0]
        for lines in ([tokens[0], cut], [cut, tokens[0]], [tokens[0] + ","]):
            self.assertEqual(self.send("GET", KEYS + "part0-0", lines)[0], 400)

    def test_concurrent_calls_of_python_share_a_session(self):
        for connect in (coterie.Client, async_client):
            client = self.enterContext(connect(f"127.0.0.1:{self.port}", discover=False))
            bucket = client.bucket("default", r=1, session=coterie.Session())
            batches = [[coterie.Request.put(f"many-{part}-{at}", "v") for at in range(60)]
                       for part in range(8)]
            with concurrent.futures.ThreadPoolExecutor(8) as threads:
                results = sum(threads.map(bucket.batch, batches), [])
            self.assertEqual({type(result) for result in results}, {coterie.Written})
            self.assertEqual(bucket.get("many-0-0").text, "v")


class Nginx(BehindProxy, unittest.TestCase):
    program, options = "/usr/sbin/nginx", ["-p", ".", "-e", "stderr", "-c", "proxy.conf"]
    settings = """
        daemon off;
        master_process off;
        pid nginx.pid;
        events {}
        http {
            access_log off;
            client_body_temp_path temporary;
            fastcgi_temp_path temporary;
            proxy_temp_path temporary;
            scgi_temp_path temporary;
            uwsgi_temp_path temporary;
            server {
                listen 127.0.0.1:%(port)d;
                location / { proxy_pass http://%(node)s; }
            }
        }
"""


class HaProxy(BehindProxy, unittest.TestCase):
    program, options = "/usr/sbin/haproxy", ["-db", "-f", "proxy.conf"]
    settings = """
        global
            maxconn 100
        listen http
            mode http
            timeout connect 10s
            timeout client 60s
            timeout server 60s
            bind 127.0.0.1:%(port)d
            server node %(node)s
"""


if __name__ == "__main__":
    unittest.main(verbosity=2)
