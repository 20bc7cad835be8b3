#pragma once

#include "base/instant.h"
#include "gossip/member.h"
#include "gossip/outbox.h"

namespace coterie::gossip {

/// Compares the epoch named in each received gossip packet with this node's own epoch. Reports an
/// epoch that is newer, or that has the same number but a different hash. Repeated reports are
/// limited to one per second, but an epoch newer than the last reported one is reported
/// immediately.
class EpochWatch {
 public:
  void compare(Instant now, const EpochMark& ours, const Member& sender, Outbox& out);

 private:
  EpochNumber ahead_reported_;
  Instant ahead_again_ = Instant::min();
  Instant differs_again_ = Instant::min();
};

}  // namespace coterie::gossip
