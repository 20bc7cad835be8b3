#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/wire/messages_marks.h"

namespace coterie {

/// Checks whether a node's disk was restored to an older state. `own` says how far the node's logs
/// and votes have come now, and `known` is what it reported earlier. Returns a description of what
/// was lost, or nullopt if nothing is missing. A log is compared only if it was open both times.
[[nodiscard]] std::optional<std::string> what_is_missing(const wire::LifeMark& own,
                                                         const wire::LifeMark& known);

/// Remembers the highest mark that each other node has reported, which says how much that node had
/// stored (docs/architecture.md, Restored nodes). A node that later reports a lower mark gets the
/// higher one back, and so learns that it has lost data.
class LifeMarks {
 public:
  /// Stores the reported mark (`told`), unless a higher one is already known for the same node.
  /// Returns the higher of the two.
  const wire::LifeMark& take(const wire::LifeMark& told);
  /// Returns the mark that is remembered for the node, or nullptr if it has sent none.
  [[nodiscard]] const wire::LifeMark* find(NodeId node) const;
  void forget_others(const std::set<NodeId>& members);
  [[nodiscard]] bool has_changed() const { return has_changed_; }
  /// Returns true if a node's mark has changed in a way that must be saved immediately, for example
  /// because the node has voted. Such changes are rare. The usual change, that a node's logs have
  /// grown, does not count.
  [[nodiscard]] bool has_weighty_change() const { return has_weighty_change_; }

  /// Returns the contents of the file "marks" (docs/reference/storage-formats.md). Afterwards,
  /// has_changed() returns false until a mark changes again.
  [[nodiscard]] Bytes encode();
  /// Replaces all marks with those in `bytes`, the output of encode(). Errors: corrupt,
  /// unsupported_version.
  [[nodiscard]] Result<void> decode(BytesView bytes);

 private:
  std::map<NodeId, wire::LifeMark> marks_;
  bool has_changed_ = false;
  bool has_weighty_change_ = false;
};

}  // namespace coterie
