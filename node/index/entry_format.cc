#include "node/index/entry_format.h"

#include <algorithm>
#include <utility>

#include "base/codec.h"
#include "base/hash.h"

namespace coterie::index {
namespace {

/// The first byte of an index's keys. Hints and the notes of feeds begin with lower ones.
constexpr std::uint8_t index_kind = 4;
constexpr std::uint8_t index_format = 1;
constexpr BytesView progress_prefix = "index/";
/// A stored key begins with its token and its bucket, which an entry's value leaves out.
constexpr std::size_t key_head_bytes = 12;

Bytes head_of(std::uint64_t index) {
  Bytes out(1, static_cast<char>(index_kind));
  ByteWriter(out).u64_sorted(index);
  return out;
}

Bytes with_checksum(BytesView body, std::uint64_t seed) {
  Bytes out = Bytes(1, static_cast<char>(index_format)).append(body);
  ByteWriter(out).u64(hash64(out, seed));
  return out;
}

/// Undoes with_checksum(). Returns nullopt if the format or the checksum is wrong.
std::optional<BytesView> body_of(BytesView value, std::uint64_t seed) {
  if (value.size() <= sizeof(std::uint64_t) || value[0] != index_format) return std::nullopt;
  const BytesView covered = value.substr(0, value.size() - sizeof(std::uint64_t));
  if (ByteReader(value.substr(covered.size())).u64() != hash64(covered, seed)) return std::nullopt;
  return covered.substr(1);
}

constexpr auto all_counts = {&Counts::entries, &Counts::bytes, &Counts::missing, &Counts::wide};

}  // namespace

KeyRange keys_of(std::uint64_t index) {
  Bytes head = head_of(index);
  Bytes end = end_of_prefix(head);
  return {.from = std::move(head), .to = std::move(end)};
}

Bytes prefix_of(std::uint64_t index, Section section) {
  return head_of(index) + std::to_underlying(section);
}

std::optional<std::uint64_t> index_of_entry(BytesView key) {
  if (key.size() < prefix_bytes) return std::nullopt;
  const std::uint64_t index = ByteReader(key.substr(1)).u64_sorted();
  return key.starts_with(prefix_of(index, Section::entries)) ? std::optional(index) : std::nullopt;
}

BytesView entry_value_of(BytesView stored_key) {
  return stored_key.substr(key_head_bytes);
}

std::optional<Bytes> key_in_entry(BytesView key, BytesView value, BucketId bucket) {
  if (key.size() < prefix_bytes + limits::index_tail_bytes) return std::nullopt;
  const BytesView tail = key.substr(key.size() - limits::index_tail_bytes);
  Bytes out(tail.substr(0, sizeof(std::uint64_t)));
  ByteWriter(out).u32_sorted(bucket.value);
  out += value;
  if (ByteReader(tail.substr(sizeof(std::uint64_t))).u64() != hash64(out)) return std::nullopt;
  return out;
}

Bytes encode_term_list(const Terms& terms, std::uint64_t version) {
  Bytes body;
  ByteWriter writer(body);
  writer.u8(terms.has_value ? 1 : 0);
  for (const Bytes& term : terms.all) writer.sized(term);
  return with_checksum(body, version);
}

std::optional<Terms> decode_term_list(BytesView value, std::uint64_t version) {
  const auto body = body_of(value, version);
  if (!body) return std::nullopt;
  ByteReader reader(*body);
  Terms out{.has_value = reader.u8() != 0};
  while (reader.ok() && reader.left() > 0) out.all.emplace_back(reader.sized());
  return reader.ok() ? std::optional(std::move(out)) : std::nullopt;
}

Bytes encode_secret(BytesView secret, std::uint64_t index) {
  return with_checksum(secret, index);
}

std::optional<Bytes> decode_secret(BytesView value, std::uint64_t index) {
  const auto body = body_of(value, index);
  return body ? std::optional(Bytes(*body)) : std::nullopt;
}

KeyRange progress_keys() {
  return {.from = Bytes(progress_prefix), .to = end_of_prefix(progress_prefix)};
}

Bytes progress_key(std::uint64_t index) {
  Bytes out(progress_prefix);
  ByteWriter(out).u64_sorted(index);
  return out;
}

Bytes encode_progress(const Progress& progress) {
  Bytes body;
  ByteWriter writer(body);
  writer.u32(progress.bucket.value);
  writer.sized(progress.name);
  writer.u8(progress.is_dropped ? 1 : 0);
  writer.u8(std::to_underlying(progress.phase));
  // In the other phases, the key may hold a term, and this space is never encrypted.
  const bool reads_records =
      progress.phase == Phase::building || progress.phase == Phase::rewriting;
  writer.sized(reads_records ? BytesView(progress.next_key) : BytesView());
  for (const Counts* counts : {&progress.counts, &progress.passed}) {
    for (const auto count : all_counts) writer.u64(static_cast<std::uint64_t>(counts->*count));
  }
  return with_checksum(body, progress.id);
}

Progress decode_progress(BytesView key, BytesView value) {
  Progress unknown{
      .id = ByteReader(key.substr(std::min(key.size(), progress_prefix.size()))).u64_sorted()};
  const auto body = body_of(value, unknown.id);
  if (!body) return unknown;
  ByteReader reader(*body);
  Progress out{.id = unknown.id,
               .bucket = BucketId{reader.u32()},
               .name = std::string(reader.sized()),
               .is_dropped = reader.u8() != 0,
               .phase = Phase{reader.u8()},
               .next_key = Bytes(reader.sized())};
  for (Counts* counts : {&out.counts, &out.passed}) {
    for (const auto count : all_counts) counts->*count = static_cast<std::int64_t>(reader.u64());
  }
  return reader.finished() && out.phase <= Phase::weeding ? out : unknown;
}

}  // namespace coterie::index
