"""Tests of the counting, because a failure that is not counted would make all other tests
worthless. Also tests that the end of a run leaves no program behind."""

import concurrent.futures
import contextlib
import io
import os
import pathlib
import re
import shutil
import sys
import tempfile
import threading
import types
import unittest
from unittest import mock

from . import (clang_tidy, compatible, costs, demo_build, fuzzing, generated, includes, lint,
               lint_mark, marks, occasional, script_lint, seconds, stages)
from .allowed_breaks import BREAKS, Break
from .build import Build, Test, make_units_relative
from .counting import count, count_planted
from .execute import Lanes, command_of
from .lane import Job, Lane, next_job
from .passed import Passed
from .programs import Interrupted, Programs, run_limited, seconds_without_a_core
from .tally import Counts, Tally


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

    def test_only_ci_fails_on_a_skip_that_is_not_listed(self):
        spark = "pyspark is not installed; conda-forge has it"
        for is_strict, name, reason, line in (
                (False, "release: process disk", "no namespaces", "2 passed, 0 failed, 1 skipped"),
                (True, "release: process disk", "no namespaces", "2 passed, 1 failed"),
                (True, "release: process disk", spark, "2 passed, 1 failed"),
                (True, "release: process live_analysis", "no namespaces", "2 passed, 1 failed"),
                (True, "release: process live_analysis", spark, "2 passed, 0 failed, 1 skipped")):
            tally = Tally(is_strict)
            with contextlib.redirect_stdout(io.StringIO()) as printed:
                tally.add(name, Counts(passed=2, skips=[reason]))
            self.assertEqual(tally.line(), line)
            self.assertIn(reason, printed.getvalue())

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

    def test_work_that_has_not_begun_is_dropped_at_the_end(self):
        lanes, may_end, late = Lanes(1, Tally(), None), threading.Event(), mock.Mock()
        lanes.compute(lambda: may_end.wait(60))
        lanes.compute(late).add_done_callback(lambda _: may_end.set())
        lanes.close()
        self.assertTrue(all(future.done() for future in lanes.computing.futures))
        late.assert_not_called()

    def test_a_program_over_its_limit_is_killed(self):
        output, exit_code, _ = Programs().run(["sleep", "600"], os.environ, ".", 0.01)
        self.assertIn("its limit", output)
        self.assertNotEqual(exit_code, 0)

    def test_a_wait_for_a_core_does_not_count_against_the_limit(self):
        with mock.patch("tests.runner.programs.seconds_without_a_core", return_value=600):
            self.assertEqual(Programs().run(["sleep", "0.3"], os.environ, ".", 0.01)[1], 0)

    def test_the_wait_of_a_worker_thread_counts_while_the_main_thread_sleeps(self):
        proc = self.enterContext(tempfile.TemporaryDirectory())
        for thread in ("7", "8", "9"):
            pathlib.Path(proc, "7", "task", thread).mkdir(parents=True)
        pathlib.Path(proc, "7/task/7/schedstat").write_text("5 1000000000 1\n")
        pathlib.Path(proc, "7/task/9/schedstat").write_text("5 3000000000 1\n")
        self.assertEqual([seconds_without_a_core(types.SimpleNamespace(pid=pid), proc)
                          for pid in (7, 6)], [3, 0])


