"""Three nodes of etcd, for the scripts that measure beside it."""

import contextlib
import json
import subprocess

from peers import Failed, free_ports
from side_by_side import Server, wait_until


class EtcdNodes:
    def __init__(self, stack: contextlib.ExitStack, directory: str) -> None:
        addresses = [f"127.0.0.1:{port}" for port in free_ports(6)]
        self.seeds = ",".join(addresses[:3])
        urls = [f"http://{address}" for address in addresses]
        members = ",".join(f"etcd{i}={urls[3 + i]}" for i in range(3))
        self.nodes = [Server(stack, [
            "etcd", "--name", f"etcd{i}", "--data-dir", f"{directory}/etcd{i}",
            "--listen-client-urls", urls[i], "--advertise-client-urls", urls[i],
            "--listen-peer-urls", urls[3 + i], "--initial-advertise-peer-urls", urls[3 + i],
            "--initial-cluster", members, "--logger", "zap", "--log-level", "error"],
            f"{directory}/etcd{i}.log") for i in range(3)]
        wait_until(self.is_whole, "etcd is healthy")

    def ask(self, *words: str) -> subprocess.CompletedProcess[bytes]:
        return subprocess.run(["etcdctl", "--endpoints", self.seeds, *words], capture_output=True,
                              check=False)

    def everywhere(self) -> list[str]:
        return ["--protocol", "etcd", "--seed", self.seeds]

    def fastest(self) -> list[str]:
        """Clients ask etcd's leader, so that no node has to pass their requests on."""
        for node in json.loads(self.ask("endpoint", "status", "-w", "json").stdout):
            if node["Status"].get("leader") == node["Status"]["header"]["member_id"]:
                return ["--protocol", "etcd", "--seed", node["Endpoint"], "--server-pids",
                        ",".join(str(each.process.pid) for each in self.nodes)]
        raise Failed("etcd has no leader")

    def kill(self, node: int) -> None:
        self.nodes[node].kill()

    def restart(self, node: int) -> None:
        self.nodes[node].start()
        wait_until(self.is_whole, "etcd is healthy again")

    def is_whole(self) -> bool:
        return self.ask("endpoint", "health").returncode == 0
