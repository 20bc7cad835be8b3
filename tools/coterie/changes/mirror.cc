#include "tools/coterie/changes/mirror.h"

#include <algorithm>
#include <cstdlib>
#include <limits>
#include <set>

#include "base/text/base64.h"
#include "tools/coterie/changes/durable_files.h"
#include "tools/coterie/changes/event_text.h"
#include "tools/coterie/changes/limits.h"
#include "tools/coterie/files/json.h"
#include "tools/wall_clock.h"

namespace coterie::tool {
namespace {

/// SQLite keeps comments in the definition of a table. This one tells mirrors from other tables.
constexpr const char* mirror_mark = "/* a mirror of a Coterie bucket, format 1 */";

constexpr const char* mirror_columns = R"(
  key TEXT NOT NULL, sort_key TEXT NOT NULL, sibling INTEGER NOT NULL, value TEXT NOT NULL,
  time_ms INTEGER NOT NULL, expires_ms INTEGER, revision INTEGER, type TEXT,
  partition_id INTEGER NOT NULL, pass INTEGER NOT NULL,
  PRIMARY KEY (key, sort_key, sibling)))";

constexpr const char* cursors_table = R"(CREATE TABLE IF NOT EXISTS coterie_cursors (
  mirror TEXT NOT NULL COLLATE NOCASE, part INTEGER NOT NULL, parts INTEGER NOT NULL,
  bucket TEXT NOT NULL, command TEXT NOT NULL, keep_ms INTEGER NOT NULL,
  dropped_until_ms INTEGER NOT NULL DEFAULT 0, cursor TEXT NOT NULL DEFAULT '',
  PRIMARY KEY (mirror, part, parts)))";

// A repeated event of a linearizable bucket keeps the time of its first arrival.
constexpr const char* put_values = R"( VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)
  ON CONFLICT (key, sort_key, sibling) DO UPDATE SET value = excluded.value,
  time_ms = iif(revision = excluded.revision, time_ms, excluded.time_ms),
  expires_ms = excluded.expires_ms, revision = excluded.revision, type = excluded.type,
  partition_id = excluded.partition_id, pass = excluded.pass)";

SqlParameter null_if_zero(std::uint64_t number) {
  return number == 0 ? SqlParameter() : SqlParameter(static_cast<std::int64_t>(number));
}

}  // namespace

Mirror::Mirror(Database database, const Place& place, const FeedChoice& choice,
               const Patience& patience)
    : database_(std::move(database)),
      outage_("the database", patience),
      place_(place),
      part_(choice.part),
      parts_(choice.parts),
      keep_ms_(choice.keep_ms),
      table_("main." + sql_name(place.table)),
      put_sql_("INSERT INTO " + table_ + put_values),
      trim_sql_("DELETE FROM " + table_ + " WHERE key = ? AND sort_key = ? AND sibling >= ?") {}

Result<std::unique_ptr<Mirror>> Mirror::open(const Place& place, const FeedChoice& choice,
                                             const Patience& patience) {
  return Outage("the database", patience).outlast([&] {
    return try_open(place, choice, patience);
  });
}

Result<std::unique_ptr<Mirror>> Mirror::try_open(const Place& place, const FeedChoice& choice,
                                                 const Patience& patience) {
  auto database =
      Database::open(place.file, choice.follows ? limits::mirror_lock_wait
                                                : std::chrono::seconds(choice.retry_for_s));
  if (!database) return std::unexpected(database.error());
  auto mirror = std::make_unique<Mirror>(*std::move(database), place, choice, patience);
  if (!place.file.empty()) {
    auto lock = lock_for_reader(place.file + ".lock",
                                "the table " + sql_name(place.table) + " in " + place.file,
                                choice.part_name() + ' ' + place.table);
    if (!lock) return std::unexpected(lock.error());
    mirror->lock_ = *std::move(lock);
  }
  // After an error, closing the database undoes the transaction.
  Result<void> done = mirror->database_.run_script("BEGIN IMMEDIATE");
  if (done) done = mirror->create_tables();
  if (done) done = mirror->load_cursor();
  if (done) done = mirror->database_.run_script("COMMIT");
  if (done) done = mirror->database_.use_write_ahead_log();
  if (!done) return std::unexpected(done.error());
  return mirror;
}

