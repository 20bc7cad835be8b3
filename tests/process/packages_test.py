"""Makes the Debian packages, and uses them on a new Debian as docs/guides/install.md says.

With COTERIE_TEST_SCALE=long, the guide's command compiles them from the sources. Otherwise they
are packed from the finished build."""

import os
import pathlib
import re
import shutil
import tempfile
import unittest

from cluster import BUILD
from debian_machine import SOURCE, DebianMachine, output

INSTALL = "apt-get -qqy --no-install-recommends install "
MAIN_PROCESS = "systemctl show coterie --property MainPID --value"
GUIDE = (SOURCE / "docs/guides/install.md").read_text()
# The guide's first commands make the packages, and install the files that match a pattern.
MAKE, PATTERN = re.search(r"^    (.+)\n    sudo apt install \./(.+)$", GUIDE, re.MULTILINE).groups()
IS_COMPILED = os.environ.get("COTERIE_TEST_SCALE") == "long"
scratch = None


def setUpModule():
    global scratch
    scratch = pathlib.Path(tempfile.mkdtemp(prefix="coterie-packages-"))
    unittest.addModuleCleanup(shutil.rmtree, scratch)
    if IS_COMPILED:
        make_as_a_user(scratch / "source", scratch / "new")
    else:
        output(SOURCE / MAKE, "--build", BUILD, "--output", scratch / "new",
               env={**os.environ, "DPKG_DEB_COMPRESSOR_LEVEL": "0"})


