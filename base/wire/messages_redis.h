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
    publish = 1,            ///< publishes a message; `words` holds the channel and the message
    channels = 2,           ///< asks for channels with subscribers; `words` may hold a pattern
    subscribers = 3,        ///< asks how many subscribers each channel in `words` has
    patterns = 4,           ///< asks which channel patterns clients have subscribed to
    keep_script = 5,        ///< adds the script in `words` to the script cache
    forget_scripts = 6,     ///< clears the script cache; `words` is empty
    shard_publish = 7,      ///< like `publish`, for a shard channel
    shard_channels = 8,     ///< like `channels`, for shard channels
    shard_subscribers = 9,  ///< like `subscribers`, for shard channels
    catalog_changed = 10,   ///< `words` holds the new event setting, or nothing for libraries
    key_events = 11,        ///< `words` holds the event setting, a database number, and events
    // The receiver does not pass the next four on to its other shards.
    journal = 12,   ///< asks for the next page of the shard's journal of keys
    survey = 20,    ///< asks for the shard's counts of keys and bytes
    eviction = 21,  ///< `words` holds a report, and uses of keys
    rates = 22      ///< `words` holds the sender's demand for buckets with rate limits
  };
  /// The maximum number of entries in `words`, and in BroadcastReply::counts.
  static constexpr std::size_t entries_most = 65536;

  /// What the receiver is asked to do. If it does not know the topic, its reply has no counts.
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
