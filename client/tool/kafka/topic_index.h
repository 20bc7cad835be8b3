#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "client/tool/kafka/message.h"

namespace coterie::tool {

/// The keys that have a value in a topic. It finds the keys that need a tombstone although no
/// event names them.
class TopicIndex {
 public:
  struct Key {
    Bytes combined;  ///< see message_key()
    PartitionId partition{};
  };

  /// Notes the latest message of a key.
  void put(const KafkaMessage& message, const MessageOrigin& origin);
  void erase(const Bytes& combined);

  [[nodiscard]] std::vector<Key> not_of_pass(std::uint64_t pass) const;
  /// Returns the records with this partition key.
  [[nodiscard]] std::vector<Key> under(const Bytes& key) const;
  /// Returns the keys of the records that have only expired values.
  [[nodiscard]] std::vector<Key> expired(std::uint64_t now_ms) const;

 private:
  struct Entry {
    std::uint64_t pass = 0;
    std::uint64_t expires_ms = 0;  // 0 means never
    PartitionId partition{};
  };

  std::map<Bytes, Entry> entries_;
  std::set<std::pair<std::uint64_t, Bytes>> expiries_;
};

}  // namespace coterie::tool
