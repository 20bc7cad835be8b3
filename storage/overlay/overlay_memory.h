#pragma once

#include <functional>
#include <memory>

#include "base/env/worker.h"
#include "base/lifeline.h"
#include "storage/overlay/arena.h"
#include "storage/overlay/overlay.h"

namespace coterie {

/// Recycles the memory of old overlays for new ones. Fresh memory is prepared on the checkpoint
/// thread, because the first write to it causes slow page faults.
class OverlayMemory {
 public:
  explicit OverlayMemory(Worker& checkpoint) : worker_(checkpoint) {}
  OverlayMemory(const OverlayMemory&) = delete;
  OverlayMemory& operator=(const OverlayMemory&) = delete;

  [[nodiscard]] std::unique_ptr<Overlay> make_overlay() const {
    return std::make_unique<Overlay>(spares_);
  }
  /// Prepares memory for the overlay that will follow `active`. Does nothing while `active` is
  /// still small.
  void prepare_next(const Overlay& active);
  /// Gives unused memory back to the system, and then calls `then` on the checkpoint thread. `then`
  /// may be empty.
  void release(std::function<void()> then);

 private:
  Worker& worker_;
  const std::shared_ptr<SpareBlocks> spares_ = std::make_shared<SpareBlocks>();
  bool is_preparing_ = false;
  Lifeline lifeline_;
};

}  // namespace coterie
