"""`coterie lock` ends all processes of its program, with and without a terminal."""

import contextlib
import fcntl
import os
import pathlib
import signal
import subprocess
import termios
import time
import unittest

from cluster import COTERIE, Cluster, run, wait_until

# Starts processes that try to get away. All write their ids to the file $1.
FAMILY = r"""
stubborn='trap "" TERM HUP INT; echo $$ >> "$0"; exec sleep 60'
sh -c "$stubborn" "$1" &
setsid sh -c "$stubborn" "$1" &
(setsid sh -c "$stubborn" "$1" &)
echo $$ >> "$1"
"""
FAMILY_SIZE = 4


def lines(path):
    return path.read_text().split() if path.exists() else []


def exists(pid):
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
    return False


def guard_of(holder):
    return int(lines(pathlib.Path(f"/proc/{holder.pid}/task/{holder.pid}/children"))[0])


class Guard(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(
            Cluster(peers=1, extra='[[bucket]]\nname = "locks"\nkind = "linearizable"\n'))
        cls.cluster.start()
        cls.tool = [COTERIE, *cls.cluster.seeds(), "--bucket=locks"]

    def hold(self, script, at_terminal, time_to_live="4s", command="lock"):
        """Runs a script under a new lock, in a new session. Its $1 is the file `holder.file`."""
        name = f"job{time.monotonic_ns()}"
        keyboard, terminal = os.openpty()

        def enter_session():
            os.setsid()
            for number in (signal.SIGINT, signal.SIGQUIT, signal.SIGHUP):
                signal.signal(number, signal.SIG_DFL)
            if at_terminal:
                fcntl.ioctl(terminal, termios.TIOCSCTTY, 0)

        holder = subprocess.Popen(
            [*self.tool, command, "--time-to-live", time_to_live, name, "--", "sh", "-c", script,
             "sh", self.cluster.path(name)],
            stdin=subprocess.DEVNULL, stdout=terminal, stderr=terminal, preexec_fn=enter_session)
        os.close(terminal)
        holder.name, holder.file = name, pathlib.Path(self.cluster.path(name))
        holder.keyboard = self.enterContext(open(keyboard, "r+b", buffering=0))
        self.addCleanup(holder.wait)
        self.addCleanup(holder.kill)
        return holder

    def hold_family(self, at_terminal, **options):
        holder = self.hold(FAMILY + "wait", at_terminal, **options)
        wait_until(lambda: len(lines(holder.file)) == FAMILY_SIZE, "all processes")
        return holder

    def follow(self, holder):
        """Starts the next holder. Its program fails if a process of the first one is left."""
        check = 'for pid in $(cat "$0"); do ! kill -0 $pid 2> /dev/null || exit 9; done'
        follower = subprocess.Popen(
            [*self.tool, "lock", holder.name, "--", "sh", "-c", check, holder.file],
            stdin=subprocess.DEVNULL)
        self.addCleanup(follower.wait)
        self.addCleanup(follower.kill)
        return follower

    def test_nothing_is_left_for_the_next_holder_whatever_hits_the_command(self):
        def stop_both(holder):
            os.kill(guard_of(holder), signal.SIGSTOP)
            holder.send_signal(signal.SIGSTOP)

        blows = {"kill": lambda holder: holder.kill(),
                 "terminate": lambda holder: holder.terminate(),
                 "other signal": lambda holder: holder.send_signal(signal.SIGUSR1),
                 "stop": lambda holder: holder.send_signal(signal.SIGSTOP),
                 "kill the group": lambda holder: os.killpg(holder.pid, signal.SIGKILL),
                 "stop the group": lambda holder: os.killpg(holder.pid, signal.SIGSTOP),
                 "kill the guard": lambda holder: os.kill(guard_of(holder), signal.SIGKILL),
                 "stop the guard, too": stop_both}
        followers = {}
        for at_terminal in (False, True):
            for name, blow in blows.items():
                holder = self.hold_family(at_terminal, time_to_live="4s")
                blow(holder)
                followers[name, at_terminal] = self.follow(holder)
        for case, follower in followers.items():
            self.assertEqual(follower.wait(timeout=50), 0, case)

    def test_a_lock_that_is_taken_away_ends_all_processes(self):
        holder = self.hold_family(at_terminal=True)
        self.assertEqual(run([*self.tool, "delete", holder.name])[0], 0)
        self.assertEqual(holder.wait(timeout=50), 128 + signal.SIGTERM)
        self.assertEqual([pid for pid in lines(holder.file) if exists(pid)], [])

    def test_what_the_program_leaves_behind_ends_before_the_lock_is_free(self):
        holder = self.hold(
            FAMILY + f'until [ $(wc -l < "$1") = {FAMILY_SIZE} ]; do sleep 0.05; done; exit 7',
            at_terminal=False)
        wait_until(lambda: len(lines(holder.file)) == FAMILY_SIZE, "all processes")
        self.assertEqual(self.follow(holder).wait(timeout=50), 0)
        self.assertEqual(holder.wait(timeout=50), 7)

    def test_a_program_prompts_at_the_terminal_and_ends_with_it(self):
        endings = {signal.SIGINT: lambda keyboard: keyboard.write(b"\x03"),
                   signal.SIGHUP: lambda keyboard: keyboard.close()}
        for number, end in endings.items():
            holder = self.hold('read word < /dev/tty; echo $word > "$1"; exec sleep 60',
                               at_terminal=True, time_to_live="20s")
            holder.keyboard.write(b"secret\n")
            wait_until(lambda file=holder.file: lines(file) == ["secret"], "the typed word")
            end(holder.keyboard)
            self.assertEqual(holder.wait(timeout=50), 128 + number)
            self.assertEqual(run([*self.tool, "get", holder.name])[0], 3)

    def test_the_terminal_is_usable_after_a_program_was_killed(self):
        holder = self.hold('stty -echo < /dev/tty; echo $$ > "$1"; exec sleep 60',
                           at_terminal=True, time_to_live="20s")
        wait_until(lambda: lines(holder.file), "the prompt")
        self.assertFalse(termios.tcgetattr(holder.keyboard)[3] & termios.ECHO)
        os.kill(int(lines(holder.file)[0]), signal.SIGKILL)
        self.assertEqual(holder.wait(timeout=50), 128 + signal.SIGKILL)
        self.assertTrue(termios.tcgetattr(holder.keyboard)[3] & termios.ECHO)

    def test_the_next_program_of_a_leader_can_prompt_although_the_last_took_the_terminal(self):
        holder = self.hold(
            'if [ -e "$1" ]; then read word < /dev/tty; echo $word > "$1"; exit; fi;'
            'set -m; sh -c \'echo first > "$0"; exec sleep 60\' "$1"; exit',
            at_terminal=True, time_to_live="4s", command="elect")
        wait_until(lambda: lines(holder.file), "the first program")
        self.assertNotEqual(os.tcgetpgrp(holder.keyboard.fileno()), holder.pid)
        self.assertEqual(run([*self.tool, "delete", holder.name])[0], 0)
        holder.keyboard.write(b"second\n")
        self.assertEqual(holder.wait(timeout=50), 0)
        self.assertEqual(lines(holder.file), ["second"])

    def test_the_guard_has_another_name_than_the_command(self):
        holder = self.hold_family(at_terminal=False)
        for file in ("comm", "cmdline"):
            shown = pathlib.Path(f"/proc/{guard_of(holder)}/{file}").read_text()
            self.assertEqual(shown.rstrip("\0\n"), "lock-guard")


if __name__ == "__main__":
    unittest.main()
