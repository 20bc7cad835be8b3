#include "node/ports/admin/asker.h"

#include <functional>
#include <optional>
#include <utility>

#include "base/limits.h"
#include "node/ports/admin/shard_reads.h"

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

template <class T, class Send>
std::shared_ptr<Asker::Slot<T>> Asker::ask(const Send& send) {
  auto slot = std::make_shared<Slot<T>>(Slot<T>{.waiting = waiting_});
  auto promise = std::make_shared<typename Slot<T>::Promise>(slot);
  // If the node refuses the question, it drops the callback. That ends the wait for the answer.
  (void)send([promise](T answer) { promise->set(std::move(answer)); });
  return slot;
}

template <class T, class Send>
Result<T> Asker::carry_out(const Send& send) {
  auto answer = wait_for(ask<Result<T>>(send), limits::admin_order_patience);
  return answer ? *std::move(answer) : std::unexpected(std::move(answer.error()));
}

Result<NodeStatus> Asker::status() {
  return wait_for(ask<NodeStatus>([&](const auto& reply) { return node_.ask_status(reply); }));
}

Result<activity::NodeReports> Asker::reports() {
  return wait_for(
      ask<activity::NodeReports>([&](const auto& reply) { return node_.ask_activity(reply); }));
}

Result<std::vector<Inspection>> Asker::inspect(PartitionId partition, Bytes key) {
  return wait_for(ask<std::vector<Inspection>>([&](const auto& reply) {
    return node_.post_to(
        partition, [reply, key = std::move(key)](Shard& shard) { shard.inspect(key, reply); });
  }));
}

Result<topology::Answer> Asker::order(const topology::Order& what) {
  return carry_out<topology::Answer>([&](const auto& reply) { return node_.order(what, reply); });
}

Result<Autopilot::Advice> Asker::advise() {
  return carry_out<Autopilot::Advice>([&](const auto& reply) { return node_.advise(reply); });
}

Result<std::vector<sizes::BucketCount>> Asker::count_buckets() {
  return wait_for(ask<std::vector<sizes::BucketCount>>([&](const auto& reply) {
    return node_.post_to(PartitionId{0}, [reply](Shard& shard) {
      std::vector<BucketId> all;
      for (const Bucket& bucket : shard.view().epoch->buckets()) all.push_back(bucket.id);
      shard.sizes().surveys().ask(all, reply);
    });
  }));
}

Result<void> Asker::limit_files(const std::string& bucket, std::uint64_t bytes) {
  return carry_out<void>([&](const auto& reply) {
    return node_.post_to(PartitionId{0}, [reply, bucket, bytes, reader = reader_](Shard& shard) {
      limit_files_on_shard(shard, reader, bucket, bytes, reply);
    });
  });
}

Result<KeyReport> Asker::order_keys(const KeyOrder& what) {
  return carry_out<KeyReport>([&](const auto& reply) { return node_.order_keys(what, reply); });
}

Result<std::vector<Result<std::uint64_t>>> Asker::on_all_shards(const ShardOrder& task) {
  using Outcome = Result<std::uint64_t>;
  const auto known = status();
  if (!known) return std::unexpected(known.error());
  if (known->view == nullptr) return fail(ErrorCode::unavailable, "the cluster is forming");
  std::vector<std::shared_ptr<Slot<Outcome>>> slots;
  for (std::size_t shard = 0; shard < known->shards_total; ++shard) {
    // post_to() takes a partition, not a shard. Partition 0 is on shard 0, partition 1 on shard 1,
    // and so on, so the shard's index can serve as the partition.
    slots.push_back(ask<Outcome>([&](const auto& reply) {
      return node_.post_to(PartitionId{static_cast<std::uint32_t>(shard)},
                           [reply, task](Shard& there) { reply(task(there)); });
    }));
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
    slots.push_back(ask<Answer>([&](const auto& reply) {
      if (Deadline::clock::now() >= deadline) return;
      (void)node_.post_to(each.partition, [reply, each, reader = reader_](Shard& shard) {
        read_on_shard(shard, reader, each, reply);
      });
    }));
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
  const auto slot = ask<std::vector<Unread>>([&](const auto& reply) {
    return node_.post_to(PartitionId{shard.value}, [reply, all = std::move(asked)](Shard& there) {
      unread_on_shard(there, all, reply);
    });
  });
  return wait_for(slot, deadline - Deadline::clock::now());
}

}  // namespace coterie::admin
