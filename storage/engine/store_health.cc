#include "storage/engine/store_health.h"

#include <algorithm>

namespace coterie {
namespace {

std::string too_full_for(std::size_t bytes) {
  return "the disk is too full for a record of " + std::to_string(bytes) + " bytes";
}

}  // namespace

void StoreHealth::enter(StoreState state, std::string reason) {
  state_ = state;
  reason_ = std::move(reason);
}

void StoreHealth::update(const Committer& committer, const Checkpointer& checkpointer) {
  if (state_ == StoreState::stopped) return;
  if (const auto& failure = committer.failure()) {
    stop("the log could not be written, so the shard has stopped: " + failure->message);
  } else if (const auto& failed = checkpointer.failure()) {
    stop("a checkpoint failed, so the shard has stopped: " + failed->message);
  } else if (table_.has_new_losses()) {
    stop("a file of the table was damaged, so the shard has stopped until the node starts again");
  } else if (const auto& full = committer.full()) {
    // The log also reports `full` if an I/O error or too many open files prevent a new segment.
    const bool lacks_room = full->code == ErrorCode::read_only;
    enter(
        StoreState::read_only,
        (lacks_room ? "the disk is full: " : "the log cannot prepare a segment: ") + full->message);
  } else if (const auto& no_room = checkpointer.full()) {
    enter(StoreState::read_only, "the disk has no room for a checkpoint: " + no_room->message);
  } else if (is_table_nearly_full()) {
    enter(StoreState::read_only,
          "the disk is full, except for the space that is reserved for deletes");
  } else {
    enter(StoreState::healthy, "");
    if (has_room_for(refused_)) refused_ = {};
  }
}

Result<void> StoreHealth::check_room(std::span<const Write> writes) {
  for (const Write& write : writes) {
    if (!write.value) continue;
    if (state_ == StoreState::read_only) {
      if (needs_room(write)) return refuse(reason_);
      // The last part of the reserve is for the writes that certainly free space.
      if (write.uses_reserve && table_.free_bytes() < options_.delete_room_bytes / 3) {
        return refuse("the disk is full, including most of the space that is reserved for deletes");
      }
    }
    if (const Need need{write.value->size(), needs_room(write)}; !has_room_for(need)) {
      refused_ = need;
      return refuse(too_full_for(need.bytes));
    }
  }
  return {};
}

std::string StoreHealth::lack_of_room() const {
  if (state_ != StoreState::healthy || has_room_for(refused_)) return {};
  return too_full_for(refused_.bytes);
}

std::unexpected<Error> StoreHealth::refuse(const std::string& why) const {
  return fail(ErrorCode::read_only, options_.refusal_prefix + why);
}

bool StoreHealth::has_room_for(Need need) const {
  constexpr std::size_t page_bytes = 4096;
  const std::size_t bytes = need.bytes;
  if (bytes < page_bytes || options_.delete_room_bytes == 0) return true;
  // A batch that exceeds a segment needs a file of its own. If the disk had no room for that file,
  // all later writes would wait behind the batch, even deletes.
  const std::size_t batch_bytes = bytes + options_.batch_bytes + page_bytes;
  if (batch_bytes > options_.segment_bytes &&
      files_.free_bytes().value_or(UINT64_MAX) < batch_bytes) {
    return false;
  }
  return !need.adds_data || table_.free_bytes() >= promised_bytes(bytes);
}

/// Returns the room that the table needs for deletes, for the overlays, and for `more_bytes` of new
/// data. Values of 1 to 4 KiB fill their pages badly, so this counts data one and a half times.
std::uint64_t StoreHealth::promised_bytes(std::size_t more_bytes) const {
  return options_.delete_room_bytes + (data_.overlay_bytes() + more_bytes) * 3 / 2;
}

bool StoreHealth::is_table_nearly_full(std::uint64_t more_bytes) const {
  constexpr std::uint64_t part = 8;
  const auto free = table_.free_bytes();
  // An eighth of the table's capacity (used plus free bytes). Dividing before adding avoids an
  // overflow.
  const auto whole = free / part + (table_.used_bytes() + values_.live_bytes()) / part;
  // The store counts as full before it must refuse values of a usual size.
  const auto reserve = std::max(std::min(options_.table_reserve_bytes, whole),
                                promised_bytes(options_.delete_room_bytes / 16));
  return free < more_bytes + reserve;
}

}  // namespace coterie
