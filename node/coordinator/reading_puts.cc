#include "node/coordinator/reading_puts.h"

#include <algorithm>

#include "base/planted.h"
#include "node/coordinator/sessions/floors.h"

namespace coterie::coordinator {
namespace {

/// A client that asks for a weaker write wants it to succeed with fewer owners. So must its read.
wire::Quorum r_before(const wire::Put& put, const Bucket& bucket) {
  if (put.precheck != wire::Precheck::none) return put.r;  // a lower W must not weaken it
  if (!bucket.is_merging() || is_planted("change reads one")) return {1};
  if (put.r != wire::Quorum() || put.w == wire::Quorum()) return put.r;
  if (put.w.count == wire::Quorum::local) return put.w;
  if (!put.w.is_number() || put.w.count >= bucket.w) return {};
  return {static_cast<std::uint8_t>(std::min<std::uint32_t>(put.w.count, bucket.r))};
}

}  // namespace

void ReadingPuts::start(const Puts::Start& start, const Now& now) {
  const bool is_known = !start.put.id.is_zero() && puts_.remembers(start.put.id, now.time);
  const bool has_precheck = start.put.precheck != wire::Precheck::none;
  if (is_known || start.bucket.is_staging() ||
      (!start.bucket.is_merging() && !has_precheck && has_all_floors(start, now))) {
    return puts_.start(start, now);
  }
  if (start.put.is_change && start.put.is_retry && !is_planted("retry runs again")) {
    return puts_.replication().refuse(
        start.client,
        {.code = ErrorCode::unknown_outcome,
         .message = "the change may or may not have been executed, and this node does "
                    "not know its first attempt; read the key"});
  }
  const auto id = waiting_.take(parts_.options.operations);
  if (!id) return parts_.refuse(start.client, too_many_puts());
  Waiting& waiting = *waiting_.find(*id);
  waiting.client = start.client;
  waiting.deadline = start.deadline;
  waiting.bucket = start.bucket;
  waiting.partition = start.placement.partition;
  waiting.is_sloppy = start.placement.is_sloppy;
  waiting.key = start.key;
  waiting.put = start.put;
  waiting.put.key = {.bucket = start.bucket.id};
  waiting.put.context = waiting.context = start.put.context;
  waiting.put.value = waiting.value = start.put.value;
  waiting.put.session = waiting.session = start.put.session;
  gets_.start(
      {.client = start.client,
       .deadline = start.deadline,
       .bucket = start.bucket,
       .placement = start.placement,
       .key = start.key,
       .get = {.r = r_before(start.put, start.bucket),
               .session = is_planted("write ignores floor") ? BytesView() : start.put.session},
       .follower = this,
       .follower_id = *id},
      now);
}

/// Returns true if the own copy's horizon has passed all floors of the put's session.
bool ReadingPuts::has_all_floors(const Puts::Start& start, const Now& now) {
  auto floors = Floors::decode(start.put.session, start.key, {});
  if (!floors) return false;
  floors->set_standing(parts_.local.standing(start.placement.partition, {}, now.time));
  const Floors::Found found{.has_own_copy = true};
  return floors->breadth(found) == Breadth::none && !floors->needs_unexcused(found);
}

void ReadingPuts::on_read(std::uint64_t id, const SeenRecord& seen, const Now& now) {
  Waiting& waiting = *waiting_.find(id);
  // The owners and the quorums may have changed during the read.
  const transition::Quorums quorums = parts_.outbox.quorums(waiting.bucket.id);
  waiting.bucket.r = quorums.r;
  waiting.bucket.w = quorums.w;
  waiting.bucket.r_sites = quorums.r_sites;
  waiting.bucket.w_sites = quorums.w_sites;
  puts_.start({.client = waiting.client,
               .deadline = waiting.deadline,
               .bucket = waiting.bucket,
               .placement = parts_.outbox.placement(waiting.partition, waiting.is_sloppy, true),
               .key = waiting.key,
               .put = waiting.put,
               .seen = seen},
              now);
  release(id);
}

void ReadingPuts::release(std::uint64_t id) {
  Waiting& waiting = *waiting_.find(id);
  recycle(waiting.context);
  recycle(waiting.value);
  waiting_.release(id);
}

}  // namespace coterie::coordinator
