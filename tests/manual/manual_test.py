"""Builds the manual as a site, and reads it from a folder in Chromium."""

import ast
import html
import os
import pathlib
import re
import shutil
import sys
import tempfile
import unittest
from unittest import mock

HERE = pathlib.Path(__file__).resolve().parent
SOURCE = HERE.parents[1]
sys.path[:0] = [str(SOURCE / "tests/process"), str(SOURCE / "tests/console")]
sys.path.append(str(SOURCE))

import in_chromium  # noqa: E402
from cluster import run  # noqa: E402
from tests.tidy import rules, tree  # noqa: E402

MISSING_TOOLS_EXIT = 3


def build(root, site):
    """Returns the exit code and the errors. Skips the test if tools are missing."""
    code, _, errors = run([root / "manual/build", site])
    if code == MISSING_TOOLS_EXIT:
        raise unittest.SkipTest(errors.strip())
    return code, errors


def text_of(markup):
    return " ".join(html.unescape(re.sub("<.*?>", "", markup)).split())


class SmallTree(unittest.TestCase):
    """Works in a tree with an empty page for each page of docs/, so that a build is quick."""

    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.site = self.root / "site"
        for name in ("manual", "docs"):
            shutil.copytree(SOURCE / name, self.root / name)
        for name in ("base", "client", "node"):
            (self.root / name).symlink_to(SOURCE / name)
        docs = self.root / "docs"
        for page in docs.rglob("*.md"):
            page.write_text("# Title\n")
        (docs / "README.md").write_text("# Start\n\n" + "".join(
            f"- [page]({page.relative_to(docs)})\n"
            for page in [*docs.rglob("*.md"), docs / "reference/openapi.yaml"]))


class SmallManual(SmallTree):
    def build_with(self, markdown):
        (self.root / "docs/architecture.md").write_text("# Title\n\n" + markdown)
        return build(self.root, self.site)

    def assert_faults(self, markdown, *faults):
        code, errors = self.build_with(markdown)
        self.assertEqual((code, errors.splitlines()), (1, list(faults)))
        self.assertFalse(self.site.exists())

    def test_broken_links_fail_the_build(self):
        self.assert_faults("[a](guides/absent.md) [b](../base/absent.h) [c](../base/README.md#no)",
                           "docs/architecture.md: guides/absent.md is not there",
                           "docs/architecture.md: ../base/absent.h is not there",
                           "docs/architecture.md: ../base/README.md#no names no heading")

    def test_broken_anchors_and_pictures_fail_the_build(self):
        self.assert_faults(
            "[a](guides/sdk.md#absent) ![b](absent.png) ![c](https://host.invalid/c.png)",
            "architecture.html: guides/sdk.html#absent names no heading",
            "architecture.html: absent.png is not there",
            "architecture.html: https://host.invalid/c.png would be loaded from another host")

    def test_a_page_that_is_not_listed_fails_the_build(self):
        (self.root / "docs/new.md").write_text("# New\n")
        self.assert_faults("", "docs/README.md: no list has a link to docs/new.md")

    def test_a_folder_with_other_files_is_left_alone(self):
        self.site.mkdir()
        (self.site / "letter").touch()
        code, errors = self.build_with("")
        self.assertEqual((code, list(self.site.iterdir())), (1, [self.site / "letter"]), errors)

    def test_a_build_replaces_only_the_files_of_the_last_one(self):
        pictures = self.root / "docs/pictures"
        pictures.mkdir()
        (pictures / "old.svg").touch()
        self.assertEqual(self.build_with("first"), (0, ""))
        shutil.rmtree(pictures)
        own = [self.site / name for name in ("notes/a", ".git/HEAD", "guides/mine.svg", "../out")]
        for file in own:
            file.parent.mkdir(exist_ok=True)
            file.write_text("mine")
        (self.site / "link").symlink_to(self.root)
        with open(self.site / "built-files.txt", "a", encoding="utf-8") as record:
            record.write(f"../out\n{self.root}/out\nlink/out\nnotes\n\n")
        self.assertEqual(self.build_with("second"), (0, ""))
        self.assertFalse((self.site / "pictures").exists())

        (self.root / "docs/guides/mine.svg").touch()
        (self.site / "internals").rename(self.root / "moved")
        (self.site / "internals").symlink_to(self.root / "moved")
        code, errors = self.build_with("third")
        self.assertEqual(code, 1)
        self.assertRegex(errors, r"guides/mine.svg is in the way.*\n.*internals/.* is in the way")
        self.assertIn("<p>second</p>", (self.site / "architecture.html").read_text())
        self.assertEqual([file.read_text() for file in own], ["mine"] * len(own))

    def test_a_list_of_the_user_is_not_taken_for_that_of_a_build(self):
        self.site.mkdir()
        (self.site / "mine").touch()
        (self.site / "built-files.txt").write_text("first\nmine\n")
        self.assertEqual(self.build_with("text")[0], 1)
        self.assertTrue((self.site / "mine").exists())

    def test_html_in_a_page_is_text(self):
        self.assertEqual(self.build_with("a <bucket>\n\n<script>b</script>\n"), (0, ""))
        self.assertIn("<p>a &lt;bucket&gt;</p>\n<p>&lt;script&gt;b&lt;/script&gt;</p>",
                      (self.site / "architecture.html").read_text())

    def test_links_into_the_source_tree_and_nested_lists(self):
        self.assertEqual(self.build_with(
            "[the limits](../base/limits.h), [`wire`](../base/wire), [a](../client/lock.h), "
            "[b](reference/openapi.yaml)\n\n- outer\n  - inner\n"), (0, ""))
        page = (self.site / "architecture.html").read_text()
        self.assertIn("the limits (base/limits.h), base/wire, a, b", re.sub("<.*?>", "", page))
        self.assertIn('<a href="reference/cpp.html#clientlockh">a</a>, '
                      '<a href="reference/routes.html">b</a>', page)
        self.assertRegex(page, r"outer\s*<ul>\s*<li>inner")


