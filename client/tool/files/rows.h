#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"

namespace coterie::tool {

/// A row of a CSV or TSV file. It spans several lines if a quoted field contains line ends.
struct Row {
  std::uint64_t line = 0;
  std::vector<Bytes> fields;
  /// Why the row is invalid; empty if it is valid.
  std::string problem;
};

/// Reads the rows of a CSV or TSV file. Empty rows are left out.
class Rows {
 public:
  virtual ~Rows() = default;
  /// Reads the next row. Returns false at the end. Errors: those of Lines::next(). After an error,
  /// nothing more can be read.
  [[nodiscard]] virtual Result<bool> next(Row& row) = 0;
};

}  // namespace coterie::tool
