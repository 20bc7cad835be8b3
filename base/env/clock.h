#pragma once

#include "base/instant.h"

namespace coterie {

/// Tells the time. The code that handles an event reads the clock once, and passes the time to the
/// code that makes decisions.
class Clock {
 public:
  virtual ~Clock() = default;
  /// Returns the monotonic time. Only the difference between two such times is meaningful.
  [[nodiscard]] virtual Instant now() const = 0;
  /// The wall clock. It may jump, and it differs between nodes.
  [[nodiscard]] virtual WallTime wall_now() const = 0;
};

}  // namespace coterie
