"""Runs the image with runc, in a network that has its own name server."""

import itertools
import json
import os
import pathlib
import shutil
import socket
import socketserver
import struct
import subprocess
import sys
import tempfile
import threading
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../process"))
import namespaces  # noqa: E402
from cluster import BUILD, run  # noqa: E402
from debian_machine import SOURCE, output  # noqa: E402
import bridge  # noqa: E402

IMAGE = pathlib.Path(os.environ.get("COTERIE_IMAGE") or pathlib.Path(
    BUILD, "tests/containers", pathlib.Path(sys.argv[0]).stem)).resolve()
serials = itertools.count()


def need(*tools):
    if missing := [tool for tool in tools if not shutil.which(tool)]:
        raise unittest.SkipTest(f"not installed: {', '.join(missing)}; see tests/containers")


def main(*tools):
    """Builds the image, which needs the machine's network. Then runs the tests without it."""
    try:
        need("debootstrap", "buildah", "umoci", "runc", *tools)
        if os.getuid() != 0:
            raise unittest.SkipTest("debootstrap and runc need root")
        if 'VERSION_ID="12"' not in pathlib.Path("/etc/os-release").read_text():
            raise unittest.SkipTest("the image needs programs that were built on Debian 12")
    except unittest.SkipTest as reason:
        print("SKIP:", reason)
        sys.exit(77)
    if namespaces.INSIDE not in sys.argv and "COTERIE_IMAGE" not in os.environ:
        shutil.rmtree(IMAGE, ignore_errors=True)
        IMAGE.parent.mkdir(parents=True, exist_ok=True)
        output(SOURCE / "tests/containers/make_image", IMAGE,
               "--build-context", "programs=" + os.path.abspath(BUILD))
    namespaces.enter()
    unittest.main(buffer=True, warnings="ignore")


def image_settings():
    return json.loads((IMAGE / "image.json").read_text())["Docker"]["config"]


class NameRequest(socketserver.BaseRequestHandler):
    def handle(self):
        packet, channel = self.request
        labels, at = [], 12
        while packet[at]:
            labels.append(packet[at + 1:][:packet[at]].decode())
            at += packet[at] + 1
        address = self.server.names.get(".".join(labels))
        record = b""
        if address and packet[at + 2] == 1:  # the question is for IPv4
            record = struct.pack("!HHHIH", 0xc00c, 1, 1, 1, 4) + socket.inet_aton(address)
        head = struct.pack("!5H", 0x8180 if address else 0x8183, 1, bool(record), 0, 0)
        channel.sendto(packet[:2] + head + packet[12:at + 5] + record, self.client_address)


class Engine:
    """Owns the network and the containers. Use it in a `with` statement."""

    def __enter__(self):
        if namespaces.outside:
            raise unittest.SkipTest(namespaces.outside)
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="coterie-containers-"))
        self.containers = []
        bridge.add()
        # Otherwise the bridge takes the address of a container, and changes it when that one goes.
        output("ip", "link", "set", "bridge", "address", "02:00:00:00:00:01")
        self.server = socketserver.UDPServer((bridge.CALLER, 53), NameRequest)
        self.names = self.server.names = {}
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        (self.directory / "resolv.conf").write_text(f"nameserver {bridge.CALLER}\n")
        output("mount", "--bind", self.directory / "resolv.conf", "/etc/resolv.conf")
        return self

    def __exit__(self, *_):
        for container in self.containers:
            container.remove()
            print(f"--- the end of {container.host_name}'s log\n{container.log()[-1500:]}")
        self.server.shutdown()
        self.server.server_close()
        output("umount", "/etc/resolv.conf")
        output("ip", "link", "delete", "bridge")
        shutil.rmtree(self.directory)

    def volume(self, name):
        """As in Docker, a new volume is a copy of the image's directory."""
        path = self.directory / ("volume-" + name)
        if not path.exists():
            output("cp", "-a", IMAGE / "bundle/rootfs/data", path)
        return path

    def start(self, host_name, **options):
        self.containers.append(Container(self.directory, host_name, **options))
        return self.containers[-1]


class Container:
    """Has a read-only root, no capabilities, and an address that no container had before."""

    def __init__(self, directory, host_name, *, mounts, variables, arguments=(), user=None,
                 memory_bytes=None):
        serial = next(serials)
        self.id = f"c{os.getpid()}-{serial}"
        self.host_name = host_name
        self.address = bridge.add_host(self.id, serial)
        self.bundle = directory / self.id
        self.bundle.mkdir()
        output("cp", "-al", IMAGE / "bundle/rootfs", IMAGE / self.id)
        spec = json.loads((IMAGE / "bundle/config.json").read_text())
        spec.update(hostname=host_name, root={"path": str(IMAGE / self.id), "readonly": True})
        process = spec["process"]
        process.update(terminal=False, capabilities={}, rlimits=[], user=user or process["user"])
        process["args"] += arguments
        process["env"] += [f"{name}={value}" for name, value in variables.items()]
        spec["mounts"] = [each for each in spec["mounts"] if each["destination"] not in mounts] + [
            {"destination": place, "source": str(source), "type": "bind",
             "options": ["bind", "rw" if place == "/data" else "ro"]}
            for place, source in (mounts | {"/etc/resolv.conf": "/etc/resolv.conf"}).items()]
        for namespace in spec["linux"]["namespaces"]:
            if namespace["type"] == "network":
                namespace["path"] = "/run/netns/" + self.id
        if memory_bytes:
            spec["linux"]["resources"]["memory"] = {"limit": memory_bytes}
        (self.bundle / "config.json").write_text(json.dumps(spec))
        self.process = spawn(["runc", "run", "--bundle", self.bundle, self.id], self.bundle / "log")

    def execute(self, *command, **variables):
        options = [f"--env={name}={value}" for name, value in variables.items()]
        return run(["runc", "exec", *options, self.id, *command])

    def is_healthy(self):
        if self.process.poll() is not None:
            raise AssertionError(f"{self.host_name} has ended:\n{self.log()}")
        return self.execute(*image_settings()["Healthcheck"]["Test"][1:])[0] == 0

    def signal(self, name):
        run(["runc", "kill", self.id, name])

    def log(self):
        return (self.bundle / "log").read_text()

    def remove(self):
        if not (IMAGE / self.id).exists():
            return
        run(["runc", "delete", "--force", self.id])
        self.process.kill()
        self.process.wait()
        output("ip", "link", "delete", self.id)
        output("ip", "netns", "delete", self.id)
        shutil.rmtree(IMAGE / self.id)


def spawn(command, log, **options):
    """Starts a program that ends with the calling thread."""
    with open(log, "wb") as file:
        return subprocess.Popen(["setpriv", "--pdeathsig", "TERM", *command], stdout=file,
                                stderr=file, stdin=subprocess.DEVNULL, **options)
