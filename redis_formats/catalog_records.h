#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.h"

/// Where the libraries of FUNCTION LOAD are stored, and in which form
/// (docs/reference/storage-formats.md, The Redis catalog).
namespace coterie::redis {

/// The sort key of a record that every catalog has.
inline constexpr BytesView catalog_presence_key = "c";
inline constexpr BytesView catalog_libraries_key = "f";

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

}  // namespace coterie::redis
