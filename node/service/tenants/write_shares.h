#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>

#include "base/ids.h"
#include "base/instant.h"
#include "node/service/tenants/limits.h"

namespace coterie::tenants {

/// Finds the tenants that ask for most of the written bytes, while the disk of a shard is behind.
/// This class does no I/O.
class WriteShares {
 public:
  enum class Part : std::uint8_t {
    all,  ///< no other tenant has written lately
    large,
    small,  ///< less than 1 / limits::write_share_small of the largest tenant's bytes
  };

  /// Counts a write, and returns its tenant's part of the recent bytes.
  [[nodiscard]] Part add(BucketId tenant, std::size_t bytes, Instant now) {
    if (now - halved_ >= limits::write_share_period) halve(now);
    const std::uint64_t own = bytes_[tenant] += bytes;
    largest_ = std::max(largest_, own);
    if (bytes_.size() == 1) return Part::all;
    return own * limits::write_share_small < largest_ ? Part::small : Part::large;
  }

 private:
  void halve(Instant now) {
    if (now - halved_ >= limits::tenant_memory) bytes_.clear();
    halved_ = now;
    largest_ = 0;
    for (auto& [tenant, bytes] : bytes_) largest_ = std::max(largest_, bytes /= 2);
    std::erase_if(bytes_, [](const auto& each) { return each.second == 0; });
  }

  std::map<BucketId, std::uint64_t> bytes_;
  std::uint64_t largest_ = 0;
  Instant halved_;
};

}  // namespace coterie::tenants
