#include "node/ports/admin/indexes/index_figures.h"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <utility>

#include "base/text/base64.h"
#include "base/utf8.h"

namespace coterie::admin {
namespace {

using index::Counts;

constexpr std::pair<const char*, std::int64_t Counts::*> index_count_names[] = {
    {"entries", &Counts::entries}, {"bytes", &Counts::bytes},   {"missing", &Counts::missing},
    {"wide", &Counts::wide},       {"values", &Counts::values}, {"not_json", &Counts::not_json}};
/// The names of the values of index::Content and index::Flaw, in their order.
constexpr std::array<const char*, index::contents> content_names = {
    "", "other_texts", "number_texts", "time_texts", "unfit", "null"};
constexpr std::array<std::string_view, 5> flaw_names = {"", "not_json", "no_field", "unfit",
                                                        "wide"};

void add_example_key(Json& example, const std::string& name, const Bytes& key) {
  if (key.empty()) return;
  example[is_utf8(key) ? name : name + "_base64"] = is_utf8(key) ? key : to_base64(key);
}

Bytes read_example_key(const nlohmann::json& example, const std::string& name) {
  return example.value(name, "") + from_base64(example.value(name + "_base64", "")).value_or("");
}

}  // namespace

void add_index_counts(Json& row, const Counts& counts, std::int64_t copies) {
  const auto share = [copies](std::int64_t count) {
    return (std::max<std::int64_t>(count, 0) + copies / 2) / copies;
  };
  for (const auto& [name, count] : index_count_names) row[name] = share(counts.*count);
  Json& fields = row["field_values"];
  for (const auto& of_field : counts.fields) {
    Json& out = fields.emplace_back();
    for (std::size_t i = 1; i < index::contents; ++i)
      out[content_names.at(i)] = share(of_field.at(i));
  }
}

void add_index_examples(Json& row, const Bucket& bucket,
                        const std::vector<index::Example>& examples) {
  Json& list = row["examples"] = Json::array();
  for (const index::Example& example : examples) {
    // Nodes know a record's key by "bucket" and "key_is_cut", and hide it from other users.
    Json& out = list.emplace_back(Json{{"why", flaw_names.at(std::to_underlying(example.flaw))},
                                       {"bucket", bucket.name},
                                       {"key_is_cut", false}});
    add_example_key(out, "key", example.partition_key);
    add_example_key(out, "sort_key", example.sort_key);
  }
}

Counts read_index_counts(const nlohmann::json& row) {
  Counts out;
  for (const auto& [name, count] : index_count_names) out.*count = row.value(name, std::int64_t{0});
  const auto fields = row.value("field_values", nlohmann::json::array());
  for (std::size_t field = 0; field < std::min(fields.size(), out.fields.size()); ++field) {
    for (std::size_t i = 1; i < index::contents; ++i) {
      out.fields.at(field).at(i) = fields.at(field).value(content_names.at(i), std::int64_t{0});
    }
  }
  return out;
}

std::vector<index::Example> read_index_examples(const nlohmann::json& row) {
  std::vector<index::Example> out;
  for (const auto& example : row.value("examples", nlohmann::json::array())) {
    const auto flaw = std::ranges::find(flaw_names, example.value("why", ""));
    if (flaw == flaw_names.end()) continue;
    index::add_example(
        out, {static_cast<index::Flaw>(flaw - flaw_names.begin()), read_example_key(example, "key"),
              read_example_key(example, "sort_key")});
  }
  return out;
}

}  // namespace coterie::admin
