#include "tools/cluster_admin/views/name_views.h"

#include <algorithm>
#include <string_view>
#include <vector>

#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/plan_views.h"

namespace coterie::admin_tool {
namespace {

/// The fields whose texts come from users.
constexpr std::string_view verbatim_fields[] = {"bucket", "buckets",  "key",  "node_name",
                                                "prefix", "sort_key", "user", "users",
                                                "value",  "zone"};

std::string text_at(const Json& object, const char* field) {
  const auto found = object.find(field);
  return found != object.end() && found->is_string() ? found->get<std::string>() : "";
}

void put_names(Json& value, const std::string& field, const NodeNames& names) {
  if (value.is_string()) {
    const auto text = value.get<std::string>();
    if (!names.all().contains(text)) {
      // The text of a problem may have a whole id in a command that needs it.
      if (text.contains(' ')) value = names.added_to(field == "text" ? text : with_short_ids(text));
    } else if (names.label(text) == names.name_of(text)) {
      value = names.name_of(text);
    }
  } else if (value.is_array()) {
    for (Json& each : value) put_names(each, field, names);
  } else if (value.is_object()) {
    const std::string id = text_at(value, value.contains("id") ? "id" : "node");
    if (names.all().contains(id) && text_at(value, "name") == id.substr(0, 8)) {
      if (value.contains("node_name")) value["short_id"] = id.substr(0, 8);
      value["name"] = names.label(id);
    }
    for (const auto& each : value.items()) {
      if (std::ranges::count(verbatim_fields, each.key()) > 0) continue;
      put_names(each.value(), each.key(), names);
    }
  }
}

}  // namespace

NodeNames names_in(const std::string& document) {
  const Json json = Json::parse(document, nullptr, false);
  if (!json.is_object()) return {};
  std::vector<NamedNode> out;
  for (const Json& node : json.value(json.contains("nodes") ? "nodes" : "members", Json::array())) {
    if (text_at(node, "id").empty()) continue;
    out.push_back({.id = text_at(node, "id"),
                   .name = text_at(node, "node_name"),
                   .is_member = node.value("member", true),
                   .address = text_at(node.value("addresses", Json()), "gossip")});
  }
  const Json others = json.value("node_names", Json::object());
  for (const auto& each : others.items()) {
    out.push_back({.id = each.key(), .name = each.value().get<std::string>(), .is_member = false});
  }
  return NodeNames(out);
}

std::string with_names(const std::string& document, const NodeNames& names) {
  Json json = Json::parse(document, nullptr, false);
  if (names.all().empty() || !json.is_object()) return document;
  put_names(json, "", names);
  return json.dump(-1, ' ', false, Json::error_handler_t::replace);
}

}  // namespace coterie::admin_tool
