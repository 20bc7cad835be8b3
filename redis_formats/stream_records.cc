#include "redis_formats/stream_records.h"

#include <algorithm>

#include "base/limits/redis_limits.h"

namespace coterie::redis::streams {

Bytes with_id(Bytes prefix, StreamId id) {
  ByteWriter writer(prefix);
  write_id(writer, id);
  return prefix;
}

StreamId id_at_end(BytesView key) {
  ByteReader reader(key.substr(key.size() - std::min(key.size(), stream_id_bytes)));
  return read_id(reader);
}

Bytes group_prefix(char mark, BytesView group) {
  Bytes out{mark};
  ByteWriter(out).sized(group);
  return out;
}

GroupKey split_group_key(BytesView key) {
  ByteReader reader(key);
  (void)reader.u8();
  return {.group = reader.sized(), .rest = reader.raw(reader.left())};
}

Bytes value_of(const State& state) {
  Bytes value = with_id(with_id({}, state.last), state.last_deleted);
  ByteWriter(value).varint(state.added);
  return value;
}

Bytes value_of(std::span<const BytesView> fields) {
  Bytes value;
  ByteWriter writer(value);
  writer.varint(fields.size());
  for (const BytesView field : fields) writer.sized(field);
  return value;
}

Bytes value_of(const Progress& progress) {
  Bytes value = with_id({}, progress.last);
  ByteWriter(value).varint(static_cast<std::uint64_t>(progress.read) + 1);
  return value;
}

Bytes value_of(const Consumer& consumer) {
  Bytes value;
  ByteWriter(value).varint(consumer.seen_ms);
  return value;
}

Bytes value_of(const Pending& pending) {
  Bytes value;
  ByteWriter writer(value);
  writer.sized(pending.consumer);
  writer.varint(pending.delivered_ms);
  writer.varint(pending.deliveries);
  return value;
}

State state_in(BytesView value) {
  ByteReader reader(value);
  return {.last = read_id(reader), .last_deleted = read_id(reader), .added = reader.varint()};
}

std::vector<BytesView> fields_in(BytesView value) {
  ByteReader reader(value);
  const std::uint64_t count = reader.varint();
  if (count > std::min(reader.left(), limits::redis_command_words)) return {};
  std::vector<BytesView> fields(count);
  for (BytesView& field : fields) field = reader.sized();
  return fields;
}

Progress progress_in(BytesView value) {
  ByteReader reader(value);
  return {.last = read_id(reader), .read = static_cast<std::int64_t>(reader.varint() - 1)};
}

Consumer consumer_from(BytesView name, BytesView value) {
  return {.name = name, .seen_ms = ByteReader(value).varint()};
}

Pending pending_from(StreamId id, BytesView value) {
  ByteReader reader(value);
  return {.id = id,
          .consumer = reader.sized(),
          .delivered_ms = reader.varint(),
          .deliveries = reader.varint()};
}

}  // namespace coterie::redis::streams
