#pragma once

#include <atomic>
#include <future>
#include <memory>
#include <mutex>
#include <vector>

#include "base/env/posix/posix_file.h"
#include "node/accounts/keeper.h"
#include "node/common/ring_view.h"
#include "node/control/orders/topology.h"
#include "node/service/local_client.h"

namespace coterie {
class Node;
}

namespace coterie::accounts {

/// The UserStore of a running node. It reaches the system bucket through shard 0.
class NodeUserStore final : public UserStore {
 public:
  NodeUserStore(Node& node, PosixFileSystem& files) : node_(node), files_(files) {}

  /// Sets the object through which this store sends requests to the system bucket. Shard 0 calls
  /// this before it starts serving requests.
  void attach(service::LocalClient& requests) { requests_ = &requests; }
  /// Makes the current and all future calls to apply() fail.
  void interrupt() { is_interrupted_ = true; }

  [[nodiscard]] Result<Bytes> apply(const wire::Batch& batch) override;
  [[nodiscard]] Result<void> keep_copy(BytesView table) override;
  [[nodiscard]] bool has_other_members() const override { return members().size() > 1; }
  [[nodiscard]] std::vector<Member> members() const override;
  [[nodiscard]] Result<void> allow_access_keys() override;

 private:
  using Promise = std::promise<Result<Bytes>>;

  [[nodiscard]] Result<Bytes> send(const wire::Batch& batch);
  void note_members(const RingView& view);
  [[nodiscard]] Result<Bytes> create_bucket();
  [[nodiscard]] Result<Bytes> give_order(topology::Order order);
  /// Waits for `answer`. Returns an error with the code `otherwise` if the answer can no longer
  /// arrive.
  [[nodiscard]] Result<Bytes> wait_for(std::future<Result<Bytes>> answer,
                                       ErrorCode otherwise) const;

  Node& node_;
  PosixFileSystem& files_;
  // Sends requests to the system bucket. Only the thread of shard 0 uses it.
  service::LocalClient* requests_ = nullptr;
  std::atomic<std::uint32_t> replicas_ = 0;
  mutable std::mutex mutex_;  // guards members_
  std::vector<Member> members_;
  std::atomic<bool> has_file_store_ = false;
  std::atomic<bool> is_interrupted_ = false;
};

}  // namespace coterie::accounts
