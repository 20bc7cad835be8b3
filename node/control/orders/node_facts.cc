#include "node/control/orders/node_facts.h"

#include <utility>

#include "node/common/features.h"
#include "ring/plan/staged.h"

namespace coterie {
namespace {

using wire::NodeStanding;

std::unexpected<Error> refuse(std::string why) {
  return fail(ErrorCode::refused, std::move(why));
}

Result<void> check_standing(const NodeFacts& facts, const Newcomer& wanted, const Epoch& epoch) {
  const auto who = "node " + to_hex(facts.node) + " at " + wanted.address.text();
  const bool is_ours = facts.cluster == epoch.cluster();
  switch (facts.standing) {
    case NodeStanding::waiting:
      return {};
    case NodeStanding::forming: {
      if (wanted.replaces) return {};
      for (const Member& member : epoch.members()) {
        if (member.address != wanted.address.text()) continue;
        return refuse(who + " has the address of member " + to_hex(member.id) +
                      " but no data, so that member lost its data; run: cluster-admin replace " +
                      to_hex(member.id) + " " + member.address);
      }
      return refuse(who +
                    " is configured to make a new cluster; remove cluster.initial_members from its "
                    "configuration and start it again");
    }
    case NodeStanding::damaged:
      return refuse(who +
                    " has data but no epoch; restore epochs/ in its data directory from a backup, "
                    "or empty the directory if you do not need the data, and start the node again");
    case NodeStanding::member:
      if (is_ours) return refuse(who + " is a member of this cluster already");
      return refuse(who + " belongs to another cluster, " + to_hex(facts.cluster) +
                    "; to move it to this cluster, empty its data directory and start it again");
    case NodeStanding::former:
      return refuse(who + " was a member of " + (is_ours ? "this" : "another") +
                    " cluster and was removed; its data is old, so empty its data directory and "
                    "start it again with a new id");
  }
  return refuse(who + " does not report its state; it may run a newer version");
}

}  // namespace

NodeFacts facts_of(wire::NodeFactsReply reply, std::uint64_t features) {
  return {.node = reply.node,
          .standing = reply.standing,
          .cluster_name = std::string(reply.cluster_name),
          .cluster = reply.cluster,
          .epoch = reply.epoch,
          .gossip_address = std::string(reply.gossip_address),
          .zone = std::string(reply.zone),
          .weight = reply.weight,
          .shards = reply.shards,
          .build = std::string(reply.build),
          .features = features,
          .sizes = {.free_bytes = reply.free_bytes,
                    .data_bytes = reply.data_bytes,
                    .stream_bytes_a_second = reply.stream_bytes_a_second,
                    .partitions = std::move(reply.partitions),
                    .partition_bytes = std::move(reply.partition_bytes),
                    .kept_writes = reply.kept_writes},
          .settings = Bytes(reply.settings),
          .site = std::string(reply.site),
          .is_witness = reply.is_witness,
          .is_spare = reply.is_spare,
          .requests = std::move(reply.requests),
          .absences = std::move(reply.absences),
          .has_staged = reply.has_staged,
          .staged_nodes = std::move(reply.staged_nodes)};
}

wire::NodeFactsReply reply_of(const NodeFacts& facts) {
  return {.node = facts.node,
          .standing = facts.standing,
          .cluster_name = facts.cluster_name,
          .cluster = facts.cluster,
          .epoch = facts.epoch,
          .gossip_address = facts.gossip_address,
          .zone = facts.zone,
          .weight = facts.weight,
          .shards = facts.shards,
          .build = facts.build,
          .free_bytes = facts.sizes.free_bytes,
          .data_bytes = facts.sizes.data_bytes,
          .stream_bytes_a_second = facts.sizes.stream_bytes_a_second,
          .partitions = facts.sizes.partitions,
          .partition_bytes = facts.sizes.partition_bytes,
          .settings = facts.settings,
          .site = facts.site,
          .is_witness = facts.is_witness,
          .is_spare = facts.is_spare,
          .requests = facts.requests,
          .absences = facts.absences,
          .has_staged = facts.has_staged,
          .staged_nodes = facts.staged_nodes,
          .kept_writes = facts.sizes.kept_writes};
}

Result<Member> member_of(const NodeFacts& facts, const Newcomer& wanted, const Epoch& epoch,
                         const std::string& cluster_name) {
  const auto at = wanted.address.text();
  if (facts.cluster_name != cluster_name) {
    return refuse("the node at " + at + " belongs to cluster \"" + facts.cluster_name +
                  "\", but this cluster is \"" + cluster_name +
                  "\"; correct the address, or cluster.name in the configuration of that node");
  }
  if (const Member* member = epoch.member(facts.node)) {
    auto fine = plan::check_no_clone({.id = facts.node, .address = facts.gossip_address}, *member);
    if (!fine && facts.standing == NodeStanding::member) {
      fine.error().message +=
          ". But if you have moved the member there, leave its data: it needs no join";
    }
    if (!fine) return std::unexpected(std::move(fine.error()));
  }
  if (auto fine = check_standing(facts, wanted, epoch); !fine) {
    return std::unexpected(std::move(fine.error()));
  }
  if (facts.gossip_address != at) {
    return refuse("the node at " + at + " advertises the gossip address " + facts.gossip_address +
                  "; use that address, or correct advertise.gossip or listen.gossip on that node");
  }
  if (auto fine = check_newcomer_knows(epoch, facts.features, facts.gossip_address); !fine) {
    return std::unexpected(std::move(fine.error()));
  }
  return Member{.id = facts.node,
                .zone = wanted.zone.value_or(facts.zone),
                .weight = wanted.weight.value_or(facts.weight),
                .address = at,
                .site = facts.site,
                .is_witness = facts.is_witness};
}

}  // namespace coterie
