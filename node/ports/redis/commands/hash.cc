#include "node/ports/redis/commands/hash.h"

#include <algorithm>
#include <utility>

namespace coterie::redis {

Hash::Hash(Elements elements) : elements_(std::move(elements)) {
  const std::uint64_t first_ms = elements_.expiring_fields().value_or(ExpiringFields{}).first_ms;
  if (first_ms == 0 || !has_passed(first_ms)) return;
  // Without their timers the bodies mean nothing, and the register removes them by itself.
  const std::size_t first = start_of(hashes::timer_mark);
  const std::size_t end = elements_.position(hashes::timer_key(elements_.now_ms() + 1, {}));
  if (first < end) elements_.remove_at(first, end - first);
  update_head();
}

std::optional<Hash> Hash::open(Invocation& call, BytesView key) {
  auto elements = call.open(key, Type::hash);
  if (!elements) return std::nullopt;
  return Hash(std::move(*elements));
}

std::size_t Hash::size() const {
  return has_timers() ? start_of(hashes::body_mark) : elements_.size();
}

std::optional<Hash::Field> Hash::at(std::size_t index) const {
  const Elements::Element element = elements_.at(index);
  if (!element.key.starts_with(hashes::timer_mark)) {
    return hashes::field_in(element.key, element.value);
  }
  const Field timer = hashes::timer_in(element.key);
  const auto body = body_of(timer.name);
  return body && body->expires_ms == timer.expires_ms ? body : std::nullopt;
}

void Hash::want_each(std::span<const std::size_t> indexes) const {
  elements_.want_each(indexes);
  if (!has_timers() || indexes.size() < 2) return;
  std::vector<BytesView> timers;
  for (const std::size_t index : indexes) timers.push_back(elements_.at(index).key);
  if (elements_.empty()) return;
  // Unlike at(), these lookups go on after a missing page.
  for (const BytesView timer : timers) {
    if (timer.starts_with(hashes::timer_mark)) (void)body_of(hashes::timer_in(timer).name);
  }
}

std::vector<Hash::Field> Hash::all() const {
  std::vector<Field> fields;
  const std::size_t count = size();
  // If most bodies have expired, it is cheaper to look up the others one by one.
  const bool wants_bodies = has_timers() && elements_.size() <= 3 * count;
  elements_.want(0, wants_bodies ? elements_.size() : count, wants_bodies ? 2 : 1);
  for (std::size_t i = 0; i < count && !elements_.empty(); ++i) {
    if (const auto field = at(i)) fields.push_back(*field);
  }
  return fields;
}

std::optional<Hash::Field> Hash::body_of(BytesView name) const {
  const Bytes key = hashes::body_key(name);
  const auto stored = elements_.find(key);
  auto body = stored ? hashes::field_in(key, *stored) : std::nullopt;
  if (body) body->name = name;
  return body;
}

std::optional<Hash::Field> Hash::find(BytesView name) const {
  if (const auto value = elements_.find(member_key(name))) return Field{name, *value};
  const auto body = has_timers() ? body_of(name) : std::nullopt;
  return body && elements_.find(hashes::timer_key(body->expires_ms, name)) ? body : std::nullopt;
}

std::optional<BytesView> Hash::value_of(BytesView name) const {
  const auto field = find(name);
  return field ? std::optional(field->value) : std::nullopt;
}

Members::Page Hash::scan(std::uint64_t cursor, std::size_t count) const {
  Members::Page page = scan_elements(elements_, {}, cursor, count);
  if (!has_timers()) return page;
  const Members::Page bodies = scan_elements(elements_, Bytes(1, hashes::body_mark), cursor, count);
  // Both kinds of fields share one cursor, so the page ends where the shorter part ends.
  if (page.next == 0 || (bodies.next != 0 && bodies.next < page.next)) page.next = bodies.next;
  const auto is_beyond = [&page](const Members::Entry& entry) {
    return page.next != 0 && entry.cursor >= page.next;
  };
  std::erase_if(page.entries, is_beyond);
  for (const Members::Entry& body : bodies.entries) {
    const auto value = is_beyond(body) ? std::nullopt : value_of(body.name);
    if (value) page.entries.push_back({body.cursor, body.name, *value});
  }
  return page;
}

// The new elements are written before the old ones are removed. A hash that became empty in between
// would lose the expiry of its key.
void Hash::put(const Field& field) {
  const bool expires = field.expires_ms != 0;
  if (!expires && !has_timers()) return elements_.put(member_key(field.name), field.value);
  const auto old = body_of(field.name);
  if (expires) {
    elements_.put(hashes::timer_key(field.expires_ms, field.name), {});
    elements_.put(hashes::body_key(field.name), hashes::body_value(field),
                  field.expires_ms + hashes::body_grace_ms);
    elements_.remove(member_key(field.name));
  } else {
    elements_.put(member_key(field.name), field.value);
    if (old) elements_.remove(hashes::body_key(field.name));
  }
  if (old && old->expires_ms != field.expires_ms) {
    elements_.remove(hashes::timer_key(old->expires_ms, field.name));
  }
  update_head();
}

bool Hash::remove(BytesView name) {
  if (!has_timers()) return elements_.remove(member_key(name));
  const auto field = find(name);
  if (!field) return false;
  if (field->expires_ms == 0) {
    elements_.remove(member_key(name));
  } else {
    elements_.remove(hashes::timer_key(field->expires_ms, name));
    elements_.remove(hashes::body_key(name));
  }
  update_head();
  return true;
}

/// Stores the first and the last expiry in the head, or removes a hash that has no field left.
void Hash::update_head() {
  const std::size_t timers = start_of(hashes::timer_mark);
  const std::size_t bodies = start_of(hashes::body_mark);
  if (bodies == 0) return elements_.remove_at(0, elements_.size());
  if (timers == elements_.size()) return elements_.set_expiring_fields(std::nullopt);
  const auto time_at = [this](std::size_t index) {
    return hashes::timer_in(elements_.at(index).key).expires_ms;
  };
  elements_.set_expiring_fields(ExpiringFields{.first_ms = timers < bodies ? time_at(timers) : 0,
                                               .last_ms = timers == 0 ? time_at(bodies - 1) : 0});
}

std::uint64_t revision_of(Keyspace& data, BytesView key) {
  auto present = data.find(key);
  if (present && present->fields) {
    const Hash without_expired_fields(data.open(key, Type::hash));
    present = data.find(key);
  }
  return present ? present->revision : 0;
}

FieldTimes field_times(Keyspace& data, BytesView key, const std::optional<Value>& present) {
  const registers::Draft& draft = data.draft_of(key);
  FieldTimes out{.revision = draft.next_revision(), .at_ms = draft.now_ms()};
  if (!present || !present->fields) return out;
  // The head is not enough, because commands such as EXPIRE leave expired timers in place.
  const Elements elements(data.draft_of(key), key, Type::hash, present);
  const std::uint64_t key_ms = present->fields->key_ms;
  const std::size_t first = elements.position(hashes::timer_key(out.at_ms + 1, {}));
  const std::size_t end =
      elements.position(key_ms == 0 ? Bytes(1, hashes::body_mark) : hashes::timer_key(key_ms, {}));
  if (first >= end) return out;
  out.first_ms = hashes::timer_in(elements.at(first).key).expires_ms;
  out.last_ms = hashes::timer_in(elements.at(end - 1).key).expires_ms;
  out.ends_key = out.last_ms == present->fields->last_ms;
  return out;
}

void require_field_expiry(Invocation& call) {
  if (call.data.has_large_changes()) return;
  call.fail("ERR the fields of a hash can expire when all nodes are upgraded");
}

}  // namespace coterie::redis
