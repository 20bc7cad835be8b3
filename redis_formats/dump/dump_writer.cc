#include <algorithm>
#include <array>
#include <bit>
#include <span>
#include <utility>

#include "base/codec.h"
#include "redis_formats/dump/dump_parts.h"
#include "redis_formats/dump/dumped.h"
#include "redis_formats/dump/packed_lists.h"

namespace coterie::redis {
namespace dump {
namespace {

constexpr std::size_t entries_a_listpack = 100;

void write_lengths(ByteWriter& writer, StreamId id) {
  write_length(writer, id.ms);
  write_length(writer, id.sequence);
}

/// Packs stream entries. The listpack begins with the number of entries, the number of deleted
/// entries, and the field names of the first entry. Each id is stored relative to the first id.
Bytes listpack_of(std::span<const DumpedStream::Entry> entries, Listpacks listpacks) {
  ListpackWriter list(listpacks);
  const DumpedStream::Entry& first = entries.front();
  list.integer(std::ssize(entries));
  list.integer(0);
  list.integer(std::ssize(first.fields) / 2);
  for (std::size_t i = 0; i + 1 < first.fields.size(); i += 2) list.text(first.fields[i]);
  list.integer(0);
  for (const auto& [id, fields] : entries) {
    list.integer(0);  // no flags
    list.integer(static_cast<std::int64_t>(id.ms - first.id.ms));
    list.integer(static_cast<std::int64_t>(id.sequence - first.id.sequence));
    list.integer(std::ssize(fields) / 2);
    for (const Bytes& field : fields) list.text(field);
    list.integer(std::ssize(fields) + 4);  // the items of this entry
  }
  return list.finish();
}

void write_group(ByteWriter& writer, const DumpedStream::Group& group) {
  write_text(writer, group.name);
  write_lengths(writer, group.last);
  write_length(writer, static_cast<std::uint64_t>(group.read));
  std::size_t pending = 0;
  for (const auto& consumer : group.consumers) pending += consumer.pending.size();
  write_length(writer, pending);
  for (const auto& consumer : group.consumers) {
    for (const auto& [id, delivered_ms, deliveries] : consumer.pending) {
      write_id(writer, id);
      writer.u64(delivered_ms);
      write_length(writer, deliveries);
    }
  }
  write_length(writer, group.consumers.size());
  for (const auto& consumer : group.consumers) {
    write_text(writer, consumer.name);
    writer.u64(consumer.seen_ms);
    write_length(writer, consumer.pending.size());
    for (const auto& each : consumer.pending) write_id(writer, each.id);
  }
}

void write_stream(ByteWriter& writer, const DumpedStream& stream, Listpacks listpacks) {
  write_length(writer, (stream.entries.size() + entries_a_listpack - 1) / entries_a_listpack);
  for (std::span rest = stream.entries; !rest.empty();) {
    const auto some = rest.first(std::min(rest.size(), entries_a_listpack));
    write_length(writer, stream_id_bytes);
    write_id(writer, some.front().id);
    write_text(writer, listpack_of(some, listpacks));
    rest = rest.subspan(some.size());
  }
  write_length(writer, stream.entries.size());
  write_lengths(writer, stream.last);
  write_lengths(writer, stream.entries.empty() ? StreamId{} : stream.entries.front().id);
  write_lengths(writer, stream.last_deleted);
  write_length(writer, stream.added);
  write_length(writer, stream.groups.size());
  for (const auto& group : stream.groups) write_group(writer, group);
}

void write_expiring_hash(ByteWriter& writer, const Dumped& hash, Dialect dialect) {
  std::uint64_t first_ms = UINT64_MAX;
  for (const std::uint64_t time_ms : hash.field_expiries_ms) {
    if (time_ms != 0) first_ms = std::min(first_ms, time_ms);
  }
  if (dialect == Dialect::redis) writer.u64(first_ms);
  write_length(writer, hash.field_expiries_ms.size());
  for (std::size_t i = 0; i < hash.field_expiries_ms.size(); ++i) {
    const auto [name, value, time_ms] = hash.field(i);
    if (dialect == Dialect::redis) write_length(writer, time_ms == 0 ? 0 : time_ms - first_ms + 1);
    write_text(writer, name);
    write_text(writer, value);
    if (dialect == Dialect::valkey) writer.u64(time_ms == 0 ? UINT64_MAX : time_ms);
  }
}

}  // namespace

std::uint64_t checksum_of(BytesView bytes, std::uint64_t sum) {
  static constexpr auto table = [] {
    std::array<std::uint64_t, 256> out{};
    for (std::size_t byte = 0; byte < out.size(); ++byte) {
      std::uint64_t rest = byte;
      for (int bit = 0; bit < 8; ++bit)
        rest = rest >> 1 ^ ((rest & 1) != 0 ? 0x95ac9329ac4bc9b5 : 0);
      out[byte] = rest;
    }
    return out;
  }();
  for (const char byte : bytes)
    sum = table[(sum ^ static_cast<std::uint8_t>(byte)) & 255] ^ sum >> 8;
  return sum;
}

void write_length(ByteWriter& writer, std::uint64_t length) {
  if (length < 0x40) return writer.u8(static_cast<std::uint8_t>(length));
  if (length < 0x4000) return writer.u16_sorted(static_cast<std::uint16_t>(0x4000 | length));
  const bool is_long = length > UINT32_MAX;
  writer.u8(is_long ? length_of_64_bits : length_of_32_bits);
  is_long ? writer.u64_sorted(length) : writer.u32_sorted(static_cast<std::uint32_t>(length));
}

void write_text(ByteWriter& writer, BytesView text) {
  write_length(writer, text.size());
  writer.raw(text);
}

Form form_of(const Dumped& value, Dialect dialect) {
  if (!value.field_expiries_ms.empty()) {
    return dialect == Dialect::redis ? Form::expiring_hash : Form::expiring_hash_of_valkey;
  }
  const Type type = value.type;
  if (type == Type::string) return Form::string;
  if (type == Type::list) return Form::list;
  if (type == Type::set) return Form::set;
  if (type == Type::hash) return Form::hash;
  return type == Type::sorted_set ? Form::sorted_set : Form::stream_7_0;
}

void write_value(ByteWriter& writer, const Dumped& value, Listpacks listpacks, Dialect dialect) {
  if (!value.field_expiries_ms.empty()) return write_expiring_hash(writer, value, dialect);
  if (value.type == Type::stream) {
    write_stream(writer, value.stream, listpacks);
  } else if (value.type != Type::string) {
    write_length(writer, value.items.size() / (value.type == Type::hash ? 2 : 1));
  }
  for (std::size_t i = 0; i < value.items.size(); ++i) {
    write_text(writer, value.items[i]);
    if (value.type == Type::sorted_set) writer.u64(std::bit_cast<std::uint64_t>(value.scores[i]));
  }
}

}  // namespace dump

Bytes write_dump(const Dumped& value) {
  Bytes out;
  ByteWriter writer(out);
  writer.u8(std::to_underlying(dump::form_of(value, dump::Dialect::redis)));
  dump::write_value(writer, value, dump::Listpacks::classic, dump::Dialect::redis);
  const auto version = value.type == Type::stream ? dump::version_7_0 : dump::version_5_0;
  seal_dump(out, value.field_expiries_ms.empty() ? version : dump::version_7_4);
  return out;
}

Bytes write_function_dump(const std::vector<BytesView>& libraries) {
  Bytes out;
  ByteWriter writer(out);
  for (const BytesView code : libraries) {
    writer.u8(dump::library_mark);
    dump::write_text(writer, code);
  }
  seal_dump(out, dump::version_7_0);
  return out;
}

void seal_dump(Bytes& body, std::uint16_t version) {
  ByteWriter writer(body);
  writer.u16(version);
  writer.u64(dump::checksum_of(body));
}

}  // namespace coterie::redis