Result<void> Mirror::create_tables() {
  if (auto made = database_.run_script(cursors_table); !made) return made;
  const auto found = database_.run(
      "SELECT sql FROM main.sqlite_master WHERE name = ? COLLATE NOCASE", {place_.table});
  if (!found) return std::unexpected(found.error());
  if (!found->empty() && !found->front()[0].text.contains(mirror_mark)) {
    return fail(ErrorCode::invalid_argument,
                place_.file + " already has a table " + sql_name(place_.table) +
                    " that is not a mirror; choose another file or another table");
  }
  const auto index = [this](const std::string& column) {
    return "CREATE INDEX IF NOT EXISTS " + sql_name(place_.table + " by " + column) + " ON " +
           sql_name(place_.table) + " (" + column + ") WHERE " + column + " IS NOT NULL;";
  };
  if (found->empty()) {
    // The user may have dropped the table. Its cursors would then skip all present records.
    auto done =
        without_rows(database_.run("DELETE FROM coterie_cursors WHERE mirror = ?", {place_.table}));
    if (done) {
      done = database_.run_script("CREATE TABLE " + table_ + " (" + mirror_mark + mirror_columns);
    }
    if (!done) return done;
  }
  return database_.run_script(index("expires_ms") + (keep_ms_ != 0 ? index("time_ms") : ""));
}

Result<void> Mirror::load_cursor() {
  const auto other = database_.run(
      "SELECT bucket, command FROM coterie_cursors "
      "WHERE mirror = ? AND (bucket <> ? OR command <> ?)",
      {place_.table, place_.bucket, place_.command});
  if (!other) return std::unexpected(other.error());
  if (!other->empty()) {
    const SqlRow& owner = other->front();
    return fail(ErrorCode::invalid_argument,
                "the table " + sql_name(place_.table) + " in " + place_.file +
                    (owner[0].text != place_.bucket
                         ? " mirrors the bucket " + owner[0].text + ", not " + place_.bucket
                         : " belongs to coterie " + owner[1].text + "; choose another file"));
  }
  // With other parts or another --keep, the reader begins again.
  auto rows =
      database_.run("DELETE FROM coterie_cursors WHERE mirror = ? AND (parts <> ? OR keep_ms <> ?)",
                    {place_.table, parts_, keep_ms_});
  if (!rows) return std::unexpected(rows.error());
  rows = database_.run(
      "INSERT INTO coterie_cursors (mirror, part, parts, bucket, command, keep_ms) "
      "VALUES (?, ?, ?, ?, ?, ?) "
      "ON CONFLICT DO UPDATE SET part = part RETURNING cursor, dropped_until_ms",
      {place_.table, part_, parts_, place_.bucket, place_.command, keep_ms_});
  if (!rows) return std::unexpected(rows.error());
  const auto cursor = from_base64(rows->front()[0].text);
  // Text that is not Base64 is passed on as it is. The reader then reports a damaged cursor.
  cursor_ = cursor.value_or(rows->front()[0].text);
  dropped_until_ms_ = std::strtoll(rows->front()[1].text.c_str(), nullptr, 10);
  return {};
}

std::string Mirror::how_to_reset() const {
  return "drop the table " + sql_name(place_.table) + " in " + place_.file + ", or remove the file";
}

Result<void> Mirror::write(const client::FeedPage& page, OwnPartitions own) {
  const bool is_idle =
      page.events.empty() && page.cursor == cursor_ && SystemClock().now() < prune_due_;
  auto done = is_idle ? Result<void>() : commit(page, own);
  was_caught_up_ = page.is_caught_up;
  return done;
}

Result<void> Mirror::prune() {
  return commit({.cursor = cursor_}, {});
}

Result<void> Mirror::commit(const client::FeedPage& page, OwnPartitions own) {
  return outage_.outlast([&] { return try_commit(page, own); });
}

Result<void> Mirror::try_commit(const client::FeedPage& page, OwnPartitions own) {
  Result<void> done = without_rows(database_.run("BEGIN IMMEDIATE"));
  // This comes first, because an event may delete an expired row without noting its time.
  if (done) done = delete_old_rows();
  for (const auto& event : page.events) {
    if (!was_caught_up_) note_unseen_expiries(event);
    if (done) done = apply(event, static_cast<std::int64_t>(page.pass), own);
  }
  if (done) {
    done =
        without_rows(database_.run("UPDATE coterie_cursors SET cursor = ?, dropped_until_ms = ? "
                                   "WHERE mirror = ? AND part = ? AND parts = ? AND cursor = ?",
                                   {to_base64(page.cursor), dropped_until_ms_, place_.table, part_,
                                    parts_, to_base64(cursor_)}));
  }
  if (done && database_.changed_rows() != 1) {
    done = fail(ErrorCode::refused, "another reader is writing to the table " +
                                        sql_name(place_.table) + " in " + place_.file);
  }
  if (done) done = without_rows(database_.run("COMMIT"));
  if (done) {
    cursor_ = page.cursor;
  } else {
    (void)database_.run("ROLLBACK");
  }
  return done;
}

