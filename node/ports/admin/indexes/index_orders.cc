#include "node/ports/admin/indexes/index_orders.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "node/ports/admin/api/json.h"
#include "node/ports/admin/api/orders.h"
#include "node/ports/admin/indexes/index_reports.h"

namespace coterie::admin {
namespace {

/// The names of the values of TermForm, in their order.
constexpr std::array<std::string_view, 3> term_form_names = {"plain", "shown", "hashed"};

/// Returns the text in a field, or an empty text if the field holds something else.
std::string index_order_text(const nlohmann::json& order, const char* key) {
  const auto found = order.find(key);
  return found != order.end() && found->is_string() ? found->get<std::string>() : std::string();
}

Result<void> check_index_setting(const std::string& key, const nlohmann::json& value) {
  if (key == "name" || key == "fields" || key == "terms" || key == "types" || key == "same_element")
    return {};
  if (key != "unique" && key != "text" && key != "full_text") {
    return wrong_order("an index has no setting \"" + key + "\"");
  }
  if (value.is_null() || (value.is_boolean() && !value.get<bool>())) return {};
  if (key == "unique") {
    return wrong_order(
        "there are no unique indexes, because the owners of an eventual bucket take writes "
        "without asking each other; make the unique name a key in a linearizable bucket");
  }
  return wrong_order(
      "there are no full-text indexes, because an index compares whole values; store the words "
      "in an array and index that field, or feed a search engine with `coterie changes`");
}

Result<void> read_index_options(const nlohmann::json& object, Index& out) {
  out.same_element = index_order_text(object, "same_element");
  if (out.same_element.empty() && !object.value("same_element", nlohmann::json()).is_null()) {
    return wrong_order(R"("same_element" should be the path of an array, such as "items")");
  }
  const nlohmann::json types = object.value("types", nlohmann::json());
  if (types.is_null()) return {};
  for (const auto& each : types) {
    const auto type =
        std::ranges::find(field_type_names, each.is_string() ? each.get<std::string>() : "");
    if (type == field_type_names.end()) break;
    out.types.push_back(static_cast<FieldType>(type - field_type_names.begin()));
  }
  if (!types.is_array() || types.size() != out.fields.size() || out.types.size() != types.size()) {
    return wrong_order("\"types\" should list any, number, time or nocase for each field");
  }
  if (std::ranges::count(out.types, FieldType::any) == std::ssize(out.types)) out.types.clear();
  return {};
}

Result<Index> read_index_definition(const nlohmann::json& object) {
  if (!object.is_object()) return wrong_order("an index should be a JSON object");
  for (const auto& [key, value] : object.items()) {
    if (auto fine = check_index_setting(key, value); !fine) return std::unexpected(fine.error());
  }
  Index out;
  out.name = index_order_text(object, "name");
  if (out.name.empty()) return wrong_order("name the index in \"name\"");
  const auto paths = object.find("fields");
  const auto is_text = [](const nlohmann::json& path) { return path.is_string(); };
  if (paths == object.end() || !paths->is_array() || paths->empty() ||
      !std::all_of(paths->begin(), paths->end(), is_text)) {
    return wrong_order(R"("fields" should be a list of paths, such as ["address.city"])");
  }
  out.fields = paths->get<std::vector<std::string>>();
  if (auto fine = read_index_options(object, out); !fine) return std::unexpected(fine.error());
  if (!object.contains("terms") || object.at("terms").is_null()) return out;
  const auto form = std::ranges::find(term_form_names, index_order_text(object, "terms"));
  if (form == term_form_names.end()) {
    return wrong_order("\"terms\" should be plain, shown or hashed");
  }
  out.form = static_cast<TermForm>(form - term_form_names.begin());
  return out;
}

Result<topology::Order> read_index_order(const HttpRequest& request) {
  auto order = nlohmann::json::parse(request.body, nullptr, false);
  if (!order.is_object()) return wrong_order("the body should be a JSON object in UTF-8");
  const std::string bucket = index_order_text(order, "bucket");
  if (bucket.empty()) return wrong_order("name the bucket in \"bucket\"");
  const std::string action =
      order.contains("action") ? index_order_text(order, "action") : std::string("create");
  if (action == "drop") {
    const auto fields = read_order(request);
    if (!fields) return std::unexpected(fields.error());
    if (field(*fields, "name").empty()) return wrong_order("name the index in \"name\"");
    if (field(*fields, "confirmed") != "true") {
      return wrong_order("queries of a dropped index fail, so \"confirmed\" must be true");
    }
    return topology::DropIndex{.bucket = bucket, .name = field(*fields, "name")};
  }
  if (action != "create") return wrong_order("\"action\" should be create or drop");
  order.erase("action");
  order.erase("bucket");
  auto definition = read_index_definition(order);
  if (!definition) return std::unexpected(definition.error());
  return topology::CreateIndex{.bucket = bucket, .index = *std::move(definition)};
}

/// A node that encrypts its data would block an index with the form `plain`.
Result<void> check_no_member_encrypts(const NodeStatus& status, const Source& source) {
  NodeId encrypting = status.node;
  if (!encrypts_its_data(status)) {
    const auto reports = source.activity();
    if (!reports) return std::unexpected(reports.error());
    const auto all = survey_indexes(*status.view->epoch, *reports).encrypting;
    if (all.empty()) return {};
    encrypting = all.front();
  }
  return fail(ErrorCode::refused,
              "node " + short_name(encrypting) +
                  " encrypts its data, but the indexed values would be readable on its disk; add "
                  "--equal-only (\"terms\": \"hashed\") to store only their hashes and do without "
                  "ranges, or --plain-terms (\"terms\": \"shown\") to allow readable values");
}

}  // namespace

std::string index_definitions_text(std::span<const Index> definitions) {
  Json out = Json::array();
  for (const Index& each : definitions) {
    out.push_back({{"name", each.name},
                   {"fields", each.fields},
                   {"terms", term_form_names.at(static_cast<std::size_t>(each.form))}});
    for (const FieldType type : each.types) {
      out.back()["types"].push_back(field_type_names.at(std::to_underlying(type)));
    }
    if (!each.same_element.empty()) out.back()["same_element"] = each.same_element;
  }
  return out.dump();
}

Result<std::vector<Index>> read_index_definitions(const std::string& text) {
  const auto list = nlohmann::json::parse(text, nullptr, false);
  if (!list.is_array()) return wrong_order("\"indexes\" should be a text with a JSON list");
  std::vector<Index> out;
  for (const auto& each : list) {
    auto definition = read_index_definition(each);
    if (!definition) return std::unexpected(definition.error());
    out.push_back(*std::move(definition));
  }
  return out;
}

std::string bucket_of_index_order(const HttpRequest& request) {
  return index_order_text(nlohmann::json::parse(request.body, nullptr, false), "bucket");
}

Result<std::string> act_on_indexes(const NodeStatus& status, const HttpRequest& request,
                                   const Source& source) {
  const auto order = read_index_order(request);
  if (!order) return std::unexpected(order.error());
  const auto* create = std::get_if<topology::CreateIndex>(&*order);
  if (create != nullptr && create->index.form == TermForm::plain) {
    const auto fine = check_no_member_encrypts(status, source);
    if (!fine) return std::unexpected(fine.error());
  }
  const auto answer = source.order(*order);
  if (!answer) return std::unexpected(answer.error());
  // The order has succeeded, so missing reports must not turn it into an error.
  return indexes_document(*answer->epoch, source.activity().value_or(activity::NodeReports()),
                          request.may_read);
}

}  // namespace coterie::admin
