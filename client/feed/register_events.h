#pragma once

#include <cstdint>
#include <optional>

#include "base/wire/batch.h"
#include "client/feed_events.h"
#include "redis_formats/records.h"

/// These functions turn the records of registers into events. They do not set the partition.
namespace coterie::client::feed {

/// The head of a Redis collection, or of a string that is delivered in parts.
struct Collection {
  Bytes key;
  redis::Type type{};
  std::uint64_t object = 0;
  std::uint64_t expires_ms = 0;
};

/// Returns the name of the Redis key whose head has this sort key, or nullopt for other records.
[[nodiscard]] std::optional<BytesView> redis_key_in(BytesView sort_key);
[[nodiscard]] std::optional<Collection> collection_in(BytesView sort_key,
                                                      const wire::StepResult& head);

/// Returns the head of a string that lies in chunks, but is delivered as one value.
[[nodiscard]] std::optional<redis::Head> chunked_string_in(BytesView sort_key,
                                                           const wire::StepResult& head);

[[nodiscard]] FeedEvent plain_event(BytesView key, BytesView sort_key,
                                    const wire::StepResult& record);
/// Returns the event for a Redis key that is absent, or a string with this text.
[[nodiscard]] FeedEvent string_event(BytesView key, const wire::StepResult& head, BytesView text);
/// Returns nullopt for the records that clients do not see as elements, such as a stream's groups.
[[nodiscard]] std::optional<FeedEvent> element_event(const Collection& collection,
                                                     BytesView element_key,
                                                     const wire::StepResult& record);

}  // namespace coterie::client::feed
