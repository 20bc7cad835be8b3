#pragma once

#include <cstdint>
#include <span>
#include <utility>
#include <vector>

namespace coterie {

/// Describes the cluster for which owners are chosen: how many partitions and copies it has, and
/// which nodes are in which zone. Zone z has the nodes with the indexes zone_begin[z] to
/// zone_begin[z + 1] - 1.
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

/// Chooses the owners of all partitions so that as few copies as possible have to move, within the
/// limits for each node and zone. The same calls give the same result on every machine.
///
/// It solves this as a minimum-cost flow problem. Each copy is one unit of flow through a graph:
/// from its partition, through a (partition, zone) pair called a slot, to the node that will own
/// it. An arc (edge) to a previous owner costs 0 and an arc to any other node costs 1, so the total
/// cost is the number of moves.
///
/// Two steps repeat: find the cheapest paths to nodes with room (Dial's algorithm), then place as
/// many copies as possible along them (Dinic's algorithm). This is the primal-dual method (Ahuja,
/// Magnanti, Orlin 1993, "Network Flows", section 9.8). Arcs are computed when needed, so the
/// memory use is about nodes x partitions bytes.
class AssignmentFlow {
 public:
  /// If `keep` is true, partitions stay with their previous owners where possible; name those
  /// owners with mark_had(). If it is false, all nodes are equally good owners.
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
  /// for fill() to complete. If `keep` was set, give() a partition only to its previous owners, or
  /// fill() could not find the assignment that moves the fewest copies.
  void give(std::uint32_t partition, std::uint32_t node);
  void take(std::uint32_t partition, std::uint32_t node);
  /// Pins the node as an owner of the partition, ignoring the zone limit. fill() never replaces an
  /// owner of such a partition. Either all owners of a partition are pinned, or none.
  void fix(std::uint32_t partition, std::uint32_t node);
  [[nodiscard]] bool is_fixed(std::uint32_t partition) const { return fixed_[partition] != 0; }

  /// Adds owners until all partitions have enough or no more fit. Node i may own up to capacity[i]
  /// partitions. Returns how many owners are still missing; fill() may then be called again with
  /// higher capacities.
  ///
  /// To make room, it may replace owners that were already chosen, but no node ends up with fewer
  /// partitions than before the call. Within these rules, it moves as few copies as possible.
  std::uint64_t fill(std::span<const std::uint32_t> capacity);

 private:
  // Identifies a vertex in the graph that is used to choose owners. It is an index into one list:
  // first all partitions, then all (partition, zone) pairs, called slots, then all nodes.
  using Vertex = std::uint32_t;
  struct Arc {
    Vertex to = 0;
    std::int32_t cost = 0;
    bool open = false;  // true if the search for an owner may follow this arc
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
  /// Calls `visit` for each arc (edge of the graph) that begins at `vertex`, in order. Choosing
  /// owners spends most of its time here.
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
  // For each vertex: the cost of the cheapest path to it, as of the previous search for owners. The
  // next search adjusts each arc's cost by the potentials at its two ends. These "reduced costs"
  // are never negative, as Dijkstra's algorithm requires.
  std::vector<std::int32_t> potentials_;
  // For each vertex: the cost of the cheapest path to it from a partition that still needs an
  // owner. Used to find the owners that cause the fewest moves. The costs are adjusted by
  // potentials_.
  std::vector<std::int32_t> distances_;
  // For each vertex: how many arcs away it is from a partition that needs an owner, using only
  // cheapest paths. The search for an owner goes one level deeper with each step, so it cannot
  // loop.
  std::vector<std::int32_t> levels_;
  // For each vertex: the index of the arc that the search for an owner tries next. The arcs before
  // it were dead ends.
  std::vector<std::uint32_t> next_arc_;
  std::int32_t sink_distance_ = 0;
};

}  // namespace coterie
