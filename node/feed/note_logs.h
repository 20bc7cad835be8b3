#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/env/clock.h"
#include "base/wire/messages_feed.h"
#include "node/feed/changed_records.h"
#include "node/feed/note_format.h"
#include "ring/epoch.h"
#include "storage/store.h"

namespace coterie::feed {

/// What a reader has yet to read from one shard.
struct Unread {
  std::optional<WallTime> oldest;  ///< the time of the first unread note, if there is one
  bool has_dropped = false;        ///< true if the shard has dropped unread notes
};

/// The notes of one shard: a log for each bucket that has a feed. Used by one thread.
class NoteLogs {
 public:
  struct Options {
    NodeId self;
    std::uint64_t stamp = 0;       ///< a random number that is new with each start of the shard
    std::uint64_t power_loss = 0;  ///< see CopyDoubt
  };

  NoteLogs(Store& store, const Clock& clock, const Options& options)
      : store_(store), clock_(clock), options_(options) {}

  /// Begins and ends logs. Call this before a record is written under the epoch.
  void set_epoch(std::shared_ptr<const Epoch> epoch);
  /// Sets the handler that is called after notes were stored.
  void set_note_handler(std::function<void()> handler) { on_note_ = std::move(handler); }
  [[nodiscard]] bool is_idle() const { return logs_.empty() && ended_.empty(); }

  /// Makes the notes for the change that writes[0] makes to a record. Stores them in writes[1] and
  /// following, and reuses the buffers there. Returns the number of all writes.
  [[nodiscard]] std::size_t draft(std::vector<Write>& writes);
  /// Call this when the store has accepted the last draft.
  void confirm();

  /// The notes of a reply point into `values`.
  struct Page {
    wire::NotesReply reply;
    std::deque<Bytes> values;
  };
  /// Answers a reader. The notes may not be durable yet. Errors: unknown_bucket, and those of the
  /// store.
  [[nodiscard]] Result<void> read(const wire::Notes& asked, Page& out) const;
  /// Describes the notes that read() will need.
  [[nodiscard]] Wanted wanted_by(const wire::Notes& asked) const;
  /// Returns true if there is no note after the asked place, and nothing else to report.
  [[nodiscard]] bool is_at_end(const wire::Notes& asked) const;

  struct Status {
    BucketId bucket;
    std::uint64_t notes = 0;
    std::uint64_t bytes = 0;
    /// How many notes this process has dropped before their time, for lack of room.
    std::uint64_t dropped_early = 0;
  };
  [[nodiscard]] std::vector<Status> status() const;
  /// Returns the size of the notes of all feeds.
  [[nodiscard]] std::uint64_t bytes() const;
  /// Says what read() would still send.
  [[nodiscard]] Unread unread(const wire::Notes& asked) const;
  /// Returns the durability that the notes must have before a reader gets them.
  [[nodiscard]] Durability durability_of(BucketId bucket) const {
    return epoch_->bucket(bucket)->durability;
  }

  /// Describes the notes that the next trim() looks at.
  [[nodiscard]] Wanted wanted_by_trim() const;
  /// Drops one batch of notes from one log: those of a feed that has ended, those that are too old,
  /// or the oldest ones while all logs together exceed `room_bytes`. Returns false when it has
  /// finished a round through all logs. Notes age no further than `trusted_until`. Errors: those of
  /// the store.
  [[nodiscard]] Result<bool> trim(std::uint64_t room_bytes,
                                  WallTime trusted_until = WallTime::max());

 private:
  struct Log {
    std::uint64_t id = 0;
    LogHead head;
    Mark last;
    std::uint64_t dropped_early = 0;

    [[nodiscard]] std::uint64_t bytes() const { return last.bytes - head.dropped.bytes; }
  };

  void load(const Epoch& epoch);
  [[nodiscard]] std::optional<Mark> find_last(const Log& log) const;
  [[nodiscard]] std::optional<StoredNote> note_at(NoteName name) const;
  void begin_log(const Bucket& bucket, Origin origin);
  [[nodiscard]] const Log* log_for(const wire::Notes& asked) const;
  [[nodiscard]] Mark start_of(const Log& log, const wire::Notes& asked,
                              wire::NotesReply& reply) const;
  [[nodiscard]] Result<bool> erase_ended();
  [[nodiscard]] Result<bool> trim(Log& log, std::uint64_t excess_bytes, WallTime now);

  Store& store_;
  const Clock& clock_;
  Options options_;
  std::shared_ptr<const Epoch> epoch_;
  std::map<BucketId, Log> logs_;
  std::vector<NoteName> ended_;  // for each log that has ended, the place of its next erasure
  BucketId next_to_trim_;
  bool is_behind_ = false;  // true if a log of this round has more notes to drop
  Log* drafted_log_ = nullptr;
  Mark drafted_;
  HeldPages last_root_;
  std::function<void()> on_note_;
};

}  // namespace coterie::feed
