#pragma once

#include <cstdint>
#include <string>

#include "client/admin_tool/fields.h"

namespace coterie::admin_tool {

/// Says what a plan makes of the number of copies, and of R and W of each bucket. Returns an empty
/// string if they stay. The type of `plan` is a parameter to keep the JSON library out of headers.
template <class Json>
std::string resize_lines(const Json& plan) {
  const Json resize = plan.value("resize", Json());
  if (resize.is_null()) return "";
  std::string out = "\ncopies of each record: " + resize.at("replicas_before").dump() + " now, " +
                    resize.at("replicas_after").dump() + " after\n";
  for (const auto& bucket : resize.at("buckets")) {
    out += "  bucket " + bucket.at("name").template get<std::string>() +
           ": R=" + bucket.at("r_before").dump() + " W=" + bucket.at("w_before").dump() +
           " now, R=" + bucket.at("r_after").dump() + " W=" + bucket.at("w_after").dump() +
           " after\n";
  }
  return out;
}

/// Returns how many copies a plan moves. In a resize, the owners that stay receive copies, too.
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
