#pragma once

#include <string>

namespace coterie::admin_tool {

/// Returns the lines of `status` about the file store, or none if the cluster has no files.
[[nodiscard]] std::string file_lines(const std::string& status_document, bool use_color);

}  // namespace coterie::admin_tool
