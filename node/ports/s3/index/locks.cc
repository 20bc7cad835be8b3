#include "node/ports/s3/index/locks.h"

#include <chrono>

#include "base/planted.h"

namespace coterie::s3 {
namespace {

bool binds(Index& index, const Retention& retention, bool may_bypass) {
  return retention.mode != LockMode::none && retention.until_ms > index.confirmed_ms() &&
         (retention.mode == LockMode::compliance || !may_bypass);
}

std::unexpected<Failure> retained(Index& index, const Retention& retention) {
  std::string why =
      "the object lock protects this version until " + exact_iso_date(retention.until_ms);
  if (retention.mode == LockMode::governance) {
    why += "; an administrator of the bucket can send x-amz-bypass-governance-retention";
  }
  if (index.confirmed_ms() == 0) why += "; no retention ends while the nodes' clocks disagree";
  return refusal(Fault::access_denied, why);
}

}  // namespace

Outcome<void> check_unlocked(Index& index, const Object& object, bool may_bypass) {
  if (object.attributes.legal_hold == true && !is_planted("legal hold ignored")) {
    return refusal(Fault::access_denied, "the object lock protects this version by a legal hold");
  }
  const Retention& retention = object.attributes.retention;
  return binds(index, retention, may_bypass) ? retained(index, retention) : Outcome<void>();
}

Outcome<void> check_new_retention(Index& index, const Retention& present, const Retention& wanted,
                                  bool may_bypass) {
  const bool extends = wanted.mode == present.mode && wanted.until_ms >= present.until_ms;
  return !extends && binds(index, present, may_bypass) ? retained(index, present) : Outcome<void>();
}

bool may_bypass(Index& index, BytesView name, const Conditions& conditions) {
  return conditions.bypasses_governance && index.asker() &&
         index.permit({Action::bypass_governance, name});
}

Outcome<void> check_has_locking(Index& index) {
  if (index.head().features.locking) return {};
  return refusal(Fault::invalid_request,
                 "the bucket has no object lock; PutObjectLockConfiguration turns it on");
}

Outcome<Retention> retention_for(Index& index, const Retention& own) {
  using namespace std::chrono;
  const Locking locking = index.head().features.locking.value_or(Locking());
  if (own.mode != LockMode::none || locking.mode == LockMode::none) return own;
  if (index.confirmed_ms() == 0) {
    return refusal(Fault::service_unavailable,
                   "the default retention needs the time, but the nodes' clocks disagree; see "
                   "`cluster-admin status`");
  }
  const sys_time<milliseconds> now(milliseconds(index.asker()->confirmed_ms));
  const sys_days today = floor<days>(now);
  const sys_days last = sys_days(year_month_day(today) + years(locking.years)) + days(locking.days);
  const milliseconds until = (last + (now - today)).time_since_epoch();
  return Retention{locking.mode, static_cast<std::uint64_t>(until.count())};
}

}  // namespace coterie::s3
