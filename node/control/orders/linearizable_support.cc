#include "node/control/orders/linearizable_support.h"

#include <algorithm>
#include <string>

#include "base/wire/feature_bits.h"
#include "node/control/orders/deletion_support.h"
#include "ring/bucket_kinds.h"
#include "ring/feeds.h"
#include "ring/file_store.h"
#include "ring/sites.h"

namespace coterie {

Result<void> check_newcomer_knows(const NodeFacts& facts, const Epoch& epoch) {
  if (needs_deletion_support(epoch.contents()) &&
      (facts.features & wire::bucket_deletion_feature) == 0) {
    return fail(ErrorCode::refused,
                "this cluster has deleted or restored buckets, which the node at " +
                    facts.gossip_address + " does not understand; install a newer version there");
  }
  if (epoch.bucket(system_bucket_name) != nullptr &&
      (facts.features & wire::accounts_feature) == 0) {
    return fail(ErrorCode::refused, "this cluster has accounts, but the node at " +
                                        facts.gossip_address +
                                        " does not know them; install a newer version there first");
  }
  if (has_redis_settings(epoch.buckets()) && (facts.features & wire::redis_layout_feature) == 0) {
    return fail(ErrorCode::refused,
                "this cluster stores the Redis settings of its buckets, which the node at " +
                    facts.gossip_address + " does not understand; install a newer version there");
  }
  if (has_compression(epoch.buckets()) && (facts.features & wire::packing_feature) == 0) {
    return fail(ErrorCode::refused, "this cluster has compressed buckets, which the node at " +
                                        facts.gossip_address +
                                        " does not understand; install a newer version there");
  }
  if (file_store_in(epoch) && (facts.features & wire::files_feature) == 0) {
    return fail(ErrorCode::refused, "this cluster holds files, which the node at " +
                                        facts.gossip_address +
                                        " does not understand; install a newer version there");
  }
  if (has_feeds(epoch.buckets()) && (facts.features & wire::feeds_feature) == 0) {
    return fail(ErrorCode::refused, "this cluster has change feeds, which the node at " +
                                        facts.gossip_address +
                                        " does not understand; install a newer version there");
  }
  if (uses_sites(epoch.contents()) && (facts.features & wire::sites_feature) == 0) {
    return fail(ErrorCode::refused, "this cluster uses sites, which the node at " +
                                        facts.gossip_address +
                                        " does not understand; install a newer version there");
  }
  const bool knows_kind = wire::knows_linearizable_buckets(facts.features);
  if (knows_kind && epoch.contents().has_transactions &&
      (facts.features & wire::transactions_feature) == 0) {
    return fail(ErrorCode::refused,
                "this cluster runs transactions over several partition keys, which the node at " +
                    facts.gossip_address + " does not understand; install a newer version there");
  }
  if (knows_kind || !has_linearizable(epoch.buckets())) return {};
  return fail(ErrorCode::refused, "this cluster has linearizable buckets, but node " +
                                      to_hex(facts.node) + " at " + facts.gossip_address +
                                      " runs " + facts.build +
                                      ", which does not know them; install a newer version there, "
                                      "start the node again, and repeat this command");
}

Result<void> check_members_know(std::span<const Member> members, const FactsByAddress& answers) {
  return check_members_know(
      members, answers, wire::linearizable_buckets_feature,
      "a linearizable bucket can be created only when all members know this kind");
}

Result<void> check_members_know(std::span<const Member> members, const FactsByAddress& answers,
                                std::uint64_t feature, std::string why) {
  std::string old;
  std::string silent;
  const auto add = [](std::string& names, const std::string& name) {
    names += (names.empty() ? "" : ", ") + name;
  };
  for (const Member& member : members) {
    const auto found = std::ranges::find_if(answers, [&member](const auto& entry) {
      return entry.second && entry.second->node == member.id;
    });
    const std::string name = to_hex(member.id) + " at " + member.address;
    if (found == answers.end()) {
      add(silent, name);
    } else if ((found->second->features & feature) == 0) {
      add(old, name + " (" + found->second->build + ")");
    }
  }
  if (old.empty() && silent.empty()) return {};
  if (!old.empty()) why += "; install a newer version on these nodes first: " + old;
  if (!silent.empty()) {
    why += "; these nodes do not answer, so start them, or remove them if they are lost: " + silent;
  }
  return fail(ErrorCode::refused, why);
}

}  // namespace coterie
