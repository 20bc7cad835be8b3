#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "base/error.h"
#include "bench/verify/caller.h"
#include "bench/verify/clients.h"
#include "bench/verify/faults.h"

namespace coterie::bench::verify {

/// Faults at the worst moments of certain requests. A fault at a random time hardly ever meets
/// these moments. The requests use keys of their own in the workload `deletes`, and are judged like
/// all others. The cluster must be healthy before each fault, and be restored afterwards.
class AimedFaults {
 public:
  using Node = LocalNodes::Node;

  AimedFaults(LocalNodes& cluster, Clients& clients) : cluster_(cluster), clients_(clients) {}

  /// Chooses new keys that have the same owners, with `first` as their coordinator. Returns these
  /// owners, or an empty list if there are no such keys.
  [[nodiscard]] std::vector<Node*> aim_at(const Node& first);

  /// The coordinator sends a put to the other owners, and is then frozen, killed or cut off.
  /// Another client reads and deletes the value, before the node that has got the put can repeat
  /// it.
  [[nodiscard]] Result<void> stall_coordinator(FaultKind kind);
  /// The owners are cut off in turns, so that each misses another put or delete.
  [[nodiscard]] Result<void> split_owners();

 private:
  /// The first keys of two groups in one area.
  struct Target {
    Area* area = nullptr;
    std::uint32_t key = 0;
    std::uint32_t range = 0;
  };
  using Requests = std::function<void(Caller&, const Target&)>;

  [[nodiscard]] std::vector<Node*> owners_of(const Area& area, std::uint32_t key);
  /// Makes the requests at this node's HTTP port, for all targets at once.
  void ask(const Node& node, const Requests& requests);
  /// Moves a node to this side of the cut.
  [[nodiscard]] Result<void> move(Node& node, std::uint8_t side);
  [[nodiscard]] Result<void> set_repairs_paused(bool is_paused);
  [[nodiscard]] Result<void> miss_deletes();
  [[nodiscard]] Result<void> delete_half_deleted_range();

  LocalNodes& cluster_;
  Clients& clients_;
  std::uint32_t next_key_ = std::uint32_t{1} << 30;  ///< far above the keys of the other clients
  std::vector<Target> targets_;
  std::vector<Node*> owners_;
};

}  // namespace coterie::bench::verify
