"""A load generator for S3. It needs little CPU, because it shares the cores with the servers."""

import dataclasses
import functools
import hashlib
import hmac
import os
import re
import select
import socket
import struct
import time
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence

from peers import PATIENCE, Failed

MIB = 1 << 20
BUCKET = "bench"
REGION = "us-east-1"
KEY_ID, SECRET = "GK" + os.urandom(12).hex(), os.urandom(32).hex()  # in the form that Garage needs
NOISE = memoryview(os.urandom(MIB))
SIGNED_HEADERS = "host;x-amz-content-sha256;x-amz-date"
CONTENT_LENGTH = re.compile(rb"\r\ncontent-length: *(\d+)", re.IGNORECASE)
SAMPLE_SECONDS = 0.05
Pieces = list[bytes | memoryview]


class WrongAnswer(Exception):
    pass


@dataclasses.dataclass(slots=True)
class Request:
    method: str
    path: str = ""  # follows the bucket
    query: str = ""  # sorted and encoded, as the signature needs it
    number: int = 0  # of the object; it selects the content
    sent_bytes: int = 0
    document: bytes = b""  # the body of a request that sends no object
    expected_bytes: int | None = None
    # Judges the body of the answer. Without it, the kernel drops the body and does not copy it.
    is_right: Callable[[bytearray], bool] | None = None
    head: bytes = dataclasses.field(init=False)  # is valid at every node for 15 minutes

    def __post_init__(self) -> None:
        self.head = signed_head(self)


@dataclasses.dataclass
class Tally:
    answered: int = 0
    failed: list[Request] = dataclasses.field(default_factory=list)
    first_error: str = ""


def content(number: int, size: int) -> Iterator[Pieces]:
    """Yields the blocks of an object. They cannot be compressed. Each begins with its own numbers,
    because Garage stores equal blocks only once."""
    for offset in range(0, size, MIB):
        length = min(MIB, size - offset)
        yield [struct.pack("<QQ", number, offset)[:length], NOISE[16:length]]


def is_content(number: int, size: int, body: bytearray) -> bool:
    return len(body) == size and all(body.startswith(b"".join(block), index * MIB)
                                     for index, block in enumerate(content(number, size)))


@functools.lru_cache(maxsize=1)
def signing_terms(second: int) -> tuple[str, str, bytes]:
    """Returns the date, the scope and the key for signatures of version 4."""
    date = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(second))
    scope = f"{date[:8]}/{REGION}/s3/aws4_request"
    key = f"AWS4{SECRET}".encode()
    for part in scope.split("/"):
        key = hmac.digest(key, part.encode(), "sha256")
    return date, scope, key


def signed_head(request: Request) -> bytes:
    date, scope, key = signing_terms(int(time.time()))
    path, query = f"/{BUCKET}{request.path}", request.query
    headers = f"host:127.0.0.1\nx-amz-content-sha256:UNSIGNED-PAYLOAD\nx-amz-date:{date}\n"
    digest = hashlib.sha256(f"{request.method}\n{path}\n{query}\n{headers}\n{SIGNED_HEADERS}\n"
                            "UNSIGNED-PAYLOAD".encode()).hexdigest()
    signature = hmac.digest(key, f"AWS4-HMAC-SHA256\n{date}\n{scope}\n{digest}".encode(), "sha256")
    return (f"{request.method} {path}{query and '?'}{query} HTTP/1.1\n{headers}"
            f"authorization:AWS4-HMAC-SHA256 Credential={KEY_ID}/{scope},"
            f"SignedHeaders={SIGNED_HEADERS},Signature={signature.hex()}\n"
            f"content-length:{request.sent_bytes or len(request.document)}\n\n"
            ).replace("\n", "\r\n").encode()


