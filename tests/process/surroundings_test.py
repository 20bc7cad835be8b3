"""What happens around a node: restrictions of its service, signals, closed streams, a full disk, no
descriptors left, a name server that does not answer."""

import itertools
import os
import re
import signal
import socket
import time
import unittest

import namespaces
from cluster import ADMIN, BUILD, COTERIE, NODE, PATIENCE, Cluster, run, wait_until
from namespaces import NamespacedCluster, shell

UNIT = os.path.join(BUILD, "packaging/coterie.service")
BENCH = os.path.join(BUILD, "coterie-bench")


def settings_of(unit):
    """Returns the values of each setting, collected from all its lines."""
    settings = {}
    with open(unit, encoding="utf-8") as text:
        for line in text:
            name, equals, values = line.strip().partition("=")
            if equals and not name.startswith("#"):
                settings.setdefault(name, []).extend(values.split())
    return settings


def system_calls(names):
    """Returns the system calls that these names of sets and calls stand for."""
    found = set()
    for name in names:
        if not name.startswith("@"):
            found.add(name)
            continue
        code, out, errors = run(["systemd-analyze", "--no-pager", "syscall-filter", name])
        if code != 0:
            raise AssertionError(errors)
        found |= system_calls(line.strip() for line in out.splitlines()[1:]
                              if line.strip() and not line.strip().startswith("#"))
    return found


def whole_calls(trace):
    """Returns the lines of strace. Joins calls that another thread has split in two."""
    begun, whole = {}, []
    for line in trace:
        thread, _, call = line.partition(" ")
        call = call.strip()
        if call.endswith("<unfinished ...>"):
            begun[thread] = call.removesuffix("<unfinished ...>").rstrip()
        elif match := re.match(r"<\.\.\. \w+ resumed>(.*)", call):
            whole.append(begun.pop(thread, "") + match[1])
        else:
            whole.append(call)
    return whole + list(begun.values())


def stop_traced(peer):
    """Its process is strace, which ends with the node."""
    os.kill(int(run(["pgrep", "-P", str(peer.process.pid)])[1]), signal.SIGTERM)
    peer.process.wait(timeout=PATIENCE)


