#pragma once

#include "node/ports/s3/index/index.h"

/// The rules of the object lock. A retention ends only by Index::confirmed_ms().
namespace coterie::s3 {

/// Checks that a version may be removed. `may_bypass` lifts a retention of the mode governance.
[[nodiscard]] Outcome<void> check_unlocked(Index& index, const Object& object,
                                           bool may_bypass = false);
/// Checks that a version's retention may be replaced by `wanted`.
[[nodiscard]] Outcome<void> check_new_retention(Index& index, const Retention& present,
                                                const Retention& wanted, bool may_bypass);
/// Returns true if the request asks to bypass the mode governance, and its sender may do that.
[[nodiscard]] bool may_bypass(Index& index, BytesView name, const Conditions& conditions);
[[nodiscard]] Outcome<void> check_has_locking(Index& index);
/// Returns the retention of a new version: the one that it brings, or else the bucket's default.
[[nodiscard]] Outcome<Retention> retention_for(Index& index, const Retention& own);

}  // namespace coterie::s3
