#pragma once

#include <functional>
#include <vector>

#include "tools/backup/items.h"
#include "tools/backup/pace.h"

namespace coterie::backup {

/// Returns the request for the first of a register's pages that the previous backup lacks.
[[nodiscard]] wire::ChangesRead first_read(BytesView key, Items& known);

struct RegisterCopy {
  BytesView key;  ///< the key of the register's head
  /// Asks the cluster to run the function `backup` on the register. Returns the encoded
  /// wire::ChangesReply.
  std::function<Result<Bytes>(wire::ChangesRead)> read;
  Items& known;  ///< the items of the previous backup
  Blocks scratch;
  Pace& pace;
};

/// A register at one moment, as patches to the previous backup. They lie in the scratch file.
struct RegisterSnapshot {
  wire::RegisterHead head;
  std::vector<Blocks> patches;
};

/// These are the two steps of copy_register().
[[nodiscard]] Result<RegisterSnapshot> read_register(const RegisterCopy& copy);
[[nodiscard]] Result<void> pass_on(BytesView key, const RegisterSnapshot& snapshot, Items& known,
                                   const ItemSink& sink);

/// Passes a consistent snapshot of a register's head and records to `sink`.
///
/// Reading a large register takes many requests, and the register may change between them. If it
/// does, this function rereads the changed pages, until the register stays unchanged for a whole
/// pass. A pass that needs only one request is atomic, so no further pass is needed.
[[nodiscard]] Result<void> copy_register(const RegisterCopy& copy, const ItemSink& sink);

}  // namespace coterie::backup
