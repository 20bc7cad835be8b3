"""Programs that the runner starts: each with a time limit, and all of them ended on Ctrl-C."""

import concurrent.futures
import contextlib
import os
import pathlib
import signal
import subprocess
import threading
import time

from . import seconds

NICENESS = "12"
LEAST_WAIT_S = 0.1
GRACE_S = 10  # between being asked to end and being killed


class Interrupted(Exception):
    """The run is being ended, so nothing new is started."""


class Programs:
    """Keeps track of the programs that run now, so that end_all() reaches every one of them.

    Each program leads a process group of its own, which its children share."""

    def __init__(self):
        self._lock = threading.Lock()
        self._running = set()
        self._is_ending = False

    def run(self, command, env, workdir, limit_s=None, name=None, yields=False):
        """Runs a program. Returns its output, exit code and seconds. Kills it and its children
        if it takes longer than its limit, not counting its waits for a core. Its times are recorded
        under `name`. A program that `yields` gets a core mainly when no other program wants it."""
        began = time.monotonic()
        if yields:
            command = ["nice", "-n", NICENESS, *command]
        with self._lock:
            if self._is_ending:
                raise Interrupted
            process = subprocess.Popen(command, env=env, cwd=workdir, text=True, errors="replace",
                                       stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                       stderr=subprocess.STDOUT, start_new_session=True)
            self._running.add(process)
        try:
            if yields:
                lower_session(process)
            output, cpu_seconds = finish(process, limit_s)
        finally:
            with self._lock:
                self._running.discard(process)
        if self._is_ending:
            raise Interrupted  # its output is useless now
        spent = time.monotonic() - began
        if name:
            seconds.record(name, spent, cpu_seconds)
        return output, process.returncode, spent

    def end_on(self, *signals):
        """Lets these signals end the run. Every run() then raises Interrupted."""
        for number in signals:
            # This needs a thread: the signal may have interrupted run() while it holds the lock.
            signal.signal(number, lambda *_: threading.Thread(target=self.end_all).start())

    def end_all(self):
        """Ends all programs and starts no new ones. SIGINT comes first, so tests can clean up."""
        with self._lock:
            self._is_ending = True
            running = list(self._running)
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGKILL):
            for process in running:
                send(process, number)
            deadline = time.monotonic() + GRACE_S / 2
            while self._running and time.monotonic() < deadline:
                time.sleep(0.05)


def lower_session(process):
    """Linux may share the cores equally between sessions. `nice` then counts only within one."""
    for _ in range(10):
        try:
            pathlib.Path(f"/proc/{process.pid}/autogroup").write_text(NICENESS)
            return
        except BlockingIOError:  # a user may do this ten times a second
            time.sleep(0.1)
        except OSError:
            return


def seconds_without_a_core(process, proc="/proc"):
    """Returns the longest time that a thread of the program has waited for a core; 0 if unknown."""
    nanoseconds = [0]
    with contextlib.suppress(OSError):  # the program may end meanwhile
        for thread in pathlib.Path(proc, str(process.pid), "task").iterdir():
            with contextlib.suppress(OSError):  # a thread may end meanwhile
                nanoseconds.append(int((thread / "schedstat").read_text().split()[1]))
    return max(nanoseconds) / 1e9


def finish(process, limit_s):
    """Waits for a program. Returns its output, and the CPU seconds of it and its children."""
    has_ended = threading.Event()

    def end_if_late():
        began, left_s = time.monotonic(), limit_s
        while left_s is None or left_s > 0:
            if has_ended.wait(left_s and max(left_s, LEAST_WAIT_S)):
                return ""
            left_s = began + limit_s + seconds_without_a_core(process) - time.monotonic()
        send(process, signal.SIGTERM)  # this makes doctest name the test case
        if not has_ended.wait(GRACE_S):
            send(process, signal.SIGKILL)
        return f"\nkilled: it ran longer than its limit of {limit_s} s"

    with concurrent.futures.ThreadPoolExecutor(1) as pool, process.stdout:
        note = pool.submit(end_if_late)
        try:
            output = process.stdout.read()
            _, status, usage = os.wait4(process.pid, 0)
        finally:
            has_ended.set()
    process.returncode = os.waitstatus_to_exitcode(status)
    return output + note.result(), usage.ru_utime + usage.ru_stime


def send(process, number):
    """Sends a signal to the program's whole process group, which may be gone already."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, number)


PROGRAMS = Programs()
run_limited = PROGRAMS.run
