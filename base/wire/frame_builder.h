#pragma once

#include <messages_generated.h>

#include <vector>

#include "base/wire/codec.h"

namespace coterie::wire {

using BytesOffset = flatbuffers::Offset<flatbuffers::Vector<std::uint8_t>>;

/// Returns a whole frame: the header, `built` and `bulk`, in this order. `built` is the encoded
/// FlatBuffers table. `bulk` is the message's large value, and may be empty.
[[nodiscard]] Bytes seal_frame(Kind kind, const Envelope& envelope, BytesView built,
                               BytesView bulk);

/// Builds a frame that contains a FlatBuffers table. Only the codecs use this class. A thread may
/// have only one FrameBuilder at a time, because they share a thread-local FlatBufferBuilder.
class FrameBuilder {
 public:
  FrameBuilder();
  /// `bulk` is the message's large value. To avoid copying it, the builder writes only its length,
  /// at the end of the FlatBuffers data. seal_frame() appends the actual bytes.
  explicit FrameBuilder(BytesView bulk);

  flatbuffers::FlatBufferBuilder& operator*() { return builder_; }
  /// Returns the FlatBuffers offset with which a table refers to the message's large value.
  [[nodiscard]] BytesOffset bulk() const { return bulk_offset_; }
  /// Adds a vector of bytes. Writes nothing if `bytes` is empty.
  BytesOffset bytes(BytesView bytes);
  /// Like bytes(), but writes the vector even if it is empty. Use this for required fields.
  BytesOffset required(BytesView bytes);

  template <class Table>
  Bytes finish(Kind kind, const Envelope& envelope, flatbuffers::Offset<Table> root) {
    builder_.Finish(root);
    return take(kind, envelope);
  }

 private:
  Bytes take(Kind kind, const Envelope& envelope);

  flatbuffers::FlatBufferBuilder& builder_;
  BytesView bulk_;
  BytesOffset bulk_offset_;
};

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

}  // namespace coterie::wire
