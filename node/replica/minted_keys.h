#pragma once

#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "storage/records/version_vector.h"

namespace coterie::replica {

/// Remembers the last dot minted for each recently written key, for a safety check: a new dot may
/// be minted only if the local record already reflects the previous one (docs/architecture.md,
/// Versions: the invariant of minting). To bound memory use, a key is forgotten when another key
/// hashes to the same slot.
class MintedKeys {
 public:
  explicit MintedKeys(std::size_t places) : places_(places) {}

  /// Returns the sequence number of the last dot that `actor` is known to have created for the key,
  /// or 0 if none is known.
  [[nodiscard]] std::uint64_t sequence(BytesView key, ActorId actor) const;
  void note(BytesView key, const Dot& dot);
  /// Forgets the last dot minted for a key. Call this after the key is purged: its next record
  /// starts afresh, so it is no error if that record does not know the earlier dots.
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
