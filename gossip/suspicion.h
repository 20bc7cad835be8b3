#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/instant.h"
#include "gossip/settings.h"

namespace coterie::gossip {

/// The shortest and the longest time that a suspect has to refute the suspicion. They depend on the
/// number of living members when the suspicion began.
struct SuspicionTerms {
  Duration least{};
  Duration most{};
  /// Once this many members have confirmed the first accusation, the suspect's timeout is only
  /// `least`.
  std::uint32_t confirmations = 0;
};

[[nodiscard]] SuspicionTerms suspicion_terms(const Settings& settings, std::size_t living);

/// Returns how long a suspect has to refute the suspicion once `confirmed` further members have
/// accused it (Lifeguard, section IV-B):
///   max(least, most - (most - least) * log(confirmed + 1) / log(confirmations + 1))
[[nodiscard]] Duration suspicion_timeout(const SuspicionTerms& terms, std::uint32_t confirmed);

/// The suspicion against one member that did not answer, with its accusers.
class Suspicion {
 public:
  Suspicion(Instant start, std::uint64_t incarnation, const SuspicionTerms& terms)
      : start_(start), incarnation_(incarnation), terms_(terms) {}

  /// Adds an accuser. Returns false and changes nothing if the accuser is known already, or if
  /// there are enough accusers.
  bool accuse(const NodeId& accuser);
  [[nodiscard]] Instant deadline() const;
  [[nodiscard]] bool accused_by(const NodeId& accuser) const;
  /// Returns the accusers, in ascending order.
  [[nodiscard]] const std::vector<NodeId>& accusers() const { return accusers_; }
  [[nodiscard]] std::uint64_t incarnation() const { return incarnation_; }
  /// Moves the deadline so that at least `least_left` remains after `now`.
  void grant(Instant now, Duration least_left);
  /// Extends the deadline by the time that this process was stalled.
  void skip(Duration stalled) { start_ += stalled; }

 private:
  Instant start_;
  std::uint64_t incarnation_;
  SuspicionTerms terms_;
  std::vector<NodeId> accusers_;
};

/// All running suspicions, by the node id of the suspect.
using Suspicions = std::map<NodeId, Suspicion>;

}  // namespace coterie::gossip
