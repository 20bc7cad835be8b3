#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/wire/feed_cursor.h"
#include "ring/epoch.h"

/// The rules by which a reader knows that it has missed nothing (docs/internals/feed.md, Lost
/// notes). An acknowledged write has notes on W nodes, so the reader can do without W - 1 of them.
namespace coterie::client::feed {

using wire::FeedCursor;

/// Makes the cursor's nodes those of `epoch`. `shards_of` returns 0 if the number is unknown.
void follow_members(FeedCursor& cursor, const Epoch& epoch,
                    const std::function<std::uint16_t(NodeId)>& shards_of);

/// Returns true if every write has a note on a node for which `is_covered` holds.
[[nodiscard]] bool has_all_notes(const FeedCursor& cursor, const Epoch& epoch,
                                 const std::function<bool(const FeedCursor::Node&)>& is_covered);

/// Returns the cause of a gap, or nullopt if enough notes are left.
[[nodiscard]] std::optional<std::string> gap_in(const FeedCursor& cursor, const Epoch& epoch);

/// Notes that the reader has all writes up to `epoch`, so that earlier owners no longer count.
void settle(FeedCursor& cursor, const Epoch& epoch);

}  // namespace coterie::client::feed
