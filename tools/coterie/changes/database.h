#pragma once

#include <chrono>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"
#include "tools/coterie/interruption.h"

struct sqlite3;
struct sqlite3_stmt;

namespace coterie::tool {

enum class SqlType : std::uint8_t { null, integer, real, text, blob };

/// The value for a parameter of a statement. It does not own its bytes.
struct SqlParameter {
  SqlParameter() = default;
  // NOLINTNEXTLINE(google-explicit-constructor): parameters are given as a plain list
  SqlParameter(std::int64_t value) : type(SqlType::integer), number(value) {}
  /// The value is text if it is UTF-8 without a null byte. Otherwise it is a blob.
  SqlParameter(const std::string& value);  // NOLINT(google-explicit-constructor)

  SqlType type = SqlType::null;
  std::int64_t number = 0;
  std::string_view bytes;
};

/// A value in the result of a statement.
struct SqlCell {
  SqlType type = SqlType::null;
  std::string text;  // a number is in the form that JSON has for it

  bool operator==(const SqlCell&) const = default;
};
using SqlRow = std::vector<SqlCell>;
using SqlRows = std::vector<SqlRow>;

[[nodiscard]] inline Result<void> without_rows(const Result<SqlRows>& rows) {
  if (!rows) return std::unexpected(rows.error());
  return {};
}

/// Returns a name in the quotation marks of SQL.
[[nodiscard]] std::string sql_name(std::string_view name);

/// The state of the collation `watched`. It orders texts by their bytes, as SQLite does by default.
struct WatchedOrder {
  bool has_misordered_numbers = false;  ///< it has compared texts such as "9" and "10"
  bool is_numeric = false;              ///< if true, it orders such texts as numbers
};

/// A connection to SQLite.
class Database {
 public:
  /// Opens or creates a file. An empty path opens a temporary database, which SQLite moves from
  /// memory to a nameless file when it grows. The connection waits `patience` for other writers.
  [[nodiscard]] static Result<Database> open(const std::string& path,
                                             std::chrono::seconds patience);

  /// Lets other programs read the file while this one writes. A commit then waits for no sync.
  [[nodiscard]] Result<void> use_write_ahead_log();

  /// Runs one statement, and keeps it prepared for the next call. Errors: `invalid_argument` for a
  /// fault in the statement, `too_large` for a huge result, `io` for a problem with the file.
  [[nodiscard]] Result<SqlRows> run(const std::string& sql,
                                    std::initializer_list<SqlParameter> parameters = {});
  /// Runs statements that have no parameters.
  [[nodiscard]] Result<void> run_script(const std::string& sql);
  /// Like run(), but a signal ends the statement with an error.
  [[nodiscard]] Result<SqlRows> run_until(const Interruption& interruption, const std::string& sql);

  /// Defines the collation `watched`. `order` must live while statements use the collation.
  [[nodiscard]] Result<void> watch_order(WatchedOrder& order);

  /// Returns the names of the columns if `sql` is exactly one query that only reads.
  [[nodiscard]] Result<std::vector<std::string>> check_query(const std::string& sql);
  /// Returns the number of rows that the last statement has changed.
  [[nodiscard]] std::int64_t changed_rows() const;

 private:
  struct Close {
    void operator()(sqlite3* connection) const;
    void operator()(sqlite3_stmt* statement) const;
  };
  using Statement = std::unique_ptr<sqlite3_stmt, Close>;

  [[nodiscard]] std::unexpected<Error> last_error() const;

  std::string name_;
  std::chrono::seconds patience_{};
  std::unique_ptr<sqlite3, Close> connection_;
  std::map<std::string, Statement> statements_;
};

}  // namespace coterie::tool
