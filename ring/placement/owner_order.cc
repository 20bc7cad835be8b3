#include "ring/placement/owner_order.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <span>
#include <utility>

#include "base/check.h"
#include "ring/shuffle.h"

namespace coterie {
namespace {

/// Decides which owner takes one given position in each partition's owner list, so that all nodes
/// get a fair share of that position. For position 0, for example, it picks each partition's first
/// owner. A partition's candidates are its owners that have no earlier position.
///
/// Each node has a quota for how often it may be chosen. In a first pass, the quota is its fair
/// share rounded down; in a second pass, rounded up. augment() may revise earlier choices, but
/// never lowers a node's total, so each node keeps at least its rounded-down share.
///
/// This is a bipartite matching, and it always has a solution. Splitting each position equally
/// among its candidates would solve it in fractions, and a flow problem that can be solved in
/// fractions can also be solved in whole numbers.
class PositionChoice {
 public:
  PositionChoice(OwnerTable& table, std::uint32_t position, Random& random)
      : table_(table),
        position_(position),
        candidates_(table.replicas - position),
        order_(shuffled(table.partitions(), random)),
        chosen_(table.partitions(), no_node),
        chosen_by_(table.nodes),
        loads_(table.nodes),
        room_(table.nodes) {
    for (std::uint32_t p = 0; p < table.partitions(); ++p) {
      for (const std::uint16_t node : candidates(p)) ++loads_[node];
    }
  }

  void choose(const std::vector<std::uint16_t>& previous, std::span<const std::uint32_t> fixed) {
    for (std::uint32_t node = 0; node < table_.nodes; ++node) {
      room_[node] = loads_[node] / candidates_;
    }
    for (const std::uint32_t p : fixed) fix(p, previous);
    assign(previous);
    for (std::uint32_t node = 0; node < table_.nodes; ++node) {
      room_[node] += loads_[node] % candidates_ == 0 ? 0U : 1U;
    }
    assign(previous);
    while (!fixed.empty() && std::ranges::count(chosen_, no_node) != 0) {
      for (auto& room : room_) ++room;
      assign(previous);
    }
    for (std::uint32_t p = 0; p < table_.partitions(); ++p) {
      check(chosen_[p] != no_node, "each position of each partition finds its owner");
      auto open = candidates(p);
      std::iter_swap(open.begin(), std::ranges::find(open, chosen_[p]));
    }
  }

 private:
  [[nodiscard]] std::span<std::uint16_t> candidates(std::uint32_t partition) const {
    const std::size_t begin = std::size_t{partition} * table_.replicas;
    return std::span(table_.owners).subspan(begin + position_, candidates_);
  }

  void assign(const std::vector<std::uint16_t>& previous) {
    for (std::uint32_t p = 0; p < table_.partitions() && !previous.empty(); ++p) {
      const std::uint16_t before = previous[std::size_t{p} * table_.replicas + position_];
      if (chosen_[p] == no_node && before != no_node && room_[before] > 0 &&
          std::ranges::count(candidates(p), before) != 0) {
        put(p, before);
      }
    }
    for (const std::uint32_t p : order_) {
      if (chosen_[p] != no_node) continue;
      const auto roomiest =
          std::ranges::max(candidates(p), {}, [this](std::uint16_t node) { return room_[node]; });
      if (room_[roomiest] > 0) put(p, roomiest);
    }
    for (const std::uint32_t p : order_) {
      if (chosen_[p] == no_node && room_left()) augment(p);
    }
  }

  [[nodiscard]] bool room_left() const {
    return std::ranges::any_of(room_, [](std::uint32_t room) { return room > 0; });
  }

  /// Keeps the previous owner at `position_`, for a partition whose owners must not be reordered.
  /// augment() never changes this choice.
  void fix(std::uint32_t partition, const std::vector<std::uint16_t>& previous) {
    const auto node = previous[std::size_t{partition} * table_.replicas + position_];
    chosen_[partition] = node;
    if (room_[node] > 0) --room_[node];
  }

  void put(std::uint32_t partition, std::uint16_t node) {
    chosen_[partition] = node;
    chosen_by_[node].push_back(partition);
    --room_[node];
  }

  /// Tries to choose a node for `partition` when all its candidates have used up their quotas, by
  /// revising earlier choices. For example, candidate A was chosen in partition 7, where B is a
  /// candidate too and has quota left. Then B replaces A in partition 7, which frees A for
  /// `partition`. A breadth-first search finds the shortest chain of such replacements.
  void augment(std::uint32_t partition) {
    std::vector<std::optional<std::uint32_t>> reached_through(table_.nodes);
    std::vector<std::uint16_t> queue;
    const auto reach = [&](std::uint32_t through) {
      for (const std::uint16_t node : candidates(through)) {
        if (reached_through[node]) continue;
        reached_through[node] = through;
        queue.push_back(node);
        if (room_[node] > 0) return true;
      }
      return false;
    };
    bool found = reach(partition);
    for (std::size_t i = 0; i < queue.size() && !found; ++i) {
      for (const std::uint32_t through : chosen_by_[queue[i]]) {
        found = reach(through);
        if (found) break;
      }
    }
    if (!found) return;
    // The last node in `queue` is below its quota, so it can replace the node chosen in one
    // partition. That frees the replaced node to do the same in another partition, and so on, until
    // a node is free for `partition`.
    std::uint16_t node = queue.back();
    --room_[node];
    for (;;) {
      const std::uint32_t through = *reached_through[node];
      const std::uint16_t before = std::exchange(chosen_[through], node);
      chosen_by_[node].push_back(through);
      if (before == no_node) return;
      std::erase(chosen_by_[before], through);
      node = before;
    }
  }

  OwnerTable& table_;
  std::uint32_t position_;
  // How many owners of each partition are candidates for `position_`: all but those in earlier
  // positions.
  std::uint32_t candidates_;
  // The partitions in random order, reshuffled for each position in the owner list.
  std::vector<std::uint32_t> order_;
  // For each partition: the node chosen for `position_` in its owner list, or no_node if none is
  // chosen yet.
  std::vector<std::uint16_t> chosen_;
  // For each node: the partitions in whose owner list it was chosen for `position_`.
  std::vector<std::vector<std::uint32_t>> chosen_by_;
  // For each node: how many partitions have it as a candidate for `position_`.
  std::vector<std::uint32_t> loads_;
  // For each node: how many more times it may be chosen before it reaches its quota.
  std::vector<std::uint32_t> room_;
};

}  // namespace

void spread_positions(OwnerTable& table, const std::vector<std::uint16_t>& previous,
                      std::span<const std::uint32_t> fixed, Random& random) {
  for (std::uint32_t position = 0; position + 1 < table.replicas; ++position) {
    PositionChoice(table, position, random).choose(previous, fixed);
  }
}

void keep_positions(OwnerTable& table, const std::vector<std::uint16_t>& previous) {
  for (std::size_t first = 0; first < table.owners.size(); first += table.replicas) {
    const auto owners = std::span(table.owners).subspan(first, table.replicas);
    for (std::size_t position = 0; position < owners.size(); ++position) {
      const auto found = std::ranges::find(owners, previous[first + position]);
      if (found != owners.end()) std::swap(*found, owners[position]);
    }
  }
}

}  // namespace coterie
