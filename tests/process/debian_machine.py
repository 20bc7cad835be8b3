"""A new Debian 12 that runs in a container, with its own systemd and no network but loopback."""

import os
import pathlib
import subprocess

from cluster import run, wait_until

SOURCE = pathlib.Path(__file__).resolve().parents[2]
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin", "DEBIAN_FRONTEND": "noninteractive", "LANG": "C.UTF-8"}


def output(*command, **options):
    """Runs a command that has to succeed. Returns its standard output."""
    code, out, errors = run(command, **options)
    if code != 0:
        raise AssertionError(f"{command} ended with {code}:\n{out}{errors}")
    return out.strip()


class DebianMachine:
    def __init__(self, tree):
        self.tree = tree
        self.container = None
        self.init = None  # the process id of the container's systemd
        output(SOURCE / "tests/debian_tree", tree, "systemd")

    def download_dependencies(self, packages):
        """Fills the cache of apt. Call this before boot(), because the container has no network."""
        proxies = {name: value for name, value in os.environ.items() if name.endswith("_proxy")}
        apt = "apt-get -qqy -o Acquire::Retries=3 -o Acquire::Languages=none"
        output("chroot", self.tree, "sh", "-ec",
               f"{apt} update; {apt} install --no-install-recommends --download-only {packages}",
               env=ENVIRONMENT | proxies)

    def boot(self):
        # The container ends with this process, however that ends.
        command = ["setpriv", "--pdeathsig", "TERM", "systemd-nspawn", "--directory", self.tree,
                   "--boot", "--private-network", "--register=no", "--link-journal=no"]
        if not os.path.exists("/run/systemd/system"):
            command.append("--keep-unit")  # this machine has no systemd that could make a unit
        log = self.tree.with_name("console.log")
        with open(log, "wb") as file:
            self.container = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=file,
                                              stderr=file)

        def is_up():
            if self.container.poll() is not None:
                raise AssertionError("the container has ended:\n" + log.read_text())
            _, child, _ = run(["pgrep", "--parent", str(self.container.pid), "--exact", "systemd"])
            self.init = child.strip()
            return self.init and self.succeeds("systemctl is-active multi-user.target")

        wait_until(is_up, "the container has booted")

    def shut_down(self):
        if self.container:
            self.container.terminate()
            self.container.wait(120)

    def add_address(self, address):
        output("nsenter", "--target", self.init, "--net", "ip", "address", "add", address,
               "dev", "lo")

    def inside(self, script):
        return ["nsenter", "--target", self.init, "--all", "--root", "--wd",
                "bash", "-ec", "cd /root\n" + script]

    def shell(self, script):
        """Runs commands as root that have to succeed. Returns their standard output."""
        return output(*self.inside(script), env=ENVIRONMENT)

    def succeeds(self, script):
        return run(self.inside(script), env=ENVIRONMENT)[0] == 0

    def wait_for(self, script):
        try:
            wait_until(lambda: self.succeeds(script), script)
        except AssertionError as error:
            error.add_note(self.shell(f"({script}) 2>&1 || journalctl --lines 30"))
            raise
