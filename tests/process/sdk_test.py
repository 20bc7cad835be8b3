"""Uses the client library as other projects do: installed, with pkg-config and CMake, and as a
subproject of a Meson project.
"""

import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import tempfile
import unittest

from releases import RELEASES, release_has

BUILD = os.environ["COTERIE_BUILD"]
SOURCE = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
STRICT = ["-Wall", "-Wextra", "-Werror", "-Wpedantic", "-Wconversion", "-Wsign-conversion",
          "-Wshadow", "-Wold-style-cast"]

# Each public struct, with one member named.
INITIALISERS = """
#include <coterie/client.h>

using namespace coterie::client;

int main() {
  const Options options{.seeds = {"127.0.0.1:1"}};
  const Options patient{.retry = {.attempts = 2}};
  const GetOptions get{.r = {2}};
  const GetOptions all{.r = {Quorum::all}, .resolver = keep_newest};
  const PutOptions put{.w = {.count = 2}};
  const PutOptions braces{.w = {2}, .durability = Durability::interval};
  const ScanOptions scan{.page_records = 10};
  const Key key{.partition_key = "a"};
  const Write write{.key = key, .is_delete = true};
  const Range range{.partition_key = "a"};
  const Sibling sibling{.value = "v"};
  const GetResult result{.siblings = {sibling}};
  const PutResult done{.siblings = 1};
  const ScanRecord record{.partition_key = "a"};
  const ScanPage page{.is_last = true};
  const Counters counters{.calls = 1};
  const coterie::Error error{.code = coterie::ErrorCode::closed};
  const coterie::Address address{.port = 7400};
  return options.seeds.size() + patient.seeds.size() + get.r.count + all.r.count + put.w.count +
                 braces.w.count + scan.page_records + write.key.sort_key.size() +
                 range.bucket.size() + done.siblings + record.siblings.size() +
                 page.records.size() + counters.calls + address.port >
             0 && result.is_found() && in_doubt(error)
         ? 0
         : 1;
}
"""

MINIMAL = """
#include <cstdio>

#include <coterie/client.h>

int main(int argc, char** argv) {
  if (argc < 2) return 2;
  const auto client = coterie::client::Client::connect({.seeds = {argv[1]}});
  if (!client) std::puts(client.error().message.c_str());
  return client ? 0 : 1;
}
"""


def run(command, **options):
    """Runs a command that has to succeed. Returns its standard output."""
    done = subprocess.run(command, text=True, capture_output=True, check=False, timeout=300,
                          stdin=subprocess.DEVNULL, **options)
    if done.returncode != 0:
        raise AssertionError(f"{shlex.join(command)} ended with {done.returncode}:\n"
                             f"{done.stdout}{done.stderr}")
    return done.stdout


def names_in(header):
    """Returns the names of types, constants, functions and fields that a header mentions."""
    code = re.sub(r"//.*", "", header)
    return set(re.findall(r"\b[A-Z]\w+|\b[a-z]\w*[a-z0-9](?=[(;{]| =)", code))


