#include "bench/protocols/protocol.h"

#include <array>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "bench/protocols/mongo_message.h"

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

TEST_CASE("CouchDB's protocol takes only status 201 for a successful write") {
  const auto protocol = couch_protocol();
  std::string out;
  protocol->replace("key", std::string("\0\"\xff", 3), "1-a", out);
  CHECK(out.starts_with("PUT /bench/key HTTP/1.1\r\n"));
  CHECK(out.contains("\r\nIf-Match: 1-a\r\n"));
  CHECK(out.ends_with("Content-Length: 15\r\n\r\n{\"value\":\"aiv\"}"));
  for (int i = 0; i < 4; ++i) protocol->write("key", "v", out);
  for (int i = 0; i < 2; ++i) protocol->read("key", out);
  const std::string missing = "HTTP/1.1 404 No\r\nContent-Length: 11\r\n\r\n\"not_found\"";
  const auto answers =
      answers_of(*protocol,
                 "HTTP/1.1 201 Created\r\nETag: \"2-b\"\r\n\r\n"
                 "HTTP/1.1 202 Accepted\r\nETag: \"3-c\"\r\n\r\n"
                 "HTTP/1.1 409 Conflict\r\n\r\nHTTP/1.1 200 OK\r\n\r\n" +
                     missing + missing + "HTTP/1.1 200 OK\r\nETag: \"4-d\"\r\n\r\n");
  REQUIRE(answers.size() == 7);
  CHECK(answers[0].revision == "2-b");
  CHECK(answers[6].revision == "4-d");
  for (std::size_t i = 0; i < answers.size(); ++i) {
    CAPTURE(i);
    CHECK(answers[i].refusal.has_value() == (i >= 1 && i <= 4));
    CHECK(answers[i].is_conflict == (i == 1 || i == 2));
    CHECK(answers[i].is_missing == (i == 5));
  }
  protocol->feed(missing);
  CHECK_FALSE(protocol->next());
}

TEST_CASE("BSON is written as its specification shows, and values of other types are skipped") {
  using namespace std::string_literals;
  CHECK(BsonDocument().text("hello", "world").bytes() ==
        "\x16\0\0\0\x02hello\0\x06\0\0\0world\0\0"s);
  // A timestamp, an object id, a date, a null, a 64-bit zero and the double 1.0.
  const std::string bytes =
      "\x43\0\0\0\x11t\0........\x07o\0............\x09w\0........\x0an\0"
      "\x12z\0\0\0\0\0\0\0\0\0\x01k\0\0\0\0\0\0\0\xf0\x3f\0"s;
  const BsonValue document = BsonValue::of_document(bytes);
  CHECK(document["k"].is_true());
  CHECK(document["z"].exists());
  CHECK_FALSE(document["z"].is_true());
  CHECK_FALSE(document["t"].is_true());
  CHECK_FALSE(document["t"]["t"].exists());
  CHECK_FALSE(document["absent"].exists());
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    CHECK_FALSE(BsonValue::of_document(bytes.substr(0, size)).exists());
  }
  // With a fitting length and end, a cut document is whole only if the cut is between two fields.
  std::vector<std::size_t> whole;
  for (std::size_t size = 4; size < bytes.size(); ++size) {
    std::string cut = bytes.substr(0, size) + '\0';
    cut[0] = static_cast<char>(cut.size());
    if (BsonValue::of_document(cut).exists()) whole.push_back(size);
  }
  CHECK(whole == std::vector<std::size_t>{4, 15, 30, 41, 44, 55, 66});
  CHECK_FALSE(BsonValue::of_document("\x0c\0\0\0\x02s\0\xff\xff\xff\xff\0"s).exists());
}

TEST_CASE("MongoDB's requests ask for a majority") {
  const auto protocol = mongo_protocol();
  constexpr std::size_t head_bytes = 21;
  std::string write;
  protocol->write("key", "value", write);
  const BsonValue update = BsonValue::of_document(std::string_view(write).substr(head_bytes));
  CHECK(update["updates"]["0"]["q"]["_id"].text() == "key");
  CHECK(update["writeConcern"]["w"].text() == "majority");
  CHECK(update["writeConcern"]["j"].is_true());
  std::string read;
  protocol->read("key", read);
  const BsonValue find = BsonValue::of_document(std::string_view(read).substr(head_bytes));
  CHECK(find["filter"]["_id"].text() == "key");
  CHECK(find["readConcern"]["level"].text() == "majority");
}

TEST_CASE("MongoDB's replies may report a failure beside ok") {
  const auto ok = [] { return BsonDocument().number("ok", 1); };
  const auto batch = [&ok](std::span<const BsonDocument> found) {
    return mongo_message(ok().document("cursor", BsonDocument().array("firstBatch", found)));
  };
  const std::array error{BsonDocument().text("errmsg", "no")};
  const std::string found = batch(std::array{BsonDocument().binary("value", "v")});
  const auto answers = answers_of(*mongo_protocol(),
                                  mongo_message(ok()) + found + batch({}) +
                                      mongo_message(BsonDocument(error[0]).number("ok", 0)) +
                                      mongo_message(ok().array("writeErrors", error)) +
                                      mongo_message(ok().document("writeConcernError", error[0])));
  REQUIRE(answers.size() == 6);
  for (std::size_t i = 0; i < answers.size(); ++i) {
    CAPTURE(i);
    CHECK(answers[i].is_missing == (i == 2));
    CHECK(answers[i].refusal.value_or("") == (i >= 3 ? "no" : ""));
  }
  CHECK_FALSE(first_mongo_reply(mongo_message(BsonDocument())));
  // The length, the operation, the flags, the section, and the length and the end of the body.
  for (const std::size_t at : std::array<std::size_t, 6>{3, 12, 16, 20, 21, found.size() - 1}) {
    std::string damaged = found;
    damaged[at] = '\x7f';
    CHECK_FALSE(first_mongo_reply(damaged));
  }
}
