#pragma once

#include <functional>
#include <vector>

#include "base/bytes.h"
#include "storage/store.h"

namespace coterie::feed {

struct ChangedRecord {
  Bytes sort_key;
  std::uint8_t flags = 0;      ///< those of wire::Note
  std::uint64_t revision = 0;  ///< the record's new revision, or 0 if it is gone
  std::uint64_t old_expires_ms = 0;
};

struct RegisterChanges {
  std::vector<ChangedRecord> records;  ///< ascending by sort key
  /// The register's new revision, or 0 after a write to a page, which is always decided.
  std::uint64_t revision = 0;
};

struct StoredVersion {
  BytesView record;           ///< empty if there is none; valid until the next record is read
  std::uint64_t written = 0;  ///< differs for each write of the key; 0 if it is not known
};
/// Returns what the copy has under a key.
using StoredRecord = std::function<StoredVersion(BytesView key)>;
[[nodiscard]] StoredRecord records_in_store(const Store& store);

/// A cache of the page numbers in the root that was decoded last. A root's pages are stored one by
/// one, and decoding the root again for each page would take quadratic time.
struct HeldPages {
  Bytes root_key;
  std::uint64_t written = 0;
  std::vector<std::uint64_t> numbers;  ///< ascending
};

/// Returns the records that appear, change or vanish in a copy when it stores `record`, a register
/// or one of its pages, under `key`.
///
/// The contents of a copy are the records in its root and in all its pages, whether the tree links
/// to them or not. A page that the root holds hides the stored page of that number. So the records
/// of a dropped subtree are named when its pages are erased, and a copy that lacks pages names
/// their records when it gets them. The caller keeps `last_root` from one call to the next.
[[nodiscard]] RegisterChanges changed_records(BytesView key, BytesView record,
                                              const StoredRecord& stored, HeldPages& last_root);

}  // namespace coterie::feed
