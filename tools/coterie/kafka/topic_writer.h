#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "tools/coterie/kafka/connection.h"
#include "tools/coterie/kafka/message.h"

namespace coterie::tool {

/// Writes messages with keys to a topic, so that the topic ends with the last message of each key.
/// If librdkafka gives up on a message for a passing reason, a new producer sends it again.
class TopicWriter {
 public:
  /// Waits for the brokers. Errors: those of KafkaConnection.
  [[nodiscard]] static Result<std::unique_ptr<TopicWriter>> open(const KafkaOptions& options);

  /// Queues a message. If many are queued, it calls flush() first.
  [[nodiscard]] Result<void> send(KafkaMessage message);
  /// Waits until the brokers have all messages. Error `refused` names one that they never take.
  [[nodiscard]] Result<void> flush();
  [[nodiscard]] const std::string& topic() const { return producer_->topic(); }

 private:
  struct Sent {
    KafkaMessage message;
    bool is_needed = true;  // false once it is delivered, or a later message replaces it
  };

  explicit TopicWriter(std::unique_ptr<KafkaConnection> producer)
      : producer_(std::move(producer)) {}
  Result<void> find_topic();
  void produce(Sent& sent);
  bool take_reports();
  void note_offset(std::int32_t partition, std::int64_t offset);
  void note_failure(const Sent& sent, rd_kafka_resp_err_t code);
  std::string cause_of_silence();
  Result<void> send_again();

  std::unique_ptr<KafkaConnection> producer_;
  std::deque<Sent> sent_;  // since the last flush; the reports of librdkafka point into it
  std::size_t sent_bytes_ = 0;
  std::size_t unreported_ = 0;
  std::optional<Error> failure_;               // of the present producer
  std::map<std::int32_t, std::int64_t> ends_;  // behind the acknowledged messages of each partition
};

}  // namespace coterie::tool