class Sdk(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        listed = json.loads(run(["meson", "introspect", "--buildoptions", BUILD]))
        cls.options = {option["name"]: option["value"] for option in listed}
        cls.tree = tempfile.mkdtemp(prefix="coterie-sdk-")
        cls.addClassCleanup(shutil.rmtree, cls.tree)
        run(["meson", "install", "-C", BUILD, "--no-rebuild", "--tags", "devel",
             "--destdir", cls.tree])
        cls.prefix = cls.tree + cls.options["prefix"]
        cls.include = os.path.join(cls.prefix, cls.options["includedir"])
        # Only the compiler that built a library with sanitizers can link it.
        words = shlex.split(os.environ.get("COTERIE_CXX", "g++"))
        cls.compiler = [word for word in words if os.path.basename(word) != "ccache"]
        sanitize = cls.options["b_sanitize"]
        cls.sanitizers = [] if sanitize == "none" else [f"-fsanitize={sanitize}"]

    def directory(self, files):
        """Makes a new directory with these files, {path: text}."""
        root = tempfile.mkdtemp(prefix="coterie-user-")
        self.addCleanup(shutil.rmtree, root)
        for path, text in files.items():
            os.makedirs(os.path.dirname(os.path.join(root, path)), exist_ok=True)
            with open(os.path.join(root, path), "w", encoding="utf-8") as file:
                file.write(text)
        return root

    def flags(self, *wanted):
        """Returns the output of pkg-config, as if the temporary tree were the root."""
        env = {**os.environ,
               "PKG_CONFIG_PATH": os.path.join(self.prefix, self.options["libdir"], "pkgconfig")}
        flags = shlex.split(run(["pkg-config", *wanted, "coterie",
                                 f"--define-variable=prefix={self.prefix}"], env=env))
        self.assertNotIn(SOURCE, " ".join(flags))
        return flags

    def read(self, program, *arguments, compiler=None):
        """Lets a compiler check a program. Coterie's include directories come after the user's."""
        root = self.directory({"program.cc": program})
        run([*(compiler or self.compiler), "-std=c++23", "-fsyntax-only", *arguments,
             os.path.join(root, "program.cc"), *self.flags("--cflags")], cwd=root)

    def assert_runs(self, program):
        """Runs a program without a cluster. It must name the seed that does not answer."""
        done = subprocess.run([program, "127.0.0.1:1"], text=True, capture_output=True,
                              check=False, timeout=60)
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertIn("127.0.0.1:1", done.stdout + done.stderr)

    def test_the_headers_keep_the_names_of_each_release(self):
        root = pathlib.Path(self.include, "coterie")
        paths = [str(path.relative_to(root)) for path in root.glob("*/**/*.h")]
        present = names_in("".join((root / path).read_text() for path in paths))
        for release in list(RELEASES)[1:]:  # the first release has installed no headers
            if not release_has(release, release):
                self.skipTest("this copy of the source has no git history")
            old = run(["git", "-C", SOURCE, "grep", "-h", "", release, "--", *paths])
            self.assertEqual(names_in(old) - present, set(), release)

    def test_the_programs_of_the_documentation_compile(self):
        with open(os.path.join(SOURCE, "docs/guides/sdk.md"), encoding="utf-8") as page:
            programs = re.findall(r"^```cpp\n(.*?)^```", page.read(), re.M | re.S)
        self.assertEqual(len(programs), 1)
        with open(os.path.join(SOURCE, "client/examples/example.cc"), encoding="utf-8") as example:
            programs.append(example.read())
        for program in programs:
            root = self.directory({"program.cc": program})
            run([*self.compiler, *self.sanitizers, "-std=c++23", *STRICT, "program.cc",
                 "-o", "program", *self.flags("--cflags", "--libs")], cwd=root)
        self.assert_runs(os.path.join(root, "program"))

    def test_designated_initialisers_give_no_warnings(self):
        for compiler in filter(shutil.which, ["g++", "clang++-19"]):
            with self.subTest(compiler=compiler):
                self.read(INITIALISERS, *STRICT, compiler=[compiler])

    def test_each_header_compiles_alone(self):
        """Skips headers with a source file: it includes them first, so the build checks them."""
        root = os.path.join(self.include, "coterie")
        headers = [os.path.relpath(os.path.join(folder, name), root)
                   for folder, _, names in os.walk(root) for name in names]
        self.assertIn("client/client.h", headers)
        for header in headers:
            if os.path.exists(os.path.join(SOURCE, header[:-len(".h")] + ".cc")):
                continue
            with self.subTest(header=header):
                self.read(f"#include <coterie/{header}>\nint main() {{}}\n")

    def test_a_users_folders_may_have_the_names_of_ours(self):
        own = {path: "#error this one is the user's\n"
               for path in ("base/error.h", "client/options.h", "ring/ring.h", "error.h", "ids.h")}
        root = self.directory({**own, "base/bytes.h": "struct Mine {};\n"})
        program = """
            #include <coterie/client.h>
            #include <coterie/client/client.h>
            #include "base/bytes.h"
            Mine mine;
            int main() {}
            """
        self.read(program, "-I" + root)
        self.read(program, *self.flags("--cflags"), "-I" + root)  # behind Coterie's directories

    def test_headers_are_also_found_without_coterie_before_their_names(self):
        root = self.directory({"base/ids.h": "#error this one is the user's\n"})
        self.read("""
            #include "client/client.h"
            #include "base/error.h"
            #include <coterie/client.h>
            int main() { return coterie::client::Options().seeds.empty(); }
            """, "-I" + root)

    def test_cmake_finds_the_package_below_a_prefix(self):
        root = self.directory({"main.cc": MINIMAL, "CMakeLists.txt": """
            cmake_minimum_required(VERSION 3.20)
            project(app CXX)
            find_package(coterie 0.1 REQUIRED)
            add_executable(app main.cc)
            target_link_libraries(app PRIVATE coterie::coterie)
            find_package(coterie 99 QUIET)
            if(coterie_FOUND)
              message(FATAL_ERROR "0.1 is taken for 99")
            endif()
            """})
        run(["cmake", "-S", root, "-B", root + "/build", "-G", "Ninja",
             "-DCMAKE_PREFIX_PATH=" + self.prefix, "-DCMAKE_CXX_COMPILER=" + self.compiler[0],
             "-DCMAKE_CXX_FLAGS=" + " ".join([*self.compiler[1:], *self.sanitizers])])
        run(["cmake", "--build", root + "/build"])
        self.assert_runs(root + "/build/app")

    def test_it_is_a_subproject_of_a_meson_project(self):
        root = self.directory({"main.cc": MINIMAL, "base/error.h": "#error\n", "meson.build": """
            project('app', 'cpp', default_options: ['warning_level=3', 'werror=true'])
            add_project_arguments('-std=c++23', language: 'cpp')
            coterie = dependency('coterie', fallback: ['coterie', 'coterie_dep'])
            executable('app', 'main.cc', dependencies: coterie, install: true)
            """, "subprojects/README": ""})
        os.symlink(SOURCE, root + "/subprojects/coterie")
        env = {**os.environ, "CXX": os.environ.get("COTERIE_CXX", "g++")}
        run(["meson", "setup", root + "/build", root, "--wrap-mode=forcefallback",
             "-Dbuildtype=plain"], env=env)
        build = root + "/build"
        targets = json.loads(run(["meson", "introspect", "--targets", build]))
        self.assertEqual([target["name"] for target in targets if target["installed"]], ["app"])
        run(["ninja", "-C", build, "app.p/main.cc.o"])
        # To compile the library again would take a minute, so the library of this build is used.
        shutil.rmtree(build + "/subprojects/coterie")
        os.symlink(os.path.abspath(BUILD), build + "/subprojects/coterie")
        link = run(["ninja", "-C", build, "-t", "commands", "-s", "app"])
        run(["sh", "-c", link.splitlines()[-1]], cwd=build)
        self.assert_runs(build + "/app")


if __name__ == "__main__":
    unittest.main()
