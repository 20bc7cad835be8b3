"""The steps that `moving` measures. A step is a generator with three parts. The first prepares it.
The second is measured, and yields the bytes that it has moved. The third tidies up."""

import argparse
import json
import math
import os
import resource
import shutil
import subprocess
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from open_loop import wait_until
from peers import Cluster, Failed, Peer, call

BUCKET = "moved"
KEY_BYTES = 17  # length of coterie-bench's keys: "bench" and twelve digits
SMALL_RECORDS = 5000
# `free` ends when no old owner needs more than this times the new node's space for a record.
SPACE_AIM = 1.15
Step = Iterator[float]


class Usage(NamedTuple):
    cpu_seconds: float = 0
    read_bytes: float = 0
    written_bytes: float = 0

    def __sub__(self, other: "Usage") -> "Usage":
        return Usage(*(mine - theirs for mine, theirs in zip(self, other)))


def usage_of(peer: Peer) -> Usage:
    with open(f"/proc/{peer.process.pid}/stat", encoding="ascii") as file:
        ticks = sum(map(int, file.read().rsplit(")", 1)[1].split()[11:13]))
    with open(f"/proc/{peer.process.pid}/io", encoding="ascii") as file:
        counts = {name: int(count) for name, count in (line.split(":") for line in file)}
    return Usage(ticks / os.sysconf("SC_CLK_TCK"), counts["read_bytes"], counts["write_bytes"])


def output_of(command: list[str], given: bytes = b"") -> bytes:
    done = subprocess.run(command, input=given, capture_output=True, check=False)
    if done.returncode != 0:
        raise Failed(f"{' '.join(command)}: {(done.stdout + done.stderr)[-1500:]!r}")
    return done.stdout


