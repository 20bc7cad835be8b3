#include "tools/cluster_admin/upgrade_advice.h"

#include <cstdint>
#include <string_view>
#include <vector>

#include "base/env/version.h"
#include "base/text/text.h"
#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/name_views.h"

namespace coterie::admin_tool {
namespace {

/// Returns {0, 3, 0} for "0.3.0+1a2b3c4d5e".
std::vector<std::uint64_t> release_numbers_in(std::string_view build) {
  std::vector<std::uint64_t> out;
  for (const std::string_view part : pieces_of(cut_at(build, '+').first, '.')) {
    out.push_back(whole_number(part).value_or(0));
  }
  return out;
}

}  // namespace

std::string with_upgrade_advice(const Error& error, bool lacks_path, const std::string& members) {
  const Json document = Json::parse(members, nullptr, false);
  if ((!lacks_path && error.code != ErrorCode::invalid_argument) || !document.contains("nodes"))
    return error.message;
  std::string own_build;
  std::string older;
  for (const Json& node : document.at("nodes")) {
    const Json shown = node.value("build", Json());
    const std::string build = shown.is_string() ? shown.get<std::string>() : "";
    const bool is_self = node.at("self") == true;
    if (build.empty() || release_numbers_in(build) >= release_numbers_in(release_number()) ||
        (!is_self && node.at("member") != true)) {
      continue;
    }
    if (is_self) own_build = build;
    older.append(older.empty() ? "" : ", ").append(node.at("id").get<std::string>().substr(0, 8));
  }
  if (own_build.empty()) return error.message;
  const std::string advice = "upgrade these nodes first: " + names_in(members).added_to(older);
  if (lacks_path) return "the node runs " + own_build + ", which lacks this command; " + advice;
  return error.message + "\nThe node runs " + own_build +
         ". If the command needs a newer version, " + advice;
}

}  // namespace coterie::admin_tool
