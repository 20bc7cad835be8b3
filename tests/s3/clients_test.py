"""rclone, restic and the AWS SDK for JavaScript work with three peers that have accounts."""

import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from s3_cluster import AWS_SETTINGS, MIB, REGION, WithBucket, noise

import npm_packages
from cluster import BUILD, PATIENCE


def needs(program):
    return unittest.skipUnless(shutil.which(program),
                               f"{program} is missing; `tests/setup full` installs it")


def tree_of(directory):
    return {str(path.relative_to(directory)): path.read_bytes()
            for path in directory.rglob("*") if path.is_file()}


class Clients(WithBucket):
    options = {"accounts": True}

    def setUp(self):
        super().setUp()
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.tree, self.copy = self.home / "tree", self.home / "copy"
        files = {f"folder{i % 3}/sub{i % 2}/file{i}": noise(i * 700, i) for i in range(30)}
        files |= {"a b+c%20 & <ü>": b"name", "large": noise(6 * MIB)}
        for name, data in files.items():
            (self.tree / name).parent.mkdir(parents=True, exist_ok=True)
            (self.tree / name).write_bytes(data)

    def output(self, *command, **variables):
        """Runs a client that gets none of the user's settings."""
        name, secret = self.cluster.key
        variables |= {"PATH": os.environ["PATH"], "HOME": self.home, "AWS_REGION": REGION,
                      "AWS_ACCESS_KEY_ID": name, "AWS_SECRET_ACCESS_KEY": secret} | AWS_SETTINGS
        done = subprocess.run(command, env=variables, cwd=self.home, text=True, check=False,
                              capture_output=True, stdin=subprocess.DEVNULL, timeout=2 * PATIENCE)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def assert_copy_is_equal(self):
        tree, copy = tree_of(self.tree), tree_of(self.copy)
        self.assertEqual([name for name in tree | copy if tree.get(name) != copy.get(name)], [])

    @needs("rclone")
    def test_rclone_copies_checks_and_syncs_a_tree(self):
        def rclone(at, *words):
            self.output("rclone", *words, "--s3-provider=Other", "--s3-env-auth",
                        "--s3-endpoint", self.cluster.endpoint(at), "--s3-upload-cutoff=5M",
                        "--s3-list-chunk=4", "--retries=1", "--low-level-retries=1")

        remote = ":s3:" + self.bucket
        rclone(0, "copy", self.tree, remote)
        rclone(1, "check", self.tree, remote)
        shutil.rmtree(self.tree / "folder1")
        (self.tree / "folder0/sub0/file0").write_bytes(b"changed")
        (self.tree / "large").rename(self.tree / "renamed")
        os.utime(self.tree / "folder2/sub0/file2", (1e9, 1e9))
        rclone(2, "sync", self.tree, remote, "--track-renames")
        self.assertCountEqual(self.names(), tree_of(self.tree))
        rclone(0, "copy", remote, self.copy)
        self.assert_copy_is_equal()
        self.assertEqual((self.copy / "folder2/sub0/file2").stat().st_mtime, 1e9)
        rclone(1, "purge", remote)
        self.refused("404", "head_bucket")

    @needs("node")
    def test_the_aws_sdk_for_javascript(self):
        program = os.path.join(npm_packages.install(BUILD, "aws"), "work.js")
        self.assertEqual(self.output("node", program, self.cluster.endpoint(), self.bucket),
                         "done\n")

    @needs("restic")
    def test_with_a_dead_node_restic_checks_and_restores(self):
        def restic(at, *words):
            repository = f"s3:{self.cluster.endpoint(at)}/{self.bucket}"
            self.output("restic", "--repo", repository, "--no-cache", *words,
                        RESTIC_PASSWORD="sesame")

        restic(0, "init")
        restic(0, "backup", "tree")
        self.cluster.peers[0].kill()
        try:
            restic(1, "check", "--read-data")
            restic(2, "restore", "latest", "--target", "restored")
        finally:
            self.cluster.peers[0].start()
            self.cluster.wait_ready()
        self.copy = self.home / "restored/tree"
        self.assert_copy_is_equal()


if __name__ == "__main__":
    unittest.main()