@unittest.skipUnless(shutil.which("dpkg"), "dpkg is not installed")
class PackagesOffline(SmallTree):
    """Runs make_packages where nothing can be downloaded. A script stands for dpkg-buildpackage."""

    def setUp(self):
        super().setUp()
        shutil.copytree(SOURCE / "packaging", self.root / "packaging")
        shutil.copy(SOURCE / "meson.build", self.root)
        for name in ("coterie-node", "coterie", "cluster-admin", "coterie-bench",
                     "client/libcoterie.a"):
            self.add_script(f"build/{name}", "")
        self.add_script("tests/setup", 'echo "setup $1"; [ "$1" = deb ]')
        self.add_script("bin/npm", "exit 1")
        self.add_script("bin/dpkg-buildpackage", 'case "$*" in *nomanual*) touch ../3.deb; esac')

    def add_script(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(f"#!/bin/sh\n{text}\n")
        (self.root / name).chmod(0o755)

    def make(self, *options):
        return run(["packaging/make_packages", "--build", "build", "--output", "out", *options],
                   cwd=self.root, env=os.environ | {"PATH": f"{self.root}/bin:{os.defpath}"})

    def assert_manual_is_left_out(self):
        code, out, errors = self.make()
        self.assertEqual((code, out), (0, "setup deb\nsetup manual\nout/3.deb\n"), errors)
        self.assertIn("coterie-doc is left out", errors)

    def test_no_manual_asks_for_none_of_its_tools(self):
        self.assertEqual(self.make("--no-manual"), (0, "setup deb\nout/3.deb\n", ""))
        listed = run([SOURCE / "tests/setup", "--list", "deb"])[1].split()
        self.assertEqual({"debhelper", "mkdocs", "doxygen"}.intersection(listed), {"debhelper"})

    def test_without_tools_the_manual_is_left_out(self):
        self.add_script("manual/build", f"exit {MISSING_TOOLS_EXIT}")
        self.assert_manual_is_left_out()

    def test_without_mermaid_the_manual_is_left_out(self):
        self.assert_manual_is_left_out()

    def assert_fails(self, words):
        code, _, errors = self.make()
        if "tools are not installed" in errors:
            self.skipTest(errors)
        self.assertEqual(code, 1)
        self.assertIn(words, errors)

    def test_a_broken_link_still_fails(self):
        (self.root / "docs/architecture.md").write_text("# Title\n\n[a](#absent)")
        self.assert_fails("#absent names no heading")

    def let_npm_fail(self, code, message):
        self.add_script("bin/npm", f"""
            case "$*" in *--json*) echo '{{"error": {{"code": "{code}"}}}}';; esac
            echo {message} >&2; exit 1""")

    def test_a_wrong_checksum_still_fails(self):
        self.let_npm_fail("EINTEGRITY", "wrong checksum")
        self.assert_fails("wrong checksum")

    def test_the_code_of_npm_counts_and_not_its_message(self):
        self.let_npm_fail("ETIMEDOUT", "no answer after EINTEGRITY in the cache")
        self.assert_manual_is_left_out()


@unittest.skipUnless(shutil.which("chromium"), "chromium is not installed; run: tests/setup full")
class WholeManual(in_chromium.InChromium):
    @classmethod
    def setUpClass(cls):
        scratch = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory())).resolve()
        cls.site = scratch / "the site"
        code, errors = build(SOURCE, cls.site)
        assert code == 0, errors
        # The browser gets a copy of the console's steps, with ours added.
        steps = shutil.copytree(in_chromium.HERE, scratch / "steps")
        shutil.copy(HERE / "manual_steps.js", steps)
        with open(steps / "steps.js", "a", encoding="utf-8") as file:
            file.write('export * from "./manual_steps.js";\n')
        with mock.patch.object(in_chromium, "HERE", steps):
            super().setUpClass()

    def setUp(self):
        self.user("recordsRequests")

    def tearDown(self):
        inside = (self.site.as_uri() + "/", "blob:", "data:")
        self.assertEqual([url for url in self.user("recordedRequests")
                          if not url.startswith(inside)], [])

    def opens(self, page):
        self.user("opens", (self.site / page).as_uri())

    def entries(self, reference):
        """Returns the text under each heading of a generated page."""
        page = (self.site / f"reference/{reference}.html").read_text().partition("</article>")[0]
        return {text_of(title): text_of(body) for title, body in
                re.findall(r'(?s)<h\d id=".*?">(.*?)<a class.*?</h\d>(.*?)(?=<h\d|$)', page)}

    def test_the_search_finds_guides_functions_and_routes(self):
        for query, target, text in (
                ("kafka", "guides/kafka.html", "Kafka"),
                ("Bucket.find_page", "reference/python.html#bucketfind_page", "def find_page"),
                ("Client::get", "reference/cpp.html#clientget", "Reads the values of a key"),
                ("GET /v1/nodes", "reference/routes.html#get-v1nodes", "GET /v1/nodes")):
            with self.subTest(query):
                self.opens("guides/local.html")
                self.user("finds", query, target)
                self.user("sees", ".md-content", text)

    def test_the_search_drops_small_words_unless_they_are_names(self):
        for query, words in (("time to live", ["live", "time"]), ("Write::of", ["of", "write"]),
                             ("with", ["with"])):
            self.opens("index.html")
            self.assertEqual(self.user("wordsFoundFor", query), words)

    def test_the_address_can_start_a_search(self):
        self.user("opens", (self.site / "index.html").as_uri() + "?q=kafka")
        self.user("sees", '.md-search-result__item > a[href*="guides/kafka.html"]')

    def test_every_diagram_is_drawn_and_follows_the_theme(self):
        counts = {page: page.read_text().count('class="diagram"')
                  for page in sorted(self.site.rglob("*.html"))}
        self.assertTrue(any(counts.values()))
        for page in filter(counts.get, counts):
            with self.subTest(page.name):
                self.opens(page)
                self.user("seesDiagrams", counts[page])
        self.user("switchesToTheDarkTheme")

    def test_pages_fit_on_a_phone(self):
        for page in ("index", "reference/configuration", "reference/routes", "reference/cpp"):
            self.opens(page + ".html")
            self.user("fitsOnAPhone")

    def test_the_anchors_are_those_of_github(self):
        for page in (SOURCE / "docs").rglob("*.md"):
            name = str(page.relative_to(SOURCE / "docs").with_suffix(".html"))
            built = (self.site / name.replace("README", "index")).read_text()
            # The rule would take a comment in a block of code for a heading.
            text = re.sub(r"(?s)```.*?```", "", page.read_text())
            self.assertLessEqual(rules.headings(tree.File(name, text)),
                                 set(re.findall(r'<h\d id="(.*?)"', built)))

    def test_the_references_show_only_public_names(self):
        text = "".join((self.site / f"reference/{name}.html").read_text()
                       for name in ("cpp", "python"))
        self.assertEqual(re.findall(r"\b(?:impl_|CoreAccess|_inner|_session|_NEW)\b", text), [])

    def test_the_references_are_complete(self):
        header = (SOURCE / "client/client.h").read_text().partition(" private:")[0]
        methods = re.findall(r"(?m)^  [^/ ][^(\n]* (\w+)\(", header)
        self.assertLessEqual({"connect", "get", "poll"}, set(methods))
        self.assertEqual({f"Client::{name}" for name in methods} - set(self.entries("cpp")), set())
        package = (SOURCE / "client/python/coterie/__init__.py").read_text()
        names = ast.literal_eval(re.search(r"(?s)__all__ = (\[.*?\])", package)[1])
        self.assertEqual(set(names) - set(self.entries("python")), set())

    def assert_entries(self, reference, patterns):
        entries = self.entries(reference)
        for name, pattern in patterns.items():
            with self.subTest(name):
                self.assertRegex(entries.get(name, ""), pattern)

    def test_the_cpp_reference_has_the_comments_and_the_types_of_the_headers(self):
        self.assert_entries("cpp", {
            "count_of": "take the siblings", "fields_of": "take the siblings",
            "Client::get": r"\) Reads the values", "Client::remove_fields": "Short forms",
            "Client::transact": "Blocking calls.*Asynchronous versions",
            "Client::expire": "^(?!.*Short forms).", "Client::poll": "^(?!.*Asynchronous).",
            "LockOptions": "calls it at most once", "QueryValue": "The values are text, number",
            "Leader": "its address std::uint64_t token = 0 The fencing", "wire::Quorum": "local",
            "client/lock.h": "^Locks in", "client/values.h": "^The counters",
            "Timestamp": "hybrid", "PartitionId": "index", "wire::Condition": "absent",
            "wire::Action": "append", "merging::Operation": "verb", "Change": "See .*wire::Action"})

    def test_the_python_reference_has_special_methods(self):
        self.assert_entries("python", {
            "Record.__bool__": "has a value", "Client.__enter__": "a with statement",
            "Lock.__enter__": "a with statement", "AsyncLock.__aenter__": "async with statement"})

    def test_the_routes_name_json_types_and_the_ways_to_log_in(self):
        self.assert_entries("routes", {"Int64Input": r"Int64 or integer\.",
                                       "Authentication": "Basic.*certificate"})


if __name__ == "__main__":
    unittest.main(verbosity=2)
