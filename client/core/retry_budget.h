#pragma once

#include <algorithm>

namespace coterie::client {

/// Limits retries to a fraction of all calls, so that clients do not multiply the load on a
/// struggling cluster. Each call adds a small amount to the budget, and each retry costs 1.
class RetryBudget {
 public:
  RetryBudget(double ratio, double burst) : ratio_(ratio), burst_(burst), tokens_(burst) {}

  void on_call() { tokens_ = std::min(burst_, tokens_ + ratio_); }
  /// Takes 1 from the budget for a retry. Returns false if less than 1 is left.
  [[nodiscard]] bool take() {
    if (tokens_ < 1) return false;
    tokens_ -= 1;
    return true;
  }
  [[nodiscard]] double tokens() const { return tokens_; }

 private:
  double ratio_;
  double burst_;
  double tokens_;
};

}  // namespace coterie::client
