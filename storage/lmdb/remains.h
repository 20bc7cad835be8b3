#pragma once

#include <memory>
#include <string>

#include "storage/runs/sorted_files.h"

namespace coterie::lmdb {

/// See SortedFiles::open_remains(). LMDB reaches a leaf only through the file's first pages and its
/// branch pages. This function looks at every page instead, so it needs none of those.
[[nodiscard]] Result<std::shared_ptr<const runs::SortedFile>> open_remains(const std::string& path);

}  // namespace coterie::lmdb
