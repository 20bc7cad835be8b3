#include "ring/plan/disk_need.h"

#include <algorithm>

#include "base/limits.h"

namespace coterie::plan {
namespace {

// A log needs one segment for new writes, and one in reserve so that data can still be erased when
// the disk is full.
constexpr std::uint64_t segments_at_rest = 2;
// Writes go to one overlay while a checkpoint moves the other one into the table.
constexpr std::uint64_t overlays = 2;
constexpr std::uint64_t spare_part = 8;  // the spare disk space is 1/8 of the data size

}  // namespace

DiskNeed disk_need(std::uint64_t data_bytes, std::uint32_t shards, bool has_logs) {
  DiskNeed out{.data_bytes = data_bytes, .spare_bytes = data_bytes / spare_part};
  if (data_bytes == 0 || shards == 0) return out;
  const std::uint64_t in_log =
      std::min<std::uint64_t>(data_bytes / shards, overlays * limits::overlay_bytes);
  std::uint64_t segments = in_log / limits::log_segment_bytes + 1;
  if (!has_logs) segments += segments_at_rest;
  out.log_bytes = shards * segments * limits::log_segment_bytes;
  return out;
}

}  // namespace coterie::plan
