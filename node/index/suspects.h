#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"

namespace coterie::index {

/// The entries of one index in a linearizable bucket that may no longer be needed. A copy cannot
/// know that, because its newest write may never be chosen. So only a linearizable read decides.
///
/// For each record that next() returns, call begin_read() and then end_read().
class Suspects {
 public:
  /// What a linearizable read has found.
  struct Finding {
    std::uint64_t revision = 0;      ///< of the register
    std::span<const Bytes> entries;  ///< the keys of the entries that the value needs, sorted
  };

  void add(BytesView record, BytesView entry);
  /// Call this when the entry is written. A read that is under way then no longer erases it.
  void cancel(BytesView record, BytesView entry);

  /// Returns the record that has waited longest.
  [[nodiscard]] std::optional<Bytes> next();
  /// `revision` is that of this node's copy of the register.
  void begin_read(BytesView record, std::uint64_t revision);
  /// Returns the entries to erase now. After a failed read, pass nullopt. The record waits again if
  /// some of its suspects are undecided.
  [[nodiscard]] std::vector<Bytes> end_read(BytesView record, const std::optional<Finding>& found);

  [[nodiscard]] std::size_t size() const { return size_; }
  /// Returns the number of records that wait for a read.
  [[nodiscard]] std::size_t waiting() const { return queue_.size(); }
  auto operator<=>(const Suspects&) const = default;

 private:
  /// For each entry: the revision that a read must show. It is nullopt until a read has begun.
  using Entries = std::map<Bytes, std::optional<std::uint64_t>, std::less<>>;

  // A record is here while it is in the queue or is being read, even if it has no entries left.
  std::map<Bytes, Entries, std::less<>> records_;
  std::deque<Bytes> queue_;
  std::size_t size_ = 0;
};

}  // namespace coterie::index
