#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "node/shard/shard_status.h"

namespace coterie::admin {

/// The answers to GET /v1/status (the node's own "report"), /v1/handoff, and so on.
enum class Document : std::uint8_t { none, status, handoff, repair, scrub, compact, transfers };

/// A counter of a shard. /metrics shows one value for each shard. JSON documents show the sum.
struct ShardCounter {
  using Read = std::uint64_t (*)(const ShardStatus&);
  struct Field {
    Document document;
    std::string_view name;
  };

  /// The name without `coterie_`, or empty. It is a counter if it ends in `_total`, else a gauge.
  std::string_view metric;
  std::string_view help;
  Read read;
  Field field;
};

/// Returns the table of all counters, in the order in which they are shown.
[[nodiscard]] std::span<const ShardCounter> shard_counters();

}  // namespace coterie::admin
