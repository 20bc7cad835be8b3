"""Tests of the counting, because a failure that is not counted would make all other tests
worthless. Also tests that the end of a run leaves no program behind."""

import concurrent.futures
import contextlib
import io
import os
import pathlib
import sys
import tempfile
import types
import unittest

from . import clang_tidy, demo_build, fuzzing, lint_mark, occasional, script_lint, seconds, stages
from .build import Build, Test, make_units_relative
from .counting import count, count_planted
from .execute import Lanes, command_of
from .passed import Passed
from .programs import Interrupted, Programs, run_limited
from .tally import Tally


class Counting(unittest.TestCase):
    def check(self, output, exit_code, passed, failed, skipped=0):
        counts, _ = count(output, exit_code)
        self.assertEqual((counts.passed, counts.failed, len(counts.skips)),
                         (passed, failed, skipped))

    def test_doctest_cases_count(self):
        self.check("[doctest] test cases: 12 | 12 passed | 0 failed | 0 skipped\n", 0, 12, 0)
        self.check("[doctest] test cases:  3 |  1 passed | 2 failed | 0 skipped\n", 1, 1, 2)

    def test_a_crash_after_the_summary_counts(self):
        self.check("[doctest] test cases: 2 | 2 passed | 0 failed | 0 skipped\n", -6, 2, 1)

    def test_a_crash_before_the_summary_counts(self):
        self.check("==1==ERROR: AddressSanitizer\n", -6, 0, 1)

    def test_doctest_without_cases_fails(self):
        self.check("[doctest] test cases: 0 | 0 passed | 0 failed | 0 skipped\n", 0, 0, 1)

    def test_a_skip_needs_a_reason(self):
        summary = "[doctest] test cases: 1 | 1 passed | 0 failed | 1 skipped\n"
        self.check(summary, 0, 1, 1)
        self.check("SKIP: no root here\n" + summary, 0, 1, 0, 1)
        self.check("", 77, 0, 1)
        self.check("SKIP: no root here\n", 77, 0, 0, 1)
        self.check("ok 1 - a # SKIP\n", 0, 0, 1)
        self.check("ok 1 - a # SKIP no root\n", 0, 0, 0, 1)

    def test_tap(self):
        self.check("1..3\nok 1 - a\nnot ok 2 - b\nok 3 - c\n", 1, 2, 1)
        self.check("1..3\nok 1 - a\n", 0, 1, 2)

    def test_python_unittest(self):
        self.check("...\nRan 3 tests in 0.1s\n\nOK\n", 0, 3, 0)
        self.check("F..\nRan 3 tests in 0.1s\n\nFAILED (failures=1, errors=1)\n", 1, 1, 2)
        self.check("a ... skipped 'no root'\nRan 3 tests in 0.1s\n\nOK (skipped=1)\n", 0, 2, 0, 1)
        self.check("Ran 0 tests in 0.1s\n\nOK\n", 0, 0, 1)

    def test_a_process_test_shows_its_reason_for_a_skip(self):
        with tempfile.TemporaryDirectory() as folder:
            program = pathlib.Path(folder, "peer_test.py")
            program.write_text("import unittest\n"
                               "class Peer(unittest.TestCase):\n"
                               "    def test_peer(self): self.skipTest('no peer')\n"
                               "unittest.main()\n")
            test = types.SimpleNamespace(kind="process", command=[sys.executable, str(program)])
            output, exit_code, _ = run_limited(command_of(test), os.environ, folder, 60)
        self.check(output, exit_code, 0, 0, 1)

    def test_any_other_program_is_one_test(self):
        self.check("done\n", 0, 1, 0)
        self.check("oh\n", 3, 0, 1)

    def test_a_planted_fault_has_to_be_noticed(self):
        for summary, passed in (
                ("[doctest] test cases: 3 | 1 passed | 2 failed | 0 skipped\n", 1),
                ("[doctest] test cases: 3 | 3 passed | 0 failed | 0 skipped\n", 0),
                ("FAILED seed 7: copies are equal: they are not\n", 1),
                ("400 seeds, violations 0\n", 0),
                ("error while loading shared libraries\n", 0)):
            counts, _ = count_planted(summary)
            self.assertEqual((counts.passed, counts.failed), (passed, 1 - passed))

    def test_the_list_of_failures_has_a_cause_that_logs_would_hide(self):
        tally = Tally()
        with contextlib.redirect_stdout(io.StringIO()) as printed:
            tally.fail("x", "", "FAIL: test_x\nAssertionError: 1 != 2\n" + "a log line\n" * 100)
            tally.print_failures()
        self.assertIn("| FAIL: test_x\n        | AssertionError: 1 != 2\n", printed.getvalue())

    def test_the_last_line(self):
        tally = Tally()
        tally.passed = 5
        self.assertEqual(tally.line(), "5 passed, 0 failed")
        tally.failed, tally.skipped = 1, 2
        self.assertEqual(tally.line(), "5 passed, 1 failed, 2 skipped")


