#include "tools/coterie/files/columns.h"

#include <strings.h>

#include <algorithm>
#include <cstring>
#include <set>
#include <string_view>
#include <utility>

#include "base/text/text.h"
#include "base/utf8.h"
#include "tools/coterie/dumps/json_text.h"
#include "tools/coterie/files/excerpt.h"
#include "tools/coterie/files/json.h"
#include "tools/coterie/files/key_text.h"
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

/// Replaces ObjectId(...) of MongoDB with its 24 hexadecimal digits.
void unwrap_object_id(Bytes& field) {
  constexpr std::string_view prefix = "ObjectId(";
  if (!field.starts_with(prefix) || !field.ends_with(')')) return;
  Bytes id(trimmed(std::string_view(field).substr(prefix.size()), "\")"));
  if (id.size() == 24 && id.find_first_not_of("0123456789abcdefABCDEF") == Bytes::npos) {
    field = std::move(id);
  }
}

Bytes key_in(const Row& row, const std::vector<std::size_t>& columns) {
  std::vector<Bytes> parts;
  for (const std::size_t column : columns) parts.push_back(row.fields[column]);
  return joined_key(parts);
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
  out.has_object_ids_ = choice.source == DumpSource::mongodb;
  out.has_header_ |= out.has_object_ids_ && !choice.has_header && out.named("_id");
  out.has_names_ = out.has_header_ || !choice.column_names.empty();
  if (!choice.column_names.empty()) {
    if (choice.column_names.size() != out.names_.size()) {
      return wrong_columns("its first line has " + fields_of(out.names_.size()) +
                           ", but --columns names " + std::to_string(choice.column_names.size()));
    }
    const auto is_alike = [](const std::string& one, const std::string& other) {
      return lower_case(one) == lower_case(other);
    };
    out.has_header_ =
        choice.has_header.value_or(std::ranges::equal(out.names_, choice.column_names, is_alike));
    out.names_ = choice.column_names;
  }
  const bool is_described = choice.has_columns() || choice.source != DumpSource::none ||
                            !choice.column_names.empty() || !choice.number_columns.empty();
  auto good = is_described ? out.find(choice) : out.guess(format);
  if (good) good = out.find_numbers(choice);
  if (!good) return std::unexpected(good.error());
  const bool is_settled = (choice.has_header && !(out.has_header_ && out.is_exported_)) ||
                          (choice.format && format == Format::tsv);
  if (is_settled) out.note_.clear();
  return out;
}

Result<void> Columns::find(const FileChoice& choice) {
  const auto first_key = choice.key || !has_object_ids_ || !named("_id") ? choice.key : "_id";
  if (!first_key) return wrong_columns("--key is missing; it names the column that has the key");
  auto key = indexes_of(first_key, choice.more_keys);
  if (!key) return std::unexpected(key.error());
  key_ = *std::move(key);
  auto sort_key = indexes_of(choice.sort_key, choice.more_sort_keys);
  if (!sort_key) return std::unexpected(sort_key.error());
  sort_key_ = *std::move(sort_key);
  if (choice.value) {
    const auto value = index_of(*choice.value);
    if (!value) return std::unexpected(value.error());
    value_ = *value;
    return {};
  }
  if (!has_names_) {
    return wrong_columns(
        "a row cannot be stored as JSON, because the columns have no names. Add --header if the "
        "first line has the names, name them with --columns, or choose the value with --value");
  }
  std::set<std::string_view> seen;
  for (const auto& name : names_) {
    if (name.empty() || seen.insert(name).second) continue;
    return wrong_columns("two columns are called " + excerpt(name) +
                         ", so a row cannot be stored as JSON");
  }
  return {};
}

Result<void> Columns::find_numbers(const FileChoice& choice) {
  auto numbers = indexes_of(std::nullopt, choice.number_columns);
  if (!numbers) return std::unexpected(numbers.error());
  numbers_ = *std::move(numbers);
  return {};
}

