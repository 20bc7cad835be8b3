#pragma once

#include <messages_generated.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/limits.h"
#include "base/wire/codec.h"

namespace coterie::wire {

using BytesField = const flatbuffers::Vector<std::uint8_t>*;

/// Reads fields from a verified FlatBuffers table and checks each against its limits. It keeps the
/// first error, which decode_as() then returns instead of the message. Only the codecs use it.
class Fields {
 public:
  Fields(std::string_view message, std::size_t body_bytes)
      : message_(message), untaken_bytes_(body_bytes) {}

  /// Reads a byte field, which is empty if absent. The total size of all fields must not exceed the
  /// size of the frame body. Otherwise many fields of a small frame could point to the same bytes,
  /// and copying them would use a lot of memory.
  BytesView bytes(BytesField field, std::size_t most, std::string_view name) {
    const BytesView bytes = take(field);
    within(bytes.size(), most, name, " bytes");
    return bytes;
  }
  /// Reads a record's key as nodes store it (storage/records/key.h).
  BytesView stored_key(BytesField field) {
    const BytesView key = bytes(field, limits::stored_key_bytes, "the key");
    require(key.size() > limits::stored_key_bytes - limits::key_bytes, "the key is too short");
    return key;
  }
  /// Reads one bound of a range of stored keys. A bound may be one byte longer than the longest
  /// key, because "just after key K" is written as K followed by a zero byte.
  BytesView bound(BytesField field, std::string_view name) {
    return bytes(field, limits::stored_key_bytes + 1, name);
  }
  /// Reads the parts of a record's key. The partition key must not be empty.
  Key key(std::uint32_t bucket, BytesField partition_key, BytesField sort_key) {
    const Key key{.bucket = BucketId{bucket},
                  .partition_key = take(partition_key),
                  .sort_key = take(sort_key)};
    require(!key.partition_key.empty(), "the partition key is empty");
    within(key.partition_key.size() + key.sort_key.size(), limits::key_bytes,
           "partition key and sort key together", " bytes");
    return key;
  }
  Quorum quorum(std::uint8_t count, std::string_view name) {
    if (count > limits::replicas_most && count < Quorum::quorum) [[unlikely]] {
      refuse_value(name, count, "it must be 0 to 7, 254 (quorum) or 255 (all)");
    }
    return Quorum{count};
  }
  Durability durability(std::uint8_t value) {
    if (value > static_cast<std::uint8_t>(Durability::interval)) [[unlikely]] {
      refuse_value("durability", value, "this build does not know this value");
    }
    return static_cast<Durability>(value);
  }
  Sloppy sloppy(std::uint8_t value) {
    if (value > static_cast<std::uint8_t>(Sloppy::no)) [[unlikely]] {
      refuse_value("sloppy", value, "this build does not know this value");
    }
    return static_cast<Sloppy>(value);
  }
  PartitionId partition(std::uint32_t value) {
    if (value >= limits::partitions_most) [[unlikely]] {
      refuse_value("partition", value, "no ring has so many partitions");
    }
    return PartitionId{value};
  }
  ReplicaScope scope(const fb::Scope& scope) {
    return {.partition = partition(scope.partition()),
            .configuration = ConfigurationNumber{scope.configuration()},
            .generation = Generation{scope.generation()}};
  }
  Evidence evidence(const fb::Evidence* evidence);
  SiblingViews siblings(const flatbuffers::Vector<flatbuffers::Offset<fb::Sibling>>* siblings);
  EpochNumber epoch_number(const fb::EpochNumber* number);
  std::uint64_t time_to_live_ms(std::uint64_t value) {
    constexpr auto most = static_cast<std::uint64_t>(limits::time_to_live_most.count());
    if (value > most) [[unlikely]] {
      refuse_value("the time to live in milliseconds", value,
                   "at most " + std::to_string(most) + " ms are allowed");
    }
    return value;
  }

