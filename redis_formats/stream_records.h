#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "redis_formats/records.h"

/// The elements of a stream (docs/reference/storage-formats.md, Redis data). The decoders accept
/// any bytes, and read missing fields as zero or empty. Their results point into those bytes.
namespace coterie::redis::streams {

// The first byte of an element's key. The entries have stream_entry_mark.
inline constexpr char state_mark = 0;
inline constexpr char group_mark = 2;
inline constexpr char consumer_mark = 3;
inline constexpr char pending_mark = 4;
inline constexpr char held_mark = 5;  ///< lists the pending entries of each consumer

struct State {
  StreamId last = {};          ///< the highest id that was ever added
  StreamId last_deleted = {};  ///< the highest id that XDEL has removed
  std::uint64_t added = 0;
};
/// Says how far a group has read.
struct Progress {
  StreamId last = {};
  std::int64_t read = -1;  ///< the number of entries up to `last`, or -1 if that is unknown
};
struct Consumer {
  BytesView name;
  std::uint64_t seen_ms = 0;
};
struct Pending {
  StreamId id = {};
  BytesView consumer = {};
  std::uint64_t delivered_ms = 0;
  std::uint64_t deliveries = 0;
};

[[nodiscard]] Bytes with_id(Bytes prefix, StreamId id);
[[nodiscard]] StreamId id_at_end(BytesView key);

/// Returns the beginning of the keys of a group's consumers or pending entries.
[[nodiscard]] Bytes group_prefix(char mark, BytesView group);
struct GroupKey {
  BytesView group;
  BytesView rest;
};
/// Splits a key that begins with group_prefix().
[[nodiscard]] GroupKey split_group_key(BytesView key);

[[nodiscard]] Bytes value_of(const State& state);
[[nodiscard]] Bytes value_of(std::span<const BytesView> fields);
[[nodiscard]] Bytes value_of(const Progress& progress);
[[nodiscard]] Bytes value_of(const Consumer& consumer);
[[nodiscard]] Bytes value_of(const Pending& pending);

[[nodiscard]] State state_in(BytesView value);
[[nodiscard]] std::vector<BytesView> fields_in(BytesView value);
[[nodiscard]] Progress progress_in(BytesView value);
[[nodiscard]] Consumer consumer_from(BytesView name, BytesView value);
[[nodiscard]] Pending pending_from(StreamId id, BytesView value);

}  // namespace coterie::redis::streams
