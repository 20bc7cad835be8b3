"""A delete of any form is a write, also if its read finds nothing."""

import http.client
import json
import pathlib
import shutil
import socket
import tempfile
import time
import unittest

import namespaces
from cluster import ADMIN, COTERIE, PATIENCE, run, wait_until

NOT_FOUND = 3  # an exit code of the tool
DATABASES = {"lww": 16, "merge": 17}


class Deletes(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="coterie-deletes-"))
        self.addCleanup(shutil.rmtree, self.directory, ignore_errors=True)
        self.addCleanup(run, [ADMIN, "local", "delete", "--directory", self.directory])

    def admin(self, *words):
        code, out, errors = run([ADMIN, *words, "--json"])
        self.assertEqual(code, 0, out + errors)
        return json.loads(out)

    def local(self, words):
        return self.admin("local", *words.split(), "--directory", self.directory)

    def start(self, words):
        started = self.local("start --free-ports " + words)
        self.nodes = [node["addresses"] for node in started["nodes"]]

    def create(self, resolver, quorums):
        """The bucket has the name of its resolver."""
        database = ["--redis-database", str(DATABASES[resolver])] if resolver in DATABASES else []
        self.admin("bucket", "create", resolver, "--resolver", resolver, *quorums.split(),
                   *database, "--node", self.nodes[0]["admin"])

    def http(self, at, method, path, body=None):
        connection = http.client.HTTPConnection(self.nodes[at]["http"], timeout=PATIENCE)
        self.addCleanup(connection.close)
        connection.request(method, "/v1/buckets/" + path, body)
        answer = connection.getresponse()
        return answer.status, answer.read()

    def tool(self, at, *words):
        return run([COTERIE, *words, "--seed", self.nodes[at]["client"]])[0]

    def redis(self, at, bucket, *words):
        host, port = self.nodes[at]["redis"].rsplit(":", 1)
        with socket.create_connection((host, int(port)), PATIENCE) as connection:
            connection.sendall(f"SELECT {DATABASES[bucket]}\r\n{' '.join(words)}\r\n".encode())
            with connection.makefile("rb") as replies:
                self.assertEqual(replies.readline(), b"+OK\r\n")
                return replies.readline()[:1] in (b"+", b":")

    def delete_in_all_ways(self, at, bucket, *options):
        """Each way deletes the key with its name. Returns whether each was acknowledged."""
        batch = json.dumps({"requests": [{"op": "delete", "key": "batch"}]})
        ways = {
            "http": self.http(at, "DELETE", f"{bucket}/keys/http")[0] == 204,
            "batch": b'"written"' in self.http(at, "POST", f"{bucket}/batch", batch)[1],
            "tool": self.tool(at, "delete", "-b", bucket, "tool", *options) in (0, NOT_FOUND),
            "range": self.http(at, "DELETE", f"{bucket}/keys?key=range&r=1")[0] == 200,
            "all": self.tool(at, "delete", "-b", bucket, "all", "--all", *options) == 0,
        }
        if bucket in DATABASES:
            ways["del"] = self.redis(at, bucket, "DEL", "del")
        return ways

    def test_the_delete_of_an_absent_key_needs_w_owners(self):
        self.start("--nodes 3")
        buckets = ("siblings", "lww", "merge")
        for bucket in buckets:
            self.create(bucket, "--r 1 --w 3")
            ways = self.delete_in_all_ways(0, bucket)
            self.assertTrue(all(ways.values()), (bucket, ways))
            self.assertEqual(self.tool(0, "delete", "-b", bucket, "absent"), NOT_FOUND)
            self.assertEqual(json.loads(self.http(0, "GET", f"{bucket}/keys")[1])["records"], [])
        self.local("stop 3")
        for bucket in buckets:
            ways = self.delete_in_all_ways(0, bucket, "--deadline", "300ms")
            self.assertFalse(any(ways.values()), (bucket, ways))
            self.assertEqual(self.http(0, "DELETE", f"{bucket}/keys/http?w=2")[0], 204)
        for bucket in DATABASES:
            self.assertFalse(self.redis(0, bucket, "FLUSHDB"))

    def test_under_last_write_wins_a_delete_beats_a_put_beyond_a_cut(self):
        self.start("--sites east=1,west=1")
        self.create("lww", "--w local")
        # A range delete and a flush must know a key, but need not know its last value.
        known, unknown = ["range", "all", "flushed"], ["http", "batch", "tool", "del"]
        for key in known:
            wait_until(lambda: self.http(0, "PUT", f"lww/keys/{key}?w=all", "old")[0] == 204,
                       "a write to both sites")
        self.local("cut")
        for key in known + unknown:
            self.assertEqual(self.http(0, "PUT", f"lww/keys/{key}", "new")[0], 204)
        time.sleep(0.01)  # timestamps count milliseconds
        ways = self.delete_in_all_ways(1, "lww", "--site", "west")
        self.assertTrue(all(ways.values()), ways)
        self.assertTrue(self.redis(1, "lww", "FLUSHDB"))

        def is_weak():
            return json.loads(self.http(1, "DELETE", "lww/keys?key=empty")[1]).get("weak", False)

        self.assertTrue(is_weak(), "the other site may have a key of this range")
        told = run([COTERIE, "delete", "-b", "lww", "empty", "--all", "--json", "--site", "west",
                    "--seed", self.nodes[1]["client"]])[1]
        self.assertTrue(json.loads(told)["weak"])
        self.local("heal")
        wait_until(lambda: self.http(1, "GET", "lww/keys/other?r=all")[0] == 404, "both sites")
        wait_until(lambda: not is_weak(), "a range delete that has asked all owners")
        self.assertEqual([key for key in known + unknown
                          if self.http(1, "GET", f"lww/keys/{key}?r=all")[0] != 404], [])


if __name__ == "__main__":
    namespaces.enter()  # so that no other local cluster takes the ports of a node that is down
    unittest.main()
