#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "storage/runs/merges.h"

namespace coterie::runs {

/// A place in an existing run for records that no run has yet. They lie in a few gaps between the
/// keys of that run, so they can join it without a merge.
struct Gaps {
  std::uint64_t run = 0;
  /// The first key of each gap. The records from that key to the next one become one piece.
  std::vector<BytesView> firsts;
};

/// Returns the gaps of the oldest run that can take the entries, or nullopt if none can. The
/// entries must be sorted, and belong to Space::records.
[[nodiscard]] std::optional<Gaps> find_gaps(Runs runs, const Merges& merges,
                                            std::span<const Table::Entry* const> entries);

}  // namespace coterie::runs
