#pragma once

#include <cstdint>
#include <expected>
#include <optional>

#include "node/ports/redis/commands/command.h"

/// Commands on a whole database, such as SCAN, take two steps: they run on each register
/// separately, and then the code in node/ports/redis merges the answers. This file declares what
/// both steps need.
namespace coterie::redis {

/// The number of bits in a SCAN cursor that give the position within a register. They are the top
/// bits of the next key's hash.
inline constexpr unsigned register_cursor_bits = 21;

inline constexpr BytesView too_many_keys = "ERR there are too many keys for one answer; use SCAN";

/// With this TYPE, the SCAN of a register returns the keys that expire. INFO uses it.
inline constexpr BytesView expiring_type = "with expiry";

/// The arguments of SCAN.
struct KeySearch {
  std::uint64_t cursor = 0;
  std::size_t count = 10;
  Bytes pattern = "*";
  std::optional<Bytes> type = {};

  /// Parses the arguments of SCAN. On failure, returns the error message for the client.
  [[nodiscard]] static std::expected<KeySearch, BytesView> read(Words words);
  [[nodiscard]] bool wants(BytesView key, Type held) const;
};

/// Returns true if the arguments are valid for FLUSHDB or FLUSHALL.
[[nodiscard]] bool is_valid_flush(Words words);
/// Writes the answer of TIME.
void write_time(Reply& reply, std::uint64_t now_ms);

}  // namespace coterie::redis
