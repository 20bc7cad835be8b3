#pragma once

#include <vector>

#include "base/bytes.h"
#include "base/hash.h"
#include "base/limits.h"
#include "storage/records/register.h"

namespace coterie::coordinator {

/// Remembers the registers that this coordinator changed recently, with the ballot of each change.
/// The coordinator may change such a register again without first asking the owners for Paxos
/// promises. Memory use is bounded: a key is forgotten when another key hashes to the same slot.
class LastBallots {
 public:
  /// Returns the ballot of this key's last change, or an empty Ballot if it is not known.
  [[nodiscard]] Ballot of(BytesView key) const {
    if (places_.empty()) return {};
    const Place& place = places_[hash64(key) % places_.size()];
    return place.key == key ? place.ballot : Ballot{};
  }
  void note(BytesView key, const Ballot& ballot) {
    if (places_.empty()) places_.resize(limits::register_leases);
    Place& place = places_[hash64(key) % places_.size()];
    place.key = key;
    place.ballot = ballot;
  }
  /// Forgets a register's last ballot. Call this before proposing a change, so that no ballot is
  /// used twice. The next ballot is derived from the last one, so a retry after a failure could
  /// otherwise propose different contents with the same ballot.
  void forget(BytesView key) {
    if (!of(key).is_none()) note(key, {});
  }

 private:
  struct Place {
    Bytes key;
    Ballot ballot;
  };

  // The last ballots of registers, indexed by the hash of the key. Allocated on first use, because
  // most shards have no registers.
  std::vector<Place> places_;
};

}  // namespace coterie::coordinator
