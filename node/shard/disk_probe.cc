#include "node/shard/disk_probe.h"

#include <memory>

namespace coterie {
namespace {

constexpr unsigned probe_after_reports = 2;

/// A sync without a write may never reach the disk.
Result<void> write_and_sync(FileSystem& files, const std::string& path) {
  auto file = files.open(path, FileSystem::Mode::read_write);
  if (!file) file = files.open(path, FileSystem::Mode::create);
  if (!file) return std::unexpected(file.error());
  if (auto wrote = (*file)->write_at(0, "probe\n"); !wrote) return wrote;
  return (*file)->sync();
}

}  // namespace

DiskReport DiskProbe::report() {
  const StoreStatus status = store_.status();
  const DiskReport out{.syncs = status.syncs + probes_,
                       .has_failed = status.state == StoreState::stopped,
                       .is_full = status.state == StoreState::read_only};
  if (std::exchange(reported_syncs_, out.syncs) != out.syncs) {
    quiet_reports_ = 0;
  } else if (++quiet_reports_ >= probe_after_reports && !is_probing_ && !out.has_failed) {
    probe();
  }
  return out;
}

void DiskProbe::probe() {
  is_probing_ = true;
  const auto result = std::make_shared<Result<void>>();
  commit_.submit([&files = files_, path = path_, result] { *result = write_and_sync(files, path); },
                 lifeline_.guard([this, result] {
                   is_probing_ = false;
                   ++probes_;
                   if (*result || result->error().code == ErrorCode::read_only) return;
                   // Only the store decides whether the disk has failed, so its log must be
                   // written. This key never exists.
                   Write nothing{.space = Space::meta, .key = "?"};
                   if (store_.append({&nothing, 1})) store_.request_sync();
                 }));
}

}  // namespace coterie