class Ending(unittest.TestCase):
    def test_an_interrupted_run_ends_programs_and_their_children(self):
        programs = Programs()
        with tempfile.TemporaryDirectory() as directory, \
                concurrent.futures.ThreadPoolExecutor(1) as pool:
            path = os.path.join(directory, "pipe")
            os.mkfifo(path)
            # The inner shell keeps the pipe open for as long as it lives.
            command = ["sh", "-c", "sh -c 'echo up; exec sleep 600' > pipe; true"]
            running = pool.submit(programs.run, command, os.environ, directory)
            with open(path, encoding="ascii") as pipe:
                self.assertEqual(pipe.readline(), "up\n")
                programs.end_all()
                with self.assertRaises(Interrupted):
                    running.result()
                os.set_blocking(pipe.fileno(), False)
                self.assertEqual(os.read(pipe.fileno(), 1), b"")
            with self.assertRaises(Interrupted):
                programs.run(["true"], os.environ, directory)

    def test_a_program_over_its_limit_is_killed(self):
        output, exit_code, _ = Programs().run(["sleep", "600"], os.environ, ".", 0.01)
        self.assertIn("its limit", output)
        self.assertNotEqual(exit_code, 0)


class Running(unittest.TestCase):
    def failures_of(self, script):
        lanes = Lanes(1, Tally(), None)
        test = Test("process x", ["sh", "-c", script], {}, ".", 1, 0, [], [], Build("b", "g++", []))
        with contextlib.redirect_stdout(io.StringIO()):
            lanes.begin([test], "small")
            lanes.wait()
        return lanes.tally.failed

    def test_a_report_of_a_sanitizer_fails_a_test_that_passes(self):
        self.assertEqual(self.failures_of("true"), 0)
        self.assertEqual(self.failures_of('echo race > "${TSAN_OPTIONS##*log_path=}.1"'), 1)

    def test_the_cpu_of_children_is_recorded(self):
        self.failures_of(
            f"{sys.executable} -c 'import time\nwhile time.process_time() < 0.2: pass'; true")
        cpu_seconds, _, name = seconds.rows[-1]
        self.assertEqual(name, "b: process x")
        self.assertGreater(cpu_seconds, 0.15)

    def test_a_run_names_what_it_left_out(self):
        said = stages.left_out({"unit s3", "unit gossip", "sim x sees y"}, ["first", "style"])
        for words in ("--full", "unit tests: gossip, s3", "1 tests with planted", "stage tsan"):
            self.assertIn(words, said)

    def test_the_paths_of_occasional_tests_exist(self):
        for paths in occasional.TESTS.values():
            self.assertEqual([path for path in paths if not os.path.exists(path)], [])


