#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/env/alarm.h"
#include "base/random.h"
#include "client/feed/cluster.h"
#include "client/feed_events.h"

namespace coterie::client::feed {

/// The logic of FeedReader. It runs on the loop of its Cluster. It asks for notes
/// only while a call of open() or next() waits, and there may be one such call at a time.
class Reader {
 public:
  Reader(std::unique_ptr<Cluster> cluster, FeedOptions options, Random random);
  /// Does not call the callback that waits.
  ~Reader();

  /// Call this first, and only once the client knows the ring.
  void open(Callback<bool> done);
  void next(std::chrono::milliseconds at_most, Callback<FeedPage> done);
  [[nodiscard]] std::pair<PartitionId, PartitionId> partitions() const { return partitions_; }

 private:
  struct Pass;

  void wake(Duration after);
  void look();
  [[nodiscard]] Result<void> advance();
  [[nodiscard]] Result<const Bucket*> find_bucket();
  [[nodiscard]] Result<void> begin(const Bucket& bucket);
  void start_anew(const Bucket& bucket, const std::string& cause_of_gap);
  void follow_ring(const Bucket& bucket);
  void run_phase();
  [[nodiscard]] std::optional<Error> trouble() const;
  [[nodiscard]] FeedPage take_page();

  std::unique_ptr<Cluster> cluster_;
  FeedOptions options_;
  Random random_;
  std::pair<PartitionId, PartitionId> partitions_;
  std::unique_ptr<Pass> pass_;
  Callback<bool> opened_;
  Callback<FeedPage> waiting_;
  Instant until_;
  Alarm alarm_{cluster_->clock(), cluster_->timers(), [this] { look(); }};
  Instant next_ring_look_;
  std::optional<Instant> doubts_ring_since_;
};

}  // namespace coterie::client::feed
