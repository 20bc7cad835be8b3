#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include "base/wire/messages_indexes.h"
#include "node/index/entry_format.h"
#include "storage/store.h"

namespace coterie::index {

inline constexpr std::size_t secret_bytes = 16;

struct RegisterWatch;

/// One index on one shard. It knows the keys of its entries, and reads them.
struct KeptIndex {
  Progress progress;
  /// These two point into the epoch. They are null if the index is dropped.
  const Bucket* bucket = nullptr;
  const Index* definition = nullptr;
  Bytes secret = {};       ///< empty unless the terms are hashed
  std::uint64_t turn = 0;  ///< the index with the lowest number gets the next step
  bool is_unsaved = false;
  std::int64_t unsaved_bytes = 0;  ///< the change of Counts::bytes since the progress was stored
  /// Only in a linearizable bucket, and only while the index follows writes.
  std::shared_ptr<RegisterWatch> watch = {};

  /// Returns true if each write of a record must update the entries.
  [[nodiscard]] bool follows_writes() const;
  [[nodiscard]] bool is_built() const { return progress.phase >= Phase::ready; }
  [[nodiscard]] const Counts& counts() const {
    return is_built() ? progress.counts : progress.passed;
  }
  /// Starts a scrub if the index is built.
  void begin_scrub();
  /// Makes the shard erase all entries. It then builds the index anew, unless that is dropped.
  void begin_erasing();
  [[nodiscard]] Write progress_write() const;

  [[nodiscard]] Bytes entry_key(BytesView term, BytesView tail) const;
  [[nodiscard]] Bytes list_key(BytesView stored_key) const;
  /// Returns what a record with these terms adds to the counts.
  [[nodiscard]] Counts counts_of(BytesView stored_key, const Terms& terms) const;

  /// Makes the record an example of its flaw, or stops it from being one.
  void note_flaw(BytesView stored_key, Flaw flaw);

  /// The entries of a reply point into `bytes`.
  struct Page {
    wire::IndexScanReply reply;
    std::deque<Bytes> bytes;
    bool has_met_damage = false;
  };
  /// Errors: too_large, and those of the store.
  [[nodiscard]] Result<void> read(const Store& store, const wire::IndexScan& scan, Page& out) const;
  /// Describes the entries that read() will need.
  [[nodiscard]] std::vector<Wanted> wanted_by(const wire::IndexScan& scan) const;
};

}  // namespace coterie::index
