#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "base/env/alarm.h"
#include "base/lifeline.h"
#include "base/log.h"
#include "node/common/ring_view.h"
#include "node/ports/s3/store/bucket_client.h"
#include "node/ports/s3/store/ledger.h"

namespace coterie::s3 {

/// Looks after the S3 buckets whose index has this node as its first live owner. In each round, it
/// erases their garbage, applies their lifecycle rules, and reports their sizes to the catalog. It
/// does no harm if two nodes look after one bucket. One shard of each node has a collector.
/// While a disk is full, it looks after all buckets, and their garbage hardly waits.
class Collector {
 public:
  Collector(const StoreParts& parts, NodeId self, std::function<const RingView&()> view,
            Ledger& ledger, Log& log);

 private:
  /// How far the lifecycle rules of a bucket are applied.
  struct Pass {
    std::uint64_t rules_revision = 0;
    Bytes next;
    Instant due;
  };

  /// Returns a callback that calls `then` with a reply, or goes on with the next bucket.
  template <class Then>
  [[nodiscard]] auto step(Then then);
  void begin_round();
  void on_catalog(const BucketClient& catalog, Catalog read);
  [[nodiscard]] bool is_ours(const std::string& name) const;
  void next_bucket();
  void come_again();
  void note_trouble(const Failure& failure);
  void erase_garbage(Tended tended);
  void report(const std::optional<Head>& head);
  void expire(const Head& head);
  void end_round();

  const StoreParts& parts_;
  NodeId self_;
  std::function<const RingView&()> view_;
  Ledger& ledger_;
  Log& log_;
  std::optional<BucketClient> bucket_;              // the current one
  Head listed_;                                     // its entry in the catalog
  std::deque<std::pair<std::string, Head>> queue_;  // the other buckets of this round
  std::map<std::string, Pass> passes_;
  Instant round_end_;
  bool is_hurried_ = false;  // see FileStatus
  std::string trouble_;
  Alarm alarm_;
  Lifeline lifeline_;
};

}  // namespace coterie::s3
