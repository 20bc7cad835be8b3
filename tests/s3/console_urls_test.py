"""The URLs that the admin port signs for the console, and what the S3 port makes of them."""

import base64
import json
import pathlib
import unittest
import urllib.error
import urllib.request

from s3_cluster import S3Cluster, WithBucket

from cluster import PATIENCE, wait_until

PASSWORD = "a password for tests"
PAGE = {"Origin": "http://elsewhere.test", "User-Agent": "Mozilla/5.0"}


def ask(peer, path, order=None, user=None, headers=()):
    """Returns the status and the document of the admin port."""
    headers = {"Content-Type": "application/json"} | dict(headers)
    if user:
        headers["Authorization"] = "Basic " + base64.b64encode(user.encode()).decode()
    request = urllib.request.Request(f"http://{peer.address('admin')}/v1/files{path}",
                                     order and json.dumps(order).encode(), headers)
    try:
        with urllib.request.urlopen(request, timeout=PATIENCE) as answer:
            return answer.status, json.load(answer)
    except urllib.error.HTTPError as error:
        with error:
            return error.code, json.load(error)


class WithoutAccounts(WithBucket):
    options = {"peers": 1}

    def url(self, path, headers=(), **order):
        order = {"bucket": self.bucket, "name": "a"} | order
        return ask(self.cluster.peers[0], path, order, headers=headers)[1]["url"]

    def test_a_page_cannot_make_or_change_a_url(self):
        self.put("a", b"<script></script>", ContentType="text/html")
        self.put("b")
        url = self.url("/sign", method="GET")
        answer = self.cluster.request("GET", url, PAGE)
        self.assertEqual(answer.body, b"<script></script>")
        self.assertEqual(answer.headers["Content-Security-Policy"], "sandbox")
        forged = self.client(key=("console:", "a guess")).generate_presigned_url(
            "get_object", {"Bucket": self.bucket, "Key": "a"})
        for method, wrong in (("GET", forged), ("GET", url.replace("/a?", "/b?")), ("DELETE", url),
                              ("GET", url.replace("Expires=300", "Expires=301"))):
            self.assertEqual(self.cluster.request(method, wrong, PAGE).outcome,
                             "SignatureDoesNotMatch")
        # The signature replaces the check of the host, so a proxy may have any name.
        self.assertEqual(self.cluster.request("GET", url, PAGE | {"Host": "a.test"}).outcome,
                         "SignatureDoesNotMatch")
        # Half a signature must not let a page read a public bucket that has no CORS rule.
        self.call("put_bucket_acl", ACL="public-read")
        answer = self.unsigned("GET", "a?X-Amz-Credential=console%3A", PAGE)
        self.assertNotIn("Access-Control-Allow-Origin", answer.headers)
        status, _ = ask(self.cluster.peers[0], "/sign", {"method": "GET"}, headers=PAGE)
        self.assertEqual(status, 403)

    def test_a_link_expires(self):
        self.put("a")
        self.assertEqual(self.cluster.request("GET", self.url("/link", seconds=600)).body, b"data")
        link = self.url("/link", seconds=1)
        wait_until(lambda: b"has expired" in self.cluster.request("GET", link).body, "the end")
        longer = self.url("/sign", method="GET", query="X-Amz-Expires=604800")
        self.assertNotIn("604800", longer)

    def test_the_host_name_of_the_console_is_no_bucket(self):
        self.put("a")
        url = self.url("/link", {"Host": "console.localhost:1"}, seconds=60)
        host = f"console.localhost:{self.cluster.peers[0].ports['s3']}"
        self.assertTrue(url.startswith(f"http://{host}/{self.bucket}/a?"), url)
        self.assertEqual(self.cluster.request("GET", url, {"Host": host}).body, b"data")

    def test_both_ports_may_not_share_an_origin(self):
        peer = self.cluster.peers[0]
        proxy = {"Host": peer.address("s3")}
        status, document = ask(peer, "/sign", {"method": "GET"}, headers=proxy)
        self.assertEqual(status, 409)
        self.assertIn("same address", document["error"]["message"])

    def test_bad_orders_are_named(self):
        file = {"bucket": self.bucket, "name": "a"}
        for path, order, words in (
                ("/sign", file, '"method"'), ("/sign", {"method": "GET", "query": "%"}, '"query"'),
                ("/sign", {"method": "GET", "bucket": "a/b/c"}, "3 to 63"),
                ("/sign", {"method": "GET", "name": "a"}, "3 to 63"),
                ("/link", file | {"name": "ü" * 513, "seconds": 1}, "1024 bytes"),
                ("/link", file | {"name": "", "seconds": 1}, '"name"'),
                ("/link", file, '"seconds"'), ("/link", file | {"seconds": 604801}, "604800")):
            status, document = ask(self.cluster.peers[0], path, order)
            self.assertEqual(status, 400)
            self.assertIn(words, document["error"]["message"])