class Site:
    """A cluster with its data, and the commands that the steps need."""

    def __init__(self, options: argparse.Namespace, cluster: Cluster) -> None:
        self.options, self.cluster = options, cluster
        sizes = [int(size) for size in options.value_size.split("-")]
        self.record_bytes = KEY_BYTES + sum(sizes) / len(sizes)
        self.backups = os.path.join(cluster.directory, "backups")
        self.added = 0
        self.notes: dict[str, Any] = {}

    def take_notes(self) -> dict[str, Any]:
        notes, self.notes = self.notes, {}
        return notes

    def usage(self) -> Usage:
        """Returns what the running nodes and all ended programs have used so far."""
        ended = resource.getrusage(resource.RUSAGE_CHILDREN)
        parts = [Usage(ended.ru_utime + ended.ru_stime, ended.ru_inblock * 512,
                       ended.ru_oublock * 512)]
        parts += [usage_of(peer) for peer in self.cluster.peers if peer.is_running()]
        return Usage(*map(sum, zip(*parts)))

    def bench_command(self, *more: str) -> list[str]:
        # The first two nodes stay through all steps.
        seeds = ",".join(peer.address("client") for peer in self.cluster.peers[:2])
        return [self.options.bench, "--json", "--seed", seeds, "--bucket", BUCKET, "--records",
                str(self.options.records), "--value-size", self.options.value_size, *more]

    def admin(self, *words: str) -> Any:
        return json.loads(output_of([self.options.admin, *words, "--json", "--node",
                                     self.cluster.peers[0].address("admin")]))

    def tool(self, *words: str, given: bytes = b"") -> bytes:
        return output_of([self.options.tool, *words, "--seed",
                          self.cluster.peers[0].address("client")], given)

    def load(self) -> None:
        call(self.bench_command("--load-only", "--pipeline", "16"))

    def add_bucket(self, name: str, records: int) -> float:
        """Makes a bucket of JSON values, and returns their bytes."""
        self.admin("bucket", "create", name, "--resolver", "lww")
        orders = ({"customer": i * 7919 % 10007, "note": "x" * 80} for i in range(records))
        lines = "".join(f"order{i}\t{json.dumps(each)}\n" for i, each in enumerate(orders)).encode()
        self.tool("import", "--bucket", name, "--format", "tsv", given=lines)
        return len(lines)

    def files(self) -> Iterator[int]:
        for peer in self.cluster.peers:
            for folder, _, names in os.walk(peer.data):
                for name in names:
                    try:
                        file = os.open(os.path.join(folder, name), os.O_RDONLY)
                    except OSError:
                        continue  # a merge has removed it, or it is a socket
                    yield file
                    os.close(file)

    def read_files(self) -> None:
        for file in self.files():
            while os.read(file, 1 << 20):
                pass

    def stop(self, peers: list[Peer]) -> None:
        for peer in peers:
            peer.end()
        for peer in peers:
            peer.stop()

    def start(self) -> None:
        for peer in self.cluster.peers:
            peer.start(self.options.node)
        self.cluster.wait_ready()
        self.wait(self.is_well, "all is well")

    def restart(self, drops_files: bool) -> None:
        self.stop(self.cluster.peers)
        if drops_files:
            self.cluster.drop_files()
        self.start()

    def wait(self, condition: Callable[[], object], what: str, pause: float = 0.2) -> None:
        def slowly() -> object:
            time.sleep(pause)  # the questions must not disturb the measurement
            return condition()
        wait_until(slowly, what, self.options.longest)

    def is_well(self) -> bool:
        return all((peer.get("/v1/status") or {}).get("verdict", {}).get("level") == "ok"
                   for peer in self.cluster.peers)

    def id_of(self, peer: Peer) -> str:
        return next(str(node["id"]) for node in self.admin("members")["nodes"]
                    if peer.address("gossip") in json.dumps(node))

    def add_peer(self) -> Peer:
        self.added += 1
        peer = self.cluster.add(f"new{self.added}")
        self.wait(lambda: peer.get_text("/v1/status"), "the new node waits to be joined")
        return peer

    def forget(self, peer: Peer) -> None:
        self.stop([peer])
        self.cluster.peers.remove(peer)
        shutil.rmtree(peer.data)

    def commit(self) -> None:
        plan = self.admin("plan")["plan"]
        self.notes["planned"] = [plan["seconds_least"], plan.get("seconds_most") or plan["seconds"]]
        self.admin("commit", plan["hash"])
        self.wait(lambda: (self.cluster.peers[0].get("/v1/changes") or {}).get("changes") == [],
                  "the change has ended")

    def bytes_of(self, peer: Peer) -> float:
        return (peer.metric("coterie_store_records") or 0) * self.record_bytes

    def keep_peers(self, count: int) -> None:
        """Lets a node join or leave if the cluster has another size."""
        if len(self.cluster.peers) != count:
            list((join if len(self.cluster.peers) < count else leave)(self))


def rest(site: Site) -> Step:
    yield 0
    time.sleep(site.options.rest)
    yield 0


def join(site: Site) -> Step:
    site.keep_peers(3)
    peer = site.add_peer()
    site.admin("join", peer.address("gossip"))
    yield 0
    site.commit()
    yield site.bytes_of(peer)


def free(site: Site) -> Step:
    """Lasts until the old owners have given back the space of what a join has moved."""
    def space_of(peer: Peer) -> float:
        files = sum(peer.metric(f"coterie_store_{name}_bytes") or 0
                    for name in ("table", "value", "dead_value"))
        return files / (site.bytes_of(peer) or math.nan)  # a node without an answer is not done
    site.keep_peers(4)
    *owners, new = site.cluster.peers
    yield 0
    site.wait(lambda: all(space_of(old) <= SPACE_AIM * space_of(new) for old in owners),
              "the space has returned", pause=1)
    yield site.bytes_of(new)


def leave(site: Site) -> Step:
    site.keep_peers(4)
    peer = site.cluster.peers[-1]
    moved = site.bytes_of(peer)
    site.admin("leave", peer.address("gossip"))
    yield 0
    site.commit()
    yield moved
    site.forget(peer)


