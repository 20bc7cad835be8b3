#include "node/control/orders/deletion_support.h"

#include <algorithm>
#include <string>

#include "base/wire/feature_bits.h"
#include "node/common/ring_view.h"

namespace coterie {

bool needs_deletion_support(const EpochContents& epoch) {
  const auto is_restored = [](const Bucket& bucket) {
    return bucket.is_staging() || bucket.revision_base != 0;
  };
  return epoch.highest_deleted_bucket != BucketId{} ||
         std::ranges::any_of(epoch.buckets, is_restored);
}

Result<void> check_deletion_support(const EpochContents& epoch, const Membership& members) {
  if (needs_deletion_support(epoch)) return {};
  return check_support(epoch, members, wire::bucket_deletion_feature,
                       "buckets can be deleted or restored only when all members can follow");
}

Result<void> check_support(const EpochContents& epoch, const Membership& members,
                           std::uint64_t feature, std::string why) {
  std::string old;
  std::string unknown;
  for (const Member& member : epoch.members) {
    const auto meta = decode_meta(members.meta_of(member.id));
    if (meta && (meta->features & feature) != 0) continue;
    std::string& names = meta ? old : unknown;
    names += (names.empty() ? "" : ", ") + short_name(member.id) + " at " + member.address;
  }
  if (old.empty() && unknown.empty()) return {};
  if (!old.empty()) why += "; install a newer version on these nodes first: " + old;
  if (!unknown.empty()) {
    why += "; the version of these nodes is unknown, so start or remove them: " + unknown;
  }
  return fail(ErrorCode::refused, why);
}

}  // namespace coterie
