#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/env/clock.h"
#include "node/common/background_budget.h"
#include "node/common/clamped_clock.h"
#include "node/common/ring_view.h"
#include "node/peers/peer_calls.h"
#include "node/shard/copies/local_copies.h"
#include "node/transfer/anti_entropy/anti_entropy.h"
#include "node/transfer/anti_entropy/comparison_answers.h"
#include "node/transfer/hinted_handoff/repair_marks.h"
#include "node/transfer/scrub/scrub.h"

namespace coterie {

/// Gives anti-entropy and repairs access to the partition copies that this shard holds.
class ShardCopies final : public transfer::RepairedCopies {
 public:
  using Settle = std::function<void(PartitionId, BytesView key)>;
  using IsStreamed = std::function<bool(PartitionId)>;
  ShardCopies(HeldCopies& held, LocalCopies& copies, Store& store, Settle settle = {},
              IsStreamed is_streamed = {})
      : held_(held),
        copies_(copies),
        store_(store),
        settle_(std::move(settle)),
        is_streamed_(std::move(is_streamed)) {}
  void set_clock(const ClampedClock& clock) { clock_ = &clock; }
  void set_partitions(std::uint32_t partitions) { partitions_ = partitions; }

  [[nodiscard]] const replica::PartitionCopy* copy(PartitionId partition) const override;
  [[nodiscard]] bool is_streamed(PartitionId partition) const override {
    return is_streamed_ && is_streamed_(partition);
  }
  [[nodiscard]] replica::Horizons* horizons() override { return &held_.horizons(); }
  [[nodiscard]] std::uint64_t agreed_ms() const override;
  [[nodiscard]] std::uint32_t partitions() const override { return partitions_; }
  [[nodiscard]] Resolver resolver_of(BytesView key) const override;
  [[nodiscard]] Result<void> keep(PartitionId partition, Generation generation, BytesView key,
                                  BytesView record, bool replaces_damaged) override;
  [[nodiscard]] Result<void> drop_damaged(PartitionId partition, BytesView key) override;
  [[nodiscard]] Result<void> refilled(PartitionId partition) override;
  void settle(PartitionId partition, BytesView key) override { settle_(partition, key); }
  void note_damaged(PartitionId partition, BytesView key) override;
  void heard_of_purge(PartitionId partition, Generation purged) override;

 private:
  HeldCopies& held_;
  LocalCopies& copies_;
  Store& store_;
  Settle settle_;
  IsStreamed is_streamed_;
  const ClampedClock* clock_ = nullptr;
  std::uint32_t partitions_ = 0;
};

/// Sends anti-entropy and repair requests to the other owners through PeerCalls.
class PeerOwners final : public transfer::OtherOwners {
 public:
  /// `answered` is called each time another owner's answer has been processed. Its argument is the
  /// time at which the processing began.
  PeerOwners(const Clock& clock, PeerCalls& calls, HeldCopies& held,
             std::function<void(Instant)> answered)
      : clock_(clock), calls_(calls), held_(held), answered_(std::move(answered)) {}
  void set_view(std::shared_ptr<const RingView> view) { view_ = std::move(view); }

  bool ask(NodeId to, const wire::TreeRoots& message, Done<wire::TreeRootsReply> done) override;
  bool ask(NodeId to, const wire::TreeCells& message, Done<wire::TreeCellsReply> done) override;
  bool ask(NodeId to, const wire::RangeDigests& message,
           Done<wire::RangeDigestsReply> done) override;
  bool ask(NodeId to, const wire::RangePieces& message, Done<wire::RangePiecesReply> done) override;
  bool ask(NodeId to, const wire::ReplicaRecords& message,
           Done<wire::ReplicaRecordsReply> done) override;
  bool ask(NodeId to, const wire::ReplicaWrite& message,
           Done<wire::ReplicaWriteReply> done) override;
  [[nodiscard]] std::optional<std::uint16_t> shards_of(NodeId node) const override;
  [[nodiscard]] std::uint64_t bytes() const override { return bytes_; }

 private:
  template <class Reply, class Message>
  bool send(NodeId to, const Message& message, Done<Reply> done);

  const Clock& clock_;
  PeerCalls& calls_;
  HeldCopies& held_;
  std::function<void(Instant)> answered_;
  std::shared_ptr<const RingView> view_;
  std::uint64_t bytes_ = 0;
};

/// Runs anti-entropy and scrub for one shard, using the shard's copies and links. Used by one
/// thread.
class ShardRepair {
 public:
  struct Environment {
    const ClampedClock& clock;
    BackgroundBudget& budget;
    Store& store;
    HeldCopies& held;
    LocalCopies& copies;
    PeerCalls& calls;
    Log& log;
    std::function<void(PartitionId)> begin_stream;  ///< see transfer::Streams::refill()
    ShardCopies::IsStreamed is_streamed;
    /// Returns the repair marks, which name the copies that are known to be missing writes.
    std::function<std::vector<transfer::NeedsRepair>()> marks;
    /// Called once the two copies named in a repair mark are in sync.
    std::function<void(const transfer::NeedsRepair&)> repaired;
    /// Marks the given owner's copy of the partition for a comparison. Called when anti-entropy has
    /// brought this node writes that the owner may lack, too.
    std::function<void(PartitionId, NodeId)> may_lack;
    /// Repairs a register by having its owners vote on it again. Used when simply copying the
    /// record fails, because the receiving owner has promised a higher ballot.
    ShardCopies::Settle settle;
  };

  struct Options {
    NodeId self;
    ShardIndex shard;
    transfer::AntiEntropyOptions anti_entropy;
    transfer::ScrubOptions scrub;
    bool has_run_before = false;
  };

  ShardRepair(const Environment& environment, const Options& options, Random random);
  ShardRepair(const ShardRepair&) = delete;
  ShardRepair& operator=(const ShardRepair&) = delete;
  ~ShardRepair();

  /// Tells anti-entropy and scrub the current epoch and which nodes are alive. Call it for each new
  /// view, once this shard can send frames.
  void set_view(const std::shared_ptr<const RingView>& view);
  [[nodiscard]] transfer::AntiEntropy& anti_entropy() { return anti_entropy_; }
  [[nodiscard]] const transfer::AntiEntropy& anti_entropy() const { return anti_entropy_; }
  [[nodiscard]] transfer::ComparisonAnswers& answers() { return answers_; }
  [[nodiscard]] transfer::Scrub& scrub() { return scrub_; }
  [[nodiscard]] const transfer::Scrub& scrub() const { return scrub_; }

 private:
  struct Marked {
    transfer::NeedsRepair mark;
    Instant read_at;
  };

  [[nodiscard]] std::vector<transfer::NeedsRepair> read_marks(Instant now);
  void on_made_equal(PartitionId partition, NodeId other, Instant began);

  std::function<std::vector<transfer::NeedsRepair>()> marks_;
  std::function<void(const transfer::NeedsRepair&)> repaired_;
  std::map<std::pair<PartitionId, NodeId>, Marked> marked_;
  HeldCopies& held_;
  ShardCopies copies_;
  PeerOwners others_;
  transfer::ComparisonAnswers answers_;
  transfer::AntiEntropy anti_entropy_;
  transfer::Scrub scrub_;
};

}  // namespace coterie
