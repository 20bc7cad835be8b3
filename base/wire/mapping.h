#pragma once

#include <algorithm>
#include <array>
#include <optional>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/planted.h"
#include "base/wire/feature_bits.h"
#include "base/wire/fields.h"
#include "base/wire/frame_builder.h"
#include "base/wire/slim_frame.h"

/// Defines encode() and decode() in terms of the code that generate_codec.py writes. Only that code
/// includes this header. For each table of the schema, it has a Mapping<fb::Table> with:
/// - read(table, message, fields), which fills the struct `message` and checks it;
/// - write(frame, message), which adds the table to a FrameBuilder or SlimFrame;
/// - bulk(message), the large value, which must be known before anything is written;
/// - slim_bytes(message), the size of the byte fields that a SlimFrame must hold.
namespace coterie::wire {

/// The Mapping of the message `T`, with its `name`, its `kinds` and whether it `is_hot`.
template <class T>
struct Message;

template <class T>
Place write_numbers(FrameBuilder& frame, const std::vector<T>& list) {
  return (*frame).CreateVector(list).o;
}

template <class T>
Place write_structs(FrameBuilder& frame, const std::vector<T>& list) {
  std::vector<decltype(to_fb(list.front()))> structs;
  structs.reserve(list.size());
  for (const T& entry : list) structs.push_back(to_fb(entry));
  return (*frame).CreateVectorOfStructs(structs).o;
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
  std::vector<flatbuffers::Offset<Table>> tables;
  tables.reserve(list.size());
  for (const auto& entry : list) tables.emplace_back(write_table<Table>(frame, entry));
  return (*frame).CreateVector(tables).o;
}

// A SlimFrame takes a message only if its nested tables are empty and its lists have one entry. For
// other messages, these functions deliberately return a size that is too large.

template <class Table, class T>
std::size_t slim_bytes_of_table(const T& value) {
  return is_empty(value) ? 0 : limits::frame_bytes;
}

template <class Table, class List>
std::size_t slim_bytes_of_tables(const List& list) {
  return list.size() == 1 ? Mapping<Table>::slim_bytes(list.front()) : limits::frame_bytes;
}

template <class Table, class T>
Place write_table(SlimFrame& /*frame*/, const T& /*empty*/) {
  return 0;
}

template <class Table, class List>
Place write_tables(SlimFrame& frame, const List& list) {
  return frame.list_of(Mapping<Table>::write(frame, list.front()));
}

template <class Frame, class T>
Bytes build_frame(const T& message, Kind kind, const Envelope& envelope) {
  Frame frame(Message<T>::bulk(message));
  return frame.finish(kind, envelope, Message<T>::write(frame, message));
}

/// This function is flattened, so that the compiler computes most offsets.
template <class T>
[[gnu::flatten]] Bytes build_hot_frame(const T& message, const Envelope& envelope) {
  constexpr Kind kind = Message<T>::kinds.front();
  return SlimFrame::fits(Message<T>::slim_bytes(message))
             ? build_frame<SlimFrame>(message, kind, envelope)
             : build_frame<FrameBuilder>(message, kind, envelope);
}

template <class T>
Bytes encode(const T& message, const Envelope& envelope) {
  if constexpr (Message<T>::is_hot) {
    return build_hot_frame(message, envelope);
  } else {
    return build_frame<FrameBuilder>(message, Message<T>::kinds.front(), envelope);
  }
}

// codec.h calls these two before their Message is known. The generated code instantiates them.
extern template Bytes encode(const Hello&, const Envelope&);
extern template Bytes encode(const GoAway&, const Envelope&);

template <class T>
Bytes encode(const T& message, Kind kind, const Envelope& envelope) {
  check(std::ranges::count(Message<T>::kinds, kind) == 1, "the message is a body of this kind");
  return build_frame<FrameBuilder>(message, kind, envelope);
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
