#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <variant>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "base/lifeline.h"
#include "node/transfer/anti_entropy/anti_entropy_port.h"
#include "node/transfer/anti_entropy/range_contents.h"
#include "storage/records/key.h"
#include "storage/store.h"

namespace coterie::transfer {

/// The result of comparing two copies of one partition.
struct Compared {
  Result<void> outcome;
  /// True if the roots of both hash trees were equal.
  bool is_equal = false;
  /// True if the other owner's copy may be missing acknowledged writes.
  bool is_unsure = false;
  std::uint64_t their_clock_ms = 0;  ///< see wire::TreeRootsReply
};

/// Finds the keys whose records differ between this node and one other owner, for a set of
/// partitions (docs/architecture.md, Anti-entropy).
///
/// Each copy has a Merkle tree. The comparison starts at the roots and descends through differing
/// cells to the leaves. In a small leaf, it compares the hashes of individual records. It splits a
/// large leaf into ranges first, and compares one hash per range.
///
/// The caller drives the comparison with step(). Only a few requests are in flight at a time, and
/// no data is modified. A concurrent write may look like a difference. A collision of shortened
/// hashes (short_hash.h) may hide a difference, but the next comparison finds it. Used by one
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

  /// Prepares to compare this node's copies of `partitions` with those of the node `other`, which
  /// must hold them all on one shard. Pass at most limits::tree_roots_a_frame partitions. `salt`
  /// selects how hashes are shortened. The environment must outlive this object.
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
    // the number of requests for this partition that are queued or in flight
    std::size_t items = 0;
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

  [[nodiscard]] unsigned common_depth(PartitionId partition, unsigned theirs) const;
  void add(PartitionId partition, std::variant<Cells, Range> what);
  void add_leaf(PartitionId partition, unsigned level, std::size_t cell);
  /// Counts one request for `partition` as completed, and keeps the first error. If it was the
  /// partition's last request, reports the result of the partition's comparison.
  void finish(PartitionId partition, Result<void> outcome = {});
  void end(PartitionId partition, Compared compared);

  Environment env_;
  NodeId other_;
  std::vector<PartitionId> partitions_;
  std::uint64_t salt_;
  Events events_;
  bool has_asked_roots_ = false;
  std::uint64_t their_clock_ms_ = 0;
  // True once 16-bit record hashes gave no clear result for some key range. Later requests then use
  // 32-bit hashes.
  bool is_wide_ = false;
  std::size_t in_flight_ = 0;
  std::map<PartitionId, Open> open_;
  std::deque<Item> items_;
  Lifeline lifeline_;
};

}  // namespace coterie::transfer
