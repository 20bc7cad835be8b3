#pragma once

#include <string>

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

}  // namespace coterie::admin_tool
