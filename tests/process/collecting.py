"""What collect_test.py and kafka_test.py share."""

import json
import signal
import subprocess
import unittest

from cluster import COTERIE, PATIENCE, run, wait_until

DONE, FAILED, USAGE, UNAVAILABLE = 0, 1, 2, 5


def buckets(*names, settings=""):
    """Returns the configuration of buckets. Those whose names end with -lin are linearizable."""
    return "".join(f'[[bucket]]\nname = "{name}"\n{settings}' +
                   ('kind = "linearizable"\n' if name.endswith("-lin") else "") for name in names)


class Running:
    """A command in the background, whose standard input is a pipe."""

    def __init__(self, command, log):
        self.log = log
        with open(log, "wb") as errors:
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                            stderr=errors, bufsize=0)

    def errors(self):
        with open(self.log, encoding="utf-8") as errors:
            return errors.read()

    def wait_for(self, text):
        wait_until(lambda: text in self.errors(), f"the message {text!r}")

    def end(self, number=signal.SIGTERM):
        """Sends a signal. Returns the exit code."""
        self.process.send_signal(number)
        code = self.process.wait(timeout=PATIENCE)
        self.process.stdin.close()
        self.process.stdout.close()
        return code


class CollectingTest(unittest.TestCase):
    cluster = None

    def command(self, verb, bucket, *words):
        return [COTERIE, verb, f"--seed={self.cluster.peers[0].address('client')}", "-b", bucket,
                *words]

    def coterie(self, *words, code=DONE):
        """Returns standard output and standard error."""
        done = run(self.command(*words))
        self.assertEqual(done[0], code, done)
        return done[1:]

    def start(self, *words):
        running = Running(self.command(*words),
                          self.cluster.path(f"errors-{self._testMethodName}-{words[1]}"))
        self.addCleanup(running.end, signal.SIGKILL)
        return running

    def export(self, bucket):
        return [json.loads(line)
                for line in self.coterie("export", bucket, "--json")[0].splitlines()]

    def records(self, bucket):
        """Returns key, sort key and value, once for each sibling."""
        return sorted((each["key"], each.get("sort_key", ""), each["value"])
                      for each in self.export(bucket))

    def values(self, bucket):
        return sorted(value for _, _, value in self.records(bucket))

    def wait_for_values(self, bucket, values, reader=None):
        try:
            wait_until(lambda: self.values(bucket) == sorted(values), f"the values {values[:9]}")
        except AssertionError as error:
            said = f". Its reader has said:\n{reader.errors()}" if reader else ""
            self.fail(f"{error}; the bucket {bucket} has {self.values(bucket)[:9]}{said}")
