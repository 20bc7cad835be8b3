#include "storage/engine/store_health.h"

#include <algorithm>

namespace coterie {

void StoreHealth::enter(StoreState state, std::string reason) {
  state_ = state;
  reason_ = std::move(reason);
}

bool StoreHealth::update(const Committer& committer, const Checkpointer& checkpointer) {
  if (state_ == StoreState::stopped) return false;
  if (const auto& failure = committer.failure()) {
    stop("the log could not be written, so the shard has stopped: " + failure->message);
  } else if (const auto& failed = checkpointer.failure()) {
    stop("a checkpoint failed, so the shard has stopped: " + failed->message);
  } else if (const auto& full = committer.full()) {
    enter(StoreState::read_only, "the disk is full: " + full->message);
  } else if (const auto& no_room = checkpointer.full()) {
    enter(StoreState::read_only, "there is no room for a checkpoint: " + no_room->message);
  } else if (is_table_nearly_full()) {
    enter(StoreState::read_only,
          "the disk or the LMDB map is full, except for the space that is reserved for deletes");
    return true;
  } else {
    enter(StoreState::healthy, "");
  }
  return false;
}

bool StoreHealth::is_table_nearly_full() const {
  constexpr std::uint64_t part = 8;
  const auto free = table_.free_bytes();
  // An eighth of the table's capacity (used plus free bytes). Dividing before adding avoids an
  // overflow.
  const auto whole = free / part + table_.used_bytes() / part;
  // Leave room for checkpointing the overlay. LMDB's pages are about two thirds full, so new data
  // takes one and a half times its size.
  return free < std::max(std::min(table_reserve_bytes_, whole), data_.overlay_bytes() * 3 / 2);
}

}  // namespace coterie
