"""A port repeats a put whose coordinator fails. The put must succeed, and take effect once."""

import concurrent.futures
import contextlib
import http.client
import json
import os
import pathlib
import shutil
import signal
import tempfile
import threading
import unittest

import namespaces
from cluster import ADMIN, PATIENCE, run, wait_frozen, wait_until

RESOLVERS = ("siblings", "lww", "merge")


def send(node, method, path, body=None, context=None):
    """Returns the connection, whose answer is still to be read."""
    connection = http.client.HTTPConnection(node["addresses"]["http"], timeout=PATIENCE)
    connection.request(method, "/v1/buckets/" + path, body,
                       {"Coterie-Context": context} if context else {})
    return connection


def answer_of(connection):
    with contextlib.closing(connection):
        answer = connection.getresponse()
        return answer.status, answer.read(), answer.getheader("Coterie-Context")


def ask(*request, **options):
    return answer_of(send(*request, **options))


def tell(number, *nodes):
    for node in nodes:
        os.kill(node["process"], number)
        if number == signal.SIGSTOP:
            wait_frozen(node["process"])


class RepeatedWrites(unittest.TestCase):
    def setUp(self):
        directory = pathlib.Path(tempfile.mkdtemp(prefix="coterie-repeated-"))
        self.addCleanup(shutil.rmtree, directory, ignore_errors=True)
        self.addCleanup(run, [ADMIN, "local", "delete", "--directory", directory])
        self.nodes = self.admin("local", "start", "--free-ports", "--nodes", "4",
                                "--directory", directory)["nodes"]
        self.addCleanup(self.thaw)
        self.at = ("--node", self.nodes[0]["addresses"]["admin"])
        for resolver in RESOLVERS:
            self.admin("bucket", "create", resolver, "--resolver", resolver, *self.at)

    def thaw(self):
        for node in self.nodes:
            with contextlib.suppress(ProcessLookupError):
                tell(signal.SIGCONT, node)

    def admin(self, *words):
        code, out, errors = run([ADMIN, *words, "--json"])
        self.assertEqual(code, 0, out + errors)
        return json.loads(out)

    def roles(self, bucket, key):
        """Returns the node that is no owner, and then the owners."""
        owners = [owner["zone"] for owner in
                  self.admin("explain", key, "-b", bucket, *self.at)["owners"]]
        named = {f"node{node['number']}": node for node in self.nodes}
        (entry,) = named.keys() - owners
        return [named[name] for name in (entry, *owners)]

    def overwrite_before_the_answer(self, bucket, key, body):
        """The coordinator freezes when it has sent the put. `body` is None for a delete."""
        entry, first, *others = self.roles(bucket, key)
        path = f"{bucket}/keys/{key}"
        # A frozen owner cannot accept a connection, so the coordinator must have its links before.
        wait_until(lambda: ask(first, "GET", path + "?r=all")[0] == 404, "all owners answer")
        tell(signal.SIGSTOP, *others)
        put = send(entry, "PUT", path + "?r=1" * (bucket == "merge"), "once", "none")
        wait_until(lambda: ask(first, "GET", path + "?r=1")[0] == 200, "the first attempt")
        tell(signal.SIGSTOP, first, entry)
        tell(signal.SIGCONT, *others)
        wait_until(lambda: ask(others[0], "GET", path)[1] == b"once", "the value")
        context = ask(others[0], "GET", path)[2]
        self.assertEqual(ask(others[0], "PUT" if body else "DELETE", path, body, context)[0], 204)
        tell(signal.SIGCONT, entry)
        # On a slow machine, the node has been frozen for so long that it drops the request.
        with contextlib.suppress(ConnectionError):
            self.assertEqual(answer_of(put)[0], 204)
        self.thaw()
        wait_until(lambda: ask(entry, "GET", path + "?r=all")[0] < 500, "all owners")
        return ask(entry, "GET", path + "?r=all")[:2]

    def test_a_value_that_was_read_and_overwritten_does_not_return(self):
        for bucket in RESOLVERS:
            with self.subTest(bucket):
                self.assertEqual(self.overwrite_before_the_answer(bucket, "gone", None)[0], 404)
                self.assertEqual(self.overwrite_before_the_answer(bucket, "next", "new"),
                                 (200, b"new"))

    def count_answers_around(self, fault):
        """Several clients write a few keys of one owner, while `fault` hits that owner."""
        victim, statuses, has_ended = self.nodes[3], [], threading.Event()
        places = [(roles[0], f"{bucket}/keys/{key}")
                  for bucket in RESOLVERS for key in map(str, range(16))
                  if (roles := self.roles(bucket, key))[1] is victim]
        self.assertTrue(places)

        def write(entry, path):
            for _ in range(10_000):
                if has_ended.is_set():
                    break
                statuses.append(ask(entry, "PUT", path, "v")[:2])

        with concurrent.futures.ThreadPoolExecutor(2 * len(places)) as pool:
            writers = [pool.submit(write, *place) for place in 2 * places]
            try:
                wait_until(lambda: len(statuses) > 10 * len(writers), "the first writes")
                tell(fault, victim)
                before = len(statuses)
                wait_until(lambda: len(statuses) > before + 20 * len(writers), "further writes")
            finally:
                has_ended.set()
            for writer in writers:
                writer.result()
        return set(statuses)

    def test_a_frozen_owner_fails_no_put(self):
        self.assertEqual(self.count_answers_around(signal.SIGSTOP), {(204, b"")})

    def test_a_dead_owner_fails_no_put(self):
        self.assertEqual(self.count_answers_around(signal.SIGKILL), {(204, b"")})


if __name__ == "__main__":
    namespaces.enter()  # so that no other local cluster takes the ports of a node that is down
    unittest.main()
