#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "node/ports/admin/api/source.h"

/// What one node knows about the change feeds and their named readers.
namespace coterie::admin {

struct ReaderReport {
  enum class State : std::uint8_t {
    following,
    first_read,  ///< it reads all present records, at its start or after a gap
    gap_ahead,   ///< this node has dropped notes that the reader has not read
    other_feed,  ///< the cursor is from an earlier feed, bucket or cluster
    unreadable,
  };

  std::string name;  ///< with its part, as in "index/2of4"
  State state = State::following;
  /// The age of the oldest unread change in this node's notes; nullopt if it is not known.
  std::optional<std::chrono::milliseconds> lag = {};

  /// Returns true if the reader cannot go on from its cursor.
  [[nodiscard]] bool is_lost() const { return state >= State::gap_ahead; }
};
[[nodiscard]] const char* name(ReaderReport::State state);

struct FeedReport {
  std::string bucket;
  std::chrono::seconds keep{0};
  std::uint64_t notes = 0;
  std::uint64_t bytes = 0;
  std::uint64_t dropped_early = 0;
  std::vector<ReaderReport> readers = {};
  std::string trouble = {};  ///< why readers or their lags are missing; empty if none is
};

/// Reads the readers' cursors, and compares them with this node's notes. It waits only briefly.
[[nodiscard]] std::vector<FeedReport> report_feeds(const NodeStatus& status, const Source& source,
                                                   WallTime now);

/// Says what is wrong with a reader and what to do. Returns an empty text if all is well.
[[nodiscard]] std::string advice_for(const FeedReport& feed, const ReaderReport& reader);
/// Returns the shell command that removes the reader's cursor.
[[nodiscard]] std::string forget_command(const FeedReport& feed, const ReaderReport& reader);

}  // namespace coterie::admin
