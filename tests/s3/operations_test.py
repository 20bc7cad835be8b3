"""The operations of S3 at peers that have accounts, so that they check every signature."""

import concurrent.futures
import datetime
import unittest
import xml.etree.ElementTree

from digests import DIGESTS, checksum, etag, multipart_etag
from s3_cluster import MIB, WithBucket, noise, wait_until

TAGS = [{"Key": "color", "Value": "red & <blue>"}, {"Key": "größe", "Value": ""}]
PAST = datetime.datetime(2020, 1, 1, tzinfo=datetime.timezone.utc)


class Operations(WithBucket):
    # One of four peers has no copy of a given index or block.
    options = {"peers": 4, "shards": 2, "accounts": True}

    def pages(self, operation, size, **arguments):
        return list(self.clients[1].get_paginator(operation).paginate(
            Bucket=self.bucket, PaginationConfig={"PageSize": size}, **arguments))

    def permissions(self, operation, name=None):
        return [grant["Permission"] for grant in self.call(operation, name)["Grants"]]

    def begin(self, name, **arguments):
        return self.call("create_multipart_upload", name, **arguments)["UploadId"]

    def upload_part(self, name, upload, number, body, **arguments):
        """Returns the part as CompleteMultipartUpload lists it."""
        answer = self.call("upload_part", name, self.clients[number % 3], UploadId=upload,
                           PartNumber=number, Body=body, **arguments)
        return {"PartNumber": number} | {field: value for field, value in answer.items()
                                         if field.startswith(("ETag", "Checksum"))}

    def complete(self, name, upload, parts):
        return self.outcome("complete_multipart_upload", name, UploadId=upload,
                            MultipartUpload={"Parts": parts})

    def test_a_bucket_is_created_listed_and_deleted(self):
        def listed():
            return [each["Name"] for each in self.clients[2].list_buckets()["Buckets"]]

        self.assertIn(self.bucket, listed())
        self.put("kept")
        self.assertEqual([self.outcome("create_bucket"), self.outcome("head_bucket")], [200, 200])
        self.assertIsNone(self.call("get_bucket_location")["LocationConstraint"])
        self.assertNotIn("Status", self.call("get_bucket_versioning"))
        self.refused("BucketNotEmpty", "delete_bucket")
        self.call("delete_object", "kept")
        self.begin("unfinished")
        self.assertEqual(self.outcome("delete_bucket"), 204)
        self.assertNotIn(self.bucket, listed())
        self.refused("404", "head_bucket", by=self.clients[1])
        for operation in ("put_object", "get_object", "delete_object"):
            self.refused("NoSuchBucket", operation, "name", by=self.clients[1])
        self.refused("NoSuchBucket", "delete_bucket")
        self.call("create_bucket", by=self.clients[2])
        self.assertNotIn("Uploads", self.call("list_multipart_uploads"))
        for name in ("ab", "Upper", "a" * 64, "a..b", "-ab", "127.0.0.1", "a_b"):
            self.refused("InvalidBucketName", "create_bucket", Bucket=name)

    def test_the_settings_of_a_bucket_are_stored_and_deleted(self):
        cors = [{"AllowedMethods": ["GET"], "AllowedOrigins": ["*"], "MaxAgeSeconds": 9}]
        rules = [{"ID": "old", "Filter": {"Prefix": "a/"}, "Status": "Enabled",
                  "Expiration": {"Days": 30}}]
        for setting, argument, field, value, absent in (
                ("tagging", "Tagging", "TagSet", TAGS, "NoSuchTagSet"),
                ("cors", "CORSConfiguration", "CORSRules", cors, "NoSuchCORSConfiguration"),
                ("lifecycle_configuration", "LifecycleConfiguration", "Rules", rules,
                 "NoSuchLifecycleConfiguration")):
            self.call("put_bucket_" + setting, **{argument: {field: value}})
            self.assertEqual(self.call("get_bucket_" + setting, by=self.clients[1])[field], value)
            self.call("delete_bucket_" + setting.partition("_")[0])
            self.refused(absent, "get_bucket_" + setting)
        self.refused("NoSuchBucketPolicy", "get_bucket_policy")
        self.refused("ServerSideEncryptionConfigurationNotFoundError", "get_bucket_encryption")
        self.refused("ObjectLockConfigurationNotFoundError", "get_object_lock_configuration")

    def test_other_peers_show_each_change_at_once(self):
        for seed, size in enumerate((0, 1, 8192, 8193, MIB - 1, MIB, MIB + 1, 3 * MIB, 5)):
            data = noise(size, seed)
            writer, reader, lister = (self.clients[(seed + i) % 4] for i in range(3))
            self.assertEqual(self.put("name", data, by=writer)["ETag"], etag(data))
            [listed] = self.call("list_objects_v2", by=lister)["Contents"]
            self.assert_has(listed, Key="name", Size=size, ETag=etag(data))
            self.assert_same(self.get("name", by=reader), data)
        self.assertEqual([self.outcome("delete_object", "name") for _ in range(2)], [204, 204])
        self.refused("NoSuchKey", "get_object", "name", by=self.clients[1])
        self.assertEqual(self.names(by=self.clients[2]), [])

    def test_metadata_and_tags(self):
        headers = {"ContentType": "text/plain", "CacheControl": "no-cache", "Expires": PAST,
                   "ContentDisposition": "inline", "ContentEncoding": "gzip",
                   "ContentLanguage": "de", "Metadata": {"one": "a  b", "empty": ""}}
        self.put("name", Tagging="a=b%20c", **headers)
        for operation in ("head_object", "get_object"):
            self.assert_has(self.call(operation, "name"), ContentLength=4, **headers)
        self.assert_has(self.call("get_object", "name", ResponseContentType="a/b"),
                        ContentType="a/b", TagCount=1)
        self.assert_has(self.call("get_object_tagging", "name"),
                        TagSet=[{"Key": "a", "Value": "b c"}])
        self.call("put_object_tagging", "name", Tagging={"TagSet": TAGS})
        self.assert_has(self.call("get_object_tagging", "name"), TagSet=TAGS)
        self.call("delete_object_tagging", "name")
        self.assert_has(self.call("get_object_tagging", "name"), TagSet=[])
        self.assert_has(self.call("head_object", "name"), **headers)
        self.refused("InvalidTag", "put_object", "name", Tagging="a=1&a=2")
        self.refused("MetadataTooLarge", "put_object", "name", Metadata={"a": "x" * 8192})

    def test_names_are_kept_as_they_are(self):
        names = ["x" * 1024, "é" * 512, "日本/😀", "<a b=\"c\">&amp;']]>", " a  b ", "a+b", "a b",
                 "100%", "%2F%20", "a//b/", "/a", "../a/./b", "a?b=c#d", "a\\b", "~*:@",
                 "a\tb\nc\rd"]
        for name in names:
            self.put(name, name.encode())
            self.call("copy_object", "copy", CopySource={"Bucket": self.bucket, "Key": name})
            self.assertEqual([self.get(name), self.get("copy")], [name.encode()] * 2)
        self.call("delete_object", "copy")
        names.sort(key=str.encode)
        for operation in ("list_objects", "list_objects_v2"):
            pages = self.pages(operation, 1)
            self.assertEqual([page["Contents"][0]["Key"] for page in pages], names)
        # boto3 asks for percent-encoded names. Other clients get them as text.
        plain = xml.etree.ElementTree.fromstring(self.signed("GET", "").body)
        self.assertEqual([each.text for each in plain.iterfind(".//{*}Key")], names)
        self.refused("KeyTooLongError", "put_object", "é" * 512 + "x")
        answer = self.call("delete_objects", Delete={"Objects": [{"Key": name} for name in names]})
        self.assertEqual([each["Key"] for each in answer["Deleted"]], names)
        self.assertEqual(self.names(), [])

    def test_listings_have_prefixes_delimiters_and_pages(self):
        names = ["a", "b/1", "b/2", "b/c/3", "c", "d/4", "e"]
        for name in names:
            self.put(name)
        for operation, field in (("list_objects", "Contents"), ("list_objects_v2", "Contents"),
                                 ("list_object_versions", "Versions")):
            for arguments, expected in (
                    ({}, [["a", "b/1"], ["b/2", "b/c/3"], ["c", "d/4"], ["e"]]),
                    ({"Delimiter": "/"}, [["a", "b/"], ["c", "d/"], ["e"]]),
                    ({"Delimiter": "/", "Prefix": "b/"}, [["b/1", "b/2"], ["b/c/"]]),
                    ({"Prefix": "none"}, [[]])):
                found = [[each["Key"] for each in page.get(field, [])] +
                         [each["Prefix"] for each in page.get("CommonPrefixes", [])]
                         for page in self.pages(operation, 2, **arguments)]
                self.assertEqual(found, expected, operation)
        self.assertEqual(self.names(StartAfter="b/2"), names[3:])
        self.assert_has(self.call("list_object_versions")["Versions"][0], VersionId="null",
                        IsLatest=True, Size=4)
        # One change of the index cannot delete this many names.
        for i in range(200):
            self.signed("PUT", f"more{i}")
        many = [{"Key": f"more{i}"} for i in range(993)] + [{"Key": name} for name in names]
        answer = self.call("delete_objects", Delete={"Objects": many, "Quiet": True})
        self.assert_has(answer, Deleted=None, Errors=None)
        self.assertEqual(self.names(), [])
        self.refused("MalformedXML", "delete_objects", Delete={"Objects": many + many[:1]})

    def test_one_of_racing_conditional_writes_wins(self):
        def race(name, condition, bodies):
            def write(i):
                return self.signed("PUT", name, condition, bodies[i], at=i % 4).outcome

            with concurrent.futures.ThreadPoolExecutor(len(bodies)) as pool:
                outcomes = list(pool.map(write, range(len(bodies))))
            self.assertCountEqual(outcomes, [200] + ["PreconditionFailed"] * (len(bodies) - 1))
            self.assert_same(self.get(name), bodies[outcomes.index(200)])
            return etag(bodies[outcomes.index(200)])

        for size in (10, 20_000):
            condition = {"If-None-Match": "*"}
            for turn in range(4):
                bodies = [noise(size, 6 * turn + i) for i in range(6)]
                condition = {"If-Match": race(str(size), condition, bodies)}

    def test_conditions_of_reads_and_deletes(self):
        right, wrong = self.put("name")["ETag"], etag(b"other")
        modified = self.call("head_object", "name")["LastModified"]
        for condition, outcome in (
                ({"IfMatch": right}, 200), ({"IfMatch": wrong}, "PreconditionFailed"),
                ({"IfNoneMatch": right}, "304"), ({"IfNoneMatch": wrong}, 200),
                ({"IfModifiedSince": modified}, "304"), ({"IfModifiedSince": PAST}, 200),
                ({"IfUnmodifiedSince": modified}, 200),
                ({"IfUnmodifiedSince": PAST}, "PreconditionFailed")):
            self.assertEqual(self.outcome("get_object", "name", **condition), outcome, condition)
        self.assertEqual(self.signed("DELETE", "name", {"If-Match": wrong}).status, 412)
        self.assertEqual(self.names(), ["name"])
        self.assertEqual(self.signed("DELETE", "name", {"If-Match": right}).status, 204)
        for method in ("DELETE", "PUT"):
            self.assertEqual(self.signed(method, "name", {"If-Match": right}).outcome, "NoSuchKey")

    def test_copies_keep_or_replace_the_metadata(self):
        self.s3.create_bucket(Bucket="sources")
        for data in (b"", b"small", noise(2 * MIB + 1)):
            self.put("source", data, Bucket="sources", Metadata={"a": "1"}, Tagging="b=2")
            answer = self.call("copy_object", "copy", CopySource="sources/source")
            self.assertEqual(answer["CopyObjectResult"]["ETag"], etag(data))
            self.assert_has(self.call("head_object", "copy"), Metadata={"a": "1"})
            itself = {"CopySource": self.bucket + "/copy", "Metadata": {"c": "3"}}
            self.refused("InvalidRequest", "copy_object", "copy", **itself)
            self.call("copy_object", "copy", MetadataDirective="REPLACE", **itself)
            copy = self.call("get_object", "copy")
            self.assert_has(copy, Metadata={"c": "3"}, TagCount=1)
            self.assert_same(copy["Body"].read(), data)
        self.refused("PreconditionFailed", "copy_object", "other", CopySource="sources/source",
                     CopySourceIfMatch=etag(b"other"))
        self.refused("NoSuchKey", "copy_object", "other", CopySource="sources/absent")

    def test_ranges_cross_the_blocks_and_parts_of_a_multipart_upload(self):
        source = noise(7 * MIB, 1)
        self.put("source", source)
        bodies = [noise(5 * MIB + 3), source[MIB - 1:6 * MIB + 7], b"end"]
        upload = self.begin("name", ContentType="a/b")
        self.upload_part("name", upload, 1, b"replaced")
        self.upload_part("name", upload, 4, b"left out")
        copied = self.call("upload_part_copy", "name", UploadId=upload, PartNumber=2,
                           CopySource=self.bucket + "/source",
                           CopySourceRange=f"bytes={MIB - 1}-{6 * MIB + 6}")["CopyPartResult"]
        parts = [self.upload_part("name", upload, 1, bodies[0]),
                 {"PartNumber": 2, "ETag": copied["ETag"]},
                 self.upload_part("name", upload, 10_000, bodies[2])]
        pages = self.pages("list_parts", 3, Key="name", UploadId=upload)
        self.assertEqual([[(each["PartNumber"], each["Size"]) for each in page["Parts"]]
                          for page in pages],
                         [[(1, 5 * MIB + 3), (2, 5 * MIB + 8), (4, 8)], [(10_000, 3)]])
        self.assertEqual(self.names(), ["source"])
        self.assertEqual(self.complete("name", upload, parts), 200)

        whole = b"".join(bodies)
        self.assert_has(self.call("head_object", "name"), ETag=multipart_etag(bodies),
                        ContentType="a/b")
        self.assert_same(self.get("name"), whole)
        self.assert_same(self.get("name", PartNumber=2), bodies[1])
        self.assert_has(self.call("head_object", "name", PartNumber=3), PartsCount=3,
                        ContentLength=3)
        for border in (MIB, 5 * MIB, len(bodies[0]), len(bodies[0]) + MIB, len(whole) - 3):
            for first, last in ((border - 1, border - 1), (border, border),
                                (border - 2, border + 1), (border - MIB, border + MIB)):
                answer = self.signed("GET", "name", {"Range": f"bytes={first}-{last}"}, at=1)
                self.assert_same(answer.body, whole[first:last + 1])
                self.assertEqual((answer.status, answer.headers["Content-Range"]),
                                 (206, f"bytes {first}-{min(last, len(whole) - 1)}/{len(whole)}"))
        for text in ("bytes=-5", f"bytes={len(whole) - 5}-"):
            self.assertEqual(self.get("name", Range=text), whole[-5:])
        self.refused("InvalidRange", "get_object", "name", Range=f"bytes={len(whole)}-")
        self.put("small", b"0123456789")
        self.assertEqual(self.get("small", Range="bytes=2-4"), b"234")

    def test_multipart_uploads_are_listed_checked_and_aborted(self):
        uploads = [(name, self.begin(name)) for name in ("a", "a", "b")]
        listed = [(each["Key"], each["UploadId"])
                  for page in self.pages("list_multipart_uploads", 1) for each in page["Uploads"]]
        self.assertEqual(listed, uploads)
        upload = uploads[0][1]
        one, two = (self.upload_part("a", upload, number, b"small") for number in (1, 2))
        for parts, code in (([one, two], "EntityTooSmall"), ([two, one], "InvalidPartOrder"),
                            ([one | {"ETag": etag(b"")}], "InvalidPart"),
                            ([one | {"PartNumber": 3}], "InvalidPart"), ([], "MalformedXML")):
            with self.subTest(code):
                self.assertEqual(self.complete("a", upload, parts), code)
        self.assertEqual(self.complete("b", upload, [one]), "NoSuchUpload")
        self.refused("InvalidArgument", "upload_part", "a", UploadId=upload, PartNumber=10_001)
        self.put("a", b"first")
        listing = (f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{one['ETag']}"
                   "</ETag></Part></CompleteMultipartUpload>").encode()
        answer = self.signed("POST", f"a?uploadId={upload}", {"If-None-Match": "*"}, listing)
        self.assertEqual((answer.outcome, self.get("a")), ("PreconditionFailed", b"first"))
        # A client repeats the request if it has lost the answer.
        self.assertEqual([self.complete("a", upload, [one]) for _ in range(2)], [200, 200])
        self.assertEqual(self.get("a"), b"small")
        for name, upload in uploads[1:]:
            self.call("abort_multipart_upload", name, UploadId=upload)
            self.refused("NoSuchUpload", "upload_part", name, UploadId=upload, PartNumber=1)
        self.assertNotIn("Uploads", self.call("list_multipart_uploads"))

    def test_checksums_are_verified_and_returned(self):
        for data in (b"123456789", noise(20_001)):
            for algorithm, header in [("md5", "Content-MD5"),
                                      *((each, "x-amz-checksum-" + each) for each in DIGESTS)]:
                right, wrong = checksum(algorithm, data), checksum(algorithm, b"wrong")
                self.assertEqual(self.signed("PUT", "name", {header: right}, data).status, 200)
                for name in ("name", "absent"):
                    answer = self.signed("PUT", name, {header: wrong}, data[::-1])
                    self.assertEqual(answer.outcome, "BadDigest", algorithm)
                answer = self.signed("GET", "name", {"x-amz-checksum-mode": "ENABLED"}, at=1)
                self.assertEqual((answer.body, answer.headers[header]),
                                 (data, None if header == "Content-MD5" else right))
            answer = self.signed("PUT", "absent", {"X-Amz-Content-SHA256": "0" * 64}, data)
            self.assertEqual(answer.outcome, "XAmzContentSHA256Mismatch")
        self.assertEqual(self.names(), ["name"])

    def test_checksums_of_parts_are_combined(self):
        bodies = [noise(5 * MIB), b"end"]
        of_parts = checksum("crc32", b"".join(map(DIGESTS["crc32"], bodies))) + "-2"
        for kind, expected in (("COMPOSITE", of_parts),
                               ("FULL_OBJECT", checksum("crc32", b"".join(bodies)))):
            begun = self.signed("POST", "name?uploads=", {"x-amz-checksum-algorithm": "CRC32",
                                                          "x-amz-checksum-type": kind})
            upload = xml.etree.ElementTree.fromstring(begun.body).findtext("{*}UploadId")
            parts = [self.upload_part("name", upload, i + 1, body, ChecksumAlgorithm="CRC32")
                     for i, body in enumerate(bodies)]
            self.refused("BadDigest", "complete_multipart_upload", "name", UploadId=upload,
                         MultipartUpload={"Parts": parts}, ChecksumCRC32=checksum("crc32", b"x"))
            self.assertEqual(self.complete("name", upload, parts), 200)
            self.assert_has(self.call("head_object", "name", ChecksumMode="ENABLED"),
                            ChecksumCRC32=expected)
        found = self.call("get_object_attributes", "name",
                          ObjectAttributes=["ETag", "Checksum", "ObjectParts", "ObjectSize"])
        self.assert_has(found, ETag=multipart_etag(bodies).strip('"'), ObjectSize=5 * MIB + 3)
        self.assert_has(found["Checksum"], ChecksumCRC32=expected)
        self.assertEqual([(each["Size"], each["ChecksumCRC32"])
                          for each in found["ObjectParts"]["Parts"]],
                         [(len(body), checksum("crc32", body)) for body in bodies])

    def test_the_parts_of_an_upload_may_have_sha512(self):
        begun = self.signed("POST", "name?uploads=", {"x-amz-checksum-algorithm": "SHA512"})
        upload = xml.etree.ElementTree.fromstring(begun.body).findtext("{*}UploadId")
        self.assertEqual(self.complete("name", upload, [self.upload_part("name", upload, 1, b"a")]),
                         200)
        answer = self.signed("HEAD", "name", {"x-amz-checksum-mode": "ENABLED"})
        self.assertEqual(answer.headers["x-amz-checksum-sha512"],
                         checksum("sha512", DIGESTS["sha512"](b"a")) + "-1")

    def test_lifecycle_rules_expire_what_they_name(self):
        for name in ("later/a", "off/a", "old/a", "old/b", "older"):
            self.put(name)
        self.put("tagged", Tagging="a=b")
        rules = [{"Status": state, "Filter": which, "Expiration": when} for state, which, when in (
            ("Enabled", {"Prefix": "later/"}, {"Days": 1}),
            ("Disabled", {"Prefix": "off/"}, {"Date": PAST}),
            ("Enabled", {"Prefix": "old/"}, {"Date": PAST}),
            ("Enabled", {"Tag": {"Key": "a", "Value": "b"}}, {"Date": PAST}))]
        self.call("put_bucket_lifecycle_configuration", LifecycleConfiguration={"Rules": rules})
        self.assertIn('rule-id="rule-1"', self.call("head_object", "later/a")["Expiration"])
        wait_until(lambda: len(self.names()) <= 3, "three objects have expired")
        self.assertEqual(self.names(), ["later/a", "off/a", "older"])

    def test_anybody_may_read_a_public_bucket(self):
        def anonymous():
            return [self.unsigned("GET", name, at=1).status for name in ("name", "", "absent")]

        self.put("name")
        self.assertEqual(anonymous(), [403, 403, 403])
        self.call("put_bucket_acl", ACL="public-read")
        self.assertEqual(anonymous(), [200, 200, 404])
        self.assertEqual(self.permissions("get_bucket_acl"), ["READ", "FULL_CONTROL"])
        self.assertEqual(self.permissions("get_object_acl", "name"), ["READ", "FULL_CONTROL"])
        for method, name in (("PUT", "name"), ("DELETE", "name"), ("GET", "?acl"), ("DELETE", "")):
            self.assertEqual(self.unsigned(method, name).outcome, "AccessDenied")
        self.assertEqual(self.unsigned("GET", "name?download").body, b"data")
        self.assertEqual(self.unsigned("GET", "name?annotation").outcome, "NotImplemented")
        self.assertEqual(self.unsigned("GET", "name?response-content-type=text/html").status, 400)
        self.call("put_object_acl", "name", ACL="private")
        self.assertEqual(anonymous(), [403, 200, 404])
        self.assertEqual(self.permissions("get_object_acl", "name"), ["FULL_CONTROL"])
        self.call("put_bucket_acl", ACL="private")
        self.assertEqual(anonymous(), [403, 403, 403])

    def test_the_host_may_name_the_bucket(self):
        for domain in ("localhost:9000", "files.test"):
            host = {"Host": f"{self.bucket}.{domain}"}
            self.assertEqual(self.cluster.signed("PUT", "/a/b", host, domain.encode()).status, 200)
            self.assertEqual(self.get("a/b"), domain.encode())
            self.assertIn(b"<Key>a/b</Key>", self.cluster.signed("GET", "/", host).body)
            self.assertEqual(self.signed("GET", "a/b", {"Host": domain}).body, domain.encode())

    def test_a_word_that_names_no_operation_is_ignored(self):
        self.assertEqual(self.signed("PUT", "name?x-id=job-17", {}, b"data").status, 200)
        for query in ("preview=", "unheardOf=&id=1", "v=2", "1700000000=", "events=a", "x-id=17",
                      "x-id=GetObject", "x-id=GetUnheardOf", "content-type=&download=&v=&x-id="):
            self.assertEqual(self.signed("GET", "name?" + query).body, b"data", query)
            self.assertEqual(self.signed("HEAD", "name?" + query).status, 200, query)
        for query in ("preview=", "marker=&prefix=", "key-marker=", "events=", "events=a&events=b",
                      "list-type=2&nocache=", "list-type=1", "x-id=17"):
            self.assertIn(b"<Key>name</Key>", self.signed("GET", "?" + query).body, query)
        link = self.cluster.presigned("GET", f"/{self.bucket}/name?unheard-of=")
        self.assertEqual(self.cluster.request("GET", link).body, b"data")

    def test_missing_features_are_refused_and_change_nothing(self):
        self.put("name")
        for method, name in (("PUT", "?logging="), ("DELETE", "?website="),
                             ("GET", "name?annotation=&annotationName=a"),
                             ("GET", "?x-id=ListDirectoryBuckets"),
                             ("GET", "name?x-id=GetObjectTagging"),
                             ("DELETE", "name?x-id=DeleteObjectTagging"),
                             ("DELETE", "name?x-id=DeleteUnheardOf"),
                             ("PUT", "name?x-id=CopyObject"),
                             ("GET", "?events=s3%3AObjectCreated%3APut"),
                             ("GET", "?replication="), ("POST", "name?restore="),
                             ("PUT", "name?unheard-of="), ("DELETE", "name?unheard-of=")):
            self.assertEqual(self.signed(method, name).outcome, "NotImplemented", name)
        for header in ({"x-amz-rename-source": "other"}, {"x-amz-write-offset-bytes": "4"},
                       {"x-amz-object-lock-event-hold": "ON"}):
            self.assertEqual(self.signed("PUT", "name", header).outcome, "NotImplemented", header)
        for feature in ({"ServerSideEncryption": "AES256"}, {"GrantRead": "id=other"},
                        {"ACL": "authenticated-read"}):
            self.refused("NotImplemented", "put_object", "name", **feature)
        self.refused("InvalidRequest", "put_object", "name", ObjectLockLegalHoldStatus="ON")
        self.refused("BucketAlreadyOwnedByYou", "create_bucket", ObjectLockEnabledForBucket=True)
        self.refused("InvalidArgument", "delete_object", "name", VersionId="7")
        self.call("delete_object", "name", VersionId="0000000000000007")
        self.assertEqual(self.get("name", VersionId="null"), b"data")


if __name__ == "__main__":
    unittest.main()
