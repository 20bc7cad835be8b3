#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace coterie {

/// Reads a size such as "4096", "500MB", "1.5 GB" or "2GiB". A kB has 1,000 bytes, and a KiB 1,024.
/// Case does not matter. Returns nullopt for any other text, and for more than 2^63 bytes.
[[nodiscard]] std::optional<std::uint64_t> size_in(std::string_view text);
/// Returns a size exactly, in the largest unit that divides it: "1GB", "64KiB", "1001B".
[[nodiscard]] std::string size_text(std::uint64_t bytes);

}  // namespace coterie
