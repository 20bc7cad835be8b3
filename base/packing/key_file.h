#pragma once

#include <array>
#include <string_view>
#include <vector>

#include "base/error.h"

namespace coterie {

using SecretKey = std::array<unsigned char, 32>;

/// Parses the text of a key file. Each line has one key of 32 bytes, as 64 hexadecimal digits or in
/// Base64. Empty lines and lines that begin with # are skipped. The first key encrypts, and all of
/// them may decrypt. Errors: invalid_argument; the message never shows a key.
[[nodiscard]] Result<std::vector<SecretKey>> parse_key_file(std::string_view text);

}  // namespace coterie
