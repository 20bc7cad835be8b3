#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/tool/kafka/connection.h"
#include "client/tool/kafka/message.h"

namespace coterie::tool {

/// Reads all partitions of a topic. It uses the consumer group only to store offsets, and does not
/// join it. So Kafka never makes a new reader wait, and never takes partitions from a slow one.
class TopicReader {
 public:
  struct Options {
    /// The reader begins at the offsets of this group. If it is empty, the reader begins with the
    /// oldest messages and commits nothing.
    std::string group{};
    /// If false, the reader stops at the ends that the partitions had when it was opened.
    bool follows = false;
  };

  /// Waits for the brokers. Errors: those of KafkaConnection.
  [[nodiscard]] static Result<TopicReader> open(const KafkaOptions& kafka, const Options& options);

  /// Returns the next messages, or none if none arrive within a moment.
  [[nodiscard]] Result<std::vector<KafkaMessage>> read();
  [[nodiscard]] bool is_at_end() const { return !options_.follows && ends_.empty(); }
  /// Stores the offsets behind all messages that read() has returned.
  [[nodiscard]] Result<void> commit();
  [[nodiscard]] const std::string& topic() const { return connection_->topic(); }

 private:
  TopicReader(std::unique_ptr<KafkaConnection> connection, Options options)
      : connection_(std::move(connection)), options_(std::move(options)) {}
  Result<void> add_partitions();
  Result<void> find_committed(rd_kafka_topic_partition_list_t& list);
  Result<void> take(const rd_kafka_message_t& message, std::vector<KafkaMessage>& out);
  Result<void> check_brokers();
  Result<void> try_commit();

  std::unique_ptr<KafkaConnection> connection_;
  Options options_;
  int partitions_ = 0;
  std::map<std::int32_t, std::int64_t> ends_;  // of the partitions that are not read to their end
  std::map<std::int32_t, std::int64_t> uncommitted_;
  Instant heard_;    // when a broker has last sent a message or the end of a partition
  Instant checked_;  // when check_brokers() has last asked
  bool is_silent_ = false;
};

}  // namespace coterie::tool