class Remembering(unittest.TestCase):
    def setUp(self):
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def has_run(self, script="", name="sim x", corpus="", scale="small", env=None, is_used=True):
        """Runs a test in a new checkout. Returns whether its program ran."""
        checkout = pathlib.Path(tempfile.mkdtemp(dir=self.top))
        program = checkout / "program"
        program.write_text(f"#!/bin/sh\ntouch ran; echo TRACE x 1f\n{script}\n")
        program.chmod(0o700)
        (checkout / "corpus").mkdir()
        (checkout / "corpus" / "seeds").write_text(corpus)
        test = Test(name, [str(program), str(checkout / "corpus")], env or {}, str(checkout), 1, 0,
                    [], [], Build("b", "g++", []))
        self.lanes = Lanes(1, Tally(), Passed(self.top / "passed", is_used))
        with contextlib.redirect_stdout(io.StringIO()):
            self.lanes.compute([test], scale)
        return (checkout / "ran").exists()

    def test_a_pass_is_remembered_with_its_counts_and_traces(self):
        self.assertTrue(self.has_run())
        self.assertFalse(self.has_run())
        self.assertEqual((self.lanes.tally.passed, self.lanes.traces), (1, {"x": ("1f", "b")}))

    def test_any_difference_runs_the_test_again(self):
        self.has_run()
        for change in ({"script": "true"}, {"corpus": "7"}, {"scale": "normal"},
                       {"env": {"COTERIE_PLANT": "bug"}}, {"is_used": False}):
            self.assertTrue(self.has_run(**change), change)

    def test_a_test_that_fails_when_it_runs_again_is_forgotten(self):
        script = f"test ! -e {self.top}/broken"
        self.has_run(script)
        (self.top / "broken").touch()
        self.has_run(script, is_used=False)
        self.assertTrue(self.has_run(script))
        self.assertEqual(self.lanes.tally.failed, 1)

    def test_failures_skips_and_tests_with_real_clocks_always_run(self):
        for case in ({"script": "exit 1"}, {"script": "echo SKIP: why; exit 77"},
                     {"name": "unit env"}, {"name": "process crash"}):
            self.assertEqual([self.has_run(**case), self.has_run(**case)], [True, True], case)

    def test_a_long_fuzzing_run_does_not_stand_in_for_the_usual_one(self):
        self.enterContext(contextlib.chdir(self.top))
        program = self.top / "program"
        program.write_text("#!/bin/sh\necho stat::number_of_executed_units: 999999999\n")
        program.chmod(0o700)
        test = Test("fuzz x", [str(program), "corpus"], {}, ".", 1, 0, [], [],
                    Build("b", "g++", []))

        def is_remembered(is_long):
            records = Passed(self.top / "passed", is_used=not is_long)
            counts = fuzzing.run_once(test, types.SimpleNamespace(long=is_long), records)[1]
            self.assertEqual(counts.passed, 1)
            return bool(records.found)

        self.assertEqual([is_remembered(is_long) for is_long in (True, False, False)],
                         [False, False, True])


class Units(unittest.TestCase):
    def test_two_checkouts_get_the_same_unity_files(self):
        for _ in range(2):
            with tempfile.TemporaryDirectory() as checkout:
                build = pathlib.Path(checkout, "build")
                unit = build / "lib.p" / "lib-unity0.cpp"
                unit.parent.mkdir(parents=True)
                unit.write_text(f"#include<{build}/../base/a.cc>\n#include<{build}/made.cc>\n")
                make_units_relative(build)
                make_units_relative(build)
                self.assertEqual(unit.read_text(),
                                 '#include "../../base/a.cc"\n#include "../made.cc"\n')


class Forecast(unittest.TestCase):
    def test_it_goes_by_the_costs_of_the_units_and_counts_down(self):
        forecast = demo_build.Forecast({"tiny": 1, "a": 99, "b": 200, "c": 700}, jobs=1)
        forecast.note_end("tiny", 20)
        self.assertNotIn("left", forecast.text(20))
        forecast.note_end("a", 60)
        forecast.note_end("a step that compiles nothing", 90)
        self.assertIn("about 9 minutes are left", forecast.text(60))
        self.assertIn("about 7 minutes are left", forecast.text(180))
        self.assertIn("about a minute is left", forecast.text(900))


