#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace coterie::admin_tool {

enum class Color : std::uint8_t { none, good, warning, bad, faint };

/// Returns `text` wrapped in terminal color codes, or unchanged if `use_color` is false.
[[nodiscard]] std::string painted(const std::string& text, Color color, bool use_color);

struct Cell {
  std::string text;
  Color color = Color::none;
};

/// Returns the cell for the gossip state of a node.
[[nodiscard]] Cell state_cell(const std::string& state);

/// Formats a table with headings. Numbers are aligned to the right, and everything else to the
/// left.
class Table {
 public:
  struct Column {
    std::string heading;
    bool is_number = false;
  };
  explicit Table(std::vector<Column> columns) : columns_(std::move(columns)) {}
  /// Adds a row, which must have a cell for each column.
  void add(std::vector<Cell> row) { rows_.push_back(std::move(row)); }
  [[nodiscard]] bool empty() const { return rows_.empty(); }
  /// Returns the table as text. Columns that are empty in all rows are left out. Every line ends
  /// with a newline, and no line ends with blanks.
  [[nodiscard]] std::string text(bool use_color) const;

 private:
  std::vector<Column> columns_;
  std::vector<std::vector<Cell>> rows_;
};

/// Formats a number like "117,659".
[[nodiscard]] std::string with_commas(std::uint64_t number);
/// Formats a count, for example as "1 partition" or "1,024 partitions".
[[nodiscard]] std::string counted(std::uint64_t count, const char* thing);
/// Formats a number with this many digits after the decimal point.
[[nodiscard]] std::string with_digits(double value, int digits);
/// Formats a size, for example as "33.6 MB", with at most three digits before the decimal point.
[[nodiscard]] std::string bytes_text(std::uint64_t bytes);
/// Formats a duration, for example as "0.42 ms", "13 ms" or "2.1 s".
[[nodiscard]] std::string milliseconds_text(double ms);
/// Formats a duration, for example as "12 s", "5 min", "3 h" or "12 d".
[[nodiscard]] std::string seconds_text(std::uint64_t seconds);

}  // namespace coterie::admin_tool
