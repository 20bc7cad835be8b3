#include "node/feed/note_format.h"

#include <utility>

#include "base/codec.h"
#include "base/hash.h"

namespace coterie::feed {
namespace {

/// The first byte of a note's key. Hints begin with lower ones (transfer::HintKind).
constexpr std::uint8_t note_kind = 3;
constexpr std::uint8_t note_format = 1;

void add_checksum(Bytes& value, BytesView key) {
  ByteWriter(value).u64(hash64(value, hash64(key)));
}

/// Returns the bytes between the format and the checksum, if both are right.
std::optional<BytesView> checked_body(BytesView key, BytesView value) {
  if (value.size() <= sizeof(std::uint64_t) || value[0] != note_format) return std::nullopt;
  const BytesView covered = value.substr(0, value.size() - sizeof(std::uint64_t));
  const std::uint64_t checksum = ByteReader(value.substr(covered.size())).u64();
  if (checksum != hash64(covered, hash64(key))) return std::nullopt;
  return covered.substr(1);
}

}  // namespace

void write_note_key(Bytes& out, NoteName name) {
  out.clear();
  ByteWriter writer(out);
  writer.u8(note_kind);
  writer.u64_sorted(name.log);
  writer.u64_sorted(name.number);
}

Bytes note_key(NoteName name) {
  Bytes out;
  write_note_key(out, name);
  return out;
}

NoteName name_in(BytesView key) {
  ByteReader reader(key);
  (void)reader.u8();
  return {.log = reader.u64_sorted(), .number = reader.u64_sorted()};
}

void write_note(Bytes& out, BytesView key, const StoredNote& stored) {
  out.clear();
  ByteWriter writer(out);
  writer.u8(note_format);
  writer.u64(stored.mark.stamp);
  writer.varint(stored.mark.bytes);
  writer.varint(stored.time_ms);
  writer.varint(stored.partition.value);
  writer.sized(stored.note.partition_key);
  writer.sized(stored.note.sort_key);
  writer.u64(stored.note.digest);
  writer.varint(stored.note.revision);
  writer.u8(stored.note.flags);
  add_checksum(out, key);
}

std::optional<StoredNote> decode_note(BytesView key, BytesView value) {
  const auto body = checked_body(key, value);
  if (!body) return std::nullopt;
  ByteReader reader(*body);
  const StoredNote out{
      .mark = {.number = name_in(key).number, .stamp = reader.u64(), .bytes = reader.varint()},
      .time_ms = reader.varint(),
      .partition = PartitionId{static_cast<std::uint32_t>(reader.varint())},
      .note = {.partition_key = reader.sized(),
               .sort_key = reader.sized(),
               .digest = reader.u64(),
               .revision = reader.varint(),
               .flags = reader.u8()}};
  return reader.finished() ? std::optional(out) : std::nullopt;
}

Bytes encode_head(BytesView key, const LogHead& head) {
  Bytes out;
  ByteWriter writer(out);
  writer.u8(note_format);
  writer.u32(head.bucket.value);
  writer.varint(head.since);
  writer.u8(std::to_underlying(head.origin));
  writer.u64(head.power_loss);
  writer.varint(head.dropped.number);
  writer.u64(head.dropped.stamp);
  writer.varint(head.dropped.bytes);
  add_checksum(out, key);
  return out;
}

std::optional<LogHead> decode_head(BytesView key, BytesView value) {
  const auto body = checked_body(key, value);
  if (!body) return std::nullopt;
  ByteReader reader(*body);
  const LogHead out{
      .bucket = BucketId{reader.u32()},
      .since = reader.varint(),
      .origin = Origin{reader.u8()},
      .power_loss = reader.u64(),
      .dropped = {.number = reader.varint(), .stamp = reader.u64(), .bytes = reader.varint()}};
  return reader.finished() && out.origin <= Origin::broken ? std::optional(out) : std::nullopt;
}

}  // namespace coterie::feed
