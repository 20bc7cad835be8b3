#include "node/registers/redis/request.h"

#include <utility>

#include "base/codec.h"

namespace coterie::redis {
namespace {

constexpr std::uint8_t format = 1;
constexpr std::uint8_t transaction_bit = 1;
constexpr std::uint8_t only_reads_bit = 2;
constexpr std::uint8_t whole_database_bit = 4;

}  // namespace

Bytes encode(const Request& request) {
  Bytes out;
  ByteWriter writer(out);
  writer.u8(format);
  writer.u8(std::to_underlying(request.version));
  writer.u8(static_cast<std::uint8_t>((request.is_transaction ? transaction_bit : 0) |
                                      (request.only_reads ? only_reads_bit : 0) |
                                      (request.is_whole_database ? whole_database_bit : 0)));
  writer.u64(request.seed);
  writer.varint(request.watched.size());
  for (const auto& watched : request.watched) {
    writer.sized(watched.key);
    writer.varint(watched.revision);
  }
  writer.varint(request.commands.size());
  for (const auto& words : request.commands) {
    writer.varint(words.size());
    for (const BytesView word : words) writer.sized(word);
  }
  return out;
}

Result<Request> decode_request(BytesView bytes) {
  ByteReader reader(bytes);
  Request out;
  const bool is_known = reader.u8() == format;
  const std::uint8_t version = reader.u8();
  const std::uint8_t bits = reader.u8();
  out.version = static_cast<Version>(version);
  out.is_transaction = (bits & transaction_bit) != 0;
  out.only_reads = (bits & only_reads_bit) != 0;
  out.is_whole_database = (bits & whole_database_bit) != 0;
  out.seed = reader.u64();
  for (std::uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
    const BytesView key = reader.sized();
    out.watched.push_back({.key = key, .revision = reader.varint()});
  }
  for (std::uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
    auto& words = out.commands.emplace_back();
    for (std::uint64_t more = reader.varint(); more > 0 && reader.ok(); --more) {
      words.push_back(reader.sized());
    }
    if (words.empty()) return fail(ErrorCode::invalid_argument, "a Redis command has no name");
  }
  const bool is_version = version == std::to_underlying(Version::resp2) ||
                          version == std::to_underlying(Version::resp3);
  if (!is_known || !is_version || !reader.finished()) {
    return fail(ErrorCode::invalid_argument, "the Redis commands are malformed");
  }
  return out;
}

Result<Answer> decode_answer(BytesView bytes) {
  if (bytes.empty()) return fail(ErrorCode::corrupt, "the answer to a Redis command is empty");
  return Answer{.must_wait = bytes[0] != 0, .reply = bytes.substr(1)};
}

}  // namespace coterie::redis
