#pragma once

#include <span>

#include "tools/coterie/files/rows.h"

namespace coterie::tool {

inline constexpr const char* title_warning =
    "the first line looks like a title, but is stored as a record. To leave it out, add --header "
    "or --skip-lines; --no-header says that it is a record";

/// Returns true if `first` seems to name the columns. Either it has usual names such as "id", or it
/// has a word above a column in which all rows `below` have digits.
[[nodiscard]] bool looks_like_title(const Row& first, std::span<const Row> below);

}  // namespace coterie::tool
