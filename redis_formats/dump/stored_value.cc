#include "redis_formats/dump/stored_value.h"

#include <algorithm>

#include "redis_formats/stream_records.h"
#include "redis_formats/string_records.h"

namespace coterie::redis {
namespace {

/// Looks into a list that is sorted by name. Returns null if the name is missing.
template <typename Named>
Named* find_named(std::vector<Named>& list, BytesView name) {
  const auto found =
      std::ranges::partition_point(list, [name](const Named& each) { return each.name < name; });
  return found != list.end() && found->name == name ? &*found : nullptr;
}

void add_to_group(DumpedStream& stream, BytesView key, BytesView value) {
  const streams::GroupKey parts = streams::split_group_key(key);
  DumpedStream::Group* group = find_named(stream.groups, parts.group);
  if (group == nullptr) return;
  if (key.starts_with(streams::consumer_mark)) {
    const auto [name, seen_ms] = streams::consumer_from(parts.rest, value);
    return group->consumers.push_back({.name = Bytes(name), .seen_ms = seen_ms});
  }
  const streams::Pending pending = streams::pending_from(streams::id_at_end(key), value);
  if (auto* consumer = find_named(group->consumers, pending.consumer)) {
    consumer->pending.push_back({pending.id, pending.delivered_ms, pending.deliveries});
  }
}

bool add_to_stream(DumpedStream& stream, BytesView key, BytesView value) {
  if (key.starts_with(streams::state_mark)) {
    const streams::State state = streams::state_in(value);
    stream.last = state.last;
    stream.last_deleted = state.last_deleted;
    stream.added = state.added;
  } else if (key.starts_with(stream_entry_mark)) {
    const std::vector<BytesView> fields = streams::fields_in(value);
    stream.entries.push_back({streams::id_at_end(key), {fields.begin(), fields.end()}});
  } else if (key.starts_with(streams::group_mark)) {
    const auto [last, read] = streams::progress_in(value);
    stream.groups.push_back({.name = Bytes(key.substr(1)), .last = last, .read = read});
  } else if (key.starts_with(streams::consumer_mark) || key.starts_with(streams::pending_mark)) {
    add_to_group(stream, key, value);
  }
  return !key.starts_with(streams::held_mark);
}

}  // namespace

bool add_stored_element(Dumped& collection, BytesView key, BytesView value) {
  if (collection.type == Type::stream) return add_to_stream(collection.stream, key, value);
  if (collection.type == Type::string) {
    collection.items.resize(1);
    if (const auto offset = chunk_offset(key)) collection.items[0].resize(*offset);
    collection.items[0] += value;
    return true;
  }
  if (collection.type == Type::list) {
    collection.items.emplace_back(value);
    return true;
  }
  if (collection.type == Type::hash) {
    if (const auto field = hashes::field_in(key, value)) collection.add_field(*field);
    return true;
  }
  // In a sorted set, each rank_key() comes after every member_key().
  ByteReader member(key);
  if (member.u64_sorted() >> member_cursor_bits != 0) return false;
  collection.items.emplace_back(member.raw(member.left()));
  if (collection.type == Type::sorted_set) collection.scores.push_back(decode_score(value));
  return true;
}

bool is_loadable(const Dumped& value) {
  if (value.type < Type::string || value.type > Type::stream) return false;
  if (value.type != Type::stream) return !value.items.empty();
  StreamId before;
  for (const auto& [id, fields] : value.stream.entries) {
    if (id <= before || fields.empty() || fields.size() % 2 != 0) return false;
    before = id;
  }
  return before <= value.stream.last;
}

}  // namespace coterie::redis
