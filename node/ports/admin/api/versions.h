#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/instant.h"
#include "node/shard/inspections.h"

namespace coterie::admin {

/// Returns one entry for each of `owners`, which says what that owner's copy of the record lacks.
/// An example is "has an older version: the write of 12:03:04 UTC is missing". The entry is nullopt
/// if the copy lacks nothing or the owner did not answer.
[[nodiscard]] std::vector<std::optional<std::string>> lacking_versions(
    BytesView key, std::span<const Inspection> owners, WallTime now, bool is_merging = false);

/// Returns one entry for each of `owners`, which says what that owner's copy of a register lacks,
/// as lacking_versions() does for a record. An example is "has an older version: revision 3".
[[nodiscard]] std::vector<std::optional<std::string>> lacking_revisions(
    BytesView key, std::span<const Inspection> owners);

/// Returns a register's newest revision if it may still be undecided. Returns nullopt if a majority
/// of the owners is known to have accepted it.
[[nodiscard]] std::optional<std::uint64_t> pending_revision(BytesView key,
                                                            std::span<const Inspection> owners);

}  // namespace coterie::admin
