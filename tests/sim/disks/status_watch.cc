#include "tests/sim/disks/status_watch.h"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>

#include "node/ports/admin/health/facts.h"
#include "node/ports/admin/health/readiness.h"

namespace coterie::sim {
namespace {

constexpr Duration status_interval = 250ms;
constexpr Duration recovery_bound = 120s;

/// Returns the code of the problem with which status must name such a node, or an empty string.
std::string_view disk_code_of(Condition condition) {
  if (condition == Condition::failed) return "disk_failed";
  if (condition == Condition::hung) return "disk_hangs";
  return condition == Condition::full ? "disk_full" : "";
}

std::string_view disk_code_in(const admin::Verdict& verdict, NodeId node) {
  const auto found = std::ranges::find_if(verdict.problems, [node](const admin::Problem& problem) {
    return problem.code.starts_with("disk_") &&
           problem.text.starts_with("the disk of node " + short_name(node));
  });
  return found == verdict.problems.end() ? std::string_view() : found->code;
}

/// Returns the parts of an epoch that stay the same when an index is created or dropped.
EpochContents ring_without_indexes(const Epoch& epoch) {
  EpochContents out = epoch.contents();
  out.number = {};
  for (Bucket& bucket : out.buckets) bucket.indexes.clear();
  return out;
}

}  // namespace

NodeStatus node_status_of(const SimNode& node) {
  NodeStatus status;
  status.node = node.id();
  status.config = node.config();
  status.view = node.fresh_view();
  status.shards_total = node.shards();
  for (std::uint16_t i = 0; i < node.shards(); ++i) {
    status.shards.push_back(node.status(ShardIndex{i}));
  }
  return status;
}

Condition StatusWatch::condition_of(const SimNode& node) const {
  if (!node.is_ready()) return Condition::down;
  const Faults& faults = scene_.cluster.world().faults(node.index());
  if (faults.disk.sync_error > 0) return Condition::failed;
  if (faults.work_stalled_until > scene_.now()) return Condition::hung;
  if (faults.disk.capacity_bytes == DiskFaults{}.capacity_bytes) return Condition::sound;
  for (PartitionId of_shard{0}; of_shard.value < node.shards(); ++of_shard.value) {
    if (node.store(of_shard).status().state != StoreState::read_only) return Condition::filling;
  }
  return Condition::full;
}

bool StatusWatch::has_quorums_without(const SimNode* stopped) const {
  const Epoch& epoch = scene_.epoch();
  for (PartitionId partition{0}; partition.value < epoch.partitions(); ++partition.value) {
    std::map<std::string, int> lead_in_site;  // the sound owners minus the others
    for (const NodeId owner : epoch.owners(partition)) {
      const SimNode& node = *scene_.cluster.find(owner);
      const bool counts = &node != stopped && condition_of(node) == Condition::sound;
      lead_in_site[scene_.site_of(node)] += counts ? 1 : -1;
    }
    if (std::ranges::any_of(lead_in_site, [](const auto& site) { return site.second <= 0; })) {
      return false;
    }
  }
  return true;
}

std::vector<SimNode*> StatusWatch::owners(Random& random) const {
  auto out = scene_.members();
  std::erase_if(out, [&](SimNode* one) { return scene_.epoch().partitions_of(one->id()).empty(); });
  for (std::size_t i = out.size(); i > 1; --i) std::swap(out[i - 1], out[random.below(i)]);
  return out;
}

void StatusWatch::start() {
  is_on_ = true;
  scene_.later(0s, [this] { tick(); });
}

void StatusWatch::tick() {
  if (!is_on_) return;
  scene_.later(status_interval, [this] { tick(); });
  const auto members = scene_.members();
  for (const SimNode* node : members) {
    const Track now{.condition = condition_of(*node), .since = scene_.now()};
    Track& track = tracks_.try_emplace(node->id(), now).first->second;
    if (track.condition != now.condition) track = now;
    if (now.condition == Condition::down) well_in_.reset();
  }
  for (const SimNode* node : members) {
    // A node that has just started may not have heard of the others yet.
    const Condition own = lasting_condition(node->id());
    if (own == Condition::filling || own == Condition::down) continue;
    const NodeStatus status = node_status_of(*node);
    const Epoch& epoch = *status.view->epoch;
    if (epoch.member(node->id()) == nullptr) continue;
    const admin::Verdict verdict = admin::judge(admin::facts_of(status));
    check_names(*node, epoch, verdict);
    check_tolerance(*node, epoch, verdict);
    check_readiness(*node, status);
  }
}

Condition StatusWatch::lasting_condition(NodeId node) const {
  const auto found = tracks_.find(node);
  // The tick that has noted the condition may have come this much after its beginning.
  const bool has_lasted =
      found != tracks_.end() && scene_.now() - found->second.since >= promised - status_interval;
  return has_lasted ? found->second.condition : Condition::filling;
}

void StatusWatch::check_names(const SimNode& observer, const Epoch& epoch,
                              const admin::Verdict& verdict) {
  for (const SimNode* node : scene_.members()) {
    const Condition condition = lasting_condition(node->id());
    if (condition == Condition::filling || condition == Condition::down) continue;
    // Status has other advice for a node that is being removed.
    if (epoch.member(node->id()) == nullptr || epoch.is_leaving(node->id())) continue;
    const std::string_view truth = disk_code_of(condition);
    const std::string_view said = disk_code_in(verdict, node->id());
    if (said != truth) {
      complain("status names bad disks", observer,
               "says '" + std::string(said) + "' of " + node->name() + ", but the truth is '" +
                   std::string(truth) + "'");
    } else if (!truth.empty()) {
      ++scene_.tally["statuses with " + std::string(truth)];
    }
  }
}

void StatusWatch::check_tolerance(const SimNode& observer, const Epoch& epoch,
                                  const admin::Verdict& verdict) {
  const std::ptrdiff_t claimed = verdict.availability.nodes_may_fail;
  for (PartitionId at{0}; claimed > 0 && at.value < epoch.partitions(); ++at.value) {
    if (epoch.stage(at) != Stage::stable) continue;
    const auto all = epoch.owners(at);
    const auto able = std::ranges::count_if(
        all, [this](NodeId owner) { return lasting_condition(owner) <= Condition::filling; });
    if (2 * (able - claimed) > std::ssize(all)) continue;
    return complain("status claims no false tolerance", observer,
                    "says that " + std::to_string(claimed) + " may fail, but partition " +
                        std::to_string(at.value) + " has only " + std::to_string(able) +
                        " good copies");
  }
}

void StatusWatch::check_readiness(const SimNode& node, const NodeStatus& status) {
  const auto why = admin::why_unready(status);
  const Condition own = lasting_condition(node.id());
  // After a restart or a change of the ring, sound nodes may have copies that catch up. A full node
  // stays ready if clients need it.
  const bool is_steady =
      well_in_ == ring_without_indexes(scene_.epoch()) && has_quorums_without(nullptr);
  if (own == Condition::sound) {
    if (why && is_steady) complain("readiness is true", node, "is not ready: " + std::string(*why));
  } else if (!why && (own != Condition::full || is_steady)) {
    complain("readiness is true", node, "is ready in spite of " + std::string(disk_code_of(own)));
  }
}

std::string StatusWatch::complaint_of(const SimNode& node) const {
  if (!node.is_ready()) return "does not serve";
  const NodeStatus status = node_status_of(node);
  if (const auto why = admin::why_unready(status)) return "is not ready: " + std::string(*why);
  const admin::Verdict verdict = admin::judge(admin::facts_of(status));
  const bool is_well = verdict.availability.full == status.view->epoch->partitions();
  return is_well ? "" : "says: " + verdict.text;
}

void StatusWatch::expect_all_well() {
  const Instant end = scene_.now() + recovery_bound;
  while (!scene_.is_over()) {
    const bool is_at_rest = scene_.epoch().changes().empty() && scene_.are_alike();
    std::string complaint = is_at_rest ? "" : "the cluster does not come to rest";
    for (const SimNode* node : scene_.members()) {
      if (const auto own = complaint_of(*node); !own.empty()) complaint = node->name() + " " + own;
    }
    if (complaint.empty()) {
      well_in_ = ring_without_indexes(scene_.epoch());
      return;
    }
    if (scene_.now() >= end) return scene_.give_up("all faults have ended, but " + complaint);
    scene_.run_for(status_interval);
  }
}

void StatusWatch::complain(const char* rule, const SimNode& observer, const std::string& story) {
  scene_.report(
      Violation{rule, "at " + seconds_text(scene_.now()) + ", " + observer.name() + " " + story});
}

}  // namespace coterie::sim
