#include "tools/coterie/files/columns.h"

#include <strings.h>

#include <algorithm>
#include <cstring>
#include <set>
#include <string_view>
#include <utility>

#include "base/text/text.h"
#include "tools/coterie/files/excerpt.h"
#include "tools/coterie/files/json.h"
#include "tools/coterie/files/json_record.h"
#include "tools/coterie/files/redis_lines.h"

namespace coterie::tool {
namespace {

constexpr const char* key_help =
    "--key names the column that has the key (by name or number), and --value the column that has "
    "the value; without --value, the value is the whole row, as JSON";

std::optional<std::size_t> number_of(const std::string& column) {
  const auto number = whole_number<std::size_t>(column);
  return number == 0U ? std::nullopt : number;
}

std::string fields_of(std::size_t number) {
  return std::to_string(number) + (number == 1 ? " field" : " fields");
}

/// Returns advice for a row with the wrong number of fields, if an unclosed quotation mark may be
/// the cause.
std::string quotes_help(const Row& row) {
  const bool is_open = !row.fields.empty() && row.fields.back().starts_with('"');
  return is_open ? ". If a field in quotation marks goes on in the next line, use --format csv"
                 : "";
}

std::unexpected<Error> wrong_columns(const std::string& what) {
  return fail(ErrorCode::invalid_argument, what);
}

Result<FileRecord> typed_record_of(std::vector<Bytes>& fields) {
  const auto type = type_named(std::string_view(fields[3]).substr(tsv_type_prefix.size()));
  if (!type) return wrong_columns("its type is not text, counter, set or map");
  auto value = parse_value(*type, fields[2]);
  if (!value) return std::unexpected(value.error());
  return FileRecord{.key = std::move(fields[0]),
                    .sort_key = std::move(fields[1]),
                    .value = *std::move(value),
                    .type = *type};
}

}  // namespace

Result<Columns> Columns::choose(const FileChoice& choice, Format format, const Row& first) {
  Columns out;
  for (const auto& field : first.fields) out.names_.emplace_back(trimmed(field));
  const auto is_name = [](const std::optional<std::string>& column) {
    return column && !number_of(*column);
  };
  const bool is_ours =
      format == Format::csv && !choice.has_columns() && out.named("key") && out.named("value");
  out.has_header_ = choice.has_header.value_or(is_name(choice.key) || is_name(choice.sort_key) ||
                                               is_name(choice.value) || is_ours);
  auto good = choice.has_columns() ? out.find(choice) : out.guess(format);
  if (!good) return std::unexpected(good.error());
  const bool is_settled = (choice.has_header && !(out.has_header_ && out.is_exported_)) ||
                          (choice.format && format == Format::tsv);
  if (is_settled) out.note_.clear();
  return out;
}

Result<void> Columns::find(const FileChoice& choice) {
  if (!choice.key) return wrong_columns("--key is missing; it names the column that has the key");
  const auto key = index_of(*choice.key);
  if (!key) return std::unexpected(key.error());
  key_ = *key;
  if (choice.sort_key) {
    const auto sort_key = index_of(*choice.sort_key);
    if (!sort_key) return std::unexpected(sort_key.error());
    sort_key_ = *sort_key;
  }
  if (choice.value) {
    const auto value = index_of(*choice.value);
    if (!value) return std::unexpected(value.error());
    value_ = *value;
    return {};
  }
  if (!has_header_) {
    return wrong_columns(
        "a row cannot be stored as JSON, because the columns have no names. Add --header if the "
        "first line has the names, or choose the value with --value");
  }
  std::set<std::string_view> seen;
  for (const auto& name : names_) {
    if (name.empty() || seen.insert(name).second) continue;
    return wrong_columns("two columns are called " + excerpt(name) +
                         ", so a row cannot be stored as JSON");
  }
  return {};
}

Result<void> Columns::guess(Format format) {
  const std::size_t width = names_.size();
  if (has_header_ && named("key") && named("value") && width == (named("sort_key") ? 3 : 2)) {
    key_ = *named("key");
    sort_key_ = named("sort_key");
    value_ = named("value");
    return {};
  }
  if (format == Format::tsv && (!has_header_ || (width == 3 && !names_.back().empty()))) {
    is_exported_ = true;
    if (width == 3) {
      note_ =
          "three fields in a line are read as key, sort key and value. --key and --value choose "
          "other columns";
    }
    return {};
  }
  // Some spreadsheets write separators after the last field, too. The header then ends with empty
  // names.
  if (width > 2 && std::all_of(names_.begin() + 2, names_.end(),
                               [](const auto& name) { return name.empty(); })) {
    names_.resize(2);
  }
  if (names_.size() != 2) {
    return wrong_columns("it has " + std::to_string(width) +
                         (width == 1 ? " column. " : " columns. ") + key_help);
  }
  value_ = 1;
  if (!has_header_) {
    note_ = "the first line, " + excerpt(names_[0]) + " and " + excerpt(names_[1]) +
            ", is stored as a record. If it names the columns, add --header";
  }
  return {};
}

std::optional<std::size_t> Columns::named(const std::string& name) const {
  const auto find = [&](auto compare) -> std::optional<std::size_t> {
    const auto found = std::ranges::find_if(names_, [&](const std::string& other) {
      return compare(name.c_str(), other.c_str()) == 0;
    });
    if (found == names_.end()) return std::nullopt;
    return static_cast<std::size_t>(found - names_.begin());
  };
  const auto exact = find(&std::strcmp);
  return exact ? exact : find(&::strcasecmp);
}

Result<std::size_t> Columns::index_of(const std::string& column) const {
  const auto by_name = has_header_ ? named(column) : std::nullopt;
  if (by_name) {
    if (std::ranges::count(names_, names_[*by_name]) == 1) return *by_name;
    return wrong_columns("several columns are called " + excerpt(column) +
                         "; give the number of one");
  }
  const auto number = number_of(column);
  if (number && *number <= names_.size()) return *number - 1;
  std::string all;
  for (const auto& name : names_) all += (all.empty() ? "" : ", ") + excerpt(name);
  if (!has_header_) all = std::to_string(names_.size()) + " without names; see --header";
  return wrong_columns("there is no column " + excerpt(column) + ". The columns are " + all);
}

Result<FileRecord> Columns::record(Row& row) const {
  auto& fields = row.fields;
  if (is_exported_) {
    if (fields.size() == 4 && is_redis_place(fields[3])) {
      return FileRecord{.key = std::move(fields[0]),
                        .sort_key = std::move(fields[1]),
                        .value = std::move(fields[2]),
                        .stored = std::move(fields[3])};
    }
    if (fields.size() == 4 && fields[3].starts_with(tsv_type_prefix))
      return typed_record_of(fields);
    if (fields.size() < 2 || fields.size() > 3) {
      return wrong_columns(
          "it has " + fields_of(fields.size()) +
          "; a line is key TAB value or key TAB sort key TAB value, and a tab within a "
          "field is written \\t. --key and --value choose other columns" +
          quotes_help(row));
    }
    FileRecord record{
        .key = std::move(fields.front()), .sort_key = {}, .value = std::move(fields.back())};
    if (fields.size() == 3) record.sort_key = std::move(fields[1]);
    return record;
  }
  while (fields.size() > names_.size() && fields.back().empty()) fields.pop_back();
  if (fields.size() != names_.size()) {
    return wrong_columns("it has " + std::to_string(fields.size()) +
                         " fields, but the first line has " + std::to_string(names_.size()) +
                         quotes_help(row));
  }
  // The fields are copied and not moved, because one column may serve as key and as value.
  FileRecord record{.key = fields[key_], .sort_key = {}, .value = {}};
  if (sort_key_) record.sort_key = fields[*sort_key_];
  if (value_) {
    record.value = fields[*value_];
    return record;
  }
  auto json = as_json(row);
  if (!json) return std::unexpected(json.error());
  record.value = std::move(*json);
  return record;
}

Result<Bytes> Columns::as_json(const Row& row) const {
  std::vector<std::pair<std::string, Bytes>> members;
  for (std::size_t i = 0; i < names_.size(); ++i) {
    if (!names_[i].empty()) {
      members.emplace_back(names_[i], row.fields[i]);
    } else if (!row.fields[i].empty()) {
      return wrong_columns("its column " + std::to_string(i + 1) + " has no name");
    }
  }
  return to_json_object(members);
}

}  // namespace coterie::tool
