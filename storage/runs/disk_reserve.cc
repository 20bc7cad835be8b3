#include "storage/runs/disk_reserve.h"

#include <algorithm>

#include "storage/runs/run_limits.h"

namespace coterie::runs {
namespace {

std::uint64_t beyond(std::uint64_t all, std::uint64_t part) {
  return all - std::min(all, part);
}

}  // namespace

DiskReserve::DiskReserve(FileSystem& files, std::string path)
    : files_(files), path_(std::move(path)) {
  if (auto file = files_.open(path_, FileSystem::Mode::read_write)) {
    file_ = *std::move(file);
    held_bytes_ = wanted_bytes_ = file_->size().value_or(0);
  }
}

void DiskReserve::resize(std::uint64_t bytes) {
  if (bytes == held_bytes_) return;
  if (file_ == nullptr) file_ = files_.open(path_, FileSystem::Mode::create).value_or(nullptr);
  if (file_ == nullptr) return;
  (void)(bytes > held_bytes_ ? file_->preallocate(bytes) : file_->truncate(bytes));
  held_bytes_ = file_->size().value_or(0);
}

void DiskReserve::want(std::uint64_t bytes, bool gives_back) {
  wanted_bytes_ = bytes;
  const bool is_far_beyond = held_bytes_ > bytes + bytes / 4;
  if (gives_back && is_far_beyond && files_.free_bytes().value_or(0) > 2 * bytes) resize(bytes);
  refill();
}

void DiskReserve::lend(std::uint64_t bytes) {
  const std::uint64_t free = files_.free_bytes().value_or(0);
  if (!has_found_no_room_ && free >= bytes + limits::small_files_bytes) return;
  const std::uint64_t held = held_bytes_;
  if (lent_bytes_ == 0) not_ours_bytes_ = std::min(free, limits::small_files_bytes);
  resize(beyond(held, has_found_no_room_ ? 2 * bytes : bytes));
  lent_bytes_ += beyond(held, held_bytes_);
}

void DiskReserve::refill() {
  const std::uint64_t held = held_bytes_;
  if (held >= wanted_bytes_ && lent_bytes_ == 0) return;
  const std::uint64_t free = files_.free_bytes().value_or(0);
  // If the reserve is nearly empty, deletes have no room. The reserve may then take most of the
  // space that is normally kept for the node's small files.
  const std::uint64_t urgent = std::min(beyond(limits::small_files_bytes / 2, held),
                                        beyond(free, limits::small_files_bytes / 4));
  const std::uint64_t more = std::min(beyond(wanted_bytes_, held),
                                      std::max(urgent, beyond(free, limits::small_files_bytes)));
  resize(held + std::max(more, std::min(lent_bytes_, beyond(free, not_ours_bytes_))));
  lent_bytes_ = beyond(lent_bytes_, beyond(held_bytes_, held));
  if (held_bytes_ >= wanted_bytes_) lent_bytes_ = 0;
}

}  // namespace coterie::runs
