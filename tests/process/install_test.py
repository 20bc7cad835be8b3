"""Checks that `meson install` puts everything in place, and that man pages and completions agree
with each program's --help. sdk_test.py checks the client library.
"""

import json
import os
import re
import shlex
import shutil
import subprocess
import tempfile
import unittest

BUILD = os.environ["COTERIE_BUILD"]
SOURCE = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
COMMANDS = {
    "coterie": ["get", "put", "delete", "add", "add-members", "remove-members", "set-fields",
                "remove-fields", "expire", "persist", "find", "watch", "lock", "elect", "import",
                "export", "compare", "changes", "analyze"],
    "cluster-admin": ["status", "doctor", "bundle", "members", "ring", "explain", "handoff",
                      "repair", "verify", "scrub", "compact",
                      "join", "leave", "replace", "weight", "zone", "site",
                      "replicas", "remove", "balance", "plan", "commit", "unstage", "clear",
                      "abort", "pause", "resume", "autopilot",
                      "drain", "bucket", "index", "backup", "restore", "verify-backup",
                      "force-lineage", "transfers", "rates", "config", "certificates", "keys",
                      "user", "local"],
    "coterie-bench": ["probe", "compare", "sweep", "verify", "plot"],
    "coterie-node": [],
}
PROMISED = """
    /etc/coterie/node.toml
    /usr/bin/cluster-admin
    /usr/bin/coterie
    /usr/bin/coterie-bench
    /usr/bin/coterie-node
    /usr/include/coterie/client.h
    /usr/include/coterie/client/client.h
    /usr/include/coterie/election.h
    /usr/include/coterie/lock.h
    /usr/include/coterie/values.h
    /usr/lib/cmake/coterie/coterie-config-version.cmake
    /usr/lib/cmake/coterie/coterie-config.cmake
    /usr/lib/libcoterie.a
    /usr/lib/pkgconfig/coterie.pc
    /usr/lib/systemd/system/coterie.service
    /usr/lib/sysusers.d/coterie.conf
    /usr/share/bash-completion/completions/cluster-admin
    /usr/share/bash-completion/completions/coterie
    /usr/share/bash-completion/completions/coterie-bench
    /usr/share/bash-completion/completions/coterie-node
    /usr/share/doc/coterie/LICENSE
    /usr/share/doc/coterie/CONTRIBUTING.md
    /usr/share/doc/coterie/README.md
    /usr/share/doc/coterie/base/wire/control_messages.fbs
    /usr/share/doc/coterie/base/wire/messages.fbs
    /usr/share/doc/coterie/base/wire/peer_messages.fbs
    /usr/share/doc/coterie/client/examples/coordination_example.cc
    /usr/share/doc/coterie/client/examples/example.cc
    /usr/share/doc/coterie/configs/four.toml
    /usr/share/doc/coterie/configs/one.toml
    /usr/share/doc/coterie/configs/three.toml
    /usr/share/doc/coterie/configs/two.toml
    /usr/share/doc/coterie/docs/architecture.md
    /usr/share/doc/coterie/docs/guides/sdk.md
    /usr/share/fish/vendor_completions.d/cluster-admin.fish
    /usr/share/fish/vendor_completions.d/coterie-bench.fish
    /usr/share/fish/vendor_completions.d/coterie-node.fish
    /usr/share/fish/vendor_completions.d/coterie.fish
    /usr/share/man/man1/cluster-admin.1
    /usr/share/man/man1/coterie-bench.1
    /usr/share/man/man1/coterie-node.1
    /usr/share/man/man1/coterie.1
    /usr/share/zsh/site-functions/_coterie
""".split()


def run(command, **options):
    """Runs a command that has to succeed. Returns its standard output."""
    done = subprocess.run(command, text=True, capture_output=True, check=False, timeout=300,
                          stdin=subprocess.DEVNULL, **options)
    if done.returncode != 0:
        raise AssertionError(f"{shlex.join(command)} ended with {done.returncode}:\n"
                             f"{done.stdout}{done.stderr}")
    return done.stdout


def build_options():
    listed = json.loads(run(["meson", "introspect", "--buildoptions", BUILD]))
    return {option["name"]: option["value"] for option in listed}


def options_of_help(program, command):
    """Returns the short and long options that `program command --help` lists."""
    text = run([program, *filter(None, [command]), "--help"])
    found = set()
    for names in re.findall(r"^  (-[-\w,]+)", text, re.MULTILINE):
        found.update(names.split(","))
    return found


