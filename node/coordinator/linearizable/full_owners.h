#pragma once

#include <cstddef>
#include <optional>

#include "base/error.h"
#include "node/registers/proposer.h"

namespace coterie::coordinator {

/// Finds out whether a Paxos round has failed because the disks of owners are full. The next rounds
/// then refuse all calls that add data. In return, the full owners vote, so that reads and deletes
/// go on (docs/internals/linearizable.md, Full disks).
class FullOwners {
 public:
  /// Forgets the answers to the last request. Call this before the owners get the next one.
  void on_asked() { full_ = absent_ = 0; }
  /// Notes the owners that cannot be reached or stay silent.
  void on_absent(transition::Places owners) { absent_ |= owners; }
  void on_error(std::size_t place, const Error& error) {
    const auto owner = transition::Places{1} << place;
    if (error.code == ErrorCode::read_only) {
      full_ |= owner;
      refusal_ = error;
    } else if (error.code != ErrorCode::outbid && error.code != ErrorCode::overloaded &&
               error.code != ErrorCode::stale_configuration) {
      absent_ |= owner;
    }
  }
  /// Returns true if there is a quorum with the full owners, but none without them.
  [[nodiscard]] bool are_needed(const registers::Proposer& proposer) const {
    return full_ != 0 && proposer.can_do_without(absent_) &&
           !proposer.can_do_without(absent_ | full_);
  }
  /// The error of the last owner whose disk was full.
  [[nodiscard]] const Error& refusal() const { return refusal_; }

  /// True while the rounds add no data, and may use the space that owners reserve for deletes.
  [[nodiscard]] bool uses_reserve() const { return uses_reserve_; }
  void use_reserve(bool uses) { uses_reserve_ = uses; }
  [[nodiscard]] std::optional<Error> no_room() const {
    return uses_reserve_ ? std::optional(refusal_) : std::nullopt;
  }

 private:
  transition::Places full_ = 0;
  transition::Places absent_ = 0;
  Error refusal_;
  bool uses_reserve_ = false;
};

}  // namespace coterie::coordinator
