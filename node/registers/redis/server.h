#pragma once

#include <cstdint>
#include <expected>
#include <optional>

#include "node/registers/redis/command.h"

/// Commands on a whole database, such as SCAN, run on each register separately, and node/redis
/// joins the answers. This file declares what both steps need.
namespace coterie::redis {

/// The width of a cursor within a register. The cursor holds the top bits of the next key's hash.
inline constexpr unsigned register_cursor_bits = 21;

inline constexpr BytesView too_many_keys = "ERR there are too many keys for one answer; use SCAN";

/// The arguments of SCAN.
struct KeySearch {
  std::uint64_t cursor = 0;
  std::size_t count = 10;
  Bytes pattern = "*";
  std::optional<Bytes> type = {};

  /// Parses the arguments of SCAN. An error is a text for the client.
  [[nodiscard]] static std::expected<KeySearch, BytesView> read(Words words);
  [[nodiscard]] bool wants(BytesView key, Type held) const;
};

/// Returns true if FLUSHDB or FLUSHALL take these words.
[[nodiscard]] bool is_valid_flush(Words words);
/// Writes the answer of TIME.
void write_time(Reply& reply, std::uint64_t now_ms);

}  // namespace coterie::redis
