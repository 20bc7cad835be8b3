"""What the programs in Python share."""

import contextlib
import os
import signal
import subprocess
import sys
import time

PATIENCE = int(os.environ["COTERIE_TEST_PATIENCE"])  # seconds


def wait_until(condition, what):
    deadline = time.monotonic() + PATIENCE
    while not condition():
        assert time.monotonic() < deadline, f"not seen within {PATIENCE} s: {what}"
        time.sleep(0.05)


def lose_a_node():
    print("midway", flush=True)
    input()


def expect(found, expected):
    assert found == expected, f"found {found}, expected {expected}"


@contextlib.contextmanager
def worker(*words):
    """Runs Python with these arguments beside the programs, and kills it with its children."""
    with subprocess.Popen([sys.executable, "-B", *words], stdin=subprocess.DEVNULL,
                          stdout=sys.stderr, cwd=os.path.dirname(os.path.abspath(__file__)),
                          process_group=0) as process:
        signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
        try:
            yield
        finally:
            os.killpg(process.pid, signal.SIGKILL)
