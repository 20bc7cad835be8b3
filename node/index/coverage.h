#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "base/small_vector.h"
#include "ring/epoch.h"
#include "ring/transition/place_quorum.h"

namespace coterie::index {

/// A shard of some node.
struct Source {
  NodeId node;
  ShardIndex shard;

  auto operator<=>(const Source&) const = default;
};

/// Partitions that have the same readers, on the same shards. A query treats them as one.
using PartitionGroups = std::vector<std::vector<PartitionId>>;
/// `shards_of` returns the number of a node's shards, or 0 if that is unknown.
[[nodiscard]] PartitionGroups group_partitions(
    const Epoch& epoch, const std::function<std::uint16_t(NodeId)>& shards_of);

/// Chooses the shards that one round of a query asks, and decides when a read quorum of every
/// partition has answered.
class Coverage {
 public:
  struct Reader {
    Source source;
    std::uint8_t place = 0;  ///< its bit in the quorum
    bool is_wanted = false;  ///< if true, it is asked even if the quorum does not need it
  };

  explicit Coverage(const Epoch& epoch) : epoch_(epoch) {}

  /// Adds a group. `readers` are in the order of preference. `partitions` must outlive this object.
  void add(std::span<const PartitionId> partitions, std::span<const Reader> readers,
           const transition::PlaceQuorum& quorum);

  /// Returns the next shard to ask, which then counts as asked. Returns nullopt if the shards that
  /// may still answer are enough, or if no other one would help.
  [[nodiscard]] std::optional<Source> next();
  /// `configurations` is as in wire::IndexScanReply.
  void on_answer(const Source& source, std::vector<std::uint64_t> configurations);
  void on_failure(const Source& source);
  /// Stops counting on the shards that have not answered yet. Their answers still count.
  void doubt_the_silent();

  [[nodiscard]] bool is_complete() const { return !first_uncovered(); }
  /// Returns a partition that lacks its quorum of answers, or nullopt if there is none.
  [[nodiscard]] std::optional<PartitionId> first_uncovered() const;
  /// Returns true if a shard was asked, and has neither answered nor failed.
  [[nodiscard]] bool is_waiting() const { return waiting_ > 0; }
  /// Returns true if the shard was asked, and has neither answered nor failed.
  [[nodiscard]] bool waits_for(const Source& source) const;
  /// Returns true if the shard has answered for all these partitions.
  [[nodiscard]] bool has_heard(const Source& source, std::span<const PartitionId> partitions) const;
  [[nodiscard]] std::size_t sources() const { return sources_.size(); }

 private:
  enum class State : std::uint8_t { unasked, asked, doubted, answered, failed };
  struct Known {
    Source source;
    State state = State::unasked;
    std::vector<std::uint64_t> configurations = {};
  };
  struct Seat {
    std::size_t known = 0;  // an index of known_
    std::uint8_t place = 0;
  };
  struct Group {
    std::span<const PartitionId> partitions;
    SmallVector<Seat, 3> seats;
    transition::PlaceQuorum quorum;
  };
  /// A partition that lacks its quorum, and the places that count for it.
  struct Gap {
    PartitionId partition;
    transition::Places counted = 0;
  };

  [[nodiscard]] std::optional<Gap> gap_in(const Group& group, bool counts_asked) const;
  [[nodiscard]] bool counts(const Known& known, PartitionId partition) const;
  void settle(const Source& source, State state);

  const Epoch& epoch_;
  std::vector<Known> known_;
  std::map<Source, std::size_t> sources_;  // the indexes of known_
  std::vector<Group> groups_;
  std::vector<std::size_t> wanted_;  // indexes of known_; these shards may not have been asked yet
  std::size_t next_group_ = 0;       // the groups before this one need no further shard
  mutable std::size_t covered_groups_ = 0;  // the groups before this one have their quorums
  std::size_t waiting_ = 0;
};

}  // namespace coterie::index
