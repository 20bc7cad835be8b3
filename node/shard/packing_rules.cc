#include "node/shard/packing_rules.h"

#include "base/wire/feature_bits.h"
#include "node/common/features.h"
#include "node/shard/copies/key_bucket.h"
#include "node/transfer/hinted_handoff/hint_format.h"
#include "ring/bucket_kinds.h"

namespace coterie {

PackingRules packing_rules(const RingView& view) {
  PackingRules out;
  out.allows_value_files = all_members_know(view.epoch->members(), view, wire::packing_feature);
  if (!has_compression(view.epoch->buckets())) return out;
  out.compression_of = [epoch = view.epoch](Space space, BytesView key) {
    if (space == Space::hints)
      key = transfer::decode_hint_key(key).value_or(transfer::HintKey{}).key;
    const Bucket* bucket = bucket_of(*epoch, key);
    return bucket == nullptr ? Compression::none : bucket->compression;
  };
  return out;
}

}  // namespace coterie