Result<void> Mirror::apply(const client::FeedEvent& event, std::int64_t pass, OwnPartitions own) {
  using Kind = client::FeedEvent::Kind;
  if (event.kind == Kind::record) return apply_record(event, pass);
  if (event.kind == Kind::gap) return {};
  if (event.kind == Kind::key_deleted) {
    return without_rows(database_.run("DELETE FROM " + table_ + " WHERE key = ?", {event.key}));
  }
  // The rows may come from an earlier cluster with more partitions. The last part drops those.
  const std::int64_t end =
      part_ == parts_ ? std::numeric_limits<std::int64_t>::max() : own.second.value;
  return without_rows(database_.run(
      "DELETE FROM " + table_ + " WHERE pass <> ? AND partition_id >= ? AND partition_id < ?",
      {pass, own.first.value, end}));
}

Result<void> Mirror::apply_record(const client::FeedEvent& event, std::int64_t pass) {
  const SqlParameter key(event.key);
  const SqlParameter sort_key(event.sort_key);
  const std::string fields = event.fields.empty() ? "" : fields_as_json(event);
  const std::int64_t now_ms = wall_clock_ms();
  const std::string type = type_name_of(event);
  std::int64_t siblings = 0;
  std::set<BytesView> seen;
  for (const client::Sibling& one : event.values) {
    // A write that was repeated after a node's death may have left an equal sibling.
    if (!seen.insert(one.value).second) continue;
    const auto written_ms = static_cast<std::int64_t>(one.timestamp.wall_ms());
    const auto put = database_.run(
        put_sql_,
        {key, sort_key, siblings++, fields.empty() ? readable_value(one.type, one.value) : fields,
         written_ms != 0 ? written_ms : now_ms, null_if_zero(one.expires_ms),
         null_if_zero(event.revision), type.empty() ? SqlParameter() : SqlParameter(type),
         event.partition.value, pass});
    if (!put) return std::unexpected(put.error());
  }
  return without_rows(database_.run(trim_sql_, {key, sort_key, siblings}));
}

/// While the mirror was away, older records with the same time to live may have expired.
void Mirror::note_unseen_expiries(const client::FeedEvent& event) {
  const std::int64_t now_ms = wall_clock_ms();
  for (const client::Sibling& one : event.values) {
    const auto written_ms = static_cast<std::int64_t>(one.timestamp.wall_ms());
    if (one.expires_ms == 0 || written_ms == 0) continue;
    const std::int64_t time_to_live_ms = static_cast<std::int64_t>(one.expires_ms) - written_ms;
    dropped_until_ms_ = std::max(dropped_until_ms_, std::min(now_ms - time_to_live_ms, written_ms));
  }
}

Result<void> Mirror::delete_old_rows() {
  prune_due_ = SystemClock().now() + limits::mirror_prune_pause;
  const std::int64_t now_ms = wall_clock_ms();
  auto done = drop_rows("expires_ms <= ?", now_ms);
  return done && keep_ms_ != 0 ? drop_rows("time_ms < ?", now_ms - keep_ms_) : done;
}

Result<void> Mirror::drop_rows(const char* condition, std::int64_t time_ms) {
  const std::string rows = " FROM " + table_ + " WHERE " + condition;
  // With "+ 0", SQLite uses the index of the condition, and does not search all rows by time.
  const auto newest = database_.run("SELECT max(time_ms + 0)" + rows, {time_ms});
  if (!newest || newest->front()[0].type == SqlType::null) return without_rows(newest);
  dropped_until_ms_ = std::max<std::int64_t>(
      dropped_until_ms_, std::strtoll(newest->front()[0].text.c_str(), nullptr, 10));
  return without_rows(database_.run("DELETE" + rows, {time_ms}));
}

}  // namespace coterie::tool
