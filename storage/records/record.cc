#include "storage/records/record.h"

#include <algorithm>
#include <cstddef>
#include <span>
#include <utility>

#include "base/check.h"
#include "base/codec.h"
#include "base/hash.h"
#include "base/limits.h"
#include "base/spare_buffers.h"

namespace coterie {
namespace {

constexpr std::size_t checksum_bytes = 8;
constexpr std::size_t head_bytes = 2;

constexpr std::uint8_t flag_delete = 1;
constexpr std::uint8_t flag_expires = 2;
constexpr std::uint8_t flag_request = 4;
constexpr std::uint8_t flags_known = flag_delete | flag_expires | flag_request;

// The minimum encoded size of each kind of entry. The decoder uses these sizes to reject an entry
// count that is too large for the remaining input.
constexpr std::size_t dot_least = 2;
constexpr std::size_t content_least = 10;
constexpr std::size_t field_least = 2;
/// The maximum size of a sibling's content without its value: flags, times, request and size.
constexpr std::size_t bare_content_most = 1 + 8 + 10 + 16 + 1;

// Each use of the hash has its own seed, so that a hash made for one use is not valid for another.
constexpr std::uint64_t checksum_seed = 0x636f746572696531;
constexpr std::uint64_t digest_seed = 0x636f746572696532;

std::size_t sized_bytes(BytesView bytes) {
  return varint_bytes(bytes.size()) + bytes.size();
}

/// Finds the index of each sibling's actor in a record's context. Siblings and context are both
/// sorted by actor, so each search continues where the last one stopped.
class ActorPlaces {
 public:
  explicit ActorPlaces(const VersionVector& context) : entries_(context.entries()) {}

  std::size_t of(const Dot& dot) {
    check(last_ < dot, "a record's siblings ascend, and no two have one dot");
    last_ = dot;
    while (place_ < entries_.size() && entries_[place_].first < dot.actor) ++place_;
    check(place_ < entries_.size() && entries_[place_].first == dot.actor &&
              dot.sequence <= entries_[place_].second,
          "a record's context covers its siblings");
    return place_;
  }

