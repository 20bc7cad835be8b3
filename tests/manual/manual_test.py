"""Builds the manual as a site, and reads it from a folder in Chromium."""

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


class SmallManual(unittest.TestCase):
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

    def test_links_into_the_source_tree_and_nested_lists(self):
        self.assertEqual(self.build_with(
            "[the limits](../base/limits.h), [`wire`](../base/wire), [a](../client/lock.h), "
            "[b](reference/openapi.yaml)\n\n- outer\n  - inner\n"), (0, ""))
        page = (self.site / "architecture.html").read_text()
        self.assertIn("the limits (base/limits.h), base/wire, a, b", re.sub("<.*?>", "", page))
        self.assertIn('<a href="reference/cpp.html#clientlockh">a</a>, '
                      '<a href="reference/routes.html">b</a>', page)
        self.assertRegex(page, r"outer\s*<ul>\s*<li>inner")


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
        self.assertEqual(re.findall(r"\b(?:impl_|CoreAccess|_inner|_session)\b", text), [])

    def test_the_site_has_no_symbolic_links(self):
        self.assertEqual([path for path in self.site.rglob("*") if path.is_symlink()], [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
