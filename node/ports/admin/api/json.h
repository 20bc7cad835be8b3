#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

#include <nlohmann/json.hpp>

#include "base/ids.h"
#include "node/ports/admin/metrics/shard_counters.h"

/// Prints the JSON of the admin port, and builds the parts that many documents share. This header
/// is slow to compile, so no other header may include it.
namespace coterie::admin {

/// This type keeps fields in insertion order, which makes the output easier to read.
using Json = nlohmann::ordered_json;

/// Prints a document for people to read. Keys, and texts from other nodes, may be invalid UTF-8, so
/// invalid bytes are replaced.
[[nodiscard]] inline std::string indented(const Json& json) {
  return json.dump(2, ' ', false, Json::error_handler_t::replace) + "\n";
}

/// Like indented(), but without any white space.
[[nodiscard]] inline std::string one_line(const Json& json) {
  return json.dump(-1, ' ', false, Json::error_handler_t::replace);
}

/// Begins a document about one node.
[[nodiscard]] inline Json node_document(NodeId node) {
  return {{"format", 1}, {"node", to_hex(node)}, {"name", short_name(node)}};
}

[[nodiscard]] inline Json node_json(NodeId node) {
  return {{"id", to_hex(node)}, {"name", short_name(node)}};
}

[[nodiscard]] inline Json epoch_json(EpochNumber number) {
  return {{"lineage", number.lineage}, {"number", number.number}};
}

[[nodiscard]] inline Json ids_of(std::span<const NodeId> nodes) {
  Json out = Json::array();
  for (const NodeId node : nodes) out.push_back(to_hex(node));
  return out;
}

/// Returns a field for each counter of `document`, with its sum over all shards. Add them to the
/// document with Json::update(), which appends the fields that have no placeholder.
[[nodiscard]] inline Json sums_of(std::span<const ShardStatus> shards, Document document) {
  Json out = Json::object();
  for (const ShardCounter& counter : shard_counters()) {
    if (counter.field.document != document) continue;
    std::uint64_t sum = 0;
    for (const ShardStatus& shard : shards) sum += counter.read(shard);
    out[std::string(counter.field.name)] = sum;
  }
  return out;
}

/// A placeholder for a field of sums_of(). It fixes the position of that field in a document.
inline constexpr std::nullptr_t summed = nullptr;

}  // namespace coterie::admin
