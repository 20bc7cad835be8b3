#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <variant>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "node/transfer/anti_entropy_port.h"
#include "node/transfer/range_contents.h"
#include "storage/key.h"
#include "storage/store.h"

namespace coterie::transfer {

/// The result of comparing two copies of one partition.
struct Compared {
  Result<void> outcome;
  /// True if the roots of both hash trees were equal.
  bool is_equal = false;
  /// True if the other copy may lack data.
  bool is_unsure = false;
};

/// Finds the keys at which this node's copies of some partitions differ from those of one other
/// owner (docs/architecture.md, Anti-entropy).
///
/// Each copy has a hash tree. The roots are compared first. Below roots that differ, the cells of
/// the next levels are compared, and at last the records in the leaves that differ. If a leaf has
/// few records, their hashes are compared. If it has many, it is first divided into ranges, and
/// each range is compared by one hash.
///
/// The caller drives the comparison with step(). The comparison waits for only a few replies at
/// once, and changes no data. A write that happens at the same time may look like a difference.
/// Shortened hashes (folded.h) may hide a difference, but the next comparison finds it. Used by one
/// thread.
class Comparison {
 public:
  struct Events {
    std::function<void(PartitionId, BytesView key)> differs;
    /// Called once for each partition, after all its differences have been reported.
    std::function<void(PartitionId, const Compared&)> compared;
  };
  struct Environment {
    const Store& store;
    RepairedCopies& copies;
    OtherOwners& others;
  };

  /// This node must hold all these partitions, and they must all belong to the same shard of
  /// `other`. There may be at most limits::tree_roots_a_frame. The environment must outlive this
  /// object.
  Comparison(const Environment& environment, NodeId other, std::vector<PartitionId> partitions,
             std::uint64_t salt, Events events);
  Comparison(const Comparison&) = delete;
  Comparison& operator=(const Comparison&) = delete;

  /// Does one small piece of work, usually sending a request. Returns false if there is nothing to
  /// do until an answer arrives.
  bool step();
  [[nodiscard]] bool is_done() const { return has_asked_roots_ && open_.empty(); }

 private:
  struct Cells {
    unsigned level = 0;
    std::vector<std::uint32_t> parents;
  };
  /// A range of keys to compare. If `in_pieces` is true, the range is divided, and each piece is
  /// compared by one hash. Otherwise the hashes of all its records are compared.
  struct Range {
    KeyRange keys;
    bool in_pieces = true;
  };
  struct Item {
    PartitionId partition;
    std::variant<Cells, Range> what;
  };
  struct Open {
    std::size_t items = 0;  // requests about this partition that are queued or not answered yet
    unsigned their_depth = 0;
    bool is_unsure = false;
    Result<void> outcome;
  };

  void ask_roots();
  void take(const wire::TreeRootsReply& reply);
  void open_difference(const wire::TreeDifference& difference, bool is_unsure);
  void descend(PartitionId partition, unsigned level, const std::vector<std::uint32_t>& parents,
               const std::vector<std::uint32_t>& theirs);
  void ask(PartitionId partition, const Cells& cells);
  void ask(PartitionId partition, const Range& range);
  void ask_digests(PartitionId partition, KeyRange keys);
  void ask_pieces(PartitionId partition, const KeyRange& keys);
  void take_digests(PartitionId partition, const KeyRange& keys, const RangeContents& ours,
                    const wire::RangeDigestsReply& reply);
  void take_pieces(PartitionId partition, const KeyRange& keys,
                   const wire::RangePiecesReply& reply);
  void compare_piece(PartitionId partition, KeyRange keys, const wire::RangePiece& theirs,
                     const RangeContents& ours);
  template <class Reply, class Message, class Take>
  void ask(PartitionId partition, const Message& message, Take take);

  [[nodiscard]] wire::ReplicaScope scope_of(PartitionId partition) const;
  [[nodiscard]] unsigned common_depth(PartitionId partition, unsigned theirs) const;
  void add(PartitionId partition, std::variant<Cells, Range> what);
  void add_leaf(PartitionId partition, unsigned level, std::size_t cell);
  /// Call this when a request about a partition is finished, with or without an error. After the
  /// last one, the comparison of the partition ends.
  void finish(PartitionId partition, Result<void> outcome = {});
  void end(PartitionId partition, const Compared& compared);

  Environment env_;
  NodeId other_;
  std::vector<PartitionId> partitions_;
  std::uint64_t salt_;
  Events events_;
  bool has_asked_roots_ = false;
  // Compare longer hashes from now on, because the short ones of a range gave no clear result.
  bool is_wide_ = false;
  std::size_t in_flight_ = 0;
  std::map<PartitionId, Open> open_;
  std::deque<Item> items_;
  /// Callbacks check this pointer. If an answer comes after this object is destroyed, it is
  /// ignored.
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace coterie::transfer
