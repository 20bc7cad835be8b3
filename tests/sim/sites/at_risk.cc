#include "tests/sim/sites/at_risk.h"

#include <algorithm>

#include "ring/partition_marks.h"
#include "storage/records/record.h"
#include "storage/records/register.h"

namespace coterie::sim {
namespace {

/// Returns the records of a key that its owners hold in the site, or in the other sites.
std::vector<Bytes> stored_records(Cluster& cluster, const Epoch& epoch, const KeyHistory& key,
                                  const std::string& site, bool is_in_site) {
  const auto [partition, bytes] = cluster.place_of(key);
  std::vector<Bytes> out;
  for (const auto& node : cluster.nodes()) {
    if (!epoch.holds(node->id(), partition) || !node->is_ready()) continue;
    if ((epoch.member(node->id())->site == site) != is_in_site) continue;
    const auto stored = node->store(partition).get(Space::records, bytes);
    if (stored && *stored) out.emplace_back(**stored);
  }
  return out;
}

/// Returns when a client was first told of a revision that only this site holds, or the present.
Instant oldest_change_only_in(Cluster& cluster, const Epoch& epoch, const std::string& site,
                              const std::vector<Instant>& crashes) {
  Instant out = cluster.world().now();
  for (const auto& [name, answered] : cluster.answered_revisions()) {
    KeyHistory key;
    key.bucket = register_bucket;
    key.partition_key = name;
    const Bytes bytes = cluster.place_of(key).stored_key;
    // A higher revision under a lower ballot is a proposal that has lost.
    const auto newest_of = [&bytes](const std::vector<Bytes>& records) {
      Register newest;
      for (const Bytes& record : records) {
        const auto held = decode_register(bytes, record);
        if (held && held->accepted > newest.accepted) newest = *held;
      }
      return newest;
    };
    const auto in_site = stored_records(cluster, epoch, key, site, true);
    const auto elsewhere = stored_records(cluster, epoch, key, site, false);
    const Register ours = newest_of(in_site);
    const Register theirs = newest_of(elsewhere);
    if (ours.accepted <= theirs.accepted) continue;
    std::uint64_t confirmed = theirs.revision;
    if (theirs.accepted.is_none()) {
      // The other sites may have purged the register. Its revisions then begin at a new floor.
      if (records_in(ours) == 0) continue;
      confirmed = ours.revision >> 32 << 32;
    }
    for (auto at = answered.upper_bound(confirmed);
         at != answered.end() && at->first <= ours.revision; ++at) {
      const auto is_near = [told = at->second](Instant crash) {
        return crash >= told - 1s && crash - 10s <= told;
      };
      if (std::ranges::none_of(crashes, is_near)) out = std::min(out, at->second);
    }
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

bool is_at_risk_complete(const SimNode& node) {
  const auto view = node.view();
  const std::string& site = view->epoch->member(node.id())->site;
  if (node.status(ShardIndex{0}).are_owners_new || view->has_risk_gaps(site)) return false;
  return std::ranges::all_of(view->peers, [&](const PeerView& peer) {
    const Member* member = view->epoch->member(peer.node);
    // A node publishes no view for a change of its own copies.
    return member == nullptr || member->site != site || member->is_witness ||
           peer.node == node.id() ||
           (peer.liveness == wire::Liveness::alive && peer.meta.unsure != all_partitions);
  });
}

Duration truly_at_risk(Cluster& cluster, const Epoch& epoch, const std::string& site,
                       const History& history, const Workload& workload,
                       const std::vector<Instant>& crashes) {
  Instant oldest = oldest_change_only_in(cluster, epoch, site, crashes);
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
