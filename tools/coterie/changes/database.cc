#include "tools/coterie/changes/database.h"

#include <array>
#include <charconv>
#include <cmath>
#include <cstring>
#include <optional>

#include <sqlite3.h>

#include "base/utf8.h"
#include "tools/coterie/changes/limits.h"
#include "tools/coterie/files/excerpt.h"
#include "tools/coterie/files/system_calls.h"
#include "tools/coterie/outage.h"
#include "tools/repeat.h"

namespace coterie::tool {
namespace {

int bind_parameter(sqlite3_stmt* statement, int index, const SqlParameter& value) {
  const std::string_view bytes = value.bytes;
  switch (value.type) {
    case SqlType::integer:
      return sqlite3_bind_int64(statement, index, value.number);
    case SqlType::text:
      return sqlite3_bind_text64(statement, index, bytes.data(), bytes.size(), nullptr,
                                 SQLITE_UTF8);
    case SqlType::blob:
      return sqlite3_bind_blob64(statement, index, bytes.data(), bytes.size(), nullptr);
    default:
      return sqlite3_bind_null(statement, index);
  }
}

SqlCell real_cell(double number) {
  if (!std::isfinite(number)) return {};  // JSON has no infinity
  // A time in seconds must not get an exponent, because it becomes a sort key.
  const bool is_plain = std::abs(number) >= 1 && std::abs(number) < 1e18;
  std::array<char, 40> text{};
  const auto format = is_plain ? std::chars_format::fixed : std::chars_format::general;
  char* end = std::to_chars(text.data(), text.data() + text.size(), number, format).ptr;
  return {SqlType::real, {text.data(), end}};
}

SqlCell cell_at(sqlite3_stmt* statement, int column) {
  const int type = sqlite3_column_type(statement, column);
  if (type == SQLITE_NULL) return {};
  if (type == SQLITE_FLOAT) return real_cell(sqlite3_column_double(statement, column));
  const auto* bytes = static_cast<const char*>(sqlite3_column_blob(statement, column));
  const auto size = static_cast<std::size_t>(sqlite3_column_bytes(statement, column));
  return {type == SQLITE_INTEGER ? SqlType::integer
          : type == SQLITE_TEXT  ? SqlType::text
                                 : SqlType::blob,
          size == 0 ? std::string() : std::string(bytes, size)};
}

/// Some pragmas take effect while they are prepared, and SQLite counts ATTACH as read-only.
int refuse_side_effects(void* /*data*/, int action, const char* /*first*/, const char* /*second*/,
                        const char* /*database*/, const char* /*view*/) {
  return action == SQLITE_PRAGMA || action == SQLITE_ATTACH ? SQLITE_DENY : SQLITE_OK;
}

std::optional<double> number_in_text(std::string_view text) {
  text = bare_line(text);
  double number = 0;
  const char* end = text.data() + text.size();
  const auto [rest, error] = std::from_chars(text.data(), end, number);
  if (error != std::errc() || rest != end || !std::isfinite(number)) return std::nullopt;
  return number;
}

int compare_watched(void* state, int left_size, const void* left_bytes, int right_size,
                    const void* right_bytes) {
  auto& order = *static_cast<WatchedOrder*>(state);
  const std::string_view left(static_cast<const char*>(left_bytes),
                              static_cast<std::size_t>(left_size));
  const std::string_view right(static_cast<const char*>(right_bytes),
                               static_cast<std::size_t>(right_size));
  const int as_text = left.compare(right);
  const auto one = number_in_text(left);
  const auto other = number_in_text(right);
  // An order must be transitive, so all numbers come before all other texts.
  if (order.is_numeric && one.has_value() != other.has_value()) return one ? -1 : 1;
  if (!one || !other || *one == *other || (*one < *other) == (as_text < 0)) return as_text;
  order.has_misordered_numbers = true;
  return order.is_numeric ? -as_text : as_text;
}

}  // namespace

SqlParameter::SqlParameter(const std::string& value)
    : type(is_utf8(value) && !value.contains('\0') ? SqlType::text : SqlType::blob), bytes(value) {}

std::string sql_name(std::string_view name) {
  std::string out = "\"";
  for (const char letter : name) out.append(letter == '"' ? 2 : 1, letter);
  return out + '"';
}

void Database::Close::operator()(sqlite3* connection) const {
  sqlite3_close_v2(connection);
}

void Database::Close::operator()(sqlite3_stmt* statement) const {
  sqlite3_finalize(statement);
}

Result<Database> Database::open(const std::string& path, std::chrono::seconds patience) {
  Database out;
  out.patience_ = patience;
  out.name_ = path.empty() ? "the temporary database in $TMPDIR or /var/tmp" : path;
  // With a folder in front, names such as :memory: and file:x are ordinary files.
  const std::string file = path.empty() || path.starts_with('/') ? path : "./" + path;
  sqlite3* connection = nullptr;
  const int code =
      sqlite3_open_v2(file.c_str(), &connection,
                      SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX, nullptr);
  out.connection_.reset(connection);
  if (code != SQLITE_OK) return out.last_error();
  // Otherwise, SQLite takes a mistyped "column" for a string, and the result is wrong.
  sqlite3_db_config(connection, SQLITE_DBCONFIG_DQS_DML, 0, nullptr);
  sqlite3_busy_timeout(connection, static_cast<int>(std::chrono::milliseconds(patience).count()));
  return out;
}

Result<void> Database::use_write_ahead_log() {
  // This statement does not wait for a lock by itself. Readers of parts may start at one moment.
  Result<void> done;
  repeat_until({.timeout = patience_, .pause = outage_retry_pause}, [&] {
    done = run_script("PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL");
    return sqlite3_errcode(connection_.get()) != SQLITE_BUSY;
  });
  return done;
}

std::unexpected<Error> Database::last_error() const {
  const int code = sqlite3_errcode(connection_.get());
  // The message may quote a record.
  std::string message = printable(sqlite3_errmsg(connection_.get()));
  if (code == SQLITE_ERROR || code == SQLITE_TOOBIG || code == SQLITE_MISMATCH) {
    return fail(ErrorCode::invalid_argument, message);
  }
  const int cause = sqlite3_system_errno(connection_.get());
  if ((code == SQLITE_IOERR || code == SQLITE_CANTOPEN) && cause != 0) {
    message.append(" (").append(std::strerror(cause)).append(")");
  }
  const bool is_of_disk = code == SQLITE_FULL || code == SQLITE_IOERR;
  if (is_of_disk) message += ". Nothing is lost, but the disk needs room";
  if (code == SQLITE_BUSY) {
    message += " by another program, for longer than " + std::to_string(patience_.count()) + " s";
  }
  const bool may_pass = is_of_disk || code == SQLITE_BUSY || code == SQLITE_PROTOCOL ||
                        (code == SQLITE_CANTOPEN && is_passing_errno(cause));
  return std::unexpected(Error{.code = ErrorCode::io,
                               .message = name_ + ": " + message,
                               .retry_after_ms = may_pass ? file_retry_ms : 0});
}

Result<SqlRows> Database::run(const std::string& sql,
                              std::initializer_list<SqlParameter> parameters) {
  Statement& kept = statements_[sql];
  sqlite3_stmt* statement = kept.get();
  if (statement == nullptr) {
    if (sqlite3_prepare_v2(connection_.get(), sql.c_str(), -1, &statement, nullptr) != SQLITE_OK) {
      return last_error();
    }
    kept.reset(statement);
  }
  for (int index = 0; const SqlParameter& value : parameters) {
    if (bind_parameter(statement, ++index, value) != SQLITE_OK) return last_error();
  }
  Result<SqlRows> out;
  std::size_t bytes = 0;
  for (int code = 0; out && (code = sqlite3_step(statement)) != SQLITE_DONE;) {
    if (code != SQLITE_ROW) {
      out = last_error();
      break;
    }
    SqlRow& row = out->emplace_back();
    for (int column = 0; column < sqlite3_column_count(statement); ++column) {
      bytes += sizeof(SqlCell) + row.emplace_back(cell_at(statement, column)).text.size();
    }
    if (bytes > limits::query_result_bytes) {
      out = fail(ErrorCode::too_large, "the result is larger than " +
                                           std::to_string(limits::query_result_bytes >> 20) +
                                           " MiB; use GROUP BY or LIMIT");
    }
  }
  sqlite3_reset(statement);
  return out;
}

Result<void> Database::run_script(const std::string& sql) {
  if (sqlite3_exec(connection_.get(), sql.c_str(), nullptr, nullptr, nullptr) == SQLITE_OK) {
    return {};
  }
  return last_error();
}

Result<SqlRows> Database::run_until(const Interruption& interruption, const std::string& sql) {
  constexpr int steps_between_looks = 10000;
  const Interruption* watched = &interruption;
  sqlite3_progress_handler(
      connection_.get(), steps_between_looks,
      [](void* data) { return (*static_cast<const Interruption**>(data))->signal(); },
      static_cast<void*>(&watched));
  auto rows = run(sql);
  sqlite3_progress_handler(connection_.get(), 0, nullptr, nullptr);
  return rows;
}

Result<void> Database::watch_order(WatchedOrder& order) {
  const int code =
      sqlite3_create_collation(connection_.get(), "watched", SQLITE_UTF8, &order, compare_watched);
  if (code != SQLITE_OK) return last_error();
  return {};
}

Result<std::vector<std::string>> Database::check_query(const std::string& sql) {
  sqlite3* connection = connection_.get();
  sqlite3_stmt* first = nullptr;
  sqlite3_stmt* second = nullptr;
  const char* rest = nullptr;
  sqlite3_set_authorizer(connection, refuse_side_effects, nullptr);
  const int code = sqlite3_prepare_v2(connection, sql.c_str(), -1, &first, &rest);
  const auto error = last_error();
  const bool has_more = code == SQLITE_OK &&
                        (sqlite3_prepare_v2(connection, rest, -1, &second, nullptr) != SQLITE_OK ||
                         second != nullptr);
  sqlite3_set_authorizer(connection, nullptr, nullptr);
  const std::array owned{Statement(first), Statement(second)};

  if (code != SQLITE_OK && code != SQLITE_AUTH) return error;
  if (has_more || sqlite3_column_count(first) == 0 || sqlite3_stmt_readonly(first) == 0) {
    return fail(ErrorCode::invalid_argument, "it must be exactly one SELECT statement");
  }
  if (sqlite3_bind_parameter_count(first) > 0) {
    return fail(ErrorCode::invalid_argument,
                "it has a parameter, which has no value. A JSON path needs quotation marks");
  }
  std::vector<std::string> names(static_cast<std::size_t>(sqlite3_column_count(first)));
  for (int column = 0; std::string & name : names) name = sqlite3_column_name(first, column++);
  return names;
}

std::int64_t Database::changed_rows() const {
  return sqlite3_changes(connection_.get());
}

}  // namespace coterie::tool
