#pragma once

#include <vector>

#include "base/bytes.h"
#include "base/hash.h"
#include "base/limits.h"
#include "storage/register.h"

namespace coterie::coordinator {

/// Remembers the registers that this coordinator has changed last, with the ballot of each change.
/// The coordinator may change such a register again without asking the owners for promises first.
/// The memory is limited: a key is forgotten when another key takes its place.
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
  /// Call this before asking for votes under the next ballot. A failed attempt may leave this
  /// node's copy unchanged. If the key were still remembered then, a second attempt would use the
  /// same ballot for other contents.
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
