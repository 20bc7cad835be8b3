#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <vector>

#include "bench/verify/judge/findings.h"
#include "bench/verify/judge/history.h"

namespace coterie::bench::verify {

/// An acknowledged write that a later read does not reflect.
struct Miss {
  const Operation* write = nullptr;
  /// If not null, the read has returned the value of this write, although `write` had replaced it.
  const Operation* replaced = nullptr;
};

/// The writes of one key in an eventual bucket, and which of them replace which. A write replaces
/// the values that its client had read, and with them all that these values had replaced.
class Versions {
 public:
  struct Version {
    const Operation* write = nullptr;
    std::vector<std::size_t> replaces{};  ///< earlier versions
    /// The first acknowledged write that has replaced this one, directly or through others.
    const Operation* replaced_by = nullptr;
  };

  /// Under last write wins, a write replaces all that its session has read or written.
  Versions(Operations operations, bool is_last_write_wins);

  /// Returns the versions in the order of their starts.
  [[nodiscard]] const std::vector<Version>& all() const { return versions_; }
  [[nodiscard]] std::optional<std::size_t> find(Value value) const;

  /// Checks what must hold for every read, however stale it may be.
  void check_values(const Operation& read, Findings& findings) const;
  /// Says for each version whether the read reflects it: the read shows it, or shows something that
  /// has replaced it. A delete cannot be seen, so it counts as shown if it may have taken effect.
  [[nodiscard]] std::vector<bool> reflected_by(const Operation& read) const;
  /// Returns the earliest write that was acknowledged before the read, and that the read ignores.
  [[nodiscard]] std::optional<Miss> first_miss(const Operation& read) const;

 private:
  std::vector<Version> versions_;
  std::map<Value, std::size_t> by_value_;
};

}  // namespace coterie::bench::verify
