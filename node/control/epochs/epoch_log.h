#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/env/file.h"
#include "base/error.h"
#include "ring/epoch.h"

namespace coterie {

/// Stores the epochs that this node knows. Each is an immutable file in the directory "epochs".
/// The autopilot makes epochs with nobody watching, so old files are deleted. The last epoch of
/// each former member stays for ever, because former() needs it.
class EpochLog {
 public:
  /// The number of old epochs that are kept although former() does not need them.
  static constexpr std::size_t kept_most = 256;

  explicit EpochLog(FileSystem& files) : files_(files) {}

  /// Reads the stored epochs, if any, and keeps the newest in memory. Skips damaged files of older
  /// epochs. Errors: corrupt, unsupported_version, io.
  [[nodiscard]] Result<void> open();
  /// Stores `epoch` durably and makes it the newest one. Does nothing if it is not newer than
  /// newest(). Returns `refused` if it contradicts newest() or belongs to another cluster.
  [[nodiscard]] Result<void> add(std::shared_ptr<const Epoch> epoch);
  /// Returns the epoch with exactly this number, or nullptr if this node never had it or cannot
  /// read it.
  [[nodiscard]] std::shared_ptr<const Epoch> find(EpochNumber number) const;
  /// Returns the newest epoch, or nullptr if this node has none yet.
  [[nodiscard]] const std::shared_ptr<const Epoch>& newest() const { return newest_; }
  /// Returns the nodes that were members in a stored epoch and are not members now, in ascending
  /// order.
  [[nodiscard]] std::vector<NodeId> former() const;

 private:
  /// Makes `epoch` the newest one in memory.
  void take(std::shared_ptr<const Epoch> epoch);

  FileSystem& files_;
  std::shared_ptr<const Epoch> newest_;
  std::set<NodeId> ever_members_;
  std::deque<EpochNumber> dispensable_;  // the stored epochs that may be deleted, the oldest first
};

}  // namespace coterie
