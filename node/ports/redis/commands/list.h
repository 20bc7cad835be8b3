#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <utility>

#include "node/ports/redis/commands/arguments.h"
#include "node/ports/redis/commands/command.h"

namespace coterie::redis {

/// A Redis list. Each element is stored under a key that only determines its order. These keys are
/// variable-length sequences of 64-bit digits, so a new key always fits between two others, and no
/// element ever has to move.
class List {
 public:
  explicit List(Elements elements) : elements_(std::move(elements)) {}
  /// Opens the list stored at `key`. Returns nullopt if that makes the command fail, for example
  /// because the key holds another type (see Invocation::open()).
  [[nodiscard]] static std::optional<List> open(Invocation& call, BytesView key) {
    return std::optional<List>(call.open(key, Type::list));
  }

  [[nodiscard]] std::size_t size() const { return elements_.size(); }
  [[nodiscard]] bool empty() const { return elements_.empty(); }
  [[nodiscard]] BytesView at(std::size_t index) const { return elements_.at(index).value; }
  /// Call this before a walk over these elements.
  void want(Slice slice) const { elements_.want(slice.first, slice.count); }
  /// Like want(), if the walk may end early. The elements do not count towards the request's limit.
  void may_want(Slice slice) const { elements_.want(slice.first, slice.count, SIZE_MAX); }
  void want_all() const { want({.first = 0, .count = size()}); }

  /// Adds the elements of a list that is empty.
  void fill(std::span<const BytesView> values);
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
