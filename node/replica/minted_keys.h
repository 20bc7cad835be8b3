#pragma once

#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "storage/version_vector.h"

namespace coterie::replica {

/// Remembers the last dot minted for each recently written key. Before minting another dot for a
/// key, the caller checks that the local record covers the previous one (docs/architecture.md,
/// Versions: the invariant of minting). Memory use is bounded: a key is forgotten when another key
/// hashes to the same slot.
class MintedKeys {
 public:
  explicit MintedKeys(std::size_t places) : places_(places) {}

  /// Returns the sequence number of the last dot that `actor` is known to have created for the key,
  /// or 0 if none is known.
  [[nodiscard]] std::uint64_t sequence(BytesView key, ActorId actor) const;
  void note(BytesView key, const Dot& dot);
  /// Forgets the last dot minted for a key. Call this after the key is purged, because the key's
  /// next record need not cover earlier dots.
  void forget(BytesView key);

 private:
  struct Place {
    Bytes key;
    Dot dot;
  };

  [[nodiscard]] std::size_t at(BytesView key) const;

  std::vector<Place> places_;
};

}  // namespace coterie::replica
