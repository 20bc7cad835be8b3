#pragma once

#include <string>
#include <vector>

#include "base/env/posix/file_descriptor.h"
#include "tools/coterie/collect/source.h"
#include "tools/coterie/outage.h"

namespace coterie::tool {

/// Keeps the input that cannot be stored: in the file of --rejects, or else on standard error.
class Rejects {
 public:
  /// `path` may be empty.
  [[nodiscard]] static Result<Rejects> open(const std::string& path);

  /// Reports the items that have a problem. Their text is durable in the file after a success, and
  /// is on standard error after a failure. A command that follows waits for room on the disk.
  [[nodiscard]] Result<void> keep(const std::vector<Item>& items, const Patience& patience);

 private:
  std::string path_;
  FileDescriptor file_;
};

}  // namespace coterie::tool
