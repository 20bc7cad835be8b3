"""Each rule must reject its bad samples and accept the good tree."""

import unittest
from unittest import mock

from . import cpp, rules, table
from .tree import File, Tree

# Cut in two, so that the rules do not find them here.
UNDONE = "TO" + "DO"

GOOD = {
    "base/README.md": "# base\n\nSee [ids](ids.h) and [below](#where-to-start).\n\n"
                      "## Where to start\n",
    "base/ids.h": "#pragma once\n\n#include <string>\n",
    "base/ids.cc": '#include "base/ids.h"\n\n#include <map>\n\n#include "base/ids.h"\n',
    "ring/README.md": "# ring\n",
    "ring/token.h": '#pragma once\n#include <map>\n#include "base/ids.h"\n'
                    "std::unordered_map<int, int> lookup_;\n",
    "ring/token.cc": '#include "ring/token.h"\n\n// The system_clock is not for us.\n'
                     'int f() { return lookup_.at(1); }\nint g() { for (int x : sorted_) {} }\n'
                     'const char* clock_name = "steady_clock";\n',
    "ring/names.h": '#pragma once\n// A new door.\nint old_door, outlook, look_up, indoors;\n'
                    'const char* text = "patience";\n',
    "tests/names.py": '# A new door.\nold_door = lookup("patience")\n',
    table.OLD_NAMES: "old_door\n",
    "ring/succession.cc": '// Redistribute as32.\nconst char* why = "the Redis layout is fixed";\n',
    "tests/unit/README.md": "# unit tests\n",
    "tests/unit/ring/deep_test.cc": '#include "ring/deep/deep.h"\n\n#include <doctest/doctest.h>\n',
    "tests/unit/ring/token_test.cc": '#include "ring/token.h"\n\n#include <doctest/doctest.h>\n'
                                     'TEST_CASE("sleep (1)") { CHECK(true); }\n',
}


def long_function(lines):
    return "int f() {\n" + "  g();\n" * (lines - 2) + "}\n"


PURE = '#include "ring/token.h"\n\n'

