#pragma once

#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "base/session/limits.h"
#include "storage/records/record.h"

namespace coterie::coordinator {

/// Remembers some recent versions that a majority in this node's site holds. Without this, each
/// session's read of a hot key would send its record to another owner.
class SpreadVersions {
 public:
  void add(BytesView key, std::uint64_t digest) {
    if (hashes_.empty()) hashes_.resize(limits::session_spread_versions);
    const std::uint64_t hash = leaf_hash(key, digest);
    hashes_[hash % hashes_.size()] = hash;
  }
  [[nodiscard]] bool has(BytesView key, std::uint64_t digest) const {
    const std::uint64_t hash = leaf_hash(key, digest);
    return !hashes_.empty() && hashes_[hash % hashes_.size()] == hash;
  }

 private:
  std::vector<std::uint64_t> hashes_;
};

}  // namespace coterie::coordinator
