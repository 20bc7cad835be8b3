"""Faults in certificates of other authorities are named as what they are."""

import pathlib
import tempfile
import unittest

from cluster import COTERIE, NODE, run
from tls_test import TlsCluster, edit

CA = "basicConstraints=CA:TRUE"
HOST = "subjectAltName=IP:127.0.0.1"
NOW, PAST, FUTURE = (2020, 2099), (2020, 2021), (2098, 2099)


class Faults(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "ca.conf").write_text(
            "[ca]\ndefault_ca=c\n[c]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\n"
            "unique_subject=no\ndefault_md=sha256\npolicy=p\n[p]\nO=optional\nOU=optional\n"
            "CN=supplied\n")
        (self.folder / "index").touch()
        self.sign("root", "root", CA)
        self.sign("middle", "root", CA)
        self.sign("one", "middle", HOST)

    def openssl(self, line):
        code, _, err = run(["openssl", *line.split()], cwd=self.folder)
        self.assertEqual(code, 0, err)

    def sign(self, name, issuer, extensions, years=NOW, kind="node"):
        (self.folder / "extensions").write_text(extensions)
        self.openssl(f"req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -out {name}.csr "
                     f"-keyout {name}.key -subj /O=test/OU={kind}/CN={name}")
        signer = "-selfsign" if name == issuer else f"-cert {issuer}.crt"
        self.openssl(f"ca -batch -notext -config ca.conf {signer} -keyfile {issuer}.key "
                     f"-startdate {years[0]}0101000000Z -enddate {years[1]}0101000000Z "
                     f"-extfile extensions -in {name}.csr -out {name}.crt")

    def joined(self, names):
        path = self.folder / "+".join(names.split())
        path.write_bytes(b"".join((self.folder / name).read_bytes() for name in names.split()))
        return str(path)

    def check(self, reason, certificate="one.crt middle.crt", key="one.key", authority="root.crt"):
        (self.folder / "node.toml").write_text(
            f'[node]\ndata_directory = "data"\n[cluster]\nname = "test"\n[tls]\nkey = "{key}"\n'
            f'certificate = "{self.joined(certificate)}"\nauthority = "{authority}"\n')
        code, out, err = run([NODE, "--check-config", "--config", "node.toml"], cwd=self.folder)
        self.assertRegex(out + err, reason)
        self.assertEqual(code, 0 if reason == "good" else 2)

    def test_wrong_files(self):
        self.check("good")
        self.check("wrong order", "middle.crt one.crt")
        self.check("holds a private key; .* swapped", "one.key", key="one.crt")
        self.check("holds a certificate; .* swapped", key="one.crt")
        self.check("but of one.crt; .* swapped", "root.crt", authority="one.crt")
        self.check("signing request", "one.csr")
        self.openssl("x509 -in one.crt -outform DER -out crt.der")
        self.check("a certificate as DER", "crt.der")
        self.check("a certificate as DER", authority="crt.der")
        for options, reason in (("-outform DER", "a private key as DER"),
                                ("-aes128 -passout pass:sesame", "is encrypted"),
                                ("-aes128 -traditional -passout pass:sesame", "is encrypted")):
            self.openssl(f"pkey -in one.key -out other.key {options}")
            self.check(reason, key="other.key")
        self.openssl("pkcs12 -export -in one.crt -inkey one.key -passout pass: -out one.p12")
        self.check("PKCS12", "one.p12")

    def test_wrong_chains(self):
        self.check('unknown issuer "middle".* intermediate certificate is missing', "one.crt")
        self.sign("two", "middle", HOST)
        self.check("is no authority", authority="two.crt")
        for extensions, reason in (("basicConstraints=CA:FALSE", "no alternative name"),
                                   (HOST + "\nextendedKeyUsage=serverAuth", "lacks clientAuth"),
                                   (HOST + "\nextendedKeyUsage=clientAuth", "lacks serverAuth"),
                                   (HOST + "\nkeyUsage=cRLSign", "digitalSignature")):
            self.sign("one", "middle", extensions)
            self.check(reason)
        self.sign("one", "one", HOST)
        self.check("is self-signed", "one.crt")
        for extensions, years, reason in (
                (CA, PAST, "has expired on 2021-01-01"), (CA, FUTURE, "is not valid yet"),
                ("basicConstraints=CA:FALSE", NOW, "is no CA"),
                (CA + "\nkeyUsage=digitalSignature", NOW, "lacks keyCertSign")):
            self.sign("issuer", "root", extensions, years)
            self.sign("one", "issuer", HOST)
            self.check(f'the intermediate certificate "issuer" .*{reason}', "one.crt issuer.crt")
            self.check(f'the authority "issuer" .*{reason}', "one.crt", authority="issuer.crt")

    def test_a_client_names_the_fault_of_its_own_chain(self):
        with TlsCluster(1) as cluster:
            edit(cluster.peers[0], "[tls]\n",
                 f'[tls]\nclient_authority = "{self.folder / "root.crt"}"\n')
            cluster.start()
            self.sign("old", "root", CA, PAST)
            for issuer, usage, chain, reason in (
                    ("middle", "clientAuth", "app.crt", "intermediate certificate is missing"),
                    ("middle", "serverAuth", "app.crt middle.crt", "lacks clientAuth"),
                    ("old", "clientAuth", "app.crt old.crt", '"old" .* has expired')):
                self.sign("app", issuer, "extendedKeyUsage=" + usage, kind="user")
                _, _, err = run([COTERIE, "get", "a", *cluster.seeds(), *cluster.trust,
                                 "--tls-certificate", self.joined(chain),
                                 "--tls-key", self.folder / "app.key"])
                self.assertRegex(err, reason)


if __name__ == "__main__":
    unittest.main()
