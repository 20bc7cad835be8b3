#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>

#include "base/bytes.h"

namespace coterie {

/// Remembers ranges of stored keys in which this shard has only deleted and expired records. A scan
/// jumps over such a range, so the head of a queue costs the same however many records were taken.
class DeadStretches {
 public:
  /// Beyond this number, the stretch that was noted longest ago is forgotten.
  static constexpr std::size_t stretches_most = 1024;

  /// The keys from `from` up to but not including `to`.
  struct Stretch {
    Bytes from;
    Bytes to;
    std::uint64_t dead_since_ms = 0;         ///< the last of the records expired at this time
    std::optional<std::uint64_t> hash = {};  ///< only in HashedStretches
    std::uint64_t serial = 0;
  };

  /// Returns the stretch that a scan enters at the key `edge`. Returns null if there is no such
  /// stretch, or if its records have not all expired at `now_ms`. A descending scan reads the keys
  /// below `edge`. The result is valid until the next change.
  [[nodiscard]] const Stretch* find(BytesView edge, bool descends, std::uint64_t now_ms) const;
  /// Adds a stretch, and joins it with those that it touches.
  void note(Stretch stretch, std::uint64_t now_ms);
  /// Call this for each record that is written.
  void note_write(BytesView key) {
    if (!by_from_.empty()) cut(key);
  }

 private:
  void cut(BytesView key);
  void insert(Stretch stretch);

  std::map<Bytes, Stretch, std::less<>> by_from_;
  std::uint64_t last_serial_ = 0;
};

/// The stretches for the scans of deletes. Each has the XOR of its records' leaf hashes. A hash
/// cannot be split, so a stretch is forgotten when a write or another stretch falls into it.
struct HashedStretches : DeadStretches {};

}  // namespace coterie
