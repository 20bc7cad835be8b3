#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <tuple>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/instant.h"
#include "node/feed/key_journal.h"
#include "node/feed/note_logs.h"
#include "node/replica/horizons.h"
#include "node/shard/copies/dead_stretches.h"
#include "node/shard/copies/slice_book.h"
#include "storage/store.h"

namespace coterie {

namespace index {
class Indexes;
}

/// Writes the records of a shard's copies to the store. Puts, merges, repairs,
/// streams, votes, purges and erasures all pass through it. Used by one thread.
class RecordWriter {
 public:
  /// The new record of a key. For the other fields, see Write.
  struct Replacement {
    BytesView key;
    BytesView record;
    std::uint64_t old_leaf_hash = 0;
    std::uint64_t new_leaf_hash = 0;
    bool replaces_damaged = false;
    bool uses_reserve = false;
    bool is_streamed = false;
    std::optional<Weight> old_weight = {};
    std::optional<Weight> new_weight = {};
    std::optional<WallTime> purge_due = {};  ///< see PurgeSchedule::note_write()
  };

  explicit RecordWriter(Store& store)
      : store_(store),
        listeners_(nullptr, nullptr, store, DeadStretches(), HashedStretches(), replica::Horizons(),
                   nullptr) {}
  /// Makes replace() and drop_damaged() store the notes of feeds together with the records.
  void set_notes(feed::NoteLogs& notes) { std::get<feed::NoteLogs*>(listeners_) = &notes; }
  void set_journal(feed::KeyJournal& journal) {
    std::get<feed::KeyJournal*>(listeners_) = &journal;
  }
  /// Makes write() store the entries of indexes together with the records.
  void set_indexes(index::Indexes& indexes) { std::get<index::Indexes*>(listeners_) = &indexes; }
  /// Checks that the indexes can list the value of a client's put. Errors: too_large.
  [[nodiscard]] Result<void> check_value(BytesView key, BytesView value);
  [[nodiscard]] SliceBook& slices() { return std::get<SliceBook>(listeners_); }
  [[nodiscard]] PurgeSchedule& purge_schedule() { return slices().schedule(); }
  [[nodiscard]] replica::Horizons& horizons() { return std::get<replica::Horizons>(listeners_); }
  [[nodiscard]] DeadStretches& dead_stretches(bool with_hashes = false) {
    if (with_hashes) return std::get<HashedStretches>(listeners_);
    return std::get<DeadStretches>(listeners_);
  }

  /// Appends the writes as one atomic batch. No other class of a node appends to
  /// Space::records. The batch may also change other spaces, for example to note the progress of an
  /// erasure. `purge_due` is only for a batch with one record. Errors: those of Store::append().
  [[nodiscard]] Result<LogPosition> write(std::span<Write> writes,
                                          std::optional<WallTime> purge_due = {});
  /// Writes one record. A full store still takes a record that is smaller than the old one. It also
  /// takes tombstones and writes with `uses_reserve`, as long as its reserve lasts.
  [[nodiscard]] Result<LogPosition> replace(const Replacement& replacement);
  [[nodiscard]] Result<LogPosition> drop_damaged(BytesView key);
  /// Calls Store::drop(), and starts a scrub of each index that may have entries for the partition.
  [[nodiscard]] Result<void> drop(PartitionId partition);
  /// Returns null until set_indexes() is called.
  [[nodiscard]] const index::Indexes* indexes() const {
    return std::get<index::Indexes*>(listeners_);
  }

 private:
  /// `is_change` says that `writes` is the first element of writes_, and that feeds note it.
  [[nodiscard]] Result<LogPosition> append(std::span<Write> writes,
                                           std::optional<WallTime> purge_due, bool is_change);
  [[nodiscard]] bool is_smaller(const Replacement& replacement) const;

  Store& store_;
  // The parts that hear of each batch: in this order before the store gets it, and in the reverse
  // order afterwards. A new listener needs a before_append() in record_writer.cc.
  std::tuple<feed::NoteLogs*, feed::KeyJournal*, SliceBook, DeadStretches, HashedStretches,
             replica::Horizons, index::Indexes*>
      listeners_;
  // The record, and then its notes. A member, so that replace() reuses the buffers.
  std::vector<Write> writes_{1};
  std::vector<Write> with_entries_;  // a member for the same reason
};

}  // namespace coterie
