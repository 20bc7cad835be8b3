"""Backups of files while they change, and the restore of all S3 buckets or of one."""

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
from cluster import ADMIN, COTERIE, PATIENCE, run, wait_until
from releases import LAST_OF_0_2, node_of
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


def etags_of_contents(client, bucket="files"):
    return {each["Key"]: etag(client.get_object(Bucket=bucket, Key=each["Key"])["Body"].read())
            for each in client.list_objects_v2(Bucket=bucket)["Contents"]}


class WithClusters(unittest.TestCase):
    def start(self, *clusters):
        """Starts the clusters side by side. Returns a client for each."""
        for cluster in clusters:
            self.enterContext(cluster)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(S3Cluster.start, clusters))
        return [self.enterContext(contextlib.closing(each.client())) for each in clusters]


class Restores(WithClusters):
    def back_up_beside_changes(self, cluster, files, directory, has_snapshots, options):
        """Replaces and deletes objects while a backup stands still among the blocks."""
        unfinished = pathlib.Path(directory, "unfinished.backup")
        command = [ADMIN, "backup", directory, "--rate=1", "--json", *options,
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
                self.assertEqual(cluster.files()["held_by_backup"], not has_snapshots)
                if has_snapshots:
                    wait_until(lambda: cluster.total("garbage_bytes") == 0, "the garbage goes")
                backup.send_signal(signal.SIGCONT)
                out = backup.communicate(timeout=PATIENCE)[0]
            finally:
                backup.kill()
        self.assertEqual(backup.returncode, 0, out)
        return json.loads(out)

    def test_beside_an_older_node_a_backup_holds_the_garbage(self):
        self.test_a_backup_has_the_files_of_its_beginning(has_old_node=True)

    def test_without_a_snapshot_a_backup_holds_the_garbage(self):
        self.test_a_backup_has_the_files_of_its_beginning(options=["--no-snapshot"])

    def test_a_backup_has_the_files_of_its_beginning(self, has_old_node=False, options=()):
        has_snapshots = not has_old_node and not options
        old, new = S3Cluster(), S3Cluster(peers=1, shards=2)
        if has_old_node:
            old.peers[2].program = node_of(LAST_OF_0_2)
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
            made = self.back_up_beside_changes(old, files, directory, has_snapshots, options)
            self.assertEqual((made["full"], made["snapshot"]), (is_full, has_snapshots))
        if has_old_node:
            self.assertIn("too old", old.try_admin("restore", directory, "--s3-bucket=files")[2])

        for name in (INDEX, BLOCKS, "files"):
            code, _, errors = new.try_admin("restore", directory, "--bucket", name)
            self.assertEqual(code, 2)
            self.assertIn("--s3-bucket files" if name == "files" else "only together", errors)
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
            ballast = pathlib.Path(fill_disk(old.peers[0]))
            wait_until(lambda: is_refused(noise(MIB)), "a full disk")
            wait_until(lambda: any(is_refused() for _ in range(100)), "a full log")
            code, _, errors = old.try_admin("backup", old.path("backups"))
            if code == 1 and "gave the snapshot up: its disk is full" in errors:
                # A snapshot needs a checkpoint, and the last writes have left no room for one.
                ballast.unlink()
                wait_until(lambda: not is_refused(), "room for the checkpoint")
                return False
            self.assertEqual(code, 0, errors)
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

        # Both clusters have the user root, which gets its key only on request.
        words = ["restore", old.path("backups"), "--only-accounts"]
        made = new.admin(*words)
        self.assertEqual(made["keys_left_out"], [old.key[0]])
        self.assertRegex(made["changes"][0], f"{old.key[0]} is not restored.*root.*--add-keys")
        spare = [new.make_key("root") for _ in range(3)]
        self.assertIn("as many keys", new.admin(*words, "--add-keys")["changes"][0])
        new.admin("user", "key", "delete", "root", spare[0][0])
        self.assertEqual(new.admin(*words, "--add-keys")["keys_left_out"], [])
        new.wait_for_outcome(old.key, 200)

    def test_only_options_let_a_restore_open_a_bucket_or_break_a_lock(self):
        cluster = S3Cluster(peers=1)
        client, = self.start(cluster)
        Files(client).put("name", 100)
        client.put_bucket_acl(Bucket="files", ACL="public-read")
        cluster.admin("backup", cluster.path("backups"))
        client.put_bucket_acl(Bucket="files", ACL="private")
        client.create_bucket(Bucket="vault", ObjectLockEnabledForBucket=True)
        client.put_object(Bucket="vault", Key="deed", Body=b"mine", ObjectLockLegalHoldStatus="ON")
        words = ["restore", cluster.path("backups"), "--replace"]
        opens = "files gets a public ACL(?s:.*)--widen-access"
        for more, reason in ((["--s3-bucket=files"], opens), (["--erase-locked"], opens),
                             (["--widen-access"], '"deed", .* legal hold(?s:.*)--erase-locked')):
            code, _, errors = cluster.try_admin(*words, *more)
            self.assertEqual(code, 1, errors)
            self.assertRegex(errors, reason)
        self.assertEqual(cluster.request("GET", "/files/name").outcome, "AccessDenied")
        self.assertEqual(cluster.signed("GET", "/vault/deed").outcome, 200)
        changes = cluster.admin(*words, "--widen-access", "--erase-locked")["changes"]
        self.assertIn("the S3 bucket vault is erased, because the backup lacks it", changes)
        self.assertEqual(cluster.request("GET", "/files/name").outcome, 200)
        self.assertEqual(cluster.signed("GET", "/vault/deed").outcome, "NoSuchBucket")

    def test_versions_are_not_restored_while_a_member_cannot_use_them(self):
        new, held = S3Cluster(peers=1), S3Cluster(peers=1)
        config = pathlib.Path(held.peers[0].config)
        text = config.read_text(encoding="utf-8")
        config.write_text(text.replace("[cluster]", '[cluster]\nhold_upgrade = "0.2.0"'), "utf-8")
        client, _ = self.start(new, held)
        client.create_bucket(Bucket="vault", ObjectLockEnabledForBucket=True)
        new.admin("backup", new.path("backups"))
        self.assertIn("too old for the policies, versions or locks",
                      held.try_admin("restore", new.path("backups"))[2])

    def test_a_running_restore_keeps_others_out_and_notices_a_new_protection(self):
        cluster = S3Cluster(peers=1)
        client, = self.start(cluster)
        Files(client).put("large", 9 * MIB)
        client.put_bucket_acl(Bucket="files", ACL="public-read")
        cluster.admin("backup", cluster.path("backups"))
        client.delete_object(Bucket="files", Key="large")
        wait_until(lambda: blocks_in(cluster) == 0, "tombstones for the blocks of the backup")
        words = ["restore", cluster.path("backups"), "--replace"]
        for own, has_begun in ((["--s3-bucket=files"], lambda: blocks_in(cluster)),
                               ([], lambda: "restoring" in cluster.try_admin("bucket")[1])):
            client.put_bucket_acl(Bucket="files", ACL="public-read")
            command = [ADMIN, *words, *own, "--rate=1", "--node", cluster.peers[0].address("admin")]
            with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as restore:
                try:
                    wait_until(has_begun, "the restore has begun")
                    restore.send_signal(signal.SIGSTOP)
                    for other in (["--s3-bucket=files"], []):
                        self.assertIn("is running", cluster.try_admin(*words, *other)[2])
                    client.put_bucket_acl(Bucket="files", ACL="private")
                    restore.send_signal(signal.SIGCONT)
                    self.assertIn("--widen-access", restore.communicate(timeout=PATIENCE)[1])
                finally:
                    restore.kill()
            self.assertEqual(cluster.request("GET", "/files/large").outcome, "AccessDenied")


def state_of(client, bucket="files"):
    """Returns all that a client can see of the objects."""
    out = {}
    for each in client.list_objects_v2(Bucket=bucket).get("Contents", []):
        answer = client.get_object(Bucket=bucket, Key=each["Key"])
        del answer["ResponseMetadata"]
        out[each["Key"]] = (each, answer | {"Body": etag(answer["Body"].read())})
    return out


def blocks_in(cluster):
    command = [COTERIE, "export", "--bucket", BLOCKS, *cluster.seeds()]
    done = subprocess.run(command, capture_output=True, timeout=PATIENCE, check=False)
    return done.stdout.count(b"\n") if done.returncode == 0 else None


class OneBucket(WithClusters):
    def assert_fails(self, result, code, words):
        self.assertEqual(result[0], code, result)
        self.assertIn(words, result[2])

    def test_one_bucket_is_restored_under_another_name(self):
        cluster = S3Cluster()
        client, = self.start(cluster)
        files = Files(client)
        files.fill(20_000)
        client.put_bucket_policy(Bucket="files", Policy=json.dumps({"Statement": [{
            "Effect": "Allow", "Principal": "*", "Action": "s3:GetObject",
            "Resource": "arn:aws:s3:::files/file1"}]}))
        cluster.admin("backup", cluster.path("backups"))
        old = dict(files.etags)
        files.fill(10_000)
        files.delete("file2")
        restore = ["restore", cluster.path("backups"), "--s3-bucket=files", "--as=copy"]

        def refusal(*more):
            code, _, errors = run([ADMIN, *restore, *more,
                                   "--node", cluster.peers[0].address("admin")])
            self.assertEqual(code, 1, errors)
            return errors

        self.assertRegex(refusal(), "(?s)copy is created, and is public.*--widen-access")
        cluster.admin(*restore, "--widen-access")
        self.assertIn("add --replace", refusal("--widen-access"))
        self.assertEqual(etags_of_contents(client), files.etags)
        # The copy has blocks of its own.
        for name in list(files.etags):
            files.delete(name)
        wait_until(lambda: cluster.total("object_bytes") == 3 * 100 + 9 * 20_000 and
                   cluster.total("garbage_bytes") == 0, "the garbage goes")
        self.assertEqual(etags_of_contents(client, "copy"), old)
        self.assertEqual([each["Name"] for each in client.list_buckets()["Buckets"]],
                         ["copy", "files"])

    def test_one_bucket_goes_back_and_the_other_stays(self):
        cluster = S3Cluster()
        client, = self.start(cluster)
        files, key = Files(client), pathlib.Path(cluster.path("backup.key"))
        key.touch(0o600)
        key.write_text("5a" * 32)
        backups = [cluster.path("backups"), f"--key-file={key}"]
        restore = ["restore", *backups, "--s3-bucket=files"]
        client.create_bucket(Bucket="files2")
        client.put_object(Bucket="files2", Key="name", Body=noise(20_000))
        files.fill(20_000)
        files.put("empty", 0)
        upload = {"Bucket": "files", "Key": "parts"}
        upload["UploadId"] = client.create_multipart_upload(
            Metadata={"by": "me"}, ContentType="image/png", Tagging="a=b", **upload)["UploadId"]
        parts = [{"PartNumber": number,
                  "ETag": client.upload_part(PartNumber=number, Body=noise(size), **upload)["ETag"]}
                 for number, size in ((1, 5 * MIB), (3, 7))]
        client.complete_multipart_upload(MultipartUpload={"Parts": parts}, **upload)
        tags = [{"Key": "team", "Value": "blue"}]
        client.put_bucket_tagging(Bucket="files", Tagging={"TagSet": tags})
        cluster.admin("backup", *backups)
        first = state_of(client)

        files.delete("file1")
        files.put("file2", 30_000)
        files.put("later", 20_000)
        client.put_bucket_acl(Bucket="files", ACL="public-read")
        client.delete_bucket_tagging(Bucket="files")
        self.assertFalse(cluster.admin("backup", *backups)["full"])
        client.put_object(Bucket="files2", Key="name", Body=noise(30_000))
        second, other = state_of(client), state_of(client, "files2")

        self.assert_fails(cluster.try_admin(*restore, "--number=1"), 1, "add --replace")
        self.assert_fails(cluster.try_admin(*restore, "--bucket=default"), 2, "separate commands")
        self.assert_fails(cluster.try_admin("restore", *backups, "--s3-bucket=file"), 2,
                          "it has: files files2")
        self.assertEqual(state_of(client), second)
        self.assertEqual(cluster.admin(*restore, "--number=1", "--replace")["objects"], len(first))
        wait_until(lambda: blocks_in(cluster) == 9 + 6 + 1, "only the blocks of the objects")
        self.assertEqual(state_of(client), first)
        self.assertEqual(client.get_bucket_tagging(Bucket="files")["TagSet"], tags)
        self.assertEqual(cluster.request("GET", "/files/file0").outcome, "AccessDenied")

        for name in first:
            client.delete_object(Bucket="files", Key=name)
        client.delete_bucket(Bucket="files")
        self.assert_fails(cluster.try_admin(*restore), 1, "files is created, and is public")
        cluster.admin(*restore, "--widen-access")
        self.assertEqual((state_of(client), state_of(client, "files2")), (second, other))
        self.assertEqual(cluster.request("GET", "/files/file0").outcome, 200)
        self.assertEqual(len(client.list_buckets()["Buckets"]), 2)

    def test_a_killed_restore_changes_nothing_and_leaves_nothing(self):
        cluster = S3Cluster(peers=1)
        client, = self.start(cluster)
        files, directory = Files(client), cluster.path("backups")
        files.put("large", 24 * MIB)
        cluster.admin("backup", directory)
        backed_up = dict(files.etags)
        files.put("large", 1)
        wait_until(lambda: blocks_in(cluster) == 0, "tombstones for the blocks of the backup")
        words = ["restore", directory, "--s3-bucket=files", "--replace"]
        command = [ADMIN, *words, "--rate=1", "--node", cluster.peers[0].address("admin")]
        with subprocess.Popen(command, stderr=subprocess.DEVNULL) as restore:
            try:
                wait_until(lambda: blocks_in(cluster), "the first restored blocks")
            finally:
                restore.kill()
        # On an overloaded machine, the restore may have ended before it was killed.
        self.assertIn(etags_of_contents(client), (files.etags, backed_up))
        client.create_bucket(Bucket="other")
        client.put_object(Bucket="other", Key="name", Body=noise(20_000))
        cluster.admin(*words)
        wait_until(lambda: cluster.total("collected_blocks_total") >= 2 * 24,
                   "the collector erases the upload of the killed restore")
        self.assertEqual(etags_of_contents(client), backed_up)

    def test_only_an_administrator_restores_and_needs_no_file_store(self):
        old, new = S3Cluster(peers=1), S3Cluster(peers=1, accounts=True, tls=True)
        client, restored = self.start(old, new)
        Files(client).put("name", 20_000)
        old.admin("backup", old.path("backups"))
        words = ["restore", old.path("backups"), "--s3-bucket=files", "--replace"]
        new.admin(*words)
        self.assertEqual(state_of(restored), state_of(client))

        restored.delete_object(Bucket="files", Key="name")
        new.make_user("shop", "write", "--all-buckets")
        new.admin("user", "grant", "shop", "monitor")
        new.admin("certificates", "issue-user", "shop")
        shop = new.path("certificates/user-shop")
        new.environment.update(COTERIE_TLS_CERTIFICATE=shop + ".crt", COTERIE_TLS_KEY=shop + ".key")
        self.assert_fails(new.try_admin(*words), 1, "No object was changed")
        self.assertEqual(state_of(restored), {})


if __name__ == "__main__":
    namespaces.enter()
    unittest.main()
