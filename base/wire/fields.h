#pragma once

#include <control_messages_generated.h>
#include <messages_generated.h>
#include <messages_kinds.h>
#include <peer_messages_generated.h>

#include <cstdint>
#include <cstring>
#include <optional>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "base/wire/codec.h"

namespace coterie::wire {

/// The generated code for one table of the schema. See mapping.h.
template <class Table>
struct Mapping;

/// Returns true if the value is empty or is the default of its type. The attributes `nonempty` and
/// `sparse` use this.
template <class T>
[[nodiscard]] bool is_empty(const T& value) {
  if constexpr (requires { value.empty(); }) {
    return value.empty();
  } else {
    return value == T{};
  }
}
[[nodiscard]] inline bool is_empty(const Evidence& evidence) {
  return evidence.answered.empty() && evidence.agreed && evidence.repaired == 0 &&
         evidence.hints == 0;
}

// The first and the last value of each enum that this build accepts. messages_kinds.h has these
// functions for the enums of the schema.
constexpr auto known_values(RangeShape) {
  return std::pair(RangeShape{}, RangeShape::count);
}
constexpr auto known_values(ErrorReason) {
  return std::pair(ErrorReason::none, ErrorReason{255});
}

/// Copies fields from a verified FlatBuffers table into a message's struct, and checks them. It
/// keeps the first error, which decode() then returns instead of the message. There is one read()
/// for each type of member, so a field whose type does not match its member does not compile.
class Fields {
 public:
  using Name = std::string_view;

  Fields(Name message, std::size_t body_bytes) : message_(message), untaken_bytes_(body_bytes) {}

  // Numbers.

  template <std::integral T>
  void read(T value, T& out, Name /*name*/) {
    out = value;
  }
  template <std::integral T>
  void read(T value, T& out, Name name, std::uint64_t most) {
    if (value > most) [[unlikely]]
      refuse_above(name, value, most);
    out = value;
  }
  template <class Tag, class T>
  void read(T value, Id<Tag, T>& out, Name /*name*/) {
    out.value = value;
  }
  template <class Enum>
  requires std::is_enum_v<Enum>
  void read(std::uint8_t value, Enum& out, Name name) {
    out = static_cast<Enum>(value);
    const auto [first, last] = known_values(out);
    if (out < first || out > last) [[unlikely]] {
      refuse_value(name, value, "this build does not know this value");
    }
  }
  void read(std::uint8_t count, Quorum& out, Name name) {
    if (count > limits::copies_most && count < Quorum::local) [[unlikely]] {
      refuse_value(name, count, "it must be 0 to 9, or 252 to 255 (local, each, quorum, all)");
    }
    out.count = count;
  }
  void read(std::uint32_t value, PartitionId& out, Name name) {
    if (value >= limits::partitions_most) [[unlikely]] {
      refuse_value(name, value, "no ring has so many partitions");
    }
    out.value = value;
  }
  void read(std::uint16_t value, ShardIndex& out, Name name) {
    read(value, out.value, name, limits::shards_most - 1);
  }
  void read(std::uint64_t value, Timestamp& out, Name /*name*/) { out.value = value; }
  void read(std::uint8_t code, ErrorCode& out, Name name);

  // Structs and nested tables. If one is absent, its member keeps its default.

  template <class Part, class T>
  void read(const Part* part, T& out, Name /*name*/) {
    if (part != nullptr) read_part(*part, out);
  }
  template <class Part, class T>
  void read(const Part* part, std::optional<T>& out, Name /*name*/) {
    if (part != nullptr) read_part(*part, out.emplace());
  }

  // Vectors. An absent vector is empty.

