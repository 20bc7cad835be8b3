#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "base/check.h"
#include "base/codec.h"
#include "base/hash.h"
#include "base/limits.h"
#include "base/spare_buffers.h"
#include "storage/records/versions.h"

namespace coterie {
namespace {

constexpr std::uint8_t context_format = 1;
constexpr std::size_t context_checksum_bytes = 8;
constexpr std::size_t fixed_bytes = 1 + 8 + 8 + 3 + context_checksum_bytes;
constexpr std::size_t entry_most = 8 + 9;

constexpr std::uint64_t key_seed = 0x636f746572696533;
constexpr std::uint64_t context_checksum_seed = 0x636f746572696534;

/// The entry for a named write has these bits of the actor flipped, and this added to its sequence.
constexpr std::uint64_t named_actor_bits = 0x636f746572696535;
constexpr std::uint64_t named_sequence_base = std::uint64_t{1} << 61;

bool names_a_write(const VersionVector::Entry& entry) {
  return entry.second >> 60 == named_sequence_base >> 60 && entry.second != named_sequence_base;
}

Error no_context() {
  return {.code = ErrorCode::invalid_argument,
          .message =
              "these bytes are not a valid context; send the context of a read or write without "
              "changes"};
}

}  // namespace

std::uint64_t context_checksum(BytesView body) {
  return hash64(body, context_checksum_seed);
}

void name_write(VersionVector& seen, const Dot& dot) {
  if (seen.covers(dot) || seen.size() >= limits::context_actors) return;
  seen.add({.actor = ActorId{dot.actor.value ^ named_actor_bits},
            .sequence = named_sequence_base + dot.sequence});
}

VersionVector with_named_writes(const VersionVector& seen) {
  VersionVector out = seen;
  forget_named_writes(out);
  for (const VersionVector::Entry& entry : seen.entries()) {
    if (!names_a_write(entry)) continue;
    out.add({.actor = ActorId{entry.first.value ^ named_actor_bits},
             .sequence = entry.second - named_sequence_base});
  }
  return out;
}

void forget_named_writes(VersionVector& seen) {
  if (std::ranges::none_of(seen.entries(), names_a_write)) return;
  VersionVector::Entries kept(seen.entries().begin(), seen.entries().end());
  kept.erase_if(names_a_write);
  seen = VersionVector::from_sorted(std::move(kept)).value();
}

Bytes encode_context(BytesView key, const ClientContext& context) {
  check(context.seen.size() <= limits::context_actors, "a context has at most context_actors");
  Bytes out = spare_buffer();
  const std::size_t most = fixed_bytes + entry_most * context.seen.size();
  out.resize_and_overwrite(most, [&](char* begin, std::size_t) {
    RoomyWriter writer(begin);
    writer.u8(context_format);
    writer.u64(hash64(key, key_seed));
    writer.u64(context.greatest.value);
    context.seen.write(writer);
    writer.u64(context_checksum({begin, writer.at()}));
    return writer.at() - begin;
  });
  return out;
}

Result<ClientContext> decode_context(BytesView key, BytesView bytes) {
  if (bytes.empty()) return ClientContext{};
  if (bytes.size() <= context_checksum_bytes) return std::unexpected(no_context());
  const BytesView body = bytes.substr(0, bytes.size() - context_checksum_bytes);
  if (ByteReader(bytes.substr(body.size())).u64() != context_checksum(body)) {
    return std::unexpected(no_context());
  }
  ByteReader reader(body);
  if (reader.u8() != context_format) {
    return fail(ErrorCode::unsupported_version, "a newer version made this context");
  }
  // Check last that the context belongs to this key, so that malformed input fails with
  // invalid_argument rather than wrong_context.
  const std::uint64_t bound_to = reader.u64();
  ClientContext context;
  context.greatest.value = reader.u64();
  if (!context.seen.read(reader)) return std::unexpected(no_context());
  // A client may forge a timestamp far in the future. If the node accepted it, no later write could
  // get a greater one.
  const bool is_possible = context.greatest.value <= limits::timestamp_most;
  if (!reader.finished() || !is_possible) return std::unexpected(no_context());
  if (bound_to != hash64(key, key_seed)) {
    return fail(ErrorCode::wrong_context,
                "the context belongs to another key, or the bucket was emptied or restored since; "
                "read this key first and use its context");
  }
  return context;
}

}  // namespace coterie
