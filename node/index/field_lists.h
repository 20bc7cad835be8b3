#pragma once

#include <cstddef>
#include <vector>

#include "node/index/conditions.h"

/// In a merging bucket, the fields of a map may come from different copies, so that no copy has a
/// whole term. An index there keeps one *list* of entries for each field. A *group* is the records
/// whose first fields are equal (docs/internals/indexes.md, Special cases).
namespace coterie::index {

/// The list of a later field holds this many bytes of each value.
inline constexpr std::size_t listed_value_bytes = 120;
/// A query sorts a group itself if the group's first fields have more bytes than these.
inline constexpr std::size_t group_bytes_most =
    limits::index_entry_term_bytes - listed_value_bytes - 1;

/// Returns the bytes with which terms in the list of a later field begin. An entry with an empty
/// `group` is a candidate in all groups.
[[nodiscard]] Bytes list_head(std::size_t field, BytesView group);
[[nodiscard]] Bytes list_term(std::size_t field, BytesView group, BytesView value);
/// Returns true for a term that list_term() has made.
[[nodiscard]] bool is_list_term(BytesView term);
/// Adds the terms of a JSON text to the lists of all fields. Returns false if one field alone has
/// too many values.
[[nodiscard]] bool add_list_terms(const FieldValues& values, const Index& index,
                                  std::vector<Bytes>& terms);

/// Chooses the list from which a query takes its candidates. It begins with that of the first
/// field. Within a large group, it reads the list of the next field, which has the wanted order.
class ListChoice {
 public:
  explicit ListChoice(std::size_t fields) : fields_(fields) {}

  [[nodiscard]] std::size_t field() const { return groups_.size(); }
  /// Returns the values of the fields before field().
  [[nodiscard]] BytesView group() const {
    return groups_.empty() ? BytesView() : BytesView(groups_.back().term);
  }
  /// Returns the positions in the chosen list whose entries name the records in these ranges.
  [[nodiscard]] std::vector<Interval> positions_for(const std::vector<Interval>& ranges) const;

  /// Turns to the list of the next field, for the group with this term. Returns false if the query
  /// should sort the group itself. `records` estimates its size. It is SIZE_MAX if the group has
  /// proved too large to sort.
  bool enter(BytesView term, std::size_t records);
  /// Leaves the groups that lie outside `ranges`. A *vain* get has found no result, for example
  /// because a list has named a map of another group.
  void end_round(const std::vector<Interval>& ranges, std::size_t vain_gets);
  /// Stops reading a later list if sorting the group costs fewer gets. `more_gets` is the number of
  /// gets that the list would need next. Returns true if the choice has changed.
  bool give_up(std::size_t more_gets);
  /// Returns true if the later lists have caused far more vain gets than `matches`. A query that
  /// needs no order then returns to the list of the first field.
  [[nodiscard]] bool is_wasteful(std::size_t matches) const;

 private:
  struct Group {
    Bytes term;
    std::size_t records = 0;
    std::size_t vain_gets = 0;
  };

  [[nodiscard]] BytesView listed(BytesView bound) const;

  std::size_t fields_;
  std::vector<Group> groups_;  // each lies within the one before
  Bytes given_up_;             // the term of a group that is cheaper to sort
};

}  // namespace coterie::index
