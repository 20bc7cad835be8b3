#pragma once

#include <cstddef>
#include <vector>

#include "base/ids.h"
#include "base/random.h"
#include "gossip/member_table.h"

namespace coterie::gossip {

/// Chooses the member to probe next. Each round visits every member once, in a new random order
/// (SWIM, section 4.3). So each member notices a crash within 2n - 1 probe intervals.
class ProbeRound {
 public:
  /// Inserts a new member at a random position among the members that this round has yet to probe.
  void insert(const NodeId& member, Random& random);
  /// Returns the next living member to probe, or nullptr if no member other than `self` is living.
  Member* next(MemberTable& table, const NodeId& self, Random& random);

 private:
  void begin(const MemberTable& table, const NodeId& self, Random& random);

  std::vector<NodeId> order_;
  std::size_t at_ = 0;
};

}  // namespace coterie::gossip
