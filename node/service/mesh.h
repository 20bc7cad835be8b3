#pragma once

#include <functional>
#include <vector>

#include "base/ids.h"
#include "node/common/ring_view.h"
#include "node/coordinator/common/outbox.h"
#include "node/service/client_protocol.h"

namespace coterie {

class ShardCalls;

/// A client's request that one shard has received and passes on to another shard, which holds the
/// partition. `client` is the handle that the first shard gave to the request.
struct PassedRequest {
  ShardIndex from;
  coordinator::ClientHandle client;
  service::Call call;
  service::OwnedRequest request;
  /// True for a change that the first shard has already forwarded to an owner that did not answer.
  bool may_have_run = false;
};

/// Passes messages between the threads of one node.
class Mesh {
 public:
  virtual ~Mesh() = default;
  /// Passes a request to the shard `to`. Returns false if that shard's mailbox is full.
  [[nodiscard]] virtual bool pass_on(ShardIndex to, PassedRequest request) = 0;
  /// Sends an answer back to the shard that received the client's request. If that shard's mailbox
  /// is full, the answer is lost, and the request ends at its deadline.
  virtual void answer(ShardIndex to, coordinator::ClientHandle client, service::Answer answer) = 0;
  /// Carries a task of ShardCalls to the shard `to`. Returns false if that shard's mailbox is full.
  // NOLINTNEXTLINE(performance-unnecessary-value-param): implementations keep the task
  [[nodiscard]] virtual bool run_on(ShardIndex /*to*/, std::function<void(ShardCalls&)> /*task*/) {
    return false;
  }
  /// Tells the control loop that the node `from` knows a later epoch than this shard. The control
  /// loop then fetches that epoch.
  virtual void seek_epoch(NodeId from) = 0;
  /// Tells all shards that a link to `node` has become silent (PeerLinks::doubt()).
  virtual void doubt(NodeId /*node*/) {}
  /// Tells the control loop which nodes the shard `from` finds slow. Returns false if the mailbox
  /// is full.
  [[nodiscard]] virtual bool report_slow(ShardIndex /*from*/,
                                         const std::vector<SlowNode>& /*nodes*/) {
    return true;
  }
};

}  // namespace coterie
