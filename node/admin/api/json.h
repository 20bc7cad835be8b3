#pragma once

#include <string>

#include <nlohmann/json.hpp>

#include "base/ids.h"

/// The parts that the JSON documents of the admin port share.
namespace coterie::admin {

/// ordered_json keeps fields in insertion order, which makes the output easier to read.
using Json = nlohmann::ordered_json;

/// Keys and text from other nodes may be invalid UTF-8, so invalid bytes are replaced.
[[nodiscard]] inline std::string document_text(const Json& json) {
  return json.dump(2, ' ', false, Json::error_handler_t::replace) + "\n";
}

/// Returns the first fields of a document about one node.
[[nodiscard]] inline Json document_about(NodeId node) {
  return {{"format", 1}, {"node", to_hex(node)}, {"name", short_name(node)}};
}

[[nodiscard]] inline Json node_json(NodeId node) {
  return {{"id", to_hex(node)}, {"name", short_name(node)}};
}

[[nodiscard]] inline Json epoch_json(EpochNumber number) {
  return {{"lineage", number.lineage}, {"number", number.number}};
}

}  // namespace coterie::admin
