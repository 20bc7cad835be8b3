#pragma once

#include <utility>

#include "base/error.h"
#include "base/ids.h"
#include "client/feed_events.h"

namespace coterie::tool {

/// The partitions of a reader, from `first` up to but not including `second`. Readers that share a
/// target drop only records of their own partitions.
using OwnPartitions = std::pair<PartitionId, PartitionId>;

/// A target to which `coterie changes` writes the events of a feed.
class Sink {
 public:
  virtual ~Sink() = default;

  /// Applies the events of a page in their order. They need not be durable yet. Pages without
  /// events come at least once a second.
  [[nodiscard]] virtual Result<void> write(const client::FeedPage& page, OwnPartitions own) = 0;
  /// Returns true if flush() should be called now.
  [[nodiscard]] virtual bool wants_flush() const = 0;
  /// Makes all written pages durable. The command saves the cursor only after this has succeeded.
  [[nodiscard]] virtual Result<void> flush() = 0;
};

}  // namespace coterie::tool
