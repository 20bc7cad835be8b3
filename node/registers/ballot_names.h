#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "base/hash.h"
#include "base/ids.h"
#include "base/limits.h"

namespace coterie::registers {

/// The names that one coordinator puts into its ballots (Ballot::coordinator).
///
/// The coordinator retires a name as soon as a proposal under it ends in doubt. So if its own copy
/// of a register has a ballot with the current name, that ballot was chosen, and no later one with
/// this name was proposed. The next ballot then needs no promises. This holds for any number of
/// registers, because only the failures are remembered.
class BallotNames {
 public:
  /// `run` must be random, and new for each start of the process.
  explicit BallotNames(RunId run, std::size_t groups = limits::register_name_groups)
      : run_(run), groups_(groups) {}

  /// Returns the current name for the register `key`.
  [[nodiscard]] RunId of(BytesView key) const {
    if (retired_.empty()) return run_;
    return RunId{run_.value + (std::uint64_t{retired_[hash64(key) % groups_]} << 32)};
  }
  /// Gives a new name to the register `key`, and to the others of its group.
  void retire(BytesView key) {
    retired_.resize(groups_);
    ++retired_[hash64(key) % groups_];
  }
  /// Returns true for the current and the retired names.
  [[nodiscard]] bool is_own(RunId name) const { return (name.value - run_.value) << 32 == 0; }

 private:
  RunId run_;
  std::size_t groups_;
  std::vector<std::uint32_t> retired_;  // how many names each group has used up; empty if none has
};

}  // namespace coterie::registers
