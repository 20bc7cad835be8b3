#pragma once

#include <optional>
#include <set>

#include "base/error.h"
#include "base/ids.h"
#include "base/log.h"
#include "base/wire/messages_marks.h"
#include "node/common/file_jobs.h"
#include "node/control/recovery/life_marks.h"

namespace coterie {

/// Remembers the marks of other nodes, so that a node can find out whether its disk was restored to
/// an older state. Saves them in the file "marks" in the data directory.
class MarkKeeper {
 public:
  struct Seams {
    FileJobs& files;
    Log& log;
    /// If false, this node does not record the marks of other nodes.
    bool takes_marks = true;
  };
  explicit MarkKeeper(Seams seams) : seams_(seams) {}

  /// Loads the marks of other nodes from disk. A damaged file is treated as empty. Errors:
  /// unsupported_version, io.
  [[nodiscard]] Result<void> open();
  /// Remembers the mark that another node reports, unless a higher one is already known. Returns
  /// the mark now remembered for that node, or nullopt if there is none. If `told.is_recovering` is
  /// set, the node is only asking, and its mark is not stored. An important change is saved at
  /// once, so call FileJobs::wait() before you answer.
  [[nodiscard]] std::optional<wire::LifeMark> take(const wire::LifeMark& told);
  void forget_others(const std::set<NodeId>& members) { marks_.forget_others(members); }

  /// Saves changed marks to disk, but only on one in limits::marks_kept_every calls. Call this
  /// every limits::marks_interval.
  void on_interval();
  /// Saves the marks file if any mark has changed.
  void keep();

 private:
  Seams seams_;
  LifeMarks marks_;
  unsigned intervals_ = 0;
};

}  // namespace coterie
