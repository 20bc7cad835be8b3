"""How `coterie import --follow` finds its files: rotated, copied, linked, late and many."""

import gzip
import os
import pathlib
import shutil
import signal
import unittest

from cluster import Cluster, wait_until
from collecting import DONE, USAGE, CollectingTest, buckets

# Each scheme gives the paths of two rotated files of logs/app.log, and that of another log's file.
SCHEMES = {
    "log4j": ("app-2026-01-01.log", "app-2026-01-02.log", "app-2-2026-01-02.log"),
    "numbered": ("app.10.log", "app.9.log", "app2.9.log"),
    "prefixed": ("31Jan_app.log", "30Jan_app.log", "30Jan_db.log"),
    "svlogd": ("@4000000069a1b2c3.s", "@4000000069ffe001.s", "state"),
    "monthly": ("old/2026-01/app.31.log", "old/2026-02/app.1.log", "old/2026-02/db.1.log"),
    "olddir": ("../old/app.log.2", "../old/app.log.1", "../old/db.log.1"),
}
# A cursor in format 1, for the bucket `default`. It is behind "one\ntwo\n" in a file app.log.
FORMAT_1 = ("AQAHZGVmYXVsdBQvdG1wL2xvZ3MtdjEvYXBwLmxvZzEgpwAAAAAAlGZGm5fA9Rgas17qdsJdSwgAAAAAAAAA"
            "AgAAAAAAAAAIAAAAAAAAAB3AJMophGJuhYtB4mp0Z7M=\n")


