#pragma once

#include <string>
#include <vector>

#include "tools/coterie/changes/database.h"

namespace coterie::tool {

using ColumnNames = std::vector<std::string>;

/// The user's query over a mirror. The query sees the mirror through views that have the name of
/// the bucket and the name `records`.
class Query {
 public:
  /// The database and the interruption must outlive the query.
  Query(Database& database, const Interruption& interruption, std::string table)
      : database_(database), interruption_(interruption), table_(std::move(table)) {}

  /// Checks the query without running it. Error: `invalid_argument`.
  [[nodiscard]] Result<void> prepare(const std::string& sql);
  [[nodiscard]] const ColumnNames& columns() const { return columns_; }

  /// Runs the query. If it fails on a value that is not JSON, a warning names the record, and the
  /// query gets only the records with JSON from then on.
  [[nodiscard]] Result<SqlRows> run();

 private:
  Result<void> create_views(const std::string& condition);
  /// Warns once if the query would have other rows if it compared numbers in `value` as numbers.
  void check_order(const SqlRows& rows);

  Database& database_;
  const Interruption& interruption_;
  std::string table_;
  std::string sql_;
  ColumnNames columns_;
  WatchedOrder order_;
  std::size_t runs_ = 0;
  bool has_warned_of_order_ = false;
  bool sees_only_json_ = false;
};

/// Returns a row as a JSON object with the columns in their order.
[[nodiscard]] std::string row_as_json(const ColumnNames& columns, const SqlRow& row);
/// Returns the rows as a table for people, with a header.
[[nodiscard]] std::string rows_as_table(const ColumnNames& columns, const SqlRows& rows);

}  // namespace coterie::tool
