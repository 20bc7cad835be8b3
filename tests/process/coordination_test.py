"""Locks, elections and conditions, as scripts use them, with three peers."""

import json
import os
import re
import signal
import subprocess
import time
import unittest

from cluster import BUILD, COTERIE, PATIENCE, SLOWNESS, Cluster, run, wait_until

DONE, FAILED, USAGE, NOT_FOUND = 0, 1, 2, 3
TIME_TO_LIVE = round(4 * SLOWNESS)  # seconds

# Writes its token to a record again and again, until the record has a newer token.
WRITER = r"""
while :; do
  seen=$(coterie get --bucket locks --json fence)
  newest=$(echo "$seen" | sed -n 's/.*"value":"\([0-9]*\)".*/\1/p')
  revision=$(echo "$seen" | sed 's/.*"revision":\([0-9]*\).*/\1/')
  if [ "${newest:-0}" -gt "$COTERIE_TOKEN" ]; then echo "refused $COTERIE_TOKEN"; exit 9; fi
  if coterie put --bucket locks --if-revision "$revision" fence "$COTERIE_TOKEN" 2> /dev/null; then
    echo "wrote $COTERIE_TOKEN"
  fi
done
"""


class Running(subprocess.Popen):
    """A command that runs while the test goes on. Its output goes to a file."""

    def __init__(self, command, out, env):
        self.out = out
        with open(out, "w", encoding="utf-8") as file:
            super().__init__(command, env=env, stdin=subprocess.DEVNULL, stdout=file, stderr=file)

    def text(self):
        with open(self.out, encoding="utf-8") as file:
            return file.read()

    def wait_for_start(self):
        """Waits until the command has a connection, or has ended."""
        sockets = ["find", f"/proc/{self.pid}/fd", "-lname", "socket:*"]
        wait_until(lambda: self.poll() is not None or run(sockets)[1], "a connection")

    def end(self):
        if self.poll() is None:
            self.send_signal(signal.SIGCONT)
            self.terminate()
        self.wait(timeout=PATIENCE)


