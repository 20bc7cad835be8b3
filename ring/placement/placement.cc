#include "ring/placement/placement.h"

#include <algorithm>
#include <bit>
#include <optional>
#include <set>
#include <tuple>

#include "base/check.h"
#include "base/codec.h"
#include "base/hash.h"
#include "base/limits.h"
#include "base/random.h"
#include "ring/placement/assignment_flow.h"
#include "ring/placement/owner_order.h"
#include "ring/shuffle.h"

namespace coterie {
namespace {

/// Derives the random seed for a placement from its input. The seed must vary with the input,
/// because otherwise every change would move the same partitions.
std::uint64_t mixing_seed(const std::vector<PlacementNode>& nodes,
                          const std::vector<std::uint16_t>& previous) {
  Bytes bytes;
  ByteWriter writer(bytes);
  for (const PlacementNode& node : nodes) {
    writer.u64(node.id.high);
    writer.u64(node.id.low);
  }
  for (const std::uint16_t node : previous) writer.u16(node);
  return hash64(bytes);
}

std::unexpected<Error> refuse_input(std::string why) {
  return fail(ErrorCode::invalid_argument, "placement: " + std::move(why));
}

std::uint32_t previous_replicas_of(const PlacementInput& input) {
  return input.previous_replicas == 0 ? input.replicas : input.previous_replicas;
}

Result<void> check_input(const PlacementInput& input) {
  if (!std::has_single_bit(input.partitions) || input.partitions < limits::partitions_least ||
      input.partitions > limits::partitions_most) {
    return refuse_input("partitions must be a power of two from " +
                        std::to_string(limits::partitions_least) + " to " +
                        std::to_string(limits::partitions_most));
  }
  if (input.replicas == 0 || input.replicas > limits::replicas_most) {
    return refuse_input("replicas must be from 1 to " + std::to_string(limits::replicas_most));
  }
  if (input.nodes.size() < input.replicas || input.nodes.size() > limits::nodes) {
    return refuse_input(
        std::to_string(input.nodes.size()) + " nodes cannot hold " +
        std::to_string(input.replicas) + " copies of each partition; there must be " +
        "at least as many nodes as copies, and at most " + std::to_string(limits::nodes));
  }
  std::set<NodeId> ids;
  std::set<std::string_view> zones;
  for (const PlacementNode& node : input.nodes) {
    if (!ids.insert(node.id).second) return refuse_input("node " + to_hex(node.id) + " twice");
    if (node.weight == 0 || node.weight > placement_weight_most) {
      return refuse_input("node " + to_hex(node.id) + ": weight must be from 1 to " +
                          std::to_string(placement_weight_most));
    }
    zones.insert(node.zone);
  }
  if (zones.size() > limits::zones) {
    return refuse_input("more than " + std::to_string(limits::zones) + " zones");
  }
  if (!input.previous_owners.empty() &&
      input.previous_owners.size() != std::size_t{input.partitions} * previous_replicas_of(input)) {
    return refuse_input("the previous owners belong to another number of partitions or copies");
  }
  if (!input.fixed.empty() && previous_replicas_of(input) != input.replicas) {
    return refuse_input("a fixed partition cannot get another number of copies");
  }
  for (const std::uint32_t partition : input.fixed) {
    for (std::uint32_t i = 0; i < input.replicas; ++i) {
      const std::size_t place = std::size_t{partition} * input.replicas + i;
      if (place < input.previous_owners.size() && ids.contains(input.previous_owners[place]))
        continue;
      return refuse_input("a partition is fixed whose owners are not there");
    }
  }
  return {};
}

/// Chooses the owners of all partitions. It refers to nodes by their index in nodes_, which is
/// sorted by zone, then by id.
class Planner {
 public:
  explicit Planner(const PlacementInput& input)
      : partitions_(input.partitions),
        replicas_(input.replicas),
        previous_replicas_(previous_replicas_of(input)),
        nodes_(sorted(input.nodes)),
        previous_(numbered(input.previous_owners)),
        fixed_(input.fixed),
        keeps_order_(input.keeps_order && !previous_.empty()),
        shares_(shares_beside(nodes_, partitions_, replicas_, fixed_loads())),
        flow_(shape(), !previous_.empty()),
        random_(mixing_seed(nodes_, previous_)) {}