  /// Returns `holds`. If it is false, records an error with the text `what`.
  bool require(bool holds, std::string_view what, ErrorCode code = ErrorCode::corrupt) {
    if (!holds) [[unlikely]]
      refuse(what, code);
    return holds;
  }
  /// Returns the length of the list. If it exceeds `most`, records an error and returns 0.
  template <class Vector>
  std::uint32_t count(const Vector* list, std::size_t most, std::string_view name) {
    const std::uint32_t size = list == nullptr ? 0 : list->size();
    return within(size, most, name, " entries") ? size : 0;
  }
  /// Calls `read` for each entry of a list and returns the results. If there are more than `most`
  /// entries, records an error and returns an empty list.
  template <class Vector, class Read>
  auto list(const Vector* list, std::size_t most, std::string_view name, const Read& read) {
    std::vector<decltype(read(*list->Get(0)))> out;
    const std::uint32_t size = count(list, most, name);
    out.reserve(size);
    for (std::uint32_t i = 0; i < size; ++i) out.push_back(read(*list->Get(i)));
    return out;
  }

  [[nodiscard]] std::optional<Error>& error() { return error_; }

 private:
  bool within(std::size_t size, std::size_t most, std::string_view name, std::string_view unit) {
    if (size <= most) [[likely]]
      return true;
    refuse_size(size, most, name, unit);
    return false;
  }

  BytesView take(BytesField field) {
    if (field == nullptr) return {};
    if (!require(field->size() <= untaken_bytes_, "its fields overlap")) return {};
    untaken_bytes_ -= field->size();
    return {reinterpret_cast<const char*>(field->data()), field->size()};
  }

  // These functions handle rare errors. They are not inline, so that the code that reads every
  // frame stays short.
  void refuse(std::string_view what, ErrorCode code);
  void refuse_size(std::size_t size, std::size_t most, std::string_view name,
                   std::string_view unit);
  void refuse_value(std::string_view name, std::uint64_t value, std::string_view why);

  std::string_view message_;
  std::size_t untaken_bytes_;
  std::optional<Error> error_;
};

/// Reads an id. If the field is absent, the id is zero.
template <class Id>
[[nodiscard]] Id to_id(const fb::Id128* id) {
  return id == nullptr ? Id{} : Id{.high = id->high(), .low = id->low()};
}

/// Caps a requested record count at the size of one scan page. 0, which means "a full page", is
/// returned unchanged.
[[nodiscard]] inline std::uint32_t page_records(std::uint32_t asked) {
  return std::min(asked, static_cast<std::uint32_t>(limits::scan_page_records));
}

/// Returns the root table of `body`, or nullptr if the table is malformed or reaches beyond the
/// body. `body` must be aligned to 8 bytes.
template <class Table>
[[nodiscard, gnu::flatten]] const Table* verified_root(BytesView body) {
  check(reinterpret_cast<std::uintptr_t>(body.data()) % 8 == 0, "a frame's body is 8-byte aligned");
  const auto* start = reinterpret_cast<const std::uint8_t*>(body.data());
  if (body.size() > limits::frame_bytes) return nullptr;
    // Defining this macro skips the verifier: a deliberate bug that the fuzzer must find.
#ifndef COTERIE_PLANT_NO_LENGTH_CHECK
  flatbuffers::Verifier::Options options;
  // Tables are nested three deep: message, entry, sibling. The limit allows one spare level.
  options.max_depth = 4;
  options.max_tables = 2 + limits::scan_page_records + limits::siblings_a_frame;
  flatbuffers::Verifier verifier(start, body.size(), options);
  if (!verifier.VerifyBuffer<Table>(nullptr)) return nullptr;
#endif
  return flatbuffers::GetRoot<Table>(start);
}

/// Verifies `body` as a FlatBuffers table, and calls `read` to convert that table to a message.
template <class T, class Table>
[[nodiscard]] Result<T> decode_as(BytesView body, std::string_view name,
                                  T (*read)(const Table&, Fields&)) {
  const auto* table = verified_root<Table>(body);
  Fields fields(name, body.size());
  Result<T> message;
  if (fields.require(table != nullptr, "its body is truncated or malformed")) {
    *message = read(*table, fields);
  }
  if (fields.error()) [[unlikely]]
    message = std::unexpected(std::move(*fields.error()));
  return message;
}

}  // namespace coterie::wire
