#pragma once

#include <condition_variable>
#include <memory>
#include <mutex>

#include "base/instant.h"
#include "base/limits.h"
#include "node/admin/source.h"

namespace coterie::admin {

/// Lets a thread ask a running node a question and wait for the answer. It provides the functions
/// in admin::Source. The node must outlive it. May be called from any thread.
class Asker {
 public:
  explicit Asker(Node& node);
  Asker(const Asker&) = delete;
  Asker& operator=(const Asker&) = delete;
  ~Asker();

  /// Returns functions that use this object. They must not be called after it is destroyed.
  [[nodiscard]] Source source();
  /// Ends all calls that wait. They and all later calls return `unavailable` at once.
  void stop();

 private:
  template <class T>
  struct Slot;
  /// State that is shared with answers which may arrive after this object is destroyed.
  struct Waiting {
    std::mutex mutex;
    std::condition_variable changed;
    bool is_stopping = false;
  };
  template <class T>
  [[nodiscard]] Result<T> wait_for(const std::shared_ptr<Slot<T>>& slot,
                                   Duration patience = limits::admin_patience);
  [[nodiscard]] Result<NodeStatus> status();
  [[nodiscard]] Result<activity::NodeReports> reports();
  [[nodiscard]] Result<std::vector<Inspection>> inspect(PartitionId partition, Bytes key);
  [[nodiscard]] Result<std::vector<Result<std::uint64_t>>> on_all_shards(const ShardTask& task);
  [[nodiscard]] Result<topology::Answer> order(const topology::Order& what);
  [[nodiscard]] Result<KeyReport> order_keys(const KeyOrder& what);

  Node& node_;
  std::shared_ptr<Waiting> waiting_;
};

}  // namespace coterie::admin
