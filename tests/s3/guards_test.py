"""A cluster without accounts: garbage, bad requests, and who may reach the files."""

import concurrent.futures
import contextlib
import http.client
import socket
import subprocess
import unittest

from digests import checksum
from s3_cluster import BLOCKS, INDEX, MIB, Answer, S3Cluster, WithBucket, noise

from cluster import COTERIE, PATIENCE, run, wait_until


def buckets_of(cluster):
    return {each["name"] for each in cluster.peers[0].get("/v1/ring?partition=0")["buckets"]}


class FirstUse(unittest.TestCase):
    def test_the_first_signed_requests_create_the_store_together(self):
        with S3Cluster() as cluster, concurrent.futures.ThreadPoolExecutor(6) as pool:
            cluster.start()
            self.assertEqual(cluster.request("GET", "/first/name").outcome, "NoSuchBucket")
            self.assertEqual(buckets_of(cluster) & {INDEX, BLOCKS}, set())
            answers = pool.map(lambda i: cluster.signed("PUT", "/first", at=i % 3), range(6))
            self.assertEqual([answer.outcome for answer in answers], [200] * 6)


class Garbage(WithBucket):
    def blocks(self):
        command = [COTERIE, "export", "--bucket", BLOCKS, *self.cluster.seeds()]
        done = subprocess.run(command, capture_output=True, timeout=PATIENCE, check=True)
        return done.stdout.count(b"\n")

    def test_only_the_blocks_of_objects_and_parts_stay(self):
        data, path = noise(MIB + 1), f"/{self.bucket}/broken"
        with self.cluster.connect() as connection:
            headers = self.cluster.sign("PUT", path) | {"Content-Length": 9 * MIB}
            connection.sendall(self.cluster.head("PUT", path, headers) + data)
            wait_until(lambda: self.blocks() == 1, "the first block of the upload")
        for name in ("replaced", "deleted", "replaced"):
            self.put(name, data)
        self.call("delete_object", "deleted")
        for header, algorithm in (("Content-MD5", "md5"), ("x-amz-checksum-sha1", "sha1")):
            answer = self.signed("PUT", "wrong", {header: checksum(algorithm, b"")}, data)
            self.assertEqual(answer.outcome, "BadDigest")
        upload = self.call("create_multipart_upload", "parts")["UploadId"]
        for _ in range(2):
            self.call("upload_part", "parts", UploadId=upload, PartNumber=1, Body=b"part")

        sizes = {"name": self.bucket, "public": False, "objects": 1, "bytes": len(data),
                 "unfinished_bytes": 4, "garbage_bytes": 0}
        sizes |= {"public_by": [], "versioning": "off", "object_lock": False, "max_bytes": 0,
                  "old_versions": 0, "old_bytes": 0}
        wait_until(lambda: self.cluster.files().get("buckets") == [sizes], f"the sizes {sizes}")
        metrics = {"objects": 1, "object_bytes": len(data), "unfinished_bytes": 4,
                   "garbage_bytes": 0, "collector_failing": 0}
        wait_until(lambda: {name: self.cluster.total(name) for name in metrics} == metrics,
                   f"the metrics {metrics}")
        self.assertEqual((self.blocks(), self.names()), (3, ["replaced"]))
        self.assert_same(self.get("replaced"), data)

    def test_a_download_breaks_if_its_blocks_are_erased(self):
        data = noise(24 * MIB)  # more than the node and the kernel hold for one download
        self.put("name", data)
        upload = self.call("create_multipart_upload", "parts")["UploadId"]
        self.call("upload_part", "parts", UploadId=upload, PartNumber=1, Body=b"part")
        path = f"/{self.bucket}/name"
        before = self.cluster.total("collected_blocks_total")
        with self.cluster.connect() as connection:
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 17)
            connection.sendall(self.cluster.head("GET", path, self.cluster.sign("GET", path)))
            with http.client.HTTPResponse(connection) as response:
                response.begin()
                self.assertEqual((response.status, response.length), (200, len(data)))
                self.call("delete_object", "name")
                self.call("delete_bucket")
                wait_until(lambda: self.cluster.total("collected_blocks_total") >= before + 25,
                           "the blocks of the object and of the part are erased")
                received = bytearray()
                with contextlib.suppress(ConnectionResetError):
                    while piece := response.read1(MIB):
                        received += piece
        self.assertTrue(0 < len(received) < len(data), len(received))
        self.assert_same(received, data[:len(received)])


