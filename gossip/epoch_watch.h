#pragma once

#include "base/instant.h"
#include "gossip/member.h"
#include "gossip/outbox.h"

namespace coterie::gossip {

/// Compares the epoch in each received packet with this node's own. Reports an epoch that is newer,
/// or that has the same number but another hash. Repeats a report at most once a second, but
/// reports an even newer epoch at once.
class EpochWatch {
 public:
  void compare(Instant now, const EpochMark& ours, const Member& sender, Outbox& out);

 private:
  EpochNumber ahead_reported_;
  Instant ahead_again_ = Instant::min();
  Instant differs_again_ = Instant::min();
};

}  // namespace coterie::gossip
