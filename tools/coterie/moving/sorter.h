#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>

#include "base/bytes.h"
#include "tools/coterie/changes/database.h"

namespace coterie::tool {

/// Sorts texts by their bytes. If they need more than `memory_bytes`, they move to a temporary
/// file. The functions fail with `io` if that file cannot be written.
class Sorter {
 public:
  explicit Sorter(std::size_t memory_bytes) : memory_bytes_(memory_bytes) {}

  /// After the first take(), do not call this until take() has returned nullopt.
  [[nodiscard]] Result<void> add(Bytes text);
  /// Removes the lowest text and returns it. Returns nullopt if none is left.
  [[nodiscard]] Result<std::optional<Bytes>> take();

 private:
  Result<void> spill();

  std::size_t memory_bytes_;
  std::size_t added_bytes_ = 0;
  std::multiset<Bytes> texts_;  // empty while there is a file
  std::optional<Database> file_;
  std::int64_t taken_rows_ = 0;
};

}  // namespace coterie::tool
