#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/wire/messages_feed.h"

namespace coterie::wire {

/// How far the reader of a change feed has come (docs/reference/storage-formats.md, Cursors of
/// feeds). Readers keep it. Nodes read the cursors of named readers, to tell how far behind they
/// are.
struct FeedCursor {
  enum class Phase : std::uint8_t {
    starting = 0,   ///< the reader asks where the notes end
    reading = 1,    ///< the reader reads all present records
    following = 2,  ///< the reader follows the notes
  };

  struct Node {
    NodeId id;
    std::vector<NotePlace> places;  ///< one for each shard; empty while their number is unknown
    /// True if the node was a member at the start. A place that is still unknown is then at the end
    /// of its notes, and otherwise at their beginning.
    bool starts_at_end = false;
    /// True if notes of the node are missing, and other nodes have not made up for them yet.
    bool is_missing = false;
    /// True if the node may hold records whose notes the reader has never got.
    bool is_scarred = false;

    bool operator==(const Node&) const = default;
  };

  // These fields name the feed.
  std::string bucket;
  ClusterId cluster;
  BucketId bucket_id;
  std::uint64_t since = 0;
  bool has_key_events = false;  ///< true if the events name Redis keys, not the stored records
  /// The reader's partitions. `end_partition` is not included.
  std::uint32_t first_partition = 0;
  std::uint32_t end_partition = 0;

  Phase phase = Phase::starting;
  std::uint32_t next_partition = 0;  ///< where reading goes on, in the phase `reading`
  bool follows_gap = false;
  std::uint64_t pass = 0;  ///< a random number that is new at the start and after each gap
  EpochNumber epoch;       ///< the newest epoch that the reader has seen

  // These fields describe the last epoch in which the reader has caught up.
  std::uint64_t settled_epoch = 0;
  std::uint64_t configurations = 0;  ///< the sum of the configuration numbers of its partitions
  std::uint64_t departures = 0;

  std::vector<Node> nodes;  ///< sorted by id

  bool operator==(const FeedCursor&) const = default;
};

[[nodiscard]] Bytes encode(const FeedCursor& cursor);
/// Errors: corrupt, unsupported_version.
[[nodiscard]] Result<FeedCursor> decode_feed_cursor(BytesView bytes);

}  // namespace coterie::wire
