"""A cluster that a test makes safe with the commands of docs/guides/install.md."""

import json
import os
import pathlib
import ssl

from cluster import ADMIN, Cluster, run, wait_until


class SafeCluster(Cluster):
    """Its peers have no TLS and no accounts until set_modes() gives them some."""

    def __init__(self, **options):
        super().__init__(**options)
        self.environment = dict(os.environ)  # for tools and clients
        self.admin("certificates", "init", "--cluster", "test")
        self.authority = self.path("certificates/authority.crt")

    def try_admin(self, *words, at=0):
        node = {"COTERIE_ADMIN": self.peers[at].address("admin")}
        return run([ADMIN, *words, "--json"], env=self.environment | node, cwd=self.directory)

    def admin(self, *words, at=0):
        """Runs cluster-admin, which must succeed. Returns what it prints."""
        code, out, errors = self.try_admin(*words, at=at)
        if code != 0:
            raise AssertionError(f"cluster-admin {words} ended with {code}: {out}{errors}")
        return json.loads(out)

    def set_modes(self, peer, tls, accounts="off"):
        """Changes the peer's configuration for its next start."""
        files = self.path(f"certificates/node-{peer.name}")
        if not os.path.exists(files + ".key"):
            self.admin("certificates", "issue", peer.name)
        config = pathlib.Path(peer.config)
        config.write_text(
            config.read_text().partition("[tls]")[0] +
            f'[tls]\ncertificate = "{files}.crt"\nkey = "{files}.key"\n'
            f'authority = "{self.authority}"\nmode = "{tls}"\n[accounts]\nmode = "{accounts}"\n')
        peer.tls = ssl.create_default_context(cafile=self.authority)

    def set_storage_keys(self, peer, *keys):
        """Changes the peer's keys for encryption at rest, for its next start."""
        file = pathlib.Path(self.path(peer.name + ".key"))
        file.touch(0o600)
        file.write_text("\n".join(keys))
        config, section = pathlib.Path(peer.config), f'[storage]\nkey_file = "{file}"\n'
        config.write_text((section if keys else "") + config.read_text().removeprefix(section))

    def files_with(self, peer, secret):
        """Returns the names of the files on a stopped peer's disk that contain these bytes."""
        return [path.name for path in pathlib.Path(peer.data).rglob("*")
                if path.is_file() and not path.is_symlink() and secret in path.read_bytes()]

    def use_tls_in_clients(self):
        self.environment["COTERIE_TLS_AUTHORITY"] = self.authority

    def wait_well(self):
        """Waits until `cluster-admin status` ends with 0 at every peer."""
        self.wait_ready()
        for at in range(len(self.peers)):
            try:
                wait_until(lambda: self.try_admin("status", at=at)[0] == 0, "all is well")
            except AssertionError:
                self.admin("status", at=at)

    def gossip_keys(self):
        """Returns a list of the ids of each peer's keys."""
        return [[key["id"] for key in self.admin("keys", at=at)["keys"]]
                for at in range(len(self.peers))]
