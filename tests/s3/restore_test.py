"""Backups of files while they change, and their restore into another cluster."""

import concurrent.futures
import contextlib
import itertools
import json
import pathlib
import signal
import subprocess
import unittest

from digests import etag
from s3_cluster import BLOCKS, INDEX, MIB, S3Cluster, noise

import namespaces
from cluster import ADMIN, PATIENCE, wait_until
from small_disks import OwnDisks, fill_disk


class OnSmallDisk(OwnDisks, S3Cluster):
    disk_mib = 75


class Files:
    """Changes the bucket "files", and remembers what it must hold."""

    def __init__(self, client):
        self.client, self.etags, self.sizes, self.writes = client, {}, {}, 0
        client.create_bucket(Bucket="files")

    def put(self, name, size):
        self.writes += 1
        data = noise(size, self.writes)
        self.client.put_object(Bucket="files", Key=name, Body=data)
        self.etags[name], self.sizes[name] = etag(data), size

    def fill(self, size):
        for i in range(12):
            self.put(f"file{i}", 100 if i % 4 == 0 else size)

    def delete(self, name):
        self.client.delete_object(Bucket="files", Key=name)
        del self.etags[name], self.sizes[name]


def etags_of_contents(client):
    return {each["Key"]: etag(client.get_object(Bucket="files", Key=each["Key"])["Body"].read())
            for each in client.list_objects_v2(Bucket="files")["Contents"]}


class Restores(unittest.TestCase):
    def start(self, *clusters):
        """Starts the clusters side by side. Returns a client for each."""
        for cluster in clusters:
            self.enterContext(cluster)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(S3Cluster.start, clusters))
        return [self.enterContext(contextlib.closing(each.client())) for each in clusters]

    def back_up_beside_changes(self, cluster, files, directory):
        """Replaces and deletes objects while a backup stands still among the blocks."""
        unfinished = pathlib.Path(directory, "unfinished.backup")
        command = [ADMIN, "backup", directory, "--rate=1", "--json",
                   "--node", cluster.peers[0].address("admin")]
        with subprocess.Popen(command, stdout=subprocess.PIPE) as backup:
            try:
                wait_until(lambda: unfinished.exists() and unfinished.stat().st_size > 100_000,
                           "the first blocks in the backup")
                backup.send_signal(signal.SIGSTOP)
                files.fill(10_000)
                files.delete("file2")
                files.put(f"new{files.writes}", 1)
                # The sizes show one round after the collector has counted them. By then, the
                # garbage has waited long enough.
                wait_until(lambda: cluster.total("object_bytes") == sum(files.sizes.values()),
                           "two rounds of the collector")
                self.assertTrue(cluster.files()["held_by_backup"])
                backup.send_signal(signal.SIGCONT)
                out = backup.communicate(timeout=PATIENCE)[0]
            finally:
                backup.kill()
        self.assertEqual(backup.returncode, 0, out)
        return json.loads(out)

    def test_a_backup_has_the_files_of_its_beginning(self):
        old, new = S3Cluster(), S3Cluster(peers=1, shards=2)
        client, restored = self.start(old, new)
        files, directory, expected = Files(client), old.path("backups"), []
        upload = {"Bucket": "files", "Key": "parts"}
        upload["UploadId"] = client.create_multipart_upload(**upload)["UploadId"]
        part = {"PartNumber": 1, "ETag": client.upload_part(PartNumber=1, Body=b"part",
                                                            **upload)["ETag"]}
        files.put("unchanged", MIB + 1)
        for is_full in (True, False):
            # Each backup needs enough new blocks to be stopped among them.
            files.fill(150_000)
            expected.append(dict(files.etags))
            made = self.back_up_beside_changes(old, files, directory)
            self.assertEqual(made["full"], is_full)

        for name in (INDEX, BLOCKS, "files"):
            code, _, errors = new.try_admin("restore", directory, "--bucket", name)
            self.assertEqual(code, 2)
            self.assertRegex(errors, "only (all )?together")
        for words, etags in zip(("--number=1", "--replace"), expected):
            new.admin("restore", directory, words)
            self.assertEqual(etags_of_contents(restored), etags)
        restored.complete_multipart_upload(MultipartUpload={"Parts": [part]}, **upload)
        later = Files(restored)
        later.put("later", 20_000)
        self.assertEqual(etags_of_contents(restored),
                         expected[1] | later.etags | {"parts": etag(b"part")})
        wait_until(lambda: old.total("collected_blocks_total") > 0 == old.total("garbage_bytes"),
                   "the garbage goes after the backups")
        self.assertEqual(etags_of_contents(client), files.etags)
        wait_until(new.files, "the restored files in the status")
        self.assertFalse(new.files()["held_by_backup"], "the backup's own hold was restored")

    def test_files_on_a_full_disk_can_be_backed_up(self):
        if namespaces.outside:
            self.skipTest(namespaces.outside)
        old, new = OnSmallDisk(peers=1), S3Cluster(peers=1)
        client, restored = self.start(old, new)
        files = Files(client)
        files.put("name", 20_000)
        wait_until(lambda: old.total("objects") == 1, "the sizes in the catalog")
        paths = (f"/files/more{number}" for number in itertools.count())

        def is_refused(body=b""):
            return old.signed("PUT", next(paths), body=body).status == 507

        def backs_up_while_full():
            """A checkpoint may make some room at any time."""
            fill_disk(old.peers[0])
            wait_until(lambda: is_refused(noise(MIB)), "a full disk")
            wait_until(is_refused, "a full log")
            old.admin("backup", old.path("backups"))
            return is_refused()

        for _ in range(2):
            wait_until(backs_up_while_full, "a backup during which the disk stays full")
        new.admin("restore", old.path("backups"))
        self.assertEqual(etags_of_contents(restored)["name"], files.etags["name"])

    def test_access_keys_come_back(self):
        old, new = (S3Cluster(peers=1, accounts=True, tls=True) for _ in range(2))
        client, _ = self.start(old, new)
        files = Files(client)
        files.put("name", 20_000)
        key = old.make_user("shop", "read", "--bucket=files")
        old.admin("backup", old.path("backups"))
        new.admin("restore", old.path("backups"))
        new.wait_for_outcome(key, 200)
        with contextlib.closing(new.client(key=key)) as restored:
            self.assertEqual(etags_of_contents(restored), files.etags)


if __name__ == "__main__":
    namespaces.enter()
    unittest.main()
