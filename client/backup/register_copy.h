#pragma once

#include <functional>

#include "client/backup/items.h"
#include "client/backup/pace.h"

namespace coterie::backup {

struct RegisterCopy {
  BytesView key;  ///< the key of the register's head
  /// Calls the register's function `backup`, and returns the encoded wire::ChangesReply.
  std::function<Result<Bytes>(wire::ChangesRead)> read;
  Items& known;  ///< the items of the backup before
  Blocks scratch;
  Pace& pace;
};

/// Passes the head and the records of a register to `sink`, as they were at one moment.
///
/// One call to a register is atomic, but a large register needs many calls, and may change between
/// them. So each further pass reads the pages that have changed since the pass before began. The
/// last pass is one during which nothing changed, which is certain once it needs only one call.
[[nodiscard]] Result<void> copy_register(const RegisterCopy& copy, const ItemSink& sink);

}  // namespace coterie::backup
