#include "tests/sim/sites/at_risk.h"

#include <algorithm>

#include "storage/records/record.h"

namespace coterie::sim {
namespace {

/// Returns the records of a key that its owners hold in the site, or in the other sites.
std::vector<Bytes> stored_records(Cluster& cluster, const Epoch& epoch, const KeyHistory& key,
                                  const std::string& site, bool is_in_site) {
  const auto [partition, bytes] = cluster.place_of(key);
  std::vector<Bytes> out;
  for (const auto& node : cluster.nodes()) {
    if (!epoch.owns(node->id(), partition)) continue;
    if ((epoch.member(node->id())->site == site) != is_in_site) continue;
    const auto stored = node->store(partition).get(Space::records, bytes);
    if (stored && *stored) out.emplace_back(**stored);
  }
  return out;
}

}  // namespace

Duration shown_at_risk(const SimNode& node) {
  const auto view = node.view();
  const WallTime now = node.status(ShardIndex{0}).wall;
  WallTime oldest = now;
  for (const PeerView& peer : view->peers) {
    const Member* member = view->epoch->member(peer.node);
    if (member == nullptr || member->site != view->epoch->member(node.id())->site) continue;
    oldest = std::min(oldest, peer.meta.unconfirmed_since.value_or(now));
  }
  return now - oldest;
}

Duration truly_at_risk(Cluster& cluster, const Epoch& epoch, const std::string& site,
                       const History& history, const Workload& workload,
                       const std::vector<Instant>& crashes) {
  Instant oldest = cluster.world().now();
  for (const KeyHistory& key : history.keys) {
    const Bytes bytes = cluster.place_of(key).stored_key;
    const auto elsewhere = stored_records(cluster, epoch, key, site, false);
    for (const Bytes& stored : stored_records(cluster, epoch, key, site, true)) {
      const auto record = decode_record(bytes, stored);
      for (const Sibling& sibling : record->siblings) {
        const auto has_it = [&](const Bytes& theirs) {
          return decode_record(bytes, theirs)->context.covers(sibling.dot);
        };
        const auto index = workload.put_of(sibling.value);
        if (!index || std::ranges::any_of(elsewhere, has_it)) continue;
        const Operation& put = history.operations[*index];
        const auto is_soon = [&](Instant at) { return at >= put.begin && at - 10s <= put.end; };
        if (put.outcome == Outcome::done && std::ranges::none_of(crashes, is_soon)) {
          oldest = std::min(oldest, put.end);
        }
      }
    }
  }
  return cluster.world().now() - oldest;
}

}  // namespace coterie::sim
