#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/error.h"
#include "node/common/file_jobs.h"
#include "ring/epoch.h"

namespace coterie {

/// Stores the epochs that this node knows. Each is an immutable file in the directory "epochs".
/// The autopilot makes epochs with nobody watching, so old files are deleted. The last epoch of
/// each former member stays for ever, because former() needs it.
class EpochLog {
 public:
  /// The number of old epochs that are kept although former() does not need them.
  static constexpr std::size_t kept_most = 256;

  /// Called when an epoch has been adopted, or when that has failed.
  using Adopted = std::move_only_function<void()>;
  /// Lets this node store an epoch and make it the newest one.
  using Adopt = std::function<void(const std::shared_ptr<const Epoch>&, Adopted)>;

  explicit EpochLog(FileJobs& files) : files_(files) {}

  /// Reads the stored epochs, if any, and keeps the newest in memory. Skips damaged files of older
  /// epochs. Errors: corrupt, unsupported_version, io.
  [[nodiscard]] Result<void> open();
  /// Stores `epoch` durably, and then makes it the newest one. Does nothing if it is not newer than
  /// newest(). Do not call this while is_storing(). Errors: refused if it contradicts newest() or
  /// belongs to another cluster, and those of FileJobs::run().
  void add(std::shared_ptr<const Epoch> epoch, FileJobs::Done done);
  [[nodiscard]] bool is_storing() const { return is_storing_; }
  /// Passes the epoch with exactly this number to `done`, or nullptr if this node never had it or
  /// cannot read it.
  void find(EpochNumber number,
            std::move_only_function<void(std::shared_ptr<const Epoch>)> done) const;
  /// Returns the newest epoch, or nullptr if this node has none yet.
  [[nodiscard]] const std::shared_ptr<const Epoch>& newest() const { return newest_; }
  /// Returns the nodes that were members in a stored epoch and are not members now, in ascending
  /// order.
  [[nodiscard]] std::vector<NodeId> former() const;

 private:
  /// Makes `epoch` the newest one in memory.
  void take(std::shared_ptr<const Epoch> epoch);
  void remove_old_files();

  FileJobs& files_;
  bool is_storing_ = false;
  std::shared_ptr<const Epoch> newest_;
  std::set<NodeId> ever_members_;
  std::deque<EpochNumber> dispensable_;  // the stored epochs that may be deleted, the oldest first
};

}  // namespace coterie
