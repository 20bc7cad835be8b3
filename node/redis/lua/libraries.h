#pragma once

#include <array>
#include <cstdint>
#include <expected>
#include <optional>
#include <vector>

#include "base/bytes.h"

/// The libraries of FUNCTION LOAD, and their stored form.
namespace coterie::redis {

/// The flags of scripts and functions. Only the first has an effect. The others allow what Coterie
/// always allows, or forbid what it never needs.
inline constexpr auto script_flags = std::to_array<BytesView>(
    {"no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"});

struct Library {
  struct Function {
    Bytes name = {};
    std::optional<Bytes> description = {};
    std::uint8_t flags = 0;  ///< bit i stands for script_flags[i]

    [[nodiscard]] bool only_reads() const { return (flags & 1) != 0; }
  };

  Bytes name = {};
  Bytes code = {};
  std::vector<Function> functions = {};
};
using Libraries = std::vector<Library>;

[[nodiscard]] Bytes encode(const Libraries& libraries);
/// Returns nullopt if the bytes are malformed. Empty bytes hold no libraries.
[[nodiscard]] std::optional<Libraries> decode_libraries(BytesView bytes);

/// Returns the name in a first line such as "#!lua name=shop", or the error for the client.
[[nodiscard]] std::expected<BytesView, Bytes> library_name_in(BytesView code);
/// Returns true if a library or function may have this name.
[[nodiscard]] bool is_valid_code_name(BytesView name);
/// Removes the text up to the next separator from `rest`, and returns it.
BytesView take_until(BytesView& rest, BytesView separators);

}  // namespace coterie::redis
