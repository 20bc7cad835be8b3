#pragma once

#include <algorithm>
#include <cstddef>

#include "base/transaction_limits.h"

namespace coterie::redis {

/// Decides how many hash tags one request of a pipeline may join. Wide requests save round trips.
/// But if many pipelines use the same keys, their transactions abort each other, and commands that
/// run one by one are faster. So a shard halves the width after a conflict, and raises it slowly.
class PipelineWidth {
 public:
  [[nodiscard]] std::size_t tags() const { return static_cast<std::size_t>(tags_); }
  /// Notes how a request with this many tags has gone.
  void note(std::size_t tags, bool was_contested) {
    const auto used = static_cast<double>(tags);
    if (was_contested) {
      tags_ = std::max(1.0, std::min(tags_, used / 2));
    } else if (tags >= this->tags()) {
      tags_ = std::min(most, tags_ + used * growth);
    }
  }

 private:
  static constexpr double most = limits::transaction_window;  // all locks leave at once
  static constexpr double growth = 1.0 / 32;

  double tags_ = most;
};

}  // namespace coterie::redis
