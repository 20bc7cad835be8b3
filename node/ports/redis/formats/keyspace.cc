#include "node/ports/redis/formats/keyspace.h"

#include <algorithm>
#include <utility>

#include "base/codec.h"
#include "base/hash.h"
#include "base/limits/redis_limits.h"
#include "node/registers/flush.h"
#include "redis_formats/element_keys.h"
#include "redis_formats/partition_key.h"

namespace coterie::redis {
namespace {

/// Returns the sort key without its prefix. Also accepts an empty sort key, which occurs when a
/// page of the register is missing (Draft::is_stuck()).
BytesView without_prefix(BytesView sort_key, std::size_t prefix_bytes) {
  return sort_key.substr(std::min(prefix_bytes, sort_key.size()));
}

}  // namespace

std::uint64_t next_object(registers::Draft& draft) {
  const std::size_t end = draft.position(elements_to);
  if (end == 0) return 0;
  const BytesView last = draft.at(end - 1).sort_key;
  return last < elements_from ? 0 : id_at(last) + 1;
}

Elements::Elements(registers::Draft& draft, BytesView key, Type type,
                   const std::optional<Value>& present)
    : draft_(draft),
      head_key_(head_key(key)),
      object_(present ? present->object : next_object(draft)) {
  if (present) {
    expires_ms_ = present->expires_ms;
    fields_ = present->fields;
  }
  head_ = fields_ ? hash_head(object_, *fields_) : collection_head(type, object_);
  prefix_ = element_prefix(object_);
  prefix_end_ = element_prefix(object_ + 1);
}

/// Finds the range of the register's records that holds this collection's elements. The result is
/// cached until the next write.
void Elements::locate() const {
  if (located_at_ == draft_.writes()) return;
  begin_ = draft_.position(prefix_);
  end_ = draft_.position(prefix_end_);
  located_at_ = draft_.writes();
}

std::size_t Elements::size() const {
  locate();
  return draft_.is_stuck() || end_ < begin_ ? 0 : end_ - begin_;
}

Elements::Element Elements::at(std::size_t index) const {
  if (index >= size()) return {};
  const RegisterEntry entry = draft_.at(begin_ + index);
  return {.key = without_prefix(entry.sort_key, prefix_.size()), .value = entry.value};
}

void Elements::want(std::size_t first, std::size_t count, std::size_t each) const {
  if (first < size()) draft_.want(begin_ + first, std::min(count, size() - first), count / each);
}

void Elements::Filler::add(BytesView element_key, BytesView value, std::uint64_t expires_ms) {
  constexpr std::size_t most_added = 512;
  Bytes sort_key = elements_.full(element_key);
  if (added_.size() == most_added || (!added_.empty() && sort_key <= added_.back().sort_key)) {
    flush();
  }
  added_.push_back({std::move(sort_key), Bytes(value), expires_ms});
}

void Elements::Filler::flush() {
  if (added_.empty()) return;
  std::vector<RegisterEntry> entries;
  entries.reserve(added_.size());
  for (const Added& each : added_) {
    entries.push_back(
        {.sort_key = each.sort_key, .expires_ms = each.expires_ms, .value = each.value});
  }
  elements_.touch();
  elements_.draft_.put(entries);
  added_.clear();
}

std::size_t Elements::position(BytesView element_key) const {
  locate();
  return std::max(draft_.position(full(element_key)), begin_) - begin_;
}

std::optional<BytesView> Elements::find(BytesView element_key) const {
  const auto entry = draft_.get(full(element_key));
  return entry ? std::optional(entry->value) : std::nullopt;
}

void Elements::put(BytesView element_key, BytesView value, std::uint64_t expires_ms) {
  touch();
  draft_.put(full(element_key), value, expires_ms);
}

void Elements::copy_from(const Elements& source) {
  const bool is_doubled = source.head_.starts_with(static_cast<char>(Type::sorted_set));
  source.want(0, source.size(), is_doubled ? 2 : 1);
  {
    Filler filler(*this);
    for (std::size_t i = 0; i < source.size(); ++i) {
      const RegisterEntry entry = source.draft_.at(source.begin_ + i);
      filler.add(without_prefix(entry.sort_key, source.prefix_.size()), entry.value,
                 entry.expires_ms);
    }
  }
  if (source.fields_) set_expiring_fields(source.fields_);
}

bool Elements::remove(BytesView element_key) {
  if (!draft_.remove(full(element_key))) return false;
  after_removal();
  return true;
}

void Elements::remove_at(std::size_t first, std::size_t count) {
  const std::size_t all = size();
  if (count == 0 || first >= all) return;
  const Bytes from = full(at(first).key);
  draft_.remove_range(from, count >= all - first ? prefix_end_ : full(at(first + count).key));
  after_removal();
}

void Elements::set_expiring_fields(std::optional<ExpiringFields> fields) {
  if (fields) fields->key_ms = expires_ms_;
  if (fields == fields_) return;
  fields_ = fields;
  head_ = fields ? hash_head(object_, *fields) : collection_head(Type::hash, object_);
  put_head();
}

void Elements::after_removal() {
  if (!empty()) return touch();
  draft_.remove(head_key_);
  expires_ms_ = 0;
  if (std::exchange(fields_, std::nullopt)) head_ = collection_head(Type::hash, object_);
}

Bytes Elements::full(BytesView element_key) const {
  return prefix_ + Bytes(element_key);
}

/// Updates the key's revision, so that WATCH sees the key as modified.
void Elements::touch() {
  const auto entry = draft_.get(head_key_);
  if (entry && entry->revision == draft_.next_revision()) return;
  put_head();
}

void Elements::put_head() {
  draft_.put(head_key_, head_, fields_ ? fields_->end_ms() : expires_ms_, prefix_);
}

registers::Draft& Keyspace::draft_of(BytesView key) const {
  Bytes buffer;
  return may_spread_ ? draft_.other(partition_key_of(key, buffer)) : draft_;
}

std::optional<Value> Keyspace::find(BytesView key) const {
  return find_head(draft_of(key), head_key(key));
}

std::optional<Value> Keyspace::find_head(registers::Draft& draft, BytesView sort_key) const {
  const auto entry = draft.get(sort_key);
  if (!entry) return std::nullopt;
  const Head head = decode_head(sort_key.substr(head_prefix_bytes), entry->value);
  Value value{.type = head.type,
              .revision = entry->revision,
              .expires_ms = entry->expires_ms,
              .text = StoredString(head.text.value_or("")),
              .object = head.object,
              .fields = head.fields};
  if (head.type == Type::string && !head.text) value.text = {draft, head.object, head.length};
  if (value.fields) {
    // The record of an imported head may expire a moment after the time that the head states.
    const std::uint64_t key_ms = value.fields->key_ms;
    value.expires_ms = key_ms == 0 ? 0 : std::max(key_ms, draft_.now_ms() + 1);
  }
  return value;
}

std::uint64_t Keyspace::key_hash(BytesView key) {
  return hash64(key);
}

std::size_t Keyspace::keys_before(BytesView sort_key) const {
  const std::size_t first = draft_.position(Bytes(1, key_mark));
  return std::max(draft_.position(sort_key), first) - first;
}

std::size_t Keyspace::key_count() const {
  return keys_before(Bytes(1, key_mark + 1));
}

std::size_t Keyspace::key_position(std::uint64_t hash) const {
  return keys_before(head_prefix(hash));
}

BytesView Keyspace::key_at(std::size_t index) const {
  const std::size_t first = draft_.position(Bytes(1, key_mark));
  return without_prefix(draft_.at(first + index).sort_key, head_prefix_bytes);
}

void Keyspace::put_string(BytesView key, BytesView text, std::uint64_t expires_ms) {
  registers::Draft& draft = draft_of(key);
  const Bytes sort_key = head_key(key);
  const auto present = find_head(draft, sort_key);
  if (present && present->has_elements()) remove(key);
  if (text.size() > limits::redis_set_in_head_bytes && draft.has_large_changes()) {
    // The string keeps its id, because tools must know that before they ask for the chunks.
    const bool has_id = present && present->text.is_chunked();
    return put_chunked(draft, key, has_id ? present->object : next_object(draft), text, expires_ms);
  }
  Bytes value(1, static_cast<char>(Type::string));
  value += text;
  draft.put(sort_key, value, expires_ms);
}

std::size_t Keyspace::longest_string() const {
  return draft_.has_large_changes() ? longest_string_bytes : limits::redis_string_bytes;
}

bool Keyspace::remove(BytesView key) {
  registers::Draft& draft = draft_of(key);
  const Bytes sort_key = head_key(key);
  const auto present = find_head(draft, sort_key);
  if (!present) return false;
  if (present->has_elements()) {
    draft.remove_range(element_prefix(present->object), element_prefix(present->object + 1));
  }
  return draft.remove(sort_key);
}

void Keyspace::clear() {
  registers::remove_keys(draft_);
}

void Keyspace::set_expiry(BytesView key, std::uint64_t expires_ms) {
  registers::Draft& draft = draft_of(key);
  const auto entry = draft.get(head_key(key));
  if (!entry) return;
  // An imported head does not own its elements yet. It must, or they would outlive it.
  const auto head = head_in(entry->sort_key, entry->value);
  if (head && head->fields) {
    ExpiringFields fields = *head->fields;
    fields.key_ms = expires_ms;
    return draft.put(entry->sort_key, hash_head(head->object, fields), fields.end_ms(),
                     element_prefix(head->object));
  }
  const bool has_elements = head && !head->text;
  draft.put(entry->sort_key, entry->value, expires_ms,
            has_elements ? element_prefix(head->object) : Bytes());
}

void Keyspace::rename(BytesView from, BytesView to) {
  registers::Draft& draft = draft_of(from);
  if (&draft != &draft_of(to)) {
    copy(from, to);
    remove(from);
    return;
  }
  const auto entry = draft.get(head_key(from));
  if (!entry || from == to) return;
  remove(to);
  draft.remove(entry->sort_key);
  draft.put(head_key(to), entry->value, entry->expires_ms, entry->owns);
}

void Keyspace::copy(BytesView from, BytesView to) {
  const auto source = find(from);
  if (!source) return;
  remove(to);
  if (source->text.is_chunked()) {
    return source->text.copy_chunks(draft_of(to), to, source->expires_ms);
  }
  if (source->type == Type::string) {
    return put_string(to, *source->text.in_head(), source->expires_ms);
  }
  open(to, source->type).copy_from(open(from, source->type));
  if (source->expires_ms != 0) set_expiry(to, source->expires_ms);
}

std::size_t Keyspace::most_reply_bytes() const {
  return draft_.is_large() ? limits::redis_large_reply_bytes : limits::redis_reply_bytes;
}

std::uint64_t Keyspace::now_ms() const {
  return draft_.shown_ms();
}

}  // namespace coterie::redis
