#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/instant.h"

namespace coterie::transfer {

/// The format of stored hints and marks (docs/reference/storage-formats.md). Numbers in keys are
/// big-endian, so the hints of each kind are sorted by target node, then by partition, then by
/// record key.
///
///   Space::hints  1 | target 16 | partition u32 | stored key  ->  format u8 | first written u64
///   Space::hints  2 | target 16 | partition u32 | stored key  ->  RecordHint, below
///   Space::meta   'h' | partition u32 | target 16             ->  format u8 | since u64
///   Space::meta   'h'                                         ->  format u8 | paused since u64
enum class HintKind : std::uint8_t {
  strict = 1,  ///< holds only a key; handoff sends the key's current record
  /// Holds the record itself. A fallback keeps such a hint when it accepts a write in an owner's
  /// place and counts towards W.
  record = 2,
};

struct HintKey {
  HintKind kind = HintKind::strict;
  NodeId target;
  PartitionId partition;
  BytesView key;  ///< the key of the record in Space::records
};

[[nodiscard]] Bytes encode_hint_key(const HintKey& hint);
/// Reads the key of a hint. The result points into `bytes`. Errors: corrupt, unsupported_version
/// (an unknown kind).
[[nodiscard]] Result<HintKey> decode_hint_key(BytesView bytes);

/// A range of keys that covers all hints of one kind, optionally limited to one target, or to one
/// target and partition. `to` is exclusive.
struct HintRange {
  Bytes from;
  Bytes to;
};
[[nodiscard]] HintRange hints_of(HintKind kind);
[[nodiscard]] HintRange hints_of(HintKind kind, NodeId target);
[[nodiscard]] HintRange hints_of(HintKind kind, NodeId target, PartitionId partition);

/// The key of a mark. A mark records that the owner `target` missed writes to the partition and
/// that their hints were dropped, so anti-entropy must repair that owner's copy.
struct MarkKey {
  PartitionId partition;
  NodeId target;

  auto operator<=>(const MarkKey&) const = default;
};
[[nodiscard]] Bytes encode_mark_key(const MarkKey& mark);
/// Reads the key of a mark. Errors: corrupt.
[[nodiscard]] Result<MarkKey> decode_mark_key(BytesView bytes);
[[nodiscard]] HintRange all_marks();

/// Returns the key in Space::meta whose presence means that an operator has paused handoff. It
/// sorts before the keys of all marks.
[[nodiscard]] Bytes pause_key();

/// Encodes the time at which a strict hint or a mark was written, or at which handoff was paused.
/// The store keeps this time as the value of the hint, mark or pause key.
[[nodiscard]] Bytes encode_since(WallTime since);
/// Decodes a time that encode_since() has encoded. Errors: corrupt, unsupported_version.
[[nodiscard]] Result<WallTime> decode_since(BytesView bytes);

/// The content of a hint that holds a record.
struct RecordHint {
  WallTime since;
  /// The generation of the copy from which the record was read. If several records were merged,
  /// this is the lowest of their generations.
  Generation generation;
  /// The number of owners that must hold the record before the hint may be dropped.
  std::uint8_t owners = 0;
  BytesView record;  ///< the record, encoded as in storage/records/record.h
  /// A fallback has minted a write of this record, and may not have known the last purge. So a low
  /// `generation` does not prove that the record is older than that purge.
  bool may_lag = false;
};
[[nodiscard]] Bytes encode_record_hint(const RecordHint& hint);
/// Reads the content of a hint. The result points into `bytes`. The record in it is not checked.
/// Errors: corrupt, unsupported_version.
[[nodiscard]] Result<RecordHint> decode_record_hint(BytesView bytes);

}  // namespace coterie::transfer
