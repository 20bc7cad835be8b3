#include "redis_formats/records.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <utility>

#include "base/codec.h"
#include "base/hash.h"

namespace coterie::redis {
namespace {

constexpr std::uint64_t score_sign = 1ULL << 63;

Bytes head_key_from(std::uint64_t hash, BytesView key) {
  Bytes out(head_prefix_bytes + key.size(), key_mark);
  RoomyWriter writer(out.data() + 1);
  writer.u64(std::byteswap(hash));  // big-endian, so that the heads sort by their hashes
  writer.raw(key);
  return out;
}

}  // namespace

std::string_view name_of(Type type) {
  switch (type) {
    case Type::string:
      return "string";
    case Type::list:
      return "list";
    case Type::set:
      return "set";
    case Type::hash:
      return "hash";
    case Type::sorted_set:
      return "zset";
    case Type::stream:
      return "stream";
  }
  return "none";
}

Bytes head_prefix(std::uint64_t hash) {
  return head_key_from(hash, {});
}

Bytes head_key(BytesView key) {
  return head_key_from(hash64(key), key);
}

Bytes element_prefix(std::uint64_t object) {
  const auto bytes = static_cast<std::uint8_t>((std::bit_width(object) + 7) / 8);
  Bytes out(1, element_mark);
  out += static_cast<char>(bytes);
  for (unsigned left = bytes; left > 0; --left) {
    out += static_cast<char>(object >> (8 * (left - 1)) & 0xff);
  }
  return out;
}

Bytes collection_head(Type type, std::uint64_t object) {
  Bytes out;
  ByteWriter writer(out);
  writer.u8(std::to_underlying(type));
  writer.varint(object);
  return out;
}

Bytes hash_head(std::uint64_t object, const ExpiringFields& fields) {
  Bytes out = collection_head(Type::hash, object);
  ByteWriter writer(out);
  writer.varint(fields.key_ms);
  writer.u64(fields.first_ms);  // reads change this time, and must not make the head grow
  writer.varint(fields.last_ms);
  return out;
}

std::optional<Head> head_in(BytesView sort_key, BytesView value) {
  if (sort_key.size() < head_prefix_bytes || sort_key[0] != key_mark || value.empty()) {
    return std::nullopt;
  }
  const BytesView key = sort_key.substr(head_prefix_bytes);
  if (!sort_key.starts_with(head_prefix(hash64(key)))) return std::nullopt;
  return decode_head(key, value);
}

Head decode_head(BytesView key, BytesView value) {
  ByteReader reader(value);
  Head head{.key = key, .type = static_cast<Type>(reader.u8())};
  if (head.type == Type::string) {
    head.length = reader.left();
    head.text = reader.raw(head.length);
    return head;
  }
  head.object = reader.varint();
  if (head.type == Type::hash && reader.left() != 0) {
    head.fields = ExpiringFields{reader.varint(), reader.u64(), reader.varint()};
  }
  if (value.starts_with(chunked_string_mark)) {
    head.type = Type::string;
    head.length = std::min<std::uint64_t>(reader.varint(), longest_string_bytes);
  }
  return head;
}

std::optional<ElementKey> element_in(BytesView sort_key) {
  ByteReader reader(sort_key);
  if (reader.u8() != element_mark) return std::nullopt;
  const unsigned bytes = reader.u8();
  if (bytes > sizeof(std::uint64_t)) return std::nullopt;
  std::uint64_t object = 0;
  for (unsigned left = bytes; left > 0; --left) object = object << 8 | reader.u8();
  if (!reader.ok()) return std::nullopt;
  return ElementKey{.object = object, .key = reader.raw(reader.left())};
}

Bytes member_key(BytesView name) {
  Bytes key;
  ByteWriter(key).u64_sorted(hash64(name) >> (64 - member_cursor_bits));
  key += name;
  return key;
}

Bytes rank_key(double score, BytesView name) {
  Bytes key = '\1' + encode_score(score);
  key += name;
  return key;
}

Bytes encode_score(double score) {
  const auto bits = std::bit_cast<std::uint64_t>(score == 0 ? 0.0 : score);
  Bytes out;
  ByteWriter(out).u64_sorted((bits & score_sign) != 0 ? ~bits : bits | score_sign);
  return out;
}

double decode_score(BytesView bytes) {
  const std::uint64_t bits = ByteReader(bytes).u64_sorted();
  const auto score = std::bit_cast<double>((bits & score_sign) != 0 ? bits ^ score_sign : ~bits);
  // A missing record reads as empty bytes, which decode to NaN. NaN cannot be sorted, so use 0.
  return std::isnan(score) ? 0 : score;
}

std::string to_text(StreamId id) {
  return std::to_string(id.ms) + '-' + std::to_string(id.sequence);
}

void write_id(ByteWriter& writer, StreamId id) {
  writer.u64_sorted(id.ms);
  writer.u64_sorted(id.sequence);
}

StreamId read_id(ByteReader& reader) {
  return {reader.u64_sorted(), reader.u64_sorted()};
}

}  // namespace coterie::redis
