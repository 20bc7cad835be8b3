#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "client/feed_events.h"

/// How records are written as Kafka's messages (docs/guides/kafka.md).
namespace coterie::tool {

struct KafkaMessage {
  std::optional<Bytes> key{};
  std::optional<Bytes> value{};  ///< nullopt in a tombstone
  std::vector<std::pair<std::string, Bytes>> headers{};
  // Where a message was read.
  std::int32_t partition = 0;
  std::int64_t offset = 0;
};

/// Says which reader of a feed has written a message.
struct MessageOrigin {
  std::string bucket;
  std::uint64_t pass = 0;
  PartitionId partition{};
};

/// Returns the key as it is, unless there is a sort key or the key has a tab. Then it returns key
/// TAB sort key, with the escapes of TSV.
[[nodiscard]] Bytes message_key(const Bytes& key, const Bytes& sort_key);
/// Returns the start that the message keys of all records with `key` and a sort key share.
[[nodiscard]] Bytes message_key_prefix(const Bytes& key);
/// Returns the key and the sort key that message_key() has combined.
[[nodiscard]] std::pair<Bytes, Bytes> split_message_key(const Bytes& combined);

/// Makes the message for an event of the kind `record`.
[[nodiscard]] KafkaMessage message_of(const client::FeedEvent& event, const MessageOrigin& origin);
/// Returns nullopt if another program has written the message.
[[nodiscard]] std::optional<MessageOrigin> origin_of(const KafkaMessage& message);
/// Returns the message's value and then the siblings in its headers, each with its expiry.
[[nodiscard]] std::vector<client::Sibling> values_of(const KafkaMessage& message);
/// Returns nullopt unless the message has a counter, a set or a map of a merging bucket.
[[nodiscard]] std::optional<client::ValueType> merging_type_of(const KafkaMessage& message);

}  // namespace coterie::tool
