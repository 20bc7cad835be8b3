#include "client/values.h"

#include <algorithm>
#include <string>
#include <utility>

namespace coterie::client {
namespace {

using merging::Verb;

/// Returns the only value of a key, or an empty value if there is none.
Result<TypedValue> value_with_type(std::span<const Sibling> siblings, ValueType wanted) {
  if (siblings.empty()) return TypedValue{.type = wanted};
  if (siblings.size() > 1) return std::unexpected(one_value(siblings).error());
  const Sibling& only = siblings.front();
  if (only.type == wanted) return decode_value(only);
  if (only.type == ValueType::text && wanted == ValueType::counter) {
    const auto count = merging::whole_number(only.value);
    if (count) return TypedValue{.type = wanted, .count = *count};
  }
  return fail(ErrorCode::wrong_type, "the key holds a " + std::string(merging::name_of(only.type)) +
                                         ", not a " + std::string(merging::name_of(wanted)));
}

}  // namespace

Result<TypedValue> decode_value(const Sibling& sibling) {
  const auto operations = merging::operations_for(sibling.type, sibling.value);
  if (!operations) return std::unexpected(operations.error());
  TypedValue out{.type = sibling.type, .expires_ms = sibling.expires_ms};
  for (const merging::Operation& part : *operations) {
    if (part.verb == Verb::set_text) out.text = part.text;
    if (part.verb == Verb::add) out.count = part.number;
    if (part.verb == Verb::add_member) out.members.emplace_hint(out.members.end(), part.name);
    if (part.verb == Verb::set_field) out.fields[Bytes(part.name)] = Bytes(part.text);
    if (part.verb == Verb::add_to_field) out.fields[Bytes(part.name)] = part.number;
  }
  return out;
}

Sibling encode_value(const TypedValue& value) {
  Sibling out{.expires_ms = value.expires_ms, .type = value.type};
  switch (value.type) {
    case ValueType::text:
      out.value = value.text;
      break;
    case ValueType::counter:
      out.value = std::to_string(value.count);
      break;
    case ValueType::set:
      for (const Bytes& member : value.members) merging::append_member(out.value, member);
      break;
    case ValueType::map:
      for (const auto& [name, field] : value.fields) {
        const auto* count = std::get_if<std::int64_t>(&field);
        const Bytes text = count != nullptr ? std::to_string(*count) : std::get<Bytes>(field);
        merging::append_field(out.value,
                              {.name = name, .value = text, .is_counter = count != nullptr});
      }
  }
  return out;
}

Result<std::int64_t> count_of(std::span<const Sibling> siblings) {
  const auto value = value_with_type(siblings, ValueType::counter);
  if (!value) return std::unexpected(value.error());
  return value->count;
}

Result<SetMembers> members_of(std::span<const Sibling> siblings) {
  auto value = value_with_type(siblings, ValueType::set);
  if (!value) return std::unexpected(value.error());
  return std::move(value->members);
}

Result<MapFields> fields_of(std::span<const Sibling> siblings) {
  auto value = value_with_type(siblings, ValueType::map);
  if (!value) return std::unexpected(value.error());
  return std::move(value->fields);
}

ValueChange& ValueChange::read() {
  return append({.verb = Verb::read});
}

ValueChange& ValueChange::remove_key() {
  return append({.verb = Verb::remove_key});
}

ValueChange& ValueChange::set_text(BytesView text) {
  return append({.verb = Verb::set_text, .text = text});
}

ValueChange& ValueChange::add(std::int64_t amount) {
  return append({.verb = Verb::add, .number = amount});
}

ValueChange& ValueChange::add_member(BytesView member) {
  return append({.verb = Verb::add_member, .name = member});
}

ValueChange& ValueChange::remove_member(BytesView member) {
  return append({.verb = Verb::remove_member, .name = member});
}

ValueChange& ValueChange::set_field(BytesView name, BytesView text) {
  return append({.verb = Verb::set_field, .name = name, .text = text});
}

ValueChange& ValueChange::add_to_field(BytesView name, std::int64_t amount) {
  return append({.verb = Verb::add_to_field, .name = name, .number = amount});
}

ValueChange& ValueChange::remove_field(BytesView name) {
  return append({.verb = Verb::remove_field, .name = name});
}

ValueChange& ValueChange::expire_in(std::chrono::milliseconds time) {
  return append({.verb = Verb::expire_in, .number = time.count()});
}

ValueChange& ValueChange::expire_at(std::uint64_t ms_since_1970) {
  const std::uint64_t end = std::min<std::uint64_t>(ms_since_1970, INT64_MAX);
  return append({.verb = Verb::expire_at, .number = static_cast<std::int64_t>(end)});
}

ValueChange& ValueChange::persist() {
  return append({.verb = Verb::persist});
}

// The additions of concurrent assignments would all count. So the count is written as a text, of
// which only the newest counts, and an addition of 0 makes it a counter.
ValueChange& ValueChange::assign(const TypedValue& value) {
  remove_key();
  switch (value.type) {
    case ValueType::text:
      set_text(value.text);
      break;
    case ValueType::counter:
      set_text(std::to_string(value.count)).add(0);
      break;
    case ValueType::set:
      for (const Bytes& member : value.members) add_member(member);
      break;
    case ValueType::map:
      for (const auto& [name, field] : value.fields) {
        if (const auto* count = std::get_if<std::int64_t>(&field)) {
          set_field(name, std::to_string(*count)).add_to_field(name, 0);
        } else {
          set_field(name, std::get<Bytes>(field));
        }
      }
  }
  return value.expires_ms == 0 ? *this : expire_at(value.expires_ms);
}

// An encoded change is one byte for `only_seen`, followed by its operations.

ValueChange& ValueChange::append(const merging::Operation& operation) {
  encoded_.append(merging::encode({.operations = {operation}}), 1);
  return *this;
}

ValueChange& ValueChange::only_seen(Context context) {
  encoded_.replace(0, 1, merging::encode({.only_seen = true}));
  context_ = std::move(context);
  return *this;
}

Write ValueChange::of(Key key) const {
  return {.key = std::move(key), .value = encoded_, .context = context_, .is_change = true};
}

}  // namespace coterie::client
