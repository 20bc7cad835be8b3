"""Policies, ACLs and the block on public access."""

import contextlib
import json
import pathlib
import unittest

from digests import checksum
from s3_cluster import MIB, S3Cluster, WithBucket, noise

from cluster import ADMIN, run, wait_until
from releases import LAST, LAST_OF_0_2, LAST_OF_0_3, node_of

BLOCK = ("BlockPublicAcls", "IgnorePublicAcls", "BlockPublicPolicy", "RestrictPublicBuckets")


class WithPolicies(WithBucket):
    def policy(self, *statements):
        """Each statement is an effect, a principal, actions, and paths within the bucket."""
        return json.dumps({"Version": "2012-10-17", "Statement": [
            {"Effect": effect, "Principal": {"AWS": who}, "Action": actions,
             "Resource": [f"arn:aws:s3:::{self.bucket}{path}" for path in paths]}
            for effect, who, actions, *paths in statements]})

    def set_policy(self, *statements):
        self.call("put_bucket_policy", Policy=self.policy(*statements))

    def statuses(self, *names):
        return [self.unsigned("GET", name, at=1).status for name in names]

    def is_public(self):
        return self.call("get_bucket_policy_status")["PolicyStatus"]["IsPublic"]


class Users(WithPolicies):
    options = {"peers": 2, "accounts": True, "tls": True}

    def test_a_policy_gives_and_takes_rights_of_users(self):
        by = self.client(at=1, key=self.cluster.make_user("guest", "monitor"))
        self.put("secret")
        self.put("in/kept")
        self.refused("MalformedPolicy", "put_bucket_policy",
                     Policy=self.policy(("Deny", "gust", "s3:*", "/*")))
        self.set_policy(("Allow", "arn:aws:iam:::user/guest", ["s3:*Object"], "/in/*"),
                        ("Deny", "*", "s3:DeleteObject", "/in/kept"))
        self.assertFalse(self.is_public())
        self.put("in/a", noise(MIB), by=by)
        self.call("copy_object", "in/b", by, CopySource=self.bucket + "/in/a")
        self.refused("AccessDenied", "copy_object", "in/c", by, CopySource=self.bucket + "/secret")
        self.refused("AccessDenied", "put_object", "in/c", by, ACL="public-read")
        self.refused("AccessDenied", "put_object", "out", by)
        self.refused("AccessDenied", "list_objects_v2", by=by)
        self.refused("AccessDenied", "delete_bucket_policy", by=by)
        self.refused("AccessDenied", "delete_object", "in/kept")
        self.assertEqual(self.statuses("in/a"), [403])
        names = [{"Key": name} for name in ("in/a", "in/kept", "secret")]
        answer = self.call("delete_objects", by=by, Delete={"Objects": names})
        self.assertEqual([each["Key"] for each in answer["Errors"]], ["in/kept", "secret"])
        self.assertEqual(self.names(), ["in/b", "in/kept", "secret"])
        self.call("delete_bucket_policy")
        self.refused("AccessDenied", "get_object", "in/b", by)

    def test_a_copy_shows_no_tags_that_are_denied(self):
        self.put("tagged", Tagging="price=1")
        self.set_policy(("Deny", "*", "s3:GetObjectTagging", "/tagged"))
        source = self.bucket + "/tagged"
        self.refused("AccessDenied", "copy_object", "copy", CopySource=source)
        self.call("copy_object", "copy", CopySource=source, TaggingDirective="REPLACE")
        self.assertEqual(self.call("get_object_tagging", "copy")["TagSet"], [])

    def test_an_acl_in_the_body_cannot_hide_behind_a_header(self):
        self.put("name")
        anybody = {"Type": "Group", "URI": "http://acs.amazonaws.com/groups/global/AllUsers"}
        self.refused("InvalidRequest", "put_object_acl", "name", ACL="bucket-owner-full-control",
                     AccessControlPolicy={"Grants": [{"Grantee": anybody, "Permission": "READ"}]})
        self.assertEqual(self.statuses("name"), [403])

    def test_a_condition_sees_the_acl_wherever_it_stands(self):
        self.put("name")
        upload = self.call("create_multipart_upload", "parts", ACL="public-read")["UploadId"]
        part = self.call("upload_part", "parts", UploadId=upload, PartNumber=1, Body=b"data")
        policy = json.loads(self.policy(("Deny", "*", "s3:Put*Acl", "", "/*")))
        policy["Statement"][0]["Condition"] = {"StringEquals": {"s3:x-amz-acl": "public-read"}}
        self.call("put_bucket_policy", Policy=json.dumps(policy))
        anybody = {"Type": "Group", "URI": "http://acs.amazonaws.com/groups/global/AllUsers"}
        reads, writes = ({"Grantee": anybody, "Permission": each} for each in ("READ", "WRITE"))
        for grants in ([reads], [reads, writes]):
            self.refused("AccessDenied", "put_bucket_acl", AccessControlPolicy={"Grants": grants})
            self.refused("AccessDenied", "put_object_acl", "name",
                         AccessControlPolicy={"Grants": grants})
        for acl in ("public-read", "public-read-write"):
            self.refused("AccessDenied", "put_object_acl", "name", ACL=acl)
            self.refused("AccessDenied", "put_object", "name", ACL=acl)
        self.refused("AccessDenied", "complete_multipart_upload", "parts", UploadId=upload,
                     MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": part["ETag"]}]})
        self.assertEqual(self.statuses("name", "parts", ""), [403] * 3)
        self.call("put_object_acl", "name", AccessControlPolicy={"Grants": []})

    def test_a_url_for_an_upload_sets_no_lock(self):
        url = self.client(signature="s3").generate_presigned_url(
            "put_object", {"Bucket": self.bucket, "Key": "name"})
        self.assertEqual(self.cluster.request("PUT", url + "&retention").outcome, "AccessDenied")

    def test_a_url_for_a_bucket_changes_no_encryption(self):
        url = self.client(signature="s3").generate_presigned_url(
            "delete_bucket", {"Bucket": self.bucket})
        self.assertIn(b"version 4", self.cluster.request("DELETE", url + "&encryption").body)

    def test_an_error_stays_xml_whatever_it_quotes(self):
        for key in ("a\\u0001", "a\\uffff"):
            self.refused("MalformedPolicy", "put_bucket_policy", Policy=f'{{"{key}":1,"{key}":2}}')
        self.refused("NoSuchKey", "get_object", "a\x01")

    def test_an_administrator_cannot_lock_everybody_out(self):
        self.set_policy(("Deny", "*", "s3:*", "", "/*"))
        self.refused("AccessDenied", "list_objects_v2")
        self.refused("AccessDenied", "delete_bucket")
        self.refused("403", "head_bucket")
        self.call("delete_bucket_policy")
        self.assertEqual(self.names(), [])


class FirstBucket(WithBucket):
    options = {"peers": 6}

    def test_all_nodes_know_the_first_bucket_at_once(self):
        self.assertEqual([self.unsigned("GET", "name", at=at).status for at in range(6)], [403] * 6)


class Strangers(WithPolicies):
    options = {"peers": 4}

    def ways_in_status(self):
        buckets = self.cluster.files().get("buckets", [])
        return [each["public_by"] for each in buckets if each["name"] == self.bucket]

    def test_files_are_public_without_their_names(self):
        self.put("open/a", ACL="private")
        self.put("closed")
        text = self.policy(("Allow", "*", "s3:GetObject", "/open/*"))
        self.call("put_bucket_policy", Policy=text)
        self.assertEqual(self.call("get_bucket_policy")["Policy"], text)
        self.assertEqual(self.statuses("open/a", "open/absent", "closed", "", "?prefix=open/",
                                       "open/a?tagging", "?policy"), [200] + [403] * 6)
        self.assertEqual(self.unsigned("PUT", "open/a").status, 403)
        answer = self.signed("PUT", "?policy=", body=text.replace("GetObject", "Get").encode())
        self.assertIn(b"s3:Get", answer.body)
        self.assertEqual((answer.outcome, self.statuses("open/a")), ("MalformedPolicy", [200]))

    def test_no_unsigned_request_changes_a_policy(self):
        text = self.policy(("Allow", "*", "s3:*", "", "/*"))
        self.call("put_bucket_policy", Policy=text)
        self.assertEqual(self.unsigned("PUT", "name", body=b"data").status, 200)
        denial = text.replace("Allow", "Deny").encode()
        self.assertEqual([self.unsigned("PUT", "?policy", body=denial).status,
                          self.unsigned("DELETE", "?policy").status,
                          self.unsigned("DELETE", "?publicAccessBlock").status], [403] * 3)
        self.assertEqual(self.call("get_bucket_policy")["Policy"], text)

    def test_one_command_makes_a_bucket_private(self):
        self.put("own", ACL="public-read")
        self.put("by-policy")
        self.put("by-acl")
        names = ("own", "by-policy", "by-acl", "")
        self.assertEqual((self.statuses(*names), self.is_public()), ([200, 403, 403, 403], True))
        self.set_policy(("Allow", "*", "s3:GetObject", "/by-policy"))
        self.call("put_bucket_acl", ACL="public-read")
        self.assertEqual(self.statuses(*names), [200] * 4)
        wait_until(lambda: self.ways_in_status() == [["acl", "policy", "objects"]], "the status")
        self.assertIn("(public by acl, policy, objects)",
                      run([ADMIN, "status", "--node", self.cluster.peers[0].address("admin")])[1])

        self.call("put_public_access_block",
                  PublicAccessBlockConfiguration=dict.fromkeys(BLOCK, True))
        self.assertEqual((self.statuses(*names), self.is_public()), ([403] * 4, False))
        self.assertEqual(self.unsigned("HEAD", "").status, 403)
        self.assertEqual(len(self.call("get_bucket_acl")["Grants"]), 1)
        self.refused("AccessDenied", "put_object", "more", ACL="public-read")
        self.refused("AccessDenied", "put_bucket_acl", ACL="public-read")
        self.refused("AccessDenied", "put_bucket_policy",
                     Policy=self.policy(("Allow", "*", "s3:GetObject", "/*")))
        wait_until(lambda: self.ways_in_status() == [[]], "the status")
        self.call("delete_public_access_block")
        self.assertEqual(self.statuses(*names), [200] * 4)

    def test_a_public_acl_shows_as_a_policy(self):
        self.refused("NoSuchBucketPolicy", "get_bucket_policy")
        self.call("put_bucket_acl", ACL="public-read-write")
        self.assertEqual(self.unsigned("PUT", "name", body=b"data").status, 200)
        self.assertIn("s3:PutObject", self.call("get_bucket_policy")["Policy"])
        self.call("delete_bucket_policy")
        self.assertEqual((self.statuses("name"), self.is_public()), ([403], False))
        self.call("put_bucket_acl", ACL="public-read")
        self.set_policy(("Allow", "*", "s3:GetObject", "/*"))
        self.call("delete_bucket_policy")
        self.assertEqual((self.statuses("name"), self.is_public()), ([403], False))


class Upgrade(unittest.TestCase):
    def test_beside_an_old_node_nothing_opens_and_nothing_is_ignored(self):
        with S3Cluster() as cluster:
            for peer in cluster.peers[1:]:
                new_program, peer.program = peer.program, node_of(LAST_OF_0_2)
            cluster.start()
            # A node answers unsigned requests with 404 until it has learned of the file store.
            cluster.wait_for_outcome(cluster.key, 200)
            s3 = self.enterContext(contextlib.closing(cluster.client()))
            # Several buckets, so that old and new nodes coordinate an index.
            buckets = [f"bucket{number}" for number in range(8)]
            enable = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
            for name in buckets:
                s3.create_bucket(Bucket=name, ACL="public-read")
                s3.put_object(Bucket=name, Key="a", Body=b"old", ACL="public-read")
                self.assertEqual([cluster.request(method, f"/{name}/{path}", at=at).status
                                  for at in (0, 1) for method, path in
                                  (("GET", "a"), ("HEAD", ""), ("PUT", "a"), ("GET", "?versions"))],
                                 [200, 200, 403, 403] * 2)
                s3.put_bucket_acl(Bucket=name, ACL="private")
                answer = cluster.signed("PUT", f"/{name}?versioning=", body=enable)
                self.assertEqual(answer.outcome, "NotImplemented")
                cluster.signed("DELETE", f"/{name}/a?versionId=0000000000000007")
                held = cluster.signed("PUT", f"/{name}/a", {"x-amz-object-lock-legal-hold": "ON"})
                self.assertGreaterEqual(held.status, 400)
            for wish in ({"x-amz-checksum-algorithm": "SHA512"},
                         {"x-amz-server-side-encryption": "AES256"}):
                self.assertIn(b"upgrade all nodes", cluster.signed("PUT", "/bucket0/b", wish).body)
            for peer in cluster.peers[1:]:
                self.assertEqual(peer.terminate(), 0)
                peer.program = new_program
                peer.start()
                cluster.wait_ready()
            for name in buckets:
                wait_until(lambda: cluster.signed("PUT", f"/{name}?versioning=",
                                                  body=enable).status == 200, "versions")
                self.assertEqual(cluster.request("GET", f"/{name}/a").status, 403)
                s3.delete_object(Bucket=name, Key="a")
                self.assertEqual(cluster.signed("GET", f"/{name}/a?versionId=null").body, b"old")

    def test_a_new_checksum_is_sound_or_absent_after_the_way_back(self):
        cluster = self.enterContext(S3Cluster(peers=1))
        peer, name = cluster.peers[0], "x-amz-checksum-sha512"
        new_program, given = peer.program, {name: checksum("sha512", b"a")}

        def restart(program, *arguments):
            self.assertEqual(peer.terminate(), 0)
            peer.program = program
            peer.start(arguments=arguments)
            cluster.wait_ready()

        def checksums(key):
            answer = cluster.signed("GET", "/files/" + key, {"x-amz-checksum-mode": "ENABLED"})
            self.assertEqual(answer.body, b"a")
            return {each: value for each, value in answer.headers.items()
                    if each.startswith("x-amz-checksum-") and not each.endswith("-type")}

        cluster.start()
        self.assertEqual(cluster.signed("PUT", "/files").outcome, 200)
        self.assertEqual(cluster.signed("PUT", "/files/free", given, b"a").outcome, 200)
        restart(new_program, "--set", "cluster.hold_upgrade=0.4.0")
        self.assertEqual(cluster.signed("PUT", "/files/held", given, b"a").outcome, 200)
        restart(node_of(LAST_OF_0_3))
        self.assertEqual(checksums("free"), {})
        restart(node_of(LAST))
        self.assertEqual(checksums("held"), given)
        restart(new_program)
        self.assertEqual([checksums("free"), checksums("held")], [given, given])

    def test_encryption_waits_for_the_hold_and_then_binds_new_nodes(self):
        cluster = self.enterContext(S3Cluster(peers=1))
        peer, hold = cluster.peers[0], '[cluster]\nhold_upgrade = "0.3.0"'
        cluster.set_storage_keys(peer, "ab" * 32)
        config = pathlib.Path(peer.config)
        config.write_text(config.read_text("utf-8").replace("[cluster]", hold), "utf-8")
        md5 = {"Content-MD5": checksum("md5", b"a"), "x-amz-sdk-checksum-algorithm": "MD5"}
        trailer = {"x-amz-trailer": "content-md5", "Content-Encoding": "aws-chunked"}
        policy = json.dumps({"Statement": {
            "Effect": "Deny", "Principal": "*", "Action": "s3:PutObject", "Resource": "*",
            "Condition": {"StringEquals": {"s3:x-amz-server-side-encryption": "other"}}}})
        news = [("/a", trailer, f"1\r\na\r\n0\r\ncontent-md5:{md5['Content-MD5']}\r\n\r\n"),
                ("/a", {"x-amz-checksum-sha512": checksum("sha512", b"a")}, "a"),
                ("?encryption=", {}, "<Configuration><Rule/></Configuration>"),
                ("?policy=", {}, policy)]

        def statuses():
            return [cluster.signed("PUT", "/files" + path, headers, body.encode()).status
                    for path, headers, body in news]

        def stored_md5():
            self.assertEqual(cluster.signed("PUT", "/files/a", md5, b"b").outcome, "BadDigest")
            self.assertEqual(cluster.signed("PUT", "/files/a", md5, b"a").outcome, 200)
            answer = cluster.signed("GET", "/files/a", {"x-amz-checksum-mode": "ENABLED"})
            return answer.headers["x-amz-checksum-md5"]

        cluster.start()
        self.assertEqual(cluster.signed("PUT", "/files").outcome, 200)
        self.assertEqual((statuses(), stored_md5()), ([501] * 4, None))
        self.assertEqual(peer.terminate(), 0)
        config.write_text(config.read_text("utf-8").replace(hold, "[cluster]"), "utf-8")
        cluster.start()
        wait_until(lambda: statuses() == [200, 200, 200, 204], "the hold has ended")
        self.assertEqual(stored_md5(), md5["Content-MD5"])

        plain, = cluster.make_peers(1, 1)
        cluster.configure(plain, "zone1", f'seeds = ["{peer.address("gossip")}"]\n')
        cluster.peers.append(plain)
        plain.start()
        remedy = "set storage.key_file there"
        cluster.admin("autopilot", "set", "--join", "on", "--patience", "1s")
        wait_until(lambda: remedy in str(cluster.admin("autopilot")), "the autopilot refuses")
        self.assertIn(remedy, cluster.try_admin("join", plain.address("gossip"))[1])
        planned = json.loads(cluster.try_admin("plan")[1])["plan"]["hash"]
        code, out, errors = cluster.try_admin("commit", planned)
        self.assertNotEqual(code, 0)
        self.assertIn(remedy, out + errors)
        cluster.admin("commit", planned, "--force")


if __name__ == "__main__":
    unittest.main()
