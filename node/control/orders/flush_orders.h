#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/env/alarm.h"
#include "base/lifeline.h"
#include "base/log.h"
#include "node/control/epochs/epoch_pushes.h"
#include "node/control/orders/epoch_queue.h"

namespace coterie {

/// Carries out FLUSHDB and FLUSHALL (docs/internals/keys-on-registers.md). It prepares a flush
/// in one epoch, waits until the owners confirm that epoch, and commits the flush in another.
/// All requests that wait when a flush begins share it. It also gives up the flushes that other
/// nodes have left prepared.
class FlushOrders {
 public:
  struct Seams {
    const Clock& clock;
    Timers& timers;
    Log& log;
    const Membership& members;
    EpochQueue& queue;
    EpochPushes& pushes;
  };
  using Done = std::move_only_function<void(Result<void>)>;

  explicit FlushOrders(Seams seams)
      : seams_(seams), alarm_(seams.clock, seams.timers, [this] { look(); }) {}

  /// Deletes the Redis keys of these buckets at one moment. Calls `done` once, later. After the
  /// error unknown_outcome, the flush may still take effect; after any other, it never will.
  void flush(std::vector<BucketId> buckets, Done done);
  /// Call this whenever the node adopts an epoch.
  void on_epoch() { alarm_.set(Instant()); }

 private:
  struct Request {
    std::vector<BucketId> buckets;
    Done done;
    Instant until;
  };
  /// The members' replies to one pushed epoch.
  struct Replies {
    Instant since;
    std::set<NodeId> awaited;
    std::vector<NodeId> confirmed;
  };
  enum class Phase : std::uint8_t { idle, deciding, confirming, announcing };

  void look();
  void prepare();
  void push(Phase phase);
  void await_confirmations();
  void commit();
  /// Proposes to give up the prepared flush, and ends the running requests with `why`.
  void give_up(const Error& why);
  void watch_prepared(const Bucket& flushing);
  void end(const Result<void>& result);
  void try_again();
  [[nodiscard]] Result<void> check_reach() const;
  [[nodiscard]] bool awaits_live_member();
  [[nodiscard]] Duration scaled(Duration time) const;

  Seams seams_;
  Phase phase_ = Phase::idle;
  std::vector<Request> waiting_;
  std::vector<Request> running_;
  // The epoch on which the running flush was prepared. It has the owners that must confirm.
  std::shared_ptr<const Epoch> base_;
  std::shared_ptr<Replies> replies_;
  // The bucket and the step of the prepared flush that this node watches, and since when.
  std::pair<BucketId, std::uint64_t> watched_;
  Instant watched_since_;
  Instant next_give_up_ = Instant::min();
  Alarm alarm_;
  Lifeline lifeline_;
};

}  // namespace coterie
