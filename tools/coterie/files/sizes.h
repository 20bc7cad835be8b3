#pragma once

#include <cstddef>

#include "base/limits.h"

namespace coterie::tool {

/// The maximum length of a record in a file. It allows for JSON escaping, which may turn one byte
/// into six characters.
inline constexpr std::size_t record_text_most =
    6 * (limits::value_bytes_most + limits::key_bytes) + 1024;

/// The maximum length of a JSON object that wraps a list of records, without that list.
inline constexpr std::size_t wrapper_bytes_most = 1U << 20;

}  // namespace coterie::tool
