#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "client/results.h"

namespace coterie::sim {

/// The versions of a key that only one session writes. Each replaces the one before, so they are
/// numbered from 1. Version 0 is the absent key before the first write.
struct Ladder {
  client::Key key;
  std::size_t writer = 0;
  std::size_t top = 0;  ///< the newest version that may exist
  std::set<std::size_t> deletes = {0};
  bool is_busy = false;
  /// True after a write in doubt. That write may come late, so no other may follow it.
  bool is_retired = false;
  std::uint64_t epoch_of_top = 0;  ///< the newest epoch when the last write began
  /// For each session, the newest version that it has certainly read or written.
  std::map<std::size_t, std::size_t> floors = {};

  /// Returns the oldest version from `floor` on in which the key is absent.
  [[nodiscard]] std::optional<std::size_t> absent_from(std::size_t floor) const {
    const auto found = deletes.lower_bound(floor);
    return found == deletes.end() ? std::nullopt : std::optional(*found);
  }
};

}  // namespace coterie::sim
