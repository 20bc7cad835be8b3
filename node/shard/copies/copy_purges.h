#pragma once

#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "base/error.h"
#include "base/instant.h"
#include "base/wire/messages.h"
#include "node/shard/copies/copy_answers.h"
#include "node/shard/copies/held_copies.h"
#include "node/shard/copies/local_copies.h"
#include "node/transfer/purge/purge_round.h"
#include "storage/store.h"

namespace coterie {

/// Executes the steps of a purge round on the copies of one shard (docs/architecture.md, Deletes
/// and expiry). The owner that leads the round asks every owner to execute each step. Not
/// thread-safe.
class CopyPurges {
 public:
  struct Counters {
    std::uint64_t purged_records = 0;
  };

  CopyPurges(HeldCopies& held, LocalCopies& records, Store& store)
      : held_(held), records_(records), store_(store) {}

  [[nodiscard]] const Counters& counters() const { return counters_; }
  /// While `is_steady` returns false, no register is erased that remembers a client. After a jump
  /// of the clocks, a client that is still repeating its change would look silent.
  void set_clock_check(std::function<bool()> is_steady) { is_clock_steady_ = std::move(is_steady); }

  struct Listed {
    transfer::PurgeListing listing;
    RestsOn rests;
    /// The keys of registers that need cleaning up: they hold expired records, unused pages, or
    /// nothing but a promised ballot. A purge cannot clean them, because the owners must vote on
    /// any change of a register.
    std::vector<Bytes> untidy;
  };
  /// Lists records that can be purged. Skips damaged records, because their content is unknown.
  /// Reads only the ranges that the PurgeSchedule calls due.
  [[nodiscard]] Result<Listed> list(const wire::PurgeList& message, WallTime now);
  /// Describes what list() would read.
  [[nodiscard]] std::vector<Wanted> wanted(const wire::PurgeList& message, WallTime now) const;
  /// Raises the copy's generation to that of the message, unless it is at least that high already.
  [[nodiscard]] Result<RestsOn> raise(const wire::PurgeRaise& message);
  struct Applied {
    std::uint32_t purged = 0;
    std::uint32_t trimmed = 0;
    transfer::PurgeCompared compared;
    RestsOn rests;
  };
  /// Purges the records that the message lists, except those that have changed since they were
  /// listed. Each record is either erased or trimmed. Trimming shortens the record's context by
  /// removing the actors that no longer have a value in it. A record of a merging bucket may be
  /// tidied instead, which counts as trimming.
  [[nodiscard]] Result<Applied> apply(const wire::PurgeApply& message, WallTime now);
  /// Frees the space of a record whose values have all expired (replica::as_tombstone()). This
  /// needs no other owner. Other records stay as they are.
  [[nodiscard]] Result<void> drop_expired_values(BytesView key, WallTime now);

 private:
  struct Search;

  /// Adds the work for one record to the listing. Returns the time at which to read it again.
  [[nodiscard]] WallTime examine(BytesView key, BytesView stored, Search& search) const;
  [[nodiscard]] WallTime time_for_registers(WallTime now) const {
    return is_clock_steady_() ? now : WallTime();
  }

  HeldCopies& held_;
  LocalCopies& records_;
  Store& store_;
  Counters counters_;
  std::function<bool()> is_clock_steady_ = [] { return true; };
};

}  // namespace coterie
