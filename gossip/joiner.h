#pragma once

#include <cstdint>
#include <vector>

#include "base/address.h"
#include "base/instant.h"
#include "gossip/core.h"

namespace coterie::gossip {

/// Decides which nodes to ask for their membership tables. It asks the seed nodes, a few at a time,
/// until each seed address belongs to a live member. It also periodically asks a random member
/// (push-pull, as in HashiCorp's memberlist).
class Joiner {
 public:
  Joiner(Instant now, Core& core);

  void add_seeds(Instant now, const std::vector<Address>& seeds);
  void advance_push_pull(Instant now) { next_push_pull_ = now; }
  void on_failed(Instant now, const Address& to);
  /// Notes which node answered at the address `from`. This address may differ from the one that the
  /// node announces.
  void on_answer(const Address& from, const NodeId& node);
  /// Returns the addresses of the nodes with which this node should exchange membership tables now.
  [[nodiscard]] std::vector<Address> due(Instant now);
  [[nodiscard]] Instant next_due() const;

 private:
  struct Seed {
    Address address;
    Instant next;
    std::uint32_t tries = 0;  // since the seed was last reached
    NodeId node{};            // the node that last answered at this address
  };

  [[nodiscard]] bool is_reached(const Seed& seed) const;
  [[nodiscard]] Duration push_pull_interval() const;
  [[nodiscard]] Duration jittered(Duration duration);

  Core& core_;
  std::vector<Seed> seeds_;
  Instant next_push_pull_;
};

}  // namespace coterie::gossip
