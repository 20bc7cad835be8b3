#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/error.h"
#include "base/wire/messages_indexes.h"
#include "node/index/field_values.h"
#include "node/index/terms.h"

namespace coterie::index {

/// A range of encoded values, terms or positions. It includes `from`, but not `to`.
struct Interval {
  Bytes from;
  Bytes to;

  auto operator<=>(const Interval&) const = default;
};

/// What a query demands of each field of an index.
class Conditions {
 public:
  /// Errors: invalid_argument, which names the field or the value that is wrong.
  [[nodiscard]] static Result<Conditions> of(const wire::Find& find, const Bucket& bucket,
                                             const Index& index);

  /// Returns the whole term with which these values first match in the query's order, or nullopt
  /// if they do not match. `entry_bytes` gets the length of the part that an entry holds.
  [[nodiscard]] std::optional<Bytes> first_match(const FieldValues& values,
                                                 std::size_t& entry_bytes) const;
  /// Returns the ranges of positions in which all matches lie. They ascend, and do not overlap.
  [[nodiscard]] std::vector<Interval> entry_ranges() const;
  /// Returns the terms of these entries, if the query gives an equal value for each of their
  /// fields.
  [[nodiscard]] std::vector<Bytes> named_entry_terms() const;
  /// Returns true if the index has entries only for the first of several fields.
  [[nodiscard]] bool lacks_later_fields() const { return entry_fields_ < fields_; }
  /// Returns true if the query gives an equal value for each field.
  [[nodiscard]] bool names_terms() const { return equal_fields_ == fields_; }
  /// Returns true if the terms of the entries that have this term may differ.
  [[nodiscard]] bool is_cut(BytesView entry_term) const {
    return lacks_later_fields() || entry_term.size() == limits::index_entry_term_bytes;
  }
  /// Returns true if the term holds only the first of the query's fields, because it comes from the
  /// list of one field. A term that was cut for its length does not count.
  [[nodiscard]] bool is_partial(BytesView entry_term) const {
    return has_lists_ && entry_term.size() < limits::index_entry_term_bytes &&
           bytes_of_values(entry_term, fields_) == 0;
  }
  /// Returns the number of the fields whose lists the query may read, or 0 if there are no lists.
  [[nodiscard]] std::size_t lists() const { return has_lists_ ? fields_ : 0; }
  /// Treats the index like one that has only the list of its first field.
  void drop_lists() {
    has_lists_ = false;
    entry_fields_ = 1;
  }
  [[nodiscard]] bool asks_for_null() const;
  [[nodiscard]] std::uint64_t hash(std::uint64_t seed) const;

 private:
  /// Returns the first of these values that matches in the query's order, or null.
  [[nodiscard]] const Bytes* first_allowed(std::size_t field, std::span<const Bytes> values) const;
  /// Returns the interval in which the entries of the values in `allowed` lie.
  [[nodiscard]] Interval listed(std::size_t field, const Interval& allowed) const;

  /// For each of the first fields, the values that it may have. The intervals ascend.
  std::vector<std::vector<Interval>> allowed_;
  std::size_t fields_ = 0;
  std::size_t entry_fields_ = 0;
  std::size_t equal_fields_ = 0;
  bool descends_ = false;
  bool has_lists_ = false;
  bool rounds_ = false;  // the entries round long integers, and so do the terms of the results
};

}  // namespace coterie::index
