#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/instant.h"
#include "node/inspections.h"

namespace coterie::admin {

/// Says for each owner, in the same order, what its copy of the record lacks, for example "has an
/// older version: the write of 12:03:04 UTC is missing". The entry is nullopt if the copy lacks
/// nothing or the owner did not answer.
[[nodiscard]] std::vector<std::optional<std::string>> lacking_versions(
    BytesView key, std::span<const Inspection> owners, WallTime now);

/// Says for each owner, in the same order, what its copy of a partition key in a linearizable
/// bucket lacks, for example "has an older version: revision 3". The entry is nullopt if the copy
/// lacks nothing or the owner did not answer.
[[nodiscard]] std::vector<std::optional<std::string>> lacking_revisions(
    BytesView key, std::span<const Inspection> owners);

/// Returns the newest revision of a partition key in a linearizable bucket, unless most owners are
/// known to have accepted it. Such a change may not be decided yet.
[[nodiscard]] std::optional<std::uint64_t> pending_revision(BytesView key,
                                                            std::span<const Inspection> owners);

}  // namespace coterie::admin
