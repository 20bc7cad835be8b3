#include "base/wire/backup.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/hash.h"
#include "base/limits.h"

namespace coterie::wire {
namespace {

template <class T>
Result<T> if_well_formed(bool is_well_formed, T value, const char* what) {
  if (is_well_formed) return value;
  return fail(ErrorCode::corrupt, std::string(what) + " is malformed");
}

bool read_kind(ByteReader& reader, ItemKind kind) {
  return reader.u8() == std::to_underlying(kind);
}

bool has_types(const SiblingViews& siblings) {
  return std::ranges::any_of(
      siblings, [](const SiblingView& sibling) { return sibling.type != ValueType::text; });
}

}  // namespace

Bytes begin_value(ItemKind kind) {
  return {static_cast<char>(kind)};
}

bool has_kind(BytesView value, ItemKind kind) {
  return value.starts_with(static_cast<char>(kind));
}

std::uint64_t item_hash(BytesView key, BytesView value) {
  return hash64(value, hash64(key));
}

Bytes encode_siblings(const SiblingViews& siblings) {
  const bool is_typed = has_types(siblings);
  Bytes out = begin_value(is_typed ? ItemKind::typed_values : ItemKind::siblings);
  ByteWriter writer(out);
  for (const SiblingView& sibling : siblings) {
    writer.sized(sibling.value);
    writer.u64(sibling.timestamp.value);
    writer.varint(sibling.expires_ms);
    if (is_typed) writer.u8(std::to_underlying(sibling.type));
  }
  return out;
}

Result<SiblingViews> decode_siblings(BytesView value) {
  ByteReader reader(value);
  const bool is_typed = has_kind(value, ItemKind::typed_values);
  bool is_known = read_kind(reader, is_typed ? ItemKind::typed_values : ItemKind::siblings);
  SiblingViews out;
  while (reader.ok() && reader.left() > 0 && out.size() < limits::siblings_a_frame) {
    out.push_back(
        {.value = reader.sized(), .timestamp = {reader.u64()}, .expires_ms = reader.varint()});
    if (is_typed) out.back().type = ValueType{reader.u8()};
    is_known = is_known && out.back().type <= ValueType::map;
  }
  const bool is_sound = is_known && reader.finished() && is_typed == has_types(out);
  return if_well_formed(is_sound, std::move(out), "a list of siblings");
}

Bytes encode(const RegisterHead& head) {
  Bytes out = begin_value(ItemKind::register_head);
  ByteWriter writer(out);
  writer.varint(head.revision);
  writer.varint(head.page_version);
  writer.varint(head.records);
  return out;
}

Result<RegisterHead> decode_register_head(BytesView value) {
  ByteReader reader(value);
  const bool is_kind = read_kind(reader, ItemKind::register_head);
  const RegisterHead out{
      .revision = reader.varint(), .page_version = reader.varint(), .records = reader.varint()};
  return if_well_formed(is_kind && reader.finished(), out, "the head of a register");
}

Bytes encode(const RegisterRecord& record) {
  Bytes out = begin_value(ItemKind::register_record);
  ByteWriter writer(out);
  writer.varint(record.expires_ms);
  writer.sized(record.owns);
  writer.raw(record.value);
  return out;
}

Result<RegisterRecord> decode_register_record(BytesView value) {
  ByteReader reader(value);
  const bool is_kind = read_kind(reader, ItemKind::register_record);
  const RegisterRecord out{
      .expires_ms = reader.varint(), .owns = reader.sized(), .value = reader.raw(reader.left())};
  return if_well_formed(is_kind && reader.finished(), out, "a record of a register");
}

void append_step(Bytes& patch, const PatchStep& step) {
  ByteWriter writer(patch);
  writer.varint(step.kept);
  writer.sized(step.key);
  if (step.kept == 0) writer.sized(step.value);
}

PatchStep read_step(ByteReader& reader) {
  PatchStep step{.kept = reader.varint(), .key = reader.sized()};
  if (step.kept == 0) step.value = reader.sized();
  return step;
}

Bytes encode(const BackupScan& scan) {
  Bytes out;
  ByteWriter writer(out);
  writer.sized(scan.from);
  writer.sized(scan.to);
  writer.varint(scan.buckets.size());
  for (const auto& bucket : scan.buckets) {
    writer.u32(bucket.id.value);
    writer.u8(std::to_underlying(bucket.resolver));
  }
  for (const std::uint64_t hash : scan.known) writer.u64(hash);
  return out;
}

Result<BackupScan> decode_backup_scan(BytesView bytes) {
  ByteReader reader(bytes);
  BackupScan out{.from = reader.sized(), .to = reader.sized()};
  const std::uint64_t buckets = reader.varint();
  bool fits = buckets <= limits::buckets && out.from.size() <= limits::stored_key_bytes + 1 &&
              out.to.size() <= limits::stored_key_bytes + 1;
  for (std::uint64_t i = 0; fits && i < buckets; ++i) {
    out.buckets.push_back({.id = BucketId{reader.u32()}, .resolver = Resolver{reader.u8()}});
    fits = out.buckets.back().resolver <= Resolver::merge;
  }
  while (reader.left() > 0 && out.known.size() < limits::scan_page_records) {
    out.known.push_back(reader.u64());
  }
  return if_well_formed(fits && reader.finished(), std::move(out), "the scan of a backup");
}

Bytes encode(const BackupPage& page) {
  Bytes out;
  ByteWriter writer(out);
  writer.sized(page.next);
  writer.varint(page.generation);
  writer.varint(page.bytes_read);
  writer.sized(page.confirmed);
  writer.sized(page.added);
  return out;
}

Result<BackupPage> decode_backup_page(BytesView bytes) {
  ByteReader reader(bytes);
  const BackupPage out{.next = reader.sized(),
                       .generation = reader.varint(),
                       .bytes_read = reader.varint(),
                       .confirmed = reader.sized(),
                       .added = reader.sized()};
  return if_well_formed(reader.finished(), out, "the page of a backup");
}

Bytes encode(const ChangesRead& read) {
  Bytes out;
  ByteWriter writer(out);
  writer.varint(read.page_version);
  writer.sized(read.from);
  writer.varint(read.bytes);
  return out;
}

Result<ChangesRead> decode_changes_read(BytesView bytes) {
  ByteReader reader(bytes);
  const ChangesRead out{
      .page_version = reader.varint(), .from = reader.sized(), .bytes = reader.varint()};
  return if_well_formed(reader.finished(), out, "the request for changed pages");
}

Bytes encode(const ChangesReply& reply) {
  Bytes out;
  ByteWriter writer(out);
  writer.sized(encode(reply.head));
  writer.sized(reply.next);
  writer.sized(reply.patch);
  return out;
}

Result<ChangesReply> decode_changes_reply(BytesView bytes) {
  ByteReader reader(bytes);
  const auto head = decode_register_head(reader.sized());
  if (!head) return std::unexpected(head.error());
  const ChangesReply out{.head = *head, .next = reader.sized(), .patch = reader.sized()};
  return if_well_formed(reader.finished(), out, "the answer with changed pages");
}

Bytes encode(const RestoredSibling& sibling) {
  Bytes out;
  ByteWriter writer(out);
  // These bytes are sent as a put's context. No real context begins with 0, so only a staging
  // bucket accepts the put.
  writer.u8(0);
  writer.u32(sibling.index);
  writer.u64(sibling.timestamp.value);
  writer.varint(sibling.expires_ms);
  if (sibling.type != ValueType::text) writer.u8(std::to_underlying(sibling.type));
  return out;
}

Result<RestoredSibling> decode_restored_sibling(BytesView bytes) {
  ByteReader reader(bytes);
  const bool is_marked = reader.u8() == 0;
  RestoredSibling out{
      .index = reader.u32(), .timestamp = {reader.u64()}, .expires_ms = reader.varint()};
  const bool has_type = reader.left() > 0;
  if (has_type) out.type = ValueType{reader.u8()};
  const bool fits = has_type == (out.type != ValueType::text) && out.type <= ValueType::map &&
                    out.index < limits::siblings_a_frame &&
                    out.timestamp.value <= limits::timestamp_most;
  return if_well_formed(is_marked && fits && reader.finished(), out, "the put of a restore");
}

}  // namespace coterie::wire
