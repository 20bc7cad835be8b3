#pragma once

#include <string>

namespace coterie::admin_tool {

/// Returns the lines of `status` about change feeds and their readers, or none without feeds.
[[nodiscard]] std::string feed_lines(const std::string& status_document, bool use_color);

}  // namespace coterie::admin_tool
