"""With storage.key_file, no secret is readable in the data directory."""

import hashlib
import os
import pathlib
import shutil
import unittest

from cluster import NODE, run, wait_until
from safe_cluster import SafeCluster

OLD, NEW = "01" * 32, "02" * 32
FILES = ("accounts", "gossip-keys")


class Secrets(unittest.TestCase):
    def setUp(self):
        """Makes secrets at a node without encryption, and stops it."""
        self.cluster = self.enterContext(SafeCluster(peers=1, partitions=16))
        self.peer = self.cluster.peers[0]
        self.addCleanup(self.peer.terminate)
        self.data = pathlib.Path(self.peer.data)
        self.cluster.set_modes(self.peer, "require", "optional")
        self.cluster.use_tls_in_clients()
        self.cluster.environment |= {"COTERIE_USER": "@local",
                                     "COTERIE_PASSWORD_FILE": str(self.data / "local-password")}
        self.cluster.start()
        self.cluster.admin("user", "create", "root", "admin", "--no-password")
        self.secrets = [self.make_secrets(), (self.data / "gossip-keys").read_bytes()[-40:-8],
                        (self.data / "local-password").read_bytes()]
        self.assertEqual(self.peer.terminate(), 0)

    def make_secrets(self):
        self.gossip_key = self.cluster.admin("keys", "rotate")["id"]
        return self.cluster.admin("user", "key", "create", "root")["secret_access_key"].encode()

    def start(self, *keys):
        self.cluster.set_storage_keys(self.peer, *keys)
        os.remove(self.peer.log)
        self.cluster.start()
        wait_until(lambda: self.peer.metric("coterie_store_encryption") == 2, "all is encrypted")
        self.assertNotIn("lacks the key", self.peer.log_text())

    def stored(self):
        return [(self.data / name).read_bytes() for name in FILES]

    def assert_hidden(self):
        for secret in self.secrets:
            self.assertEqual(self.cluster.files_with(self.peer, secret), [])
        self.assertEqual([content[:3] for content in self.stored()], [b"\xff\x01\x00"] * 2)

    def test_old_and_new_secrets_are_hidden_while_the_key_changes(self):
        links = []
        for keys in ([OLD], [NEW, OLD], [NEW]):
            self.start(*keys)
            self.assertEqual(self.cluster.gossip_keys(), [[self.gossip_key]])
            links.append((self.data / "local-password").resolve())
            self.assertEqual(links[-1].stat().st_mode & 0o77, 0)
            self.secrets.append(links[-1].read_bytes())
            if keys == [OLD]:
                self.secrets.append(self.make_secrets())
            self.peer.kill()
            self.assert_hidden()

        before = self.stored()
        for keys in ([OLD], []):
            self.cluster.set_storage_keys(self.peer, *keys)
            self.assertEqual(run([NODE, "--config", self.peer.config])[0], 1)
            self.assertEqual(self.stored(), before)
        self.assertEqual([link for link in links if link.exists()], [])

    def test_a_tool_in_another_container_needs_only_the_data_directory(self):
        def code_of(*words):
            return self.cluster.try_admin("user", "list", *words)[0]

        password = pathlib.Path(self.cluster.path("password"))
        password.touch(0o600)
        password.write_text("chosen")
        proof = self.data / ("local-proof-" + hashlib.sha256(b"chosen").hexdigest())
        proof.touch(0o400)
        self.start(OLD)
        (self.data / "local-password").resolve().unlink()  # the tool has another /dev/shm
        self.cluster.environment["COTERIE_PASSWORD_FILE"] = str(password)
        self.assertEqual(code_of("--data-directory", self.data), 0)
        self.assertEqual(list(self.data.glob("local-proof-*")), [])

        copy = shutil.copytree(self.data, self.cluster.path("copy"), symlinks=True,
                               ignore=lambda _, names: set(names) - {"local-password"})
        self.assertNotEqual(code_of("--data-directory", copy), 0)
        proof.touch(0o600)
        self.assertNotEqual(code_of(), 0)
        proof.chmod(0o400)
        self.assertEqual(code_of(), 0)

    def test_files_that_the_node_does_not_use_are_hidden(self):
        for name in (*FILES, "local-password"):
            shutil.copy(self.data / name, self.data / (name + ".new"))
        config = pathlib.Path(self.peer.config)
        config.write_text(config.read_text().partition("[tls]")[0])
        self.peer.tls = None
        self.start(OLD)
        self.peer.kill()
        self.assert_hidden()


if __name__ == "__main__":
    unittest.main()
