#pragma once

#include <cstdint>

#include "base/env/worker.h"
#include "base/lifeline.h"
#include "storage/table/table.h"

namespace coterie {

/// Makes the table take disk space before it needs it. So the next checkpoints and some deletes
/// fit, whoever fills the disk meanwhile. Call all methods on the shard's event loop.
class TableRoom {
 public:
  /// Does nothing if `delete_room_bytes` is 0.
  TableRoom(Table& table, Worker& checkpoint, std::uint64_t delete_room_bytes)
      : table_(table), worker_(checkpoint), delete_room_bytes_(delete_room_bytes) {}
  TableRoom(const TableRoom&) = delete;
  TableRoom& operator=(const TableRoom&) = delete;

  /// Asks the table for more room if the overlays have outgrown it, or after renew().
  void update(std::uint64_t overlay_bytes);
  /// Call this when the table may have used its room, or the disk may have new free space.
  void renew() { asked_bytes_ = 0; }

 private:
  Table& table_;
  Worker& worker_;
  const std::uint64_t delete_room_bytes_;
  std::uint64_t overlay_bytes_ = 0;
  std::uint64_t asked_bytes_ = 0;
  bool is_asking_ = false;
  Lifeline lifeline_;
};

}  // namespace coterie
