#pragma once

#include <span>
#include <vector>

#include "base/wire/codec.h"
#include "node/registers/pages.h"
#include "ring/epoch.h"

namespace coterie::snapshots {

struct RegisterRead {
  const RecordRoles& roles;
  const Epoch& epoch;
  wire::SnapshotRead request;         ///< its key must be valid
  std::span<const BytesView> copies;  ///< the records that a quorum has for the key
  /// The records of other owners. They only help to show that the contents are chosen.
  std::span<const BytesView> further_copies = {};
  registers::PageSource pages = {};
};

struct RegisterAnswer {
  Bytes frame = {};  ///< a wire::SnapshotReadReply; empty if pages are missing
  std::vector<PageName> missing = {};
};

/// Returns true if the quorum alone does not show that a large register's contents are chosen. If
/// further copies show it, the next backup can skip the unchanged pages.
[[nodiscard]] bool wants_further_copies(const RegisterRead& read);

/// Answers from the copy with the highest ballot, as a coordinator would after a power loss.
/// Errors: corrupt, unsupported_version, too_large.
[[nodiscard]] Result<RegisterAnswer> read_register(const RegisterRead& read);

}  // namespace coterie::snapshots
