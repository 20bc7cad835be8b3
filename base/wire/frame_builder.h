#pragma once

#include <messages_generated.h>

#include <concepts>
#include <cstdint>
#include <optional>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/wire/codec.h"

namespace coterie::wire {

/// The position of a vector or table in a frame that is being built, measured from the end of the
/// buffer. 0 means that the item is absent.
using Place = flatbuffers::uoffset_t;
/// Names a field of a table, such as fb::Put::VT_VALUE.
using Field = flatbuffers::voffset_t;

/// Returns a whole frame: the header, `built` and `bulk`, in this order. `built` is the encoded
/// FlatBuffers table. `bulk` is the message's large value, and may be empty.
[[nodiscard]] Bytes seal_frame(Kind kind, const Envelope& envelope, BytesView built,
                               BytesView bulk);

/// Builds a frame that contains a FlatBuffers table. Only the codec uses this class. A thread may
/// have only one FrameBuilder at a time, because they share a thread-local FlatBufferBuilder.
class FrameBuilder {
 public:
  /// `bulk` is the message's large value. To avoid copying it, the builder writes only its length,
  /// at the end of the FlatBuffers data. seal_frame() appends the actual bytes.
  explicit FrameBuilder(std::optional<BytesView> bulk = std::nullopt);

  flatbuffers::FlatBufferBuilder& operator*() { return builder_; }
  /// Adds a vector of bytes. Writes nothing if `bytes` is empty.
  Place bytes(BytesView bytes);
  /// Like bytes(), but writes the vector even if it is empty. Use this for required fields.
  Place required(BytesView bytes);
  /// If the frame has a large value, the first call must pass it, and gets its place. All other
  /// calls act like bytes().
  Place bulk(BytesView value) {
    return bulk_place_ != 0 ? std::exchange(bulk_place_, 0) : bytes(value);
  }

  void begin_table() { table_begin_ = builder_.StartTable(); }
  /// Adds a number to the table, unless it is zero.
  template <class T>
  void add_number(Field field, T value) {
    builder_.AddElement<T>(field, value, 0);
  }
  void add_number(Field field, bool value) { add_number(field, static_cast<std::uint8_t>(value)); }
  void add_place(Field field, Place place) {
    builder_.AddOffset(field, flatbuffers::Offset<void>(place));
  }
  template <class Struct>
  void add_struct(Field field, const Struct& value) {
    builder_.AddStruct(field, &value);
  }
  Place end_table() { return builder_.EndTable(table_begin_); }

  Bytes finish(Kind kind, const Envelope& envelope, Place root);

 private:
  flatbuffers::FlatBufferBuilder& builder_;
  BytesView bulk_;
  Place bulk_place_ = 0;
  Place table_begin_ = 0;
};

// to_fb() converts a member of a message to the type of its field in the schema.

template <std::integral T>
[[nodiscard]] T to_fb(T number) {
  return number;
}

template <class Enum>
requires std::is_enum_v<Enum>
[[nodiscard]] auto to_fb(Enum value) {
  return std::to_underlying(value);
}

template <class Tag, class T>
[[nodiscard]] T to_fb(Id<Tag, T> id) {
  return id.value;
}

[[nodiscard]] inline std::uint8_t to_fb(Quorum quorum) {
  return quorum.count;
}

[[nodiscard]] inline std::uint64_t to_fb(Timestamp timestamp) {
  return timestamp.value;
}

[[nodiscard]] inline BytesView to_fb(BytesView bytes) {
  return bytes;
}

[[nodiscard]] inline BytesView to_fb(const std::vector<TreeState>& states) {
  return {reinterpret_cast<const char*>(states.data()), states.size()};
}

template <class Tag>
[[nodiscard]] fb::Id128 to_fb(const Id128<Tag>& id) {
  return {id.high, id.low};
}

[[nodiscard]] inline fb::EpochNumber to_fb(const EpochNumber& epoch) {
  return {epoch.number, epoch.lineage};
}

[[nodiscard]] inline fb::Scope to_fb(const ReplicaScope& scope) {
  return {scope.configuration.value, scope.generation.value, scope.partition.value};
}

[[nodiscard]] inline fb::TreeRoot to_fb(const TreeRoot& root) {
  return {root.configuration.value, root.hash, root.partition.value};
}

[[nodiscard]] inline fb::EpochBallot to_fb(const EpochBallot& ballot) {
  return {ballot.round, to_fb(ballot.proposer)};
}

[[nodiscard]] inline fb::LogMark to_fb(const LogMark& log) {
  return {log.log_id, log.synced};
}

}  // namespace coterie::wire
