#include "storage/merging/values.h"

#include <algorithm>
#include <string>

namespace coterie::merging {
namespace {

Scope scope_of(ValueType type) {
  if (type == ValueType::set) return Scope::set;
  return type == ValueType::map ? Scope::map : Scope::key;
}

void append_cell(Bytes& out, const Cell& cell, ValueType type) {
  const BytesView name = cell.front().slot.name;
  if (type == ValueType::set) return append_member(out, name);
  const auto count = type == ValueType::text ? std::nullopt : count_of(cell, chains_in(cell));
  const Element* text = newest(cell, ElementKind::text);
  if (!count && text == nullptr) return;
  const std::string digits = count ? std::to_string(saturated(*count)) : std::string();
  const BytesView value = count ? BytesView(digits) : text->body;
  if (type != ValueType::map) return void(out.append(value));
  append_field(out, {.name = name, .value = value, .is_counter = count.has_value()});
}

}  // namespace

wire::SiblingView show(Draft& draft, ValueType type, Bytes& room) {
  Timestamp latest;
  room.clear();
  draft.for_each_cell(scope_of(type), [&](const Cell& cell) {
    append_cell(room, cell, type);
    for (const Element& element : cell) {
      if (element.is_value()) latest = std::max(latest, element.sibling->timestamp);
    }
  });
  return {.value = room, .timestamp = latest, .expires_ms = draft.expires_ms(), .type = type};
}

wire::SiblingViews shown_value(const Record& record, std::uint64_t now_ms, Bytes& room) {
  Draft draft(record);
  draft.expire(now_ms);
  const auto type = draft.type();
  if (!type) return {};
  return {show(draft, *type, room)};
}

wire::SiblingViews all_values(const Record& record, std::uint64_t now_ms, std::deque<Bytes>& room) {
  Draft draft(record);
  draft.expire(now_ms);
  wire::SiblingViews out;
  const auto take = [&](ValueType type) { out.push_back(show(draft, type, room.emplace_back())); };
  if (draft.has_values(Scope::map)) take(ValueType::map);
  if (draft.has_values(Scope::set)) take(ValueType::set);
  const Cell own = draft.cell({});
  const bool is_counter = newest(own, ElementKind::share) != nullptr;
  if (is_counter) take(ValueType::counter);
  const Element* text = newest(own, ElementKind::text);
  // A number is already a part of the counter's value.
  if (text != nullptr && !(is_counter && whole_number(text->body))) take(ValueType::text);
  return out;
}

}  // namespace coterie::merging
