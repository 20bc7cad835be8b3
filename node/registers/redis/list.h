#pragma once

#include <cstddef>
#include <optional>
#include <utility>

#include "node/registers/redis/arguments.h"
#include "node/registers/redis/command.h"

namespace coterie::redis {

/// A list. Its element keys only give the order: they are sequences of 64-bit digits, so there is
/// room between any two of them, and no element ever moves.
class List {
 public:
  explicit List(Elements elements) : elements_(std::move(elements)) {}
  /// Returns nullopt if the command has failed (Invocation::open()).
  [[nodiscard]] static std::optional<List> open(Invocation& call, BytesView key) {
    return std::optional<List>(call.open(key, Type::list));
  }

  [[nodiscard]] std::size_t size() const { return elements_.size(); }
  [[nodiscard]] bool empty() const { return elements_.empty(); }
  [[nodiscard]] BytesView at(std::size_t index) const { return elements_.at(index).value; }

  void set(std::size_t index, BytesView value) { elements_.put(elements_.at(index).key, value); }
  /// Inserts the value at `index`, which may be size().
  void insert(std::size_t index, BytesView value);
  void push(End end, BytesView value) { insert(end == End::front ? 0 : size(), value); }
  void remove(Slice slice) {
    if (slice.count != 0) elements_.remove_at(slice.first, slice.count);
  }

 private:
  Elements elements_;
};

}  // namespace coterie::redis
