#include "node/replica/merge.h"

#include <algorithm>

#include "node/replica/purge.h"
#include "node/replica/register_votes.h"
#include "storage/counts/weight.h"
#include "storage/records/aliases.h"
#include "storage/records/record.h"
#include "storage/records/versions.h"

namespace coterie::replica {

namespace {

/// Returns true if the copy has lost one of its own writes: `incoming` has seen a dot of the copy's
/// actor that `local` has not seen. This should never happen, because a copy stores each dot that
/// it mints before sending it to other nodes.
bool shows_forgotten_dot(const PartitionCopy& copy, const Record& incoming, const Record& local) {
  return std::ranges::any_of(incoming.context.entries(), [&](const VersionVector::Entry& entry) {
    return is_alias_of(copy.actor(), entry.first) &&
           !local.context.covers(Dot{.actor = entry.first, .sequence = entry.second});
  });
}

/// Notes that `record`, which is encoded as `bytes`, is the one to store.
void choose(Merged& merged, MergeOutcome outcome, BytesView key, const Record& record,
            BytesView bytes, Resolver resolver) {
  merged.outcome = outcome;
  merged.digest = digest_of_encoded(bytes);
  merged.new_leaf_hash = leaf_hash(key, merged.digest);
  merged.new_weight = weigh_decoded(key, record, merged.new_leaf_hash);
  merged.purge_due = purge_time(record, resolver);
}

}  // namespace

Result<Merged> merge(const PartitionCopy& copy, BytesView key, std::optional<BytesView> local,
                     BytesView incoming, const MergeOptions& options) {
  if (is_register(incoming)) {
    return take_register(copy, key, local, incoming,
                         options.replaces_damaged ? Source::owner_for_damaged : Source::owner);
  }
  const Result<Record> theirs = decode_record(key, incoming);
  if (!theirs) return std::unexpected(theirs.error());
  Merged merged;
  if (!local) {
    choose(merged, MergeOutcome::take_incoming, key, *theirs, incoming, options.resolver);
    merged.forgot_own_dot = shows_forgotten_dot(copy, *theirs, Record{});
    return merged;
  }

  const Result<Record> ours = decode_record(key, *local);
  if (!ours) {
    if (options.replaces_damaged) {
      choose(merged, MergeOutcome::take_incoming, key, *theirs, incoming, options.resolver);
      merged.replaced_damaged = true;
      return merged;
    }
    return fail(ErrorCode::unsure, "the record on this node is damaged: " + ours.error().message);
  }
  merged.digest = digest_of_encoded(*local);
  merged.new_leaf_hash = merged.old_leaf_hash = leaf_hash(key, merged.digest);
  merged.forgot_own_dot = shows_forgotten_dot(copy, *theirs, *ours);
  if (descends(*ours, *theirs)) return merged;
  merged.old_weight = weigh_decoded(key, *ours, merged.old_leaf_hash);
  if (descends(*theirs, *ours)) {
    choose(merged, MergeOutcome::take_incoming, key, *theirs, incoming, options.resolver);
    return merged;
  }
  if (auto admitted = admits_sync(*ours, *theirs); !admitted) {
    return std::unexpected(admitted.error());
  }
  const Record both = sync(*ours, *theirs, options.resolver);
  merged.record = encode_record(key, both);
  choose(merged, MergeOutcome::take_merged, key, both, merged.record, options.resolver);
  return merged;
}

}  // namespace coterie::replica
