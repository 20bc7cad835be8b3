#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "client/results.h"

/// The events and pages of a change feed (docs/guides/changes.md).
namespace coterie::client {

struct FeedEvent {
  enum class Kind : std::uint8_t {
    /// The record now has `values`. If there are none, it is deleted.
    record,
    /// All records with this `key` are deleted. Those that exist again follow. Only Redis
    /// collections and strings of more than 4 MiB cause this event.
    key_deleted,
    /// Changes may have been missed. All present records follow, and then `complete`.
    gap,
    /// All present records have been delivered, at the start or after a gap. Drop the records that
    /// no page with this FeedPage::pass has brought.
    complete,
  };

  Kind kind = Kind::record;
  PartitionId partition{};
  /// The partition key, or the name of a Redis key.
  Bytes key{};
  /// In a Redis collection: the field, the member, the id of a stream's entry, or digits that sort
  /// like the elements of the list. In a string of more than 4 MiB: the offset of this part.
  Bytes sort_key{};
  /// The values with their expiry. No event may follow when a value expires.
  std::vector<Sibling> values{};
  /// The version of the record, as a get returns it.
  Context context{};
  std::uint64_t revision = 0;  ///< 0 unless the bucket is linearizable
  /// For data of a linearizable Redis database: the type as TYPE reports it. It is empty if a whole
  /// key is deleted.
  std::string redis_type{};
  /// The names and values of a stream's entry. Its one value is then empty.
  std::vector<std::pair<Bytes, Bytes>> fields{};
  std::string cause{};    ///< the cause of a gap, in words
  bool ends_gap = false;  ///< for `complete`: false if it ends the first read of a new cursor
};

struct FeedPage {
  std::vector<FeedEvent> events{};
  /// A reader that is opened with this cursor goes on after `events`. Keep it once you have
  /// handled them.
  Bytes cursor{};
  /// A random number that is new for a new cursor, and with each gap.
  std::uint64_t pass = 0;
  /// True once the reader has delivered all changes that were acknowledged before it was opened.
  /// A gap makes it false until the reader has caught up again.
  bool is_caught_up = false;
  /// Set while too few nodes answer. The reader keeps trying.
  std::optional<Error> trouble{};
};

struct FeedOptions {
  std::string bucket = "default";
  /// The cursor of an earlier page. Without one, the reader begins with all present records.
  Bytes cursor{};
  /// If there is no cursor, leaves the present records out.
  bool from_now = false;
  /// `parts` readers share the bucket by partitions, and this is reader `part`, counted from 1.
  std::uint32_t part = 1;
  std::uint32_t parts = 1;
  /// If not empty, the cluster keeps the reader's cursor under this name; see FeedReader::commit().
  /// If `cursor` is set, the reader ignores the stored cursor.
  std::string name{};
};

}  // namespace coterie::client