class Connection:
    """Sends one request at a time. Its generators yield when they must wait for the socket."""
    buffer = memoryview(bytearray(MIB))  # shared by all connections

    def __init__(self, poll: select.epoll, port: int) -> None:
        self.poll = poll
        self.port = port
        try:
            self.socket = socket.create_connection(("127.0.0.1", port), PATIENCE)
        except OSError as error:
            raise Failed(f"cannot connect to port {port}: {error}") from error
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.setblocking(False)
        poll.register(self.socket, select.EPOLLIN)

    def work(self, requests: Iterator[Request], tally: Tally) -> Generator[None, None, bool]:
        """Returns True after an error, and False when no request is left."""
        with self.socket:
            for request in requests:
                try:
                    blocks = content(request.number, request.sent_bytes)
                    yield from self.send([request.head, *next(blocks, [request.document])])
                    for block in blocks:
                        yield from self.send(block)
                    yield from self.read_answer(request)
                except (OSError, WrongAnswer) as error:
                    tally.failed.append(request)
                    tally.first_error = (tally.first_error or
                                         f"{request.method} {request.path}{request.query}: {error}")
                    return True
                tally.answered += 1
        return False

    def send(self, pieces: Pieces) -> Iterator[None]:
        while True:
            try:
                sent = self.socket.sendmsg(pieces)
            except BlockingIOError:
                sent = 0
            while pieces and sent >= len(pieces[0]):
                sent -= len(pieces.pop(0))
            if not pieces:
                return
            pieces[0] = pieces[0][sent:]
            self.poll.modify(self.socket, select.EPOLLOUT)
            yield
            self.poll.modify(self.socket, select.EPOLLIN)

    def receive(self, most: int, flags: int = 0) -> memoryview:
        got = self.socket.recv_into(self.buffer, min(most, MIB), flags)
        if got == 0:
            raise WrongAnswer("the server closed the connection")
        return self.buffer[:got]

    def read_answer(self, request: Request) -> Iterator[None]:
        data = bytearray()
        while (end := data.find(b"\r\n\r\n")) < 0:
            yield
            data += self.receive(8192)
        header = CONTENT_LENGTH.search(data, 0, end)
        if not header or not data.startswith(b"HTTP/1.1 200"):
            raise WrongAnswer(repr(bytes(data[:1000])))
        length = int(header[1])
        if request.expected_bytes not in (None, length):
            raise WrongAnswer(f"the body has {length} bytes")
        del data[:end + 4]
        missing = length - len(data)
        while missing > 0:
            yield
            piece = self.receive(missing, 0 if request.is_right else socket.MSG_TRUNC)
            missing -= len(piece)
            if request.is_right:
                data += piece
        if request.is_right and not request.is_right(data):
            raise WrongAnswer(f"the body is wrong; it begins with {bytes(data[:500])!r}")


def drive(ports: Sequence[int], connections: int, requests: Iterable[Request],
          sample: Callable[[], None] = lambda: None) -> Tally:
    """Sends all requests, on connections that are spread over the ports. A connection that meets an
    error is replaced. Calls `sample` every SAMPLE_SECONDS."""
    tally, shared = Tally(), iter(requests)
    workers: dict[int, tuple[int, Generator[None, None, bool]]] = {}
    unconnected = [ports[i % len(ports)] for i in range(connections)]

    def step(descriptor: int) -> None:
        port, worker = workers[descriptor]
        try:
            next(worker)
        except StopIteration as end:
            del workers[descriptor]
            if end.value:
                unconnected.append(port)

    with select.epoll() as poll:
        next_sample, deadline = 0.0, time.monotonic() + PATIENCE
        while workers or unconnected:
            if unconnected:
                new = Connection(poll, unconnected.pop())
                workers[new.socket.fileno()] = new.port, new.work(shared, tally)
                step(new.socket.fileno())
                continue
            events = poll.poll(SAMPLE_SECONDS)
            for descriptor, _ in events:
                step(descriptor)
            now = time.monotonic()
            if events:
                deadline = now + PATIENCE
            if now > deadline:
                raise Failed(f"no server has answered for {PATIENCE} s")
            if now > next_sample:
                sample()
                next_sample = now + SAMPLE_SECONDS
    return tally