class Running(unittest.TestCase):
    def failures_of(self, script):
        lanes = Lanes(1, Tally(), None)
        test = Test("process x", ["sh", "-c", script], {}, ".", 1, [], [], Build("b", "g++", []))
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
        self.assertEqual(seconds.rows[-1].name, "b: process x")
        self.assertGreater(seconds.rows[-1].cpu_seconds, 0.15)

    def test_a_compilation_counts_once_in_the_minutes_of_its_build(self):
        rows = [seconds.Row("b: compile x.o", 1, 60, 0), seconds.Row("b: ninja in all", 1, 90, 0),
                seconds.Row("b: unit x", 1, 30, 180)]
        with mock.patch.object(seconds, "rows", rows):
            self.assertEqual(seconds.table(60).splitlines()[1].split(), ["b", "1.5", "0.5", "2.0"])

    def test_the_next_step_begins_beside_the_tests_which_still_count(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        script = "timeout 300 sh -c 'until [ -e next ]; do sleep 0.01; done'"
        lanes = Lanes(2, Tally(), None)
        with contextlib.redirect_stdout(io.StringIO()):
            lanes.begin([Test(name, ["sh", "-c", script], {}, folder, 1, suites, [],
                              Build("b", "g++", []))
                         for name, suites in (("unit x", []), ("process x", ["alone"]))], "small")
            pathlib.Path(folder, "next").touch()
            lanes.wait()
        self.assertEqual(lanes.tally.line(), "2 passed, 0 failed")

    def test_a_run_names_what_it_left_out(self):
        said = stages.left_out({"unit s3", "unit gossip", "sim x sees y"}, ["first", "style"])
        for words in ("--full", "unit tests: gossip, s3", "1 tests with planted", "stage tsan"):
            self.assertIn(words, said)

    def test_the_generated_headers_are_found(self):
        self.assertIn("\nstruct ", generated.read("base/wire/messages.h"))

    def test_clang_tidy_reports_on_the_headers_of_every_folder(self):
        pattern = re.findall(r"^HeaderFilterRegex: '(.*)'$", marks.read(lint_mark.CONFIG), re.M)[0]
        self.assertEqual([name for name in lint.files(".h") if not re.match(pattern, "/" + name)],
                         [])

    def test_the_paths_of_occasional_tests_exist(self):
        for paths in occasional.TESTS.values():
            self.assertEqual([path for path in paths if not os.path.exists(path)], [])


class Compatible(unittest.TestCase):
    PROGRAM = """import unittest
class Old(unittest.TestCase):
    def test_good(self): pass
    def test_bad(self):
        for word in ("first", "second"):
            with self.subTest(): self.fail(word.upper())
unittest.main()"""

    def line_with(self, *failures):
        breaks = tuple(Break("process x", case, words, "closes a hole", "a change")
                       for case, words in failures)
        test = compatible.OldTest("process x", [], {}, ".", 1, [], [], None, breaks)
        output, exit_code, _ = run_limited([sys.executable, "-c", self.PROGRAM], {}, ".")
        counts, why = test.count(output, exit_code)
        return counts.failed, why

    def test_a_row_excuses_only_its_own_failure(self):
        first, second = ("Old.test_bad", "FIRST"), ("Old.test_bad", "SECOND")
        self.assertEqual(self.line_with(), (2, "not listed: Old.test_bad"))
        self.assertEqual(self.line_with(first)[0], 1)
        self.assertEqual(self.line_with(first, second)[0], 0)
        failed, why = self.line_with(first, second, ("Old.test_good", "FIRST"))
        self.assertEqual(failed, 1)
        self.assertIn("did not fail that way: Old.test_good", why)

    def test_a_row_needs_a_known_reason_and_test(self):
        self.assertEqual(compatible.mistakes_in(BREAKS, {row.test for row in BREAKS}), [])
        for row in (Break("process x", "A.test_a", "words", "is simpler", "a change"),
                    Break("process y", "A.test_a", "words", "prevents a loss", "a change"),
                    Break("process x", "A.test_a", "", "prevents a loss", "a change")):
            self.assertEqual(len(compatible.mistakes_in([row], {"process x"})), 1)

    def test_an_edit_that_does_not_fit_stops_the_check(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "file").write_text("old")
        compatible.edit(folder, [("file", "old", "new")])
        with self.assertRaises(compatible.CannotRun):
            compatible.edit(folder, [("file", "old", "new")])


class Scheduling(unittest.TestCase):
    def test_the_longest_job_begins_while_there_is_room(self):
        short, long = Job(print, 1, lambda: 0.2), Job(print, 9, lambda: 0.9)
        alone = Job(print, 5, lambda: 0.1, True)
        for waiting, running, expected in (
                ([short, long], [], long),
                ([short, long], [short] * 3, long),
                ([short], [long, short], None),  # the cores are taken
                ([short], [short] * 4, None),  # the most at once
                ([long, alone], [], alone),
                ([short, alone], [short], short),
                ([alone], [short], None),
                ([short], [alone], None)):
            self.assertIs(next_job(waiting, running, cores=1, most=4), expected)

    def test_all_jobs_run_and_an_exception_reaches_the_one_who_waits(self):
        lane, order = Lane(0.5, 1), []
        lane.add([Job(lambda at=at: order.append(at), at, is_alone=at == 1) for at in range(4)])
        lane.add([Job(lambda: 1 / 0, -1)])
        self.assertRaises(ZeroDivisionError, lane.wait)
        self.assertEqual(order, [1, 3, 2, 0])

    def test_a_job_that_gets_no_thread_fails_instead_of_waiting_for_ever(self):
        with mock.patch.object(threading.Thread, "start", side_effect=RuntimeError):
            future, = Lane(1, 1).add([Job(print, 1)])
        self.assertRaises(RuntimeError, future.result, 0)

    def test_a_slow_machine_shows_in_the_cpu_of_the_tests_that_have_ended(self):
        recorded = costs.Costs({"release: process x": costs.Cost(300, 900)})
        rows = [seconds.Row("release: process x", 1, 630), seconds.Row("release: process y", 1, 99)]
        self.assertEqual([recorded.slowness([]), recorded.slowness(rows)], [1, 2])
        self.assertAlmostEqual(recorded.of("first", "process x").cores(1), 1 / 3)
        self.assertEqual(recorded.of("release", "process y"), costs.UNKNOWN_PROCESS_TEST)

    def test_a_slow_machine_shows_in_the_stage_compatible_but_a_sanitizer_is_not_slowness(self):
        recorded = costs.Costs({"release: process x": costs.Cost(300, 900)})
        self.assertEqual(recorded.slowness([seconds.Row("compatible: process x", 1, 630)]), 2)
        self.assertEqual(recorded.slowness([seconds.Row("tsan: process x", 1, 630)]), 1)

    def test_a_queued_test_counts_as_more_cores_once_the_machine_has_proved_slow(self):
        lanes = Lanes(2, Tally(), None)
        lanes.costs = costs.Costs({"release: process x": costs.Cost(10, 40)})
        lanes.real_time = mock.Mock()
        lanes.begin([Test("process x", [], {}, ".", 1, [], [], Build("release", "g++", []))], "")
        job, = lanes.real_time.add.call_args.args[0]
        with mock.patch.object(seconds, "rows", []) as rows:
            self.assertAlmostEqual(job.cores(), 10 / 40)
            rows.append(seconds.Row("release: process x", 1, 90))
            self.assertAlmostEqual(job.cores(), 30 / 50)

    def test_a_test_that_needs_more_cpu_also_takes_longer(self):
        self.assertAlmostEqual(costs.Cost(10, 40).cores(3), 30 / 50)
        self.assertAlmostEqual(costs.Cost(30, 60).cores(1 / 3), 10 / 50)
        self.assertAlmostEqual(costs.Cost(180, 60).cores(1 / 3), 3)  # it never waits

    def test_the_process_tests_of_all_stages_begin_before_other_tests_are_built(self):
        run = stages.Run(types.SimpleNamespace(long=False, again=False, jobs=1), Tally())
        steps = []
        run.compile = lambda _, tests: steps.append(f"build {tests[0].name}") or True
        run.lanes.begin = lambda tests, _: steps.append(f"begin {tests[0].name}")
        for stage in "ab":
            run.test(types.SimpleNamespace(targets_of=list),
                     [types.SimpleNamespace(name=f"{kind} {stage}", kind=kind, needs_releases=False)
                      for kind in ("unit", "process")], "small")
        for step in run.later:
            step()
        self.assertEqual(steps, [f"{verb} {kind} {stage}" for kind in ("process", "unit")
                                 for stage in "ab" for verb in ("build", "begin")])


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
        test = Test(name, [str(program), str(checkout / "corpus")], env or {}, str(checkout), 1,
                    [], [], Build("b", "g++", []))
        self.lanes = Lanes(1, Tally(), Passed(self.top / "passed", is_used))
        with contextlib.redirect_stdout(io.StringIO()):
            self.lanes.begin([test], scale)
            self.lanes.wait()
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
        test = Test("fuzz x", [str(program), "corpus"], {}, ".", 1, [], [],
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


class DemoCompiler(unittest.TestCase):
    def test_flags_of_the_user_turn_the_precompiled_header_off(self):
        self.enterContext(mock.patch.object(demo_build, "has_jemalloc", return_value=True))
        self.enterContext(mock.patch("shutil.which", return_value="/usr/bin/flock"))
        self.enterContext(mock.patch("os.path.exists", return_value=True))
        self.enterContext(mock.patch.dict(os.environ, {"CXXFLAGS": "", "CPPFLAGS": ""}))
        self.assertTrue(demo_build.can_precompile())
        for name in ("CXXFLAGS", "CPPFLAGS"):
            with mock.patch.dict(os.environ, {name: "-march=native"}):
                self.assertFalse(demo_build.can_precompile())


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


class InRepository(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        marks.git("init")
        self.commit({"a.h": "int a;\n", "b.h": '#include "a.h"\n', "c.cc": "int c;\n",
                     "b.cc": '#include "b.h"\nint f(int x);\n', lint_mark.MARK.path: "",
                     lint_mark.CONFIG: "Checks: bugprone-*\n"})
        self.first = lint_mark.MARK.clean_head()
        self.assertTrue(self.advance())

    def advance(self):
        return lint_mark.MARK.record(lint_mark.MARK.clean_head(), "all")

    def changed(self):
        return lint_mark.changed_files(lint_mark.MARK.commit(), self.first)

    def write(self, texts):
        for name, text in texts.items():
            pathlib.Path(name).parent.mkdir(parents=True, exist_ok=True)
            pathlib.Path(name).write_text(text)

    def commit(self, texts, *options):
        self.write(texts)
        marks.git("add", "--all")
        self.assertIsNotNone(marks.git(
            "-c", "user.name=test", "-c", "user.email=test@example.org",
            "-c", "commit.gpgsign=false", "commit", "--no-verify", "--message=test", *options))


class Marks(InRepository):
    def test_changes_of_all_commits_count_until_the_mark_advances(self):
        self.commit({"c.cc": "long c;\n"})
        self.commit({"tests/d_test.cc": "int d;\n"})
        self.commit({"README.md": "text\n"})
        self.assertEqual(self.changed(), {"c.cc", "tests/d_test.cc"})
        self.assertTrue(self.advance())
        self.assertEqual(self.changed(), set())

    def test_a_move_is_no_change(self):
        os.remove("b.cc")
        os.remove("c.cc")
        self.commit({"new/e.cc": '#include "new/b.h"\n// A comment.\nint f(\n    int x);\n',
                     "new/c.cc": "int c = 1;\n"})
        self.assertEqual(self.changed(), {"new/c.cc"})

    def test_uncommitted_code_counts_and_holds_the_mark_back(self):
        self.write({"new.cc": "int n;\n"})
        self.assertEqual(self.changed(), {"new.cc"})
        self.assertFalse(self.advance())

    def test_a_header_is_checked_through_a_source_that_reaches_it(self):
        self.assertEqual(lint_mark.sources_for({"a.h"}, ["c.cc", "b.cc"]), ["b.cc"])

    def test_files_that_no_source_reaches_are_checked_too(self):
        self.assertEqual(lint_mark.sources_for({"a.h", "new.cc"}, []), ["a.h", "new.cc"])

    def test_the_analyzer_draws_a_few_changed_files_and_other_ones_after_each_mark(self):
        changed = {f"{top}{at}/n.cc" for at in range(40) for top in ("node/", "tests/")}
        one, other = (lint_mark.sample([*changed, "old.cc"], changed, commit) for commit in "ab")
        self.assertEqual([name[:5] for name in one], ["node/"] * lint_mark.SAMPLE_FILES)
        self.assertNotEqual(one, other)
        self.assertEqual(lint_mark.sample(["b.cc", "old.cc"], {"b.cc", "a.h"}, "a"), {"b.cc"})

    def test_an_occasional_test_is_due_from_a_change_until_it_has_passed(self):
        def due():
            changes = occasional.Changes(is_long=False)
            return changes.is_due("process bench"), changes.reach("micro")

        self.commit({occasional.MARK.path: self.first, "micro/m.cc": '#include "b.h"\n'})
        self.assertIn("no hash that fits", occasional.Changes(is_long=False).refusal)
        self.assertEqual(due(), (True, True))
        for is_long in (False, True):
            self.assertEqual(occasional.Changes(is_long).is_due("process chart"), is_long)
        tested = occasional.MARK.clean_head()
        self.assertTrue(occasional.advance(tested, ()))
        self.assertEqual(due(), (False, False))
        self.assertFalse(occasional.advance(tested, ()))
        self.assertTrue(occasional.Changes(is_long=True).is_due("process bench"))
        self.write({"bench/new": "\n"})
        self.assertEqual(due(), (True, False))
        self.assertFalse(occasional.advance(tested, ()))
        self.commit({"a.h": "long a;\n"})
        self.assertEqual(due(), (True, True))
        self.assertFalse(occasional.advance(tested, ()))

    def test_only_new_scripts_are_linted(self):
        old = {"old": "#!/bin/sh\n", "old.js": "\n"}
        new = {"new": "#!/usr/bin/env bash\n", "new.js": "\n", "other": "#!/usr/bin/fish\n"}
        self.commit(old)
        self.write(new)
        self.assertEqual(script_lint.new_scripts([*old, *new], "HEAD"), (["new"], ["new.js"]))

    def test_a_script_stays_old_when_its_folder_moves(self):
        self.commit({"a/page/x.js": "\n", "a/page/y.js": "\n"})
        names = ["b/page/x.js", "a/page/y.js", "b/page/y.js"]
        self.write(dict.fromkeys(names, "\n"))
        self.assertEqual(script_lint.new_scripts(names, "HEAD"), ([], ["b/page/y.js"]))

    def test_a_mark_that_a_hand_has_changed_is_refused(self):
        good = marks.read(lint_mark.MARK.path)
        for change in ({"c.cc": "long c;\n"}, {"c.cc": "int c;\n", lint_mark.CONFIG: "\n"}):
            self.commit(change)
            head = lint_mark.MARK.clean_head()
            for text in (head, good.replace(self.first, head), good.replace("all", "more")):
                self.write({lint_mark.MARK.path: text})
                self.assertRaisesRegex(marks.ForgedMark, "Only ./check", self.changed)

    def test_a_commit_during_the_run_holds_the_mark_back(self):
        self.commit({"c.cc": "long c;\n"})
        self.assertFalse(lint_mark.MARK.record(self.first, "all"))

    def test_after_a_rebase_the_same_files_or_an_earlier_mark_count(self):
        self.commit({"README.md": "text\n"})
        self.commit({"c.cc": "long c;\n"})
        self.advance()
        self.commit({"README.md": "other\n"}, "--amend")
        self.assertEqual(self.changed(), set())
        self.commit({"d.cc": "int d;\n"}, "--amend")
        self.assertEqual(self.changed(), {"c.cc", "d.cc"})

    def test_a_shallow_clone_has_to_have_the_checked_files(self):
        def changed_in_clone():
            with tempfile.TemporaryDirectory() as clone:
                marks.git("clone", "--depth=1", "file://" + os.getcwd(), clone)
                with contextlib.chdir(clone):
                    return self.changed()

        self.commit({})
        self.assertEqual(changed_in_clone(), set())
        self.commit({"c.cc": "long c;\n"})
        self.assertRaisesRegex(marks.UnusableMark, "--unshallow", changed_in_clone)

    def test_a_tree_without_history_has_files_but_no_mark(self):
        os.rename(".git", "old")
        self.assertEqual(lint.files(".cc"), ["b.cc", "c.cc"])
        self.assertRaisesRegex(marks.UnusableMark, "in a clone", self.changed)
        self.assertTrue(occasional.Changes(is_long=False).is_due("process bench"))
        self.assertFalse(self.advance())

    def test_other_settings_of_clang_tidy_make_the_clean_files_due(self):
        self.commit({"d.cc": "int d;\n"})
        self.advance()
        self.write({lint_mark.CONFIG: "# A comment.\nChecks: bugprone-*\nHeaderFilterRegex: a\n"})
        self.assertEqual(self.changed(), set())
        self.write({lint_mark.CONFIG: "Checks: misc-*\n"})
        self.assertEqual(self.changed(), {"d.cc"})
        self.assertFalse(self.advance())

    def test_the_mark_moves_only_if_both_checks_pass(self):
        self.commit({"c.cc": "long c;\n"})
        for alone, tidy, left in ((None, "y", {"c.cc"}), ("x", None, {"c.cc"}), ("x", "y", set())):
            with mock.patch.object(lint, "files_alone", return_value=alone), \
                    mock.patch.object(clang_tidy, "check", return_value=tidy), \
                    contextlib.redirect_stdout(io.StringIO()):
                stages.check_cpp(None, types.SimpleNamespace(long=False, analyze=None),
                                 Lanes(1, Tally(), None))
            self.assertEqual(self.changed(), left)
        self.assertIn("ran: x; y\n", marks.read(lint_mark.MARK.path))

    def test_the_mark_names_the_command_that_analyzes_the_files_outside_the_sample(self):
        def analyzed(since):
            options = types.SimpleNamespace(long=False, analyze=since, jobs=1)
            with mock.patch.object(lint, "files_alone", return_value="x"), \
                    mock.patch.object(clang_tidy, "compile_commands", return_value={}), \
                    mock.patch.object(clang_tidy, "check_bundle", return_value=[]) as check, \
                    contextlib.redirect_stdout(io.StringIO()):
                stages.check_cpp(None, options, Lanes(1, Tally(), None))
            return sum(call.args[2] == clang_tidy.TIDY for call in check.call_args_list)

        count = lint_mark.SAMPLE_FILES + 1
        self.commit({f"n{at}.cc": f"int n{at};\n" for at in range(count)})
        self.assertEqual([analyzed(None), analyzed(None)], [count - 1, 0])
        self.assertIn(f"--analyze {self.first[:8]}", marks.read(lint_mark.MARK.path))
        self.assertEqual(analyzed(self.first[:8]), count)


class Includes(InRepository):
    def at_risk(self, before, after):
        """Returns the unchanged files that are compiled alone after this change of b.h and a.h."""
        users = {"type.cc": "Item item;", "call.cc": "int x = weigh(1);", "none.cc": "// Item",
                 "list.cc": "std::list<int> l;"}
        self.commit({name: f'#include "b.h"\n{code}\n' for name, code in users.items()} | before,
                    "--allow-empty")
        self.write(after)
        names = includes.at_risk(lint.files(".cc", ".h"), lint_mark.MARK.differing("HEAD"), "HEAD")
        self.assertLessEqual(set(after), set(names))
        return {name.removesuffix(".cc") for name in names if name in users}

    def test_an_unchanged_file_is_compiled_if_it_loses_what_it_may_use(self):
        item, weigh = "struct Item {\n};\n", "[[nodiscard]] std::size_t weigh(int a);\n"
        before = {"a.h": "#include <list>\n" + item + weigh * 2, "b.h": '#include "a.h"\n'}
        for after, expected in (
                ({"a.h": before["a.h"] + "int more();\n"}, set()),
                ({"b.h": "\n"}, {"type", "call", "list"}),
                ({"a.h": "#include <list>\n" + weigh * 2, "far.h": item}, {"type"}),
                ({"a.h": "#include <list>\n" + weigh * 2, "b.h": before["b.h"] + item}, set()),
                ({"a.h": "#include <list>\n" + item + weigh}, {"call"}),
                ({"a.h": before["a.h"].replace(item, "struct Item;\n")},
                 {"type", "call", "list", "none"})):
            self.assertEqual(self.at_risk(before, after), expected, after)

    def test_a_changed_comment_puts_no_file_at_risk(self):
        self.commit({"a.h": "int a;  // one\n", "b.h": '#include "a.h"\n'})
        self.write({"a.h": "// two\nint a;\n", "b.h": '#include "c.h"\n'})
        self.assertEqual(includes.at_risk(["a.h", "b.h"], {"a.h", "b.h"}, "HEAD"), ["b.h"])

    def test_a_move_puts_only_a_file_at_risk_that_keeps_the_old_name(self):
        self.commit({"c.cc": '#include "a.h"\n'})
        os.remove("a.h")
        self.commit({"new/a.h": "int a;\n", "b.h": '#include "new/a.h"\n'})
        self.assertEqual(includes.at_risk(lint.files(".cc", ".h"),
                                          lint_mark.MARK.differing("HEAD~"), "HEAD~"), ["c.cc"])

    def test_a_change_of_the_schema_reaches_the_users_of_the_generated_header(self):
        self.commit({"base/wire/meson.build": "'m.fbs' custom_target('wire code', output: ['m.h'])",
                     "base/wire/generate_cpp.py": "import shutil; shutil.copy('m.fbs', 'm.h')",
                     "base/wire/m.fbs": '#include "a.h"\nstruct Item {\n};\n',
                     "b.cc": '#include "base/wire/m.h"\n',
                     "c.cc": '#include "base/wire/m.h"\nItem item;\n'})
        self.write({"base/wire/m.fbs": '#include "a.h"\n'})
        self.assertEqual(includes.at_risk(["b.cc", "c.cc"], set(), "HEAD"), ["c.cc"])
        self.assertEqual(lint_mark.headers_of("b.cc", {}), {"base/wire/m.h", "a.h"})

    def test_a_file_is_compiled_if_its_header_is_gone(self):
        os.remove("a.h")
        self.assertEqual(includes.at_risk(["b.cc", "c.cc"], {"a.h"}, "HEAD"), ["b.cc"])

    def test_a_header_with_its_own_source_and_a_source_have_to_compile_alone(self):
        build = Build("b", "clang++-19", [])
        self.write({build.directory + "/compile_commands.json":
                    f'[{{"directory": "{os.getcwd()}", "file": "b.cc", '
                    f'"command": "c++ -I{os.getcwd()} -c b.cc"}}]'})
        self.enterContext(mock.patch.object(build, "compile", return_value=None))
        self.enterContext(mock.patch.object(build, "introspect", return_value=[]))
        for header, source, passes in (('#include "a.h"\nint b = a;\n', '#include "b.h"\n', True),
                                       ("int b = a;\n", '#include "a.h"\n#include "b.h"\n', False),
                                       ("int b = a;\n", '#include "b.h"\n#include "a.h"\n', False),
                                       ("int b;\n", '#include "b.h"\nint e = a;\n', False)):
            self.write({"b.h": header, "b.cc": source})
            shutil.rmtree(build.directory + "/alone", ignore_errors=True)
            with contextlib.redirect_stdout(io.StringIO()):
                ran = lint.files_alone(build, types.SimpleNamespace(jobs=1), Tally(), "HEAD")
            self.assertEqual(ran is not None, passes, (header, source))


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
