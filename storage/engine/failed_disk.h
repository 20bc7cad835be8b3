#pragma once

#include <memory>
#include <string>

#include "base/env/file.h"
#include "storage/table/table.h"

namespace coterie {

/// Takes the place of the files of a shard that cannot be opened. An empty store can open on it,
/// and then stops at its first write, as on a disk that has just failed. Nothing is stored.
class FailedDisk {
 public:
  FailedDisk();
  FailedDisk(const FailedDisk&) = delete;
  FailedDisk& operator=(const FailedDisk&) = delete;
  ~FailedDisk();

  [[nodiscard]] FileSystem& files();
  [[nodiscard]] Table& table();
  /// Lets all later writes and syncs fail with this message. Call this once, when the store is
  /// open.
  void fail_with(std::string why);

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace coterie
