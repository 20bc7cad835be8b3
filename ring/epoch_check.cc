#include "ring/epoch_check.h"

#include <algorithm>
#include <bit>
#include <set>

#include "base/limits.h"
#include "base/wire/feed_limits.h"
#include "ring/indexes/definitions.h"
#include "ring/sites.h"

namespace coterie {
namespace {

std::unexpected<Error> refuse(std::string why) {
  return fail(ErrorCode::invalid_argument, "epoch: " + std::move(why));
}

bool graphic(std::string_view text, std::size_t most) {
  return !text.empty() && text.size() <= most &&
         std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

template <class Range, class Key>
bool strictly_ascending(const Range& range, Key key) {
  return std::ranges::adjacent_find(range, [&](const auto& a, const auto& b) {
           return !(std::invoke(key, a) < std::invoke(key, b));
         }) == std::ranges::end(range);
}

bool is_member(const EpochContents& contents, NodeId id) {
  return std::ranges::binary_search(contents.members, id, {}, &Member::id);
}

Result<void> check_sizes(const EpochContents& c) {
  if (c.number.lineage == 0 || c.number.number == 0) return refuse("number and lineage begin at 1");
  if (c.cluster.is_zero()) return refuse("the cluster id is zero");
  if (!std::has_single_bit(c.partitions) || c.partitions < limits::partitions_least ||
      c.partitions > limits::partitions_most) {
    return refuse(
        "partitions must be a power of two from " + std::to_string(limits::partitions_least) +
        " to " + std::to_string(limits::partitions_most) + ", not " + std::to_string(c.partitions));
  }
  if (c.replicas == 0 || (c.sites.empty() && c.replicas > limits::replicas_most)) {
    return refuse("replicas must be from 1 to " + std::to_string(limits::replicas_most) + ", not " +
                  std::to_string(c.replicas));
  }
  const std::size_t copies = std::size_t{c.partitions} * c.replicas;
  if (c.owners.size() != copies || c.configurations.size() != c.partitions ||
      c.stages.size() != c.partitions) {
    return refuse("owners, configurations and stages must cover every partition");
  }
  return {};
}

Result<void> check_members(const EpochContents& c) {
  if (c.members.size() < c.replicas || c.members.size() > limits::nodes) {
    return refuse(std::to_string(c.members.size()) + " members; there must be at least replicas (" +
                  std::to_string(c.replicas) + ") and at most " + std::to_string(limits::nodes));
  }
  if (!strictly_ascending(c.members, &Member::id) || c.members.front().id.is_zero()) {
    return refuse("members must be sorted by id, none zero, none twice");
  }
  std::set<std::string_view> zones;
  for (const Member& member : c.members) {
    const std::string who = "member " + to_hex(member.id) + ": ";
    if (!is_zone_name(member.zone)) {
      return refuse(who + "a zone's name is 1 to " + std::to_string(limits::zone_name_bytes) +
                    " characters of graphic ASCII");
    }
    if (member.weight == 0 || member.weight > limits::weight_most) {
      return refuse(who + "weight must be from 1 to " + std::to_string(limits::weight_most));
    }
    if (member.tilt > tilt_most) return refuse(who + "its tilt is too high");
    if (!graphic(member.address, limits::address_bytes)) {
      return refuse(who + "its address is missing or malformed");
    }
    if (!member.site.empty() && !check_site_name(member.site)) {
      return refuse(who + "the name of its site is malformed");
    }
    zones.insert(member.zone);
  }
  if (zones.size() > limits::zones) {
    return refuse(std::to_string(zones.size()) + " zones; at most " +
                  std::to_string(limits::zones));
  }
  return {};
}

Result<void> check_voters(const EpochContents& c) {
  if (c.voters.size() % 2 == 0 || c.voters.size() > limits::voters_most) {
    return refuse("voters must be an odd number, at most " + std::to_string(limits::voters_most));
  }
  if (!strictly_ascending(c.voters, std::identity{})) {
    return refuse("voters must be sorted, none twice");
  }
  for (const NodeId voter : c.voters) {
    if (!is_member(c, voter)) return refuse("voter " + to_hex(voter) + " is no member");
  }
  return {};
}

Result<void> check_database_settings(const Bucket& bucket) {
  const auto wrong = [&bucket](const std::string& why) {
    return fail(ErrorCode::invalid_argument, "bucket " + bucket.name + ": " + why);
  };
  if (bucket.key_layout != KeyLayout::none && !bucket.is_linearizable()) {
    return wrong("only a linearizable bucket has a Redis layout");
  }
  if (bucket.has_database_settings() && !bucket.can_be_database()) {
    return wrong(
        "a Redis database must be linearizable, or eventual with the resolver lww or merge");
  }
  if (bucket.database_number.value_or(0) >= limits::buckets) {
    return wrong("the number of a Redis database must be below " + std::to_string(limits::buckets));
  }
  return {};
}

Result<void> check_buckets(const EpochContents& c) {
  if (c.buckets.size() > limits::buckets) {
    return refuse(std::to_string(c.buckets.size()) + " buckets; at most " +
                  std::to_string(limits::buckets));
  }
  if (!strictly_ascending(c.buckets, &Bucket::id) ||
      (!c.buckets.empty() && c.buckets.front().id.value == 0)) {
    return refuse("buckets must be sorted by id, from 1, none twice");
  }
  std::set<std::string_view> names;
  std::set<std::uint32_t> databases;
  for (const Bucket& bucket : c.buckets) {
    if (auto fine = check_bucket(bucket, c.replicas); !fine) return refuse(fine.error().message);
    if (!names.insert(bucket.name).second) return refuse("bucket " + bucket.name + " twice");
    if (bucket.is_limited_or_flushed() && !c.has_large_changes) {
      return refuse("bucket " + bucket.name + " has a size limit or a flush that is not allowed");
    }
    if (!bucket.database_number || bucket.is_staging()) continue;
    if (!databases.insert(*bucket.database_number).second) return refuse("a Redis database twice");
  }
  return {};
}

Result<void> check_owners(const EpochContents& c, std::uint32_t partition,
                          std::span<const NodeId> owners) {
  const auto which = [&] { return "partition " + std::to_string(partition) + ": "; };
  for (std::size_t i = 0; i < owners.size(); ++i) {
    if (!is_member(c, owners[i])) {
      return refuse(which() + "owner " + to_hex(owners[i]) + " is no member");
    }
    if (std::ranges::count(owners.first(i), owners[i]) != 0) {
      return refuse(which() + "owner " + to_hex(owners[i]) + " twice");
    }
  }
  return {};
}

Result<void> check_partition(const EpochContents& c, std::uint32_t partition) {
  const auto which = [&] { return "partition " + std::to_string(partition) + ": "; };
  if (c.configurations[partition].value == 0) return refuse(which() + "configurations begin at 1");
  return check_owners(c, partition,
                      std::span(c.owners).subspan(std::size_t{partition} * c.replicas, c.replicas));
}

Result<void> check_change(const EpochContents& c, const Change& change,
                          std::set<PartitionId>& seen) {
  const std::string which = "change " + std::to_string(change.id) + ": ";
  if (change.id == 0 || change.id > c.number.number) return refuse(which + "its id is no epoch's");
  if (change.stage != Stage::open && change.stage != Stage::cut_over &&
      change.stage != Stage::aborting) {
    return refuse(which + "a change that is listed is under way");
  }
  if (change.handovers.empty() || !strictly_ascending(change.handovers, &Handover::partition)) {
    return refuse(which + "its partitions must be sorted, none twice, at least one");
  }
  if (!strictly_ascending(change.removed, std::identity{})) {
    return refuse(which + "removed nodes must be sorted, none twice");
  }
  for (const NodeId node : change.removed) {
    if (!is_member(c, node)) return refuse(which + "a removed node is a member until it ends");
  }
  for (const Handover& handover : change.handovers) {
    const auto partition = handover.partition.value;
    if (partition >= c.partitions || c.stages[partition] != change.stage) {
      return refuse(which + "its partitions must be at its stage");
    }
    if (!seen.insert(handover.partition).second) {
      return refuse("partition " + std::to_string(partition) + " is in two changes");
    }
    if (handover.new_owners.size() != c.new_replicas()) {
      return refuse(which + "new owners must be as many as replicas");
    }
    if (auto fine = check_owners(c, partition, handover.new_owners); !fine) return fine;
  }
  return {};
}

/// Checks that the change covers every partition that a leaving member owns, so that the member can
/// leave the cluster when the change finishes.
Result<void> check_leaving(const EpochContents& c, const Change& change) {
  if (change.leaving.empty()) return {};
  const std::string which = "change " + std::to_string(change.id) + ": ";
  if (change.stage == Stage::aborting) return refuse(which + "nobody leaves by an aborted change");
  if (!strictly_ascending(change.leaving, std::identity{})) {
    return refuse(which + "leaving nodes must be sorted, none twice");
  }
  const auto leaves = [&change](NodeId node) {
    return std::ranges::binary_search(change.leaving, node);
  };
  for (const NodeId node : change.leaving) {
    if (!is_member(c, node)) return refuse(which + "a leaving node is a member until it ends");
  }
  for (const Change& other : c.changes) {
    for (const Handover& handover : other.handovers) {
      if (std::ranges::any_of(handover.new_owners, leaves)) {
        return refuse(which + "a leaving node is given a partition");
      }
    }
  }
  for (std::size_t i = 0; i < c.owners.size(); ++i) {
    const PartitionId partition{static_cast<std::uint32_t>(i / c.replicas)};
    const bool is_handed_over =
        std::ranges::binary_search(change.handovers, partition, {}, &Handover::partition);
    if (!is_handed_over && leaves(c.owners[i])) {
      return refuse(which + "a leaving node owns a partition that it does not hand over");
    }
  }
  return {};
}

Result<void> check_changes(const EpochContents& c) {
  if (!strictly_ascending(c.changes, &Change::id)) return refuse("changes must be sorted by id");
  if (c.new_replicas() != c.replicas &&
      (c.new_replicas() == 0 || (c.new_sites.empty() && c.new_replicas() > limits::replicas_most) ||
       c.changes.front().handovers.size() != c.partitions)) {
    return refuse("new owners must be as many as replicas, unless all partitions get 1 to " +
                  std::to_string(limits::replicas_most));
  }
  std::set<PartitionId> seen;
  std::set<NodeId> leaving;
  for (const Change& change : c.changes) {
    if (auto fine = check_change(c, change, seen); !fine) return fine;
    if (auto fine = check_leaving(c, change); !fine) return fine;
    for (const NodeId node : change.leaving) {
      if (!leaving.insert(node).second) return refuse("node " + to_hex(node) + " leaves twice");
    }
  }
  if (c.members.size() < leaving.size() + c.new_replicas()) {
    return refuse("fewer members than replicas would be left when all changes end");
  }
  const auto moving =
      c.stages.size() - static_cast<std::size_t>(std::ranges::count(c.stages, Stage::stable));
  if (moving != seen.size()) return refuse("a partition that is not stable is in no change");
  return {};
}

/// Returns true if each of the owners holds data, and is in the site to which its place belongs.
bool lie_in(const EpochContents& c, std::span<const NodeId> owners, std::span<const Site> sites) {
  const auto member = [&c](NodeId id) -> const Member& {
    return *std::ranges::lower_bound(c.members, id, {}, &Member::id);
  };
  if (std::ranges::any_of(owners, [&](NodeId id) { return member(id).is_witness; })) return false;
  for (const Site& site : sites) {
    const auto is_there = [&](NodeId id) { return member(id).site == site.name; };
    if (!std::ranges::all_of(owners.first(site.copies), is_there)) return false;
    owners = owners.subspan(site.copies);
  }
  return true;
}

/// Call this last, because it relies on the checks of members and owners.
Result<void> check_owners_in_sites(const EpochContents& c) {
  if (c.sites.empty() && c.new_sites.empty() && !uses_sites(c)) return {};
  const auto& after = c.new_sites.empty() ? c.sites : c.new_sites;
  for (const auto& [sites, copies] :
       {std::pair(&c.sites, c.replicas), {&after, c.new_replicas()}}) {
    if (auto fine = check_sites(*sites); !fine) return refuse(fine.error().message);
    if (!sites->empty() && copies_in(*sites) != copies) return refuse("the sites' copies differ");
  }
  const bool moves_all =
      c.changes.size() == 1 && c.changes.front().handovers.size() == c.partitions;
  if (!c.new_sites.empty() && (!moves_all || c.new_sites == c.sites)) {
    return refuse("only a resize has new sites");
  }
  bool is_fine = true;
  for (std::size_t first = 0; first < c.owners.size(); first += c.replicas) {
    is_fine = is_fine && lie_in(c, std::span(c.owners).subspan(first, c.replicas), c.sites);
  }
  for (const Change& change : c.changes) {
    for (const Handover& one : change.handovers)
      is_fine = is_fine && lie_in(c, one.new_owners, after);
  }
  if (is_fine) return {};
  return refuse("an owner is a witness, or is in another site than its place says");
}

Result<void> check_site_quorums(const Bucket& bucket, std::uint32_t majority) {
  const auto wrong = [&bucket](const std::string& why) {
    return fail(ErrorCode::invalid_argument, "bucket " + bucket.name + ": " + why);
  };
  if (bucket.r_sites == SiteQuorum::none && bucket.w_sites == SiteQuorum::none) return {};
  if (bucket.is_linearizable()) {
    return wrong("a linearizable bucket needs a majority of all copies: leave out r and w");
  }
  if (std::min(bucket.r_sites, bucket.w_sites) == SiteQuorum::none || bucket.r != majority ||
      bucket.w != majority) {
    return wrong("r and w must both be numbers, or both be `local` or `each`");
  }
  if (bucket.sloppy) return wrong("a sloppy bucket needs numbers for r and w");
  return {};
}

}  // namespace

bool is_zone_name(std::string_view text) {
  return !text.empty() && text.size() <= limits::zone_name_bytes && text.front() != ' ' &&
         text.back() != ' ' &&
         std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; });
}