  Placement plan() {
    std::vector<std::uint32_t> least;
    std::vector<std::uint32_t> most;
    for (const LoadBounds& bounds : shares_.loads) {
      least.push_back(bounds.least);
      most.push_back(bounds.most);
    }
    if (previous_.empty()) {
      draw_owners();
    } else {
      fix_owners();
      keep_owners();
    }
    // Assign the missing owners in two passes. The first brings every node up to its minimum share
    // of partitions. The second assigns the rest, up to each node's maximum share. It never leaves
    // a node with fewer partitions, so the result moves as few copies as these shares allow.
    flow_.fill(least);
    const std::uint64_t left = flow_.fill(most);
    check(left == 0, "loads within the shares can always be placed");
    return result();
  }

 private:
  static std::vector<PlacementNode> sorted(std::vector<PlacementNode> nodes) {
    std::ranges::sort(nodes, {}, [](const PlacementNode& node) {
      return std::tuple<std::string_view, NodeId>(node.zone, node.id);
    });
    return nodes;
  }

  [[nodiscard]] std::vector<std::uint16_t> numbered(const std::vector<NodeId>& owners) const {
    std::vector<std::pair<NodeId, std::uint16_t>> numbers;
    numbers.reserve(nodes_.size());
    for (const PlacementNode& node : nodes_) {
      numbers.emplace_back(node.id, static_cast<std::uint16_t>(numbers.size()));
    }
    std::ranges::sort(numbers);
    std::vector<std::uint16_t> result;
    result.reserve(owners.size());
    for (const NodeId id : owners) {
      const auto found =
          std::ranges::lower_bound(numbers, id, {}, &decltype(numbers)::value_type::first);
      result.push_back(found != numbers.end() && found->first == id ? found->second : no_node);
    }
    return result;
  }

  [[nodiscard]] FlowShape shape() const {
    FlowShape shape{.partitions = partitions_,
                    .replicas = replicas_,
                    .zone_most = shares_.zone_most,
                    .zone_begin = {}};
    for (std::uint32_t node = 0; node < nodes_.size(); ++node) {
      if (node == 0 || nodes_[node].zone != nodes_[node - 1].zone) {
        shape.zone_begin.push_back(node);
      }
    }
    shape.zone_begin.push_back(static_cast<std::uint32_t>(nodes_.size()));
    return shape;
  }

  /// Chooses random owners for the initial placement, so that each node shares partitions with many
  /// others. Nodes that need more partitions are more likely to be chosen. There are no previous
  /// owners, so data movement is not a concern. fill() later adds any owners that are still
  /// missing.
  void draw_owners() {
    for (std::uint32_t partition = 0; partition < partitions_; ++partition) {
      for (std::uint32_t i = 0; i < replicas_; ++i) {
        const auto node = draw_owner(partition);
        if (node) flow_.give(partition, *node);
      }
    }
  }

  std::optional<std::uint32_t> draw_owner(std::uint32_t partition) {
    std::uint64_t needed = 0;
    std::vector<std::uint64_t> needed_through(nodes_.size());
    for (std::uint32_t node = 0; node < nodes_.size(); ++node) {
      if (flow_.may_give(partition, node)) needed += shares_.loads[node].least - flow_.load(node);
      needed_through[node] = needed;
    }
    if (needed == 0) return std::nullopt;
    const std::uint64_t drawn = random_.below(needed);
    const auto found = std::ranges::upper_bound(needed_through, drawn);
    return static_cast<std::uint32_t>(found - needed_through.begin());
  }

  [[nodiscard]] std::vector<std::uint32_t> fixed_loads() const {
    std::vector<std::uint32_t> out(nodes_.size());
    for (const std::uint32_t partition : fixed_) {
      for (const std::uint16_t node : before(partition)) ++out[node];
    }
    return out;
  }

  void fix_owners() {
    for (const std::uint32_t partition : fixed_) {
      for (const std::uint16_t node : before(partition)) {
        flow_.mark_had(partition, node);
        flow_.fix(partition, node);
      }
    }
  }

