"""Disks that a test can fill. The test program must have entered its namespaces."""

import contextlib
import os

import namespaces


class OwnDisks:
    """Mixed into a cluster, this gives each peer a disk of `disk_mib`."""

    def make_peers(self, count, first=0):
        peers = super().make_peers(count, first)
        for peer in peers:
            os.mkdir(peer.data)
            namespaces.shell(f"mount -t tmpfs -o size={self.disk_mib}m tmpfs {peer.data}")
            peer.data = os.path.join(peer.data, "data")
        return peers

    def __exit__(self, *details):
        for peer in self.peers:
            namespaces.shell(f"umount --lazy {os.path.dirname(peer.data)}")
        super().__exit__(*details)


def fill_disk(peer):
    """Fills the peer's disk, as another program would. Returns that program's file."""
    path = os.path.join(os.path.dirname(peer.data), "other")
    with open(path, "ab", buffering=0) as out, contextlib.suppress(OSError):
        while True:
            out.write(bytes(65536))
    return path
