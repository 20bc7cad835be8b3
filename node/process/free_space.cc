#include "node/process/free_space.h"

#include <chrono>
#include <memory>

namespace coterie {

FreeSpace::FreeSpace(UvLoop& loop, const FileSystem& files)
    : clock_(loop.clock()),
      files_(files),
      alarm_(loop.timers(), [this] { measure(); }),
      worker_(loop, "free space") {
  note(files_.free_bytes().value_or(UINT64_MAX));
}

std::uint64_t FreeSpace::bytes() {
  if (clock_.now() >= fresh_until_) measure();
  return bytes_;
}

void FreeSpace::measure() {
  alarm_.cancel();
  fresh_until_ = Instant::max();
  const auto measured = std::make_shared<std::uint64_t>();
  worker_.submit(
      [&files = files_, measured] { *measured = files.free_bytes().value_or(UINT64_MAX); },
      [this, measured] { note(*measured); });
}

void FreeSpace::note(std::uint64_t bytes) {
  bytes_ = bytes;
  fresh_until_ = clock_.now() + std::chrono::milliseconds(100);
  alarm_.start(std::chrono::seconds(1));
}

}  // namespace coterie
