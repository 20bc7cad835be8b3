#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/instant.h"
#include "gossip/settings.h"

namespace coterie::gossip {

/// The minimum and maximum time that a suspected member is given to prove that it is alive. Both
/// depend on the number of live members when the suspicion began.
struct SuspicionTerms {
  Duration least{};
  Duration most{};
  /// The number of other members that must confirm a suspicion for its timeout to drop to the
  /// minimum, `least`.
  std::uint32_t confirmations = 0;
};

[[nodiscard]] SuspicionTerms suspicion_terms(const Settings& settings, std::size_t living);

/// Returns how long a suspected member has to prove that it is alive. The time shrinks as other
/// members confirm the suspicion; `confirmed` says how many have (Lifeguard, section IV-B):
///   max(least, most - (most - least) * log(confirmed + 1) / log(confirmations + 1))
[[nodiscard]] Duration suspicion_timeout(const SuspicionTerms& terms, std::uint32_t confirmed);

/// Tracks one unresponsive member that is suspected of having failed, and which members suspect it.
class Suspicion {
 public:
  Suspicion(Instant start, std::uint64_t incarnation, const SuspicionTerms& terms)
      : start_(start), incarnation_(incarnation), terms_(terms) {}

  /// Records that `accuser` also suspects the member. Returns false and changes nothing if
  /// `accuser` is already recorded, or if the timeout is already at its minimum.
  bool accuse(const NodeId& accuser);
  [[nodiscard]] Instant deadline() const;
  [[nodiscard]] bool accused_by(const NodeId& accuser) const;
  /// Returns the nodes that suspect this member, sorted by id.
  [[nodiscard]] const std::vector<NodeId>& accusers() const { return accusers_; }
  [[nodiscard]] std::uint64_t incarnation() const { return incarnation_; }
  /// Moves the deadline, if necessary, so that the suspect has at least `least_left` from `now` to
  /// prove that it is alive.
  void grant(Instant now, Duration least_left);
  /// Extends the deadline by the time that this process was stalled.
  void skip(Duration stalled) { start_ += stalled; }

 private:
  Instant start_;
  std::uint64_t incarnation_;
  SuspicionTerms terms_;
  std::vector<NodeId> accusers_;
};

/// All active suspicions, keyed by the suspect's node id.
using Suspicions = std::map<NodeId, Suspicion>;

}  // namespace coterie::gossip
