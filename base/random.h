#pragma once

#include <cstdint>

namespace coterie {

/// A seeded random number generator (xoshiro256**, Blackman and Vigna 2018). The same seed gives
/// the same numbers on every platform. There is no global generator: code that needs one gets it as
/// an argument.
class Random {
 public:
  explicit Random(std::uint64_t seed);

  /// Returns 64 uniformly random bits.
  std::uint64_t next();
  /// Returns a uniform number in [0, bound). `bound` must not be 0.
  std::uint64_t below(std::uint64_t bound);
  /// Returns a uniform number in [0, 1).
  double unit();
  /// Returns true with this probability.
  bool chance(double probability) { return unit() < probability; }
  /// Returns a new generator, seeded from this one. From then on, the two generators are
  /// independent.
  Random fork() { return Random(next()); }

 private:
  std::uint64_t state_[4];
};

}  // namespace coterie