class Follower:
    """A folder of logs, a command that follows them, and the lines that its bucket must get."""

    def __init__(self, test, bucket, name="app.log", *options):
        self.test, self.bucket, self.name, self.options = test, bucket, name, options
        self.folder = pathlib.Path(test.cluster.path("of-" + bucket), "logs")
        self.folder.mkdir(parents=True)
        self.lines = []
        self.running = None

    def path(self, name="app.log"):
        (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
        return self.folder / name

    def write(self, *lines, to="app.log", counts=True):
        with self.path(to).open("a", encoding="utf-8") as out:
            out.writelines(line + "\n" for line in lines)
        self.lines += lines if counts else ()

    def rename(self, to):
        self.path().rename(self.path(to))

    def copy_and_truncate(self, to):
        shutil.copy(self.path(), self.path(to))
        os.truncate(self.path(), 0)

    def compress(self, name):
        self.path(name + ".gz").write_bytes(gzip.compress(self.path(name).read_bytes()))
        self.path(name).unlink()

    def start(self):
        self.running = self.test.start("import", self.bucket, "--follow", *self.options, "--cursor",
                                       self.path("cursor"), self.folder / self.name)

    def wait(self):
        self.test.wait_for_values(self.bucket, self.lines)

    def stop(self):
        """Waits for all lines, and returns the messages."""
        self.wait()
        self.test.assertEqual(self.running.end(), DONE)
        self.test.assertEqual(self.test.values(self.bucket), sorted(self.lines))
        return self.running.errors()

    def run(self):
        self.start()
        return self.stop()


class Rotation(CollectingTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(peers=1, partitions=16, extra=buckets(
            *SCHEMES, "odd", "link", "moved", "equal", "truncated", "wide", "many",
            "late", "order", "titled", "packed", "closed", "unread", "gzip", "gzip-all", "cut",
            "banner", "blank", "spare", "beside", "far", "both", "slow", "slow-all")))
        cls.cluster.start()

    def command(self, *words):
        # Without these capabilities, the rights of a file also hold for root.
        drop = ["setpriv", "--bounding-set=-dac_override,-dac_read_search"]
        return (drop if os.geteuid() == 0 and "closed" in words else []) + super().command(*words)

    def test_missed_files_are_found_with_any_scheme_of_names(self):
        logs = [Follower(self, bucket) for bucket in SCHEMES]
        for log in logs:
            first, second, foreign = SCHEMES[log.bucket]
            log.write("one")
            log.run()
            log.write("two")
            log.rename(first)
            log.write("three")
            log.rename(second)
            log.write("foreign", to=foreign, counts=False)
            log.write("four")
            log.start()
        for log in logs:
            log.stop()

    def test_a_file_that_fits_no_scheme_is_named_and_late_lines_are_read(self):
        log = Follower(self, "odd")
        log.write("one")
        log.run()
        log.rename("first")
        log.write("two", counts=False)
        log.rename("second")
        log.write("three")
        self.assertIn("second is not imported", log.run())
        log.write("late", to="first")
        self.assertEqual(log.run(), "")

    def test_a_link_that_leads_to_one_file_after_another(self):
        log = Follower(self, "link")
        for day in ("01/30", "01/31", "02/01"):
            log.path().unlink(missing_ok=True)
            log.path().symlink_to(log.path(f"../store/2026/{day}/web.log"))
            log.write(day)
            log.write("foreign", to=f"../store/2026/{day}/db.log", counts=False)
            if day != "01/31":
                log.run()
                log.write("after " + day)

    def test_a_copied_log_is_not_stored_again(self):
        log = Follower(self, "moved")
        log.write("one")
        log.run()
        log.folder = shutil.copytree(log.folder, log.folder.with_name("disk"))
        log.write("in another folder")
        log.start()
        log.wait()
        shutil.copy(log.path(), log.path("copy")).rename(log.path())
        log.write("replaced while it is open")
        log.stop()
        shutil.copy(log.path(), log.path("copy")).rename(log.path())
        log.write("replaced in a pause")
        log.run()
        log.write("another", to="db.log", counts=False)
        self.assertIn("belongs to", self.coterie("import", "moved", "--follow", log.path("db.log"),
                                                 "--cursor", log.path("cursor"), code=USAGE)[1])

    def test_a_cursor_of_format_1(self):
        log = Follower(self, "default")
        log.path("cursor").write_text(FORMAT_1, encoding="ascii")
        log.write("one", "two", counts=False)
        log.write("three")
        log.run()
        self.assertRegex(self.records("default")[0][0], "^app.log:4b5dc276ea5eb31a:0+8:")

    def test_a_new_file_with_equal_lines_is_no_copy(self):
        log = Follower(self, "equal")
        for number in (1, 2):
            log.write("x" * 2000)
            log.run()
            log.rename(f"app.log.{number}")

    def test_copytruncate(self):
        for log, copy in ((Follower(self, "truncated"), "app-%d.log"),
                          (Follower(self, "wide", "*"), "app.log.%d")):
            log.write("one")
            log.start()
            log.wait()
            shutil.copy(log.path(), log.path(copy % 1))
            log.write("not in the copy")
            log.wait()
            os.truncate(log.path(), 0)
            log.running.wait_for("was truncated")
            log.stop()
            for numbers in ((2,), (3, 4)):  # at first, the cursor is at the start of the file
                for number in numbers:
                    log.write(f"unread {number}")
                    log.copy_and_truncate(copy % number)
                log.write(f"after {numbers}")
                log.run()

    def test_a_truncation_before_the_first_line_is_read(self):
        log = Follower(self, "unread")
        log.write()
        log.start()
        wait_until(log.path("cursor").exists, "the cursor")
        log.running.process.send_signal(signal.SIGSTOP)
        log.write("one")
        log.copy_and_truncate("app.log.1")
        log.write("two")
        log.running.process.send_signal(signal.SIGCONT)
        log.stop()

    def test_a_truncation_behind_the_line_with_which_each_file_begins(self):
        log = Follower(self, "banner")
        log.write("started")
        log.run()
        log.write("one")
        log.copy_and_truncate("app.log.1")
        log.write("started", "two")
        log.write("foreign", to="db.log", counts=False)
        log.write("three")
        self.assertEqual(log.run(), "")

    def test_the_copy_of_a_file_that_was_empty_is_read_first(self):
        log = Follower(self, "blank", "app.log", "--format=tsv")
        log.write()
        log.start()
        wait_until(log.path("cursor").exists, "the cursor")
        log.running.end()
        log.write("a\told", "b\tcopied")
        log.copy_and_truncate("app.log.1")
        log.write("a\tnew")
        log.lines = ["new", "copied"]
        log.run()

    def test_a_copy_is_no_missed_file(self):
        log = Follower(self, "spare")
        log.write("one")
        log.run()
        copied = shutil.copy(log.path(), log.path("app.log.2")).stat().st_mtime
        log.write("two")
        os.utime(log.path(), (copied + 0.001,) * 2)
        log.rename("app.log.1")
        log.write("three")
        log.run()

    def test_a_first_run_that_meets_a_log_and_its_copy(self):
        log = Follower(self, "both", "app*")
        log.write("x" * 2000)
        shutil.copy(log.path(), log.path("app.log.1"))
        log.write("two")
        log.run()

    def test_a_run_between_the_copy_and_the_truncation(self):
        for log in (Follower(self, "slow"), Follower(self, "slow-all", "app*")):
            log.write("rotated before", to="app.log.1", counts=log.name == "app*")
            os.utime(log.path("app.log.1"), (1, 1))
            log.write("one")
            log.run()
            log.path("app.log.1").rename(log.path("app.log.3"))
            log.copy_and_truncate("app.log.2")
            log.write("x" * 2000)
            shutil.copy(log.path(), log.path("app.log.1"))
            log.run()
            os.truncate(log.path(), 0)
            log.write("two")
            self.assertNotIn("not imported", log.run())

    def test_a_copy_in_a_neighbouring_folder(self):
        log = Follower(self, "beside")
        log.write("x" * 2000)
        log.run()
        for number in (1, 2):
            log.write(f"unread {number}")
            log.copy_and_truncate(f"../old/app.log.{number}")
        log.run()

    def test_a_distant_folder_of_rotated_files_is_remembered(self):
        log = Follower(self, "far")
        log.write("one")
        log.start()
        log.wait()
        log.rename("../a/b/app.log.1")
        log.write("two")
        log.stop()
        log.write("three")
        log.rename("../a/b/app.log.2")
        log.run()

    def test_the_rest_of_a_log_is_read_from_its_compressed_file(self):
        for log, rotate in ((Follower(self, "gzip"), Follower.rename),
                            (Follower(self, "gzip-all", "app*"), Follower.copy_and_truncate)):
            long_lines = [letter * 400_000 for letter in "abc"]
            log.write(*long_lines)
            log.run()
            for number, unread in enumerate(([], long_lines[:1])):
                log.write(*unread)
                rotate(log, f"app.log.{number}")
                log.compress(f"app.log.{number}")
                log.write(f"file {number}", "x" * 100_000)
                self.assertNotIn("not imported", log.run())
            log.write("last")
            self.assertEqual(log.run(), "")

    def test_a_damaged_compressed_file_is_named(self):
        log = Follower(self, "cut")
        log.write("one")
        log.run()
        log.write("x" * 5000, counts=False)
        log.rename("app.log.1")
        log.compress("app.log.1")
        os.truncate(log.path("app.log.1.gz"), log.path("app.log.1.gz").stat().st_size - 9)
        log.write("two")
        self.assertEqual(log.run().count("app.log.1.gz is imported only up to line 1"), 1)

    def test_compressed_and_vanished_files_are_named(self):
        log = Follower(self, "packed")
        log.write("one")
        log.run()
        log.path().unlink()
        for name in ("app-2026-01-02T10-00-00.000.log.gz", "2026-01/app-01-02-2026-1.log.gz"):
            log.path(name).write_bytes(gzip.compress(b"two\n"))
        log.write("three")
        errors = log.run()
        for message in ("is gone", "000.log.gz is compressed", "2026-1.log.gz is compressed"):
            self.assertIn(message, errors)

    def test_a_pattern_with_more_files_than_stay_open(self):
        log = Follower(self, "many", "*/*.log")
        log.start()
        log.running.wait_for("waiting for")
        for line in ("started", "again"):
            for number in range(300):
                log.write(line, to=f"{number}/app.log")
            log.wait()
        descriptors = f"/proc/{log.running.process.pid}/fd"
        wait_until(lambda: len(os.listdir(descriptors)) < 290, "closed files")
        log.stop()
        log.write("last", to="299/app.log")
        log.write("started", to="new/app.log")
        log.run()

    def test_a_file_that_is_late_or_away(self):
        log = Follower(self, "late", "disk/app.log")
        log.start()
        log.running.wait_for("disk/app.log: cannot open it: No such file")
        log.write("one", to="disk/app.log")
        log.stop()
        log.write("two", to="disk/app.log")
        away = shutil.copytree(log.path("disk"), log.path("../../away"))
        shutil.rmtree(log.path("disk"))
        log.start()
        log.running.wait_for("waiting for")
        away.rename(log.path("disk"))
        self.assertIn("is available again", log.stop())

    def test_a_file_without_the_right_to_read_it(self):
        log = Follower(self, "closed")
        for line in ("at the first start", "with a cursor"):
            log.write(line)
            log.path().chmod(0)
            log.start()
            log.running.wait_for("Permission denied")
            log.path().chmod(0o600)
            log.stop()

    def test_the_lines_of_a_newer_file_win(self):
        log = Follower(self, "order", "app.log", "--key=user.id", "--value=n")
        line = '{"user": {"id": %d}, "n": "%s", "pad": "' + "x" * 9000 + '"}'
        log.write(line % (1, "first"))
        log.lines = ["first"]
        log.start()
        log.wait()
        log.running.process.send_signal(signal.SIGSTOP)
        log.write(*[line % (1, "old")] * 70, line % (2, "end"))
        log.rename("app.log.1")
        log.write(line % (1, "new"))
        log.lines = ["new", "end"]
        log.running.process.send_signal(signal.SIGCONT)
        log.stop()

    def test_the_title_of_each_file(self):
        log = Follower(self, "titled", "*.tsv")
        log.write("id\tname", to="a.tsv")
        log.lines = ["name"]
        self.assertIn("add --header", log.run())
        log.write("sensor\tvolts", "left\t5", "right\t6", to="numbers.tsv")
        log.lines = ["name", "volts", "5", "6"]
        self.assertEqual(log.run().count("add --header"), 1)
        log.options = ("--header",)
        log.write("key\tvalue", "1\tAnna", to="b.tsv")
        log.lines = ["name", "volts", "5", "6", "Anna"]
        self.assertEqual(log.run(), "")


if __name__ == "__main__":
    unittest.main(verbosity=2)
