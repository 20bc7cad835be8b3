"""Peers in network namespaces of their own, so that links can be cut and disks be small.

enter() moves the test program into namespaces that end with it: nothing that it mounts, adds or
filters is seen outside, and nothing of it stays.
"""

import contextlib
import json
import os
import subprocess
import sys
import unittest

from cluster import DOORS, Cluster, Peer, run

import bridge  # cluster.py has put its folder on the path

INSIDE = "--in-namespaces"
SLOW_LINK = os.path.join(os.path.dirname(os.path.abspath(__file__)), "slow_link.py")

outside = "its namespaces were not entered"  # why tests are skipped; empty within namespaces


def enter():
    """Runs this program again in namespaces of its own. If that is refused, the program goes on,
    and each NamespacedCluster skips its test."""
    global outside
    if INSIDE in sys.argv:
        sys.argv.remove(INSIDE)
        outside = ""
        # Also hides the host's /run: `ip netns` keeps its names there.
        shell("mount -t tmpfs tmpfs /run")
        shell("ip link set lo up")
        return
    command = ["unshare", "--net", "--mount"]
    if os.getuid() != 0:
        command += ["--user", "--map-root-user"]
    code, _, errors = run([*command, "sh", "-c", "mount -t tmpfs tmpfs /run && ip netns add try "
                           "&& ip netns exec try nft add table inet try"])
    if code == 0:
        os.execvp("unshare", [*command, sys.executable, "-B", *sys.argv, INSIDE])
    outside = "no network namespaces here: " + errors.strip()


def shell(command):
    """Runs a short command that must work."""
    subprocess.run(command.split(), check=True, capture_output=True, text=True, timeout=60)


class NamespacedCluster(Cluster):
    """Peers that each have a network namespace, connected by a bridge. Their disks may be small."""

    def __init__(self, disk_mib=None, **options):
        if outside:
            raise unittest.SkipTest(outside)
        self.disk_mib = disk_mib
        self.proxies = []
        bridge.add()
        super().__init__(**options)

    def make_peers(self, count):
        peers = []
        for index in range(count):
            name = f"peer{index}"
            host = bridge.add_host(name, index)
            peer = Peer(self.directory, name, range(7400, 7400 + len(DOORS)), host,
                        ["ip", "netns", "exec", name])
            if self.disk_mib:
                disk = self.path(name + "-disk")
                os.mkdir(disk)
                shell(f"mount -t tmpfs -o size={self.disk_mib}m tmpfs {disk}")
                peer.data = os.path.join(disk, "data")
            peers.append(peer)
        return peers

    def __exit__(self, kind, *_):
        try:
            for proxy in self.proxies:
                proxy.kill()
                proxy.wait()
                proxy.stdout.close()
            for peer in self.peers:
                if peer.is_running():
                    peer.kill()
                if self.disk_mib:
                    shell(f"umount {os.path.dirname(peer.data)}")
                shell(f"ip link delete {peer.name}")
                shell(f"ip netns delete {peer.name}")
        finally:
            shell("ip link delete bridge")
            super().__exit__(kind)

    def cut(self, sender, receiver):
        """From now on, `receiver` gets nothing that `sender` sends."""
        bridge.cut(sender.host, receiver.name)

    def cut_port(self, sender, receiver, door, verdict="drop"):
        """Applies the nft verdict to all that `sender` sends to this TCP port of `receiver`."""
        shell(f"ip netns exec {receiver.name} nft add rule inet cut input "
              f"ip saddr {sender.host} tcp dport {receiver.ports[door]} {verdict}")

    def isolate(self, peer):
        """Cuts a peer off from all other peers, both ways. Clients still reach it."""
        for other in self.peers:
            if other is not peer:
                self.cut(peer, other)
                self.cut(other, peer)

    def join(self):
        """Repairs all links."""
        for peer in self.peers:
            bridge.heal(peer.name)

    def slow_down(self, peer, door, delay_ms):
        """Delays new connections to this door of the peer, by `delay_ms` each way. Existing
        connections stay quick."""
        port = peer.ports[door]
        proxy_port = port + 1000
        proxy = subprocess.Popen([*peer.before, sys.executable, "-B", SLOW_LINK, str(proxy_port),
                                  peer.address(door), str(delay_ms)],
                                 stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True)
        self.proxies.append(proxy)
        if proxy.stdout.readline().strip() != "ready":
            raise AssertionError(f"the proxy before {peer.address(door)} does not start")
        inside = f"ip netns exec {peer.name} nft add"
        shell(f"{inside} table ip slow")
        shell(f"{inside} chain ip slow come {{type nat hook prerouting priority -100;}}")
        shell(f"{inside} rule ip slow come tcp dport {port} counter redirect to :{proxy_port}")

    def slowed_connections(self, peer):
        """Returns how many connections came to the peer's slow doors."""
        _, out, _ = run([*peer.before, "nft", "-j", "list", "table", "ip", "slow"])
        return sum(part["counter"]["packets"] for item in json.loads(out)["nftables"]
                   for part in item.get("rule", {}).get("expr", []) if "counter" in part)

    def enlarge_disk(self, peer, disk_mib):
        """Enlarges the peer's full disk."""
        shell(f"mount -o remount,size={disk_mib}m {os.path.dirname(peer.data)}")

    def fill_disk(self, peer):
        """Fills the peer's disk. Returns the file to remove to make room again."""
        ballast = os.path.join(os.path.dirname(peer.data), "ballast")
        # A buffer that cannot be flushed would fail again when the file is closed.
        with open(ballast, "ab", buffering=0) as out, contextlib.suppress(OSError):
            while True:
                out.write(bytes(65536))
        return ballast
