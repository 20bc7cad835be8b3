#include "storage/log/log_batches.h"

#include <utility>

#include "storage/log/log_format.h"
#include "storage/records/key.h"

namespace coterie {

const LogBatch& LogBatches::open() {
  auto& batch = batches_.emplace_back();
  batch.bytes = std::exchange(spare_, {});
  batch.bytes.assign(log_format::header_bytes, '\0');
  batch.first = LogPosition{last_.value + 1};
  return batch;
}

LogPosition LogBatches::add(std::span<const Write> writes, bool has_packed) {
  if (batches_.empty() || is_full()) open();
  auto& batch = batches_.back();
  batch.has_packed = batch.has_packed || has_packed;
  const std::size_t size_before = batch.bytes.size();
  log_format::write_append(batch.bytes, writes, [&](const Write& write, std::size_t offset) {
    if (write.value->size() < options_.large_bytes) return;
    batch.large.push_back({.position = {last_.value + 1},
                           .space = write.space,
                           .key = write.key,
                           .offset = offset,
                           .size = write.value->size()});
  });
  for (const auto& write : writes) {
    // Each batch of the log lists the partitions that would be damaged if the batch were lost.
    // Hints do not count, because they concern other nodes' copies.
    if (write.space == Space::hints) continue;
    if (write.space != Space::records || write.key.size() < sizeof(Token)) {
      batch.has_other_spaces = true;
      continue;
    }
    batch.partitions.push_back(partition_of_key(write.key, options_.partitions).value);
  }
  bytes_ += batch.bytes.size() - size_before;
  batch.appends += 1;
  batch.writes += writes.size();
  last_.value += 1;
  return last_;
}

LogBatch LogBatches::take_oldest(LogPosition synced) {
  auto batch = std::move(batches_.front());
  batches_.pop_front();
  bytes_ -= batch.bytes.size() - log_format::header_bytes;
  batch.synced = noted_ = synced;
  return batch;
}

void LogBatches::put_back(LogBatch batch) {
  bytes_ += batch.bytes.size() - log_format::header_bytes;
  batches_.push_front(std::move(batch));
}

void LogBatches::reuse(Bytes buffer) {
  if (buffer.capacity() <= 4 * options_.bytes) spare_ = std::move(buffer);
}

}  // namespace coterie
