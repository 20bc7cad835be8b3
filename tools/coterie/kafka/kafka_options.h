#pragma once

#include <string>
#include <string_view>

#include "tools/coterie/outage.h"

namespace coterie::tool {

inline constexpr std::string_view kafka_scheme = "kafka://";

struct KafkaOptions {
  std::string url;            ///< kafka://BROKER[,BROKER]/TOPIC
  std::string config_file{};  ///< lines of NAME=VALUE with properties of librdkafka; may be empty
  Patience patience;
  /// True if a broker has shown the topic. If one calls it unknown later, that may pass.
  bool has_seen_topic = false;
};

}  // namespace coterie::tool
