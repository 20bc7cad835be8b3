#include "storage/overlay/overlay_memory.h"

#include <utility>

namespace coterie {

void OverlayMemory::prepare_next(const Overlay& active) {
  if (is_preparing_ || active.bytes() < arena_block_bytes / 2) return;
  if (!spares_->is_empty()) return;
  is_preparing_ = true;
  worker_.submit([spares = spares_]() { spares->add_touched(); },
                 lifeline_.guard([this]() { is_preparing_ = false; }));
}

void OverlayMemory::release(std::function<void()> then) {
  worker_.submit(
      [spares = spares_, then = std::move(then)]() {
        spares->keep({});
        if (then) then();
      },
      []() {});
}

}  // namespace coterie
