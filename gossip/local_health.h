#pragma once

#include <algorithm>
#include <cstdint>

namespace coterie::gossip {

/// Estimates from the results of this node's probes whether this node itself is slow. This is the
/// local health multiplier of Lifeguard, section IV-A. A slow node probes less often and waits
/// longer for answers.
class LocalHealth {
 public:
  explicit LocalHealth(std::uint32_t multiplier_most)
      : score_most_(std::max<std::int64_t>(multiplier_most, 1) - 1) {}

  /// Adjusts the estimate of how slow this node is. Pass positive points for a sign that the node
  /// is slow, and negative points for a sign that it is healthy.
  void add(std::int64_t points) {
    score_ = std::clamp<std::int64_t>(score_ + points, 0, score_most_);
  }
  /// Returns the factor for probe intervals and timeouts: 1 if this node is healthy, more if it is
  /// slow.
  [[nodiscard]] std::uint32_t multiplier() const { return static_cast<std::uint32_t>(score_ + 1); }

 private:
  std::int64_t score_ = 0;
  std::int64_t score_most_;
};

}  // namespace coterie::gossip
