#pragma once

#include <cstddef>
#include <functional>

#include "base/bytes.h"
#include "node/ports/s3/formats/fault.h"

namespace coterie::s3 {

/// Bytes that arrive in pieces of at most one block: the body of a request, or a stored object.
class Source {
 public:
  virtual ~Source() = default;
  /// Returns the next piece, or no bytes if none is ready. It calls no callback.
  [[nodiscard]] virtual Bytes take() = 0;
  /// Returns true once the last piece is taken.
  [[nodiscard]] virtual bool is_drained() const = 0;
};

/// Connects an Upload or a Download with its owner. The callbacks must not destroy it.
struct TransferHooks {
  std::function<std::size_t()> window;  ///< returns how many blocks may be in flight
  std::function<void()> on_progress;
  std::function<void(const Failure&)> on_failure;  ///< no callback follows this one
};

}  // namespace coterie::s3