Result<void> check_bucket(const Bucket& bucket, std::uint32_t replicas) {
  const std::string name = bucket.name.substr(bucket.is_staging() ? staging_prefix.size() : 0);
  if (!graphic(name, limits::bucket_name_bytes) && !bucket.is_system()) {
    return fail(ErrorCode::invalid_argument, "a bucket's name is 1 to " +
                                                 std::to_string(limits::bucket_name_bytes) +
                                                 " characters of graphic ASCII");
  }
  const std::uint32_t majority = replicas / 2 + 1;
  if (auto fine = check_site_quorums(bucket, majority); !fine) return fine;
  const std::string which = "bucket " + bucket.name + ": ";
  if (bucket.r == 0 || bucket.r > replicas || bucket.w == 0 || bucket.w > replicas) {
    return fail(ErrorCode::invalid_argument, which + "r and w must be from 1 to the replicas (" +
                                                 std::to_string(replicas) + ")");
  }
  // Every read must find all acknowledged writes, so a bucket's read and write quorums must
  // overlap. An individual request may still ask for a smaller quorum; its reply is then marked
  // weak.
  if (bucket.r + bucket.w <= replicas) {
    return fail(ErrorCode::invalid_argument,
                which + "r + w must exceed the replicas (" + std::to_string(replicas) +
                    "); weaker reads and writes are asked for with each request");
  }
  const bool has_defaults = bucket.r == majority && bucket.w == majority && !bucket.sloppy &&
                            bucket.durability == Durability::commit &&
                            bucket.resolver == Resolver::siblings;
  if (bucket.is_linearizable() && !has_defaults) {
    return fail(
        ErrorCode::invalid_argument,
        which + "a linearizable bucket has r and w " + std::to_string(majority) +
            ", durability commit, no resolver, and is not sloppy: leave these settings out");
  }
  const bool is_least = bucket.least_r < bucket.r && bucket.least_w < bucket.w;
  if (!is_least || bucket.lowest_r() + bucket.lowest_w() <= replicas) {
    return fail(ErrorCode::invalid_argument,
                which +
                    "the lowest r and w that it has had are not below those of now, or do not "
                    "meet in all replicas");
  }
  if (bucket.default_ttl.count() < 0 || bucket.default_ttl > limits::time_to_live_most) {
    return fail(ErrorCode::invalid_argument,
                which + "the default time to live is at most a century");
  }
  if (bucket.feed.keep.count() < 0 || bucket.feed.keep > limits::feed_keep_most) {
    return fail(ErrorCode::invalid_argument, which + "a feed keeps changes for at most 366 days");
  }
  if (bucket.has_feed() && (bucket.is_system() || bucket.name == cursor_bucket_name)) {
    return fail(ErrorCode::invalid_argument, which + "it is internal, and cannot have a feed");
  }
  if (auto fine = check_indexes(bucket); !fine) return fine;
  return check_database_settings(bucket);
}

Result<void> check_epoch(const EpochContents& contents) {
  for (const auto part : {check_sizes, check_members, check_voters, check_buckets}) {
    if (auto fine = part(contents); !fine) return fine;
  }
  for (std::uint32_t partition = 0; partition < contents.partitions; ++partition) {
    if (auto fine = check_partition(contents, partition); !fine) return fine;
  }
  if (auto fine = check_changes(contents); !fine) return fine;
  if (auto fine = autopilot::check_state(contents.autopilot, contents.partitions); !fine) {
    return refuse(fine.error().message);
  }
  if (!Rates::allows(contents.rates.stream_bytes) || !Rates::allows(contents.rates.repair_bytes)) {
    return refuse("a rate must lie between 1 KiB and 1 TiB per second");
  }
  return check_owners_in_sites(contents);
}

}  // namespace coterie