class Coordination(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(extra='[[bucket]]\nname = "locks"\nkind = "linearizable"\n')
        cls.cluster.__enter__()
        cls.addClassCleanup(cls.cluster.__exit__, None)
        cls.cluster.start()
        seeds = ",".join(peer.address("client") for peer in cls.cluster.peers)
        cls.env = {**os.environ, "COTERIE_SEEDS": seeds,
                   "PATH": os.path.abspath(BUILD) + ":" + os.environ["PATH"]}

    def ends(self, code, command, *words):
        """Runs a command that has to end with this code. Returns its two outputs."""
        done = subprocess.run([COTERIE, command, "--bucket", "locks", *words], text=True,
                              env=self.env, capture_output=True, check=False, timeout=PATIENCE,
                              stdin=subprocess.DEVNULL)
        self.assertEqual(done.returncode, code, (words, done.stdout, done.stderr))
        return done.stdout, done.stderr

    def start(self, command, *words):
        out = self.cluster.path(f"{command}{time.monotonic_ns()}")
        process = Running([COTERIE, command, "--bucket", "locks", *words], out, self.env)
        self.addCleanup(process.end)
        return process

    def hold(self, name, program="echo $COTERIE_TOKEN; exec sleep 60", command="lock"):
        """Starts a program that runs while it holds a lock."""
        return self.start(command, "--time-to-live", f"{TIME_TO_LIVE}s", name, "--", "sh", "-c",
                          program)

    def token_of(self, process):
        wait_until(lambda: re.match(r"\d+\n", process.text()), "a holder of the lock")
        return int(process.text().split("\n", 1)[0])

    def test_a_condition_that_fails_shows_what_is_there(self):
        self.ends(DONE, "put", "--if-absent", "name", "ann")
        _, err = self.ends(FAILED, "put", "--if-absent", "name", "bob")
        self.assertIn('the value "ann"', err)
        out, _ = self.ends(DONE, "get", "--json", "name")
        revision = json.loads(out)["revision"]
        self.ends(DONE, "put", "--if-revision", str(revision), "name", "carl")
        out, _ = self.ends(FAILED, "put", "--json", "--if-revision", str(revision), "name", "dora")
        shown = json.loads(out)
        self.assertEqual(shown["error"]["code"], "condition_failed")
        self.assertEqual(shown["now"]["value"], "carl")
        self.assertGreater(shown["now"]["revision"], revision)
        self.ends(DONE, "put", "--if-revision", "0", "new name", "eve")

    def test_an_eventual_bucket_has_no_conditions(self):
        done = subprocess.run([COTERIE, "put", "--if-absent", "name", "ann"], text=True,
                              env=self.env, capture_output=True, check=False, timeout=PATIENCE)
        self.assertEqual(done.returncode, USAGE)
        self.assertIn("linearizable", done.stderr)

    def test_sums(self):
        self.assertEqual(self.ends(DONE, "add", "stock", "5")[0], "5\n")
        self.assertEqual(self.ends(DONE, "add", "stock", "-7")[0], "-2\n")
        self.ends(DONE, "put", "word", "x")
        self.assertIn("not a whole number", self.ends(USAGE, "add", "word", "1")[1])

    def test_bounds(self):
        self.assertEqual(self.ends(DONE, "add", "--if-at-most", "0", "tea", "1")[0], "1\n")
        self.assertEqual(self.ends(DONE, "add", "--if-at-least", "1", "tea", "-1")[0], "0\n")
        _, errors = self.ends(FAILED, "add", "--if-at-least", "1", "tea", "-1")
        self.assertIn('the value "0"', errors)
        for words in (["--if-at-least", ""], ["--if-at-least", "2", "--if-at-most", "1"],
                      ["--if-at-most", "9" * 20], ["--if-at-most", "1", "--field", "f"]):
            self.ends(USAGE, "add", *words, "tea", "-1")
        self.assertEqual(self.ends(DONE, "get", "tea")[0], "0")

    def test_prechecks(self):
        for bucket in ("default", "locks"):
            def code(*words, bucket=bucket):
                return run([COTERIE, *words, "--bucket", bucket], env=self.env)[0]

            self.assertEqual([code("put", "--precheck", "absent", "page", text) for text in "ab"],
                             [DONE, FAILED])
            read = run([COTERIE, "get", "--json", "--bucket", bucket, "page"], env=self.env)[1]
            unchanged = ["--precheck", "unchanged", "--context", json.loads(read)["context"]]
            self.assertEqual([code("put", *unchanged, "page", "c"),
                              code("delete", *unchanged, "page"),
                              code("put", "--precheck", "unchanged", "page", "d"),
                              code("delete", "--precheck", "absent", "page")],
                             [DONE, FAILED, USAGE, USAGE])

    def test_a_watch_sees_each_state_that_stays(self):
        self.ends(DONE, "put", "watched", "one")
        watch = self.start("watch", "watched")
        for value in ("one", "two", "three"):
            self.ends(DONE, "put", "watched", value)
            wait_until(lambda end=value + "\n": watch.text().endswith(end), value)
        waiting = self.start("watch", "--after-revision", "0", "not yet there")
        waiting.wait_for_start()
        self.ends(NOT_FOUND, "get", "not yet there")
        self.assertIsNone(waiting.poll())
        self.ends(DONE, "put", "not yet there", "now")
        self.assertEqual(waiting.wait(timeout=PATIENCE), DONE)
        self.assertEqual(waiting.text(), "now\n")

    def test_a_lock_passes_exit_codes_on_and_is_free_afterwards(self):
        self.ends(7, "lock", "codes", "--", "sh", "-c", "exit 7")
        self.ends(127, "lock", "codes", "--", "no such program")
        self.ends(128 + signal.SIGKILL, "lock", "codes", "--", "sh", "-c", "kill -9 $$")
        self.ends(NOT_FOUND, "get", "codes")

    def test_a_lock_ends_with_its_program_although_the_caller_ignores_sigchld(self):
        done = subprocess.run(["env", "--ignore-signal=CHLD", COTERIE, "lock", "--bucket", "locks",
                               "ignored", "--", "sh", "-c", "exit 7"],
                              env=self.env, check=False, timeout=PATIENCE, stdin=subprocess.DEVNULL)
        self.assertEqual(done.returncode, 7)

    def test_a_lock_does_not_replace_other_data(self):
        for command, key, where in (("lock", "settings", ""), ("elect", "contract", "lease")):
            self.ends(DONE, "put", key, "precious", "--sort-key", where)
            self.assertIn("not a lock", self.ends(USAGE, command, key, "--", "true")[1])
            self.assertEqual(self.ends(DONE, "get", key, "--sort-key", where)[0], "precious")

    def test_a_command_that_has_changed_a_key_says_goodbye(self):
        def calls():
            return sum(peer.metric("coterie_applies_total")
                       for peer in self.cluster.peers)

        before = calls()
        self.ends(DONE, "add", "greeted", "1")
        wait_until(lambda: calls() >= before + 2, "the addition and the goodbye")

    def test_only_one_holds_a_lock(self):
        first = self.hold("one")
        token = self.token_of(first)
        _, err = self.ends(FAILED, "lock", "--wait", "0", "one", "--", "true")
        self.assertIn("is held by", err)
        second = self.hold("one")
        first.terminate()
        self.assertEqual(first.wait(timeout=PATIENCE), 128 + signal.SIGTERM)
        self.assertGreater(self.token_of(second), token)

    def test_the_next_one_takes_over_when_a_holder_dies(self):
        first = self.hold("dies")
        token = self.token_of(first)
        second = self.hold("dies")
        second.wait_for_start()
        self.ends(FAILED, "lock", "--wait", "500ms", "dies", "--", "true")
        self.assertEqual(second.text(), "")
        first.kill()
        self.assertGreater(self.token_of(second), token)

    def test_a_program_ends_before_its_lock_is_lost(self):
        """A majority of the peers stops, so nobody can renew."""
        holder = self.hold("lost", 'trap "" TERM; echo $COTERIE_TOKEN; '
                                   'while :; do date "+alive at %s.%N"; sleep 0.1; done')
        self.token_of(holder)
        stopped = self.cluster.peers[:2]
        for peer in stopped:
            peer.signal(signal.SIGSTOP)
        lost_by = time.time() + TIME_TO_LIVE
        try:
            wait_until(lambda: "may be lost" in holder.text(), "the warning")
            wait_until(lambda: not self.runs_below(holder.pid), "the end of the program")
            self.assertLess(float(re.findall(r"alive at (.*)", holder.text())[-1]), lost_by)
        finally:
            for peer in stopped:
                peer.signal(signal.SIGCONT)
        self.assertEqual(holder.wait(timeout=PATIENCE), 128 + signal.SIGKILL)

    @staticmethod
    def runs_below(pid):
        with open(f"/proc/{pid}/task/{pid}/children", encoding="utf-8") as children:
            return children.read().split()

    def test_a_leader_that_was_stopped_campaigns_again(self):
        first = self.hold("leader", command="elect")
        token = self.token_of(first)
        second = self.hold("leader", command="elect")
        first.send_signal(signal.SIGSTOP)
        newer = self.token_of(second)
        self.assertGreater(newer, token)
        first.send_signal(signal.SIGCONT)
        wait_until(lambda: "waiting to be the leader again" in first.text(), "a new campaign")
        second.terminate()
        wait_until(lambda: re.search(r"again\n\d+\n", first.text()), "the first one's return")
        self.assertGreater(int(first.text().split()[-1]), newer)

    def test_no_write_with_an_old_token_follows_one_with_a_newer(self):
        def tokens():
            return [int(word) for word in watch.text().split() if word.isdigit()]

        watch = self.start("watch", "fence")
        holder = self.hold("fenced")
        # This writer has the holder's token, but runs elsewhere. It goes on without the lock.
        first = Running(["sh", "-c", WRITER], self.cluster.path("writer"),
                        {**self.env, "COTERIE_TOKEN": str(self.token_of(holder))})
        self.addCleanup(first.end)
        wait_until(lambda: "wrote" in first.text(), "a write of the first holder")
        wait_until(tokens, "the first token in the watch")
        holder.send_signal(signal.SIGSTOP)
        second = self.hold("fenced", WRITER)
        wait_until(lambda: "wrote" in second.text(), "a write of the second holder")
        wait_until(lambda: "refused" in first.text(), "the end of the first holder's writes")
        second.end()
        wait_until(lambda: len(set(tokens())) > 1, "the second token in the watch")
        watch.end()
        self.assertEqual(tokens(), sorted(tokens()))
        self.assertEqual(len(set(tokens())), 2)

    def test_the_example_of_the_documentation_runs(self):
        done = subprocess.run([os.path.join(BUILD, "client/coterie-coordination-example"),
                               *self.env["COTERIE_SEEDS"].split(",")], text=True,
                              capture_output=True, check=False, timeout=PATIENCE)
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        self.assertEqual(done.stdout, "user 1 has the name\n1 visits\n"
                         "the balances are 30 and 70\nthe report is written\n"
                                      "the leader is 10.0.0.7:80\n")


if __name__ == "__main__":
    unittest.main()
