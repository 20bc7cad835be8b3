#include "base/wire/feed_cursor.h"

#include <algorithm>
#include <utility>

#include "base/codec.h"
#include "base/hash.h"
#include "base/limits.h"

namespace coterie::wire {
namespace {

constexpr std::uint8_t feed_cursor_format = 1;

void write_cursor_node(ByteWriter& writer, const FeedCursor::Node& node) {
  writer.u64(node.id.high);
  writer.u64(node.id.low);
  writer.u8(static_cast<std::uint8_t>((node.starts_at_end ? 1 : 0) | (node.is_missing ? 2 : 0) |
                                      (node.is_scarred ? 4 : 0)));
  writer.varint(node.places.size());
  for (const NotePlace& place : node.places) {
    writer.u64(place.log);
    writer.varint(place.number);
    writer.u64(place.stamp);
  }
}

FeedCursor::Node read_cursor_node(ByteReader& reader) {
  FeedCursor::Node node{.id = {.high = reader.u64(), .low = reader.u64()}};
  const std::uint8_t flags = reader.u8();
  node.starts_at_end = (flags & 1) != 0;
  node.is_missing = (flags & 2) != 0;
  node.is_scarred = (flags & 4) != 0;
  for (std::uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
    node.places.push_back({.log = reader.u64(), .number = reader.varint(), .stamp = reader.u64()});
  }
  return node;
}

bool is_sound(const FeedCursor& cursor) {
  const auto unsorted =
      std::ranges::adjacent_find(cursor.nodes, std::greater_equal{}, &FeedCursor::Node::id);
  return cursor.phase <= FeedCursor::Phase::following && unsorted == cursor.nodes.end() &&
         cursor.first_partition <= cursor.next_partition &&
         cursor.next_partition <= cursor.end_partition &&
         cursor.end_partition <= limits::partitions_most;
}

}  // namespace

Bytes encode(const FeedCursor& cursor) {
  Bytes out;
  ByteWriter writer(out);
  writer.u8(feed_cursor_format);
  writer.sized(cursor.bucket);
  writer.u64(cursor.cluster.high);
  writer.u64(cursor.cluster.low);
  writer.u32(cursor.bucket_id.value);
  writer.varint(cursor.since);
  writer.u8(cursor.has_key_events ? 1 : 0);
  writer.u32(cursor.first_partition);
  writer.u32(cursor.end_partition);
  writer.u8(std::to_underlying(cursor.phase));
  writer.u32(cursor.next_partition);
  writer.u8(cursor.follows_gap ? 1 : 0);
  writer.u64(cursor.pass);
  writer.u32(cursor.epoch.lineage);
  writer.varint(cursor.epoch.number);
  writer.varint(cursor.settled_epoch);
  writer.varint(cursor.configurations);
  writer.varint(cursor.departures);
  writer.varint(cursor.nodes.size());
  for (const FeedCursor::Node& node : cursor.nodes) write_cursor_node(writer, node);
  writer.u64(hash64(out));
  return out;
}

Result<FeedCursor> decode_feed_cursor(BytesView bytes) {
  const auto damaged = [] {
    return fail(ErrorCode::corrupt, "the cursor is damaged", ErrorReason::damaged_cursor);
  };
  if (bytes.size() <= sizeof(std::uint64_t)) return damaged();
  const BytesView body = bytes.substr(0, bytes.size() - sizeof(std::uint64_t));
  if (ByteReader(bytes.substr(body.size())).u64() != hash64(body)) return damaged();
  ByteReader reader(body);
  if (reader.u8() != feed_cursor_format) {
    return fail(ErrorCode::unsupported_version, "a newer version of Coterie wrote the cursor");
  }
  FeedCursor out{.bucket = std::string(reader.sized()),
                 .cluster = {.high = reader.u64(), .low = reader.u64()},
                 .bucket_id = BucketId{reader.u32()},
                 .since = reader.varint(),
                 .has_key_events = reader.u8() != 0,
                 .first_partition = reader.u32(),
                 .end_partition = reader.u32(),
                 .phase = FeedCursor::Phase{reader.u8()},
                 .next_partition = reader.u32(),
                 .follows_gap = reader.u8() != 0,
                 .pass = reader.u64(),
                 .epoch = {.lineage = reader.u32(), .number = reader.varint()},
                 .settled_epoch = reader.varint(),
                 .configurations = reader.varint(),
                 .departures = reader.varint()};
  for (std::uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
    out.nodes.push_back(read_cursor_node(reader));
  }
  if (!reader.finished() || !is_sound(out)) return damaged();
  return out;
}

}  // namespace coterie::wire