Result<void> Columns::guess(Format format) {
  const std::size_t width = names_.size();
  if (has_header_ && named("key") && named("value") && width == (named("sort_key") ? 3 : 2)) {
    key_ = {*named("key")};
    if (const auto sort_key = named("sort_key")) sort_key_ = {*sort_key};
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
  const auto by_name = has_names_ ? named(column) : std::nullopt;
  if (by_name) {
    if (std::ranges::count(names_, names_[*by_name]) == 1) return *by_name;
    return wrong_columns("several columns are called " + excerpt(column) +
                         "; give the number of one");
  }
  const auto number = number_of(column);
  if (number && *number <= names_.size()) return *number - 1;
  std::string all;
  for (const auto& name : names_) all += (all.empty() ? "" : ", ") + excerpt(name);
  if (!has_names_) all = std::to_string(names_.size()) + " without names; see --header";
  const bool seems_record = has_header_ && std::ranges::any_of(names_, [](const auto& name) {
                              return name.find_first_of("0123456789") != std::string::npos;
                            });
  if (seems_record) all += ". If the file has no header, name its columns, as in --columns id,name";
  return wrong_columns("there is no column " + excerpt(column) + ". The columns are " + all);
}

Result<std::vector<std::size_t>> Columns::indexes_of(const std::optional<std::string>& first,
                                                     std::vector<std::string> names) const {
  if (first) names.insert(names.begin(), *first);
  std::vector<std::size_t> out;
  for (const std::string& name : names) {
    auto pieces = pieces_of(name, ',');
    if (pieces.size() < 2 || named(name)) pieces = {name};
    for (const std::string_view piece : pieces) {
      const auto index = index_of(std::string(piece));
      if (!index) return std::unexpected(index.error());
      out.push_back(*index);
    }
  }
  return out;
}

std::string Columns::number_advice(std::span<const Row> rows) const {
  if (is_exported_ || value_ || !numbers_.empty()) return {};
  std::string names;
  for (std::size_t i = 0; i < names_.size(); ++i) {
    const auto is_empty = [i](const Row& row) {
      return i >= row.fields.size() || row.fields[i].empty();
    };
    const auto fits = [&](const Row& row) {
      return is_empty(row) || json_number(row.fields[i]) == row.fields[i];
    };
    if (std::ranges::count(key_, i) > 0 || std::ranges::all_of(rows, is_empty) ||
        !std::ranges::all_of(rows, fits)) {
      continue;
    }
    // The number of a column needs no quotation marks in a shell.
    const bool is_word = !names_[i].empty() && percent_encoded(names_[i]) == names_[i];
    names += (names.empty() ? "" : ",") + (is_word ? names_[i] : std::to_string(i + 1));
  }
  if (names.empty()) return {};
  return "its fields are stored as texts. To store numbers, add --numbers " + names;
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
  if (has_object_ids_) std::ranges::for_each(fields, unwrap_object_id);
  // The fields are copied and not moved, because one column may serve as key and as value.
  FileRecord record{.key = key_in(row, key_), .sort_key = key_in(row, sort_key_), .value = {}};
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
  Bytes out = "{";
  for (std::size_t i = 0; i < names_.size(); ++i) {
    const Bytes& field = row.fields[i];
    if (names_[i].empty() && field.empty()) continue;
    if (names_[i].empty()) {
      return wrong_columns("its column " + std::to_string(i + 1) + " has no name");
    }
    if (!is_utf8(names_[i]) || !is_utf8(field)) {
      return wrong_columns("it is not UTF-8, so it cannot be JSON");
    }
    std::optional<std::string> value = json_string(field);
    if (std::ranges::count(numbers_, i) > 0) {
      value = trimmed(field).empty() ? "null" : json_of_float(trimmed(field));
    }
    if (!value) {
      return wrong_columns("its " + excerpt(names_[i]) + " is " + excerpt(field) +
                           ", but --numbers needs a number such as -1234.5");
    }
    out += (out.size() > 1 ? "," : "") + json_string(names_[i]) + ':' + *value;
  }
  return out + '}';
}

}  // namespace coterie::tool
