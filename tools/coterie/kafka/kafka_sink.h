#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "tools/coterie/changes/sink.h"
#include "tools/coterie/kafka/kafka_options.h"

namespace coterie::tool {

struct KafkaSinkOptions {
  KafkaOptions kafka;
  std::string bucket;
  std::uint32_t partitions = 1;  ///< of the cluster
  bool follows = false;
};

/// Returns a sink that writes a message for each event, so that a compacted topic mirrors the
/// bucket. Waits for the brokers. Errors: `invalid_argument`, `forbidden`, `unavailable`.
[[nodiscard]] Result<std::unique_ptr<Sink>> open_kafka_sink(const KafkaSinkOptions& options);

}  // namespace coterie::tool
