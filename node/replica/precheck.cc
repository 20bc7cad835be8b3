#include "node/replica/precheck.h"

#include <algorithm>
#include <span>
#include <string>
#include <tuple>
#include <utility>

#include "storage/records/attempt_traces.h"
#include "storage/records/versions.h"

namespace coterie::replica {
namespace {

/// Under last write wins, only the winner counts.
std::span<const Sibling> siblings_that_count(const Record& record, Resolver resolver) {
  const std::span<const Sibling> all(record.siblings.data(), record.siblings.size());
  if (resolver != Resolver::lww || all.empty()) return all;
  const auto rank = [](const Sibling& sibling) {
    return std::tuple(sibling.timestamp, sibling.dot);
  };
  return {&*std::ranges::max_element(all, {}, rank), 1};
}

/// Returns true if `seen` lacks a write. This also finds a delete, which leaves only its dot.
bool has_unseen_dot(const Record& record, const VersionVector& seen) {
  return std::ranges::any_of(record.context.entries(), [&seen](const VersionVector::Entry& entry) {
    return !is_trace(entry) && seen.sequence(entry.first) < entry.second;
  });
}

std::unexpected<Error> refusal(const char* why) {
  return fail(ErrorCode::condition_failed, std::string("nothing was written, because ") + why);
}

}  // namespace

Result<void> run_precheck(const Record& record, const VersionVector& seen,
                          const MintRequest& request) {
  if (request.precheck == wire::Precheck::none) return {};
  const auto siblings = siblings_that_count(record, request.resolver);
  const auto count_at = [siblings](WallTime time) {
    return std::ranges::count_if(
        siblings, [ms = time.time_since_epoch().count()](const Sibling& one) {
          return !one.is_delete && (one.expires_ms == 0 || std::cmp_greater(one.expires_ms, ms));
        });
  };
  if (count_at(request.now) < count_at(request.trusted_until)) {
    return fail(ErrorCode::unavailable,
                "this node's clock is in doubt, so it cannot tell whether the value has expired; "
                "nothing was executed");
  }
  const bool has_value = count_at(request.now) > 0;
  if (request.precheck == wire::Precheck::absent) {
    if (has_value) return refusal("the record has a value already");
    return {};
  }
  if (!has_value) return refusal("the record has no value: it was deleted, or has expired");
  const auto is_seen = [&seen](const Sibling& sibling) { return overwrites(seen, sibling); };
  if (!std::ranges::all_of(siblings, is_seen) ||
      (request.resolver == Resolver::siblings && has_unseen_dot(record, seen))) {
    return refusal("the record has changed since the read that gave this context; read it again");
  }
  return {};
}

}  // namespace coterie::replica
