"""A cgroup that limits memory. It lies below the test's own cgroup, whose limits still hold."""

import os
import pathlib
import unittest


class MemoryGroup:
    """Use it in a `with` statement. It skips the test if this machine allows no such group."""

    def __init__(self, name, limit):
        lines = pathlib.Path("/proc/self/cgroup").read_text().splitlines()
        own = dict(line.split(":", 2)[1:] for line in lines)
        self.is_old = "memory" in own  # version 1
        parent = "/memory" + own["memory"] if self.is_old else own.get("", "")
        self.path = pathlib.Path(f"/sys/fs/cgroup{parent}/coterie-test-{os.getpid()}-{name}")
        self.limit = limit
        # These words run a command in the group.
        self.before = ["sh", "-c", 'echo $$ > "$0" && exec "$@"', str(self.path / "cgroup.procs")]

    def __enter__(self):
        try:
            self.path.mkdir()
        except OSError as error:
            raise unittest.SkipTest(f"no cgroup can be made: {error.strerror}") from error
        limit, swap = (("memory.limit_in_bytes", "memory.swappiness") if self.is_old else
                       ("memory.max", "memory.swap.max"))
        if not (self.path / limit).exists():
            self.path.rmdir()
            raise unittest.SkipTest("a cgroup below that of the test gets no memory controller")
        (self.path / limit).write_text(str(self.limit))
        if (self.path / swap).exists():
            (self.path / swap).write_text("0")
        return self

    def __exit__(self, *_):
        self.path.rmdir()
