#pragma once

#include <span>
#include <string>
#include <vector>

#include "base/env/file.h"
#include "base/error.h"
#include "base/ids.h"
#include "ring/epoch.h"
#include "ring/plan/staged.h"

namespace coterie {

/// The changes that operators have staged at this node. They are stored in the file "staged" of the
/// data directory (docs/reference/storage-formats.md) before each function returns.
class Staging {
 public:
  explicit Staging(FileSystem& files) : files_(files) {}

  /// Loads the staged changes that earlier runs stored. If the file is damaged, the call still
  /// succeeds, and dropped() reports the loss. Errors: io.
  [[nodiscard]] Result<void> open();

  /// Stages a change. After an error, the change is not staged. Errors: those of plan::stage, io.
  [[nodiscard]] Result<void> add(const Epoch& base, std::span<const NodeId> former,
                                 plan::StagedChange change);
  /// Removes all staged changes that concern `node`. Errors: not_found if there are none; io.
  [[nodiscard]] Result<void> remove(NodeId node);
  /// Removes all staged changes, and the messages about changes that were dropped. Errors: io.
  [[nodiscard]] Result<void> clear();
  /// Removes the staged changes that `epoch` already contains. Also removes those that are no
  /// longer possible, and lists them in dropped(). Call this for each new epoch. Errors: io (the
  /// changes are then removed from memory, but not from the file).
  [[nodiscard]] Result<void> settle(const Epoch& epoch, std::span<const NodeId> former);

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
  [[nodiscard]] Result<void> keep(Kept kept);

  FileSystem& files_;
  Kept kept_;
};

}  // namespace coterie
