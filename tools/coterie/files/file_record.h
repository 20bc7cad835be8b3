#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "client/results.h"

namespace coterie::tool {

/// A record of a file that is imported, exported or compared.
struct FileRecord {
  Bytes key;
  Bytes sort_key;
  Bytes value;
  /// When the value expires, in milliseconds since 1970. 0 means never.
  std::uint64_t expires_ms = 0;
  /// Empty, unless the fields above are Redis data. Then it says how that is stored
  /// (redis_lines.h).
  std::string stored{};
  /// For an element of a Redis collection: when the collection's key expires. 0 means never.
  std::uint64_t owner_expires_ms = 0;
  /// Says how `value` is encoded, as in client::Sibling.
  client::ValueType type = client::ValueType::text;

  bool operator==(const FileRecord&) const = default;
};

/// Begins the fourth field of a TSV line with a counter, a set or a map. The type's name follows.
inline constexpr std::string_view tsv_type_prefix = "merge:";

enum class Format : std::uint8_t { tsv, csv, json_lines };

}  // namespace coterie::tool
