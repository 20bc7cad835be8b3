#pragma once

#include <functional>
#include <vector>

#include "base/bytes.h"

namespace coterie::feed {

struct ChangedRecord {
  Bytes sort_key;
  std::uint8_t flags = 0;  ///< those of wire::Note
};

struct RegisterChanges {
  std::vector<ChangedRecord> records;  ///< ascending by sort key
  /// The register's new revision, or 0 after a write to a page, which is always decided.
  std::uint64_t revision = 0;
};

/// Returns the record that the copy has under a key, or empty bytes.
using StoredRecord = std::function<Bytes(BytesView key)>;

/// Returns the records that appear, change or vanish in a copy when it stores `record`, a register
/// or one of its pages, under `key`.
///
/// The contents of a copy are the records in its root and in all its pages, whether the tree links
/// to them or not. A page that the root holds hides the stored page of that number. So the records
/// of a dropped subtree are named when its pages are erased, and a copy that lacks pages names
/// their records when it gets them.
[[nodiscard]] RegisterChanges changed_records(BytesView key, BytesView record,
                                              const StoredRecord& stored);

}  // namespace coterie::feed
