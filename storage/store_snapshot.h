#pragma once

#include <memory>

#include "storage/store.h"

namespace coterie {

/// The records of a store as they were when Store::snapshot() was called. Use it on the store's
/// loop, and destroy it before the store. It does not survive a restart.
///
/// A store may give a snapshot up, for example before its disk is full. All methods then fail with
/// not_found, and say why.
class StoreSnapshot {
 public:
  virtual ~StoreSnapshot() = default;

  /// Asks for the checkpoint that scan() needs. Returns true once that is done.
  [[nodiscard]] virtual Result<bool> prepare() = 0;
  /// Like Store::scan() in Space::records. Fails with unavailable until the snapshot is prepared.
  [[nodiscard]] virtual Result<void> scan(BytesView from, BytesView to,
                                          const Store::Visitor& visit) const = 0;
  /// Returns the value for Wanted::pinned, so that Store::fetch() reads this snapshot's files.
  [[nodiscard]] virtual std::shared_ptr<const PinnedTable> table() const = 0;
};

}  // namespace coterie
