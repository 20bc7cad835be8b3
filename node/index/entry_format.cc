#include "node/index/entry_format.h"

#include <algorithm>
#include <utility>

#include "base/codec.h"
#include "base/hash.h"
#include "base/limits.h"

namespace coterie::index {
namespace {

/// The first byte of an index's keys. Hints and the notes of feeds begin with lower ones.
constexpr std::uint8_t index_kind = 4;
/// Secrets have the first format. Progress and term lists are read in both, and written in the
/// last.
constexpr std::uint8_t first_index_format = 1;
constexpr std::uint8_t index_format = 2;
constexpr BytesView progress_prefix = "index/";
/// A stored key begins with its token and its bucket, which an entry's value leaves out.
constexpr std::size_t key_head_bytes = 12;

/// The expiry in an entry has a checksum of four bytes, because a wrong one could hide the record.
constexpr std::size_t expiry_bytes = 12;

Bytes encode_expiry(std::uint64_t expires_ms) {
  Bytes out;
  ByteWriter writer(out);
  writer.u64(expires_ms);
  writer.u32(static_cast<std::uint32_t>(hash64(out)));
  return out;
}

Bytes head_of(std::uint64_t index) {
  Bytes out(1, static_cast<char>(index_kind));
  ByteWriter(out).u64_sorted(index);
  return out;
}

Bytes with_checksum(BytesView body, std::uint64_t seed, std::uint8_t format = index_format) {
  Bytes out = Bytes(1, static_cast<char>(format)).append(body);
  ByteWriter(out).u64(hash64(out, seed));
  return out;
}

/// Undoes with_checksum(). Returns nullopt if the format or the checksum is wrong.
std::optional<BytesView> body_of(BytesView value, std::uint64_t seed) {
  if (value.size() <= sizeof(std::uint64_t) ||
      (value[0] != index_format && value[0] != first_index_format))
    return std::nullopt;
  const BytesView covered = value.substr(0, value.size() - sizeof(std::uint64_t));
  if (ByteReader(value.substr(covered.size())).u64() != hash64(covered, seed)) return std::nullopt;
  return covered.substr(1);
}

Counts read_counts(ByteReader& reader, bool is_first_format) {
  Counts out;
  std::size_t left = is_first_format ? 4 : SIZE_MAX;
  Counts::each(out, out, [&](std::int64_t& count, std::int64_t /*same*/) {
    if (left == 0) return;
    --left;
    count = static_cast<std::int64_t>(reader.u64());
  });
  return out;
}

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

Section section_of(BytesView key) {
  return Section{key.size() < prefix_bytes ? '\0' : key[prefix_bytes - 1]};
}

BytesView register_of(BytesView stored_key) {
  ByteReader reader(stored_key);
  (void)reader.raw(key_head_bytes);
  return stored_key.substr(0, key_overhead_bytes + reader.u16_sorted());
}

std::optional<KeyParts> parts_of_record(BytesView stored_key) {
  const BytesView head = register_of(stored_key);
  auto parts = decode_key(head);
  if (!parts || stored_key.size() - head.size() > limits::key_bytes) return std::nullopt;
  parts->sort_key = stored_key.substr(head.size());
  return *parts;
}

Bytes entry_value_of(BytesView stored_key, std::uint64_t expires_ms) {
  Bytes out(stored_key.substr(key_head_bytes));
  if (expires_ms != 0) out += encode_expiry(expires_ms);
  return out;
}

std::size_t entry_value_bytes(BytesView stored_key, std::uint64_t expires_ms) {
  return stored_key.size() - key_head_bytes + (expires_ms == 0 ? 0 : expiry_bytes);
}

std::optional<Bytes> key_in_entry(BytesView key, BytesView value, BucketId bucket) {
  if (key.size() < prefix_bytes + limits::index_tail_bytes) return std::nullopt;
  const BytesView tail = key.substr(key.size() - limits::index_tail_bytes);
  const std::uint64_t hash = ByteReader(tail.substr(sizeof(std::uint64_t))).u64();
  Bytes out(tail.substr(0, sizeof(std::uint64_t)));
  ByteWriter(out).u32_sorted(bucket.value);
  out += value;
  if (hash64(out) == hash) return out;
  if (value.size() < expiry_bytes) return std::nullopt;
  const BytesView expiry = value.substr(value.size() - expiry_bytes);
  if (expiry != encode_expiry(ByteReader(expiry).u64())) return std::nullopt;
  out.resize(out.size() - expiry_bytes);
  return hash64(out) == hash ? std::optional(std::move(out)) : std::nullopt;
}

std::uint64_t expiry_in_entry(BytesView value, BytesView stored_key) {
  const BytesView rest = value.substr(stored_key.size() - key_head_bytes);
  return rest.empty() ? 0 : ByteReader(rest).u64();
}

Bytes encode_term_list(const Terms& terms, std::uint64_t version) {
  Bytes body;
  ByteWriter writer(body);
  writer.u8(terms.has_value ? 1 : 0);
  writer.u8(terms.is_json ? 1 : 0);
  for (const Content content : terms.contents) writer.u8(std::to_underlying(content));
  writer.varint(terms.expires_ms);
  for (const Bytes& term : terms.all) writer.sized(term);
  return with_checksum(body, version);
}

std::optional<Terms> decode_term_list(BytesView value, std::uint64_t version) {
  const auto body = body_of(value, version);
  if (!body) return std::nullopt;
  ByteReader reader(*body);
  Terms out{.has_value = reader.u8() != 0};
  if (value[0] != first_index_format) {
    out.is_json = reader.u8() != 0;
    for (Content& content : out.contents) content = std::min(Content{reader.u8()}, Content::null);
    out.expires_ms = reader.varint();
  }
  while (reader.ok() && reader.left() > 0) out.all.emplace_back(reader.sized());
  return reader.ok() ? std::optional(std::move(out)) : std::nullopt;
}

Bytes encode_secret(BytesView secret, std::uint64_t index) {
  return with_checksum(secret, index, first_index_format);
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
    Counts::each(*counts, *counts, [&writer](std::int64_t count, std::int64_t /*same*/) {
      writer.u64(static_cast<std::uint64_t>(count));
    });
  }
  writer.u8(progress.is_outdated ? 1 : 0);
  for (const Example& example : progress.examples) {
    writer.u8(std::to_underlying(example.flaw));
    writer.sized(example.partition_key);
    writer.sized(example.sort_key);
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
  const bool is_first_format = value[0] == first_index_format;
  out.counts = read_counts(reader, is_first_format);
  out.passed = read_counts(reader, is_first_format);
  out.is_outdated = is_first_format || reader.u8() != 0;
  while (!is_first_format && reader.ok() && reader.left() > 0) {
    out.examples.push_back(
        {std::min(Flaw{reader.u8()}, Flaw::wide), Bytes(reader.sized()), Bytes(reader.sized())});
  }
  if (is_first_format && out.phase != Phase::erasing && out.phase <= Phase::weeding) {
    // All records must be read again, because that release has found fewer terms in them.
    if (out.phase != Phase::building) out.phase = Phase::rewriting;
    out.next_key.clear();
    out.passed = {};
  }
  return reader.finished() && out.phase <= Phase::weeding ? out : unknown;
}

}  // namespace coterie::index
