"""coterie import and export on files and pipes, against one peer."""

import gzip
import json
import os
import re
import signal
import subprocess
import time
import unittest

from cluster import ADMIN, COTERIE, NODE, PATIENCE, Cluster, run

DONE, FAILED, USAGE, NOT_FOUND, UNKNOWN = 0, 1, 2, 3, 4


class Files(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        buckets = "".join(f'[[bucket]]\nname = "{name}"\n' for name in ("many", "copy"))
        cls.cluster = Cluster(peers=1, extra=buckets)
        cls.cluster.__enter__()
        cls.addClassCleanup(cls.cluster.__exit__, None)
        cls.cluster.start()
        cls.env = {**os.environ, "COTERIE_SEEDS": cls.cluster.peers[0].address("client")}

    def ends(self, code, *words, stdin=b""):
        done = subprocess.run([COTERIE, *words], input=stdin, capture_output=True, check=False,
                              timeout=2 * PATIENCE, env=self.env)
        self.assertEqual(done.returncode, code, (words, done.stdout, done.stderr))
        return done.stdout, done.stderr.decode()

    def file(self, name, content):
        path = self.cluster.path(name)
        with open(path, "wb") as file:
            file.write(content)
        return path

    def test_a_file_of_windows_gives_plain_keys_and_values(self):
        path = self.file("w.tsv", b"\xef\xbb\xbfwindows\tred\r\nends\tgreen\r\n")
        self.assertEqual(self.ends(DONE, "import", path)[1], "")
        self.assertEqual(self.ends(DONE, "get", "windows")[0], b"red")
        self.assertEqual(self.ends(DONE, "get", "ends")[0], b"green")
        self.ends(DONE, "compare", path)

    def test_columns_of_a_spreadsheet(self):
        text = 'id;name;price\r\n7;"apple ""red""";1,50\r\n'
        path = self.file("prices.csv", text.encode("utf-16"))
        self.ends(DONE, "import", "--key", "id", "--value", "name", path)
        self.assertEqual(self.ends(DONE, "get", "7")[0], b'apple "red"')
        self.assertIn("it has 3 columns. --key", self.ends(USAGE, "import", path)[1])

    def test_a_dry_run_writes_nothing_and_needs_no_cluster(self):
        path = self.file("dry.tsv", b"dry\tC:\\temp\n")
        out, err = self.ends(DONE, "import", "--dry-run", "--seed", "127.0.0.1:1", path)
        self.assertEqual(json.loads(out), {"key": "dry", "value": "C:\temp"})
        self.assertIn("--escapes no", err)
        self.ends(NOT_FOUND, "get", "dry")

    def test_a_damaged_gzip_stream_stores_nothing(self):
        packed = gzip.compress(b"packed\t1\n")
        _, err = self.ends(USAGE, "import", stdin=packed + b"X" + packed[1:])
        self.assertIn("standard input is compressed with gzip, and damaged", err)
        self.ends(NOT_FOUND, "get", "packed")
        self.ends(DONE, "import", stdin=packed + bytes(512))

    def test_an_option_imports_the_good_lines(self):
        path = self.file("some.tsv", b"bad\ngood\t1\n")
        self.assertIn("--skip-bad-lines", self.ends(USAGE, "import", path)[1])
        self.ends(NOT_FOUND, "get", "good")
        out, err = self.ends(USAGE, "import", "--skip-bad-lines", "--json", path)
        self.assertIn("line 1", err)
        self.assertEqual((json.loads(out)["acknowledged"], json.loads(out)["bad_lines"]), (1, 1))
        self.assertEqual(self.ends(DONE, "get", "good")[0], b"1")

    def test_a_wrong_kind_of_path_is_named(self):
        file, folder = self.file("plain", b""), self.cluster.path("folder")
        os.mkdir(folder)
        node = ["--node", self.cluster.peers[0].address("admin")]
        for words in (["backup"], ["restore"], ["verify-backup"],
                      ["user", "list", "--data-directory"],
                      ["certificates", "init", "--cluster", "a", "--directory"],
                      ["local", "start", "--free-ports", "--directory"]):
            for path, reason in ((file, file + " is a file"), (file + "/a", file + " is a file"),
                                 ("-", "standard")):
                code, _, err = run([ADMIN, *words, path, *(node if len(words) < 4 else [])],
                                   cwd=folder)
                self.assertNotEqual(code, 0, words)
                self.assertIn(reason, err, words)
        self.assertEqual(os.listdir(folder), [])
        for words in ([ADMIN, "bundle", *node], [COTERIE, "import"], [NODE, "--config"],
                      [COTERIE, "get", "a", "--tls-authority"]):
            self.assertIn("is a directory", run([*words, folder], env=self.env)[2], words)
        config = self.file("wrong.toml",
                           f'[node]\ndata_directory = "{file}"\n[cluster]\nname = "a"\n'.encode())
        code, _, err = run([NODE, "--check-config", "--config", config])
        self.assertEqual(code, USAGE)
        self.assertIn(f"node.data_directory: {file} is a file", err)

    def begin_import(self, *options):
        """Begins an import of 20,000 records, and waits until it has written some of them. Returns
        the import, its file and the lines."""
        lines = [b"i%d\t%d\n" % (number, number) for number in range(20000)]
        path = self.file("many.tsv", b"".join(lines))
        importing = subprocess.Popen(
            [COTERIE, "import", "--in-flight", "2", "--progress", "lines", *options, path],
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=self.env)
        self.addCleanup(importing.communicate)
        importing.stderr.readline()
        return importing, path, lines

    def test_an_interrupted_import_says_how_to_go_on(self):
        importing, path, lines = self.begin_import("-b", "many")
        importing.send_signal(signal.SIGINT)
        out, err = importing.communicate(timeout=PATIENCE)
        self.assertEqual(importing.returncode, -signal.SIGINT)
        skipped = int(re.search(r"interrupted.* --skip (\d+)", err.decode()).group(1))
        self.assertIn(f"{skipped:,} acknowledged", out.decode())
        self.assertGreater(skipped, 0)
        self.ends(DONE, "get", "-b", "many", f"i{skipped - 1}")
        self.ends(NOT_FOUND, "get", "-b", "many", f"i{skipped}")
        self.ends(DONE, "import", "-b", "many", "--skip", str(skipped), path)
        out, _ = self.ends(DONE, "compare", "-b", "many", path)
        self.assertIn(b"20,000 equal", out)
        # The reader ends before the export does.
        done = subprocess.run(["bash", "-c", '"$0" export -b many | head -n 1', COTERIE],
                              capture_output=True, check=False, timeout=PATIENCE, env=self.env)
        self.assertEqual((done.returncode, done.stderr), (0, b""))
        self.assertIn(done.stdout, lines)

    def test_an_import_ends_when_the_cluster_stays_away(self):
        importing, _, _ = self.begin_import("-b", "copy", "--retry-for", "2s",
                                            "--deadline", "500ms")
        peer = self.cluster.peers[0]
        peer.signal(signal.SIGSTOP)
        try:
            began = time.monotonic()
            _, err = importing.communicate(timeout=PATIENCE)
        finally:
            peer.signal(signal.SIGCONT)
        self.assertLess(time.monotonic() - began, PATIENCE / 3)
        self.assertRegex(err.decode(), r"the cluster stays unavailable\. .* --skip \d+")
        self.assertIn(importing.returncode, (FAILED, UNKNOWN))


if __name__ == "__main__":
    unittest.main()
