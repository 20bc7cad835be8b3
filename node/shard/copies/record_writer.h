#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/instant.h"
#include "node/feed/key_journal.h"
#include "node/feed/note_logs.h"
#include "node/replica/horizons.h"
#include "node/shard/copies/dead_stretches.h"
#include "node/shard/copies/purge_schedule.h"
#include "storage/store.h"

namespace coterie {

namespace index {
class Indexes;
}

/// Writes the records of a shard's copies to the store. Puts, merges, repairs,
/// streams, votes, purges and erasures all end in write(). Used by one thread.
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
    std::optional<Weight> old_weight = {};
    std::optional<Weight> new_weight = {};
    std::optional<WallTime> purge_due = {};  ///< see PurgeSchedule::note_write()
  };

  explicit RecordWriter(Store& store) : store_(store), purge_schedule_(store) {}
  /// Makes replace() and drop_damaged() store the notes of feeds together with the records.
  void set_notes(feed::NoteLogs& notes) { notes_ = &notes; }
  void set_journal(feed::KeyJournal& journal) { journal_ = &journal; }
  /// Makes write() store the entries of indexes together with the records.
  void set_indexes(index::Indexes& indexes) { indexes_ = &indexes; }
  /// Checks that the indexes can list the value of a client's put. Errors: too_large.
  [[nodiscard]] Result<void> check_value(BytesView key, BytesView value);
  [[nodiscard]] PurgeSchedule& purge_schedule() { return purge_schedule_; }
  [[nodiscard]] replica::Horizons& horizons() { return horizons_; }
  [[nodiscard]] DeadStretches& dead_stretches() { return dead_stretches_; }

  /// Appends the writes as one atomic batch. No other function of a node appends to
  /// Space::records. The batch may also change other spaces, for example to note the progress of an
  /// erasure. `purge_due` is only for a batch with one record. Errors: those of Store::append().
  [[nodiscard]] Result<LogPosition> write(std::span<Write> writes,
                                          std::optional<WallTime> purge_due = {});
  /// Writes one record. A full store still takes a record that is smaller than the old one. It also
  /// takes tombstones and writes with `uses_reserve`, as long as its reserve lasts.
  [[nodiscard]] Result<LogPosition> replace(const Replacement& replacement);
  [[nodiscard]] Result<LogPosition> drop_damaged(BytesView key);

 private:
  [[nodiscard]] Result<LogPosition> write_with_notes(std::optional<WallTime> purge_due);
  [[nodiscard]] Result<LogPosition> append_with_entries(std::span<Write> writes);
  [[nodiscard]] bool is_smaller(const Replacement& replacement) const;

  Store& store_;
  PurgeSchedule purge_schedule_;
  DeadStretches dead_stretches_;
  replica::Horizons horizons_;
  feed::NoteLogs* notes_ = nullptr;
  feed::KeyJournal* journal_ = nullptr;
  // The record, and then its notes. A member, so that replace() reuses the buffers.
  std::vector<Write> writes_{1};
  index::Indexes* indexes_ = nullptr;
  std::vector<Write> with_entries_;  // a member for the same reason
};

}  // namespace coterie
