#include "tools/backup/restore_batches.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/limits/backup_limits.h"
#include "base/wire/codec.h"
#include "base/wire/feature_bits.h"

namespace coterie::backup {
namespace {

using Requests = std::vector<ClientShards::Request>;

/// Returns nullopt if an owner cannot take a batch.
std::optional<Requests> batches_of(std::span<const StagedRecord> records,
                                   const client::Ring& ring) {
  struct Open {
    wire::RestoreBatch batch;
    std::size_t bytes = 0;
  };
  const Epoch& epoch = *ring.epoch;
  if (epoch.sites().size() > 1) return std::nullopt;
  Requests out;
  std::map<client::Target, Open> open;
  const auto close = [&](const client::Target& to, Open& own) {
    own.batch.epoch = epoch.number();
    if (own.bytes > 0) out.push_back({to, wire::encode(std::exchange(own, {}).batch, {})});
  };
  for (const StagedRecord& record : records) {
    const Bucket* bucket = epoch.bucket(*record.bucket);
    if (bucket == nullptr || record.siblings.size() > limits::restore_record_bytes)
      return std::nullopt;
    const PartitionId partition = epoch.partition(epoch.token(*bucket, record.partition_key));
    for (const NodeId owner : epoch.owners(partition)) {
      const client::Ring::Node* node = ring.node(owner);
      const auto to = node == nullptr ? std::nullopt : node->target(partition);
      if (!to || node->liveness != wire::Liveness::alive ||
          (node->features & wire::moving_feature) == 0) {
        return std::nullopt;
      }
      Open& own = open[*to];
      own.batch.records.push_back(
          {bucket->id, record.partition_key, record.sort_key, record.siblings});
      own.bytes += record.partition_key.size() + record.sort_key.size() + record.siblings.size();
      if (own.bytes >= limits::restore_batch_bytes ||
          own.batch.records.size() == limits::restore_batch_records) {
        close(*to, own);
      }
    }
  }
  for (auto& [to, own] : open) close(to, own);
  return out;
}

}  // namespace

bool RestoreBatches::send(std::span<const StagedRecord> records) {
  if (records.empty()) return true;
  const Instant began = shards_.now();
  if (began < next_try_) return false;
  auto requests = batches_of(records, shards_.ring());
  if (!requests) return false;
  const auto answers = shards_.ask(*std::move(requests), limits::restore_batch_wait);
  if (std::ranges::all_of(answers, &Result<Bytes>::has_value)) return true;
  // Tries that fail take only a small part of the time, even if a node hangs.
  const Instant now = shards_.now();
  next_try_ = now + limits::restore_batch_rest * (now - began);
  return false;
}

}  // namespace coterie::backup
