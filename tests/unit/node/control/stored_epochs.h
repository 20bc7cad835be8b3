#pragma once

#include <memory>
#include <optional>
#include <utility>

#include "node/common/file_jobs.h"
#include "node/control/epochs/epoch_log.h"

namespace coterie {

/// An EpochLog without a worker, so that each call has ended when it returns.
struct StoredEpochs {
  explicit StoredEpochs(FileSystem& disk) : files(disk) {}

  [[nodiscard]] Result<void> open() { return log.open(); }
  [[nodiscard]] Result<void> add(std::shared_ptr<const Epoch> epoch) {
    std::optional<Result<void>> out;
    log.add(std::move(epoch), [&out](Result<void> kept) { out = std::move(kept); });
    return out.value();
  }

  FileJobs files;
  EpochLog log{files};
};

}  // namespace coterie
