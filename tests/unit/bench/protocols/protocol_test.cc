#include "bench/protocols/protocol.h"

#include <doctest/doctest.h>

using namespace coterie;
using namespace coterie::bench;

namespace {

/// Gives the bytes to the protocol one by one, so that it sees every possible incomplete message.
/// Returns the answers that it found.
std::vector<Answer> answers_of(Protocol& protocol, std::string_view bytes) {
  std::vector<Answer> out;
  for (const char byte : bytes) {
    protocol.feed({&byte, 1});
    const auto answer = protocol.next();
    REQUIRE(answer);
    if (*answer) out.push_back(**answer);
  }
  return out;
}

enum class Http2 : char { data = 0, headers = 1, settings = 4, window_update = 8 };

std::string http2_frame(Http2 type, char stream, const std::string& payload, char flags = 0) {
  const auto high = static_cast<char>(payload.size() >> 8);
  const auto low = static_cast<char>(payload.size());
  return std::string{0, high, low, static_cast<char>(type), flags, 0, 0, 0, stream} + payload;
}

/// Returns the frame that begins an answer, with the HTTP status 200.
std::string grpc_head(char stream) {
  constexpr char ends_headers = 4;
  return http2_frame(Http2::headers, stream, "\x88", ends_headers);
}

std::string grpc_answer(char stream, const std::string& message, char status) {
  constexpr char ends_stream = 5;
  const std::string trailer = std::string("\0\x0bgrpc-status\x01", 14) + status;
  return grpc_head(stream) + http2_frame(Http2::data, stream, message) +
         http2_frame(Http2::headers, stream, trailer, ends_stream);
}

}  // namespace

TEST_CASE("Redis' protocol") {
  const auto protocol = resp_protocol();
  std::string out;
  protocol->read("key", out);
  protocol->write("key", "a\r\nb", out);
  CHECK(out == "*2\r\n$3\r\nGET\r\n$3\r\nkey\r\n*3\r\n$3\r\nSET\r\n$3\r\nkey\r\n$4\r\na\r\nb\r\n");
  const auto answers = answers_of(*protocol, "$3\r\nabc\r\n$-1\r\n+OK\r\n-ERR no\r\n");
  REQUIRE(answers.size() == 4);
  CHECK_FALSE(answers[0].is_missing);
  CHECK(answers[1].is_missing);
  CHECK_FALSE(answers[2].is_missing);
  CHECK(answers[3].refusal == "ERR no");
  protocol->feed("?what\r\n");
  CHECK_FALSE(protocol->next());
}

TEST_CASE("the slots of a Redis cluster") {
  // The specification of Redis Cluster says that CRC16("123456789") is 0x31c3.
  CHECK(redis_slot("123456789") == 0x31c3 % 16384);
  CHECK(redis_slot("") == 0);
}

TEST_CASE("memcached's meta protocol") {
  const auto protocol = memcache_protocol();
  std::string out;
  protocol->read("key", out);
  protocol->write("key", "abc", out);
  CHECK(out == "mg key v\r\nms key 3\r\nabc\r\n");
  const auto answers =
      answers_of(*protocol, "VA 4\r\n\r\n\r\n\r\nEN\r\nHD\r\nSERVER_ERROR out of memory\r\n");
  REQUIRE(answers.size() == 4);
  CHECK_FALSE(answers[0].is_missing);
  CHECK(answers[1].is_missing);
  CHECK_FALSE(answers[2].refusal);
  CHECK(answers[3].refusal == "SERVER_ERROR out of memory");
  protocol->feed("VA x\r\n");
  CHECK_FALSE(protocol->next());
}

TEST_CASE("the HTTP port: a value, a write, a missing key and a missing bucket") {
  const auto protocol = http_protocol("b");
  std::string out;
  protocol->write("a/b", "abc", out);
  CHECK(out.starts_with("PUT /v1/buckets/b/keys/a%2Fb HTTP/1.1\r\n"));
  CHECK(out.ends_with("Content-Length: 3\r\n\r\nabc"));
  const auto answers =
      answers_of(*protocol,
                 "HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\n\r\n\r\n"
                 "HTTP/1.1 204 No Content\r\n\r\n"
                 "HTTP/1.1 404 Not Found\r\nContent-Length: 11\r\n\r\n\"not_found\""
                 "HTTP/1.1 404 Not Found\r\nContent-Length: 14\r\n\r\nunknown_bucket");
  REQUIRE(answers.size() == 4);
  CHECK_FALSE(answers[0].is_missing);
  CHECK_FALSE(answers[1].refusal);
  CHECK(answers[2].is_missing);
  CHECK(answers[3].refusal == "unknown_bucket");
}

TEST_CASE("etcd's gRPC: a found key, a missing key and a refusal") {
  const auto protocol = etcd_grpc_protocol();
  std::string out;
  for (int i = 0; i < 3; ++i) protocol->read("abc", out);
  CHECK(
      out.ends_with("\x0a\x03"
                    "abc"));
  const std::string only_header("\0\0\0\0\x02\x0a\0", 7);
  const auto answers = answers_of(
      *protocol, http2_frame(Http2::settings, 0, "") + grpc_answer(1, only_header + "more", '0') +
                     grpc_answer(3, only_header, '0') + grpc_answer(5, "", '8'));
  REQUIRE(answers.size() == 3);
  CHECK_FALSE(answers[0].is_missing);
  CHECK_FALSE(answers[0].refusal);
  CHECK(answers[1].is_missing);
  CHECK(answers[2].refusal);
}

TEST_CASE("etcd's gRPC: a large request goes on when the server widens the window") {
  const auto protocol = etcd_grpc_protocol();
  std::string out;
  protocol->write("key", std::string(100'000, 'v') + "end", out);
  CHECK_FALSE(out.ends_with("end"));
  const std::string wider("\0\x01\0\0", 4);
  protocol->feed(http2_frame(Http2::settings, 0, "") + http2_frame(Http2::window_update, 0, wider) +
                 http2_frame(Http2::window_update, 1, wider));
  protocol->resume(out);
  CHECK(out.ends_with("end"));
}

TEST_CASE("etcd's gRPC: only a large answer is acknowledged before the next request") {
  const auto protocol = etcd_grpc_protocol();
  std::string out;
  protocol->read("key", out);
  out.clear();
  protocol->feed(http2_frame(Http2::settings, 0, "") + grpc_head(1));
  protocol->resume(out);
  CHECK(out.empty());
  for (int i = 0; i < 3; ++i) protocol->feed(http2_frame(Http2::data, 1, std::string(16'000, 'v')));
  protocol->resume(out);
  CHECK(out.contains(http2_frame(Http2::window_update, 1, "size").substr(0, 9)));
}
