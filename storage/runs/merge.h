#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <utility>

#include "storage/runs/dead_estimate.h"
#include "storage/runs/merge_policy.h"
#include "storage/runs/run_folder.h"

namespace coterie::runs {

/// Carries out a MergeOrder, in short steps and in key order. Whenever a file is full, the merge
/// publishes a version in which that file replaces its range in all merged runs. So a crash loses
/// only the work on one file, and the merge needs room for only a few files.
class Merge {
 public:
  struct Sizes {
    std::uint64_t file_bytes = 0;  // 0 publishes the draft at once
    std::uint64_t step_bytes = 0;
  };

  Merge(RunFolder& folder, MergeOrder order) : folder_(&folder), order_(std::move(order)) {}

  /// After an error, the next step begins the current file again. Errors: read_only, corrupt, io.
  [[nodiscard]] Result<void> step(const Sizes& sizes);
  [[nodiscard]] bool is_done() const { return is_done_; }
  /// The part of the order that is not published yet.
  [[nodiscard]] const MergeOrder& order() const { return order_; }
  /// True if the merge has read entries that it has not published yet.
  [[nodiscard]] bool has_draft() const { return !draft_.next.empty(); }
  /// True if the draft has read entries that `other` would replace.
  [[nodiscard]] bool has_read_from(const MergeOrder& other) const;
  void drop_draft() { draft_ = {}; }

 private:
  /// The work since the last version that this merge has published.
  struct Draft {
    Bytes next;  // the first key that is not read yet; empty if none is read
    std::unique_ptr<RunFolder::NewFile> file;
    DeadEstimate dead;
    std::map<std::uint64_t, std::uint64_t> read_bytes;  // for each file that was read
    std::uint64_t all_read_bytes = 0;
  };

  [[nodiscard]] Result<bool> read(const Version& version, const Sizes& sizes);
  [[nodiscard]] Result<void> write(const Version& version, const RunEntry& entry,
                                   const Sizes& sizes);
  [[nodiscard]] bool is_draft_full(const Sizes& sizes) const;
  [[nodiscard]] Result<void> publish(const Version& version, BytesView to);

  RunFolder* folder_;
  MergeOrder order_;
  Draft draft_;
  bool is_done_ = false;
};

}  // namespace coterie::runs
