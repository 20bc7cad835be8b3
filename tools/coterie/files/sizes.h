#pragma once

#include <cstddef>

#include "base/limits.h"

namespace coterie::tool {

/// The maximum length of a record in a file. It allows for JSON escaping, which may turn one byte
/// into six characters.
inline constexpr std::size_t record_text_most =
    6 * (limits::value_bytes_most + limits::key_bytes) + 1024;

}  // namespace coterie::tool