class Service(unittest.TestCase):
    """Compares what a node does under strace with what coterie.service allows."""

    @classmethod
    def setUpClass(cls):
        cls.unit = settings_of(UNIT)
        with Cluster(peers=1) as cluster:
            peer = cluster.peers[0]
            cls.directory = cluster.directory
            peer.data = cluster.path("new/below/data")
            with open(peer.config, encoding="utf-8") as config:
                text = config.read().replace(cluster.path("peer0"), peer.data)
            with open(peer.config, "w", encoding="utf-8") as config:
                config.write(text)
            trace = cluster.path("trace")
            peer.before = ["strace", "-f", "-y", "-qq", "-o", trace]
            cluster.start()
            run([COTERIE, "put", "key", "value", *cluster.seeds()])
            run([ADMIN, "status", "--node", peer.address("admin")])
            stop_traced(peer)
            with open(trace, encoding="utf-8", errors="replace") as lines:
                cls.trace = whole_calls(lines)

    def calls(self, *names):
        return [line for line in self.trace if line.partition("(")[0] in names]

    def test_no_system_call_is_refused(self):
        allowed = system_calls(name for name in self.unit["SystemCallFilter"] if name[0] != "~")
        refused = system_calls(name[1:] for name in self.unit["SystemCallFilter"] if name[0] == "~")
        made = {match[1] for line in self.trace
                if (match := re.match(r"(\w+)\(", line))}
        self.assertIn("fdatasync", made)
        self.assertEqual(made - (allowed - refused) - {"execve"}, set())

    def test_what_it_reads_is_there(self):
        opened = {match[1] for line in self.calls("open", "openat")
                  if (match := re.search(r" = \d+<(/[^>]*)>", line))}
        self.assertIn("/proc/sys/kernel/random/boot_id", opened)
        hidden = []
        if self.unit["ProcSubset"] == ["pid"]:
            hidden.append(r"/proc/(?!self|thread-self|\d)")
        if self.unit["PrivateDevices"] == ["yes"]:
            hidden.append(r"/dev/(?!null|zero|full|random|urandom|tty|shm/)")
        if self.unit["ProtectHome"] == ["yes"]:
            hidden.append(r"/(home|root|run/user)/")
        if self.unit["PrivateTmp"] == ["yes"]:
            hidden.append(r"/(var/)?tmp/")
        own = (self.directory, os.path.realpath(BUILD))
        self.assertEqual([path for path in opened if not path.startswith(own) and
                          any(re.match(each, path) for each in hidden)], [])

    def test_it_writes_to_its_own_directories_only(self):
        self.assertEqual(self.unit["ProtectSystem"], ["strict"])
        written = {match[1] for line in self.calls("open", "openat")
                   if re.search(r"O_(WRONLY|RDWR)", line) and
                   (match := re.search(r" = \d+<(/[^>]*)>", line))}
        self.assertTrue(any(path.startswith(self.directory) for path in written))
        self.assertEqual([path for path in written
                          if not path.startswith((self.directory, "/dev/null", "/memfd:"))], [])

    def test_its_sockets_and_memory_are_allowed(self):
        families = set(re.findall(r"\b(AF_\w+)", "\n".join(self.calls("socket"))))
        self.assertIn("AF_INET", families)
        self.assertEqual(families - set(self.unit["RestrictAddressFamilies"]), set())
        self.assertEqual(self.unit["MemoryDenyWriteExecute"], ["yes"])
        self.assertEqual([line for line in self.calls("mmap", "mprotect", "pkey_mprotect")
                          if "PROT_EXEC" in line and ("PROT_WRITE" in line or "protect" in line)],
                         [])

    def test_new_directories_are_synced_into_those_above(self):
        made = 0
        for at, line in enumerate(self.trace):
            match = re.search(r'^mkdir(?:at)?\((?:\d+<([^>]*)>, )?"([^"]*)", \d+\) += 0', line)
            if not match:
                continue
            made += 1
            above = os.path.dirname(os.path.join(match[1] or "", match[2]))
            self.assertTrue(any(re.search(rf"^fsync\(\d+<{re.escape(above)}>", later)
                                for later in self.trace[at:]), line)
        self.assertGreaterEqual(made, 7)


class Process(unittest.TestCase):
    def test_stray_signals_end_nothing_and_sigterm_stops(self):
        with Cluster(peers=1) as cluster:
            peer = cluster.peers[0]
            cluster.start()
            for stray in (signal.SIGUSR1, signal.SIGUSR2, signal.SIGPIPE, signal.SIGHUP):
                peer.signal(stray)
            self.assertTrue(peer.is_ready())
            self.assertEqual(peer.terminate(), 0)
            self.assertIn("the data directory is " + peer.data, peer.log_text())

    def test_closed_standard_streams_become_no_files(self):
        with Cluster(peers=1) as cluster:
            peer = cluster.peers[0]
            closed = ["sh", "-c", 'exec "$@" <&- >&- 2>&-', "sh"]
            peer.before = closed
            cluster.start()
            for stream in range(3):
                self.assertEqual(os.readlink(f"/proc/{peer.process.pid}/fd/{stream}"), "/dev/null")
            seeds = cluster.seeds()
            self.assertEqual(run([*closed, COTERIE, "put", "key", "value", *seeds])[0], 0)
            # What cannot be printed was not read.
            self.assertNotEqual(run([*closed, COTERIE, "get", "key", *seeds])[0], 0)
            self.assertEqual(run([COTERIE, "get", "key", *seeds])[1], "value")
            for program in (NODE, ADMIN, BENCH):
                code, _, _ = run([*closed, program, "--no-such-option"])
                self.assertIn(code, range(1, 126), program)
            self.assertEqual(peer.terminate(), 0)


