"""A cluster whose peers serve the S3 protocol, and clients for it."""

import contextlib
import http.client
import os
import random
import re
import socket
import sys
import unittest
import urllib.parse

try:
    import boto3
    from botocore.auth import S3SigV4QueryAuth, SigV4Auth
    from botocore.awsrequest import AWSRequest
    from botocore.config import Config
    from botocore.credentials import Credentials
    from botocore.exceptions import ClientError
except ImportError:
    print("SKIP: python3-boto3 is missing; `tests/setup full` installs it")
    sys.exit(77)

sys.path += [os.path.join(os.path.dirname(__file__), name) for name in ("../process", "../clients")]
from cluster import PATIENCE, wait_until  # noqa: E402
from ports import free_ports  # noqa: E402
from safe_cluster import SafeCluster  # noqa: E402

MIB = 1 << 20  # the size of a block
INDEX, BLOCKS = "coterie.s3.index", "coterie.s3.blocks"
ANY_KEY = ("any", "secret")
REGION = "us-east-1"

# No client may use the settings of the person who runs the tests, or look for keys elsewhere.
for variable in [name for name in os.environ if name.startswith("AWS_")]:
    del os.environ[variable]
AWS_SETTINGS = {"AWS_EC2_METADATA_DISABLED": "true", "AWS_CONFIG_FILE": os.devnull,
                "AWS_SHARED_CREDENTIALS_FILE": os.devnull}
os.environ.update(AWS_SETTINGS)


def noise(size, seed=0):
    return random.Random(seed).randbytes(size)


class Answer:
    """A whole HTTP answer. `outcome` is S3's error code, or the status if there is none."""

    def __init__(self, connection, method="GET"):
        with http.client.HTTPResponse(connection, method=method) as response:
            response.begin()
            self.status, self.headers = response.status, response.headers
            self.body = response.read()
        code = re.search(rb"<Error><Code>(\w+)</Code>", self.body)
        self.outcome = code[1].decode() if code else self.status


class S3Cluster(SafeCluster):
    """With accounts, `key` belongs to the administrator root."""

    garbage_wait = 1

    def __init__(self, peers=3, shards=1, accounts=False, tls=False):
        super().__init__(peers=peers, shards=shards, partitions=16)
        self.has_accounts, self.has_tls, self.key = accounts, tls, ANY_KEY
        for peer in self.peers:
            peer.ports["s3"] = free_ports(1)[0]
            self.append(peer, f'[s3]\nlisten = "{peer.address("s3")}"\n'
                              f'garbage_wait_seconds = {self.garbage_wait}\n'
                              'domains = ["files.test"]\n'
                              f'[log]\naudit_file = "{peer.log}.audit"\n')
            if tls:
                self.set_modes(peer, "require", "required" if accounts else "off")
                self.use_tls_in_clients()
            elif accounts:
                self.append(peer, '[accounts]\nmode = "required"\n')

    @staticmethod
    def append(peer, text):
        with open(peer.config, "a", encoding="utf-8") as out:
            out.write(text)

    def start(self, preload=None):
        super().start(preload)
        if not self.has_accounts:
            return
        # Nobody has a password, because each log-in with one takes most of a second.
        proof = f"--data-directory={self.peers[0].data}"
        words = ["user", "create", "root", "admin", "--no-password", proof]
        wait_until(lambda: self.try_admin(*words)[0] == 0, "the first administrator")
        self.key = self.make_key("root", proof)
        if self.has_tls:
            self.admin("certificates", "issue-user", "root")
            files = self.path("certificates/user-root")
            self.environment.update(COTERIE_TLS_CERTIFICATE=files + ".crt",
                                    COTERIE_TLS_KEY=files + ".key")
        # A single peer knows the key already. It stays without a file store, as a restore needs.
        if len(self.peers) > 1:
            self.wait_for_outcome(self.key, 200)

    def make_key(self, user, *options):
        made = self.admin("user", "key", "create", user, *options)
        return made["access_key_id"], made["secret_access_key"]

    def make_user(self, name, *grant):
        """Creates a user. Returns its key, which all peers know."""
        self.admin("user", "create", name, *grant, "--no-password")
        key = self.make_key(name)
        self.wait_for_outcome(key, 200)
        return key

    def wait_for_outcome(self, key, outcome):
        """Waits until ListBuckets with this key has this outcome at every peer."""
        for at in range(len(self.peers)):
            wait_until(lambda: self.signed("GET", "/", key=key, at=at).outcome == outcome,
                       f"{outcome} at peer {at}")

    def endpoint(self, at=0):
        return f"http{'s' if self.has_tls else ''}://{self.peers[at].address('s3')}"

    def client(self, at=0, key=None, signature="s3v4"):
        """Returns a client of boto3 that repeats no request."""
        config = Config(signature_version=signature, retries={"total_max_attempts": 1}, proxies={},
                        s3={"addressing_style": "path"}, read_timeout=PATIENCE)
        name, secret = key or self.key
        return boto3.client("s3", REGION, endpoint_url=self.endpoint(at), config=config,
                            aws_access_key_id=name, aws_secret_access_key=secret,
                            verify=self.authority)

    def connect(self, at=0):
        peer = self.peers[at]
        connection = socket.create_connection((peer.host, peer.ports["s3"]), timeout=PATIENCE)
        if not self.has_tls:
            return connection
        return peer.tls.wrap_socket(connection, server_hostname=peer.host)

    def head(self, method, path, headers, at=0):
        """Returns the request line and the headers of a request."""
        lines = {"Host": self.peers[at].address("s3")} | headers
        text = "".join(f"{name}: {value}\r\n" for name, value in lines.items())
        return f"{method} {path} HTTP/1.1\r\n{text}\r\n".encode()

    def sign(self, method, path, headers=(), key=None, at=0):
        """Returns the headers with a signature of version 4."""
        usual = {"Host": self.peers[at].address("s3"), "X-Amz-Content-SHA256": "UNSIGNED-PAYLOAD"}
        request = AWSRequest(method, self.endpoint(at) + path, usual | dict(headers))
        SigV4Auth(Credentials(*(key or self.key)), "s3", REGION).add_auth(request)
        return dict(request.headers)

    def presigned(self, method, path, at=0):
        """Returns a URL that is valid for a week."""
        request = AWSRequest(method, self.endpoint(at) + path)
        S3SigV4QueryAuth(Credentials(*self.key), "s3", REGION, 7 * 86400).add_auth(request)
        return request.url

    def send(self, data, method="GET", at=0):
        with self.connect(at) as connection:
            # The node may refuse a request and close the connection before it has read the body.
            with contextlib.suppress(BrokenPipeError, ConnectionResetError):
                connection.sendall(data)
            return Answer(connection, method)

    def request(self, method, url, headers=(), body=b"", at=0):
        """Sends a request without signing it. Only the path and the query of the URL are used."""
        path = urllib.parse.urlsplit(url)._replace(scheme="", netloc="").geturl()
        head = self.head(method, path, {"Content-Length": len(body)} | dict(headers), at)
        return self.send(head + body, method, at)

    def signed(self, method, path, headers=(), body=b"", key=None, at=0):
        return self.request(method, path, self.sign(method, path, headers, key, at), body, at)

    def files(self):
        """Returns the part `files` of the status. This and `total` work only without accounts."""
        return self.peers[0].get("/v1/status")["files"] or {}

    def total(self, metric):
        return sum(peer.metric("coterie_s3_" + metric) or 0 for peer in self.peers)


