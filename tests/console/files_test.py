"""The console's file browser in Chromium, with real nodes."""

import hashlib
import json
import os
import pathlib
import sys
import time
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path += [os.path.join(HERE, name) for name in ("../process", "../s3")]

from cluster import wait_until  # noqa: E402
from in_chromium import InChromium, url_of  # noqa: E402
from s3_cluster import MIB, S3Cluster, noise  # noqa: E402

MARKUP = '<img id="markup" src=x onerror=alert(1)> a+b&c=%20#?`ü`'
PASSWORD = "pässword: for tests"
# An uploaded page whose script calls the admin API. The browser must block both calls.
INTRUDER = """<title>no script</title><script>
document.title = "waiting";
const order = {method: "POST", body: '{"action": "scrub"}'};
Promise.allSettled([
  fetch("CONSOLEv1/files"),
  fetch("CONSOLEv1/scrub", {...order, headers: {"Content-Type": "application/json"}}),
]).then(results => (document.title = origin + " " + results.map(each => each.status)));
</script>"""


def md5(data):
    return hashlib.md5(data).hexdigest()


class Files(InChromium):
    def start(self, **options):
        self.cluster = self.enterContext(S3Cluster(**options))
        self.cluster.start()
        self.s3 = self.cluster.client()
        self.addCleanup(self.s3.close)
        self.addCleanup(self.user, "opens", "about:blank")

    def local(self, name, data):
        path = pathlib.Path(self.cluster.path("local"), name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(data)
        return str(path)

    def put(self, name, data=b"data", **more):
        self.s3.put_object(Bucket="photos", Key=name, Body=data, **more)

    def get(self, name):
        return self.s3.get_object(Bucket="photos", Key=name)["Body"].read()

    def names(self):
        page = self.s3.list_objects_v2(Bucket="photos")
        return [each["Key"] for each in page.get("Contents", [])]

    def test_without_accounts(self):
        self.start()
        self.page = url_of(self.cluster.peers[1])
        self.user("opens", self.page)
        self.user("follows", "Files")
        self.user("creates", "New bucket", "No Bucket")
        self.user("sees", "#file-dialog .bad", "3 to 63 small letters")
        self.user("closesDialog")
        self.user("createsAndOpensBucket", "photos")
        self.user("sees", "#folder", "This folder is empty")
        self.upload_and_download()
        self.upload_in_parts()
        self.use_odd_names()
        self.walk_a_large_folder()
        self.bring_back()

    def upload_and_download(self):
        self.user("creates", "New folder", "new")
        self.user("follows", "new/")
        self.user("sees", "#folder", "This folder is empty")
        self.user("chooses", "Upload files", self.local("cat.png", b"cat"),
                  self.local("empty", b""))
        self.user("seesNames", "cat.png", "empty")
        self.assertEqual(self.s3.head_object(Bucket="photos", Key="new/cat.png")["ContentType"],
                         "image/png")
        self.assertEqual(self.user("downloads", "cat.png"), ["cat.png", md5(b"cat")])
        link = self.user("makesLink", "cat.png", "1 day")
        self.assertIn("X-Amz-Expires=86400", link)
        self.assertEqual(self.user("followsLinkElsewhere", link), ["cat.png", md5(b"cat")])

        self.user("chooses", "Upload files", self.local("cat.png", noise(12 * MIB)))
        self.user("sees", "#jobs", "a file with this name exists")
        self.assertEqual(self.get("new/cat.png"), b"cat")
        self.user("confirms", "Replace…", "Replace 1 file.photos/new/cat.png", "Replace")
        self.user("sees", "#folder tr", "cat.png12.6 MB")

        self.local("tree/a/b", b"deep")
        self.local("dropped/c/d", b"deep")
        self.user("chooses", "Upload folder", self.cluster.path("local/tree"))
        self.user("drops", self.cluster.path("local/dropped"), self.local("loose", b""))
        self.user("seesNames", "dropped/", "tree/", "cat.png", "empty", "loose")
        self.assertEqual([self.get("new/tree/a/b"), self.get("new/dropped/c/d")], [b"deep"] * 2)
        self.user("fitsOnAPhone")
        self.user("followsTheTheme")

        self.user("presses", "Delete cat.png")
        self.put("new/cat.png", b"what somebody else has written meanwhile")
        self.user("presses", "Delete")
        self.user("sees", "#file-dialog .bad", "has changed since it was listed")
        self.user("closesDialog")
        self.user("follows", "photos")
        self.put("newer")
        self.user("deletes", "new/", "It has 5 files")
        self.user("seesNames", "newer")
        self.user("deletes", "newer", "You cannot undo this")
        self.user("sees", "#folder", "This folder is empty")
        self.assertEqual(self.names(), [])

    def upload_in_parts(self):
        data = noise(33 * MIB)
        path = self.local("large", data)
        self.user("holdsBack", "partNumber=2")
        self.user("chooses", "Upload files", path)
        self.user("seesProgress", 0.4, 0.5)
        self.user("presses", "Cancel")
        self.user("sees", "#jobs-now", "1 cancelled")
        wait_until(lambda: "Uploads" not in self.s3.list_multipart_uploads(Bucket="photos"),
                   "the upload is aborted")
        self.user("letsGo")
        self.user("uploadsAt", 200_000)
        self.user("chooses", "Upload files", path)
        self.user("seesProgress", 0, 0.5)
        self.user("leaves")
        wait_until(lambda: "Uploads" not in self.s3.list_multipart_uploads(Bucket="photos"),
                   "the closed page aborts its upload")
        self.user("uploadsAt", -1)
        self.user("opens", self.page + "#files?bucket=photos")
        self.user("loses", "partNumber=2")
        self.user("chooses", "Upload files", path)
        self.user("seesNames", "large")
        self.assertEqual(self.user("downloads", "large"), ["large", md5(data)])
        self.user("chooses", "Upload files", path)
        self.user("sees", "#jobs", "a file with this name exists")
        self.user("losesAnswer", "/photos/lost?")
        self.user("chooses", "Upload files", self.local("lost", b""))
        self.user("sees", "#jobs", "an answer was lost")
        self.user("confirms", "Replace all…", "2 files.photos/largephotos/lost", "Replace")
        self.user("sees", "#jobs-now", "^2 done$")
        self.user("deletes", "lost", "")
        self.user("seesNames", "large")

    def use_odd_names(self):
        odd = {MARKUP: MARKUP, "..": "..", " two  spaces ": " two  spaces ",
               "a\x01\r\nb": r"a\u0001\u000d\u000ab", "x\u202egnp.exe": r"x\u202egnp.exe"}
        for name in odd:
            self.put(f"odd/../{name}", name.encode())
        self.put("..", b"dots")
        self.user("presses", "Refresh")
        self.user("follows", "odd/")
        self.user("follows", "../")
        self.user("seesNames", *(odd[name] for name in sorted(odd)))
        self.user("misses", "#markup")
        for name in (MARKUP, "..", "a\x01\r\nb"):
            self.assertEqual(self.user("downloads", odd[name])[1], md5(name.encode()))
        self.user("searches", MARKUP[:-3])
        self.user("seesNames", MARKUP)
        self.user("reloads")
        self.user("seesNames", MARKUP)
        self.user("follows", "photos")
        self.assertEqual(self.user("downloads", "..")[1], md5(b"dots"))
        self.user("deletes", "odd/", "It has 5 files")
        self.user("seesNames", "..", "large")

    def walk_a_large_folder(self):
        for number in range(230):
            self.put(f"many/{number:03}")
        written = time.time()
        wait_until(lambda: time.time() > written + 1, "the next second")
        self.user("opens", self.page + "#files?bucket=photos&prefix=many/")
        self.user("countsNames", 200)
        self.user("presses", "Show more")
        self.user("countsNames", 230)
        self.user("searches", "22")
        self.user("countsNames", 10)
        self.user("follows", "photos")
        # A file of the second in which the dialog opens may be newer than the question.
        self.put("many/same second")
        head = self.s3.head_object(Bucket="photos", Key="many/same second")["ResponseMetadata"]
        self.user("datesAnswer", "prefix=many", head["HTTPHeaders"]["last-modified"])
        # A repeated delete keeps the files that were written after the dialog opened.
        self.user("loses", "delete=", 8)
        self.user("deletes", "many/", "more than 200 files")
        self.user("sees", "#jobs .bad", "Deleting has failed")
        later = ["many/000", "many/000 new", "many/later"]  # the first has the same bytes as before
        for name in later:
            self.put(name)
        self.user("presses", "Try again")
        self.user("sees", "#jobs .bad", "written after you asked")
        self.user("misses", "#jobs button")
        self.assertEqual(self.names(), ["..", "large", *later, "many/same second"])

    def bring_back(self):
        self.s3.put_bucket_versioning(Bucket="photos",
                                      VersioningConfiguration={"Status": "Enabled"})
        for data in (b"first", b"second"):
            self.put(MARKUP, data, ContentType="text/" + data.decode())
        self.put(MARKUP + " and more")
        self.user("searches", "<")
        self.user("seesNames", MARKUP, MARKUP + " and more")
        self.user("deletes", MARKUP, "you can bring each file back")
        self.user("seesNames", MARKUP + " and more")
        self.user("showsDeletedFiles")
        self.user("presses", "Versions " + MARKUP)
        self.user("sees", "#file-dialog tbody", "latestdeleted.*6 B.*5 B")
        self.user("fitsOnAPhone")
        self.assertEqual(self.user("downloadsVersion", 1)[1], md5(b"second"))
        self.user("pressesAtVersion", 2, "Bring back")
        self.user("sees", "#folder tr", "`5 B")
        found = self.s3.get_object(Bucket="photos", Key=MARKUP)
        self.assertEqual((found["Body"].read(), found["ContentType"]), (b"first", "text/first"))
        self.user("follows", "Cluster")
        self.user("sees", "#files tr", "photos versions")
        self.user("follows", "photos")
        self.user("presses", "Versions " + MARKUP)
        self.s3.put_bucket_versioning(Bucket="photos",
                                      VersioningConfiguration={"Status": "Suspended"})
        self.user("pressesAtVersion", 2, "Bring back")
        self.user("sees", "#file-dialog .warning", "permanently replaces")
        self.user("presses", "Replace")
        self.user("sees", "#folder tr", "`6 B")
        self.user("presses", "Versions " + MARKUP)
        self.user("pressesAtVersion", 1, "Erase")
        self.user("sees", "#file-dialog", "Erase this version.*5 B")
        self.user("presses", "Erase")
        self.user("misses", "#file-dialog")
        versions = self.s3.list_object_versions(Bucket="photos", Prefix=MARKUP)["Versions"]
        self.assertEqual([each["Size"] for each in versions if each["Key"] == MARKUP], [6, 6, 5])

    def test_a_late_first_attempt_undoes_nothing(self):
        self.start(peers=1)
        self.s3.create_bucket(Bucket="photos")
        self.s3.put_bucket_versioning(Bucket="photos",
                                      VersioningConfiguration={"Status": "Enabled"})
        self.put("a")
        self.user("opens", url_of(self.cluster.peers[0]) + "#files?bucket=photos")
        self.user("chooses", "Upload files", self.local("a", b""))
        self.user("sees", "#jobs", "a file with this name exists")

        def arrives_late(newer):
            self.put("a", newer)
            self.assertEqual(self.cluster.request(*self.user("delayedRequest")).status, 412)
            self.assertEqual(self.get("a"), newer)

        self.user("delays", "PUT")
        self.user("confirms", "Replace…", "Replace 1 file", "Replace")
        self.user("sees", "#folder tr", "a0 B")
        arrives_late(b"newer")
        self.user("presses", "Versions a")
        self.user("delays", "PUT")
        self.user("pressesAtVersion", 2, "Bring back")
        self.user("sees", "#folder tr", "a4 B")
        listed = time.time()
        late_copy = self.user("delayedRequest")
        self.user("delays", "DELETE")
        self.user("deletes", "a", "")
        self.user("sees", "#folder", "This folder is empty")
        # The same bytes have the same ETag, so only their time tells them from the deleted file.
        wait_until(lambda: time.time() > listed + 1, "the next second")
        arrives_late(b"data")
        self.assertEqual(self.cluster.request(*late_copy).status, 412)

        self.s3.put_bucket_policy(Bucket="photos", Policy=json.dumps({"Statement": {
            "Effect": "Deny", "Principal": "*", "Action": "s3:GetObject",
            "Resource": "arn:aws:s3:::photos/*"}}))
        self.user("chooses", "Upload files", self.local("a", b""))
        self.user("sees", "#jobs", "a file with this name exists")
        self.user("delays", "PUT")
        self.user("confirms", "Replace…", "Replace 1 file", "Replace")
        self.user("sees", "#folder tr", "a0 B")
        self.s3.delete_bucket_policy(Bucket="photos")
        arrives_late(b"newest")

    def test_with_accounts_and_tls(self):
        self.start(peers=1, accounts=True, tls=True)
        page = url_of(self.cluster.peers[0]).replace("http", "https")
        password = self.local("password", PASSWORD.encode())
        os.chmod(password, 0o600)
        for words in ("ann write --bucket photos --prefix home/ann/", "bob read --bucket photos"):
            self.cluster.admin("user", "create", *words.split(), "--new-password-file", password)
        for bucket in ("photos", "secrets"):
            self.s3.create_bucket(Bucket=bucket)
        self.put("home/bob/diary")
        self.user("opens", page)
        self.user("logsIn", "ann", PASSWORD)
        self.user("seesNames", "photos")
        self.user("opens", page + "#")  # leads back, because ann may not see the cluster
        self.user("follows", "photos")
        self.user("follows", "home/ann/")
        intruder = INTRUDER.replace("CONSOLE", page).encode()
        self.user("chooses", "Upload files", self.local("page.html", intruder))
        self.assertEqual(self.user("downloads", "page.html"), ["page.html", md5(intruder)])
        link = self.user("makesLink", "page.html", "10 minutes")
        self.assertEqual(self.user("followsLinkElsewhere", link)[0], "page.html")
        # The link of another program shows the page, but with the origin of the S3 port.
        shown = self.s3.generate_presigned_url(
            "get_object", {"Bucket": "photos", "Key": "home/ann/page.html"})
        self.assertEqual(self.user("visits", shown), self.cluster.endpoint() + " rejected,rejected")
        self.user("opens", page + "#files?bucket=secrets")
        self.user("sees", "#folder .bad", "ann lacks the role read")

        self.user("presses", "Log out")
        self.user("logsIn", "bob", PASSWORD)
        self.user("sees", "#folder .bad", "bob lacks the role read")
        self.user("opens", page + "#files?bucket=photos&prefix=home/bob/")
        self.user("deletes", "diary", "")
        self.user("sees", "#file-dialog .bad", "bob lacks the role write")
        self.user("closesDialog")
        self.user("chooses", "Upload files", self.local("large", noise(12 * MIB)))
        self.user("sees", "#jobs .bad", "bob lacks the role write")
        self.assertEqual(self.names(), ["home/ann/page.html", "home/bob/diary"])

        self.user("loses", "max-buckets", 3)
        self.user("follows", "Buckets")
        self.user("sees", "#folder", "does not answer.*forward that port.*s3.url")


if __name__ == "__main__":
    unittest.main()