  /// The total size of all byte fields must not exceed the size of the frame body. Otherwise many
  /// fields of a small frame could point to the same bytes, and copying them would use a lot of
  /// memory.
  void read(const flatbuffers::Vector<std::uint8_t>* field, BytesView& out, Name name,
            std::size_t most) {
    if (field == nullptr || !require(field->size() <= untaken_bytes_, "its fields overlap")) return;
    untaken_bytes_ -= field->size();
    out = {reinterpret_cast<const char*>(field->data()), field->size()};
    within(out.size(), most, name, " bytes");
  }
  void read(const flatbuffers::Vector<std::uint8_t>* field, std::vector<TreeState>& out, Name name,
            std::size_t most);
  template <std::integral T>
  void read(const flatbuffers::Vector<T>* list, std::vector<T>& out, Name name, std::size_t most) {
    if (list == nullptr || !within(list->size(), most, name)) return;
    // FlatBuffers' verifier checks only the alignment of the list's length.
    out.resize(list->size());
    if (!out.empty()) std::memcpy(out.data(), list->Data(), out.size() * sizeof(T));
    for (T& number : out) number = flatbuffers::EndianScalar(number);
  }
  /// Reads a list of structs or tables up to the first error. Calls `after_entry` after each entry.
  template <class Entry, class List, class Rule>
  void read(const flatbuffers::Vector<Entry>* list, List& out, Name name, std::size_t most,
            const Rule& after_entry) {
    if (list == nullptr || list->size() == 0 || !within(list->size(), most, name)) return;
    if constexpr (std::is_pointer_v<Entry>) {
      // FlatBuffers' verifier does not check the alignment of vectors of structs.
      const auto address = reinterpret_cast<std::uintptr_t>(list->Data());
      if (!require(address % alignof(std::remove_pointer_t<Entry>) == 0,
                   "a list is not aligned to 8 bytes"))
        return;
    }
    out.reserve(list->size());
    for (std::uint32_t i = 0; i < list->size() && !error_; ++i) {
      out.emplace_back();
      read_part(*list->Get(i), out.back());
      after_entry();
    }
  }
  template <class Entry, class List>
  requires(!std::integral<Entry>) void read(const flatbuffers::Vector<Entry>* list, List& out,
                                            Name name, std::size_t most) {
    read(list, out, name, most, [] {});
  }

  /// Returns `holds`. If it is false, records an error with the text `what`.
  bool require(bool holds, std::string_view what, ErrorCode code = ErrorCode::corrupt) {
    if (!holds) [[unlikely]]
      refuse(what, code);
    return holds;
  }
  template <class T>
  void require_nonempty(const T& value, Name name) {
    if (is_empty(value)) [[unlikely]]
      refuse_empty(name);
  }
  /// Returns true if `size` is at most `most`. Otherwise records the error `too_large`.
  bool within(std::size_t size, std::size_t most, Name name, std::string_view unit = " entries") {
    if (size > most) [[unlikely]]
      refuse_size(size, most, name, unit);
    return size <= most;
  }
  /// Records the error `corrupt` for a number.
  [[gnu::noinline]] void refuse_value(Name name, std::uint64_t value, std::string_view why);

  [[nodiscard]] std::optional<Error>& error() { return error_; }

 private:
  template <class Table, class T>
  void read_part(const Table& table, T& out) {
    Mapping<Table>::read(table, out, *this);
  }
  template <class Tag>
  void read_part(const fb::Id128& id, Id128<Tag>& out) {
    out = {.high = id.high(), .low = id.low()};
  }
  void read_part(const fb::EpochNumber& epoch, EpochNumber& out) {
    out = {.lineage = epoch.lineage(), .number = epoch.number()};
  }
  void read_part(const fb::Scope& scope, ReplicaScope& out) {
    read(scope.partition(), out.partition, "partition");
    out.configuration.value = scope.configuration();
    out.generation.value = scope.generation();
  }
  void read_part(const fb::TreeRoot& root, TreeRoot& out) {
    read(root.partition(), out.partition, "partition");
    out.configuration.value = root.configuration();
    out.hash = root.hash();
  }
  void read_part(const fb::EpochBallot& ballot, EpochBallot& out) {
    out.round = ballot.round();
    read_part(ballot.proposer(), out.proposer);
  }
  void read_part(const fb::LogMark& log, LogMark& out) {
    out = {.log_id = log.log_id(), .synced = log.synced()};
  }

  // These functions handle rare errors. They are not inline, so that the code that reads every
  // frame stays short.
  [[gnu::noinline]] void refuse(std::string_view what, ErrorCode code);
  [[gnu::noinline]] void refuse_empty(Name name);
  [[gnu::noinline]] void refuse_above(Name name, std::uint64_t value, std::uint64_t most);
  [[gnu::noinline]] void refuse_size(std::size_t size, std::size_t most, Name name,
                                     std::string_view unit);

  Name message_;
  std::size_t untaken_bytes_;
  std::optional<Error> error_;
};

}  // namespace coterie::wire
