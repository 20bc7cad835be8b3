#pragma once

#include <cstdint>
#include <span>
#include <utility>
#include <vector>

namespace coterie {

/// The numbers of partitions, copies, zones and nodes for which owners are assigned. Nodes are
/// numbered zone by zone: zone z has the nodes from zone_begin[z] to zone_begin[z + 1] - 1.
struct FlowShape {
  std::uint32_t partitions = 0;
  std::uint32_t replicas = 0;
  std::uint32_t zone_most = 0;  ///< how many owners of one partition may be in the same zone
  std::vector<std::uint32_t> zone_begin;

  [[nodiscard]] std::uint32_t zones() const {
    return static_cast<std::uint32_t>(zone_begin.size() - 1);
  }
  [[nodiscard]] std::uint32_t nodes() const { return zone_begin.back(); }
};

/// Assigns owners to partitions as a minimum-cost flow. The flow runs from a partition to a slot
/// (partition, zone), to a node, to the sink. Each unit is one copy of a partition. An arc to a
/// previous owner costs 0 and an arc to a new owner costs 1, so the total cost is the number of
/// moves.
///
/// It uses the primal-dual method (Ahuja, Magnanti, Orlin 1993, "Network Flows", section 9.8).
/// Dial's buckets give the shortest distances in the residual graph, and Dinic's blocking flows
/// then fill its shortest paths. The graph is not stored: the memory is nodes x partitions bytes.
/// The same calls give the same assignment on every machine.
class AssignmentFlow {
 public:
  /// If `keep` is set, partitions stay with their previous owners where possible: a new owner costs
  /// 1, and a previous owner (see mark_had()) costs 0. Otherwise all owners cost 0.
  AssignmentFlow(FlowShape shape, bool keep);

  void mark_had(std::uint32_t partition, std::uint32_t node);
  [[nodiscard]] bool had(std::uint32_t partition, std::uint32_t node) const {
    return (cell(partition, node) & had_bit) != 0;
  }
  [[nodiscard]] bool owns(std::uint32_t partition, std::uint32_t node) const {
    return (cell(partition, node) & owner_bit) != 0;
  }
  [[nodiscard]] std::uint32_t load(std::uint32_t node) const { return loads_[node]; }
  /// The number of owners that the partition still needs.
  [[nodiscard]] std::uint32_t vacancies(std::uint32_t partition) const {
    return vacancies_[partition];
  }
  /// Returns true if the partition needs another owner and the node may become one. The node's load
  /// does not matter.
  [[nodiscard]] bool may_give(std::uint32_t partition, std::uint32_t node) const;

  /// give() makes a node an owner, and take() undoes that. Use them to prepare a partial assignment
  /// for fill() to complete. Call give() only for placements with a cost of 0, or fill() will not
  /// find the cheapest assignment.
  void give(std::uint32_t partition, std::uint32_t node);
  void take(std::uint32_t partition, std::uint32_t node);
  /// Pins the node as an owner of the partition, ignoring the zone limit. fill() never replaces an
  /// owner of such a partition. Either all owners of a partition are pinned, or none.
  void fix(std::uint32_t partition, std::uint32_t node);
  [[nodiscard]] bool is_fixed(std::uint32_t partition) const { return fixed_[partition] != 0; }

  /// Adds owners until all partitions have enough, or no more fit within the nodes' `capacity`.
  /// Returns the number of owners that are still missing.
  ///
  /// Existing owners may be replaced, but no node's load decreases. The result is the cheapest
  /// assignment under these constraints. fill() may be called again with higher capacities.
  std::uint64_t fill(std::span<const std::uint32_t> capacity);

 private:
  // A vertex of the flow graph. Partitions have the lowest numbers, then come the pairs of
  // partition and zone (slots), then the nodes.
  using Vertex = std::uint32_t;
  struct Arc {
    Vertex to = 0;
    std::int32_t cost = 0;
    bool open = false;  // true if flow can still be sent along the arc
  };
  static constexpr std::uint8_t owner_bit = 1;
  static constexpr std::uint8_t had_bit = 2;

  [[nodiscard]] std::uint8_t cell(std::uint32_t partition, std::uint32_t node) const {
    return cells_[std::size_t{partition} * shape_.nodes() + node];
  }
  [[nodiscard]] std::int32_t cost(std::uint32_t partition, std::uint32_t node) const {
    return had(partition, node) ? 0 : new_cost_;
  }
  [[nodiscard]] std::uint32_t slot_of(std::uint32_t partition, std::uint32_t node) const {
    return partition * shape_.zones() + zone_of_[node];
  }
  [[nodiscard]] bool has_room(Vertex vertex) const;
  [[nodiscard]] std::uint32_t degree(Vertex vertex) const;
  [[nodiscard]] Arc arc(Vertex vertex, std::uint32_t index) const;
  [[nodiscard]] Arc node_arc(std::uint32_t node, std::uint8_t cell) const {
    return {.to = first_node_ + node,
            .cost = (cell & had_bit) != 0 ? 0 : new_cost_,
            .open = (cell & owner_bit) == 0};
  }
  [[nodiscard]] Arc slot_arc(std::uint32_t slot, std::uint32_t index) const;
  /// Visits a vertex's outgoing arcs in order. The algorithm spends most of its time here.
  template <class Visit>
  void visit_arcs(Vertex vertex, const Visit& visit) const;
  [[nodiscard]] bool tight(Vertex vertex, const Arc& arc) const {
    return arc.open && arc.cost + potentials_[vertex] == potentials_[arc.to];
  }
  void list_owned();
  void measure_distances();
  bool raise_potentials();
  bool find_levels();
  bool push(Vertex vertex);
  void shift(Vertex from, Vertex to);

  FlowShape shape_;
  std::int32_t new_cost_;
  Vertex first_slot_;
  Vertex first_node_;
  // For each partition and node: owner_bit if the node is an owner, had_bit if it was one before.
  std::vector<std::uint8_t> cells_;
  std::vector<std::uint8_t> slot_owners_;  // number of owners for each partition and zone
  std::vector<std::uint32_t> vacancies_;   // how many owners each partition still needs
  // For each partition: 1 if its owners are pinned and must not change.
  std::vector<std::uint8_t> fixed_;
  std::vector<std::uint32_t> loads_;     // how many partitions each node owns
  std::vector<std::uint32_t> zone_of_;   // the zone of each node
  std::vector<std::uint32_t> capacity_;  // for each node: how many partitions it may own
  // The partitions that each node owns. Filled by list_owned().
  std::vector<std::vector<std::uint32_t>> owned_;
  // The potential of each vertex. The potentials are chosen so that no open arc has a reduced cost
  // below 0.
  std::vector<std::int32_t> potentials_;
  // The distance of each vertex from the nearest partition that still needs an owner, in reduced
  // costs.
  std::vector<std::int32_t> distances_;
  // For each vertex: the number of arcs from the nearest partition that still needs an owner, along
  // a shortest path.
  std::vector<std::int32_t> levels_;
  // For each vertex: the index of the next arc along which to try sending flow.
  std::vector<std::uint32_t> next_arc_;
  std::int32_t sink_distance_ = 0;
};

}  // namespace coterie
