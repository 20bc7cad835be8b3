"""Two sites in network namespaces, with a slow link between them that can be cut.

    east ── TUN ── forwarder ── TUN ── west
      └── veth ── the caller ── veth ──┘

The caller reaches both sites at once, also during a cut, and its own traffic is not counted.
The forwarder is this file, run as a program. It needs no netem, which some kernels lack.
"""

import collections
import contextlib
import fcntl
import json
import os
import random
import select
import struct
import subprocess
import sys
import time
from typing import Any, Self

HOSTS = {"east": "10.98.1.2", "west": "10.98.2.2"}
CALLER = "10.98.1.1"  # both sites reach the caller at this address
INSIDE = "--in-namespaces"
TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000
MTU = 1500
PACKETS_MOST = 20_000  # on their way in one direction; further ones are dropped
TURN_S = 0.001  # the forwarder sleeps this long after each turn, so that it works in batches

outside = "its namespaces were not entered"  # why there can be no link; empty within namespaces


def enter() -> None:
    """Runs this program again in namespaces that end with it. If that is refused, the program goes
    on, and `outside` has the reason."""
    global outside
    if INSIDE in sys.argv:
        sys.argv.remove(INSIDE)
        shell("mount -t tmpfs tmpfs /run")  # `ip netns` keeps its names there
        shell("ip link set lo up")
        outside = ""
        return
    command = ["unshare", "--net", "--mount"]
    if os.getuid() != 0:
        command += ["--user", "--map-root-user"]
    trial = "mount -t tmpfs tmpfs /run && ip netns add try && ip tuntap add try mode tun"
    done = subprocess.run([*command, "sh", "-c", trial], capture_output=True, text=True,
                          check=False)
    if done.returncode == 0:
        os.execvp("unshare", [*command, sys.executable, "-B", *sys.argv, INSIDE])
    outside = "no network namespaces or no TUN devices here: " + done.stderr.strip()


def shell(command: str) -> None:
    subprocess.run(command.split(), check=True, timeout=60)


def within(site: str) -> list[str]:
    """Returns the words that run a command in a site. The command keeps the process id."""
    return ["ip", "netns", "exec", site]


class Link:
    """Makes both sites and the link. Use it in a `with` statement, after enter()."""

    def __init__(self, delay_ms: float, seed: int = 1) -> None:
        self.settings = {"delay_ms": delay_ms, "loss": 0.0, "is_cut": False}
        self.seed = seed

    def __enter__(self) -> Self:
        if outside:
            raise RuntimeError(outside)
        with contextlib.ExitStack() as stack:
            self.forwarder = stack.enter_context(subprocess.Popen(
                [sys.executable, "-B", __file__, str(self.seed)], text=True, stdin=subprocess.PIPE,
                stdout=subprocess.PIPE))
            self.tell()  # the devices exist when the forwarder answers
            for site, other in zip(HOSTS, reversed(HOSTS)):
                add_site(stack, site, other)
            self.stack = stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self.forwarder.kill()  # before its devices go away
        self.forwarder.wait()
        self.stack.close()

    def tell(self, **changes: float) -> Any:
        assert self.forwarder.stdin and self.forwarder.stdout
        self.settings |= changes
        print(json.dumps(self.settings), file=self.forwarder.stdin, flush=True)
        return json.loads(self.forwarder.stdout.readline())

    def shape(self, delay_ms: float, loss: float) -> None:
        """Sets the delay of each direction, and the share of the packets that is lost."""
        self.tell(delay_ms=delay_ms, loss=loss)

    def cut(self) -> None:
        """Drops all packets silently, including those on their way."""
        self.tell(is_cut=True)

    def heal(self) -> None:
        self.tell(is_cut=False)

    def sent_bytes(self) -> dict[str, int]:
        """Returns the IP bytes that each site has sent into the link while it was not cut."""
        return dict(self.tell())

    def total_bytes(self) -> int:
        return sum(self.sent_bytes().values())


def add_site(stack: contextlib.ExitStack, site: str, other: str) -> None:
    host = HOSTS[site]
    shell(f"ip netns add {site}")
    stack.callback(shell, f"ip netns delete {site}")
    shell(f"ip link add {site} type veth peer name caller netns {site}")
    stack.callback(shell, f"ip link delete {site}")
    shell(f"ip address add {host.removesuffix('2')}1/24 dev {site}")
    shell(f"ip link set {site} up")
    shell(f"ip link set {site}-link netns {site}")
    for words in (f"address add {host}/24 dev caller", "link set caller up", "link set lo up",
                  f"link set {site}-link mtu {MTU} txqueuelen {PACKETS_MOST} up",
                  f"route add {HOSTS[other]} dev {site}-link src {host}",
                  f"route add {CALLER} dev caller"):
        shell(f"ip -netns {site} {words}")


class Direction:
    """The TUN device of a site, and the packets that have left the site but not yet arrived."""

    def __init__(self, site: str, seed: str) -> None:
        self.device = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
        fcntl.ioctl(self.device, TUNSETIFF,
                    struct.pack("16sH22x", f"{site}-link".encode(), IFF_TUN | IFF_NO_PI))
        self.random = random.Random(site + seed)
        self.packets: collections.deque[tuple[float, bytes]] = collections.deque()
        self.sent_bytes = 0

    def take(self, due: float, loss: float) -> None:
        with contextlib.suppress(BlockingIOError):
            for _ in range(PACKETS_MOST):
                packet = os.read(self.device, MTU)
                if packet[0] >> 4 != 4 or loss == 1:  # the kernel looks for IPv6 routers
                    continue
                self.sent_bytes += len(packet)
                if self.random.random() >= loss and len(self.packets) < PACKETS_MOST:
                    self.packets.append((due, packet))

    def deliver(self, now: float, device: int) -> None:
        while self.packets and self.packets[0][0] <= now:
            os.write(device, self.packets.popleft()[1])


def forward(seed: str) -> None:
    """Reads settings from standard input until it ends. Answers each line with the byte counts."""
    sites = {site: Direction(site, seed) for site in HOSTS}
    east, west = sites.values()
    delay_s, loss = 0.0, 1.0
    while True:
        dues = [each.packets[0][0] for each in (east, west) if each.packets]
        ready = select.select([0, east.device, west.device], [], [],
                              max(0, min(dues) - time.monotonic()) if dues else None)[0]
        now = time.monotonic()
        for sender, receiver in ((east, west), (west, east)):
            if sender.device in ready:
                sender.take(now + delay_s, loss)
            sender.deliver(now, receiver.device)
        if 0 in ready:
            if not (line := sys.stdin.readline()):
                return
            settings = json.loads(line)
            delay_s, loss = settings["delay_ms"] / 1000, settings["loss"]
            if settings["is_cut"]:
                loss = 1
                east.packets.clear()
                west.packets.clear()
            print(json.dumps({site: each.sent_bytes for site, each in sites.items()}), flush=True)
        time.sleep(TURN_S)


if __name__ == "__main__":
    with contextlib.suppress(KeyboardInterrupt):
        forward(sys.argv[1])
