#include "node/shard/copies/local_replicas.h"

#include "node/shard/copies/key_bucket.h"
#include "ring/sites.h"

namespace coterie {

LocalReplicas::LocalReplicas(Store& store, DurableGate& gate,
                             const transfer::RecordHints::Limits& hints, std::uint64_t power_loss,
                             Random& random)
    : held_(store, gate, random.fork(), power_loss),
      copies_(held_, store, gate),
      registers_(held_, store, gate),
      purges_(held_, copies_, store),
      hints_(store, hints, [this](BytesView key) { return resolver_of(held_.epoch(), key); }),
      fallbacks_(store, gate, hints_, random.fork()) {}

void LocalReplicas::set_epoch(const std::shared_ptr<const Epoch>& epoch, NodeId self,
                              ShardIndex shard, std::uint16_t shards, Instant now) {
  held_.set_epoch(epoch, self, shard, shards, now);
  fallbacks_.set_epoch(epoch, self);
  own_site_ = session::Holders::majority_in(site_in_ring(*epoch, self));
  ring_ = epoch->sum_of_configurations();
}

coordinator::SessionStanding LocalReplicas::standing(PartitionId partition, BytesView key,
                                                     std::optional<Instant> session_at) {
  replica::Horizons& horizons = held_.horizons();
  if (session_at) horizons.want(*session_at);
  coordinator::SessionStanding out{.cluster = session::tag_of(held_.epoch().cluster()),
                                   .epoch = held_.epoch().number().number,
                                   .ring = ring_,
                                   .own_site = own_site_,
                                   .lowest_horizon_ms = horizons.lowest_ms()};
  if (const replica::PartitionCopy* copy = held_.copy(partition)) {
    const replica::Horizons::Facts facts = horizons.facts(*copy, key);
    out.horizon_ms = facts.horizon_ms;
    out.is_everywhere = facts.is_everywhere;
    out.purged_at = facts.purged_at;
  }
  return out;
}

void LocalReplicas::stop_serving(const std::string& why) {
  held_.stop_serving(why);
  fallbacks_.stop_serving(why);
}

Result<RestsOn> LocalReplicas::write(const wire::ReplicaWrite& message, NodeId from, WallTime now) {
  if (is_register(message.record) && !message.is_repair) return registers_.accept(message);
  return message.intended.is_zero() ? copies_.write(message) : fallbacks_.write(message, from, now);
}

Result<CopyRead> LocalReplicas::read(const wire::ReplicaRead& message) {
  return message.stands_in ? fallbacks_.read(message) : copies_.read(message);
}

Result<CopyPage> LocalReplicas::scan(const wire::ReplicaScan& message) {
  return message.stands_in ? fallbacks_.scan(message) : copies_.scan(message);
}

Result<RestsOn> LocalReplicas::raise(const wire::PurgeRaise& message) {
  const PartitionId partition = message.scope.partition;
  if (held_.copy(partition) == nullptr) return fallbacks_.purge_raise(message);
  // An owner may still have hints from its time as a fallback.
  const auto delivered = fallbacks_.check_delivered(partition);
  return delivered ? purges_.raise(message) : std::unexpected(delivered.error());
}

}  // namespace coterie
