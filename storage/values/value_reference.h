#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace coterie {

/// The location of a large value in a value file. The table holds this in place of the value.
struct ValueReference {
  std::uint64_t file = 0;
  std::uint64_t offset = 0;
  std::uint64_t size = 0;
  /// See Packer::stored_outline(). Points into the encoded reference.
  BytesView outline{};

  [[nodiscard]] Bytes encode(BytesView key) const;
  /// Returns nullopt if `stored` is no reference, or a damaged one.
  [[nodiscard]] static std::optional<ValueReference> decode(BytesView key, BytesView stored);
};

/// Returns a name such as "values-00000007".
[[nodiscard]] std::string value_file_name(std::uint64_t number);
/// Returns 0 if `name` is not the name of a value file.
[[nodiscard]] std::uint64_t value_file_number(const std::string& name);

}  // namespace coterie
