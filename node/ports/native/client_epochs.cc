#include "node/ports/native/client_epochs.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/limits.h"
#include "base/wire/feature_bits.h"
#include "node/common/features.h"
#include "ring/epoch_codec.h"
#include "ring/feeds.h"
#include "ring/sites.h"
#include "ring/transition/resize.h"

namespace coterie {
namespace {

/// Clients need not know about a change, because the old owners serve requests until it finishes.
void hide_changes(EpochContents& contents) {
  contents.changes.clear();
  contents.stages.assign(contents.partitions, Stage::stable);
}

/// Takes out the information on deleted buckets, on Redis, on compression, on feeds and on any
/// resize in progress.
void keep_routing(EpochContents& contents) {
  if (contents.new_replicas() != contents.replicas ||
      epoch_uses(contents, wire::bucket_deletion_feature)) {
    hide_changes(contents);
  }
  contents.has_transactions = false;
  contents.highest_deleted_bucket = {};
  contents.next_revision_base = 0;
  contents.departures = 0;
  for (Bucket& bucket : contents.buckets) {
    bucket.revision_base = 0;
    bucket.key_layout = KeyLayout::none;
    bucket.database_number.reset();
    bucket.compression = Compression::none;
    bucket.feed = {};
  }
}

/// Leaves each partition only as many owners as a ring without sites may have.
void keep_first_owners(EpochContents& contents) {
  keep_routing(contents);
  hide_changes(contents);
  const transition::Resize resize{contents.replicas,
                                  std::min(contents.replicas, limits::replicas_most)};
  std::vector<NodeId> owners;
  for (std::size_t i = 0; i < contents.owners.size(); ++i) {
    if (i % resize.from < resize.to) owners.push_back(contents.owners[i]);
  }
  contents.owners = std::move(owners);
  contents.replicas = resize.to;
  for (Bucket& bucket : contents.buckets) bucket = transition::resized(bucket, resize);
}

void hide_sites(EpochContents& contents) {
  // Such a client asks owners in any site, so its reads would miss its own local writes.
  if (contents.sites.size() > 1) std::erase_if(contents.buckets, std::mem_fn(&Bucket::is_local));
  for (Bucket& bucket : contents.buckets) bucket.r_sites = bucket.w_sites = SiteQuorum::none;
  for (Member& member : contents.members) {
    member.site.clear();
    member.is_witness = false;
  }
  contents.sites.clear();
  contents.new_sites.clear();
  if (std::max(contents.replicas, contents.new_replicas()) > limits::replicas_most) {
    keep_first_owners(contents);
  }
}

EpochContents as_known_to(std::uint64_t features, EpochContents contents) {
  const auto knows = [features](std::uint64_t feature) { return (features & feature) != 0; };
  contents.autopilot = {};
  contents.rates = {};
  for (Member& member : contents.members) member.tilt = 0;
  contents.has_large_changes = false;
  for (Bucket& bucket : contents.buckets) {
    bucket.max_bytes = bucket.flushes = bucket.flush_step = 0;
    bucket.max_requests_per_second = bucket.max_bytes_per_second = 0;
    bucket.eviction = Eviction::none;
    bucket.flusher = {};
    bucket.missed_flushes.clear();
    bucket.indexes.clear();
  }
  if (!uses_sites(contents) || !knows(wire::sites_feature)) {
    hide_sites(contents);
    if (!has_feeds(contents.buckets) || !knows(wire::feeds_feature)) keep_routing(contents);
  }
  std::erase_if(contents.buckets, [&](const Bucket& bucket) {
    return bucket.is_system() || (bucket.is_staging() && !knows(wire::bucket_deletion_feature)) ||
           (bucket.is_merging() && !knows(wire::merging_feature)) ||
           (bucket.is_linearizable() && !knows(wire::linearizable_buckets_feature));
  });
  return contents;
}

}  // namespace

void ClientEpochs::set(std::shared_ptr<const Epoch> epoch) {
  if (epoch != epoch_) encoded_.clear();
  epoch_ = std::move(epoch);
}

const Bytes& ClientEpochs::encoded_for(std::uint64_t features) {
  features &= wire::linearizable_buckets_feature | wire::bucket_deletion_feature |
              wire::feeds_feature | wire::sites_feature | wire::merging_feature;
  const auto [at, is_new] = encoded_.try_emplace(features);
  if (!is_new) return at->second;
  const auto shown = Epoch::make(as_known_to(features, epoch_->contents()));
  check(shown.has_value(), "an epoch stays valid without the parts that a client does not know");
  return at->second = encode_epoch(*shown);
}

}  // namespace coterie
