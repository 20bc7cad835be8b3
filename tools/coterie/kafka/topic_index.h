#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <string>
#include <utility>

#include "tools/coterie/changes/database.h"
#include "tools/coterie/kafka/message.h"

namespace coterie::tool {

/// The keys that have a value in a topic. It finds the keys that need a tombstone although no
/// event names them. The keys lie in a temporary database, so they need not fit into memory.
class TopicIndex {
 public:
  /// Sends the tombstone for a key as message_key() makes it. The index then erases the key.
  using Bury = std::function<Result<void>(const Bytes& combined, PartitionId partition)>;

  [[nodiscard]] static Result<TopicIndex> open();

  /// Notes the latest message of a key. A tombstone erases the key.
  [[nodiscard]] Result<void> put(const KafkaMessage& message, const MessageOrigin& origin);
  [[nodiscard]] Result<void> erase(const Bytes& combined);

  [[nodiscard]] Result<void> bury_other_passes(std::uint64_t pass, const Bury& bury);
  /// Buries the records with this partition key.
  [[nodiscard]] Result<void> bury_under(const Bytes& key, const Bury& bury);
  /// Buries the records that have only expired values.
  [[nodiscard]] Result<void> bury_expired(std::int64_t now_ms, const Bury& bury);

 private:
  explicit TopicIndex(Database database) : database_(std::move(database)) {}
  Result<void> bury_where(const std::string& condition,
                          std::initializer_list<SqlParameter> parameters, const Bury& bury);

  Database database_;
};

}  // namespace coterie::tool
