#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "base/bytes.h"

/// The compact lists inside of a dump. Their items are strings or integers.
namespace coterie::redis::dump {

/// Receives each item. An integer arrives as its decimal digits.
using TakeItem = std::function<void(BytesView)>;

// These functions return false if the bytes are malformed.
[[nodiscard]] bool read_listpack(BytesView bytes, const TakeItem& take);
[[nodiscard]] bool read_ziplist(BytesView bytes, const TakeItem& take);
[[nodiscard]] bool read_integer_set(BytesView bytes, const TakeItem& take);

class ListpackWriter {
 public:
  void text(BytesView item);
  void integer(std::int64_t item);
  [[nodiscard]] Bytes finish() const;

 private:
  void end_item(std::size_t begin);

  Bytes items_;
  std::size_t count_ = 0;
};

}  // namespace coterie::redis::dump
