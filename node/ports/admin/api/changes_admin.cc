#include "node/ports/admin/api/changes_admin.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/text/text.h"
#include "node/common/copy_health.h"
#include "node/ports/admin/api/autopilot_admin.h"
#include "node/ports/admin/api/bucket_orders.h"
#include "node/ports/admin/api/change_documents.h"
#include "node/ports/admin/api/json.h"
#include "node/ports/admin/api/orders.h"
#include "node/ports/admin/health/availability.h"
#include "node/ports/admin/health/facts.h"
#include "ring/sites.h"

namespace coterie::admin {
namespace {

std::set<NodeId> alive_in(const NodeStatus& status) {
  std::set<NodeId> out;
  for (const auto& peer : status.view->peers) {
    if (peer.node == status.node || seen_state_of(peer) == SeenState::alive) out.insert(peer.node);
  }
  return out;
}

/// Returns true if each live node of the site `from` announces that it cannot reach a node of `to`.
bool announces_cut(const RingView& view, const std::string& from, const std::string& to) {
  const auto is_in = [&view](NodeId node, const std::string& site) {
    const Member* member = view.epoch->member(node);
    return member != nullptr && !member->is_witness && member->site == site;
  };
  return std::ranges::all_of(view.peers, [&](const PeerView& peer) {
    return !is_in(peer.node, from) || seen_state_of(peer) != SeenState::alive ||
           std::ranges::any_of(peer.meta.unreached,
                               [&](const Unreached& each) { return is_in(each.node, to); });
  });
}

/// Returns the groups of live nodes in which `node` forms quorums. If links are cut, each site has
/// its own group, and a third site may belong to the groups on both sides of a cut.
std::set<std::set<NodeId>> sides_with(const NodeStatus& status, NodeId node) {
  const Epoch& epoch = *status.view->epoch;
  const auto alive = alive_in(status);
  const auto site_of = [&epoch](NodeId one) {
    const Member* member = epoch.member(one);
    return member == nullptr ? std::string() : member->site;
  };
  const bool is_beyond = is_cut_off(status, node);
  auto own = alive;
  std::erase_if(own, [&](NodeId other) {
    return is_cut_off(status, other) != is_beyond && are_apart(epoch, node, other);
  });
  std::set<std::set<NodeId>> out;
  out.insert(std::move(own));
  // Perhaps only the link from this node is broken, and `node` reaches all others.
  if (is_beyond) out.insert(alive);
  for (const Site& from : epoch.sites()) {
    bool has_nodes = false;
    bool is_reached = false;
    for (const NodeId other : alive) {
      if (site_of(other) != from.name) continue;
      has_nodes = true;
      is_reached = is_reached || !is_cut_off(status, other);
    }
    if (!has_nodes || from.name == site_of(status.node)) continue;
    auto side = alive;
    for (const Site& to : epoch.sites()) {
      const bool is_cut =
          (to.name == site_of(status.node) && !is_reached) ||
          (to.name != from.name && announces_cut(*status.view, from.name, to.name) &&
           announces_cut(*status.view, to.name, from.name));
      if (is_cut) std::erase_if(side, [&](NodeId other) { return site_of(other) == to.name; });
    }
    if (side.contains(node)) out.insert(std::move(side));
  }
  return out;
}

std::string named(NodeId node) {
  return "node " + short_name(node);
}

/// Returns an error if the node may still be alive. If a live node were removed as dead, writes
/// that only this node holds would be lost, and clients might still get old data from it. A node
/// with a bad disk counts as dead, because it cannot hand over its data.
Result<void> check_dead(const NodeStatus& status, NodeId node) {
  const auto* peer = status.view->peer(node);
  if (peer == nullptr || has_bad_disk(peer->meta)) return {};
  const SeenState state = node == status.node ? SeenState::alive : seen_state_of(*peer);
  if (state == SeenState::alive) {
    return fail(ErrorCode::refused, named(node) +
                                        " is alive; use `cluster-admin leave`, or `replace` "
                                        "without --dead, so that it hands over its data first");
  }
  if (state == SeenState::suspect) {
    return fail(
        ErrorCode::refused,
        named(node) + " does not answer, but is not declared dead yet; try again in a few seconds");
  }
  return {};
}

/// Says what an operator must do before `node` can be stopped or leave.
std::string what_first(const NodeStatus& status, NodeId node) {
  std::string away;
  std::string cut_off;
  std::string removed;
  std::string refilling;
  std::string mute;
  std::string bad_disks;
  std::string full_disks;
  const auto alive = alive_in(status);
  const auto unsure = status.view->unsure_copies();
  const auto add = [](std::string& names, NodeId one) {
    names += (names.empty() ? "" : ", ") + short_name(one);
  };
  for (const auto& member : status.view->epoch->members()) {
    if (member.id == node) continue;
    const auto* peer = status.view->peer(member.id);
    if (alive.contains(member.id) && is_cut_off(status, member.id)) add(cut_off, member.id);
    if (peer != nullptr && !peer->is_removed && has_bad_disk(peer->meta)) {
      add(bad_disks, member.id);
    } else if (!alive.contains(member.id)) {
      add(peer != nullptr && peer->is_removed ? removed : away, member.id);
    } else if (peer != nullptr && worst_disk(peer->meta) == CopyTrouble::full) {
      add(full_disks, member.id);
    } else if (unsure.contains(member.id)) {
      add(refilling, member.id);
    } else if (peer != nullptr && !peer->meta.without_votes.empty()) {
      add(mute, member.id);
    }
  }
  std::string out;
  const auto say = [&out](const char* before, const std::string& names, const char* after) {
    if (!names.empty()) out += (out.empty() ? "" : " and ") + (before + names) + after;
  };
  say("start ", away, " first");
  say("repair the bad disk of ", bad_disks, " or `replace` that node");
  say("free disk space at ", full_disks, "");
  say("repair the link to ", cut_off, "");
  say("wait until ", removed, " has been removed");
  say("wait until ", refilling, " has been refilled");
  say("wait until ", mute, " votes in linearizable buckets again");
  return out.empty() ? "add nodes first" : out;
}

Result<void> check_needed(const NodeStatus& status, const Order& order, NodeId node) {
  const auto force = flag_in(order, "force");
  if (!force) return std::unexpected(force.error());
  const std::string why = *force ? std::string() : why_needed(status, node);
  if (why.empty()) return {};
  return fail(ErrorCode::refused,
              why + ": " + what_first(status, node) +
                  "; --force does it anyway, and requests for these partitions are then refused");
}

/// The change would wait for the node for ever.
Result<void> check_can_leave(const NodeStatus& status, NodeId node) {
  if (!has_bad_disk(*status.view, node)) return {};
  return fail(ErrorCode::refused, named(node) +
                                      " cannot hand over its data, because its disk has failed or "
                                      "hangs; run `cluster-admin remove " +
                                      short_name(node) + "`, or " + replace_advice(node));
}

/// A clean stop syncs the log, so it would never end.
Result<void> check_can_stop(const NodeStatus& status, const Order& order) {
  const PeerView* self = status.view->peer(status.node);
  if (self == nullptr || self->meta.disks.hung == 0 || flag_in(order, "force").value_or(false)) {
    return {};
  }
  return fail(ErrorCode::refused, named(status.node) +
                                      " cannot stop cleanly, because its disk hangs; kill its "
                                      "process, or " +
                                      replace_advice(status.node));
}

Result<Address> address_in(const Order& order) {
  auto address = Address::parse(field(order, "address"));
  if (!address) return wrong_order("\"address\": " + address.error().message);
  return address;
}

Result<std::optional<std::uint32_t>> weight_in(const Order& order) {
  if (!order.contains("weight")) return std::nullopt;
  const auto weight = number_in(order, "weight");
  if (!weight) return std::unexpected(weight.error());
  // Clamp to 32 bits, so that a huge weight does not wrap around to a valid one. The allowed range
  // is checked when the change is staged.
  return static_cast<std::uint32_t>(std::min<std::uint64_t>(*weight, UINT32_MAX));
}

Result<topology::Order> join(const Order& order) {
  const auto address = address_in(order);
  if (!address) return std::unexpected(address.error());
  const auto weight = weight_in(order);
  if (!weight) return std::unexpected(weight.error());
  topology::JoinAt out{.gossip = *address, .weight = *weight, .zone = {}};
  if (order.contains("zone")) out.zone = field(order, "zone");
  return topology::Stage{std::move(out)};
}

Result<topology::Order> replace(const NodeStatus& status, const Order& order, NodeId node) {
  const auto by = address_in(order);
  if (!by) return std::unexpected(by.error());
  const auto is_dead = flag_in(order, "dead");
  if (!is_dead) return std::unexpected(is_dead.error());
  if (*is_dead) {
    if (const auto fine = check_dead(status, node); !fine) return std::unexpected(fine.error());
  }
  topology::ReplaceBy out{.node = node, .by = *by, .is_dead = *is_dead};
  if (order.contains("zone")) out.zone = field(order, "zone");
  return topology::Stage{std::move(out)};
}

Result<topology::Order> weigh(const Order& order, NodeId node) {
  const auto weight = weight_in(order);
  if (!weight) return std::unexpected(weight.error());
  if (!*weight) return wrong_order("state the new weight in \"weight\"");
  return topology::Stage{plan::StagedChange{plan::Weigh{.node = node, .weight = **weight}}};
}

Result<topology::Order> replicas_order(const Order& order) {
  if (const std::string text = field(order, "replicas"); text.contains('=')) {
    const auto sites = parse_sites(text);
    if (!sites) return std::unexpected(sites.error());
    return topology::Stage{plan::StagedChange{plan::Replicas{copies_in(*sites), *sites}}};
  }
  const auto count = number_in(order, "replicas");
  if (!count) return std::unexpected(count.error());
  const auto clamped = static_cast<std::uint32_t>(std::min<std::uint64_t>(*count, UINT32_MAX));
  return topology::Stage{plan::StagedChange{plan::Replicas{.count = clamped}}};
}

Result<topology::Order> staged(const NodeStatus& status, const Order& order) {
  const std::string what = field(order, "what");
  if (what == "join") return join(order);
  if (what == "replicas") return replicas_order(order);
  if (what == "balance") {
    const auto resets = flag_in(order, "reset");
    if (!resets) return std::unexpected(resets.error());
    return topology::StageBalance{.resets = *resets};
  }
  constexpr std::array of_members = {"leave", "replace", "weight", "zone", "site", "remove"};
  if (std::ranges::find(of_members, what) == of_members.end()) {
    return wrong_order(
        "\"what\" should be join, leave, replace, weight, zone, site, replicas, balance or remove");
  }
  const auto node = node_in(order, "node");
  if (!node) return std::unexpected(node.error());
  if (what == "replace") return replace(status, order, *node);
  if (what == "weight") return weigh(order, *node);
  if (what == "zone") {
    return topology::Stage{
        plan::StagedChange{plan::Rezone{.node = *node, .zone = field(order, "zone")}}};
  }
  if (what == "site") {
    return topology::Stage{
        plan::StagedChange{plan::Resite{.node = *node, .site = field(order, "site")}}};
  }
  auto fine = what == "leave" ? check_can_leave(status, *node) : check_dead(status, *node);
  if (fine) fine = check_needed(status, order, *node);
  if (!fine) return std::unexpected(fine.error());
  if (what == "leave") return topology::Stage{plan::StagedChange{plan::Leave{.node = *node}}};
  return topology::Stage{plan::StagedChange{plan::Remove{.node = *node}}};
}

Result<topology::Order> committed(const Order& order) {
  const std::string text = field(order, "hash");
  const auto hash = whole_number(text, 16);
  if (text.size() != 16 || !hash) {
    return wrong_order("\"hash\" should be the 16 hexadecimal digits that `plan` shows");
  }
  const auto force = flag_in(order, "force");
  if (!force) return std::unexpected(force.error());
  return topology::Commit{.hash = *hash, .is_forced = *force};
}

Result<topology::Order> rates_order(const Order& order) {
  topology::SetRates out;
  for (const auto& [name, rate] :
       {std::pair("streams", &out.stream_bytes), std::pair("repairs", &out.repair_bytes)}) {
    if (!order.contains(name)) continue;
    const auto bytes = number_in(order, name);
    if (!bytes) return std::unexpected(bytes.error());
    if (!Rates::allows(*bytes)) {
      return wrong_order("the rate of " + std::string(name) +
                         " must lie between 1 KiB and 1 TiB per second");
    }
    *rate = *bytes;
  }
  if (out.stream_bytes || out.repair_bytes) return out;
  return wrong_order(R"(state "streams" or "repairs", in bytes per second)");
}

Result<topology::Order> order_of(const NodeStatus& status, const Order& order) {
  const std::string action = field(order, "action");
  if (action == "stage") return staged(status, order);
  if (action == "clear") return topology::Clear{};
  if (action == "commit") return committed(order);
  if (action == "create_bucket" || action == "set_bucket") {
    return bucket_order(order, status.view->epoch->replicas());
  }
  if (action == "delete_bucket" || action == "empty_bucket") return deletion_order(order);
  if (action == "stage_bucket") return staging_order(order, status.view->epoch->replicas());
  if (action == "finish_restore") return restore_order(order);
  if (action == "create_file_store") return topology::CreateFileStore{};
  if (action == "fence_buckets") return topology::FenceBuckets{};
  if (action == "set_rates") return rates_order(order);
  if (action == "force_lineage") return lineage_order(order);
  if (action == "unstage") {
    const auto node = node_in(order, "node");
    if (!node) return std::unexpected(node.error());
    return topology::Unstage{.node = *node};
  }
  const bool is_pause = action == "pause";
  if (!is_pause && action != "resume" && action != "abort") {
    return wrong_order(
        "\"action\" should be stage, unstage, clear, commit, abort, pause, resume, create_bucket, "
        "set_bucket, empty_bucket, delete_bucket, stage_bucket, finish_restore, create_file_store, "
        "fence_buckets, set_rates or force_lineage");
  }
  const auto change = number_in(order, "change");
  if (!change) return std::unexpected(change.error());
  if (action == "abort") return topology::Abort{.change = *change};
  return topology::Pause{.change = *change, .is_paused = is_pause};
}

}  // namespace

std::string why_needed(const NodeStatus& status, NodeId node) {
  std::vector<PartitionId> rest;
  for (const auto& side : sides_with(status, node)) {
    auto resting = resting_on(*status.view->epoch, side, status.view.get(), node);
    if (resting.size() > rest.size()) rest = std::move(resting);
  }
  if (rest.empty()) return {};
  return "without " + named(node) + " " + std::to_string(rest.size()) + " of " +
         std::to_string(status.view->epoch->partitions()) + " partitions would have no quorum";
}

void warn_of_stop(Node& node, Log& log) {
  (void)node.ask_status([&log](const NodeStatus& status) {
    if (status.view == nullptr) return;
    const std::string why = why_needed(status, status.node);
    if (!why.empty()) log.warn("node", "this node stops as ordered, although " + why);
  });
}

Result<std::string> look_at_changes(const NodeStatus& status, const Source& source) {
  const auto answer = source.order(topology::Look{});
  if (!answer) return std::unexpected(answer.error());
  return changes_document(status.node, *answer);
}

Result<std::string> act_on_changes(const NodeStatus& status, const HttpRequest& request,
                                   const Source& source) {
  const auto fields = read_order(request);
  if (!fields) return std::unexpected(fields.error());
  const auto is_done = set_s3_bucket(status, *fields, source);
  if (!is_done) return std::unexpected(is_done.error());
  if (*is_done) return look_at_changes(status, source);
  const auto order = order_of(status, *fields);
  if (!order) return std::unexpected(order.error());
  const auto answer = source.order(*order);
  if (!answer) return std::unexpected(answer.error());
  return changes_document(status.node, *answer, balancing_text(status, request, source, *answer));
}

Result<std::string> drain(const NodeStatus& status, const HttpRequest& request,
                          const Source& source) {
  const auto order = read_order(request);
  if (!order) return std::unexpected(order.error());
  if (const auto fine = check_needed(status, *order, status.node); !fine) {
    return std::unexpected(fine.error());
  }
  if (const auto fine = check_can_stop(status, *order); !fine) return std::unexpected(fine.error());
  source.stop();
  return indented({{"format", 1}, {"action", "drain"}, {"node", to_hex(status.node)}});
}

}  // namespace coterie::admin
