#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/env/transport.h"
#include "node/ports/redis/tracking/key_name.h"

namespace coterie::redis {

/// The keys that the connections of a shard have read, and may hold in their caches. A connection
/// that has ended stays in the table until its keys are taken.
class ReadKeys {
 public:
  explicit ReadKeys(std::size_t bytes_most) : bytes_most_(bytes_most) {}

  struct Read {
    ConnectionId reader;
    std::uint64_t revision = 0;
    std::uint64_t expires_ms = 0;  ///< 0 means never
  };
  /// If the reader has read the key before, the earlier revision stays.
  void add(const KeyName& name, const Read& read);
  /// Removes and returns the readers that have seen a revision below this one. If `only` is set,
  /// the other readers stay.
  [[nodiscard]] std::vector<ConnectionId> take(const KeyName& name, std::uint64_t revision,
                                               std::optional<ConnectionId> only = {});
  void clear() { *this = ReadKeys(bytes_most_); }

  /// Returns a key that must be taken because the table is too large, if there is one.
  [[nodiscard]] std::optional<KeyName> excess();
  /// Returns the key that expires first, with its time.
  [[nodiscard]] const std::pair<std::uint64_t, KeyName>* first_expiry() const {
    return expiries_.empty() ? nullptr : &*expiries_.begin();
  }

 private:
  struct Entry {
    std::map<ConnectionId, std::uint64_t> revisions;
    std::uint64_t expires_ms = 0;
  };

  std::size_t bytes_most_;
  std::size_t bytes_ = 0;
  std::map<KeyName, Entry> entries_;
  std::set<std::pair<std::uint64_t, KeyName>> expiries_;
  KeyName last_excess_{{}, {}};  // excess() goes round the table, so that each key gets its turn
};

}  // namespace coterie::redis
