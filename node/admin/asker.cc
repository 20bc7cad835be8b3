#include "node/admin/asker.h"

#include <functional>
#include <optional>
#include <utility>

#include "base/limits.h"
#include "node/admin/shard_reads.h"

namespace coterie::admin {

/// Holds an answer that one thread waits for and a task on another thread computes. The task owns a
/// Promise. If the task is dropped without running, the Promise's destructor wakes the waiting
/// thread.
template <class T>
struct Asker::Slot {
  std::shared_ptr<Waiting> waiting;
  std::optional<T> value;
  bool is_dropped = false;

  struct Promise {
    std::shared_ptr<Slot> slot;
    explicit Promise(std::shared_ptr<Slot> to) : slot(std::move(to)) {}
    Promise(const Promise&) = delete;
    Promise& operator=(const Promise&) = delete;
    ~Promise() {
      const std::scoped_lock lock(slot->waiting->mutex);
      slot->is_dropped = true;
      slot->waiting->changed.notify_all();
    }
    void set(T answer) {
      const std::scoped_lock lock(slot->waiting->mutex);
      slot->value = std::move(answer);
      slot->waiting->changed.notify_all();
    }
  };
};

Asker::Asker(Node& node)
    : node_(node), reader_(node.add_task(make_reader)), waiting_(std::make_shared<Waiting>()) {}

Asker::~Asker() {
  stop();
}

void Asker::stop() {
  const std::scoped_lock lock(waiting_->mutex);
  waiting_->is_stopping = true;
  waiting_->changed.notify_all();
}

Source Asker::source() {
  return {.status = [this] { return status(); },
          .inspect = [this](PartitionId partition,
                            Bytes key) { return inspect(partition, std::move(key)); },
          .on_all_shards = [this](const ShardOrder& task) { return on_all_shards(task); },
          .order = [this](const topology::Order& what) { return order(what); },
          .order_keys = [this](const KeyOrder& what) { return order_keys(what); },
          .stop = [this] { node_.stop(); },
          .activity = [this] { return reports(); },
          .read = [this](const std::vector<PageRead>& reads,
                         Deadline deadline) { return read(reads, deadline); },
          .unread = [this](ShardIndex shard, std::vector<wire::Notes> asked,
                           Deadline deadline) { return unread(shard, std::move(asked), deadline); },
          .advise = [this] { return advise(); },
          .count_buckets = [this] { return count_buckets(); },
          .limit_files = std::bind_front(&Asker::limit_files, this),
          .config = node_.config()};
}

template <class T>
Result<T> Asker::wait_for(const std::shared_ptr<Slot<T>>& slot, Duration patience) {
  std::unique_lock lock(waiting_->mutex);
  const bool is_settled = waiting_->changed.wait_for(lock, patience, [&] {
    return slot->value.has_value() || slot->is_dropped || waiting_->is_stopping;
  });
  if (slot->value) return *std::move(slot->value);
  if (waiting_->is_stopping) return fail(ErrorCode::unavailable, "the node is stopping");
  if (is_settled)
    return fail(ErrorCode::unavailable, "the node is starting or overloaded; try again");
  return fail(ErrorCode::unavailable, "the node's shards did not answer in time; try again");
}

Result<NodeStatus> Asker::status() {
  auto slot = std::make_shared<Slot<NodeStatus>>(Slot<NodeStatus>{.waiting = waiting_});
  {
    auto promise = std::make_shared<Slot<NodeStatus>::Promise>(slot);
    (void)node_.ask_status([promise](NodeStatus status) { promise->set(std::move(status)); });
  }
  return wait_for(slot);
}

Result<activity::NodeReports> Asker::reports() {
  using Reports = activity::NodeReports;
  auto slot = std::make_shared<Slot<Reports>>(Slot<Reports>{.waiting = waiting_});
  {
    auto promise = std::make_shared<Slot<Reports>::Promise>(slot);
    (void)node_.ask_activity([promise](Reports all) { promise->set(std::move(all)); });
  }
  return wait_for(slot);
}

Result<std::vector<Inspection>> Asker::inspect(PartitionId partition, Bytes key) {
  using Answers = std::vector<Inspection>;
  auto slot = std::make_shared<Slot<Answers>>(Slot<Answers>{.waiting = waiting_});
  {
    auto promise = std::make_shared<Slot<Answers>::Promise>(slot);
    (void)node_.post_to(partition, [promise, key = std::move(key)](Shard& shard) {
      shard.inspect(key, [promise](Answers answers) { promise->set(std::move(answers)); });
    });
  }
  return wait_for(slot);
}

Result<topology::Answer> Asker::order(const topology::Order& what) {
  using Answer = Result<topology::Answer>;
  auto slot = std::make_shared<Slot<Answer>>(Slot<Answer>{.waiting = waiting_});
  {
    auto promise = std::make_shared<Slot<Answer>::Promise>(slot);
    (void)node_.order(what, [promise](Answer answer) { promise->set(std::move(answer)); });
  }
  auto answer = wait_for(slot, limits::admin_order_patience);
  return answer ? *std::move(answer) : std::unexpected(std::move(answer.error()));
}

Result<Autopilot::Advice> Asker::advise() {
  using Answer = Result<Autopilot::Advice>;
  auto slot = std::make_shared<Slot<Answer>>(Slot<Answer>{.waiting = waiting_});
  {
    auto promise = std::make_shared<Slot<Answer>::Promise>(slot);
    (void)node_.advise([promise](Answer answer) { promise->set(std::move(answer)); });
  }
  auto answer = wait_for(slot, limits::admin_order_patience);
  return answer ? *std::move(answer) : std::unexpected(std::move(answer.error()));
}

Result<std::vector<sizes::BucketCount>> Asker::count_buckets() {
  using Counts = std::vector<sizes::BucketCount>;
  auto slot = std::make_shared<Slot<Counts>>(Slot<Counts>{.waiting = waiting_});
  {
    auto promise = std::make_shared<Slot<Counts>::Promise>(slot);
    (void)node_.post_to(PartitionId{0}, [promise](Shard& shard) {
      std::vector<BucketId> all;
      for (const Bucket& bucket : shard.view().epoch->buckets()) all.push_back(bucket.id);
      shard.sizes().surveys().ask(all,
                                  [promise](Counts counts) { promise->set(std::move(counts)); });
    });
  }
  return wait_for(slot);
}

Result<void> Asker::limit_files(const std::string& bucket, std::uint64_t bytes) {
  using Answer = Result<void>;
  auto slot = std::make_shared<Slot<Answer>>(Slot<Answer>{.waiting = waiting_});
  {
    auto promise = std::make_shared<Slot<Answer>::Promise>(slot);
    (void)node_.post_to(PartitionId{0}, [=, reader = reader_](Shard& shard) {
      limit_files_on_shard(shard, reader, bucket, bytes,
                           [promise](Answer done) { promise->set(std::move(done)); });
    });
  }
  auto answer = wait_for(slot, limits::admin_order_patience);
  return answer ? *std::move(answer) : std::unexpected(std::move(answer.error()));
}

Result<KeyReport> Asker::order_keys(const KeyOrder& what) {
  using Answer = Result<KeyReport>;
  auto slot = std::make_shared<Slot<Answer>>(Slot<Answer>{.waiting = waiting_});
  {
    auto promise = std::make_shared<Slot<Answer>::Promise>(slot);
    (void)node_.order_keys(what, [promise](Answer answer) { promise->set(std::move(answer)); });
  }
  auto answer = wait_for(slot, limits::admin_order_patience);
  return answer ? *std::move(answer) : std::unexpected(std::move(answer.error()));
}

Result<std::vector<Result<std::uint64_t>>> Asker::on_all_shards(const ShardOrder& task) {
  using Outcome = Result<std::uint64_t>;
  const auto known = status();
  if (!known) return std::unexpected(known.error());
  if (known->view == nullptr) return fail(ErrorCode::unavailable, "the cluster is forming");
  std::vector<std::shared_ptr<Slot<Outcome>>> slots;
  for (std::size_t shard = 0; shard < known->shards_total; ++shard) {
    slots.push_back(std::make_shared<Slot<Outcome>>(Slot<Outcome>{.waiting = waiting_}));
    auto promise = std::make_shared<Slot<Outcome>::Promise>(slots.back());
    // post_to() takes a partition, not a shard. Partition 0 is on shard 0, partition 1 on shard 1,
    // and so on, so the shard's index can serve as the partition.
    (void)node_.post_to(PartitionId{static_cast<std::uint32_t>(shard)},
                        [promise, task](Shard& there) { promise->set(task(there)); });
  }
  std::vector<Outcome> out;
  for (const auto& slot : slots) {
    auto outcome = wait_for(slot);
    if (!outcome) return std::unexpected(outcome.error());
    out.push_back(*std::move(outcome));
  }
  return out;
}

std::vector<Result<RecordPage>> Asker::read(const std::vector<PageRead>& reads, Deadline deadline) {
  using Answer = Result<RecordPage>;
  std::vector<std::shared_ptr<Slot<Answer>>> slots;
  for (const PageRead& each : reads) {
    slots.push_back(std::make_shared<Slot<Answer>>(Slot<Answer>{.waiting = waiting_}));
    if (Deadline::clock::now() >= deadline) continue;
    auto promise = std::make_shared<Slot<Answer>::Promise>(slots.back());
    (void)node_.post_to(each.partition, [promise, each, reader = reader_](Shard& shard) {
      read_on_shard(shard, reader, each, [promise](Answer page) { promise->set(std::move(page)); });
    });
  }
  std::vector<Answer> out;
  for (const auto& slot : slots) {
    auto page = wait_for(slot, deadline - Deadline::clock::now());
    out.push_back(std::move(page).value_or(
        fail(ErrorCode::unavailable, "too few owners of the records answered in time")));
  }
  return out;
}

Result<std::vector<Unread>> Asker::unread(ShardIndex shard, std::vector<wire::Notes> asked,
                                          Deadline deadline) {
  using Answers = std::vector<Unread>;
  auto slot = std::make_shared<Slot<Answers>>(Slot<Answers>{.waiting = waiting_});
  {
    auto promise = std::make_shared<Slot<Answers>::Promise>(slot);
    (void)node_.post_to(PartitionId{shard.value}, [promise, all = std::move(asked)](Shard& there) {
      unread_on_shard(there, all, [promise](Answers answers) { promise->set(std::move(answers)); });
    });
  }
  return wait_for(slot, deadline - Deadline::clock::now());
}

}  // namespace coterie::admin
