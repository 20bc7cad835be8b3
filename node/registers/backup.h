#pragma once

#include "base/bytes.h"
#include "base/error.h"
#include "node/registers/draft.h"

/// The functions with which a backup reads a register, and a restore writes it.
namespace coterie::registers {

/// Takes a wire::ChangesRead and returns a wire::ChangesReply. Unchanged pages are skipped.
[[nodiscard]] Result<Bytes> run_backup(Draft& draft, BytesView arguments);

/// Takes a patch (base/wire/backup.h), and stores the records that it adds.
[[nodiscard]] Result<Bytes> run_restore(Draft& draft, BytesView arguments);

/// Appends a step that adds the record.
void append_record(Bytes& patch, const RegisterEntry& entry);

}  // namespace coterie::registers
