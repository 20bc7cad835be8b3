"""The mock cluster of librdkafka, which runs on threads of this process and listens on loopback."""

import contextlib
import ctypes
import socketserver
import struct
import subprocess
import threading
from ctypes import c_char_p, c_int, c_size_t, c_void_p

LIBRARY = ctypes.CDLL("librdkafka.so.1")
BROKERS = 2
# The numbers of requests in Kafka's protocol.
PRODUCE, FETCH, LIST_OFFSETS, OFFSET_COMMIT = 0, 1, 2, 8
SASL_HANDSHAKE, API_VERSIONS, SASL_AUTHENTICATE = 17, 18, 36
SPAWNING = threading.Lock()


class CarefulPopen(subprocess.Popen):
    """A broker that goes down binds its port again, and aborts the process if that fails. It fails
    while a child of another thread still has the old socket, between fork and exec."""

    def __init__(self, *arguments, **options):
        with SPAWNING:
            super().__init__(*arguments, **options)


def call(name, result, *arguments):
    function = getattr(LIBRARY, "rd_kafka_" + name)
    function.restype = result
    return function(*arguments)


class MockKafka:
    """Use it in a `with` statement."""

    def __enter__(self):
        why = ctypes.create_string_buffer(512)
        conf = c_void_p(call("conf_new", c_void_p))
        call("conf_set", c_int, conf, b"log_level", b"0", why, c_size_t(512))
        self.handle = c_void_p(call("new", c_void_p, 0, conf, why, c_size_t(512)))
        self.cluster = c_void_p(call("mock_cluster_new", c_void_p, self.handle, BROKERS))
        self.brokers = call("mock_cluster_bootstraps", c_char_p, self.cluster).decode()
        return self

    def __exit__(self, *_):
        call("mock_cluster_destroy", None, self.cluster)
        call("destroy", None, self.handle)

    def create(self, topic, partitions=3):
        """Returns the topic's URL."""
        call("mock_topic_create", c_int, self.cluster, topic.encode(), partitions, 1)
        return f"kafka://{self.brokers}/{topic}"

    def set_up(self, is_up, brokers=range(1, BROKERS + 1)):
        for broker in brokers:
            with SPAWNING:
                call("mock_broker_set_" + ("up" if is_up else "down"), c_int, self.cluster, broker)

    def hang(self, seconds):
        """The brokers keep their connections, but each answer comes late."""
        for broker in range(1, BROKERS + 1):
            call("mock_broker_set_rtt", c_int, self.cluster, broker, seconds * 1000)

    def fail_next(self, request, error):
        call("mock_push_request_errors_array", None, self.cluster, request, c_size_t(1),
             (c_int * 1)(error))

    def delay_next(self, request, seconds):
        for broker in range(1, BROKERS + 1):
            call("mock_broker_push_request_error_rtts", c_int, self.cluster, broker, request,
                 c_size_t(1), 0, seconds * 1000)

    def fail_topic(self, topic, error):
        call("mock_topic_set_error", None, self.cluster, topic.encode(), error)

    def set_leader(self, topic, partition, broker):
        """The broker -1 is none."""
        call("mock_partition_set_leader", c_int, self.cluster, topic.encode(), partition, broker)


class RefusingBroker(socketserver.StreamRequestHandler):
    """Refuses each log-in. The mock cluster has no SASL."""

    ANSWERS = {
        API_VERSIONS: struct.pack(">hb", 0, 4) + b"".join(
            struct.pack(">hhhb", request, 0, newest, 0) for request, newest in
            ((SASL_HANDSHAKE, 1), (API_VERSIONS, 3), (SASL_AUTHENTICATE, 0))) + bytes(5),
        SASL_HANDSHAKE: struct.pack(">hi", 0, 0),
        SASL_AUTHENTICATE: struct.pack(">hh19si", 58, 19, b"invalid credentials", 0)}

    def handle(self):
        with contextlib.suppress(ConnectionError):
            while size := self.rfile.read(4):
                request = self.rfile.read(int.from_bytes(size, "big"))
                answer = request[4:8] + self.ANSWERS[request[1]]
                self.wfile.write(struct.pack(">i", len(answer)) + answer)