class Surroundings(unittest.TestCase):
    def test_the_admin_port_goes_on_after_connections_that_were_not_accepted(self):
        with Cluster(peers=1) as cluster:
            peer = cluster.peers[0]
            peer.before = ["strace", "-f", "-qq", "-o", cluster.path("trace"),
                           "-e", "trace=accept,accept4",
                           "-e", "inject=accept,accept4:error=ENFILE:when=1..3"]
            cluster.start()  # it waits for answers of this port
            with open(cluster.path("trace"), encoding="utf-8") as trace:
                # The other ports accept with SOCK_NONBLOCK.
                self.assertEqual(sum("(INJECTED)" in line and "SOCK_NONBLOCK" not in line
                                     for line in trace), 3)
            stop_traced(peer)

    def test_a_node_starts_and_serves_when_others_have_filled_its_disk(self):
        with NamespacedCluster(peers=1, disk_mib=150) as cluster:
            peer = cluster.peers[0]
            cluster.start()
            seeds = cluster.seeds()
            for key in ("kept", "deleted"):
                self.assertEqual(run([COTERIE, "put", key, "value", *seeds])[0], 0)
            filling = cluster.fill_disk(peer)
            for _ in range(2):
                peer.kill()
                cluster.fill_disk(peer)
                peer.start()
                cluster.wait_ready()
                self.assertEqual(run([COTERIE, "get", "kept", *seeds])[1], "value")
            cluster.fill_disk(peer)  # what the start has freed
            # A few small values still find room, and overwrites might do so for ever.
            keys = (f"more{number}" for number in itertools.count())
            wait_until(lambda: run([COTERIE, "put", next(keys), "value" * 10000, *seeds])[0] != 0,
                       "it takes no writes")
            self.assertEqual(run([COTERIE, "delete", "deleted", *seeds])[::2], (0, ""))
            self.assertIn("disk", run([ADMIN, "status", "--node", peer.address("admin")])[1])
            os.remove(filling)
            wait_until(lambda: run([COTERIE, "put", "more", "value", *seeds])[0] == 0,
                       "it takes writes again")
            self.assertNotEqual(run([COTERIE, "get", "deleted", *seeds])[0], 0)
            self.assertEqual(peer.terminate(), 0)

    def test_clients_that_hold_all_connections_leave_the_node_working(self):
        with Cluster(peers=1) as cluster:
            peer = cluster.peers[0]
            peer.before = ["prlimit", "--nofile=96:128"]
            cluster.start()
            self.assertEqual(peer.metric("process_max_fds"), 128)
            held = []
            for _ in range(200):
                held.append(socket.create_connection((peer.host, peer.ports["client"])))
            seeds = cluster.seeds()
            self.assertEqual(run([COTERIE, "put", "key", "value", *seeds])[0], 0)
            for each in held:
                each.close()

    def test_a_dead_name_server_holds_nobody_up(self):
        if namespaces.outside:
            self.skipTest(namespaces.outside)
        with Cluster(peers=1) as cluster, \
                socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as silent:
            silent.bind(("127.0.0.1", 53))
            with open(cluster.path("resolv.conf"), "w", encoding="utf-8") as out:
                out.write("nameserver 127.0.0.1\noptions timeout:30\n")
            shell(f"mount --bind {cluster.path('resolv.conf')} /etc/resolv.conf")
            begin = time.monotonic()
            code, _, errors = run([COTERIE, "get", "key", "--seed=dead.example:1",
                                   "--deadline=500"])
            self.assertNotEqual(code, 0)
            self.assertLess(time.monotonic() - begin, 15, errors)
            shell("umount /etc/resolv.conf")


if __name__ == "__main__":
    namespaces.enter()
    unittest.main(verbosity=2)
