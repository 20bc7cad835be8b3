#include "node/common/features.h"

#include <algorithm>
#include <array>
#include <numeric>

#include "base/check.h"
#include "base/planted.h"
#include "base/wire/feature_bits.h"
#include "base/wire/upgrade_hold.h"
#include "ring/bucket_kinds.h"
#include "ring/feeds.h"
#include "ring/indexes/definitions.h"
#include "ring/sites.h"

namespace coterie {
namespace {

struct FeatureRow {
  std::uint64_t bit = 0;
  const char* name = "";
  bool (*is_used_by)(const EpochContents&) = nullptr;  // null if it keeps no node out
};

bool has_deleted_or_restored(const EpochContents& epoch) {
  const auto is_restored = [](const Bucket& bucket) {
    return bucket.is_staging() || bucket.revision_base != 0;
  };
  return epoch.highest_deleted_bucket != BucketId{} ||
         std::ranges::any_of(epoch.buckets, is_restored);
}

constexpr auto feature_rows = std::to_array<FeatureRow>({
    {wire::linearizable_buckets_feature, "linearizable buckets",
     [](const EpochContents& e) { return has_linearizable(e.buckets); }},
    {wire::bucket_deletion_feature, "deleted or restored buckets", has_deleted_or_restored},
    {wire::resize_feature, "changes of the number of copies"},
    {wire::accounts_feature, "accounts",
     [](const EpochContents& e) { return std::ranges::any_of(e.buckets, &Bucket::is_system); }},
    {wire::vote_marks_feature, "copies without votes"},
    {wire::redis_layout_feature, "the Redis settings of buckets",
     [](const EpochContents& e) { return has_database_settings(e.buckets); }},
    {wire::large_frames_feature, "large frames and pins"},
    {wire::node_name_feature, "the names of nodes"},
    {wire::transactions_feature, "transactions over several partition keys",
     [](const EpochContents& e) { return e.has_transactions; }},
    {wire::packing_feature, "compressed buckets",
     [](const EpochContents& e) { return has_compression(e.buckets); }},
    {wire::files_feature, "the files of the S3 port",
     [](const EpochContents& e) {
       return std::ranges::count_if(e.buckets, &Bucket::holds_files) == 2;
     }},
    {wire::feeds_feature, "change feeds",
     [](const EpochContents& e) { return has_feeds(e.buckets); }},
    {wire::sites_feature, "sites, witnesses or the quorums `local` and `each`", uses_sites},
    {wire::write_windows_feature, "write windows"},
    {wire::slow_nodes_feature, "slow nodes"},
    {wire::snapshots_feature, "snapshots"},
    {wire::merging_feature, "buckets with the resolver merge",
     [](const EpochContents& e) { return std::ranges::any_of(e.buckets, &Bucket::is_merging); }},
    {wire::autopilot_feature, "the autopilot or balanced partitions",
     [](const EpochContents& e) { return e.uses_autopilot(); }},
    {wire::large_changes_feature, "size limits of buckets, or large changes of Redis keys",
     [](const EpochContents& e) { return e.has_large_changes; }},
    {wire::glances_feature, "glances"},
    {wire::file_versions_feature, "policies, versions, locks or size limits of S3 buckets"},
    {wire::ranges_feature, "descending ranges and the deletion of ranges"},
    {wire::rate_limits_feature, "rate limits of buckets",
     [](const EpochContents& e) { return std::ranges::any_of(e.buckets, &Bucket::has_max_rate); }},
    {wire::indexes_feature, "indexes",
     [](const EpochContents& e) {
       return has_indexes(e.buckets) && !is_planted("index old release");
     }},
    {wire::sessions_feature, "sessions"},
    {wire::file_checksums_feature, "the S3 checksums MD5, SHA-512 and xxHash"},
    {wire::hidden_checksums_feature, "S3 checksums that are stored behind their objects"},
    {wire::write_names_feature, "stamps of repeated writes"},
    {wire::moving_feature, "its own rates of streams and repairs",
     [](const EpochContents& e) { return e.rates != Rates(); }},
    {wire::typed_indexes_feature, "indexes with types, exact long integers and null",
     [](const EpochContents& e) { return has_exact_indexes(e.buckets); }},
    {wire::conditions_feature, "indexes in linearizable buckets",
     [](const EpochContents& e) { return has_linearizable_indexes(e.buckets); }},
});
static_assert(wire::own_features ==
              std::accumulate(feature_rows.begin(), feature_rows.end(), std::uint64_t{0},
                              [](auto bits, const FeatureRow& row) { return bits + row.bit; }));

const FeatureRow& feature_row(std::uint64_t bit) {
  const auto found = std::ranges::find(feature_rows, bit, &FeatureRow::bit);
  check(found != feature_rows.end(), "each feature has a row");
  return *found;
}

}  // namespace

bool epoch_uses(const EpochContents& epoch, std::uint64_t feature) {
  const FeatureRow& row = feature_row(feature);
  return row.is_used_by != nullptr && row.is_used_by(epoch);
}

bool lacks_transactions(const EpochContents& epoch) {
  const auto is_used = [](const Bucket& one) { return one.is_linearizable() && !one.is_system(); };
  return !epoch.has_transactions && std::ranges::any_of(epoch.buckets, is_used);
}

bool lacks_large_changes(const EpochContents& epoch) {
  const auto is_used = [](const Bucket& one) { return one.key_layout != KeyLayout::none; };
  return !epoch.has_large_changes && std::ranges::any_of(epoch.buckets, is_used);
}

bool allow_known_features(EpochContents& epoch, const RingView& view) {
  const auto knows = [&](std::uint64_t bit) { return all_members_know(epoch.members, view, bit); };
  const bool transactions = lacks_transactions(epoch) && knows(wire::transactions_feature);
  const bool large_changes = lacks_large_changes(epoch) && knows(wire::large_changes_feature);
  epoch.has_transactions |= transactions;
  epoch.has_large_changes |= large_changes;
  return transactions || large_changes;
}

bool all_members_know(std::span<const Member> members, const RingView& view,
                      std::uint64_t feature) {
  return std::ranges::all_of(members, [&](const Member& member) {
    const PeerView* peer = view.peer(member.id);
    return peer != nullptr && (wire::usable_features(peer->meta.features) & feature) != 0;
  });
}

Result<void> check_members_know(std::span<const Member> members, const RingView& view,
                                std::uint64_t feature) {
  std::string old;
  std::string silent;
  std::string holding;
  for (const Member& member : members) {
    if (all_members_know({&member, 1}, view, feature)) continue;
    const PeerView* peer = view.peer(member.id);
    const bool is_old = peer != nullptr && !peer->meta.build.empty();
    const bool holds = peer != nullptr && (peer->meta.features & feature) != 0;
    std::string& names = holds ? holding : is_old ? old : silent;
    names += (names.empty() ? "" : ", ") + to_hex(member.id) + " at " + member.address;
    if (is_old) names += " (" + peer->meta.build + ")";
  }
  if (old.empty() && silent.empty() && holding.empty()) return {};
  std::string why = "the cluster can have " + std::string(feature_row(feature).name) +
                    " only when all members know them";
  if (!old.empty()) why += "; install a newer version on these nodes first: " + old;
  if (!holding.empty()) {
    why +=
        "; these nodes hold the upgrade back, so remove cluster.hold_upgrade there and restart "
        "them: " +
        holding;
  }
  if (!silent.empty()) {
    why +=
        "; the version of these nodes is unknown, because they do not answer; start them, or "
        "remove them if they are lost: " +
        silent;
  }
  return fail(ErrorCode::refused, why);
}

Result<void> check_may_use(const RingView& view, std::uint64_t feature) {
  if (epoch_uses(view.epoch->contents(), feature)) return {};
  return check_members_know(view.epoch->members(), view, feature);
}

std::string used_beyond(const EpochContents& epoch, std::uint64_t known) {
  std::string lacking;
  for (const FeatureRow& row : feature_rows) {
    if ((known & row.bit) != 0 || !epoch_uses(epoch, row.bit)) continue;
    lacking.append(lacking.empty() ? "" : " and ").append(row.name);
  }
  return lacking;
}

Result<void> check_newcomer_knows(const Epoch& epoch, std::uint64_t known,
                                  const std::string& address) {
  const std::string lacking = used_beyond(epoch.contents(), known);
  if (lacking.empty()) return {};
  return fail(ErrorCode::refused,
              "this cluster has " + lacking + ", but the node at " + address +
                  " runs a version which does not know them; install a newer version there, start "
                  "the node again, and repeat this command");
}

}  // namespace coterie
