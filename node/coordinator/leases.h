#pragma once

#include <vector>

#include "base/bytes.h"
#include "base/hash.h"
#include "base/limits.h"
#include "storage/register.h"

namespace coterie::coordinator {

/// Remembers the registers that this coordinator has changed last, with the ballot of each change.
/// The coordinator may change such a register again without asking the owners for promises first.
/// The memory is limited: a key is forgotten when another key hashes to the same slot.
class Leases {
 public:
  /// Returns the ballot of the last change of this key, or none if it is not remembered.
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
  /// Forgets the last ballot of a register. Call this before proposing under the ballot that
  /// follows it. Otherwise, after a failed attempt that left this node's copy unchanged, a second
  /// attempt would propose other contents under the same ballot.
  void forget(BytesView key) {
    if (!of(key).is_none()) note(key, {});
  }

 private:
  struct Place {
    Bytes key;
    Ballot ballot;
  };

  // Allocated by the first note(), because most shards have no registers.
  std::vector<Place> places_;
};

}  // namespace coterie::coordinator
