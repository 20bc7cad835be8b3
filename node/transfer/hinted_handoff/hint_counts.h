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
#include "node/transfer/hinted_handoff/hint_format.h"
#include "storage/store.h"

namespace coterie::transfer {

/// Limits on the number, total size and age of a shard's hints.
struct HintLimits {
  std::uint64_t hints = limits::hints_a_shard;
  std::uint64_t bytes = limits::hint_bytes_a_shard;
  // The maximum age of a hint that holds only a key and no record. Older ones are dropped.
  std::chrono::milliseconds age = limits::hint_age;
};

/// Counts the stored hints of one kind, per target node and partition. After a restart, the
/// existing hints are counted in small batches. This class does not store or erase hints. The
/// caller does that, and calls add() or subtract() each time.
class HintCounts {
 public:
  /// The number and total size of the hints for one target node, or for one of its partitions.
  struct Tally {
    std::uint64_t hints = 0;
    std::uint64_t bytes = 0;
    // When the oldest hint was written. This may be stale after that hint is erased.
    WallTime oldest = WallTime::max();
  };
  /// The number and size of the hints for one node, by partition.
  using Groups = std::map<PartitionId, Tally>;
  /// The size of one hint, and the time at which it was written.
  struct Share {
    std::size_t bytes = 0;
    WallTime since;
  };
  /// A function that returns a stored hint's size and the time at which it was written.
  using ShareOf = Share (*)(BytesView hint_key, BytesView value);

  HintCounts(const Store& store, HintKind kind, ShareOf share_of)
      : store_(store), kind_(kind), share_of_(share_of), counted_to_(hints_of(kind).from) {}

  /// Returns true once the hints stored before the last restart have been counted.
  [[nodiscard]] bool is_complete() const { return is_complete_; }
  /// Describes the hints that count_page() reads next.
  [[nodiscard]] Wanted uncounted() const;
  /// Counts the next batch of hints stored before the last restart. If the store returns an error,
  /// retry later.
  [[nodiscard]] Result<void> count_page();
  /// Returns true if a later call of count_page() will count this hint. In that case do not call
  /// add(), or the hint would be counted twice.
  [[nodiscard]] bool will_count(BytesView hint_key) const {
    return !is_complete_ && hint_key >= counted_to_;
  }
  void add(NodeId target, PartitionId partition, const Share& share);
  void subtract(NodeId target, PartitionId partition, std::size_t bytes);
  /// Notes that a counted hint has got an earlier time.
  void backdate(NodeId target, PartitionId partition, WallTime since);

  [[nodiscard]] const std::map<NodeId, Groups>& targets() const { return targets_; }
  [[nodiscard]] const Tally& all() const { return all_; }
  [[nodiscard]] Tally of(NodeId target) const;
  [[nodiscard]] bool reach(const HintLimits& limits) const {
    return all_.hints >= limits.hints || all_.bytes >= limits.bytes;
  }

  struct Page {
    std::vector<Bytes> keys;  ///< for decode_hint_key(); may be empty although more hints follow
    Bytes next;               ///< as walk_page() returns it
  };
  /// Returns the keys of up to `most` hints for `target`, starting at the key `from`, or at the
  /// first hint if `from` is empty. Store errors are passed on.
  [[nodiscard]] Result<Page> page(NodeId target, BytesView from, std::size_t most) const;

 private:
  const Store& store_;
  const HintKind kind_;
  const ShareOf share_of_;
  std::map<NodeId, Groups> targets_;
  Tally all_;
  bool is_complete_ = false;
  Bytes counted_to_;  // all hints with keys below this one have been counted
};

}  // namespace coterie::transfer
