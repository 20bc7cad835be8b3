#include "node/ports/admin/asker.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "base/limits.h"
#include "base/wire/batch.h"
#include "base/wire/file_index.h"
#include "node/common/port.h"
#include "node/ports/admin/api/merging_values.h"
#include "node/ports/admin/api/reading_limits.h"
#include "node/shard/shard.h"
#include "ring/file_store.h"

namespace coterie::admin {
namespace {

/// Owns the client through which the admin port reads records on one shard.
struct ReaderTask final : ShardTask {
  explicit ReaderTask(const Parts& parts)
      : requests(parts.shard.make_background_client(parts.seed)) {}

  std::unique_ptr<service::LocalClient> requests;
};

std::unique_ptr<ShardTask> make_reader(const ShardTask::Parts& parts) {
  return std::make_unique<ReaderTask>(parts);
}

Result<RecordPage> page_of_range(const Result<wire::ApplyReply>& reply) {
  if (!reply) return std::unexpected(reply.error());
  const auto range = wire::decode_range_reply(reply->result);
  if (!range) return std::unexpected(range.error());
  RecordPage out;
  for (const auto& [sort_key, record] : range->records) {
    out.records.push_back({.sort_key = Bytes(sort_key), .value = Bytes(record.value)});
  }
  if (range->has_more && !out.records.empty()) out.next = out.records.back().sort_key + '\0';
  return out;
}

Bytes newest_value(const wire::SiblingViews& siblings) {
  const auto newest = std::ranges::max_element(siblings, {}, &wire::SiblingView::timestamp);
  if (newest == siblings.end()) return {};
  return newest->type == wire::ValueType::text ? Bytes(newest->value) : value_in_words(*newest);
}

Result<RecordPage> page_of_scan(const Result<wire::ScanReply>& reply) {
  if (!reply) return std::unexpected(reply.error());
  RecordPage out{.next = Bytes(reply->cursor)};
  for (const wire::ScanEntry& entry : reply->entries) {
    out.records.push_back({.partition_key = Bytes(entry.partition_key),
                           .sort_key = Bytes(entry.sort_key),
                           .value = newest_value(entry.siblings)});
  }
  return out;
}

/// Reads one page from its owners. `reader` is the index of the shard's ReaderTask. This function
/// and the next two run on the shard's thread, and call `done` there.
void read_on_shard(Shard& shard, std::size_t reader, const PageRead& read,
                   std::function<void(Result<RecordPage>)> done) {
  const Bucket* bucket = shard.view().epoch->bucket(read.bucket);
  if (bucket == nullptr) return done(fail(ErrorCode::unknown_bucket, "the bucket does not exist"));
  service::LocalClient& requests = *static_cast<ReaderTask&>(shard.task(reader)).requests;
  if (bucket->is_linearizable() && !read.partition_key.empty()) {
    const wire::RangeRead range{.from = read.cursor.empty() ? read.from : read.cursor,
                                .to = read.to,
                                .records = read.records};
    return requests.apply({.bucket = read.bucket,
                           .partition_key = read.partition_key,
                           .function = "range",
                           .arguments = wire::encode(range),
                           .only_reads = true},
                          [then = std::move(done)](const Result<wire::ApplyReply>& reply) {
                            then(page_of_range(reply));
                          });
  }
  requests.scan({.bucket = read.bucket,
                 .partition = read.partition,
                 .partition_key = read.partition_key,
                 .sort_key_from = read.from,
                 .sort_key_to = read.to,
                 .cursor = read.cursor,
                 .limit_records = read.records},
                [then = std::move(done)](const Result<wire::ScanReply>& reply) {
                  then(page_of_scan(reply));
                });
}

/// Sets the size limit of an S3 bucket.
void limit_files_on_shard(Shard& shard, std::size_t reader, const std::string& bucket,
                          std::uint64_t bytes, std::function<void(Result<void>)> done) {
  const auto store = file_store_in(*shard.view().epoch);
  if (!store) return done(fail(ErrorCode::not_found, "the S3 bucket does not exist"));
  Bytes arguments(1, file_limit_mark);
  ByteWriter(arguments).varint(bytes);
  static_cast<ReaderTask&>(shard.task(reader))
      .requests->apply({.bucket = store->index,
                        .partition_key = bucket,
                        .function = "s3",
                        .arguments = std::move(arguments)},
                       [then = std::move(done)](const Result<wire::ApplyReply>& reply) {
                         then(reply ? Result<void>() : std::unexpected(reply.error()));
                       });
}

/// Reports the unread notes for each request. Other threads fetch notes that are not in memory.
void unread_on_shard(Shard& shard, std::vector<wire::Notes> asked,
                     std::function<void(std::vector<Unread>)> done) {
  ParkedFrames::Request cold{.whose = ParkedFrames::Whose::background};
  for (const wire::Notes& each : asked) {
    if (each.skips_all || shard.notes().is_at_end(each)) continue;
    cold.wanted.push_back(shard.notes().wanted_by(each));
    cold.wanted.back().records = limits::admin_unread_notes;
  }
  const auto answer = [&shard, all = std::move(asked), then = std::move(done)](bool /*unused*/) {
    std::vector<Unread> out;
    out.reserve(all.size());
    for (const wire::Notes& each : all) out.push_back(shard.notes().unread(each));
    then(std::move(out));
  };
  if (cold.wanted.empty() || !shard.parked().park(std::move(cold), answer)) answer(false);
}

}  // namespace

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

Result<std::vector<Inspection>> Asker::inspect(PartitionId partition, Bytes key) {
  return wait_for(ask<std::vector<Inspection>>([&](const auto& reply) {
    return node_.post_to(
        partition, [reply, key = std::move(key)](Shard& shard) { shard.inspect(key, reply); });
  }));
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

Source Asker::source() {
  const auto order = [this](const topology::Order& what) {
    return carry_out<topology::Answer>([&](const auto& reply) { return node_.order(what, reply); });
  };
  const auto order_keys = [this](const KeyOrder& what) {
    return carry_out<KeyReport>([&](const auto& reply) { return node_.order_keys(what, reply); });
  };
  const auto reports = [this] {
    return wait_for(
        ask<activity::NodeReports>([&](const auto& reply) { return node_.ask_activity(reply); }));
  };
  const auto advise = [this] {
    return carry_out<Autopilot::Advice>([&](const auto& reply) { return node_.advise(reply); });
  };
  return {.status = std::bind_front(&Asker::status, this),
          .inspect = std::bind_front(&Asker::inspect, this),
          .on_all_shards = std::bind_front(&Asker::on_all_shards, this),
          .order = order,
          .order_keys = order_keys,
          .stop = [this] { node_.stop(); },
          .activity = reports,
          .read = std::bind_front(&Asker::read, this),
          .unread = std::bind_front(&Asker::unread, this),
          .advise = advise,
          .count_buckets = std::bind_front(&Asker::count_buckets, this),
          .limit_files = std::bind_front(&Asker::limit_files, this),
          .config = node_.config()};
}

}  // namespace coterie::admin
