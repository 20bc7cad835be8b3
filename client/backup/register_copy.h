#pragma once

#include <functional>

#include "client/backup/items.h"
#include "client/backup/pace.h"

namespace coterie::backup {

struct RegisterCopy {
  BytesView key;  ///< the key of the register's head
  /// Asks the cluster to run the function `backup` on the register. Returns the encoded
  /// wire::ChangesReply.
  std::function<Result<Bytes>(wire::ChangesRead)> read;
  Items& known;  ///< the items of the previous backup
  Blocks scratch;
  Pace& pace;
};

/// Passes the head and the records of a register to `sink`, as they were at one moment.
///
/// Reading a large register takes many requests, and the register may change between them. If it
/// does, this function reads the changed pages again. It repeats this until the register stays
/// unchanged during one whole read. A read that fits in one request is atomic, so it is the last.
[[nodiscard]] Result<void> copy_register(const RegisterCopy& copy, const ItemSink& sink);

}  // namespace coterie::backup
