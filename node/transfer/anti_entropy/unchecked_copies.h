#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "base/ids.h"
#include "base/instant.h"
#include "ring/epoch.h"

namespace coterie::transfer {

/// The copies of one shard whose site may hold writes that no other site has, although no hint or
/// mark says so (docs/internals/sites.md, Writes at risk). That is so after a restart, a loss of
/// data and a change of owners. Nothing is stored, because a restart makes all copies unchecked.
///
/// A copy is checked when it has been made equal with all other owners in its site, and after that
/// with one owner in another site.
class UncheckedCopies {
 public:
  explicit UncheckedCopies(NodeId self) : self_(self) {}

  /// Takes a new epoch, and returns the partitions of the ring whose owners it has changed.
  [[nodiscard]] std::vector<PartitionId> set_epoch(std::shared_ptr<const Epoch> epoch, Instant now);
  /// Begins the check of a copy anew. Does nothing if no other site owns the partition.
  void add(PartitionId partition, Instant now);
  /// Notes that a comparison has made the copy equal to that of `other`.
  void note_equal(PartitionId partition, NodeId other, Instant began, Instant now);

  struct Wanted {
    PartitionId partition;
    NodeId other;
    Instant since;  ///< when the check of the copy began, or last made progress
  };
  /// Returns the comparisons that would bring a check forward.
  [[nodiscard]] std::vector<Wanted> wanted() const;
  [[nodiscard]] std::size_t size() const { return checks_.size(); }
  /// Returns when the next comparison may begin, or Instant::max() if none is needed.
  [[nodiscard]] Instant due() const { return checks_.empty() ? Instant::max() : due_; }
  void rest_until(Instant due) { due_ = due; }
  /// See AntiEntropy::note_backlog().
  void note_backlog(bool has_backlog) { has_backlog_ = has_backlog; }
  [[nodiscard]] bool has_backlog() const { return has_backlog_; }
  /// Returns true if owners have just changed. Gossip may not yet have brought the news that their
  /// copies are unchecked.
  [[nodiscard]] bool are_owners_new(Instant now) const { return now < owners_new_until_; }

 private:
  struct Check {
    Instant since;
    std::set<NodeId> near = {};  // the owners in this site that are still to be compared
    std::set<NodeId> far = {};
  };

  NodeId self_;
  std::shared_ptr<const Epoch> epoch_;
  std::map<PartitionId, Check> checks_;
  Instant owners_new_until_ = Instant::min();
  Instant due_;
  bool has_backlog_ = false;
};

}  // namespace coterie::transfer
