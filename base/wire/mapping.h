#pragma once

#include <algorithm>
#include <array>
#include <optional>
#include <span>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/planted.h"
#include "base/session/limits.h"
#include "base/small_vector.h"
#include "base/wire/feature_bits.h"
#include "base/wire/fields.h"
#include "base/wire/frame_builder.h"

/// Defines encode() and decode() in terms of the code that generate_cpp.py writes. Only that code
/// includes this header. For each table of the schema, it has a Mapping<fb::Table> with:
/// - read(table, message, fields), which fills the struct `message` and checks it;
/// - write(frame, message), which adds the table to a FrameBuilder;
/// - bulk(message), the large value, which must be known before anything is written.
namespace coterie::wire {

/// The Mapping of the message `T`, with its `name`, its `kinds` and whether it `is_hot`.
template <class T>
struct Message;

template <class T>
Place write_numbers(FrameBuilder& frame, const std::vector<T>& list) {
  return frame.list(std::span(list));
}

template <class T>
Place write_structs(FrameBuilder& frame, const std::vector<T>& list) {
  std::vector<decltype(to_fb(list.front()))> structs;
  structs.reserve(list.size());
  for (const T& entry : list) structs.push_back(to_fb(entry));
  return frame.list(std::span(std::as_const(structs)));
}

template <class Table, class T>
Place write_table(FrameBuilder& frame, const T& value) {
  return Mapping<Table>::write(frame, value);
}

template <class Table, class T>
Place write_table(FrameBuilder& frame, const std::optional<T>& value) {
  return value ? write_table<Table>(frame, *value) : 0;
}

template <class Table, class List>
Place write_tables(FrameBuilder& frame, const List& list) {
  SmallVector<Place, 32> tables;
  for (const auto& entry : list) tables.push_back(write_table<Table>(frame, entry));
  return frame.list_of_tables({tables.data(), tables.size()});
}

template <class T>
Bytes build_frame(const T& message, Kind kind, const Envelope& envelope) {
  FrameBuilder frame(Message<T>::bulk(message));
  return frame.finish(kind, envelope, Message<T>::write(frame, message));
}

/// This function is flattened, so that the compiler keeps the builder in registers.
template <class T>
[[gnu::flatten]] Bytes build_hot_frame(const T& message, const Envelope& envelope) {
  return build_frame(message, Message<T>::kinds.front(), envelope);
}

template <class T>
Bytes encode(const T& message, const Envelope& envelope) {
  if constexpr (Message<T>::is_hot) {
    return build_hot_frame(message, envelope);
  } else {
    return build_frame(message, Message<T>::kinds.front(), envelope);
  }
}

// codec.h calls these two before their Message is known. The generated code instantiates them.
extern template Bytes encode(const Hello&, const Envelope&);
extern template Bytes encode(const GoAway&, const Envelope&);

template <class T>
Bytes encode(const T& message, Kind kind, const Envelope& envelope) {
  check(std::ranges::count(Message<T>::kinds, kind) == 1, "the message is a body of this kind");
  return build_frame(message, kind, envelope);
}

/// Returns the root table of `body`, or nullptr if the table is malformed or reaches beyond the
/// body. `body` must be aligned to 8 bytes.
template <class Table>
[[nodiscard]] const Table* verified_root(BytesView body) {
  check(reinterpret_cast<std::uintptr_t>(body.data()) % 8 == 0, "a frame's body is 8-byte aligned");
  const auto* start = reinterpret_cast<const std::uint8_t*>(body.data());
  if (body.size() > large_frame_bytes) return nullptr;
  flatbuffers::Verifier::Options options;
  // Tables are nested three deep: message, entry, sibling. The limit allows one spare level.
  options.max_depth = 4;
  options.max_tables = 2 + limits::scan_page_records + limits::siblings_a_frame;
  flatbuffers::Verifier verifier(start, body.size(), options);
  if (!verifier.VerifyBuffer<Table>(nullptr) && !is_planted("no length check")) return nullptr;
  return flatbuffers::GetRoot<Table>(start);
}

template <class T>
[[gnu::flatten]] Result<T> decode(BytesView body) {
  const auto* table = verified_root<typename Message<T>::Table>(body);
  Fields fields(Message<T>::name, body.size());
  Result<T> message;
  if (fields.require(table != nullptr, "its body is truncated or malformed")) {
    Message<T>::read(*table, *message, fields);
  }
  if (fields.error()) [[unlikely]] {
    message = std::unexpected(std::move(*fields.error()));
  }
  return message;
}

}  // namespace coterie::wire
