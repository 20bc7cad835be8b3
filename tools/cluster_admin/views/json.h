#pragma once

#include <cstdint>
#include <string>
#include <type_traits>
#include <utility>

#include <nlohmann/json.hpp>

#include "base/error.h"
#include "base/text/rates.h"
#include "tools/cluster_admin/views/views.h"

/// Helpers that read the JSON documents of nodes. This header is slow to compile, so only .cc
/// files include it.
namespace coterie::admin_tool {

/// Parses `text` and returns what `read` makes of the document. `read` may throw the exceptions of
/// nlohmann/json, as the functions below do if a field is missing or has another type.
/// Error: `corrupt` if the text is not JSON, or if `read` throws such an exception.
template <class Read>
[[nodiscard]] Result<std::invoke_result_t<Read, const Json&>> read_document(const std::string& text,
                                                                            Read read) {
  try {
    return read(Json::parse(text));
  } catch (const Json::exception& error) {
    return fail(ErrorCode::corrupt, error.what());
  }
}

[[nodiscard]] inline std::uint64_t number(const Json& object, const char* field) {
  return object.at(field).get<std::uint64_t>();
}

/// Shortens the id of a node. A name, which with_names() has put in its place, stays whole.
[[nodiscard]] inline std::string shown_node(const std::string& id) {
  const bool is_id = id.size() >= 16 && id.find_first_not_of("0123456789abcdef") == id.npos;
  return is_id ? id.substr(0, 8) : id;
}

/// Returns the cells "node" and "name" for an entry of the list of nodes.
[[nodiscard]] inline std::string short_id_of(const Json& node) {
  return node.value("short_id", node.at("name")).get<std::string>() +
         (node.value("self", false) ? "*" : "");
}
[[nodiscard]] inline std::string node_name_of(const Json& node) {
  const Json name = node.value("node_name", Json());  // Older builds do not send this field.
  return name.is_null() ? "" : name.get<std::string>();
}

/// A lineage and a number. Later epochs compare greater.
using EpochNumbers = std::pair<std::uint64_t, std::uint64_t>;

/// Returns the field "epoch" of `object`, or zeros if it is null.
[[nodiscard]] inline EpochNumbers epoch_of(const Json& object) {
  const Json& epoch = object.at("epoch");
  if (epoch.is_null()) return {0, 0};
  return {number(epoch, "lineage"), number(epoch, "number")};
}

/// Formats the field "epoch" of `object`, as in "1.42". Returns "-" if it is null.
[[nodiscard]] inline std::string epoch_text(const Json& object) {
  if (object.at("epoch").is_null()) return "-";
  const auto [lineage, count] = epoch_of(object);
  return std::to_string(lineage) + "." + std::to_string(count);
}

/// Returns the node's site, if any, followed by its zone. A witness has the zone "(witness)".
[[nodiscard]] inline std::string zone_text(const Json& node) {
  const std::string site = node.value("site", "");
  const std::string zone =
      node.value("witness", false) ? "(witness)" : node.at("zone").get<std::string>();
  return site.empty() ? zone : site + "/" + zone;
}

/// Describes a key in one line of ASCII, so that control characters in it never reach a terminal.
[[nodiscard]] inline std::string key_label(const Json& entry) {
  const auto escaped = [&entry](const char* field) { return entry.at(field).dump(-1, ' ', true); };
  std::string out = "bucket " + escaped("bucket");
  for (const char* field : {"key", "key_base64", "sort_key", "sort_key_base64", "partition"}) {
    if (entry.contains(field)) out += std::string(", ") + field + " " + escaped(field);
  }
  return out + (entry.value("key_is_cut", false) ? " (the key is longer)" : "");
}

/// Returns the entry of a JSON list whose field "name" has this value, or null.
[[nodiscard]] inline const Json* entry_named(const Json& list, const std::string& name) {
  for (const Json& entry : list) {
    if (entry.at("name") == name) return &entry;
  }
  return nullptr;
}

/// Returns the rate limits in the JSON of a bucket. Older nodes and backups have none.
[[nodiscard]] inline StatedRate max_rate_of(const Json& bucket) {
  return {.requests = bucket.value("max_requests_per_second", std::uint64_t{0}),
          .bytes = bucket.value("max_bytes_per_second", std::uint64_t{0})};
}

}  // namespace coterie::admin_tool
