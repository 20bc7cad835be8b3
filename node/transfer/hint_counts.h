#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/instant.h"
#include "base/limits.h"
#include "node/transfer/hint_format.h"
#include "storage/store.h"

namespace coterie::transfer {

/// The most hints that a shard stores.
struct HintLimits {
  std::uint64_t hints = limits::hints_a_shard;
  std::uint64_t bytes = limits::hint_bytes_a_shard;
  // A hint that only names a key is dropped at this age.
  std::chrono::milliseconds age = limits::hint_age;
};

/// Counts the stored hints of one kind, for each target and partition. After a start it first
/// counts the hints of earlier runs, a few at a time. It does not store or erase hints. The caller
/// does that, and calls add() or subtract() each time.
class HintCounts {
 public:
  /// The number of hints and their size, for one target or for one partition of a target.
  struct Tally {
    std::uint64_t hints = 0;
    std::uint64_t bytes = 0;
    // When the oldest hint was written. Erasing that hint may leave this value unchanged.
    WallTime oldest = WallTime::max();
  };
  /// The number and size of the hints for one node, by partition.
  using Groups = std::map<PartitionId, Tally>;
  /// The size of one hint, and the time at which it was written.
  struct Share {
    std::size_t bytes = 0;
    WallTime since;
  };
  /// Returns the size and the time of a stored hint.
  using ShareOf = Share (*)(BytesView hint_key, BytesView value);

  HintCounts(const Store& store, HintKind kind, ShareOf share_of)
      : store_(store), kind_(kind), share_of_(share_of), counted_to_(hints_of(kind).from) {}

  /// Returns true once the hints of earlier runs have been counted.
  [[nodiscard]] bool is_complete() const { return is_complete_; }
  /// Counts the next batch of the hints that earlier runs stored. If the store returns an error,
  /// call this again later.
  [[nodiscard]] Result<void> count_page();
  /// Returns true if count_page() has not reached this hint yet. It will count the hint later, so
  /// do not call add() for it.
  [[nodiscard]] bool will_count(BytesView hint_key) const {
    return !is_complete_ && hint_key >= counted_to_;
  }
  void add(NodeId target, PartitionId partition, const Share& share);
  void subtract(NodeId target, PartitionId partition, std::size_t bytes);

  [[nodiscard]] const std::map<NodeId, Groups>& targets() const { return targets_; }
  [[nodiscard]] const Tally& all() const { return all_; }
  [[nodiscard]] Tally of(NodeId target) const;
  [[nodiscard]] bool reach(const HintLimits& limits) const {
    return all_.hints >= limits.hints || all_.bytes >= limits.bytes;
  }

  /// Returns the keys of at most `most` hints for `target`, beginning with the hint key `from`. An
  /// empty `from` means the first hint. Use decode_hint_key() to read the keys. Errors: those of
  /// the store.
  [[nodiscard]] Result<std::vector<Bytes>> page(NodeId target, BytesView from,
                                                std::size_t most) const;

 private:
  const Store& store_;
  const HintKind kind_;
  const ShareOf share_of_;
  std::map<NodeId, Groups> targets_;
  Tally all_;
  bool is_complete_ = false;
  Bytes counted_to_;  // all hints of earlier runs with lower keys have been counted
};

}  // namespace coterie::transfer
