"""One coterie-node as a process on this machine, for the benchmarks and the process tests."""

import json
import os
import ssl
import subprocess
import urllib.request
from collections.abc import Mapping, Sequence
from typing import Any

DOORS = ("client", "peer", "gossip", "admin")


class NodeProcess:
    """Its configuration, data and log lie in `directory`."""

    process: subprocess.Popen[bytes]  # set by spawn()
    tls: ssl.SSLContext | None = None  # set if the admin port is asked over TLS
    answer_seconds: float = 5

    def __init__(self, directory: str, name: str, ports: dict[str, int], host: str) -> None:
        self.name, self.ports, self.host = name, ports, host
        self.data = os.path.join(directory, name)
        self.config, self.log = self.data + ".toml", self.data + ".log"

    def address(self, door: str) -> str:
        return f"{self.host}:{self.ports[door]}"

    def write_config(self, *, node: str, listen_section: str, cluster: str) -> None:
        """`node` and `cluster` are the lines of these sections. `cluster` ends the file."""
        doors = "".join(f'{door} = "{self.address(door)}"\n' for door in DOORS)
        if self.host != "127.0.0.1":
            doors += "insecure = true\n"
        with open(self.config, "w", encoding="utf-8") as out:
            out.write(f'[node]\ndata_directory = "{self.data}"\n{node}'
                      f"[{listen_section}]\n{doors}[cluster]\n{cluster}")

    def spawn(self, command: Sequence[str], environment: Mapping[str, str]) -> None:
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen([*command, "--config", self.config], stdout=log,
                                            stderr=log, stdin=subprocess.DEVNULL,
                                            env={**os.environ, **environment})

    def is_running(self) -> bool:
        return hasattr(self, "process") and self.process.poll() is None

    def signal(self, number: int) -> None:
        self.process.send_signal(number)

    def kill(self) -> None:
        """Sends SIGKILL and waits for the end of the process."""
        self.process.kill()
        self.process.wait()

    def log_text(self) -> str:
        with open(self.log, encoding="utf-8", errors="replace") as log:
            return log.read()

    def get_text(self, path: str) -> str | None:
        """Returns the admin port's answer, or None if there is none or it is an error."""
        url = f"{'https' if self.tls else 'http'}://{self.address('admin')}{path}"
        try:
            with urllib.request.urlopen(url, timeout=self.answer_seconds, context=self.tls) as page:
                return str(page.read(), "utf-8")
        except OSError:
            return None

    def get(self, path: str) -> Any:
        text = self.get_text(path)
        return json.loads(text) if text else None

    def is_ready(self) -> bool:
        return self.get_text("/healthz") is not None

    def metric(self, name: str) -> float | None:
        """Returns a metric, summed over all its labels, or None if the node does not report it."""
        values = [float(line.rsplit(" ", 1)[1])
                  for line in (self.get_text("/metrics") or "").splitlines()
                  if line.startswith((name + "{", name + " "))]
        return sum(values) if values else None

    def resident_bytes(self) -> int:
        with open(f"/proc/{self.process.pid}/statm", encoding="ascii") as numbers:
            return int(numbers.read().split()[1]) * os.sysconf("SC_PAGE_SIZE")
