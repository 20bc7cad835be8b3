#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "base/lifeline.h"
#include "node/eviction/portions.h"

namespace coterie {
class Shard;
}

namespace coterie::eviction {

struct Posted {
  Instant at;
  std::shared_ptr<const Report> report;
};

/// What the shards of a node share: the last report of each shard of the cluster, and the uses of
/// keys that wait for each shard of this node. Only Exchange uses the fields.
///
/// The shards poll the board. If they used ShardCalls, every report would wake every shard.
struct Board {
  std::mutex mutex;
  std::map<std::pair<NodeId, ShardIndex>, Posted> reports;
  std::map<ShardIndex, Bytes> uses;
};

/// Carries one shard's reports to all other shards, and each use of a key to the shard that decides
/// about that key. Nothing is sent twice. Used by the shard's thread.
class Exchange {
 public:
  Exchange(Shard& shard, std::shared_ptr<Board> board) : shard_(shard), board_(std::move(board)) {}

  /// Queues a use for the next send(). `decider` may be this node.
  void tell(NodeId decider, BytesView key, bool is_removal);
  /// Sends the queued uses with the report. Nodes without uses get the report only if it is news.
  void send(Report report, bool is_news);
  /// Takes the words of another node's message.
  void receive(BytesView report, BytesView uses);

  /// Passes on the uses that have arrived for this shard.
  void take_uses(const std::function<void(BytesView key, bool is_removal)>& take);
  /// Returns the reports of the other shards that divide the partitions in the same way.
  [[nodiscard]] std::vector<Posted> reports(std::uint64_t division);

 private:
  struct Outbox {
    Bytes uses;
    std::size_t last_at = 0;  // where the last use begins
    unsigned in_flight = 0;
  };

  void post(Report report, BytesView uses);

  Shard& shard_;
  std::shared_ptr<Board> board_;
  std::map<NodeId, Outbox> outboxes_;
  Lifeline lifeline_;
};

}  // namespace coterie::eviction
