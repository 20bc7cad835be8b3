#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "tools/coterie/files/choice.h"
#include "tools/coterie/files/rows.h"

namespace coterie::tool {

/// Converts the rows of a CSV or TSV file to records.
class Columns {
 public:
  /// Use this constructor for a file that has no rows.
  Columns() = default;
  /// Decides which columns hold the key, the sort key and the value. `first` is the first row of
  /// the table. Error: `invalid_argument` if a column does not exist, or if it is unclear which
  /// ones are meant.
  [[nodiscard]] static Result<Columns> choose(const FileChoice& choice, Format format,
                                              const Row& first);

  /// Returns true if the first row contains the names of the columns, and not a record.
  [[nodiscard]] bool has_header() const { return has_header_; }
  /// Returns a note for the user if the file's layout was ambiguous and had to be guessed.
  /// Otherwise returns an empty string.
  [[nodiscard]] const std::string& note() const { return note_; }

  /// Converts `row` to a record, possibly moving its fields out. If the row is invalid, fails with
  /// `invalid_argument` and a message that says why.
  [[nodiscard]] Result<FileRecord> record(Row& row) const;

  /// Returns advice if a column is stored as JSON text, but has only numbers in `rows`. Otherwise
  /// returns an empty string.
  [[nodiscard]] std::string number_advice(std::span<const Row> rows) const;

 private:
  Result<void> find(const FileChoice& choice);
  Result<void> find_numbers(const FileChoice& choice);
  Result<void> guess(Format format);
  /// Each name may also be a list with commas.
  [[nodiscard]] Result<std::vector<std::size_t>> indexes_of(const std::optional<std::string>& first,
                                                            std::vector<std::string> names) const;
  [[nodiscard]] Result<std::size_t> index_of(const std::string& column) const;
  [[nodiscard]] std::optional<std::size_t> named(const std::string& name) const;
  [[nodiscard]] Result<Bytes> as_json(const Row& row) const;

  bool has_header_ = false;
  std::string note_;
  // The names in the header, or the fields of the first row if there is no header.
  std::vector<std::string> names_;
  /// True if the rows have the form that `coterie export` writes: a key and a value, or a key, a
  /// sort key and a value.
  bool is_exported_ = false;
  bool has_names_ = false;       // from the header or from the user
  bool has_object_ids_ = false;  // a field may be ObjectId(...) of MongoDB
  std::vector<std::size_t> key_ = {0};
  std::vector<std::size_t> sort_key_;
  std::vector<std::size_t> numbers_;
  // The index of the column that holds the value, or nullopt if the whole row is stored as a JSON
  // value.
  std::optional<std::size_t> value_;
};

}  // namespace coterie::tool
