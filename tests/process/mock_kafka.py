"""The mock cluster of librdkafka, which runs on threads of this process and listens on loopback."""

import ctypes
from ctypes import c_char_p, c_int, c_size_t, c_void_p

LIBRARY = ctypes.CDLL("librdkafka.so.1")
BROKERS = 2
PRODUCE = 0  # the number of this request in Kafka's protocol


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

    def set_up(self, is_up):
        for broker in range(1, BROKERS + 1):
            call("mock_broker_set_" + ("up" if is_up else "down"), c_int, self.cluster, broker)

    def fail_next(self, request, error):
        call("mock_push_request_errors_array", None, self.cluster, request, c_size_t(1),
             (c_int * 1)(error))

    def fail_topic(self, topic, error):
        call("mock_topic_set_error", None, self.cluster, topic.encode(), error)