def make_as_a_user(tree: pathlib.Path, packages: pathlib.Path) -> None:
    """Works in a copy of the sources, so that no earlier build is used or overwritten."""
    names = output("git", "-C", SOURCE, "ls-files", "-z", "--cached", "--others",
                   "--exclude-standard")
    for name in names.split("\0"):
        if (SOURCE / name).is_file():
            (tree / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(SOURCE / name, tree / name)
    # The check's compiler and flags must not reach this build, and neither must its cache.
    env = {name: value for name, value in os.environ.items()
           if not name.startswith(("CC", "CXX", "CFLAGS", "CPPFLAGS", "LDFLAGS"))}
    # The build yields to the tests beside it, and has only the time limit of the whole test.
    output("nice", "sh", "-c", MAKE, cwd=tree, env=env | {"CCACHE_DISABLE": "1"}, timeout=None)
    packages.mkdir()
    for package in tree.glob(PATTERN):
        shutil.copy(package, packages)


def copy_with_earlier_version(package, directory):
    unpacked = scratch / package.stem
    output("dpkg-deb", "--raw-extract", package, unpacked)
    control = unpacked / "DEBIAN/control"
    version = output("dpkg-deb", "--field", package, "Version")
    control.write_text(control.read_text().replace(version, "0.0.1"))
    directory.mkdir(exist_ok=True)
    output("dpkg-deb", "-Znone", "--build", unpacked, directory)


def steps_for_three_machines():
    """Returns the blocks of commands in that section of the manual."""
    section = GUIDE.partition("## Three machines")[2]
    return re.findall(r"(?:^    .*\n)+", section.partition("\n## ")[0], re.MULTILINE)


class Packed(unittest.TestCase):
    def test_lintian_has_no_warnings(self):
        packages = sorted((scratch / "new").iterdir())
        self.assertEqual([package.name.split("_")[0] for package in packages],
                         ["coterie-doc", "coterie-node", "coterie-tools", "libcoterie-dev"])
        self.assertEqual(output("lintian", "--fail-on", "error,warning", *packages), "")

    if IS_COMPILED:
        def test_the_node_is_optimized_with_a_profile(self):
            """Only a profile tells the compiler which functions belong into .text.hot."""
            output("dpkg-deb", "--extract", *scratch.glob("new/coterie-node_*"), scratch / "node")
            node = scratch / "node/usr/bin/coterie-node"
            sizes = dict(re.findall(r"^(\S+) +(\d+)", output("size", "-A", node), re.MULTILINE))
            self.assertGreater(int(sizes.get(".text.hot", 0)), 50_000)
            self.assertNotIn("__llvm_prf_cnts", sizes, "this is the instrumented node")
            self.assertIn("libxxhash", output("readelf", "--dynamic", node))


@unittest.skipUnless(os.getuid() == 0, "debootstrap and systemd-nspawn need root")
class Installed(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.machine = DebianMachine(scratch / "debian")
        cls.shell = cls.machine.shell
        shutil.copytree(scratch / "new", cls.machine.tree / "root/new")
        for package in (scratch / "new").iterdir():
            copy_with_earlier_version(package, cls.machine.tree / "root/old")
        cls.machine.download_dependencies("/root/new/*.deb pkgconf")
        cls.addClassCleanup(cls.machine.shut_down)
        cls.machine.boot()

    def tearDown(self):
        self.shell("dpkg --purge coterie-doc coterie-node coterie-tools libcoterie-dev\n"
                   "rm -rf /var/lib/coterie /etc/coterie")

    def test_a_node_is_installed_started_upgraded_and_removed(self):
        self.shell(INSTALL + "./old/coterie-*.deb")
        self.assertEqual(self.shell(MAIN_PROCESS), "0")
        self.shell("cd /usr/share/coterie/monitoring; ls alerts.yml dashboard.json")
        self.shell("printf '[log]\\nfile = \"/var/log/coterie/log\"\\n' >> /etc/coterie/node.toml\n"
                   "cp /etc/coterie/node.toml edited.toml\n"
                   "systemctl enable --now coterie")
        self.machine.wait_for("cluster-admin status")
        self.shell("coterie put greeting hello")
        first = self.shell(MAIN_PROCESS)
        self.assertEqual(self.shell(f"ps -o user= {first}"), "coterie")

        self.shell("rm /var/log/coterie/log; systemctl reload coterie")
        self.machine.wait_for("test -e /var/log/coterie/log")
        self.assertEqual(self.shell(MAIN_PROCESS), first)

        self.shell(INSTALL + "./new/coterie-*.deb")
        self.machine.wait_for("cluster-admin status")
        second = self.shell(MAIN_PROCESS)
        self.assertNotEqual(second, first)
        self.assertEqual(self.shell("coterie get greeting"), "hello")

        self.shell("dpkg --remove coterie-node")
        self.shell(f"test ! -e /proc/{second}; test ! -e /usr/bin/coterie-node")
        self.shell("cmp edited.toml /etc/coterie/node.toml")
        self.shell("dpkg --purge coterie-node")
        self.assertEqual(self.shell("find /etc /var/log -name 'coterie*'"), "")

        self.shell(INSTALL + "./new/coterie-*.deb; systemctl start coterie")
        self.machine.wait_for("cluster-admin status")
        self.assertEqual(self.shell("coterie get greeting"), "hello")

    def test_the_manual_is_installed_beside_the_markdown(self):
        self.shell(INSTALL + "./new/coterie-doc*.deb ./new/coterie-tools*.deb")
        self.shell("cd /usr/share/doc/coterie\n"
                   "ls docs/README.md html/index.html html/search/coterie-index.js")

    def test_the_library_comes_with_all_that_it_links(self):
        self.shell(INSTALL + "./new/libcoterie-dev*.deb pkgconf")
        self.assertIn("-lcoterie", self.shell("pkgconf --libs coterie"))
        self.shell("ls $(pkgconf --variable includedir coterie)/coterie/client.h\n"
                   "ls $(pkgconf --variable libdir coterie)/libcoterie.a")

    def test_the_example_for_three_machines_works(self):
        """The container stands for all three machines. So each node gets its own copy of the
        service and of its directories, and listens only at its own address."""
        certificates, each_machine, first_user = steps_for_three_machines()
        self.shell(INSTALL + "./new/coterie-*.deb\n" + certificates)
        for name, host in (("one", "10.0.0.1"), ("two", "10.0.0.2"), ("three", "10.0.0.3")):
            self.machine.add_address(host)
            steps = each_machine.replace("name=one host=10.0.0.1", f"name={name} host={host}")
            self.shell("cd certificates\n" + steps.partition("systemctl")[0] + f"""
                coterie-node --check-config --config /etc/coterie/node.toml
                cp -a /etc/coterie /etc/{name}
                sed -i 's|"0.0.0.0|"{host}|; s|/coterie|/{name}|' /etc/{name}/node.toml
                sed 's|/etc/coterie|/etc/{name}|; s|Directory=coterie|Directory={name}|' \
                  /lib/systemd/system/coterie.service > /run/systemd/system/{name}.service
                systemctl start {name}""")
            self.addCleanup(self.shell, f"systemctl stop {name}")
        at_one = "export COTERIE_ADMIN=10.0.0.1:7403 COTERIE_SEEDS=10.0.0.1:7400\n"
        with_tls = at_one + "export COTERIE_TLS_AUTHORITY=/etc/coterie/authority.crt\n"
        self.machine.wait_for(with_tls + "cluster-admin status --user @local "
                              "--password-file /var/lib/one/local-password")
        self.shell("umask 077; echo 'a long password' > password\n" + at_one
                   + first_user.replace("/var/lib/coterie", "/var/lib/one"))
        get, account = "coterie get greeting", " --user root --password-file password"
        self.assertEqual(self.shell(with_tls + get + account), "hello")
        self.assertFalse(self.machine.succeeds(with_tls + get))
        self.assertFalse(self.machine.succeeds(at_one + get + account))


if __name__ == "__main__":
    unittest.main(verbosity=2)
