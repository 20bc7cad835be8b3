#include "tools/coterie/changes/result_writer.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <limits>
#include <utility>

#include "client/results.h"
#include "tools/coterie/changes/limits.h"
#include "tools/coterie/files/excerpt.h"
#include "tools/wall_clock.h"

namespace coterie::tool {
namespace {

void append_key_part(Bytes& out, const SqlCell& cell) {
  if (cell.type == SqlType::null) out += "\\N";
  for (const char letter : cell.text) {
    if (letter == '/' || letter == '\\') out += '\\';
    out += letter;
  }
}

/// A NULL behind the last text is left out, because it is usually a missing number.
Bytes sort_key_of_row(const SqlRow& row) {
  Bytes out;
  append_key_part(out, row[0]);
  std::size_t end = out.size();
  for (std::size_t i = 1; i < row.size(); ++i) {
    if (row[i].type == SqlType::integer || row[i].type == SqlType::real) continue;
    out += '/';
    append_key_part(out, row[i]);
    if (row[i].type != SqlType::null) end = out.size();
  }
  return out.substr(0, end);
}

}  // namespace

std::optional<std::int64_t> ResultWriter::time_of(const SqlRow& row) {
  const auto named = std::find(columns_.begin(), columns_.end(), "time");
  const std::string& text =
      row[named == columns_.end() ? 0 : static_cast<std::size_t>(named - columns_.begin())].text;
  char* end = nullptr;
  const double number = std::strtod(text.c_str(), &end);
  if (*end == '\0') {
    if (named == columns_.end()) return std::nullopt;  // it may be an id or a total
    // Only numbers that stand for the years 2001 to 2286 count as times.
    if (number >= 1e9 && number < 1e10) return static_cast<std::int64_t>(number * 1000);
    if (number >= 1e12 && number < 1e13) return static_cast<std::int64_t>(number);
    return std::nullopt;
  }
  if (text.find('-') != 4) return std::nullopt;
  // SQLite needs at least a day, and minutes with an hour.
  const auto parsed = database_.run(
      "SELECT 1000 * coalesce(unixepoch(?1), unixepoch(?1 || ':00'), unixepoch(?1 || '-01'))",
      {text});
  if (!parsed || parsed->front()[0].type == SqlType::null) return std::nullopt;
  return std::strtoll(parsed->front()[0].text.c_str(), nullptr, 10);
}

/// Returns the row in a stored value, unless that has other columns than this query.
std::optional<SqlRow> ResultWriter::row_in(const Bytes& value) {
  const auto members = database_.run("SELECT key, atom FROM json_each(?)", {value});
  if (!members || members->size() != columns_.size()) return std::nullopt;
  SqlRow row;
  for (const SqlRow& member : *members) {
    const std::string& name = columns_[row.size()];
    if (member[0].text != name && member[0].text != name + "_base64") return std::nullopt;
    row.push_back(member[1]);
  }
  return row;
}

Result<void> ResultWriter::load() {
  for (client::ScanPage page; !page.is_last;) {
    auto read = client_.scan({.bucket = place_.bucket, .partition_key = place_.key}, page.next);
    if (!read) return std::unexpected(read.error());
    page = *std::move(read);
    for (const client::ScanRecord& record : page.records) {
      if (record.siblings.empty()) continue;
      const client::Sibling& first = record.siblings.front();
      // The records of other programs and other queries must not count as vanished rows.
      const auto row = row_in(first.value);
      if (!row) continue;
      stored_[record.sort_key] = {.value = record.siblings.size() == 1 ? first.value : "",
                                  .time_ms = time_of(*row),
                                  .expires_ms = static_cast<std::int64_t>(first.expires_ms)};
    }
  }
  return {};
}

Result<ResultWriter::Entries> ResultWriter::entries_of(const SqlRows& rows) {
  Entries out;
  for (const SqlRow& row : rows) {
    const auto [entry, is_new] =
        out.try_emplace(sort_key_of_row(row), Entry{row_as_json(columns_, row), time_of(row)});
    if (is_new) continue;
    return fail(ErrorCode::invalid_argument,
                "two rows have the sort key " + excerpt(entry->first) +
                    ", so no row is written. The first column and the other text columns must "
                    "identify a row: use GROUP BY, or CAST(column AS TEXT) for a number that "
                    "names a group");
  }
  return out;
}

/// Returns the sort keys to write or to delete, and forgets the records that no longer matter.
std::vector<Bytes> ResultWriter::plan(const Entries& wanted, std::int64_t final_before_ms) {
  const std::int64_t now_ms = wall_clock_ms();
  std::vector<Bytes> out;
  std::int64_t oldest_ms = std::numeric_limits<std::int64_t>::max();
  for (const auto& [sort_key, entry] : wanted) {
    if (entry.time_ms) oldest_ms = std::min(oldest_ms, *entry.time_ms);
    const auto old = stored_.find(sort_key);
    if (entry.time_ms && *entry.time_ms < final_before_ms) {
      if (old == stored_.end() && !std::exchange(has_warned_of_age_, true)) {
        std::fprintf(stderr,
                     "coterie: the row %s is not written, nor are other rows that are as old: "
                     "records of its time may have expired or are older than --keep. Records "
                     "must stay for at least two windows of the query\n",
                     excerpt(sort_key).c_str());
      }
      continue;
    }
    // A row without a time stays valid, so it is renewed long before it expires.
    const std::int64_t renew_before_ms = now_ms + (entry.time_ms ? 0 : place_.keep.count() / 2);
    if (old == stored_.end() || old->second.value != entry.value ||
        (old->second.expires_ms != 0 && old->second.expires_ms <= renew_before_ms)) {
      out.push_back(sort_key);
    }
  }
  for (auto old = stored_.begin(); old != stored_.end();) {
    const auto& time_ms = old->second.time_ms;
    const bool has_vanished = !wanted.contains(old->first);
    const bool is_history = time_ms && *time_ms < std::max(oldest_ms, final_before_ms);
    if (has_vanished && !is_history) out.push_back(old->first);
    old = has_vanished && is_history ? stored_.erase(old) : std::next(old);
  }
  return out;
}

client::Write ResultWriter::write_for(client::Key key, const client::GetResult& found,
                                      const Entries& wanted) {
  const auto entry = wanted.find(key.sort_key);
  const bool is_wanted = entry != wanted.end();
  Entry& old = stored_[key.sort_key];
  if (old.in_doubt && old.in_doubt->value == (is_wanted ? entry->second.value : ""))
    return *old.in_doubt;
  if (is_wanted) {
    const std::int64_t keep_ms = place_.keep.count();
    old = {.value = {},
           .time_ms = entry->second.time_ms,
           .expires_ms = keep_ms == 0 ? 0 : wall_clock_ms() + keep_ms};
    return client::Write::put(std::move(key), entry->second.value, found.context);
  }
  // Even if the read finds nothing, an owner may hold the row, or a put in doubt.
  old = {.value = {}, .time_ms = old.time_ms};
  return client::Write::remove(std::move(key), found.context);
}

Result<void> ResultWriter::on_written(client::Write write,
                                      const Result<client::PutResult>& result) {
  const auto entry = stored_.find(write.key.sort_key);
  std::optional<client::Write>& in_doubt = entry->second.in_doubt;
  // With last write wins, a tombstone counts as a sibling.
  const bool leaves_none = write.is_delete && !in_doubt && !client_.is_lww(place_.bucket);
  if (!result && result.error().reason == ErrorReason::not_repeatable) {
    std::fprintf(stderr, "coterie: the row %s is not written again until it changes: %s\n",
                 excerpt(entry->first).c_str(), result.error().message.c_str());
  } else if (!result) {
    if (client::in_doubt(result.error())) in_doubt = std::move(write);
    if (result.error().code == ErrorCode::condition_failed) in_doubt.reset();
    return std::unexpected(result.error());
  } else if (result->siblings > (leaves_none ? 0 : 1)) {
    // A single value after a repetition may have come after the first attempt, and must stay.
    in_doubt.reset();
    return fail(ErrorCode::unavailable, "another write came at the same time");
  }
  in_doubt.reset();
  entry->second.value = std::move(write.value);
  if (write.is_delete) stored_.erase(entry);
  return {};
}

/// Puts those of the records that are wanted, and deletes the others. Returns the first error.
Result<void> ResultWriter::store(const std::vector<Bytes>& sort_keys, const Entries& wanted) {
  Result<void> outcome;
  const auto note = [&](const Bytes& sort_key, Error error) {
    error.message = "cannot write the row " + excerpt(sort_key) + " to the bucket " +
                    place_.bucket + ": " + error.message;
    // A linearizable bucket refuses a write if the record has changed since it was read.
    if (error.code == ErrorCode::condition_failed || client::may_retry(error)) {
      error.code = ErrorCode::unavailable;
    }
    if (outcome) outcome = std::unexpected(std::move(error));
  };
  std::vector<client::Key> keys;
  keys.reserve(sort_keys.size());
  for (const Bytes& sort_key : sort_keys) keys.push_back({place_.bucket, place_.key, sort_key});
  const auto reads = client_.get_many(keys);

  std::vector<client::Write> writes;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (!reads[i]) {
      note(sort_keys[i], reads[i].error());
    } else {
      writes.push_back(write_for(keys[i], *reads[i], wanted));
    }
  }
  const auto results =
      client_.write_many(writes, {.time_to_live = place_.keep, .replaces_in_doubt = true});
  for (std::size_t i = 0; i < results.size(); ++i) {
    const Bytes sort_key = writes[i].key.sort_key;
    if (auto fine = on_written(std::move(writes[i]), results[i]); !fine)
      note(sort_key, fine.error());
  }
  return outcome;
}

