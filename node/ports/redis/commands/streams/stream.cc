#include "node/ports/redis/commands/streams/stream.h"

#include <algorithm>

#include "base/codec.h"

namespace coterie::redis {
namespace {

Bytes entry_key(StreamId id) {
  return streams::with_id({stream_entry_mark}, id);
}

Slice places_between(const Elements& elements, BytesView from, BytesView to) {
  const std::size_t first = elements.position(from);
  return {.first = first, .count = std::max(elements.position(to), first) - first};
}

Slice places_of_ids(const Elements& elements, const Bytes& prefix, IdRange ids) {
  return places_between(elements, streams::with_id(prefix, ids.first),
                        streams::with_id(prefix, ids.last) + '\0');
}

/// Returns the places of all elements whose keys begin with `prefix`, which begins with a mark.
Slice places_under(const Elements& elements, const Bytes& prefix) {
  Bytes end = prefix.substr(0, prefix.find_last_not_of('\xff') + 1);
  end.back() = static_cast<char>(end.back() + 1);
  return places_between(elements, prefix, end);
}

/// Returns up to `most` elements. It stops early if a page is missing.
std::vector<Elements::Element> elements_at(const Elements& elements, Slice places,
                                           std::size_t most = SIZE_MAX, End from = End::front) {
  std::vector<Elements::Element> out;
  const std::size_t count = std::min(places.count, most);
  elements.want(from == End::front ? places.first : places.end() - count, count);
  for (std::size_t i = 0; i < count; ++i) {
    const auto element = elements.at(from == End::front ? places.first + i : places.end() - 1 - i);
    if (element.key.empty()) break;
    out.push_back(element);
  }
  return out;
}

}  // namespace

Bytes ConsumerGroup::prefix(char mark) const {
  return streams::group_prefix(mark, name_);
}

Bytes ConsumerGroup::prefix_of_held(BytesView consumer) const {
  Bytes out = prefix(streams::held_mark);
  ByteWriter(out).sized(consumer);
  return out;
}

ConsumerGroup::Progress ConsumerGroup::progress() const {
  return streams::progress_in(elements_.find(streams::group_mark + Bytes(name_)).value_or(""));
}

void ConsumerGroup::set_progress(const Progress& progress) {
  elements_.put(streams::group_mark + Bytes(name_), streams::value_of(progress));
}

void ConsumerGroup::destroy() {
  for (const char mark : {streams::consumer_mark, streams::pending_mark, streams::held_mark}) {
    const Slice places = places_under(elements_, prefix(mark));
    elements_.remove_at(places.first, places.count);
  }
  elements_.remove(streams::group_mark + Bytes(name_));
}

std::optional<ConsumerGroup::Consumer> ConsumerGroup::consumer(BytesView name) const {
  const auto value = elements_.find(prefix(streams::consumer_mark).append(name));
  if (!value) return std::nullopt;
  return streams::consumer_from(name, *value);
}

std::size_t ConsumerGroup::consumer_count() const {
  return places_under(elements_, prefix(streams::consumer_mark)).count;
}

std::vector<ConsumerGroup::Consumer> ConsumerGroup::consumers() const {
  const Bytes before = prefix(streams::consumer_mark);
  std::vector<Consumer> out;
  for (const auto& [key, value] : elements_at(elements_, places_under(elements_, before))) {
    out.push_back(streams::consumer_from(key.substr(before.size()), value));
  }
  return out;
}

void ConsumerGroup::put(const Consumer& consumer) {
  elements_.put(prefix(streams::consumer_mark).append(consumer.name), streams::value_of(consumer));
}

std::size_t ConsumerGroup::remove_consumer(BytesView name) {
  const Slice places = pending_in({}, name);
  const auto held = elements_at(elements_, places);
  elements_.remove_at(places.first, places.count);
  for (const auto& each : held) {
    elements_.remove(streams::with_id(prefix(streams::pending_mark), streams::id_at_end(each.key)));
  }
  elements_.remove(prefix(streams::consumer_mark).append(name));
  return held.size();
}

std::optional<ConsumerGroup::Pending> ConsumerGroup::pending(StreamId id) const {
  const auto value = elements_.find(streams::with_id(prefix(streams::pending_mark), id));
  return value ? std::optional(streams::pending_from(id, *value)) : std::nullopt;
}

Slice ConsumerGroup::pending_in(IdRange ids, std::optional<BytesView> consumer) const {
  return places_of_ids(elements_,
                       consumer ? prefix_of_held(*consumer) : prefix(streams::pending_mark), ids);
}

ConsumerGroup::Pending ConsumerGroup::pending_at(std::size_t place) const {
  return pending_of(elements_.at(place));
}

ConsumerGroup::Pending ConsumerGroup::pending_of(const Elements::Element& element) const {
  const auto [key, value] = element;
  if (key.starts_with(streams::held_mark))
    return pending(streams::id_at_end(key)).value_or(Pending{});
  return streams::pending_from(streams::id_at_end(key), value);
}

std::vector<ConsumerGroup::Pending> ConsumerGroup::pending_list(Slice places,
                                                                std::size_t most) const {
  const std::size_t count = std::min(places.count, most);
  elements_.want(places.first, count);
  // The walk comes first, because only lookups go on after a missing page.
  std::vector<Elements::Element> walked;
  for (std::size_t i = 0; i < count && !elements_.empty(); ++i) {
    walked.push_back(elements_.at(places.first + i));
  }
  std::vector<Pending> out;
  if (elements_.empty()) return out;
  out.reserve(count);
  for (const Elements::Element& element : walked) out.push_back(pending_of(element));
  return out;
}

void ConsumerGroup::put(const Pending& pending) {
  const auto before = this->pending(pending.id);
  if (!before || before->consumer != pending.consumer) {
    if (before) elements_.remove(streams::with_id(prefix_of_held(before->consumer), pending.id));
    elements_.put(streams::with_id(prefix_of_held(pending.consumer), pending.id), {});
  }
  elements_.put(streams::with_id(prefix(streams::pending_mark), pending.id),
                streams::value_of(pending));
}

bool ConsumerGroup::acknowledge(StreamId id) {
  const auto found = pending(id);
  if (!found) return false;
  elements_.remove(streams::with_id(prefix_of_held(found->consumer), id));
  return elements_.remove(streams::with_id(prefix(streams::pending_mark), id));
}

Stream::State Stream::state() const {
  return streams::state_in(elements_.find(Bytes{streams::state_mark}).value_or(""));
}

void Stream::set_state(const State& state) {
  elements_.put(Bytes{streams::state_mark}, streams::value_of(state));
}

std::size_t Stream::size(IdRange ids) const {
  return places_of_ids(elements_, {stream_entry_mark}, ids).count;
}

bool Stream::holds(StreamId id) const {
  return elements_.find(entry_key(id)).has_value();
}

std::optional<Stream::Entry> Stream::find(StreamId id) const {
  const auto value = elements_.find(entry_key(id));
  return value ? std::optional(Entry{id, streams::fields_in(*value)}) : std::nullopt;
}

std::vector<Stream::Entry> Stream::read(IdRange ids, std::size_t most, End from) const {
  const Slice places = places_of_ids(elements_, {stream_entry_mark}, ids);
  std::vector<Entry> out;
  for (const auto& [key, value] : elements_at(elements_, places, most, from)) {
    out.push_back({streams::id_at_end(key), streams::fields_in(value)});
  }
  return out;
}

StreamId Stream::first_id() const {
  const BytesView key = elements_.at(1).key;
  return key.starts_with(stream_entry_mark) ? streams::id_at_end(key) : StreamId{};
}

void Stream::put(StreamId id, Words fields) {
  elements_.put(entry_key(id), streams::value_of(fields));
}

bool Stream::remove(StreamId id) {
  return elements_.remove(entry_key(id));
}

void Stream::remove_first(std::size_t count) {
  elements_.remove_at(1, count);
}

std::optional<ConsumerGroup> Stream::group(BytesView name) const {
  if (!elements_.find(streams::group_mark + Bytes(name))) return std::nullopt;
  return ConsumerGroup(elements_, name);
}

std::size_t Stream::group_count() const {
  return places_under(elements_, {streams::group_mark}).count;
}

std::vector<ConsumerGroup> Stream::groups() const {
  std::vector<ConsumerGroup> out;
  for (const auto& each : elements_at(elements_, places_under(elements_, {streams::group_mark}))) {
    out.emplace_back(elements_, each.key.substr(1));
  }
  return out;
}

ConsumerGroup Stream::add_group(BytesView name, const ConsumerGroup::Progress& progress) {
  ConsumerGroup added(elements_, name);
  added.set_progress(progress);
  return added;
}

bool Stream::has_gaps_from(StreamId id) const {
  const StreamId deleted = state().last_deleted;
  if (deleted == StreamId{} || deleted < id) return false;
  const StreamId first = first_id();
  return first != StreamId{} && first <= deleted;
}

std::int64_t Stream::added_through(StreamId id) const {
  const State now = state();
  const auto added = static_cast<std::int64_t>(now.added);
  if (added == 0) return 0;
  if (id > now.last) return -1;
  const auto kept = static_cast<std::int64_t>(size());
  if (kept == 0 || id == now.last) return added;
  const StreamId first = first_id();
  if (id > first || now.last_deleted >= first) return -1;
  return added - kept + (id == first ? 1 : 0);
}

void meet_consumer(Invocation& call, BytesView key, ConsumerGroup& group, BytesView name) {
  const bool is_new = call.effects->wants_events && !group.consumer(name);
  group.put(ConsumerGroup::Consumer{name, call.data.now_ms()});
  if (is_new) call.notify(EventClass::stream, "xgroup-createconsumer", key);
}

}  // namespace coterie::redis
