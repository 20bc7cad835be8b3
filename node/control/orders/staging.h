#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "node/common/file_jobs.h"
#include "ring/epoch.h"
#include "ring/plan/staged.h"

namespace coterie {

/// The changes that operators have staged at this node. They are stored in the file "staged" of the
/// data directory (docs/reference/storage-formats.md). An edit shows at once, and is undone if it
/// cannot be stored; when_stored() gives the result.
class Staging {
 public:
  explicit Staging(FileJobs& files) : files_(files) {}

  /// Loads the staged changes that earlier runs stored. If the file is damaged, the call still
  /// succeeds, and dropped() reports the loss. Errors: io.
  [[nodiscard]] Result<void> open();

  /// Stages a change. Errors: those of plan::stage.
  [[nodiscard]] Result<void> add(const Epoch& base, std::span<const NodeId> former,
                                 plan::StagedChange change);
  /// Removes all staged changes that concern `node`. Errors: not_found if there are none.
  [[nodiscard]] Result<void> remove(NodeId node);
  /// Removes all staged changes, and the messages about changes that were dropped.
  void clear();
  /// Removes the staged changes that `epoch` already contains. Also removes those that are no
  /// longer possible, and lists them in dropped(). Call this for each new epoch. If `done` gets an
  /// error, the changes are removed from memory, but not from the file.
  void settle(const Epoch& epoch, std::span<const NodeId> former, FileJobs::Done done);
  /// Calls `done` when the last edit is durable. Call this right after the edit. Errors: those of
  /// FileJobs::run().
  void when_stored(FileJobs::Done done);

  /// The staged changes in the order in which they were staged.
  [[nodiscard]] const std::vector<plan::StagedChange>& staged() const { return kept_.staged; }
  /// Returns a message for each staged change that was dropped because it is no longer possible,
  /// with the reason. The messages are kept until clear().
  [[nodiscard]] const std::vector<std::string>& dropped() const { return kept_.dropped; }

 private:
  struct Kept {
    std::vector<plan::StagedChange> staged;
    std::vector<std::string> dropped;

    bool operator==(const Kept&) const = default;
  };
  static Bytes encode(const Kept& kept);
  static Result<Kept> decode(BytesView bytes);
  void keep(Kept kept);

  FileJobs& files_;
  Kept kept_;
  std::size_t writing_ = 0;  // the edits that are not stored yet
  Kept stored_;              // what remains if they fail
  Result<void> last_write_;
};

}  // namespace coterie