Result<void> ResultWriter::write(const SqlRows& rows, std::int64_t dropped_until_ms) {
  const auto wanted = entries_of(rows);
  if (!wanted) return std::unexpected(wanted.error());
  // A window that began before this time may have lost records, so its row stays as it is.
  std::int64_t final_before_ms = std::numeric_limits<std::int64_t>::min();
  if (dropped_until_ms != 0) final_before_ms = dropped_until_ms + 1;
  if (dropped_until_ms != 0 && place_.keep.count() != 0) {
    const auto margin = std::min(limits::result_clock_margin, place_.keep / 10);
    final_before_ms = std::max(final_before_ms, wall_clock_ms() - (place_.keep - margin).count());
  }
  const std::vector<Bytes> sort_keys = plan(*wanted, final_before_ms);
  Result<void> outcome;
  std::vector<Bytes> batch;
  for (const Bytes& sort_key : sort_keys) {
    batch.push_back(sort_key);
    if (batch.size() < limits::result_writes && &sort_key != &sort_keys.back()) continue;
    auto stored = store(std::exchange(batch, {}), *wanted);
    if (stored) continue;
    // A row that is too large must not hold back the others.
    if (stored.error().code != ErrorCode::too_large) return stored;
    outcome = std::move(stored);
  }
  return outcome;
}

}  // namespace coterie::tool
