#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/limits/index_limits.h"
#include "node/index/json_fields.h"
#include "node/index/status.h"
#include "ring/index.h"

namespace coterie::index {

/// The encoded values that one JSON value, map or set has in each field of an index. They come in
/// *rows*, and each combination of the values in one row is a term. There is one row, or with
/// Index::same_element one for each element. A field after the first that has no value has null.
struct FieldValues {
  using Row = std::array<std::vector<Bytes>, limits::index_fields>;

  Row common = {};                 ///< for all rows in which an element has no value in the field
  std::vector<Row> elements = {};  ///< these have only the fields within the array
  std::array<Content, limits::index_fields> contents = {};

  /// Reads the first `fields` fields of the parsed value.
  [[nodiscard]] static FieldValues of(const JsonFields& json, const Index& index,
                                      std::size_t fields);
  /// Adds a text of a map or a set to a field. Call finish() afterwards.
  void add_text(const Index& index, std::size_t field, BytesView text);
  /// Sorts the common values, and gives null to the fields that need it.
  void finish(std::size_t fields);

  [[nodiscard]] std::size_t rows() const { return std::max<std::size_t>(elements.size(), 1); }
  /// Returns the values of a field in a row. They ascend.
  [[nodiscard]] std::span<const Bytes> at(std::size_t row, std::size_t field) const {
    return row < elements.size() && !elements[row].at(field).empty() ? elements[row].at(field)
                                                                     : common.at(field);
  }

  /// Returns true if one of the common fields is null.
  [[nodiscard]] bool has_null() const;
  /// Returns true if the first `fields` fields give too many terms for one value.
  [[nodiscard]] bool is_wide(std::size_t fields) const;
  /// Adds the terms of the first `fields` fields as the entries of this index hold them.
  void add_entry_terms(const Index& index, std::size_t fields, std::vector<Bytes>& terms) const;
};

/// The terms of one JSON value may have this many bytes in all. Long fields count as cut.
inline constexpr std::size_t term_bytes_most = 512U << 10;
/// So many terms are allowed, however long they are.
inline constexpr std::size_t longest_terms_most = term_bytes_most / limits::index_entry_term_bytes;

}  // namespace coterie::index
