#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "node/service/activity/report.h"

namespace coterie::activity {

/// Tracks which of the keys recently accessed on this shard have the most siblings.
class SiblingKeys {
 public:
  SiblingKeys() { keys_.reserve(limits::top_list_entries + 1); }

  void note(const Subject& subject, std::size_t siblings, Instant now) {
    if ((listed_ & bit_of(subject)) != 0 || may_enter(siblings, now)) {
      update(subject, siblings, now);
    }
  }
  void report(Instant now, WallTime wall, Report& out) const;

 private:
  struct Key {
    Subject subject;
    std::size_t siblings = 0;
    Instant seen;

    [[nodiscard]] Instant expiry() const { return seen + limits::sibling_keys_kept; }
  };

  [[nodiscard]] static std::uint64_t bit_of(const Subject& subject) {
    return std::uint64_t{1} << subject.token.value % 64;
  }
  [[nodiscard]] bool may_enter(std::size_t siblings, Instant now) const {
    return siblings > fewest_ || now > first_expiry_;
  }
  void update(const Subject& subject, std::size_t siblings, Instant now);
  void prune(Instant now);

  // A small Bloom filter for keys_. Each tracked key sets one of the 64 bits, chosen by its token.
  // A key whose bit is 0 is not tracked.
  std::uint64_t listed_ = 0;
  std::size_t fewest_ = 1;  // a key needs more siblings than this to be added to keys_
  Instant first_expiry_ = Instant::max();
  std::vector<Key> keys_;
};

}  // namespace coterie::activity
