"""What ./demo does before it compiles, on systems that this test makes up through the PATH."""

import json
import os
import pathlib
import re
import shutil
import sys
import tempfile
import unittest
from unittest import mock

from cluster import run

SOURCE = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(SOURCE))
from tests import demo  # noqa: E402
from tests.runner.build import Build  # noqa: E402

PROGRAMS = ("bash env dirname grep awk tail mktemp rm mkdir touch nproc c++ as ld meson ninja "
            "pkg-config python3 flatc timeout")


class OtherSystems(unittest.TestCase):
    def setUp(self):
        self.bin = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in PROGRAMS.split():
            (self.bin / name).symlink_to(shutil.which(name, path=os.defpath))

    def replace(self, name, script):
        (self.bin / name).unlink(missing_ok=True)
        (self.bin / name).write_text(f"#!/bin/sh\n{script}\n")
        (self.bin / name).chmod(0o755)

    def hide_modules(self, pattern):
        self.replace("pkg-config",
                     f'case $2 in {pattern}) exit 1; esac; exec /usr/bin/pkg-config "$@"')

    def add_apt(self, known, user=0):
        """Adds an apt that has installed nothing, knows one package, and only notes its calls."""
        self.replace("id", f"echo {user}")
        self.replace("dpkg-query", "exit 1")
        self.replace("apt-cache", f"printf '{known}:\\n  Candidate: 1\\n"
                                  "libisal-dev:\\n  Candidate: (none)\\n'")
        self.replace("apt-get", f'echo "$*" >> {self.bin}/calls')

    def setup(self, purpose="demo"):
        """Returns the exit code, the packages whose counterparts are missing, and all errors."""
        code, _, errors = run([SOURCE / "tests/setup", purpose], env={"PATH": str(self.bin)})
        return code, re.findall(r"\(Debian: (.*)\)", errors), errors

    def test_without_apt_the_demo_builds_and_runs(self):
        copy = self.bin / "source"
        (copy / "tests/runner").mkdir(parents=True)
        for name in ("demo", "tests/setup", "tests/runner/demo_build.py"):
            shutil.copy(SOURCE / name, copy / name)
        (copy / "tests/demo.py").write_text("print('it runs')")
        for name in ("meson", "ninja"):
            self.replace(name, f"echo {name}")
        self.hide_modules("jemalloc")
        code, out, errors = run([copy / "demo"], env={"PATH": str(self.bin)})
        self.assertEqual((code, out.splitlines()[-2:]), (0, ["ninja", "it runs"]), errors)
        self.replace("ninja", "echo 'a.cc:1: error'; exit 1")
        code, out, errors = run([copy / "demo"], env={"PATH": str(self.bin)})
        self.assertEqual((code, out.splitlines()[-1]), (1, "a.cc:1: error"))
        self.assertIn("the build failed", errors)

    def test_without_apt_all_that_is_missing_is_named(self):
        self.hide_modules("lmdb | libisal")
        (self.bin / "flatc").unlink()
        code, named, errors = self.setup()
        self.assertEqual((code, named), (1, ["flatbuffers-compiler", "liblmdb-dev", "libisal-dev"]))
        self.assertIn("docs/guides/containers.md", errors)

    def test_apt_installs_the_packages_that_it_knows(self):
        self.add_apt("git")
        self.assertEqual(self.setup()[:2], (0, []))
        self.assertRegex((self.bin / "calls").read_text(), r" update\n.* install git\n$")
        self.hide_modules("libisal")
        self.assertEqual(self.setup()[:2], (1, ["libisal-dev"]))

    def test_apt_is_left_alone_if_it_has_nothing_to_add(self):
        self.add_apt("other")
        self.assertEqual(self.setup()[:2], (0, []))
        self.assertFalse((self.bin / "calls").exists())
        self.assertEqual(self.setup("check")[0], 1)

    def test_without_root_the_libraries_are_enough(self):
        self.add_apt("git", user=1000)
        self.assertEqual(self.setup()[:2], (0, []))
        self.assertFalse((self.bin / "calls").exists())

    def test_current_servers_are_installed_once_and_a_failure_stops_nothing(self) -> None:
        self.add_apt("git")
        self.replace("dpkg-query", 'shift 2; printf "ii %s\\n" "$@"')
        # It installs Redis, and fails halfway through the others.
        self.replace("micromamba", f"""echo "$*" >> {self.bin}/calls
            mkdir -p "$5/bin" "$5/conda-meta"; [ "${{9%=*}}" = redis-server ] || exit 1
            echo > "$5/bin/redis-server"; echo > "$5/conda-meta/redis-server-${{9#*=}}.0-a.json"
            /bin/chmod +x "$5/bin/redis-server" """)
        env = {"PATH": str(self.bin), "XDG_CACHE_HOME": str(self.bin)}
        for purpose in ("check", "full", "full"):
            code, _, errors = run([SOURCE / "tests/setup", purpose], env=env)
            self.assertEqual(code, 0, errors)
        self.assertIn("cannot install valkey-server", errors)
        self.assertEqual(re.findall(r"--override-channels --channel conda-forge ([\w-]+)",
                                    (self.bin / "calls").read_text()),
                         ["redis-server"] + ["valkey-server", "redis-py"] * 2)
        self.assertEqual(os.listdir(self.bin / "coterie/servers"), ["redis-server"])
        found = run([sys.executable, "-Bc", "import current_servers as s; print(s.CURRENT_REDIS)"],
                    cwd=SOURCE / "tests/process", env=env)[1]
        self.assertEqual(found, f"{self.bin}/coterie/servers/redis-server/bin/redis-server\n")

    def test_setup_looks_for_every_library_of_the_build(self):
        for name in ("pkg-config", "c++"):
            self.replace(name, "exit 1")
        errors = self.setup()[2]
        needed = {name for file in SOURCE.rglob("meson.build") for name in re.findall(
            r"\b(?:dependency|find_library|has_header)\('(.*?)'", file.read_text())}
        self.assertIn("lmdb", needed)
        # jemalloc is optional, and llhttp may be there as source.
        for name in needed - {"coterie", "threads", "dl", "jemalloc", "libllhttp"}:
            self.assertIn(name, errors)

    def test_only_the_full_check_needs_the_tools_of_the_manual(self):
        def has_them(purpose):
            listed = run([SOURCE / "tests/setup", "--list", purpose])[1].split()
            return not {"mkdocs", "doxygen"}.isdisjoint(listed)

        purposes = ("build", "demo", "check", "node", "manual", "deb", "full")
        self.assertEqual(list(filter(has_them, purposes)), ["manual", "full"])

    def test_the_demo_needs_no_data_packages(self):
        with mock.patch.object(demo, "WORDNET_FOLDER", self.bin):
            self.assertGreater(demo.prepare(self.bin)["wordnet"][1], demo.KILL_AT)
            self.assertIn(demo.CURRENCY, [row[2] for row in demo.unicode_rows()])


class Warnings(unittest.TestCase):
    def strict_sources(self, directory):
        commands = json.loads(pathlib.Path(directory, "compile_commands.json").read_text())
        return [each["file"] for each in commands if "-Werror" in each["command"]]

    def test_they_do_not_stop_the_build_of_a_user(self):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        code, out, _ = run(["meson", "setup", directory, SOURCE], env={"PATH": os.defpath})
        self.assertEqual(code, 0, out)
        self.assertEqual(self.strict_sources(directory), [])

    def test_they_stop_the_builds_of_the_check(self):
        build = Build("any", "g++", [])
        build.directory = os.path.join(self.enterContext(tempfile.TemporaryDirectory()), "build")
        with mock.patch.object(build, "run") as meson:
            build.configure(1)
        self.assertIn("-Dwerror=true", meson.call_args.args[0])


if __name__ == "__main__":
    unittest.main()
