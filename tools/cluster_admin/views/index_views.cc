#include "tools/cluster_admin/views/index_views.h"

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "base/limits/index_limits.h"
#include "ring/index.h"
#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/table.h"

namespace coterie::admin_tool {
namespace {

std::string field_type_in(const Json& row, std::size_t field) {
  return row.contains("types") ? row.at("types").at(field).get<std::string>() : "any";
}

/// Names the records that show a flaw. JSON's escapes keep control characters from the terminal.
std::string index_examples_text(const Json& row, std::string_view why) {
  std::string out;
  for (const Json& example : row.value("examples", Json::array())) {
    if (example.at("why") != why) continue;
    out += out.empty() ? "; for example " : ", ";
    for (const std::string part : {"key", "key_base64", "sort_key", "sort_key_base64"}) {
      if (!example.contains(part)) continue;
      out += (part.starts_with("sort") ? " with the sort key " : "") +
             example.at(part).dump(-1, ' ', true) + (part.ends_with("64") ? " (Base64)" : "");
    }
  }
  return out;
}

std::string spelling_advice(const Json& row, std::size_t field) {
  const std::string path = row.at("fields").at(field);
  const std::string type = field_type_in(row, field);
  const std::string whole = path + ':' + type;
  return "if that is a surprise, compare the spelling and the case of " + path + " with a record" +
         (type == "any" ? "" : ". For a field named " + whole + ", use --field " + whole + ":any");
}

/// Collects the lines about one index.
struct IndexRemarks {
  const Json& row;
  std::uint64_t values = number(row, "values");
  std::string lines = {};

  /// `what` goes on with the verb. `advice` is added if the flaw concerns most values.
  void add(std::uint64_t count, const std::string& what, std::string_view why,
           const std::string& advice) {
    if (count == 0) return;
    lines += "  " + with_commas(count) + " of " + counted(std::max(count, values), "value") + ": " +
             what + index_examples_text(row, why) + "\n";
    if (2 * count > values && !advice.empty()) lines += "  note: " + advice + "\n";
  }

  void add_field(std::size_t field, const Json& counts) {
    const std::string path = row.at("fields").at(field);
    const std::string type = field_type_in(row, field);
    const std::string wanted = type == "number" ? "number"
                               : type == "time" ? "time"
                                                : "text, number or truth value";
    // A record with such an element or sibling may still have entries.
    const std::uint64_t most = field == 0 ? number(row, "missing") : UINT64_MAX;
    add(std::min(number(counts, "unfit"), most),
        (field == 0 ? "left out, because " : "listed as null, because ") + path + " has no " +
            wanted,
        "unfit",
        type == "time" ? "a time is a text such as 2027-01-31T14:30:00Z. For seconds or "
                         "milliseconds since 1970, use --field " +
                             path + ":number"
        : type == "number"
            ? "a number has only digits, a sign, a point and an exponent. For other texts, leave "
              "out :number"
            : "if " + path + " is an object, name a field in it: --field " + path + ".NAME");
    if (2 * number(counts, "null") > values) {
      add(number(counts, "null"), "listed as null, because " + path + " is null or missing", "",
          spelling_advice(row, field));
    }
    const std::uint64_t texts = number(counts, "other_texts") + number(counts, "number_texts") +
                                number(counts, "time_texts");
    for (const std::string kind : {"number", "time"}) {
      if (2 * counts.value(kind + "_texts", std::uint64_t{0}) <= texts) continue;
      lines.append("  note: most texts in ")
          .append(path)
          .append(" look like ")
          .append(kind)
          .append("s, but they are compared as texts. To compare them as ")
          .append(kind)
          .append("s, create an index with --field ")
          .append(path)
          .append(":")
          .append(kind)
          .append("\n");
    }
  }
};

}  // namespace

std::string index_title(const Json& row) {
  return "index " + row.at("name").get<std::string>() + " of bucket " +
         row.at("bucket").get<std::string>();
}

std::string index_fields_text(const Json& row) {
  std::string out;
  for (std::size_t i = 0; i < row.at("fields").size(); ++i) {
    const std::string path = row.at("fields").at(i);
    const std::string type = field_type_in(row, i);
    out.append(i == 0 ? "" : ", ").append(path == whole_value_field ? "(members)" : path);
    if (type != "any") out.append(":").append(type);
  }
  return out;
}

std::string index_options_text(const Json& row) {
  const Json& terms = row.at("terms");
  std::string out = terms == "hashed" ? "--equal-only" : terms == "shown" ? "--plain-terms" : "";
  if (!row.contains("same_element")) return out;
  return out + (out.empty() ? "" : " ") + "--same-element " +
         row.at("same_element").get<std::string>();
}

bool has_same_fields(const Json& row, const Json& other) {
  return std::ranges::all_of(
      std::initializer_list<const char*>{"fields", "types", "same_element"},
      [&](const char* key) { return row.value(key, Json()) == other.value(key, Json()); });
}

std::string index_remarks(const Json& row) {
  // Older nodes give no reasons.
  if (!row.contains("field_values") || row.at("fields").empty()) return {};
  if (row.value("outdated", false) && row.at("state") != "overfull") {
    return index_title(row) +
           ": some nodes have only the entries of 0.4, so queries may miss records with missing "
           "fields, odd JSON or periods in names. Each node adds them after its upgrade\n";
  }
  const Json& fields = row.at("field_values");
  const std::string first = row.at("fields").at(0);
  IndexRemarks out{row};
  const std::uint64_t missing = number(row, "missing");
  const std::uint64_t not_json = number(row, "not_json");
  out.add(not_json, "left out, because the value is not JSON", "not_json",
          "an index reads only JSON. Store the values as JSON, or use `coterie import`, which "
          "makes JSON of CSV");
  out.add(missing - std::min(missing, not_json + number(fields.at(0), "unfit")),
          first == whole_value_field ? "left out, because there is no member"
                                     : "left out, because there is no field " + first,
          "no_field", first == whole_value_field ? "" : spelling_advice(row, 0));
  for (std::size_t field = 0; field < fields.size(); ++field)
    out.add_field(field, fields.at(field));
  out.add(number(row, "wide"),
          "read by every query, because there are over " + with_commas(limits::index_terms) +
              " entries for each",
          "wide", "");
  if (row.at("state") == "overfull") {
    out.lines += "  Queries fail while one shard has over " +
                 std::to_string(limits::query_wide_records) +
                 " such values. Split or delete them. If the fields lie in one array, create an "
                 "index with --same-element\n";
  }
  return out.lines.empty() ? "" : index_title(row) + ":\n" + out.lines;
}

}  // namespace coterie::admin_tool
