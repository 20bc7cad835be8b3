"""What web applications meet: links, errors, proxies, pages, slow viewers and full disks."""

import contextlib
import itertools
import socket
import unittest

from s3_cluster import BLOCKS, MIB, Answer, S3Cluster, WithBucket, noise

import namespaces
from cluster import ADMIN, run, wait_until
from small_disks import OwnDisks


class Answers(WithBucket):
    options = {"peers": 1}

    def location(self, name, headers):
        upload = self.call("create_multipart_upload", name)["UploadId"]
        tag = self.call("upload_part", name, UploadId=upload, PartNumber=1, Body=b"a")["ETag"]
        parts = f"<Parts><Part><PartNumber>1</PartNumber><ETag>{tag}</ETag></Part></Parts>"
        path = name.replace(" ", "%20").replace("+", "%2B")
        body = self.signed("POST", f"{path}?uploadId={upload}", headers, parts.encode()).body
        return body.decode().partition("<Location>")[2].partition("<")[0]

    def test_a_location_is_a_whole_url(self):
        for headers, start in (
                ({}, self.cluster.endpoint()),
                ({"X-Forwarded-Proto": "https", "Host": "files.test"}, "https://files.test"),
                ({"X-Forwarded-Host": "a.test, b", "X-Forwarded-Port": "81"}, "http://a.test:81"),
                ({"Forwarded": 'for=b;host="a.test:8";proto=https'}, "https://a.test:8")):
            self.assertEqual(self.location("a b/c+d", headers),
                             f"{start}/{self.bucket}/a%20b/c%2Bd")
        # A browser would resolve the dots, and leave the bucket.
        self.assertEqual(self.location("..", {}), f"{self.cluster.endpoint()}/{self.bucket}%2F..")

    def test_errors_have_the_fields_that_sdks_read(self):
        self.put("empty", b"")
        for name, headers, field in (
                ("empty", {"Range": "bytes=0-9"}, b"<ActualObjectSize>0<"),
                ("a%26b", {}, b"<Key>a&amp;b<"), ("empty", {"If-Match": "a"}, b">If-Match<"),
                ("absent", {}, f"<BucketName>{self.bucket}<".encode())):
            self.assertIn(field, self.signed("GET", name, headers).body)

    def test_a_plus_in_the_source_of_a_copy_may_be_a_space(self):
        self.put("a b", b"space")
        for expected in (b"space", b"plus"):
            self.signed("PUT", "copy", {"x-amz-copy-source": self.bucket + "/a+b"})
            self.assertEqual(self.get("copy"), expected)
            self.put("a+b", b"plus")

    def test_storage_classes_are_remembered(self):
        self.put("a", StorageClass="STANDARD_IA")
        self.put("b", StorageClass="GLACIER")
        self.call("copy_object", "c", CopySource=self.bucket + "/a")
        self.call("copy_object", "b", CopySource=self.bucket + "/b", StorageClass="ONEZONE_IA")
        self.refused("InvalidStorageClass", "put_object", "d", StorageClass="COLD")
        self.assertEqual([each["StorageClass"] for each in self.call("list_objects")["Contents"]],
                         ["STANDARD_IA", "ONEZONE_IA", "STANDARD"])
        self.assertEqual(self.call("head_object", "a")["StorageClass"], "STANDARD_IA")

    def test_a_page_shows_only_public_objects(self):
        image = {"User-Agent": "Mozilla/5.0", "Sec-Fetch-Site": "cross-site"}
        self.put("name")
        self.assertIn(b"without accounts", self.signed("GET", "name", image).body)
        self.call("put_bucket_acl", ACL="public-read-write")
        self.assertEqual([self.unsigned(method, name, image).status for method, name in
                          (("GET", "name"), ("GET", ""), ("PUT", "name"))], [200, 403, 403])
        self.assertEqual(self.unsigned("GET", "name", image).headers["Content-Security-Policy"],
                         "sandbox")


class Proxies(WithBucket):
    options = {"peers": 1, "accounts": True}

    def test_a_changed_host_is_named(self):
        headers = self.cluster.sign("GET", f"/{self.bucket}/", {"Host": "a.test:8080"})
        for changed, words in (
                ({"Host": "localhost", "X-Forwarded-Host": "a.test:8080"}, b"made for the host a."),
                ({"Host": "a.test", "X-Forwarded-Port": "8080"}, b"made for the host a."),
                ({"Host": "localhost"}, b"has got the host localhost")):
            answer = self.unsigned("GET", "", headers | changed)
            self.assertEqual(answer.outcome, "SignatureDoesNotMatch")
            self.assertIn(words, answer.body)


class Viewers(WithBucket):
    options = {"peers": 1}

    def paused_viewer(self):
        connection = self.enterContext(socket.socket())
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16384)
        connection.connect((self.cluster.peers[0].host, self.cluster.peers[0].ports["s3"]))
        connection.settimeout(60)
        connection.sendall(self.cluster.head("GET", f"/{self.bucket}/film", {}))
        self.assertEqual(connection.recv(12, socket.MSG_PEEK), b"HTTP/1.1 200")
        return connection

    def test_paused_viewers_hold_up_nobody_and_get_their_bytes(self):
        film = noise(6 * MIB + 5)
        self.call("put_bucket_acl", ACL="public-read")
        self.put("film", film)
        viewers = [self.paused_viewer() for _ in range(200)]
        self.assert_same(self.get("film", Range="bytes=7-"), film[7:])
        for connection in viewers[::20]:
            self.assert_same(Answer(connection).body, film)


class StuckGarbage(unittest.TestCase):
    def test_the_status_still_follows_the_bucket(self):
        with S3Cluster() as cluster:
            cluster.start()
            cluster.signed("PUT", "/files")
            cluster.signed("PUT", "/files/large", body=noise(MIB))
            cluster.admin("bucket", "set", BLOCKS, "--w", "3")
            cluster.peers[2].kill()
            wait_until(lambda: cluster.signed("DELETE", "/files/large").status == 204, "the delete")
            wait_until(lambda: any("garbage cannot be collected now" in peer.log_text()
                                   for peer in cluster.peers), "garbage that stays")
            wait_until(lambda: cluster.files().get("garbage_bytes"), "the garbage in the status")
            cluster.signed("PUT", "/files/small", {"x-amz-acl": "public-read"}, b"small")
            wait_until(lambda: cluster.files()["public_buckets"] == ["files"], "the public bucket")
            self.assertEqual(cluster.files()["garbage_bytes"], MIB)


class OnSmallDisk(OwnDisks, S3Cluster):
    disk_mib, garbage_wait = 100, 600


class FullDisks(unittest.TestCase):
    def test_on_a_full_disk_garbage_goes_early(self):
        if namespaces.outside:
            self.skipTest(namespaces.outside)
        with OnSmallDisk(peers=1) as cluster:
            cluster.start()
            s3 = self.enterContext(contextlib.closing(cluster.client()))
            s3.create_bucket(Bucket="files")
            data = noise(4 * MIB)

            def fits(name):
                return cluster.signed("PUT", f"/files/{name}", body=data).status == 200

            names = list(itertools.takewhile(fits, map(str, range(30))))
            self.assertLess(len(names), 30)
            for name in names:
                s3.delete_object(Bucket="files", Key=name)
            wait_until(lambda: cluster.total("collected_blocks_total") >= 4 * len(names), "room")
            self.assertIn("garbage is erased early",
                          run([ADMIN, "status", "--node", cluster.peers[0].address("admin")])[1])
            wait_until(lambda: fits("again"), "an upload")


if __name__ == "__main__":
    namespaces.enter()
    unittest.main()
