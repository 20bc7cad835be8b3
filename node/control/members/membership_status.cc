#include "node/control/members/membership_status.h"

#include <algorithm>
#include <utility>

namespace coterie {
namespace {

/// Returns the message that tells the operator what to do when this node has no data but uses the
/// address of an existing member.
std::string wiped(const Member& member) {
  const auto id = to_hex(member.id);
  return "this node has no data and a new id, but the cluster has a member " + id +
         " with the same address; if the data of that member is lost, run `cluster-admin replace " +
         id + " " + member.address +
         "` at another member, or start this node with `coterie-node --recover-as " + id +
         " --config FILE`; otherwise start that member again with its data directory";
}

}  // namespace

bool takes_empty_nodes(const Epoch& epoch) {
  const autopilot::Policy& policy = epoch.autopilot().policy;
  return policy.joins && !policy.is_dry_run;
}

wire::NodeStanding MembershipStatus::get() const {
  if (seams_.members.epoch() != nullptr) {
    return seams_.members.is_member() ? wire::NodeStanding::member : wire::NodeStanding::former;
  }
  if (options_.has_data) return wire::NodeStanding::damaged;
  // The id of this node is that of a removed member, so it cannot join.
  if (!is_empty() && foreign_ != nullptr) return wire::NodeStanding::former;
  // A founder that was removed and emptied joins like any new node.
  const bool is_welcome = foreign_ != nullptr && takes_empty_nodes(*foreign_);
  const bool is_forming = options_.has_initial_members && !is_welcome;
  return is_forming ? wire::NodeStanding::forming : wire::NodeStanding::waiting;
}

std::vector<std::string> MembershipStatus::blockers() const {
  if (const auto& restored = seams_.restore.restored()) return {*restored};
  if (const auto& mistake = seams_.founding.mistake()) return {*mistake};
  const auto& own = seams_.restore.own();
  const bool is_refused = seams_.members.is_named() && !seams_.members.is_member();
  const bool has_no_epoch = seams_.members.epoch() == nullptr;
  if (own.recovery() && has_no_epoch && foreign_ != nullptr) {
    return {"this node was to recover as node " + to_hex(seams_.members.self()) +
            ", but the cluster has no such member; to add it as a new node, " + way_back()};
  }
  if (own.recovery() && !is_refused && (has_no_epoch || own.is_without_life())) {
    return {"this node starts without data as node " + to_hex(seams_.members.self()) +
            " and waits for a member of its cluster; if this takes longer than a minute, write the "
            "addresses of members into cluster.initial_members"};
  }
  if (!has_no_epoch) return blockers_of_member();
  const auto standing = get();
  if (standing == wire::NodeStanding::damaged) {
    return {
        "the data directory holds data but no epoch; restore epochs/ from a backup, or empty the "
        "directory"};
  }
  if (!comeback_.empty()) return {comeback_};
  if (foreign_ != nullptr) {
    const auto& members = foreign_->members();
    const auto at_own = std::ranges::find(members, options_.address, &Member::address);
    if (at_own != members.end() && !foreign_->is_leaving(at_own->id)) {
      const bool is_held = options_.has_initial_members && seams_.founding.is_held();
      return {wiped(*at_own) + (is_held ? ". This node makes no new cluster; if you want one, stop "
                                          "all nodes of the old cluster and restart this node"
                                        : "")};
    }
  }
  if (standing == wire::NodeStanding::forming && foreign_ == nullptr) return missing_founders();
  if (standing == wire::NodeStanding::forming) {
    return {
        "the nodes in cluster.initial_members already belong to a cluster; to join this node to "
        "it, start the node without cluster.initial_members; to make a new cluster, name only "
        "nodes that belong to no cluster"};
  }
  if (foreign_ != nullptr) return {awaited_step()};
  if (!options_.contacts.empty()) return missing_seeds();
  return {"this node waits until it is joined to a cluster; run `cluster-admin join " +
          options_.address +
          "` at a member; to make a new cluster instead, name all its nodes in "
          "cluster.initial_members"};
}

std::vector<std::string> MembershipStatus::missing_seeds() const {
  std::vector<std::string> out;
  for (const auto& [door, why] : seams_.silent_nodes.known()) {
    out.push_back("this node cannot find its cluster: " + words(why, {door.text()}));
  }
  if (!out.empty()) return out;
  return {"this node waits until it is joined to a cluster, but has found none yet at " +
          options_.contacts.front().text() +
          (options_.contacts.size() > 1 ? " and its other seeds" : "") +
          "; it keeps trying, and makes no cluster itself"};
}

/// Says what must happen before this empty node is a member of the cluster that it has found.
std::string MembershipStatus::awaited_step() const {
  const autopilot::Policy& policy = foreign_->autopilot().policy;
  const std::string by_hand = "run `cluster-admin join " + options_.address + "` at a member";
  const bool replaces = policy.replace_after.count() != 0 && !policy.is_dry_run;
  if (options_.is_spare && replaces) {
    return "this node is a spare, and waits until the autopilot replaces a dead member by it";
  }
  if (options_.is_spare) {
    return std::string("this node is a spare, but the autopilot ") +
           (policy.is_dry_run ? "only advises" : "replaces no dead members") +
           "; see `cluster-admin autopilot`, or " + by_hand;
  }
  if (takes_empty_nodes(*foreign_)) {
    return "this node has found its cluster, and waits until the autopilot joins it; "
           "`cluster-admin autopilot` at a member says what holds that back";
  }
  return std::string("this node waits until it is joined to the cluster that it has found") +
         (policy.joins ? ", whose autopilot only advises (a dry run); " : "; ") + by_hand +
         (replaces ? "; until then, the autopilot may replace a dead member by it" : "");
}

/// Returns a message for the operator if this node has left the cluster, was removed, or is being
/// removed. Otherwise returns an empty list. Call this only once the node has an epoch.
std::vector<std::string> MembershipStatus::blockers_of_member() const {
  if (seams_.members.is_member()) {
    if (!seams_.restore.awaits_any_member()) return {};
    return {
        "this node serves no data until another member answers, because the autopilot may have "
        "removed it while it was away; start the other nodes, or check the network"};
  }
  const Epoch& newest = *seams_.members.epoch();
  const auto epoch = std::to_string(newest.number().number);
  if (seams_.members.is_named()) {
    return {"this node is being removed as dead (epoch " + epoch +
            ") and serves no data; stop it, and start it again only if that change is aborted" +
            (takes_empty_nodes(newest) ? "; once the change has ended, " + way_back() : "")};
  }
  return {"this node left the cluster or was removed from it (epoch " + epoch +
          ") and serves no data, so its data can be deleted; to use the machine again, " +
          way_back()};
}

/// Says how a node that the cluster has given up becomes a new member.
std::string MembershipStatus::way_back() const {
  const Epoch& epoch = seams_.members.epoch() != nullptr ? *seams_.members.epoch() : *foreign_;
  if (!takes_empty_nodes(epoch)) {
    return "empty the data directory, start the node without cluster.initial_members, and run "
           "`cluster-admin join " +
           options_.address + "` at a member";
  }
  // Without a member among its contacts, the empty node would not find this cluster.
  std::string seed;
  for (const Member& member : epoch.members()) {
    if (member.id == seams_.members.self()) continue;
    seed = " with cluster.seeds = [\"" + member.address + "\"]";
    if (std::ranges::count(options_.contacts, member.address, &Address::text) == 0) continue;
    seed.clear();
    break;
  }
  return "empty the data directory and start the node again" + seed +
         (options_.is_spare ? "; it then waits as a spare" : "; the autopilot then joins it");
}

/// Returns the reasons why the cluster has not formed yet. The list starts with one line for each
/// node that is running but whose gossip does not arrive.
std::vector<std::string> MembershipStatus::missing_founders() const {
  std::vector<std::string> out;
  for (const auto& [door, why] : seams_.silent_nodes.known()) {
    out.push_back(words(why, {door.text()}));
  }
  for (auto& line : seams_.founding.blockers()) {
    if (std::ranges::count(out, line) == 0) out.push_back(std::move(line));
  }
  for (auto& line : out) line.insert(0, "the cluster is forming: ");
  return out;
}

void MembershipStatus::report() {
  auto lines = blockers();
  if (lines == reported_) return;
  for (const auto& line : lines) seams_.log.info("cluster", line);
  reported_ = std::move(lines);
}

void MembershipStatus::note_foreign(const std::shared_ptr<const Epoch>& epoch) {
  const bool is_other = foreign_ == nullptr || epoch->cluster() != foreign_->cluster();
  if (is_other || epoch->number() > foreign_->number()) foreign_ = epoch;
  report();
}

bool MembershipStatus::is_empty() const {
  return seams_.members.epoch() == nullptr && !options_.has_data &&
         !seams_.restore.own().recovery();
}

void MembershipStatus::note_comeback(std::string text) {
  comeback_ = std::move(text);
  report();
}

bool MembershipStatus::has_seen(const gossip::EpochMark& mark) const {
  return seams_.members.epoch() == nullptr && foreign_ != nullptr &&
         foreign_->number() == mark.number && foreign_->hash() == mark.hash;
}

}  // namespace coterie
