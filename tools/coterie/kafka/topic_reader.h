#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tools/coterie/kafka/connection.h"
#include "tools/coterie/kafka/message.h"

namespace coterie::tool {

/// Reads all partitions of a topic. It uses the consumer group only to store offsets, and does not
/// join it. So Kafka never makes a new reader wait, and never takes partitions from a slow one.
///
/// After a fault, the reader fetches the last message of each partition again. If it finds another
/// one there, the topic was created anew, and the reader begins with its oldest messages.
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
  /// Stores the offsets behind all messages that read() has returned. Call it also if there were
  /// none, because Kafka drops the offsets that are not stored again from time to time.
  [[nodiscard]] Result<void> commit();
  [[nodiscard]] const std::string& topic() const { return connection_->topic(); }

 private:
  using Offsets = std::map<std::int32_t, std::int64_t>;
  struct LastMessage {
    std::int64_t offset = 0;
    std::uint64_t hash = 0;

    bool operator==(const LastMessage&) const = default;
  };

  TopicReader(std::unique_ptr<KafkaConnection> connection, Options options)
      : connection_(std::move(connection)),
        options_(std::move(options)),
        committing_(connection_->outage()) {}
  Result<Offsets> ask_offsets(int count, std::int64_t which);
  Result<void> find_ends(int count);
  Result<Offsets> starts_of_new_partitions(int count);
  Result<int> count_partitions();
  Result<void> add_partitions();
  Result<void> load_positions(int count);
  Result<void> take(const rd_kafka_message_t& message, std::vector<KafkaMessage>& out);
  void begin_anew(std::int32_t partition);
  void notice_pause(bool is_confirmed = false);
  Result<void> check_brokers();
  Result<void> wait_for_brokers(const std::string& why);
  Result<void> try_commit();

  std::unique_ptr<KafkaConnection> connection_;
  Options options_;
  Outage committing_;   // commits can fail while reads work
  int partitions_ = 0;  // the present consumer knows this many
  bool has_ends_ = false;
  Offsets ends_;       // of the partitions that are not read to their end
  Offsets positions_;  // the next offsets, where they are known
  Offsets committed_;  // what this reader has last stored
  std::map<std::int32_t, LastMessage> last_messages_;
  bool owes_commit_ = false;
  Instant renew_at_;
  bool is_broken_ = false;  // the present consumer must be replaced
  Instant heard_;           // when a broker has last sent a message or the end of a partition
  Instant checked_;         // when check_brokers() has last asked
  Instant confirmed_;       // when a broker has last answered a question about the topic
  bool is_silent_ = false;
};

}  // namespace coterie::tool
