#pragma once

#include <cstdint>
#include <string>

#include "tools/cluster_admin/views/fields.h"

namespace coterie::admin_tool {

/// Describes how a plan changes the number of copies, and each bucket's R and W. Returns an empty
/// string if the plan is not a resize. `Json` is a template parameter, so that this header need not
/// include the JSON library.
template <class Json>
std::string resize_lines(const Json& plan) {
  const Json resize = plan.value("resize", Json());
  if (resize.is_null()) return "";
  const auto copies = [&resize](const std::string& when) {
    return resize.value("sites_" + when, resize.at("replicas_" + when).dump());
  };
  std::string out =
      "\ncopies of each record: " + copies("before") + " now, " + copies("after") + " after\n";
  for (const auto& bucket : resize.at("buckets")) {
    out += "  bucket " + bucket.at("name").template get<std::string>() +
           ": R=" + bucket.at("r_before").dump() + " W=" + bucket.at("w_before").dump() +
           " now, R=" + bucket.at("r_after").dump() + " W=" + bucket.at("w_after").dump() +
           " after\n";
  }
  return out;
}

/// Returns how many copies a plan transfers. A resize sends copies to existing owners, too.
template <class Json>
std::uint64_t copies_to_move(const Json& plan) {
  std::uint64_t copies = 0;
  if (plan.value("resize", Json()).is_null()) {
    for (const auto& node : plan.at("nodes")) copies += number(node, "gained");
  } else {
    for (const auto& pair : plan.at("pairs")) copies += number(pair, "partitions");
  }
  return copies;
}

}  // namespace coterie::admin_tool
