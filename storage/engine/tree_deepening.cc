#include "storage/engine/tree_deepening.h"

#include <utility>

namespace coterie {

TreeDeepening::TreeDeepening(ShardTrees& trees, ShardTrees::Scan scan, PrefetchPool* pages,
                             const Clock& clock, Timers& timers)
    : trees_(trees),
      scan_(std::move(scan)),
      pages_(pages),
      clock_(clock),
      pause_(timers, [this]() { step(); }),
      patience_(timers, [this]() { on_change(); }) {}

void TreeDeepening::step() {
  auto page = trees_.next_page();
  if (!page || pages_ == nullptr || !pages_->is_cold()) return deepen();
  fetch(*std::move(page));
}

/// Has worker threads load the next records from disk, and then continues to rebuild the Merkle
/// tree with them. If the workers refuse or take too long, the step is tried again after
/// limits::request_deadline_default.
void TreeDeepening::fetch(Wanted page) {
  constexpr Duration patience = limits::request_deadline_default;
  patience_.start(patience);
  (void)pages_->fetch({std::move(page)}, clock_.now() + patience, lifeline_.guard([this]() {
    patience_.cancel();
    pause_.cancel();
    deepen();
  }));
}

void TreeDeepening::deepen() {
  // If adding levels to a Merkle tree fails, do not retry here. The next append to the log will
  // notice that the tree is still too shallow.
  if (trees_.deepen(scan_)) on_change();
  if (pages_ != nullptr) pages_->look();
}

}  // namespace coterie