 private:
  std::span<const VersionVector::Entry> entries_;
  std::size_t place_ = 0;
  Dot last_;
};

std::size_t version_bytes(const Record& record) {
  std::size_t size = varint_bytes(record.context.size()) + varint_bytes(record.siblings.size()) +
                     varint_bytes(record.optional_fields.size());
  for (const auto& [actor, sequence] : record.context.entries()) size += 8 + varint_bytes(sequence);
  ActorPlaces places(record.context);
  for (const Sibling& sibling : record.siblings) {
    size += varint_bytes(places.of(sibling.dot)) + varint_bytes(sibling.dot.sequence);
  }
  for (const OptionalField& field : record.optional_fields) size += 1 + sized_bytes(field.bytes);
  return size;
}

void write_version(RoomyWriter& writer, const Record& record) {
  record.context.write(writer);
  writer.varint(record.siblings.size());
  ActorPlaces places(record.context);
  for (const Sibling& sibling : record.siblings) {
    writer.varint(places.of(sibling.dot));
    writer.varint(sibling.dot.sequence);
  }
  writer.varint(record.optional_fields.size());
  for (const OptionalField& field : record.optional_fields) {
    writer.u8(field.type);
    writer.sized(field.bytes);
  }
}

std::uint8_t flags_of(const Sibling& sibling) {
  std::uint8_t flags = 0;
  if (sibling.is_delete) flags |= flag_delete;
  if (sibling.expires_ms != 0) flags |= flag_expires;
  if (!sibling.request.is_zero()) flags |= flag_request;
  return flags;
}

std::size_t content_bytes(const Sibling& sibling) {
  std::size_t size = 1 + 8 + sized_bytes(sibling.value);
  if (sibling.expires_ms != 0) size += varint_bytes(sibling.expires_ms);
  if (!sibling.request.is_zero()) size += 16;
  return size;
}

void write_content(RoomyWriter& writer, const Sibling& sibling) {
  writer.u8(flags_of(sibling));
  writer.u64(sibling.timestamp.value);
  if (sibling.expires_ms != 0) writer.varint(sibling.expires_ms);
  if (!sibling.request.is_zero()) {
    writer.u64(sibling.request.high);
    writer.u64(sibling.request.low);
  }
  writer.sized(sibling.value);
}

bool read_fields(ByteReader& reader, Record& record) {
  const std::uint64_t count = reader.varint();
  if (count > reader.left() / field_least) return false;
  record.optional_fields.reserve(count);
  for (std::uint64_t i = 0; i < count; ++i) {
    const std::uint8_t type = reader.u8();
    const OptionalField field{.type = type, .bytes = reader.sized()};
    if (i > 0 && field <= record.optional_fields.back()) return false;
    record.optional_fields.push_back(field);
  }
  return reader.ok();
}

bool read_content(ByteReader& reader, Sibling& sibling) {
  const std::uint8_t flags = reader.u8();
  if ((flags & ~flags_known) != 0) return false;
  sibling.is_delete = (flags & flag_delete) != 0;
  sibling.timestamp.value = reader.u64();
  if ((flags & flag_expires) != 0) sibling.expires_ms = reader.varint();
  if ((flags & flag_request) != 0) {
    sibling.request.high = reader.u64();
    sibling.request.low = reader.u64();
  }
  sibling.value = reader.sized();
  // The flags say which optional fields follow. Refuse a flag that is set for an empty field,
  // because each record must have exactly one encoding.
  return reader.ok() && flags_of(sibling) == flags;
}

/// Reads the dot that follows `dot`, and replaces `dot` by it.
bool read_next_dot(ByteReader& reader, std::span<const VersionVector::Entry> actors, Dot& dot) {
  const std::uint64_t place = reader.varint();
  const std::uint64_t sequence = reader.varint();
  if (place >= actors.size() || sequence == 0 || sequence > actors[place].second) return false;
  const Dot next{.actor = actors[place].first, .sequence = sequence};
  return std::exchange(dot, next) < next;
}

/// Reads each sibling's dot and content together, so that `record.siblings` is filled in one pass.
bool read_siblings(ByteReader& dots, ByteReader& contents, Record& record) {
  const std::uint64_t count = dots.varint();
  if (count > dots.left() / dot_least || count > contents.left() / content_least) return false;
  const auto actors = record.context.entries();
  record.siblings.reserve(count);
  Dot dot;
  for (std::uint64_t i = 0; i < count; ++i) {
    if (!read_next_dot(dots, actors, dot)) return false;
    record.siblings.resize(i + 1);
    record.siblings.back().dot = dot;
    if (!read_content(contents, record.siblings.back())) return false;
  }
  return dots.ok();
}

bool read_record(BytesView body, Record& record) {
  ByteReader reader(body);
  ByteReader version(reader.sized());
  return reader.ok() && record.context.read(version) && read_siblings(version, reader, record) &&
         read_fields(version, record) && version.finished() && reader.finished();
}

/// Checks a record like read_record(), and writes the contents of its siblings without their
/// values.
[[gnu::flatten]] bool write_bare_contents(RoomyWriter& writer, ByteReader version,
                                          ByteReader contents) {
  Record head;
  if (!head.context.read(version)) return false;
  Dot dot;
  for (std::uint64_t left = version.varint(); left > 0; --left) {
    Sibling sibling;
    if (!read_next_dot(version, head.context.entries(), dot)) return false;
    if (!read_content(contents, sibling)) return false;
    sibling.value = {};
    write_content(writer, sibling);
  }
  return read_fields(version, head) && version.finished() && contents.finished();
}

/// Decodes the bytes between a record's kind and its checksum. `malformed` is the error's message.
[[gnu::flatten]] Result<Record> decode_body(BytesView body, const char* malformed) {
  // With a single return, the record is built in its final place and never moved.
  Result<Record> out;
  if (!read_record(body, *out)) out = fail(ErrorCode::corrupt, malformed);
  return out;
}

std::uint64_t digest_of_version(BytesView version) {
  return version.empty() ? 0 : std::max<std::uint64_t>(1, hash64(version, digest_seed));
}

}  // namespace

std::uint64_t record_checksum(BytesView key, BytesView body) {
  return hash64(body, hash64(key, checksum_seed));
}

Result<OpenedRecord> open_record(BytesView key, BytesView bytes) {
  if (bytes.size() < head_bytes + checksum_bytes) {
    return fail(ErrorCode::corrupt, "the record is incomplete");
  }
  ByteReader whole(bytes);
  const BytesView body = whole.raw(bytes.size() - checksum_bytes);
  if (whole.u64() != record_checksum(key, body)) {
    return fail(ErrorCode::corrupt, "the checksum of the record is wrong");
  }
  ByteReader reader(body);
  const std::uint8_t format = reader.u8();
  const std::uint8_t kind = reader.u8();
  if (format != record_format || kind > std::to_underlying(RecordKind::contents)) {
    return fail(ErrorCode::unsupported_version, "a newer coterie-node wrote the record: format " +
                                                    std::to_string(format) + ", kind " +
                                                    std::to_string(kind));
  }
  return OpenedRecord{.kind = static_cast<RecordKind>(kind), .rest = reader.raw(reader.left())};
}

Bytes encode_record(BytesView key, const Record& record) {
  check(record.context.size() <= limits::context_actors, "a context has at most context_actors");
  const std::size_t version = version_bytes(record);
  std::size_t size = head_bytes + varint_bytes(version) + version + checksum_bytes;
  for (const Sibling& sibling : record.siblings) size += content_bytes(sibling);

  Bytes out = spare_buffer();
  out.resize_and_overwrite(size, [&](char* begin, std::size_t) {
    RoomyWriter writer(begin);
    writer.u8(record_format);
    writer.u8(std::to_underlying(RecordKind::versions));
    writer.varint(version);
    write_version(writer, record);
    for (const Sibling& sibling : record.siblings) write_content(writer, sibling);
    writer.u64(record_checksum(key, {begin, size - checksum_bytes}));
    check(writer.at() == begin + size, "a record's size is known before it is written");
    return size;
  });
  return out;
}

Result<Record> decode_record(BytesView key, BytesView bytes) {
  const auto opened = open_record(key, bytes);
  if (!opened) return std::unexpected(opened.error());
  if (opened->kind != RecordKind::versions) {
    return fail(ErrorCode::unsupported_version, "the record belongs to a linearizable bucket");
  }
  return decode_body(opened->rest, "the record is malformed although its checksum is right");
}

Result<Record> decode_checked_record(BytesView bytes) {
  const char* const malformed = "the record is malformed, or is a register";
  ByteReader reader(bytes);
  const bool has_siblings = reader.u8() == record_format &&
                            reader.u8() == std::to_underlying(RecordKind::versions) &&
                            reader.left() >= checksum_bytes;
  if (!has_siblings) return fail(ErrorCode::corrupt, malformed);
  return decode_body(reader.raw(reader.left() - checksum_bytes), malformed);
}

Bytes outline_of(BytesView key, BytesView bytes) {
  if (bytes.size() < head_bytes + checksum_bytes) return {};
  const BytesView body = bytes.substr(0, bytes.size() - checksum_bytes);
  ByteReader reader(body);
  if (reader.u8() != record_format || reader.u8() != std::to_underlying(RecordKind::versions)) {
    return {};
  }
  const BytesView version = reader.sized();
  const BytesView head = body.substr(0, body.size() - reader.left());
  const std::size_t contents_most = version.size() / dot_least * bare_content_most;
  Bytes out = spare_buffer();
  const auto write = [&](char* begin, std::size_t) -> std::size_t {
    RoomyWriter writer(begin);
    writer.raw(head);
    if (!write_bare_contents(writer, ByteReader(version), reader)) return 0;
    const auto size = static_cast<std::size_t>(writer.at() - begin);
    writer.u64(record_checksum(key, {begin, size}));
    return size + checksum_bytes;
  };
  out.resize_and_overwrite(head.size() + std::min(reader.left(), contents_most) + checksum_bytes,
                           write);
  return out;
}

std::uint64_t digest(const Record& record) {
  Bytes version;
  version.resize_and_overwrite(version_bytes(record), [&](char* begin, std::size_t) {
    RoomyWriter writer(begin);
    write_version(writer, record);
    return writer.at() - begin;
  });
  return digest_of_version(version);
}

std::uint64_t digest_of_encoded(BytesView record) {
  ByteReader reader(record.substr(head_bytes));
  return digest_of_version(reader.sized());
}

Result<std::uint64_t> peek_digest(BytesView key, BytesView bytes) {
  const Result<OpenedRecord> opened = open_record(key, bytes);
  if (!opened) return std::unexpected(opened.error());
  ByteReader reader(opened->rest);
  const BytesView version = reader.sized();
  if (!reader.ok()) {
    return fail(ErrorCode::corrupt, "the record is malformed although its checksum is right");
  }
  return digest_of_version(version);
}

std::uint64_t leaf_hash(BytesView key, std::uint64_t record_digest) {
  if (record_digest == 0) return 0;
  return std::max<std::uint64_t>(1, hash64(key, record_digest));
}

}  // namespace coterie
