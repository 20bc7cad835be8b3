"""A writer that records all acknowledged writes, and a reader that looks for all of them."""

import contextlib
import subprocess

from cluster import LOAD, PATIENCE, run, wait_until

PACE = 1500  # writes a second, for tests that mostly wait for the timers of the nodes


class Load:
    """A writer that records all acknowledged writes in a file."""

    def __init__(self, cluster, bucket="default", in_flight=64, a_second=0, env=None,
                 file="acknowledged"):
        self.cluster, self.bucket, self.env = cluster, bucket, env
        self.file = cluster.path(file)
        self.counted_bytes, self.counted_lines = 0, 0
        self.process = subprocess.Popen(
            [LOAD, "write", "--bucket", bucket, "--in-flight", str(in_flight),
             "--a-second", str(a_second), "--acknowledged", self.file, *cluster.seeds()],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=env)

    def acknowledged(self):
        with contextlib.suppress(FileNotFoundError), open(self.file, "rb") as lines:
            lines.seek(self.counted_bytes)
            self.counted_lines += lines.read().count(b"\n")
            self.counted_bytes = lines.tell()
        return self.counted_lines

    def wait_for(self, more):
        target = self.acknowledged() + more
        wait_until(lambda: self.acknowledged() >= target, f"{target} acknowledged writes")

    def stop(self):
        """Ends the writer. Returns its report: acknowledged, failed, and the longest request."""
        out, _ = self.process.communicate(input="", timeout=2 * PATIENCE)
        if self.process.returncode != 0:
            raise AssertionError(f"the writer ended with {self.process.returncode}: {out}")
        report = dict(part.split("=") for part in out.split())
        return {name: float(value) for name, value in report.items()}

    def verify(self, test):
        code, out, errors = run([LOAD, "verify", "--bucket", self.bucket, "--acknowledged",
                                 self.file, *self.cluster.seeds()], env=self.env)
        test.assertEqual(code, 0, out + errors)
