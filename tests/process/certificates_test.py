"""`cluster-admin certificates`. The program openssl checks the files that it makes."""

import json
import pathlib
import shutil
import tempfile
import time
import tomllib
import unittest

from cluster import ADMIN, run


class Certificates(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="coterie-certificates-"))
        self.addCleanup(shutil.rmtree, self.folder)
        self.command("init", "--cluster", "shop")

    def command(self, *words, code=0):
        ended, out, errors = run([ADMIN, "certificates", *words, "--directory", self.folder])
        self.assertEqual(ended, code, errors)
        self.assertNotIn("PRIVATE", out + errors)
        return errors if code else out

    def is_valid(self, name, *options):
        return run(["openssl", "verify", "-x509_strict", "-CAfile", "authority.crt", *options,
                    name + ".crt"], cwd=self.folder)[0] == 0

    def subject(self, name):
        return run(["openssl", "x509", "-noout", "-subject", "-nameopt", "RFC2253", "-in",
                    name + ".crt"], cwd=self.folder)[1].strip().removeprefix("subject=")

    def files(self):
        return {path.name: path.read_bytes() for path in self.folder.iterdir()}

    def test_a_node_is_server_and_client_for_its_hosts(self):
        out = self.command("issue", "one", "--host", "one.example.org", "--host", "192.0.2.1")
        self.assertEqual(set(tomllib.loads(out[out.index("[tls]"):])["tls"]),
                         {"certificate", "key", "authority"})
        self.assertEqual(self.subject("node-one"), "CN=one,OU=node,O=shop")
        for options in (["-purpose", "sslserver", "-verify_hostname", "one.example.org"],
                        ["-purpose", "sslclient", "-verify_ip", "192.0.2.1"],
                        ["-verify_ip", "127.0.0.1"]):
            self.assertTrue(self.is_valid("node-one", *options), options)
        self.assertFalse(self.is_valid("node-one", "-verify_ip", "192.0.2.2"))
        for key in ("authority.key", "node-one.key"):
            self.assertEqual((self.folder / key).stat().st_mode & 0o777, 0o600)

    def test_a_wildcard_stands_for_one_label(self):
        self.command("issue", "pods", "--host", "*.peers.test")
        self.command("issue", "pods", "--renew")
        self.assertTrue(self.is_valid("node-pods", "-verify_hostname", "pod-0.peers.test"))
        self.assertFalse(self.is_valid("node-pods", "-verify_hostname", "a.b.peers.test"))
        for host in ("*", "*.test", "a*.b.test", "*.*.b.test", "*.a_b.test", "*.b.test."):
            self.assertIn("a wildcard such as", self.command("issue", "x", "--host", host, code=2))

    def test_a_user_is_no_server_and_expires(self):
        self.command("issue-user", "app", "--days", "2")
        self.assertEqual(self.subject("user-app"), "CN=app,OU=user,O=shop")
        self.assertTrue(self.is_valid("user-app", "-purpose", "sslclient"))
        self.assertFalse(self.is_valid("user-app", "-purpose", "sslserver"))
        self.assertFalse(self.is_valid("user-app", "-attime", str(int(time.time()) + 3 * 86400)))

    def test_renewal_keeps_key_and_hosts_and_ends_with_the_authority(self):
        first = json.loads(self.command("issue", "one", "--host", "2001:db8::1", "--json"))
        before = self.files()
        second = json.loads(self.command("issue", "one", "--renew", "--days", "9999", "--json"))
        self.assertEqual(second["hosts"], first["hosts"])
        self.assertAlmostEqual((second["expires_ms"] / 1000 - time.time()) / 86400, 3650, places=1)
        self.assertEqual([name for name, text in self.files().items() if before[name] != text],
                         ["node-one.crt"])

    def test_a_refused_command_changes_no_file(self):
        self.command("issue", "one")
        before = self.files()
        for words, code, said in (("init --cluster shop", 1, "has an authority already"),
                                  ("issue one", 1, "never overwritten"),
                                  ("issue two --renew", 1, "node-two.key"),
                                  ("init", 2, "--cluster"),
                                  ("issue ../two", 2, "NAME"),
                                  ("issue two --days -1", 2, "--days"),
                                  ("issue two --host a,DNS:b", 2, "not the name"),
                                  ("issue two --host 0.0.0.0", 2, "not the name"),
                                  ("issue-user app --host a", 2, "--host")):
            self.assertIn(said, self.command(*words.split(), code=code))
        self.assertEqual(self.files(), before)

    def test_a_wrong_key_of_the_authority_signs_nothing(self):
        self.command("issue", "one")
        shutil.copy(self.folder / "node-one.key", self.folder / "authority.key")
        self.assertIn("does not belong", self.command("issue", "two", code=2))
        (self.folder / "authority.key").write_text("no key")
        self.assertIn("cannot read the key", self.command("issue", "two", code=2))


if __name__ == "__main__":
    unittest.main()
