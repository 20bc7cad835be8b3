#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>

#include "tools/coterie/files/csv_parser.h"
#include "tools/coterie/files/csv_shape.h"
#include "tools/coterie/files/lines.h"
#include "tools/coterie/files/rows.h"

namespace coterie::tool {

/// Reads the rows of a CSV file (RFC 4180). A field may be in quotation marks. A quotation mark
/// inside such a field is written twice.
class CsvRows final : public Rows {
 public:
  /// If `goes_on` is true, text that is not CSV gives a row with a problem instead of an error.
  CsvRows(Text& text, const CsvShape& shape, bool goes_on)
      : text_(text),
        shape_(shape),
        goes_on_(goes_on),
        lines_(text),
        parser_(std::make_unique<CsvParser>(shape.separator, shape.has_blanks)) {}
  [[nodiscard]] Result<bool> next(Row& row) override;

  // CsvParser calls add_field() for each field, and end_row() after each row.
  void add_field(std::string_view field) { row_.fields.emplace_back(field); }
  void end_row();

 private:
  struct Line {
    std::string whole;
    std::size_t text_size = 0;
    std::uint64_t number = 0;
  };

  Result<void> read_line();
  /// Returns why the line is not CSV, or an empty string.
  std::string parse(const Lines::Line& line);
  Result<void> give_up_row(const std::string& why);

  const Text& text_;
  CsvShape shape_;
  bool goes_on_;
  Lines lines_;
  std::unique_ptr<CsvParser> parser_;
  Row row_;               // the row that is being read
  std::size_t size_ = 0;  // the total length of the fields in `row_` so far
  // The lines of `row_` after its first one. If the row turns out to be bad, its first line may
  // only lack a closing quotation mark, so these lines are read again.
  std::deque<Line> further_;
  std::deque<Line> again_;
  std::deque<Row> ready_;
  bool is_at_end_ = false;
};

}  // namespace coterie::tool