class Install(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.tree = tempfile.mkdtemp(prefix="coterie-install-")
        cls.addClassCleanup(shutil.rmtree, cls.tree)
        options = build_options()
        cls.options = options
        run(["meson", "install", "-C", BUILD, "--no-rebuild", "--destdir", cls.tree])
        cls.prefix = options["prefix"]

    def place(self, promised):
        """Returns where this build installs a file that is promised below /usr."""
        directories = {"/usr/lib/libcoterie.a": "libdir", "/usr/lib/pkgconfig/": "libdir",
                       "/usr/lib/cmake/": "libdir",
                       "/usr/include/": "includedir", "/usr/bin/": "bindir",
                       "/etc/": "sysconfdir", "/usr/share/man/": "mandir",
                       "/usr/share/": "datadir"}
        for start, option in directories.items():
            if promised.startswith(start):
                below = os.path.dirname(start) if start.endswith(".a") else start.rstrip("/")
                below = "/usr/lib" if start.startswith("/usr/lib") else below
                rest = os.path.relpath(promised, below)
                return self.installed(os.path.join(self.options[option], rest))
        return self.installed(os.path.relpath(promised, "/usr"))

    def installed(self, path):
        """Returns where the temporary tree has this path, which is absolute or below the prefix."""
        return self.tree + os.path.join(self.prefix, path)

    def program(self, name):
        return self.place("/usr/bin/" + name)

    def read(self, promised):
        with open(self.place(promised), encoding="utf-8") as file:
            return file.read()

    def each_command(self):
        for program, commands in COMMANDS.items():
            for command in ["", *commands]:
                yield program, command

    def test_all_that_is_promised_is_there(self):
        missing = [path for path in PROMISED if not os.path.isfile(self.place(path))]
        self.assertEqual(missing, [])

    def test_programs_run_and_tell_their_version(self):
        for name in COMMANDS:
            self.assertRegex(run([self.program(name), "--version"]),
                             rf"^{name} \d+\.\d+\.\d+( \([0-9a-f]+(-dirty)?\))?\n$")

    def test_each_command_is_known(self):
        for name, commands in COMMANDS.items():
            listed = run([self.program(name), "--help"]).partition("Subcommands:\n")[2]
            listed = listed.partition("\n\n")[0]
            self.assertEqual(re.findall(r"^  ([\w-]+)", listed, re.MULTILINE), commands, name)

    def test_man_pages_have_the_options_of_help_and_no_others(self):
        for name in COMMANDS:
            page = self.read(f"/usr/share/man/man1/{name}.1").replace("\\-", "-")
            page = re.sub(r"\\f.", "", page)
            documented = set(re.findall(r"^\.(?:BR?|BI) (-.*)$", page, re.MULTILINE))
            documented = {option for line in documented
                          for option in re.findall(r"(?<![\w-])--?[a-z][\w-]*", line)}
            offered = set()
            for program, command in self.each_command():
                if program == name:
                    offered |= options_of_help(self.program(name), command)
            self.assertEqual(documented, offered, name)

    def test_man_pages_have_every_command_and_exit_code(self):
        for name, commands in COMMANDS.items():
            page = self.read(f"/usr/share/man/man1/{name}.1").replace("\\-", "-")
            documented = re.findall(r"^\.TP\n\.B ([\w-]+)$", page, re.MULTILINE)
            for command in commands:
                self.assertIn(command, documented, name)
            help_text = run([self.program(name), "--help"])
            codes = re.search(r"Exit codes?:(.*)", help_text, re.DOTALL)
            for code in re.findall(r"\b\d\b", codes.group(1) if codes else ""):
                self.assertIn(code, documented, name)

    def test_installed_configuration_is_good_and_is_what_the_unit_runs(self):
        config = self.place("/etc/coterie/node.toml")
        run([self.program("coterie-node"), "--check-config", "--config", config])
        unit = self.read("/usr/lib/systemd/system/coterie.service")
        command = re.search(r"^ExecStart=(\S+) --config (\S+)$", unit, re.MULTILINE)
        self.assertEqual(self.tree + command.group(1), self.program("coterie-node"))
        self.assertEqual(self.tree + command.group(2), config)
        for name in ("one", "two", "three", "four"):
            run([self.program("coterie-node"), "--check-config", "--config",
                 self.place(f"/usr/share/doc/coterie/configs/{name}.toml")])

    def test_an_installation_keeps_a_configuration_that_is_there(self):
        tree = tempfile.mkdtemp(prefix="coterie-install-")
        self.addCleanup(shutil.rmtree, tree)
        script = os.path.join(SOURCE, "packaging/install_config")
        packaged = os.path.join(SOURCE, "packaging/node.toml")
        target = tree + "/etc/coterie/node.toml"
        command = [script, packaged, "/etc/coterie"]
        env = {**os.environ, "DESTDIR": tree}
        run(command, env=env)
        with open(target, "a", encoding="utf-8") as file:
            file.write("# ours\n")
        run(command, env=env)
        with open(target, encoding="utf-8") as file:
            self.assertTrue(file.read().endswith("# ours\n"))


if __name__ == "__main__":
    unittest.main()
