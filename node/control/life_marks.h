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

/// A mark says what a node has stored durably. This function compares a node's current mark, `own`,
/// with its earlier mark, `known`. It returns what `own` lacks, or nullopt if it lacks nothing. A
/// node that lacks something was restored from an old copy. Logs that were not open when a mark was
/// made are not compared.
[[nodiscard]] std::optional<std::string> what_is_missing(const wire::LifeMark& own,
                                                         const wire::LifeMark& known);

/// Remembers for other nodes how much they have stored (docs/architecture.md, Restored nodes). It
/// keeps the highest mark of each node. A node that later sends a lower mark gets the higher one
/// back, and so learns that it has lost data.
class LifeMarks {
 public:
  /// Remembers the mark `told`, unless a higher mark of the same node is known. Returns the mark
  /// that is remembered now.
  const wire::LifeMark& take(const wire::LifeMark& told);
  /// Returns the mark that is remembered for the node, or nullptr if it has sent none.
  [[nodiscard]] const wire::LifeMark* find(NodeId node) const;
  void forget_others(const std::set<NodeId>& members);
  [[nodiscard]] bool has_changed() const { return has_changed_; }
  /// Returns true if a mark has changed in more than the lengths of its logs, for example by a new
  /// vote. Such changes are rare, and must be stored at once.
  [[nodiscard]] bool has_weighty_change() const { return has_weighty_change_; }

  /// Returns the contents of the file "marks" (docs/storage-formats.md). Afterwards, has_changed()
  /// returns false until a mark changes again.
  [[nodiscard]] Bytes encode();
  /// Replaces this object's contents by bytes from encode(). Errors: corrupt, unsupported_version.
  [[nodiscard]] Result<void> decode(BytesView bytes);

 private:
  std::map<NodeId, wire::LifeMark> marks_;
  bool has_changed_ = false;
  bool has_weighty_change_ = false;
};

}  // namespace coterie
