"""The commands that follow something outlast faults, name them, and end at SIGTERM."""

import contextlib
import os
import pathlib
import resource
import signal
import sqlite3
import subprocess
import threading

import side_by_side
from changes_command_test import in_folder, mirrored, numbered, triples
from cluster import COTERIE, PATIENCE, wait_until
from collecting import UNAVAILABLE
from feed_commands import FeedCase, objects


def set_room(process, size=resource.RLIM_INFINITY):
    """Makes writes beyond this size fail, as on a full disk."""
    resource.prlimit(process.pid, resource.RLIMIT_FSIZE, (size, resource.RLIM_INFINITY))


class OutageCase(FeedCase):
    peers = 1

    def command(self, *words):
        """Names the node also while it is down."""
        return [COTERIE, *words, "--seed", self.cluster.peers[0].address("client")]

    def start(self, *words, room="unlimited", stdout=subprocess.DEVNULL):
        """Standard error is a pipe, so that `room` does not limit it."""
        process = self.enterContext(subprocess.Popen(
            ["prlimit", f"--fsize={room}:", *self.command(*words)], stdout=stdout, text=True,
            stderr=subprocess.PIPE, restore_signals=False))  # Python ignores SIGXFSZ
        lines = []
        reader = threading.Thread(target=lambda: [lines.append(line) for line in process.stderr])
        reader.start()
        self.addCleanup(reader.join)
        self.addCleanup(process.kill)
        process.errors = lambda: "".join(lines)
        return process

    def waits(self, process, subject):
        def present():
            return process.errors().split("available again")[-1]

        wait_until(lambda: "waiting for " + subject in present() or process.poll(), subject)
        self.assertIsNone(process.poll(), process.errors())


class ClusterOutages(OutageCase):
    def test_a_cluster_that_is_away_at_the_start(self):
        self.bucket("away", "--kind", "linearizable")
        self.coterie("put", "-b", "away", "door", "open")
        self.cluster.peers[0].kill()
        try:
            commands = (("changes", "--follow"), ("watch", "door"),
                        ("analyze", "--every=1s", "SELECT value FROM away"))
            patient, stopped = ([self.enterContext(self.running(*words, "-b", "away"))
                                 for words in commands] for _ in range(2))
            for process in patient + stopped:
                self.waits(process, "the cluster")
            for process in stopped:
                process.terminate()
            self.assertEqual([each.wait(PATIENCE) for each in stopped], [0, -signal.SIGTERM, 0])
            self.refused(UNAVAILABLE, "cannot reach", "changes", "-b", "away")
        finally:
            self.cluster.start()
        wait_until(lambda: all("open" in each.out() for each in patient), "the record")


class TargetOutages(OutageCase):
    def test_a_full_disk(self):
        self.bucket("full")
        database, folder, lines = (pathlib.Path(self.path(name)) for name in ("db", "dir", "out"))
        words = ("changes", "-b", "full", "--follow", "--json")
        followers = [
            self.start(*words, "--to", f"sqlite:{database}", room=0),
            self.start(*words, "--to", folder, "--file-every=100ms", room=0),
            self.start(*words, "--cursor", self.path("cursor"), room=0,
                       stdout=self.enterContext(lines.open("ab")))]
        for process in followers:
            self.waits(process, "the")
            set_room(process, 100_000)
        wait_until(lambda: all("available again" in each.errors() for each in followers), "room")
        self.load("full", numbered(20) + [("large", "", "x" * 200_000)])
        for process, subject in zip(followers, ("the database", "the folder", "standard output")):
            self.waits(process, subject)
            set_room(process)
        expected = self.contents("full")
        self.becomes(lambda: mirrored(database, "full"), expected)
        self.becomes(lambda: triples(in_folder(folder)), expected)
        self.becomes(lambda: triples(objects(lines.read_text().rpartition("\n")[0])), expected)
        for process in followers:
            self.stop(process)

    def test_an_import_on_a_full_disk(self):
        self.bucket("log")
        log, rejects = pathlib.Path(self.path("log")), pathlib.Path(self.path("rejects"))
        bad = "x" * 20_000 + "\n"
        log.write_text(bad)
        process = self.start("import", "-b", "log", "--follow", "--key=id", log, "--rejects",
                             rejects, "--cursor", self.path("cursor"), room=10_000)
        self.waits(process, str(rejects))
        set_room(process)
        self.becomes(rejects.read_text, bad)
        set_room(process, 0)
        with log.open("a") as out:
            out.write('{"id":1}\n')
        self.waits(process, "the cursor's file")
        set_room(process)
        self.becomes(lambda: self.contents("log"), [("1", "", '{"id":1}')])
        self.stop(process)

    def test_a_folder_that_is_gone_for_a_time(self):
        self.bucket("moved")
        folder = self.path("folder")
        process = self.start("changes", "-b", "moved", "-f", "--to", folder, "--file-every=100ms")
        wait_until(lambda: os.path.exists(folder + "/.cursor-1of1"), "a cursor")
        os.rename(folder, folder + ".away")
        self.load("moved", numbered(3))
        self.waits(process, "the")
        os.rename(folder + ".away", folder)
        self.becomes(lambda: triples(in_folder(folder)), self.contents("moved"))

    def test_a_locked_database(self):
        self.bucket("locked")
        self.load("locked", numbered(3))
        file = self.path("db")
        other = self.enterContext(contextlib.closing(sqlite3.connect(file, isolation_level=None)))
        other.execute("BEGIN EXCLUSIVE")
        process = self.start("changes", "-b", "locked", "-f", "--to", f"sqlite:{file}")
        self.waits(process, "the database")
        other.execute("COMMIT")
        self.becomes(lambda: mirrored(file, "locked"), self.contents("locked"))
        other.execute("BEGIN EXCLUSIVE")
        self.waits(process, "the database")
        process.terminate()
        self.assertEqual(process.wait(PATIENCE), UNAVAILABLE)

    def test_a_reader_that_takes_nothing(self):
        self.bucket("stalled")
        self.load("stalled", numbered(600, "x" * 1000))
        words = ("changes", "-b", "stalled", "--json", "--cursor", self.path("cursor"))
        process = self.start(*words, "--follow", stdout=subprocess.PIPE)
        log = pathlib.Path(self.path("log"))
        log.write_text("x" * 200_000 + "\n")
        collect = ("import", "-b", "stalled", "--follow", "--key=id", log)
        os.mkfifo(fifo := self.path("fifo"))
        self.addCleanup(os.close, os.open(fifo, os.O_RDONLY | os.O_NONBLOCK))
        rejecting = self.start(*collect, "--rejects", fifo)
        unheard = self.enterContext(subprocess.Popen(
            self.command(*collect), stdout=subprocess.PIPE, stderr=subprocess.STDOUT))
        self.addCleanup(unheard.kill)
        while b"xxx" not in (said := unheard.stdout.read1(100)):
            self.assertTrue(said)
        unheard.terminate()
        self.waits(process, "standard output")
        self.waits(rejecting, fifo)
        process.terminate()
        rejecting.terminate()
        self.assertEqual([each.wait(PATIENCE) for each in (process, rejecting, unheard)],
                         [UNAVAILABLE, UNAVAILABLE, -signal.SIGTERM])
        self.assertEqual(triples(objects(process.stdout.read() + self.coterie(*words))),
                         self.contents("stalled"))


if __name__ == "__main__":
    side_by_side.main()
