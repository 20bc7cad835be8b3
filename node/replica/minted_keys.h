#pragma once

#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "storage/version_vector.h"

namespace coterie::replica {

/// Remembers the last dots that were created for recently written keys. Before a key gets another
/// dot, the caller checks that the local record knows the last one (docs/architecture.md, Versions:
/// the invariant of minting). The memory is limited: a key is forgotten when another key hashes to
/// the same slot.
class MintedKeys {
 public:
  explicit MintedKeys(std::size_t places) : places_(places) {}

  /// Returns the sequence number of the last dot that `actor` is known to have created for the key,
  /// or 0 if none is known.
  [[nodiscard]] std::uint64_t sequence(BytesView key, ActorId actor) const;
  void note(BytesView key, const Dot& dot);
  /// Forgets a key. Call this when the key was purged, because its next record need not know
  /// earlier dots.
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
