"""Ports for peers on this machine."""

import contextlib
import fcntl
import itertools
import os
import random
import socket
import tempfile

RANGE = "/proc/sys/net/ipv4/ip_local_port_range"
LOWEST = 32_768  # `cluster-admin local --free-ports` chooses lower ports, and takes no locks
# A port is free until its peer starts, so two tests could choose the same one. A process therefore
# locks one byte of this file for each port that it has chosen, until it ends.
LOCKS = os.open(os.path.join(tempfile.gettempdir(), f"coterie-ports-{os.getuid()}"),
                os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW, 0o600)
chosen = set()


def free_ports(count):
    """Returns free ports, which no running test has been given before.

    They are outside the range from which the kernel chooses ports by itself. So no other program
    gets a peer's port while the peer is down.
    """
    with open(RANGE, encoding="ascii") as file:
        first, last = map(int, file.read().split())
    outside = range(max(LOWEST, last + 1), 65_536) or range(10_000, first)
    # If no such port is left, 0 lets the kernel choose one.
    candidates = itertools.chain(random.sample(outside, len(outside)), itertools.repeat(0))
    with contextlib.ExitStack() as stack:
        return [take(stack, candidates) for _ in range(count)]


def take(stack, candidates):
    """Returns the first candidate that is free for TCP and UDP. `stack` closes it later."""
    for candidate in candidates:
        if candidate in chosen:
            continue
        tcp = stack.enter_context(socket.socket())
        udp = stack.enter_context(socket.socket(type=socket.SOCK_DGRAM))
        with contextlib.suppress(OSError):
            tcp.bind(("127.0.0.1", candidate))
            port = tcp.getsockname()[1]
            udp.bind(("127.0.0.1", port))
            fcntl.lockf(LOCKS, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, port)
            chosen.add(port)
            return port
    raise AssertionError("candidates never end")