class WithBucket(unittest.TestCase):
    """The tests of a class share a cluster, and each has a bucket of its own."""

    options = {}

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(S3Cluster(**cls.options))
        cls.cluster.start()
        cls.clients = [cls.enterClassContext(contextlib.closing(cls.cluster.client(at)))
                       for at in range(len(cls.cluster.peers))]
        cls.s3 = cls.clients[0]

    @classmethod
    def tearDownClass(cls):
        for peer in cls.cluster.peers:
            peer.process.terminate()
        for peer in cls.cluster.peers:
            assert peer.process.wait(PATIENCE) == 0, peer.log_text()[-3000:]

    def setUp(self):
        self.bucket = self._testMethodName.replace("_", "-")[:50].strip("-")
        self.s3.create_bucket(Bucket=self.bucket)

    def tearDown(self):
        for peer in self.cluster.peers:
            self.assertTrue(peer.is_running(), peer.log_text()[-3000:])

    def client(self, **options):
        return self.enterContext(contextlib.closing(self.cluster.client(**options)))

    def call(self, operation, name=None, by=None, **arguments):
        """Calls an operation of boto3 on the test's bucket."""
        target = {"Bucket": self.bucket} | ({} if name is None else {"Key": name})
        return getattr(by or self.s3, operation)(**target | arguments)

    def outcome(self, *words, **arguments):
        """Like `call`, but returns S3's error code, or the status if there is none."""
        try:
            return self.call(*words, **arguments)["ResponseMetadata"]["HTTPStatusCode"]
        except ClientError as error:
            return error.response["Error"]["Code"]

    def refused(self, code, *words, **arguments):
        self.assertEqual(self.outcome(*words, **arguments), code)

    def put(self, name, body=b"data", **arguments):
        return self.call("put_object", name, Body=body, **arguments)

    def get(self, name, **arguments):
        return self.call("get_object", name, **arguments)["Body"].read()

    def names(self, **arguments):
        page = self.call("list_objects_v2", **arguments)
        return [each["Key"] for each in page.get("Contents", [])]

    def signed(self, method, name, *words, **arguments):
        return self.cluster.signed(method, f"/{self.bucket}/{name}", *words, **arguments)

    def unsigned(self, method, name, *words, **arguments):
        return self.cluster.request(method, f"/{self.bucket}/{name}", *words, **arguments)

    def assert_has(self, answer, **fields):
        self.assertEqual({name: answer.get(name) for name in fields}, fields)

    def assert_same(self, found, expected):
        """Compares large values without printing them."""
        self.assertEqual(len(found), len(expected))
        self.assertTrue(found == expected, "the bytes differ")
