#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/bytes.h"

/// Messages between nodes that serve the Redis protocol.
namespace coterie::wire {

/// A request about Redis channels or scripts that goes to all shards of a node. Older versions do
/// not understand this message, so send it only to nodes that announce a Redis address.
struct Broadcast {
  enum class Topic : std::uint8_t {
    publish = 1,        ///< `words` holds a channel and a message
    channels = 2,       ///< asks for channels with subscribers; `words` may hold a pattern
    subscribers = 3,    ///< asks how many subscribers each channel in `words` has
    patterns = 4,       ///< asks for the patterns with subscribers
    keep_script = 5,    ///< `words` holds a script
    forget_scripts = 6  ///< clears the script cache; `words` is empty
  };
  /// The maximum size of `words`, and of BroadcastReply::counts.
  static constexpr std::size_t entries_most = 65536;

  /// If the receiver does not know the topic, its BroadcastReply has no counts.
  Topic topic = Topic::publish;
  std::vector<BytesView> words;
};

struct BroadcastReply {
  struct Count {
    BytesView name;
    std::uint64_t count = 0;
  };
  std::vector<Count> counts;
};

}  // namespace coterie::wire