class Guards(WithBucket):
    options = {"peers": 1}

    def test_malformed_requests_get_an_error_and_a_closed_connection(self):
        def head(method, name, headers):
            path = f"/{self.bucket}/{name}"
            return self.cluster.head(method, path, self.cluster.sign(method, path) | headers)

        chunked = {"Transfer-Encoding": "chunked"}
        for request, code in (
                (b"\x16\x03\x01\x02\x00 a client of TLS", "BadRequest"),
                (b"GET /%zz?%zz HTTP/1.1\r\n\r\n", "InvalidURI"),
                (head("GET", "a", {"Long": "x" * 33_000}), "RequestHeaderSectionTooLarge"),
                (b"GET /" + b"x" * 33_000, "RequestHeaderSectionTooLarge"),
                (head("PUT", "a", {"Content-Length": -1}), "BadRequest"),
                (head("PUT", "a", {"Content-Length": 1 << 64}), "BadRequest"),
                (head("PUT", "a", {"Content-Length": 1} | chunked), "BadRequest"),
                (head("PUT", "a", chunked) + b"1\r\na\r\nzz\r\n", "BadRequest"),
                (head("PUT", "a", {"Transfer-Encoding": "gzip, chunked"}), "NotImplemented"),
                (head("PUT", "a", {"Content-Length": (5 << 30) + 1}), "EntityTooLarge"),
                (head("POST", "?delete=", {"Content-Length": 5 * MIB}), "EntityTooLarge")):
            with self.subTest(request[:30] + request[-50:]), self.cluster.connect() as connection:
                connection.sendall(request)
                self.assertEqual(Answer(connection).outcome, code)
                with contextlib.suppress(ConnectionResetError):
                    self.assertEqual(connection.recv(1), b"")
        self.assertEqual(self.cluster.send(head("PUT", "a", {})).outcome, "MissingContentLength")
        for size in (10, 100_000):
            with self.cluster.connect() as connection:
                connection.sendall(head("PUT", "a", {"Content-Length": size + 1}) + bytes(size))
                connection.shutdown(socket.SHUT_WR)
                self.assertEqual(Answer(connection).outcome, "IncompleteBody")
        self.assertEqual(self.names(), [])

    def test_bad_arguments_and_documents_are_refused(self):
        self.put("name")
        for method, name, code in (
                ("PUT", "%ff", "InvalidURI"), ("PUT", "a%00b", "InvalidURI"),
                ("PATCH", "name", "MethodNotAllowed"), ("GET", "?max-keys=-1", "InvalidArgument"),
                ("GET", "?list-type=2&continuation-token=%21", "InvalidArgument"),
                ("PUT", "name?partNumber=1", "InvalidArgument"),
                ("DELETE", "name?uploadId=zz", "NoSuchUpload"),
                ("DELETE", "name?uploadId=", "NoSuchUpload"),
                ("POST", "", "MalformedPOSTRequest")):
            self.assertEqual(self.signed(method, name).outcome, code, name)
        self.assertEqual(self.signed("PUT", "name", {"Content-MD5": "x"}).outcome, "InvalidDigest")
        one = "<Delete><Object><Key>{}</Key></Object>{}</Delete>"
        for document in ("", "text", one.format("name", "")[:-1], one.format("&unknown;", ""),
                         '<!DOCTYPE Delete [<!ENTITY a "name">]>' + one.format("&a;", ""),
                         one.format("name", "<a>" * 50_000 + "</a>" * 50_000),
                         one.format("name", "<a/>" * 100_000)):
            answer = self.signed("POST", "?delete=", body=document.encode())
            self.assertEqual(answer.outcome, "MalformedXML", document[:80])
        self.assertEqual((self.names(), self.get("name")), (["name"], b"data"))

    def test_one_connection_serves_chunks_continuations_and_pipelines(self):
        path = f"/{self.bucket}/name"
        put, get = self.cluster.sign("PUT", path), self.cluster.sign("GET", path)
        with self.cluster.connect() as connection:
            asking = {"Transfer-Encoding": "chunked", "Expect": "100-continue"}
            connection.sendall(self.cluster.head("PUT", path, put | asking))
            self.assertEqual(connection.recv(100), b"HTTP/1.1 100 Continue\r\n\r\n")
            connection.sendall(b"2\r\nab\r\n1\r\nc\r\n0\r\n\r\n")
            self.assertEqual(Answer(connection).status, 200)
            last = {"Connection": "close"}
            connection.sendall(self.cluster.head("GET", path, get) +
                               self.cluster.head("PUT", path, put | {"Content-Length": 3}) +
                               b"xyz" + self.cluster.head("GET", path, get | last))
            self.assertRegex(b"".join(iter(lambda: connection.recv(MIB), b"")),
                             rb"(?s)^HTTP/1.1 200.*\nabcHTTP/1.1 200.*\nHTTP/1.1 200.*\nxyz$")

    def test_any_key_is_taken_but_only_at_the_names_of_the_node(self):
        self.put("name", by=self.client(key=("other", "key")))
        self.assertEqual(self.unsigned("GET", "name").outcome, "AccessDenied")
        for host, outcome in (("localhost", 200), ("files.test:1", 200),
                              ("page.example", "AccessDenied"), ("myfiles.test", "AccessDenied"),
                              ("localhost.example", "AccessDenied")):
            self.assertEqual(self.signed("GET", "name", {"Host": host}).outcome, outcome, host)
        host = {"Host": self.bucket + ".localhost"}
        self.assertEqual(self.cluster.signed("GET", "/name", host).body, b"data")

    def test_a_web_page_may_use_only_the_objects_that_cors_allows(self):
        page = {"Origin": "https://page.example"}
        self.put("name")
        for headers in (page, {"Origin": "null"}, {"Sec-Fetch-Site": "cross-site"}):
            self.assertEqual([self.signed("GET", "name", headers).status,
                              self.signed("PUT", "name", headers).status,
                              self.cluster.signed("GET", "/", headers).status], [403] * 3)
        self.assertEqual(self.signed("GET", "name", {"Sec-Fetch-Site": "none"}).body, b"data")
        self.call("put_bucket_cors", CORSConfiguration={"CORSRules": [
            {"AllowedOrigins": [page["Origin"]], "AllowedMethods": ["GET", "PUT"]}]})
        self.assertEqual(self.signed("PUT", "name", page, b"new").status, 200)
        self.s3.create_bucket(Bucket="secrets")
        self.put("secret", Bucket="secrets")
        for method, name, headers in (
                ("DELETE", "name", page), ("PUT", "name", {"Origin": "https://other.example"}),
                ("PUT", "?acl=", page | {"x-amz-acl": "public-read"}),
                ("PUT", "name", page | {"x-amz-copy-source": "secrets/secret"})):
            self.assertEqual(self.signed(method, name, headers).outcome, "AccessDenied", headers)
        self.assertEqual(self.get("name"), b"new")

    def test_the_two_buckets_take_no_other_writes_and_are_deleted_together(self):
        def assert_refused(result, reason):
            self.assertEqual(result[0], 1, result)
            self.assertIn(reason, result[2])

        self.assertIn("with an S3 client",
                      self.cluster.try_admin("bucket", "delete", self.bucket, "--yes")[2])
        for words in (["get", "name"], ["put", "name", "value"], ["export"]):
            self.assertIn("use an S3 client",
                          run([COTERIE, *words, "-b", self.bucket, *self.cluster.seeds()])[2])
        for name in (INDEX, BLOCKS):
            assert_refused(run([COTERIE, "put", self.bucket, "value", "--bucket", name,
                                *self.cluster.seeds()]), "through the S3 port")
            assert_refused(self.cluster.try_admin("bucket", "set", name, "--time-to-live=1h"),
                           "cannot get a time to live")
            assert_refused(self.cluster.try_admin("bucket", "empty", name, "--yes"), "aws s3 rm")
        for name in (INDEX, BLOCKS):
            self.put("name", noise(MIB))
            self.assertLessEqual({INDEX, BLOCKS}, buckets_of(self.cluster))
            self.cluster.admin("bucket", "delete", name, "--yes")
            self.assertEqual(buckets_of(self.cluster) & {INDEX, BLOCKS}, set())
            assert_refused(self.cluster.try_admin("bucket", "create", name), "reserved")
            self.assertEqual(self.s3.list_buckets()["Buckets"], [])
            self.call("create_bucket")
            self.assertEqual(self.names(), [])


if __name__ == "__main__":
    unittest.main()
