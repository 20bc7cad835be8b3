#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "base/bytes.h"
#include "redis_formats/dump/dump_format.h"

/// The compact lists inside of a dump. Their items are strings or integers.
namespace coterie::redis::dump {

/// Receives each item. An integer arrives as its decimal digits.
using TakeItem = std::function<void(BytesView)>;

// These functions return false if the bytes are malformed.
[[nodiscard]] bool read_listpack(BytesView bytes, const TakeItem& take);
[[nodiscard]] bool read_ziplist(BytesView bytes, const TakeItem& take);
[[nodiscard]] bool read_integer_set(BytesView bytes, const TakeItem& take);

/// Returns true if the two kinds of listpacks differ in how they hold this text.
[[nodiscard]] bool is_packed_differently(BytesView text);

class ListpackWriter {
 public:
  explicit ListpackWriter(Listpacks kind) : kind_(kind) {}

  void text(BytesView item);
  void integer(std::int64_t item);
  [[nodiscard]] Bytes finish() const;

 private:
  void end_item(std::size_t begin);

  Listpacks kind_;
  Bytes items_;
  std::size_t count_ = 0;
};

}  // namespace coterie::redis::dump
