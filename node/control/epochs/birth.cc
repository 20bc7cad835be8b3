#include "node/control/epochs/birth.h"

#include <algorithm>
#include <utility>

#include "base/codec.h"
#include "base/hash.h"
#include "base/wire/feature_bits.h"
#include "base/wire/upgrade_hold.h"
#include "node/common/account_modes.h"
#include "node/common/features.h"
#include "node/common/shared_settings.h"
#include "node/control/orders/settings_survey.h"
#include "redis_formats/databases.h"
#include "ring/birth.h"
#include "ring/bucket_entries.h"
#include "ring/feeds.h"
#include "ring/transition/resize.h"

namespace coterie {
namespace {

std::uint64_t hash_of(const Config& config) {
  Bytes bytes;
  ByteWriter writer(bytes);
  writer.sized(config.cluster.name);
  for (const auto& member : config.cluster.initial_members) writer.sized(member.text());
  writer.u32(config.cluster.replicas);
  writer.u32(config.cluster.partitions);
  for (const auto& bucket : config.buckets) {
    writer.u32(bucket.id.value);
    writer.sized(bucket.name);
    writer.u32(bucket.r);
    writer.u32(bucket.w);
    writer.u8(bucket.sloppy ? 1 : 0);
    writer.u8(static_cast<std::uint8_t>(bucket.durability));
    writer.u8(static_cast<std::uint8_t>(bucket.resolver));
    writer.u64(static_cast<std::uint64_t>(bucket.default_ttl.count()));
    // Builds that do not know these settings must get the same hash for a file without them.
    if (bucket.compression != Compression::none) writer.u8(std::to_underlying(bucket.compression));
    if (bucket.has_feed()) writer.u64(static_cast<std::uint64_t>(bucket.feed.keep.count()));
    if (bucket.max_bytes != 0) {
      writer.u64(bucket.max_bytes);
      writer.u8(std::to_underlying(bucket.eviction));
    }
    if (bucket.has_max_rate()) {
      writer.u64(bucket.max_requests_per_second);
      writer.u64(bucket.max_bytes_per_second);
    }
    if (!bucket.has_site_quorums()) continue;
    writer.u8(std::to_underlying(bucket.r_sites));
    writer.u8(std::to_underlying(bucket.w_sites));
  }
  return hash64(bytes);
}

}  // namespace

Birth::Birth(Options options, Random random)
    : options_(std::move(options)),
      random_(random),
      own_(announced(options_.config).gossip),
      own_address_(own_.text()),
      configuration_hash_(hash_of(options_.config)),
      own_settings_(encode_settings(shared_settings_of(options_.config))) {
  for (const auto& member : options_.config.cluster.initial_members) {
    problems_[member] = "has not answered yet";
  }
}

bool Birth::is_proposer() const {
  const auto& members = options_.config.cluster.initial_members;
  return !members.empty() && members.front() == own_;
}

wire::BirthInfoReply Birth::info(bool is_empty) const {
  return {.node = options_.self,
          .configuration_hash = configuration_hash_,
          .is_empty = is_empty,
          .gossip_address = own_address_,
          .zone = options_.config.node.zone,
          .weight = options_.config.node.weight,
          .site = options_.config.node.site,
          .is_witness = options_.config.node.is_witness,
          .settings = own_settings_,
          .features = wire::announced_features(options_.config.cluster.hold_upgrade)};
}

void Birth::resume(std::shared_ptr<const Epoch> proposal) {
  proposal_ = std::move(proposal);
  fresh_ = nullptr;
  for (const auto& member : options_.config.cluster.initial_members) {
    problems_[member] = "has not stored the first epoch yet";
  }
}

std::vector<Birth::Question> Birth::questions() const {
  std::vector<Question> out;
  if (!is_proposer() || fresh_ != nullptr) return out;
  for (const auto& member : options_.config.cluster.initial_members) {
    // Until this node has proposed a first epoch, members that have answered are asked again,
    // because their data or configuration may have changed since then.
    if (proposal_ == nullptr) {
      out.push_back({.ask = Ask::info, .to = member});
    } else if (proposal_ != nullptr && !accepted_.contains(member)) {
      out.push_back({.ask = Ask::accept, .to = member});
    }
  }
  return out;
}

void Birth::on_info(const Address& from, const Result<wire::BirthInfoReply>& reply) {
  if (proposal_ != nullptr || fresh_ != nullptr) return;
  infos_.erase(from);
  const auto twin = std::ranges::find_if(
      infos_, [&reply](const auto& info) { return reply && info.second.id == reply->node; });
  if (!reply) {
    // A refusal is an answer and states its own reason, so it is not reported as "does not answer".
    const bool is_refused = reply.error().code == ErrorCode::refused;
    problems_[from] = (is_refused ? "" : "does not answer: ") + reply.error().message;
  } else if (!reply->is_empty) {
    problems_[from] =
        "belongs to a cluster already, or its data directory holds data of one; empty that "
        "directory, or remove the node from initial_members";
  } else if (reply->configuration_hash != configuration_hash_) {
    problems_[from] =
        "has another configuration; use the same name, replicas, partitions and initial_members "
        "(in the same order) in [cluster] and the same [[bucket]] sections on all nodes";
  } else if (twin != infos_.end()) {
    problems_[from] = "has the same id as the node at " + twin->first.text() +
                      ", so its data directory is a copy; stop it, empty that directory, and "
                      "start it again";
  } else {
    problems_.erase(from);
    settings_[from] = reply->settings;
    features_[from] = reply->features;
    infos_[from] = {.id = reply->node,
                    .zone = std::string(reply->zone),
                    .weight = reply->weight,
                    .address = from.text(),
                    .site = std::string(reply->site),
                    .is_witness = reply->is_witness};
  }
  propose_if_complete();
}

void Birth::propose_if_complete() {
  const auto& config = options_.config;
  if (infos_.size() != config.cluster.initial_members.size()) return;
  BirthInput first;
  first.partitions = config.cluster.partitions;
  first.replicas = config.cluster.replicas;
  first.cluster = {.high = random_.next(), .low = random_.next() | 1};
  first.hash_seed = random_.next();
  first.buckets = config.buckets;
  for (const auto& address : config.cluster.initial_members)
    first.members.push_back(infos_.at(address));
  const auto sites = first_sites(first.members, first.replicas);
  if (sites) first.sites = *sites;
  auto epoch = sites ? first_epoch(std::move(first)) : std::unexpected(sites.error());
  if (epoch) epoch = with_settings(*epoch);
  if (!epoch) {
    problems_[own_] = epoch.error().message;
    infos_.clear();
    return;
  }
  fresh_ = std::make_shared<const Epoch>(*std::move(epoch));
}

Result<Epoch> Birth::with_settings(const Epoch& bare) const {
  std::vector<redis::NodeFile> files;
  std::size_t requiring = 0;
  for (const auto& [address, encoded] : settings_) {
    const auto settings = decode_settings(encoded);
    if (!settings) return bare;  // that member would refuse any other epoch
    files.push_back({.settings = settings->redis, .nodes = {infos_.at(address).id}});
    if (requires_accounts(*settings)) ++requiring;
  }
  EpochContents first = bare.contents();
  // A system bucket in the first epoch tells the other founders to require accounts, too. So none
  // of them can serve before it knows.
  if (requiring != 0 && requiring != settings_.size()) {
    const std::uint32_t majority = first.replicas / 2 + 1;
    const auto made = create_bucket(first, {.name = std::string(system_bucket_name),
                                            .kind = BucketKind::linearizable,
                                            .r = majority,
                                            .w = majority});
    if (!made) return std::unexpected(made.error());
  }
  first.has_transactions = lacks_transactions(first);
  first.autopilot.policy.joins = options_.config.first_start.autopilot_joins;
  // A bucket that gets its number may end the dispute about another number.
  while (redis::adopt_choices(first, redis::choose_for_empty(first.buckets, files))) {
    first.has_transactions = true;
  }
  const auto is_new = [](const auto& member) {
    return (wire::usable_features(member.second) & wire::large_changes_feature) != 0;
  };
  first.has_large_changes |= lacks_large_changes(first) && std::ranges::all_of(features_, is_new);
  return Epoch::make(std::move(first));
}

void Birth::on_accepted(const Address& from) {
  if (proposal_ == nullptr) return;
  accepted_[from] = true;
  problems_.erase(from);
}

void Birth::on_refused(const Address& from, const std::string& why) {
  if (proposal_ == nullptr || accepted_.contains(from)) return;
  problems_[from] = "does not accept the first epoch: " + why;
}

std::shared_ptr<const Epoch> Birth::take_proposal() {
  // Discard the members' answers, so that all members are asked again if the caller fails to store
  // the proposed first epoch.
  if (fresh_ != nullptr) infos_.clear();
  return std::exchange(fresh_, nullptr);
}

std::shared_ptr<const Epoch> Birth::decided() const {
  const bool all = accepted_.size() == options_.config.cluster.initial_members.size();
  return proposal_ != nullptr && all ? proposal_ : nullptr;
}

Result<void> Birth::admits(const Epoch& epoch) const {
  const auto& config = options_.config;
  const auto refuse = [](const char* why) { return fail(ErrorCode::refused, why); };
  if (epoch.number() != EpochNumber{.lineage = 1, .number = 1})
    return refuse("this is not a first epoch");
  if (config.cluster.initial_members.empty())
    return refuse(
        "the node has no initial_members and waits until an operator joins it to a cluster");
  if (epoch.member(options_.self) == nullptr) return refuse("the epoch does not contain this node");
  // With sites, the number of copies also depends on the sites of the other members.
  const std::uint32_t replicas = epoch.sites().empty() ? config.cluster.replicas : epoch.replicas();
  EpochContents wanted{.number = epoch.number(), .replicas = replicas, .buckets = config.buckets};
  for (Bucket& bucket : wanted.buckets) {
    bucket = transition::resized(bucket, {config.cluster.replicas, replicas});
  }
  carry_feeds({}, wanted);
  // The Redis settings come from the files of all members.
  const auto is_alike = [](Bucket held, const Bucket& own) {
    held.database_number = own.database_number;
    held.key_layout = own.key_layout;
    return held == own;
  };
  std::vector<Bucket> buckets = epoch.contents().buckets;
  std::erase_if(buckets, [](const Bucket& bucket) { return bucket.is_system(); });
  if (epoch.replicas() != replicas || epoch.partitions() != config.cluster.partitions ||
      !std::ranges::equal(buckets, wanted.buckets, is_alike)) {
    return refuse("the epoch was made with another configuration than that of this node");
  }
  return {};
}

bool Birth::has_outgrown(const Epoch& epoch) const {
  const auto is_initial = [this](const Member& member) {
    return std::ranges::count(options_.config.cluster.initial_members, member.address,
                              &Address::text) != 0;
  };
  return std::ranges::count(epoch.members(), own_address_, &Member::address) != 0 &&
         !std::ranges::all_of(epoch.members(), is_initial);
}

bool Birth::is_founded_within(const Epoch& own, const Epoch& other) {
  return own.members().size() < other.members().size() &&
         std::ranges::all_of(own.members(), [&other](const Member& member) {
           return std::ranges::count(other.members(), member.address, &Member::address) != 0;
         });
}

std::vector<std::string> Birth::blockers() const {
  std::vector<std::string> out;
  if (!is_proposer() && !options_.config.cluster.initial_members.empty()) {
    out.push_back("waiting for " + options_.config.cluster.initial_members.front().text() +
                  ", the first address in initial_members, to form the cluster");
    return out;
  }
  for (const auto& [address, problem] : problems_) out.push_back(address.text() + " " + problem);
  return out;
}

}  // namespace coterie
