#include "tests/sim/autopilot/load.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace coterie::sim {

std::string AimedLoad::new_key(BucketId bucket, PartitionId partition) {
  const auto epoch = cluster_.epoch();
  for (;;) {
    std::string key = "load-" + std::to_string(++keys_);
    if (epoch->partition(epoch->token(bucket, key)) == partition) return key;
  }
}

void AimedLoad::write(const Bucket& bucket, PartitionId partition, std::size_t bytes) {
  const Written written{{.partition_key = new_key(bucket.id, partition), .bucket = bucket.id},
                        bytes};
  const client::Key key{.bucket = bucket.name, .partition_key = written.key.partition_key};
  ++running_;
  host_.core.write(client::Write::put(key, Bytes(bytes, 'v'), {}), {},
                   [this, written](const Result<client::PutResult>& result) {
                     --running_;
                     if (!result) return errors_.push_back(result.error().message);
                     written_.push_back(written);
                   });
}

void AimedLoad::keep_reading(const Bucket& bucket, PartitionId partition, double per_second) {
  const auto interval = std::chrono::ceil<Duration>(std::chrono::duration<double>(1 / per_second));
  const Duration first = draw(random_, 0ms, interval);
  read_later(bucket, new_key(bucket.id, partition), first, interval);
}

void AimedLoad::read_later(const Bucket& bucket, const std::string& key, Duration after,
                           Duration interval) {
  const auto read = [this, bucket, key, interval, generation = generation_] {
    if (generation != generation_) return;
    read_later(bucket, key, interval, interval);
    const auto done = [this](const auto& result) {
      --running_;
      if (!result) errors_.push_back(result.error().message);
    };
    ++running_;
    if (bucket.kind != BucketKind::linearizable) {
      return host_.core.get({.bucket = bucket.name, .partition_key = key}, {}, done);
    }
    host_.core.apply(
        {.bucket = bucket.name, .partition_key = key, .steps = {client::Change::read("value")}}, {},
        done);
  };
  cluster_.world().schedule(cluster_.world().life(NodeIndex{0}), after, "load", read);
}

std::vector<std::uint64_t> AimedLoad::written_bytes() const {
  std::vector<std::uint64_t> out(cluster_.epoch()->partitions());
  for (const Written& one : written_) out[cluster_.place_of(one.key).partition.value] += one.bytes;
  return out;
}

std::string AimedLoad::missing_copy(const Epoch& epoch) const {
  for (const Written& one : written_) {
    const auto place = cluster_.place_of(one.key);
    for (const NodeId owner : epoch.owners(place.partition)) {
      const SimNode* node = cluster_.find(owner);
      if (node != nullptr && node->is_ready() && node->is_sure(place.partition)) {
        const auto held = node->store(place.partition).get(Space::records, place.stored_key);
        if (held && *held) continue;
      }
      return "node " + short_name(owner) + " lacks " + one.key.partition_key + " of partition " +
             std::to_string(place.partition.value);
    }
  }
  return {};
}

std::vector<NodeId> gained_in(const Epoch& before, const Handover& handover) {
  std::vector<NodeId> out = handover.new_owners;
  std::erase_if(out, [&](NodeId node) { return before.owns(node, handover.partition); });
  return out;
}

}  // namespace coterie::sim
