"""Rare requests that must not publish, delete or hold up more than they ask for."""

import unittest
import urllib.parse

from s3_cluster import MIB, Answer, WithBucket, noise


class Edges(WithBucket):
    options = {"peers": 1}

    def test_a_private_object_stays_private_when_it_is_copied(self):
        self.call("put_bucket_acl", ACL="public-read")
        self.put("open")
        self.put("secret", ACL="private")
        source = {"CopySource": f"{self.bucket}/secret", "MetadataDirective": "REPLACE"}
        self.call("copy_object", "secret", **source)
        self.call("copy_object", "renamed", **source)
        self.call("copy_object", "published", ACL="public-read", **source)
        self.call("put_object_acl", "secret", ACL="bucket-owner-full-control")
        names = ("open", "secret", "renamed", "published")
        self.assertEqual([self.unsigned("GET", name).status for name in names],
                         [200, 403, 403, 200])

    def test_a_browser_without_fetch_headers_counts_as_a_page(self):
        self.put("name")
        browser = {"User-Agent": "Mozilla/5.0"}
        kinds = (browser, {"Referer": "http://page.example/"}, browser | {"Sec-Fetch-Site": "none"})
        self.assertEqual([self.signed("GET", "name", each).status for each in kinds],
                         [403, 403, 200])

    def test_a_parameter_cannot_stand_for_two_signed_headers(self):
        url = self.client(signature="s3").generate_presigned_url(
            "put_object", {"Bucket": self.bucket, "Key": "name"})
        self.assertEqual(self.cluster.request("PUT", url).outcome, 200)
        for name, value in (("x-amz-meta-a", "1\nx-amz-meta-b:2"), ("x-amz-a:1\nx-amz-b", "2")):
            changed = url + "&" + urllib.parse.urlencode({name: value})
            self.assertEqual(self.cluster.request("PUT", changed).outcome, "InvalidArgument")

    def test_an_empty_etag_deletes_nothing(self):
        self.put("name")
        answer = self.call("delete_objects", Delete={"Objects": [{"Key": "absent"}]})
        self.assertNotIn("Errors", answer)
        body = b"<Delete><Object><Key>name</Key><ETag/></Object></Delete>"
        self.assertIn(b"InvalidArgument", self.signed("POST", "?delete=", body=body).body)
        self.assertEqual(self.names(), ["name"])

    def test_what_would_be_ignored_is_refused(self):
        tags = b"<CreateBucketConfiguration><Tags/></CreateBucketConfiguration>"
        answers = (self.signed("PUT", "name", {"Content-Range": "bytes 2-3/10"}, b"ab"),
                   self.signed("PUT", "name", {"x-amz-checksum-algorithm": "XXHASH3"}, b"ab"),
                   self.signed("PUT", "", body=tags), self.signed("PUT", "?acl="))
        self.assertEqual([each.outcome for each in answers],
                         ["NotImplemented"] * 3 + ["MalformedXML"])
        self.assertEqual(self.names(), [])

    def test_not_modified_has_no_checksum(self):
        etag = self.put("name", ChecksumAlgorithm="CRC32")["ETag"]
        for known, status in (('"other"', 200), (etag, 304)):
            headers = {"If-None-Match": known, "x-amz-checksum-mode": "ENABLED"}
            answer = self.signed("GET", "name", headers)
            self.assertEqual((answer.status, "x-amz-checksum-crc32" in answer.headers),
                             (status, status == 200))

    def test_an_upload_does_not_commit_into_a_later_bucket(self):
        path = f"/{self.bucket}/late"
        headers = self.cluster.sign("PUT", path) | {"Content-Length": MIB, "Expect": "100-continue"}
        with self.cluster.connect() as connection:
            connection.sendall(self.cluster.head("PUT", path, headers))
            self.assertIn(b"100 Continue", connection.recv(100))
            self.call("delete_bucket")
            self.call("create_bucket")
            connection.sendall(noise(MIB))
            self.assertEqual(Answer(connection).outcome, "RequestTimeout")
        self.assertEqual(self.names(), [])

    def test_readers_that_stand_still_do_not_hold_up_other_requests(self):
        self.put("large", noise(12 * MIB))
        path = f"/{self.bucket}/large"
        for _ in range(128):
            connection = self.enterContext(self.cluster.connect())
            connection.sendall(self.cluster.head("GET", path, self.cluster.sign("GET", path)))
            self.assertEqual(connection.recv(12), b"HTTP/1.1 200")
        self.assertEqual(self.signed("PUT", "other", body=noise(MIB)).outcome, 200)


if __name__ == "__main__":
    unittest.main()
