#include "tools/coterie/changes/query.h"

#include <algorithm>
#include <bit>
#include <cctype>
#include <cstdio>

#include "base/utf8.h"
#include "tools/coterie/changes/event_text.h"
#include "tools/coterie/changes/limits.h"
#include "tools/coterie/files/excerpt.h"

namespace coterie::tool {
namespace {

constexpr const char* holds_json = "(typeof(value) = 'text' AND json_valid(value))";

/// Gives the collation `watched` to the fields that a query takes from `value` with ->> or with a
/// function and a path. Only an explicit collation passes through those.
std::string with_watched_fields(const std::string& sql) {
  std::string out;
  std::string squeezed;  // in lower case, without spaces
  std::size_t behind_value = 0;
  for (const char letter : sql) {
    out += letter;
    const auto byte = static_cast<unsigned char>(letter);
    if (std::isspace(byte) != 0) continue;
    squeezed += static_cast<char>(std::tolower(byte));
    if (squeezed.ends_with("value")) behind_value = out.size();
    if (squeezed.ends_with("value->") || squeezed.ends_with("value,'$")) {
      out.insert(behind_value, " COLLATE watched ");
    }
  }
  return out;
}

bool is_number(const SqlCell& cell) {
  return cell.type == SqlType::integer || cell.type == SqlType::real;
}

std::string readable_cell(const SqlCell& cell) {
  std::string out = cell.type == SqlType::null ? "NULL" : "";
  append_readable(out, cell.text);
  return out;
}

std::size_t characters_in(const std::string& text) {
  std::size_t count = 0;
  for (const char byte : text) count += (byte & 0xc0) != 0x80 ? 1 : 0;
  return count;
}

}  // namespace

Result<void> Query::create_views(const std::string& condition) {
  std::string script;
  // A temporary view hides the table with the same name.
  for (const std::string& name : {sql_name(table_), sql_name("records")}) {
    script.append("DROP VIEW IF EXISTS temp.").append(name).append("; CREATE TEMP VIEW ");
    script.append(name).append(" AS SELECT key, sort_key, value COLLATE watched AS value, ");
    script.append("time_ms, expires_ms, sibling, revision, type FROM main.")
        .append(sql_name(table_));
    script.append(" WHERE ").append(condition).append(";");
  }
  return database_.run_script(script);
}

Result<void> Query::prepare(const std::string& sql) {
  if (auto made = database_.watch_order(order_); !made) return made;
  if (auto made = create_views("1"); !made) return made;
  auto columns = database_.check_query(sql);
  if (!columns && columns.error().code != ErrorCode::invalid_argument) {
    return std::unexpected(columns.error());
  }
  if (!columns) {
    return fail(ErrorCode::invalid_argument,
                "the query is wrong: " + columns.error().message + "\nThe table is " +
                    sql_name(table_) +
                    ", also called records. Its columns are key, sort_key, value, time_ms, "
                    "expires_ms, sibling, revision and type. value ->> 'name' is a field of a "
                    "JSON value.");
  }
  for (const std::string& name : *columns) {
    if (!is_utf8(name) || std::count(columns->begin(), columns->end(), name) > 1) {
      return fail(ErrorCode::invalid_argument,
                  "the query is wrong: each column needs a name of its own in UTF-8; rename " +
                      excerpt(name) + " with AS");
    }
  }
  sql_ = sql;
  columns_ = *std::move(columns);
  return {};
}

void Query::check_order(const SqlRows& rows) {
  if (has_warned_of_order_) return;
  const std::string sql = with_watched_fields(sql_);
  // Only a second run shows whether fields are compared, so a repeated query gets it ever more
  // rarely.
  const bool tries_fields = sql != sql_ && std::has_single_bit(++runs_);
  if (!order_.has_misordered_numbers && !tries_fields) return;
  // The order does not matter to every comparison, for example not to a test for equality.
  order_.is_numeric = true;
  const auto as_numbers = database_.run_until(interruption_, sql);
  has_warned_of_order_ = order_.has_misordered_numbers && as_numbers && *as_numbers != rows;
  order_ = {};
  if (!has_warned_of_order_) return;
  std::fputs(
      "coterie: warning: the query has compared numbers as text, where 9 comes after 10. To "
      "compare them as numbers, write CAST(value AS NUMERIC), or CAST(value ->> 'FIELD' AS "
      "NUMERIC) for a JSON string\n",
      stderr);
}

Result<SqlRows> Query::run() {
  auto rows = database_.run_until(interruption_, sql_);
  if (rows) check_order(*rows);
  if (rows || rows.error().code != ErrorCode::invalid_argument) return rows;
  if (!sees_only_json_ && rows.error().message.contains("malformed JSON")) {
    const auto others = database_.run("SELECT key, sort_key, value, count(*) OVER () FROM main." +
                                      sql_name(table_) + " WHERE NOT " + holds_json + " LIMIT 1");
    if (!others) return others;
    if (!others->empty()) {
      const SqlRow& first = others->front();
      std::fprintf(stderr,
                   "coterie: the record with the key %s and the sort key %s is not JSON: %s. The "
                   "query leaves out all such records (%s so far)\n",
                   excerpt(first[0].text).c_str(), excerpt(first[1].text).c_str(),
                   excerpt(first[2].text).c_str(), first[3].text.c_str());
      if (auto made = create_views(holds_json); !made) return std::unexpected(made.error());
      sees_only_json_ = true;
      return run();
    }
  }
  return fail(ErrorCode::invalid_argument, "the query failed: " + rows.error().message);
}

std::string row_as_json(const ColumnNames& columns, const SqlRow& row) {
  std::string out = "{";
  for (std::size_t i = 0; i < row.size(); ++i) {
    if (i > 0) out += ',';
    if (row[i].type == SqlType::null || is_number(row[i])) {
      append_json_string(out, columns[i]);
      out.append(":").append(is_number(row[i]) ? row[i].text : "null");
    } else {
      append_json_member(out, columns[i], row[i].text);
    }
  }
  return out + '}';
}

std::string rows_as_table(const ColumnNames& columns, const SqlRows& rows) {
  SqlRow header;
  for (const std::string& name : columns) header.push_back({SqlType::text, name});
  std::vector<std::size_t> widths(columns.size());
  const auto measure = [&widths](const SqlRow& row) {
    for (std::size_t i = 0; i < row.size(); ++i) {
      const std::size_t width = characters_in(readable_cell(row[i]));
      widths[i] = std::max(widths[i], std::min(width, limits::table_column_width));
    }
  };
  std::string out;
  const auto print = [&](const SqlRow& row) {
    for (std::size_t i = 0; i < row.size(); ++i) {
      const std::string text = readable_cell(row[i]);
      const std::size_t padding = widths[i] - std::min(widths[i], characters_in(text));
      const bool is_right = !rows.empty() && is_number(rows.front()[i]);
      out.append(is_right ? padding : 0, ' ').append(text);
      if (i + 1 < row.size()) out.append((is_right ? 0 : padding) + 2, ' ');
    }
    out += '\n';
  };
  measure(header);
  for (const SqlRow& row : rows) measure(row);
  print(header);
  for (const SqlRow& row : rows) print(row);
  return out;
}

}  // namespace coterie::tool
