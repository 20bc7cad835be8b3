#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"

namespace coterie::tool {

/// A row of a CSV or TSV file. It spans several lines if a quoted field contains line breaks.
struct Row {
  std::uint64_t line = 0;
  std::vector<Bytes> fields;
  /// Why the row is invalid; empty if it is valid.
  std::string problem;
};

/// Reads the rows of a CSV or TSV file, skipping empty ones.
class Rows {
 public:
  virtual ~Rows() = default;
  /// Reads the next row. Returns false at the end of the file. Errors from Lines::next() are passed
  /// on, and no more rows can be read after an error.
  [[nodiscard]] virtual Result<bool> next(Row& row) = 0;
};

}  // namespace coterie::tool
