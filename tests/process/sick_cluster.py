"""A cluster with a node whose disk can get the faults of bad_syncs.cc."""

import os
import pathlib

from cluster import BUILD, COTERIE, Peer, run
from piloted_cluster import PilotedCluster


class SickCluster(PilotedCluster):
    """The disk of the third peer can get faults. No load runs."""

    def begin(self) -> Peer:
        sick = self.peers[2]
        sick.before = ["env", f"COTERIE_DISK_FAULTS={self.directory}",
                       "ASAN_OPTIONS=verify_asan_link_order=0"]
        for peer in self.peers[:2] + self.peers[3:]:
            peer.start()
        sick.start(os.path.abspath(os.path.join(BUILD, "tests/process/libbad_syncs.so")))
        self.wait_ready()
        self.wait_well()
        self.coterie("put", "key", "value", "--w", "3")
        return sick

    def fault(self, name: str) -> pathlib.Path:
        return pathlib.Path(self.directory, name)

    def coterie(self, *words: str) -> str:
        code, out, errors = run([COTERIE, *words, "--seed", self.peers[0].address("client")])
        if code != 0:
            raise AssertionError(f"coterie {words} ended with {code}: {errors}")
        return out