  [[nodiscard]] std::span<const std::uint16_t> before(std::uint32_t partition) const {
    return std::span(previous_).subspan(std::size_t{partition} * previous_replicas_,
                                        previous_replicas_);
  }

  /// Returns the previous owners, with each partition's list truncated or padded to the new number
  /// of replicas.
  [[nodiscard]] std::vector<std::uint16_t> previous_positions() const {
    std::vector<std::uint16_t> out;
    for (std::uint32_t partition = 0; partition < partitions_ && !previous_.empty(); ++partition) {
      for (std::uint32_t i = 0; i < replicas_; ++i) {
        out.push_back(i < previous_replicas_ ? before(partition)[i] : no_node);
      }
    }
    return out;
  }

  /// Keeps as many previous owners as the zone and load limits allow. A node with more than its
  /// minimum share gives up randomly chosen partitions, since the choice does not affect the number
  /// of moves. If possible, no partition loses two owners.
  void keep_owners() {
    for (std::size_t i = 0; i < previous_.size(); ++i) {
      if (previous_[i] == no_node) continue;
      const auto partition = static_cast<std::uint32_t>(i / previous_replicas_);
      if (flow_.is_fixed(partition)) continue;
      flow_.mark_had(partition, previous_[i]);
      if (flow_.may_give(partition, previous_[i])) flow_.give(partition, previous_[i]);
    }
    const std::vector<std::uint32_t> order = shuffled(partitions_, random_);
    for (const std::uint32_t partition : order) {
      if (flow_.vacancies(partition) == 0) take_surplus(partition, 1);
    }
    for (const std::uint32_t partition : order) take_surplus(partition, replicas_);
  }

  /// Takes the partition away from up to `most` of its owners, so that other nodes can get it. Only
  /// owners with a surplus lose it: those with more partitions than their minimum share. The owner
  /// with the largest surplus goes first.
  void take_surplus(std::uint32_t partition, std::uint32_t most) {
    if (flow_.is_fixed(partition)) return;
    const auto surplus = [&](std::uint16_t node) -> std::uint32_t {
      if (node == no_node || !flow_.owns(partition, node)) return 0;
      const std::uint32_t load = flow_.load(node);
      return load - std::min(load, shares_.loads[node].least);
    };
    for (std::uint32_t i = 0; i < most; ++i) {
      const std::uint16_t node = std::ranges::max(before(partition), {}, surplus);
      if (surplus(node) == 0) return;
      flow_.take(partition, node);
    }
  }

  Placement result() {
    OwnerTable table{
        .nodes = static_cast<std::uint32_t>(nodes_.size()), .replicas = replicas_, .owners = {}};
    Placement placement{.owners = {}, .moves = 0, .zone_most = shares_.zone_most};
    for (std::uint32_t partition = 0; partition < partitions_; ++partition) {
      for (std::uint32_t node = 0; node < nodes_.size(); ++node) {
        if (!flow_.owns(partition, node)) continue;
        table.owners.push_back(static_cast<std::uint16_t>(node));
        if (!flow_.had(partition, node)) ++placement.moves;
      }
    }
    check(table.owners.size() == std::size_t{partitions_} * replicas_,
          "each partition has its owners");
    if (keeps_order_) {
      keep_positions(table, previous_positions());
    } else {
      spread_positions(table, previous_positions(), fixed_, random_);
    }
    placement.owners.reserve(table.owners.size());
    for (const std::uint16_t node : table.owners) placement.owners.push_back(nodes_[node].id);
    return placement;
  }

  std::uint32_t partitions_;
  std::uint32_t replicas_;
  std::uint32_t previous_replicas_;
  std::vector<PlacementNode> nodes_;
  // The previous owners of each partition, one partition after another, as indexes into nodes_.
  std::vector<std::uint16_t> previous_;
  std::vector<std::uint32_t> fixed_;
  bool keeps_order_;
  Shares shares_;
  AssignmentFlow flow_;
  Random random_;
};

}  // namespace

Result<Placement> place(const PlacementInput& input) {
  if (auto fine = check_input(input); !fine) return std::unexpected(std::move(fine.error()));
  return Planner(input).plan();
}

}  // namespace coterie
