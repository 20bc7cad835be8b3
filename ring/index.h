#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace coterie {

/// As a field of an index, this stands for the value itself, such as the members of a set.
inline constexpr std::string_view whole_value_field = ".";

/// Says how the entries of an index hold their terms. Nodes encrypt values, but not entries. The
/// numeric values are part of the epoch's encoding.
enum class TermForm : std::uint8_t {
  plain = 0,   ///< readable; a node that encrypts its data does not keep such an index
  shown = 1,   ///< readable, and the operator has allowed that on nodes that encrypt
  hashed = 2,  ///< as keyed hashes, so the index finds only equal values
};

/// The definition of an index (docs/internals/indexes.md).
struct Index {
  std::uint64_t id = 0;  ///< never reused
  std::string name;
  std::vector<std::string> fields;  ///< each is a path, such as "address.city"
  TermForm form = TermForm::plain;

  bool operator==(const Index&) const = default;
};

}  // namespace coterie
