#include "node/ports/redis/formats/request.h"

#include <algorithm>
#include <utility>

#include "base/limits/redis_limits.h"
#include "base/spare_buffers.h"

namespace coterie::redis {
namespace {

constexpr std::uint8_t format = 1;
/// Requests with permits have their own format number, so that older nodes refuse them. Older nodes
/// would ignore a new flag bit, and run the commands unchecked.
constexpr std::uint8_t format_with_permits = 2;
/// This is added to the format number if the request has a tracker, for the same reason.
constexpr std::uint8_t tracker_format_bit = 64;
constexpr std::uint8_t transaction_bit = 1;
constexpr std::uint8_t only_reads_bit = 2;
constexpr std::uint8_t whole_database_bit = 4;
constexpr std::uint8_t waited_bit = 8;
constexpr std::uint8_t events_bit = 32;
constexpr std::uint8_t large_bit = 64;
// A node sets the next two bits only after all members support transactions.
constexpr std::uint8_t may_spread_bit = 16;
constexpr std::uint8_t spread_bit = 128;
// The flag bits of an encoded answer.
constexpr std::uint8_t must_wait_bit = 1;
constexpr std::uint8_t aborted_bit = 2;
constexpr std::uint8_t next_try_bit = 4;  // only for commands that older nodes never send
constexpr std::uint8_t contested_bit = 128;

}  // namespace

Bytes encode(const Request& request) {
  Bytes out = spare_buffer();
  ByteWriter writer(out);
  writer.u8(static_cast<std::uint8_t>((request.permits ? format_with_permits : format) |
                                      (request.tracker != 0 ? tracker_format_bit : 0)));
  writer.u8(std::to_underlying(request.version));
  writer.u8(static_cast<std::uint8_t>(
      (request.is_transaction ? transaction_bit : 0) | (request.only_reads ? only_reads_bit : 0) |
      (request.is_whole_database ? whole_database_bit : 0) |
      (request.may_spread ? may_spread_bit : 0) | (request.is_spread ? spread_bit : 0) |
      (request.wants_events ? events_bit : 0) | (request.has_waited ? waited_bit : 0) |
      (request.may_be_large ? large_bit : 0)));
  writer.u64(request.seed);
  if (request.permits) writer.sized(*request.permits);
  if (request.tracker != 0) writer.varint(request.tracker);
  writer.varint(request.watched.size());
  for (const auto& watched : request.watched) {
    writer.sized(watched.key);
    writer.varint(watched.revision);
  }
  for (const auto& words : request.commands) append_command(out, words);
  return out;
}

void append_command(Bytes& out, std::span<const BytesView> words) {
  ByteWriter writer(out);
  writer.varint(words.size());
  for (const BytesView word : words) writer.sized(word);
}

std::vector<BytesView> read_command(ByteReader& reader) {
  const std::uint64_t count = reader.varint();
  if (count > std::min(reader.left(), limits::redis_command_words)) return {};
  std::vector<BytesView> words(count);
  for (BytesView& word : words) word = reader.sized();
  return words;
}

bool only_reads(BytesView request) {
  return request.size() < 3 || (static_cast<std::uint8_t>(request[2]) & only_reads_bit) != 0;
}

Result<Request> decode_request(BytesView bytes) {
  ByteReader reader(bytes);
  Request out;
  const std::uint8_t first = reader.u8();
  const auto written_as = static_cast<std::uint8_t>(first & ~tracker_format_bit);
  const bool is_known = written_as == format || written_as == format_with_permits;
  const std::uint8_t version = reader.u8();
  const std::uint8_t bits = reader.u8();
  out.version = static_cast<Version>(version);
  out.is_transaction = (bits & transaction_bit) != 0;
  out.wants_events = (bits & events_bit) != 0;
  out.only_reads = (bits & only_reads_bit) != 0;
  out.is_whole_database = (bits & whole_database_bit) != 0;
  out.may_spread = (bits & may_spread_bit) != 0;
  out.is_spread = (bits & spread_bit) != 0;
  out.may_be_large = (bits & large_bit) != 0;
  out.has_waited = (bits & waited_bit) != 0;
  out.seed = reader.u64();
  if (written_as == format_with_permits) out.permits = reader.sized();
  if (first != written_as) out.tracker = reader.varint();
  for (std::uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
    const BytesView key = reader.sized();
    out.watched.push_back({.key = key, .revision = reader.varint()});
  }
  while (reader.ok() && reader.left() > 0) {
    const auto& words = out.commands.emplace_back(read_command(reader));
    if (words.empty()) return fail(ErrorCode::invalid_argument, "a Redis command has no name");
  }
  const bool is_version = version == std::to_underlying(Version::resp2) ||
                          version == std::to_underlying(Version::resp3);
  if (!is_known || !is_version || !reader.finished()) {
    return fail(ErrorCode::invalid_argument, "the Redis commands are malformed");
  }
  return out;
}

Bytes encode(const Answer& answer) {
  Bytes out;
  // Otherwise the bytes after a large reply would double the buffer.
  constexpr std::size_t number_bytes = 5;
  out.reserve(answer.reply.size() + answer.published.size() + answer.next_try.size() +
              (answer.replies.size() + 5) * number_bytes);
  ByteWriter writer(out);
  writer.u8(static_cast<std::uint8_t>(
      (answer.must_wait ? must_wait_bit : 0) | (answer.is_aborted ? aborted_bit : 0) |
      (answer.was_contested ? contested_bit : 0) | (answer.next_try.empty() ? 0 : next_try_bit)));
  writer.varint(answer.replies.size());
  for (const BytesView reply : answer.replies) writer.varint(reply.size());
  writer.sized(answer.reply);
  writer.sized(answer.published);
  if (!answer.next_try.empty()) writer.sized(answer.next_try);
  return out;
}

Result<Answer> decode_answer(BytesView bytes) {
  ByteReader reader(bytes);
  const std::uint8_t bits = reader.u8();
  SmallVector<std::size_t, 16> sizes;
  for (std::uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
    sizes.push_back(reader.varint());
  }
  Answer out;
  out.must_wait = (bits & must_wait_bit) != 0;
  out.was_contested = (bits & contested_bit) != 0;
  out.is_aborted = (bits & aborted_bit) != 0;
  out.reply = reader.sized();
  out.published = reader.sized();
  if ((bits & next_try_bit) != 0) out.next_try = reader.sized();
  if (!reader.finished() || !out.cut_replies(sizes)) {
    return fail(ErrorCode::internal, "the owner's answer is malformed");
  }
  return out;
}

bool Answer::cut_replies(std::span<const std::size_t> sizes) {
  replies.resize(sizes.size());
  std::size_t end = reply.size();
  for (std::size_t i = sizes.size(); i-- > 0;) {
    if (sizes[i] == 0 || sizes[i] > end) return false;
    end -= sizes[i];
    replies[i] = reply.substr(end, sizes[i]);
  }
  return true;
}

}  // namespace coterie::redis