# Rule -> files that it must reject, each added to the good tree alone.
BAD = {
    "includes_follow_the_arrows": [
        ("base/ids.cc", '#include "base/ids.h"\n#include "ring/token.h"\n'),
        ("base/ids.cc", '#include "base/ids.h"\n#include "base/wire/frame.h"\n'),
        ("ring/token.cc", '#include "gossip/member.h"\n'),
        ("ring/token.cc", '#include "base/env/clock.h"\n'),
        ("client/a.cc", '#include "storage/records/record.h"\n'),
        ("storage/counts/a.cc", '#include "redis_formats/records.h"\n'),
        ("node/coordinator/put.cc", '#include "storage/engine/log_store.h"\n'),
        ("node/shard/shard.cc", '#include "node/ports/redis/server/session.h"\n'),
        ("node/ports/native/a.cc", '#include "node/control/orders/planner.h"\n'),
        ("node/process/node.cc", '#include "tests/sim/world.h"\n'),
    ],
    "core_names_no_front_end": [
        ("storage/counts/a.cc", "bool is_redis_head();\n"), ("ring/a.h", "enum RedisLayout {};\n"),
        ("node/registers/a.cc", "// after FLUSHDB\n"), ("gossip/a.cc", 'f("FLUSHALL");\n'),
        ("node/coordinator/reads/a.cc", "s3::Index index;\n"), ("node/replica/a.cc", "// S3\n"),
        ("node/registers/meson.build", "dependencies: [redis_formats]\n"),
        ("ring/succession.cc", "// the Redis layout\n"), ("ring/succession.cc", 'f("Redis");\n'),
        ("ring/a.cc", 'f("the Redis layout");\n')],
    "subjects_form_no_cycle": [("base/ids.cc", '#include "ring/token.h"\n')],
    "every_folder_has_a_row": [("util/misc.cc", ""), ("main.cc", ""), ("ring/new/a.cc", "")],
    "folders_are_small": [],  # test_a_full_folder below
    "includes_are_full_paths": [
        ("ring/a.cc", '#include "token.h"\n'), ("ring/a.cc", '#include "ring/../base/ids.h"\n'),
        ("ring/a.cc", "#include <base/ids.h>\n")],
    "own_header_first_ours_last": [
        ("base/ids.cc", '#include <map>\n#include "base/ids.h"\n'),
        ("tests/unit/ring/token_test.cc",
         '#include <doctest/doctest.h>\n#include "ring/token.h"\n'),
        ("ring/a.cc", '#include "base/ids.h"\n#include <map>\n')],
    "pure_code_only_decides": [
        ("ring/token.cc", PURE + "auto now() { return std::chrono::system_clock::now(); }\n"),
        ("ring/token.cc", PURE + "#include <thread>\n"),
        ("ring/token.cc", PURE + "#include <sys/socket.h>\n"),
        ("ring/token.cc", PURE + "std::random_device seed;\n"),
        ("ring/token.cc", PURE + "int f() { return rand(); }\n"),
        ("ring/token.cc", PURE + "auto f() { return time(nullptr); }\n"),
        ("storage/records/versions.cc", "std::chrono::steady_clock clock;\n"),
        ("node/coordinator/reads/a.cc", "std::mutex m;\n")],
    "pure_code_never_iterates_unordered": [
        ("ring/token.cc", PURE + "void f() { for (const auto& [key, value] : lookup_) g(key); }\n"),
        ("ring/token.cc", PURE + "void f() { for (auto it = lookup_.begin(); ; ) g(it); }\n"),
        ("ring/token.cc", PURE + "using Set = std::unordered_set<int>;\n"
                                 "void f(const Set& all) { for (int x : all) g(x); }\n"),
        ("ring/token.cc", PURE + "struct S { std::unordered_map<int, std::vector<int>> by_id; };\n"
                                 "void f(S s) { for (auto& x : s.by_id) g(x); }\n"),
        ("ring/token.cc", PURE + "void f() { std::copy(lookup_.cbegin(), lookup_.cend(), x); }\n")],
    "lines_fit": [("tests/a.py", "a = " + "1" * 97 + "\n"), ("check", "#!" + "x" * 99 + "\n")],
    "files_are_small": [("ring/a.cc", "int a;\n" * 801), ("tests/x.py", "a = 1\n" * 801)],
    "exceptions_are_needed": [],  # test_exceptions below
    "classes_have_few_members": [
        ("ring/a.h", "#pragma once\n\nclass A {\n  struct Inner {\n    int own_;\n  };\n" +
                     "".join(f"  std::map<int, int> m{i}_;\n" for i in range(26)) + "};\n")],
    "functions_are_small": [
        ("ring/a.cc", "A::A(int x)\n    : x_{x},\n" + "      y_([this] { f(); }),\n" * 70 +
                      "      z_(1) {\n  g();\n}\n"),
        ("ring/a.cc", long_function(71)),
        ("ring/a.cc", "namespace a {\nclass B final : public C<int()> {\n public:\n"
                      "  B(int x) : x_{x}, y_(f(x)) {\n" + "    g();\n" * 70 + "  }\n};\n}\n"),
        ("tests/unit/a_test.cc", 'TEST_CASE("a") {\n' + "  SUBCASE(1) {\n  }\n" * 35 + "}\n"),
        ("ring/a.cc", "auto f(int a) -> std::map<int, int> {\n  auto g = [&] {\n" +
                      "    h();\n" * 70 + "  };\n}\n"),
        ("tests/runner/a.py", "def f():\n" + "    g()\n" * 70)],
    "headers_have_pragma_once": [
        ("ring/a.h", "int a;\n"), ("ring/a.h", "#ifndef A\n#define A\n#endif\n")],
    "headers_stay_light": [("ring/a.h", "#pragma once\n#include <nlohmann/json.hpp>\n")],
    "headers_open_no_namespace": [("ring/a.h", "#pragma once\nusing namespace std;\n")],
    "check_instead_of_assert": [("ring/a.cc", "void f() { assert(true); }\n")],
    "lifetimes_have_one_guard": [("ring/a.cc", "std::shared_ptr<bool> alive_;\n")],
    "new_names_use_the_fields_words": [
        ("ring/a.cc", "int read_patience_;\n"), ("ring/a.cc", "class TLSDoors {};\n"),
        ("ring/a.cc", "struct SecondLook {};\n"), ("ring/a.cc", "int looks2;\n"),
        ("ring/a.cc", "int old_door_;\n"), ("base/a.fbs", "table A { door:int; }\n"),
        ("tests/a.py", "PATIENCE = 1\n"), ("tests/a.py", "def look_again(): pass\n"),
        ("tests/a", "#!/usr/bin/env python3\ndef f(door): pass\n"),
        (table.OLD_NAMES, ""), (table.OLD_NAMES, "gone_door\nold_door\n")],
    "nothing_branches_on_a_message": [
        ("ring/a.cc", 'bool f() { return done.error().message.starts_with("full"); }\n'),
        ("ring/a.cc", 'bool f() { return error->message == "full"; }\n'),
        ("ring/a.cc", "bool f() { return full != done.error().message; }\n"),
        ("ring/a.cc", "bool f() { return BytesView(error.message).contains(full); }\n")],
    "nothing_is_left_unfinished": [
        ("ring/a.cc", f"// {UNDONE}: later\n"), ("docs/a.md", "FIX" + "ME\n"),
        ("check", "# XX" + "X\n")],
    "nothing_points_elsewhere": [
        ("ring/a.cc", "// see #" + "12\n"), ("docs/a.md", "as issue " + "12 says\n"),
        ("ring/a.cc", "// in /wo" + "rk/main\n"), ("a.sh", "cd /tmp/coter" + "ie/wt\n")],
    "cited_sections_exist": [("ring/a.cc", "// (docs/a.md,\n// Nowhere)\n"),
                             ("ring/a.cc", "// (docs/guides/a.md, Nowhere)\n")],
    "no_big_files": [("docs/a.md", "x" * ((1 << 20) + 1))],
    "scripts_are_executable": [("tests/run", "#!/bin/sh\n")],
    "folders_have_a_readme": [("storage/a.cc", ""), ("tests/sim/a.cc", "")],
    "links_resolve": [
        ("docs/a.md", "[gone](gone.md)\n"), ("docs/a.md", "[gone](../base/README.md#nowhere)\n"),
        ("docs/a.md", "[gone](#nowhere)\n")],
    "unit_tests_never_sleep": [
        ("tests/unit/a_test.cc", "void f() { std::this_thread::sleep_for(1s); }\n"),
        ("tests/sim/a.cc", "void f() { usleep(3); }\n")],
    "unit_tests_skip_nothing": [
        ("tests/unit/a_test.cc", 'TEST_CASE("a" * doctest::skip()) {}\n')],
}


