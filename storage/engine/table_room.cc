#include "storage/engine/table_room.h"

namespace coterie {

void TableRoom::update(std::uint64_t overlay_bytes) {
  overlay_bytes_ = overlay_bytes;
  // In the worst case, a value fills only half of its pages.
  const std::uint64_t needed_bytes = delete_room_bytes_ + 2 * overlay_bytes;
  if (delete_room_bytes_ == 0 || is_asking_ || needed_bytes <= asked_bytes_) return;
  // Ask for more than is needed, so that most writes cause no work.
  asked_bytes_ = needed_bytes + delete_room_bytes_ / 4;
  is_asking_ = true;
  worker_.submit([&table = table_, bytes = asked_bytes_,
                  is_at_rest = overlay_bytes == 0] { table.set_aside(bytes, is_at_rest); },
                 lifeline_.guard([this] {
                   is_asking_ = false;
                   update(overlay_bytes_);
                 }));
}

}  // namespace coterie
