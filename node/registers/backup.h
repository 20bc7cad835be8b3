#pragma once

#include "base/bytes.h"
#include "base/error.h"
#include "node/registers/draft.h"

/// Functions that back up and restore registers.
namespace coterie::registers {

/// Reads a register for a backup, skipping unchanged pages. `arguments` is an encoded
/// wire::ChangesRead, and the result is an encoded wire::ChangesReply.
[[nodiscard]] Result<Bytes> run_backup(Draft& draft, BytesView arguments);

/// Restores records to a register. `arguments` is a patch (base/wire/backup.h) that adds them.
[[nodiscard]] Result<Bytes> run_restore(Draft& draft, BytesView arguments);

/// Appends to `patch` a step that adds the record `entry`.
void append_record(Bytes& patch, const RegisterEntry& entry);

}  // namespace coterie::registers
