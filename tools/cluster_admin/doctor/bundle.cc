#include "tools/cluster_admin/doctor/bundle.h"

#include <sstream>
#include <utility>

#include "tools/cluster_admin/views/json.h"

namespace coterie::admin_tool::doctor {
namespace {

void remove_keys(Json& json) {
  if (!json.is_structured()) return;
  if (json.is_object()) {
    for (const char* field : {"key", "key_base64", "sort_key", "sort_key_base64", "keys"}) {
      json.erase(field);
    }
  }
  for (auto& child : json) remove_keys(child);
}

Result<Json> content_of(const BundlePart& part) {
  if (!part.text) return std::unexpected(part.text.error());
  if (part.name == "metrics") {
    Json lines = Json::array();
    std::istringstream stream(*part.text);
    for (std::string line; std::getline(stream, line);) {
      if (!line.starts_with('#')) lines.push_back(line);
    }
    return lines;
  }
  Json document = Json::parse(*part.text, nullptr, false);
  if (!document.is_object()) return fail(ErrorCode::corrupt, "the node sent no document");
  remove_keys(document);
  return document;
}

}  // namespace

std::string bundle_document(const std::vector<BundlePart>& parts) {
  Json out = {{"format", 1}, {"missing", Json::array()}};
  for (const auto& part : parts) {
    if (auto content = content_of(part)) {
      (part.node.empty() ? out : out["nodes"][part.node])[part.name] = *std::move(content);
    } else {
      out["missing"].push_back(
          {{"node", part.node}, {"part", part.name}, {"error", content.error().message}});
    }
  }
  return out.dump(1, ' ', false, Json::error_handler_t::replace) + "\n";
}

}  // namespace coterie::admin_tool::doctor
