#pragma once

#include <memory>
#include <string>

#include "base/env/posix/file_descriptor.h"
#include "base/env/posix/system.h"
#include "tools/coterie/changes/database.h"
#include "tools/coterie/changes/sink.h"
#include "tools/coterie/feed_options.h"
#include "tools/coterie/outage.h"

namespace coterie::tool {

/// A table in SQLite with one row for each value of a bucket. Each page is one transaction, which
/// also stores the page's cursor. So the table and the cursor agree after any crash.
class Mirror final : public Sink {
 public:
  struct Place {
    std::string file;  // empty for a temporary database
    std::string table;
    std::string bucket;
    std::string command;  // the command that owns the table: "changes" or "analyze"
  };

  /// Opens or creates the table. Refuses a table that is not this command's mirror of this bucket.
  /// `choice` gives the part, --keep and --retry-for.
  [[nodiscard]] static Result<std::unique_ptr<Mirror>> open(const Place& place,
                                                            const FeedChoice& choice,
                                                            const Patience& patience);
  Mirror(Database database, const Place& place, const FeedChoice& choice, const Patience& patience);

  Result<void> write(const client::FeedPage& page, OwnPartitions own) override;
  bool wants_flush() const override { return true; }
  /// Does nothing. A power loss may undo the last transactions, but then their cursors, too.
  Result<void> flush() override { return {}; }

  /// Deletes the rows that have expired or are older than --keep.
  [[nodiscard]] Result<void> prune();

  [[nodiscard]] const Bytes& cursor() const { return cursor_; }
  /// Records up to this `time_ms` may be missing because of their age or their expiry. Returns 0 if
  /// none are missing.
  [[nodiscard]] std::int64_t dropped_until_ms() const { return dropped_until_ms_; }
  /// Says how a user can make the mirror begin again.
  [[nodiscard]] std::string how_to_reset() const;
  [[nodiscard]] Database& database() { return database_; }

 private:
  static Result<std::unique_ptr<Mirror>> try_open(const Place& place, const FeedChoice& choice,
                                                  const Patience& patience);
  Result<void> try_commit(const client::FeedPage& page, OwnPartitions own);
  Result<void> create_tables();
  Result<void> load_cursor();
  Result<void> apply(const client::FeedEvent& event, std::int64_t pass, OwnPartitions own);
  Result<void> apply_record(const client::FeedEvent& event, std::int64_t pass);
  void note_unseen_expiries(const client::FeedEvent& event);
  Result<void> delete_old_rows();
  Result<void> drop_rows(const char* condition, std::int64_t time_ms);
  /// Runs one transaction that prunes, applies `page`, and stores the cursor.
  Result<void> commit(const client::FeedPage& page, OwnPartitions own);

  FileDescriptor lock_;
  Database database_;
  Outage outage_;
  Place place_;
  std::int64_t part_;
  std::int64_t parts_;
  std::int64_t keep_ms_;
  std::string table_;  // as SQL
  std::string put_sql_;
  std::string trim_sql_;
  Bytes cursor_;
  std::int64_t dropped_until_ms_ = 0;
  bool was_caught_up_ = false;  // at the page before
  Instant prune_due_;
};

}  // namespace coterie::tool
