#pragma once

#include <condition_variable>
#include <memory>
#include <mutex>

#include "base/instant.h"
#include "base/limits.h"
#include "node/ports/admin/api/source.h"

namespace coterie::admin {

/// Implements the functions of admin::Source by querying a running node and blocking until it
/// answers. May be used from any thread. The node must outlive this object.
class Asker {
 public:
  /// Gives each shard a task, so call this before the node runs.
  explicit Asker(Node& node);
  Asker(const Asker&) = delete;
  Asker& operator=(const Asker&) = delete;
  ~Asker();

  /// Returns the callbacks through which the admin door queries the node and gives it orders. Do
  /// not call them after this object is destroyed.
  [[nodiscard]] Source source();
  /// Cancels all pending calls. They and all later calls return `unavailable` immediately.
  void stop();

 private:
  template <class T>
  struct Slot;
  /// State shared with the reply callbacks, which may run after the Asker is destroyed.
  struct Waiting {
    std::mutex mutex;
    std::condition_variable changed;
    bool is_stopping = false;
  };
  template <class T>
  [[nodiscard]] Result<T> wait_for(const std::shared_ptr<Slot<T>>& slot,
                                   Duration patience = limits::admin_patience);
  /// Calls `send` with a callback for the answer, and returns the slot that this callback fills.
  template <class T, class Send>
  [[nodiscard]] std::shared_ptr<Slot<T>> ask(const Send& send);
  /// Sends an order as ask() does, and waits for its result.
  template <class T, class Send>
  [[nodiscard]] Result<T> carry_out(const Send& send);
  [[nodiscard]] Result<NodeStatus> status();
  [[nodiscard]] Result<std::vector<Inspection>> inspect(PartitionId partition, Bytes key);
  [[nodiscard]] Result<std::vector<Result<std::uint64_t>>> on_all_shards(const ShardOrder& task);
  [[nodiscard]] Result<std::vector<sizes::BucketCount>> count_buckets();
  [[nodiscard]] Result<void> limit_files(const std::string& bucket, std::uint64_t bytes);
  [[nodiscard]] std::vector<Result<RecordPage>> read(const std::vector<PageRead>& reads,
                                                     Deadline deadline);
  [[nodiscard]] Result<std::vector<Unread>> unread(ShardIndex shard, std::vector<wire::Notes> asked,
                                                   Deadline deadline);

  Node& node_;
  std::size_t reader_;  // the index of the task through which each shard reads records
  std::shared_ptr<Waiting> waiting_;
};

}  // namespace coterie::admin
