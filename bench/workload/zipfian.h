#pragma once

#include <cstdint>

#include "base/random.h"

namespace coterie::bench {

/// The exponent that YCSB uses. Item i, counting from 0, is drawn with a probability proportional
/// to 1 / (i + 1)^theta.
inline constexpr double zipfian_theta = 0.99;

/// Draws zipfian numbers in the same way as YCSB, by the rejection-free method of Gray et al.,
/// "Quickly Generating Billion-Record Synthetic Databases" (SIGMOD 1994). Number 0 is the most
/// frequent.
class Zipfian {
 public:
  /// `items` must be at least 1. Takes time proportional to `items`.
  explicit Zipfian(std::uint64_t items);
  /// Like the constructor above, but does not compute `zeta`, the sum of the weights of all items,
  /// which is slow. Pass the zeta() of an earlier object with the same number of items.
  Zipfian(std::uint64_t items, double zeta);

  /// Draws a random number from 0 to items() - 1.
  [[nodiscard]] std::uint64_t next(Random& random) const;
  /// Increases the number of items, in time proportional to the number added. Does nothing if
  /// `items` is lower than the current number.
  void grow(std::uint64_t items);

  [[nodiscard]] std::uint64_t items() const { return items_; }
  /// The sum of 1 / (i + 1)^theta over all items.
  /// The probability of item i is 1 / (i + 1)^theta / zeta.
  [[nodiscard]] double zeta() const { return zeta_; }

 private:
  void derive();

  std::uint64_t items_;
  double zeta_;
  double alpha_ = 0;
  double eta_ = 0;
};

/// Draws numbers from YCSB's scrambled zipfian distribution: picks one of ten billion ranks with
/// Zipfian, then hashes the rank to a number below `items`. This spreads the popular items over the
/// whole range, and makes their popularity independent of `items`.
class ScrambledZipfian {
 public:
  explicit ScrambledZipfian(std::uint64_t items);

  /// Draws a random number from 0 to `items` - 1.
  [[nodiscard]] std::uint64_t next(Random& random) const;
  /// Hashes a popularity rank (0 is the most frequent) to an item. Several ranks may share an item.
  [[nodiscard]] std::uint64_t item_of(std::uint64_t rank) const;
  /// Returns the probability that this popularity rank is drawn.
  [[nodiscard]] double share(std::uint64_t rank) const;

 private:
  std::uint64_t items_;
  Zipfian ranks_;
};

}  // namespace coterie::bench
