#pragma once

#include <array>
#include <cstddef>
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

/// Says how an index reads the values of a field. The numeric values are part of the epoch's
/// encoding.
enum class FieldType : std::uint8_t {
  any = 0,     ///< texts, numbers and truth values, as they are
  number = 1,  ///< numbers, and texts that spell one
  time = 2,    ///< texts with a date, or with a date and a time
  nocase = 3,  ///< like `any`, but texts ignore case and Unicode's forms
};
/// The names of the values of FieldType, in their order.
inline constexpr std::array<std::string_view, 4> field_type_names = {"any", "number", "time",
                                                                     "nocase"};

/// The definition of an index (docs/internals/indexes.md).
struct Index {
  std::uint64_t id = 0;  ///< never reused
  std::string name;
  std::vector<std::string> fields;  ///< each is a path, such as "address.city"
  TermForm form = TermForm::plain;
  std::vector<FieldType> types = {};  ///< one for each field; empty if all have the type `any`
  /// If not empty, the path of an array. The fields within it come from one element at a time.
  std::string same_element = {};
  /// If false, entries round integers beyond 64 bits, as the nodes of 0.4 expect.
  bool has_exact_entries = false;

  [[nodiscard]] FieldType type_of(std::size_t field) const {
    return types.empty() ? FieldType::any : types.at(field);
  }
  /// Returns true if the field lies within the array `same_element`.
  [[nodiscard]] bool is_in_element(std::size_t field) const {
    const std::string_view path = fields.at(field);
    return !same_element.empty() && path.starts_with(same_element) &&
           path.substr(same_element.size()).starts_with('.');
  }
  /// Returns true if the nodes of 0.4 can keep such an index.
  [[nodiscard]] bool is_simple() const { return types.empty() && same_element.empty(); }
  bool operator==(const Index&) const = default;
};

}  // namespace coterie