class WithAccounts(unittest.TestCase):
    def test_a_link_has_the_rights_that_its_user_has_now(self):
        cluster = self.enterContext(S3Cluster(accounts=True))
        first = cluster.peers[0]
        # s3.url of node 0 names node 2, so the links also test that the new key spreads.
        config = pathlib.Path(first.config)
        setting = f'[s3]\nurl = "{cluster.endpoint(2)}"'
        config.write_text(config.read_text().replace("[s3]", setting))
        cluster.start()
        file = pathlib.Path(cluster.path("password"))
        file.touch(0o600)
        file.write_text(PASSWORD)
        proof = f"--data-directory={first.data}"

        def user(*words):
            return cluster.admin("user", *words, proof)

        def make_link(password=PASSWORD):
            order = {"bucket": "photos", "name": "a", "seconds": 600}
            return ask(first, "/link", order, "ann:" + password)

        def wait_for(link, outcome):
            wait_until(lambda: cluster.request("GET", link, at=2).outcome == outcome, str(outcome))

        cluster.signed("PUT", "/photos")
        cluster.signed("PUT", "/photos/a", body=b"data")
        user("create", "ann", "read", "--bucket=photos", "--new-password-file", str(file))
        self.assertEqual(ask(first, "/sign", {"method": "GET"})[0], 401)
        link = make_link()[1]["url"]
        wait_for(link, 200)
        user("revoke", "ann", "read", "--bucket=photos")
        wait_for(link, "AccessDenied")
        user("grant", "ann", "read", "--bucket=photos")
        wait_for(link, 200)

        make_link()
        key, = next(each["access_keys"] for each in user("list")["users"] if each["name"] == "ann")
        user("key", "delete", "ann", key)
        wait_for(link, "InvalidAccessKeyId")
        link = make_link()[1]["url"]
        wait_for(link, 200)
        file.write_text("another password")
        user("password", "ann", "--new-password-file", str(file))
        wait_for(link, "InvalidAccessKeyId")

        # A role for all buckets alone opens no files.
        user("grant", "ann", "read", "--all-buckets")
        self.assertEqual(make_link("another password")[0], 403)
        self.assertFalse(ask(first, "", user="ann:another password")[1]["may_use"])
        for _ in range(4):
            user("key", "create", "ann")
        self.assertIn("has 4 already", make_link("another password")[1]["error"]["message"])
        audit = pathlib.Path(first.log + ".audit").read_text()
        self.assertRegex(audit, r'"ann".*"name": ?"a".*/v1/files/link')
        self.assertRegex(audit, r'"ann".*create_key.*console:')

    def test_an_optional_log_in_is_needed_for_files(self):
        cluster = self.enterContext(S3Cluster(peers=1))
        peer, = cluster.peers
        cluster.append(peer, '[accounts]\nmode = "optional"\n')
        cluster.start()
        local = "@local:" + pathlib.Path(peer.data, "local-password").read_text()
        for user in (None, local.strip()):
            for path, order in (("", None), ("/sign", {"method": "GET"})):
                status, document = ask(peer, path, order, user)
                self.assertEqual(status, 401)
                self.assertIn("files need the log-in", document["error"]["message"])


if __name__ == "__main__":
    unittest.main()
