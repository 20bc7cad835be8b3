#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "ring/transition/configuration.h"
#include "ring/transition/resize.h"
#include "ring/transition/sources.h"
#include "ring/transition/step.h"
#include "tests/unit/ring/transition/node_quorum.h"

namespace coterie::explore::stages {

inline constexpr std::size_t nodes_most = 5;
/// The number of configurations in a run: the stable one at the start, and three more.
inline constexpr std::uint8_t versions = 4;

[[nodiscard]] constexpr NodeId id_of(std::size_t node) {
  return {.high = 1, .low = node};
}

/// Wrong rules for a resize, which the explorer must find.
enum class Mistake : std::uint8_t {
  none,
  stayers_copy_nothing,  // only the gained owners receive records, as in other changes
  one_w,                 // a write needs the old W of the new owners, too
  resize_by_totals,      // a change of the sites that keeps the number of copies is no resize
};

struct Scope {
  std::vector<NodeId> from;  // the owners before the change, as ids of id_of()
  std::vector<NodeId> to;
  std::uint32_t r = 2;  // R and W of the bucket that gets the write
  std::uint32_t w = 2;
  transition::SmallestQuorums smallest{.r = 2, .w = 2};  // smallest R and W of all buckets
  // Nodes that an operator has declared dead, although they are alive.
  std::vector<NodeId> removed;
  bool may_removed_run = false;  // the autopilot has removed them, and not an operator
  bool has_cut_over = true;
  bool has_abort = true;
  /// True if nodes may crash. A new fence is first only in memory, and a crash loses it if it was
  /// not synced.
  bool has_crashes = false;
  Mistake mistake = Mistake::none;
  // The sites that divide the owners.
  std::vector<Site> from_sites = {};
  std::vector<Site> to_sites = {};
  /// If this is not `none`, it replaces `w`, and the reads are `local` or `each`.
  SiteQuorum w_sites = SiteQuorum::none;
  std::string writer = {};  // the site of the write's coordinator
};

enum class Act : std::uint8_t {
  propose,
  hear,
  sync,
  crash,
  take,
  give,
  erase,
  begin_write,
  write,
};

struct Action {
  Act act = Act::propose;
  std::uint8_t node = 0;   // the node that acts; in `begin_write`, the number of a configuration
  std::uint8_t other = 0;  // in `take` and `give`, the source of the copy; in `propose`, the step
};

[[nodiscard]] std::string describe(const Action& action);

/// One partition with its owners before and after a change, and one write to one key. Coordinators,
/// readers and proposers may be far behind, so requests can use any configuration that was ever
/// decided. Messages may arrive late, in any order, or never. One write is enough, because copies
/// merge and writes do not affect each other. The world can be copied.
class World {
 public:
  /// `scope` must outlive this object.
  explicit World(const Scope& scope) : scope_(&scope) {}

  [[nodiscard]] std::vector<Action> actions() const;
  void perform(const Action& action);
  [[nodiscard]] Bytes fingerprint() const;
  /// Checks these rules:
  /// - Once the write is acknowledged, every possible read quorum has it, under any configuration
  ///   that owners still accept.
  /// - The write is acknowledged once all required owners have it.
  /// - No owner has deleted its copy while writes still count it.
  [[nodiscard]] std::string violation() const;

 private:
  struct Node {
    std::uint8_t fenced = 0;  // the configuration of the node's durable fence
    std::uint8_t heard = 0;   // the configuration of its fence in memory; at least `fenced`
    bool has_write = false;
    bool is_erased = false;
    auto operator<=>(const Node&) const = default;
  };
  /// The copies that one old owner sends to one new owner.
  struct Stream {
    bool is_empty_taken = false;  // a copy without the write was sent
    bool is_write_taken = false;  // a copy with the write was sent
    bool is_given = false;        // one of these copies has arrived
    auto operator<=>(const Stream&) const = default;
  };

  [[nodiscard]] transition::Configuration configuration(std::uint8_t version) const;
  [[nodiscard]] std::uint8_t newest() const {
    return static_cast<std::uint8_t>(stages_.size() - 1);
  }
  [[nodiscard]] Stage stage() const { return stages_.back(); }
  /// Returns R and W of the bucket among these owners.
  [[nodiscard]] transition::Quorums among(std::span<const NodeId> owners) const;
  [[nodiscard]] transition::Quorum write_quorum(std::uint8_t version) const;
  /// Returns true if the nodes in the bit mask `nodes` are a quorum for the write.
  [[nodiscard]] bool acknowledges(std::uint8_t nodes) const;
  [[nodiscard]] bool misses_in_a_site(const transition::Configuration& configuration,
                                      std::span<const NodeId> without) const;
  [[nodiscard]] transition::Evidence evidence() const;
  [[nodiscard]] bool may(transition::Step step) const;
  [[nodiscard]] bool is_owner(std::size_t node) const;
  void add_steps(std::vector<Action>& out) const;
  void add_nodes(std::vector<Action>& out) const;
  void add_streams(std::vector<Action>& out) const;
  void add_write(std::vector<Action>& out) const;
  void propose(transition::Step step);
  void write_to(std::size_t node);
  [[nodiscard]] std::string read_violation(const transition::Configuration& configuration) const;

  const Scope* scope_;
  std::vector<Stage> stages_{Stage::stable};  // stage of each configuration that was decided so far
  bool is_aborted_ = false;                   // the change has ended and was aborted
  std::array<Node, nodes_most> nodes_{};
  // Indexed by source and new owner.
  std::array<std::array<Stream, nodes_most>, nodes_most> streams_{};
  // Configuration of the write; `versions` before it begins.
  std::uint8_t write_version_ = versions;
  std::uint8_t holders_ = 0;  // one bit for each node that accepted the write from its coordinator
  bool is_acknowledged_ = false;
  // All streams were complete, so a node could wrongly infer the cut-over from them.
  bool was_covered_ = false;
};

}  // namespace coterie::explore::stages
