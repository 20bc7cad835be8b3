#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/client.h"
#include "tools/coterie/changes/query.h"

namespace coterie::tool {

/// Keeps the rows of a query as records under one partition key. docs/guides/live-analysis.md has
/// their format. It also says what happens to a row that the query no longer returns.
class ResultWriter {
 public:
  struct Place {
    std::string bucket;
    Bytes key;
    std::chrono::milliseconds keep;  // 0 without --keep
  };

  /// The writer uses `database` only for SQLite's functions. It and `client` must outlive it.
  ResultWriter(client::Client& client, Database& database, Place place, ColumnNames columns)
      : client_(client),
        database_(database),
        place_(std::move(place)),
        columns_(std::move(columns)) {}

  /// Reads the results of earlier runs. Call it before write().
  [[nodiscard]] Result<void> load();
  /// Writes the rows that differ from the stored ones. `dropped_until_ms` comes from the mirror
  /// that the query has read. After an error, the next call does the rest.
  [[nodiscard]] Result<void> write(const SqlRows& rows, std::int64_t dropped_until_ms);

 private:
  struct Entry {
    Bytes value;  // in stored_, it is empty if the stored value is unknown
    std::optional<std::int64_t> time_ms;
    std::int64_t expires_ms = 0;
    /// While the row stays the same, this write is repeated unchanged. It then has one effect.
    std::optional<client::Write> in_doubt = {};
  };
  using Entries = std::map<Bytes, Entry>;  // by sort key

  std::optional<std::int64_t> time_of(const SqlRow& row);
  std::optional<SqlRow> row_in(const Bytes& value);
  Result<Entries> entries_of(const SqlRows& rows);
  std::vector<Bytes> plan(const Entries& wanted, std::int64_t final_before_ms);
  client::Write write_for(client::Key key, const client::GetResult& found, const Entries& wanted);
  Result<void> on_written(client::Write write, const Result<client::PutResult>& result);
  Result<void> store(const std::vector<Bytes>& sort_keys, const Entries& wanted);

  client::Client& client_;
  Database& database_;
  Place place_;
  ColumnNames columns_;
  Entries stored_;
  bool has_warned_of_age_ = false;
};

}  // namespace coterie::tool
