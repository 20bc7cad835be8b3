#pragma once

#include <memory>
#include <string>

#include "storage/runs/sorted_files.h"

namespace coterie::lmdb {

/// See SortedFiles::open() and SortedFiles::open_main().
[[nodiscard]] Result<std::shared_ptr<const runs::SortedFile>> open_run(const std::string& path);
[[nodiscard]] Result<runs::MainFile> open_main(const std::string& path);

}  // namespace coterie::lmdb
