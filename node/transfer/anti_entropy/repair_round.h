#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/instant.h"
#include "node/transfer/anti_entropy/comparison.h"
#include "node/transfer/anti_entropy/record_repair.h"

namespace coterie::transfer {

/// The result of comparing and repairing one partition with one other owner.
struct RoundResult {
  PartitionId partition;
  Result<void> outcome;    ///< the error of the comparison, or of the first key that failed
  bool is_equal = false;   ///< the roots of both hash trees were equal
  bool is_unsure = false;  ///< the other copy may lack data
  std::uint64_t repaired = 0;
  std::uint64_t pulled = 0;  ///< the number of keys that were outdated here and are now repaired
  std::uint64_t their_clock_ms = 0;  ///< see wire::TreeRootsReply
};

/// Compares this node's copies of some partitions with those of one other owner, and repairs what
/// differs. A `Comparison` finds the differing keys, for as many partitions at a time as fit into a
/// frame. Meanwhile, a `RecordRepair` compares these keys again and repairs them. The caller drives
/// the round with step(). Used by one thread.
class RepairRound {
 public:
  struct Options {
    RecordRepair::Options repair;
    /// If set, only keys of this bucket are repaired.
    std::optional<BucketId> bucket;
    std::uint64_t salt = 0;
  };
  struct Events {
    std::function<void(const RoundResult&)> partition;
    std::function<void(const RepairedKey&)> key;
  };

  RepairRound(const Comparison::Environment& environment, NodeId other,
              std::vector<PartitionId> partitions, const Options& options, Events events);
  RepairRound(const RepairRound&) = delete;
  RepairRound& operator=(const RepairRound&) = delete;

  /// Does one small piece of comparing or repairing. Returns false if there is nothing to do until
  /// the other owner answers or the time due() is reached.
  bool step(Instant now);
  [[nodiscard]] bool is_done() const;
  [[nodiscard]] Instant due() const { return repair_.due(); }

 private:
  struct Partition {
    bool is_compared = false;
    std::size_t open_keys = 0;
    RoundResult result;
  };

  void cut_into_frames(std::vector<PartitionId> partitions);
  void begin_frame();
  void on_difference(PartitionId partition, BytesView key);
  void on_compared(PartitionId partition, const Compared& compared);
  void on_key(const RepairedKey& key);
  void finish_if_done(PartitionId partition);

  Comparison::Environment env_;
  NodeId other_;
  Options options_;
  Events events_;
  Instant now_;
  std::vector<std::vector<PartitionId>> frames_;
  std::size_t next_frame_ = 0;
  bool is_unreachable_ = false;
  std::map<PartitionId, Partition> open_;
  std::unique_ptr<Comparison> comparison_;
  RecordRepair repair_;
};

}  // namespace coterie::transfer