def sample(changes):
    texts = GOOD | changes
    return Tree([File(path, text, len(text)) for path, text in texts.items()])


class Rules(unittest.TestCase):
    def setUp(self):
        # The exceptions name files of the real tree.
        self.enterContext(mock.patch.dict(table.HEAVY_EXCEPTIONS, clear=True))

    def test_every_rule_has_a_sample(self):
        self.assertEqual({rule.__name__ for rule in rules.RULES}, set(BAD))
        self.assertEqual([name for name, samples in BAD.items() if not samples],
                         ["folders_are_small", "exceptions_are_needed"])

    def test_the_good_tree_passes(self):
        for rule in rules.RULES:
            self.assertEqual(list(rule(sample({}))), [], rule.__name__)

    def test_exceptions(self):
        with mock.patch.dict(table.HEAVY_EXCEPTIONS, {"ring/gone.h": "a reason that is long"}):
            self.assertTrue(list(rules.exceptions_are_needed(sample({}))))
            self.assertEqual(list(rules.exceptions_are_needed(sample({"ring/gone.h": ""}))), [])

    def test_a_full_folder(self):
        files = {f"gossip/a{i}.h": "" for i in range(45)} | {"gossip/encryption/a.h": ""}
        self.assertEqual(list(rules.folders_are_small(sample(files))), [])
        self.assertTrue(list(rules.folders_are_small(sample(files | {"gossip/b.cc": ""}))))

    def test_a_retired_word_names_its_replacement(self) -> None:
        tree = sample({"ring/a.cc": "\nint read_patience;\n"})
        self.assertEqual(list(rules.new_names_use_the_fields_words(tree)),
                         ["ring/a.cc:2: read_patience is a new name with 'patience': say timeout"])

    def test_executables_are_scripts(self):
        tree = Tree([File("a.md", "text", 4, executable=True)])
        self.assertTrue(list(rules.scripts_are_executable(tree)))


def rejection(name, path, text):
    def test(self):
        rule = getattr(rules, name)
        self.assertTrue(list(rule(sample({path: text}))), f"{name} accepts {path}:\n{text[:300]}")
    return test


for rule_name, samples in BAD.items():
    for index, (sample_path, sample_text) in enumerate(samples):
        setattr(Rules, f"test_{rule_name}_rejects_{index}",
                rejection(rule_name, sample_path, sample_text))


class Reading(unittest.TestCase):
    def test_comments_and_quotes_are_blank(self):
        code = cpp.blank('a /* { */ "}\\"{" b // }\n\'{\' 1\'000 R"x({\n)x" c')
        self.assertNotRegex(code, r"[{}]")
        self.assertEqual(code.count("\n"), 2)
        self.assertIn("1'000", code)
        self.assertIn(" c", code)

    def test_functions_are_measured(self):
        code = """namespace a {
class B {
  int x{3};
  void one() { if (x) { y(); } }

  int two(
      int a) const noexcept
  {
    auto f = [](int z) { return z; };
    return a;
  }
};
enum class C { d, e };
std::vector<int> v{1, 2};
template <typename T>
T three(T t) {
  return t;
}
}  // namespace a
"""
        found = [(first, lines) for first, lines, _ in cpp.functions(cpp.blank(code))]
        self.assertEqual(found, [(4, 1), (6, 6), (15, 4)])


if __name__ == "__main__":
    unittest.main(verbosity=2)