class LintMark(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        lint_mark.git("init")
        self.commit({"a.h": "int a;\n", "b.h": '#include "a.h"\n', "c.cc": "int c;\n",
                     "b.cc": '#include "b.h"\nint f(int x);\n', lint_mark.MARK: ""})
        self.assertTrue(lint_mark.advance())

    def write(self, texts):
        for name, text in texts.items():
            pathlib.Path(name).parent.mkdir(parents=True, exist_ok=True)
            pathlib.Path(name).write_text(text)

    def commit(self, texts):
        self.write(texts)
        lint_mark.git("add", "--all")
        self.assertIsNotNone(lint_mark.git(
            "-c", "user.name=test", "-c", "user.email=test@example.org",
            "-c", "commit.gpgsign=false", "commit", "--no-verify", "--message=test"))

    def test_changes_of_all_commits_count_until_the_mark_advances(self):
        self.commit({"c.cc": "long c;\n"})
        self.commit({"tests/d_test.cc": "int d;\n"})
        self.commit({"README.md": "text\n"})
        self.assertEqual(lint_mark.changed_files(), {"c.cc", "tests/d_test.cc"})
        self.assertTrue(lint_mark.advance())
        self.assertEqual(lint_mark.changed_files(), set())

    def test_a_move_is_no_change(self):
        os.remove("b.cc")
        os.remove("c.cc")
        self.commit({"new/e.cc": '#include "new/b.h"\n// A comment.\nint f(\n    int x);\n',
                     "new/c.cc": "int c = 1;\n"})
        self.assertEqual(lint_mark.changed_files(), {"new/c.cc"})

    def test_uncommitted_code_counts_and_holds_the_mark_back(self):
        self.write({"new.cc": "int n;\n"})
        self.assertEqual(lint_mark.changed_files(), {"new.cc"})
        self.assertFalse(lint_mark.advance())

    def test_a_header_is_checked_through_a_source_that_reaches_it(self):
        self.assertEqual(lint_mark.sources_for({"a.h"}, ["c.cc", "b.cc"]), ["b.cc"])

    def test_a_header_is_compiled_again_if_one_of_its_includes_changes(self):
        self.assertEqual(lint_mark.reached_by_changes(["a.h", "b.h"]), [])
        self.write({"b.h": "\n"})
        self.assertEqual(lint_mark.reached_by_changes(["a.h", "b.h"]), ["b.h"])
        self.write({"a.h": "#include <map>\nint a;\n", "b.h": '#include "a.h"\n'})
        self.assertEqual(lint_mark.reached_by_changes(["a.h", "b.h"]), ["a.h", "b.h"])

    def test_files_that_no_source_reaches_are_checked_too(self):
        self.assertEqual(lint_mark.sources_for({"a.h", "new.cc"}, []), ["a.h", "new.cc"])

    def test_the_samples_go_round_all_files_that_the_mark_calls_clean(self):
        first = lint_mark.read(lint_mark.MARK).strip()
        texts = {f"n{at}.cc": f"int n{at};\n" for at in range(2 * lint_mark.SAMPLE_FILES)}
        self.commit(texts)
        lint_mark.advance()
        one = lint_mark.sample(first)
        self.commit({})
        self.assertEqual(lint_mark.sample(first), one)
        self.commit({"README.md": "text\n"})
        self.assertEqual(sorted(one + lint_mark.sample(first)), sorted(texts))

    def test_an_occasional_test_is_due_from_a_change_until_it_has_passed(self):
        def due():
            changes = occasional.Changes(is_long=False)
            return changes.is_due("process bench"), changes.reach("micro")

        self.commit({occasional.MARK: "1" * 40, "micro/m.cc": '#include "b.h"\n'})
        self.assertEqual(due(), (True, True))
        for is_long in (False, True):
            self.assertEqual(occasional.Changes(is_long).is_due("process chart"), is_long)
        tested = occasional.clean_head()
        self.assertTrue(occasional.advance(tested))
        self.assertEqual(due(), (False, False))
        self.assertFalse(occasional.advance(tested))
        self.assertTrue(occasional.Changes(is_long=True).is_due("process bench"))
        self.write({"bench/new": "\n"})
        self.assertEqual(due(), (True, False))
        self.assertFalse(occasional.advance(tested))
        self.commit({"a.h": "long a;\n"})
        self.assertEqual(due(), (True, True))
        self.assertFalse(occasional.advance(tested))

    def test_only_new_scripts_are_linted(self):
        old = {"old": "#!/bin/sh\n", "old.js": "\n"}
        new = {"new": "#!/usr/bin/env bash\n", "new.js": "\n", "other": "#!/usr/bin/fish\n"}
        self.commit(old)
        self.write(new)
        self.assertEqual(script_lint.new_scripts([*old, *new], "HEAD"), (["new"], ["new.js"]))

    def test_a_mark_outside_the_history_is_refused(self):
        self.write({lint_mark.MARK: "1" * 40})
        self.assertRaises(lint_mark.UnknownMark, lint_mark.changed_files)


class Bundles(unittest.TestCase):
    def test_each_file_is_in_one_bundle_with_files_of_its_target(self):
        many = [f"a{number}.cc" for number in range(clang_tidy.BUNDLE_FILES + 1)]
        flags = {"b.cc": ("-Ib",)} | {name: ("-Ia",) for name in many}
        self.assertEqual(clang_tidy.bundles([*many, "b.cc", "c.h", "d.h"], flags),
                         [many[:-1], many[-1:], ["b.cc"], ["c.h"], ["d.h"]])

    def test_a_warning_names_the_file_and_line_of_the_source(self):
        said = clang_tidy.with_real_places("/x.cc:2:7: one\n/x.cc:3:1: two\ny.h:3:1: three",
                                           "/x.cc", ["a.cc", "b.cc"], ["1\n2\n", "1\n"])
        self.assertEqual(said, "a.cc:2:7: one\nb.cc:1:1: two\ny.h:3:1: three")


if __name__ == "__main__":
    unittest.main(verbosity=2)