def replace(site: Site) -> Step:
    site.keep_peers(3)
    dead = site.cluster.peers[-1]
    site.forget(dead)
    peer = site.add_peer()
    time.sleep(3)  # until the others know that the node has gone
    site.admin("replace", dead.address("gossip"), peer.address("gossip"), "--dead")
    yield 0
    site.commit()
    yield site.bytes_of(peer)


def refill(site: Site) -> Step:
    peer = site.cluster.peers[-1]
    identity = site.id_of(peer)
    site.stop([peer])
    shutil.rmtree(peer.data)
    output_of([site.options.node, "--config", peer.config, "--recover-as", identity,
               "--prepare-only"])
    yield 0
    peer.start(site.options.node)
    site.wait(lambda: peer.metric("coterie_store_records") and site.is_well(), "all is well")
    yield site.bytes_of(peer)


def repair(site: Site) -> Step:
    """A node has missed a hundredth of the records, and the hints for it are dropped."""
    peer = site.cluster.peers[-1]
    identity = site.id_of(peer)
    site.stop([peer])
    missed = site.options.records // 100
    call(site.bench_command("--read-ratio", "0", "--warm-up", "0s", "--count", str(missed)))
    site.admin("handoff", "cancel", identity)
    yield 0
    peer.start(site.options.node)
    site.wait(peer.is_ready, "the node is ready")
    site.wait(site.is_well, "all is well")
    site.admin("repair")
    yield missed * site.record_bytes


def index(site: Site) -> Step:
    moved = site.add_bucket("orders", site.options.records // 10)
    yield 0
    site.admin("index", "create", "orders", "by_customer", "--field", "customer", "--wait")
    yield moved
    site.admin("bucket", "delete", "orders", "--yes")


def backup(site: Site) -> Step:
    shutil.rmtree(site.backups, ignore_errors=True)
    yield 0
    yield site.admin("backup", site.backups)["records"] * site.record_bytes


def restore(site: Site) -> Step:
    if not os.path.exists(site.backups):
        list(backup(site))
    yield 0
    done = site.admin("restore", site.backups, "--bucket", BUCKET, "--as", "restored")
    site.notes["copies"] = 3
    yield done["records"] * site.record_bytes
    site.admin("bucket", "delete", "restored", "--yes")
    wait_for_erasure(site, site.options.records)


def wait_for_erasure(site: Site, records: int) -> None:
    site.wait(lambda: sum(peer.metric("coterie_store_records") or 0
                          for peer in site.cluster.peers) <= 3 * records, "the bucket is erased")


def export(site: Site) -> Step:
    """Reads a small bucket beside the large one, from the disk."""
    site.add_bucket("small", SMALL_RECORDS)
    site.restart(drops_files=True)
    yield 0
    if len(site.tool("export", "--bucket", "small").splitlines()) != SMALL_RECORDS:
        raise Failed("the export has not found all records")
    yield 0
    site.admin("bucket", "delete", "small", "--yes")
    wait_for_erasure(site, site.options.records)


def delete(site: Site) -> Step:
    """Erases a small bucket beside the large one, which is not in memory."""
    site.add_bucket("small", SMALL_RECORDS)
    site.restart(drops_files=True)
    yield 0
    site.admin("bucket", "delete", "small", "--yes")
    wait_for_erasure(site, site.options.records)
    yield 0


def restart(site: Site) -> Step:
    """Lasts until each node has ended its first pass of purges."""
    site.restart(drops_files=True)
    yield 0
    site.wait(lambda: all(peer.metric("coterie_purge_passes_total")
                          for peer in site.cluster.peers), "the first purges have ended")
    yield 0


STEPS: dict[str, Callable[[Site], Step]] = {step.__name__: step for step in (
    rest, join, free, leave, replace, refill, repair, index, backup, restore, export, delete,
    restart)}
