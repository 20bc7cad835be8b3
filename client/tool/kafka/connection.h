#pragma once

#include <librdkafka/rdkafka.h>

#include <chrono>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "client/tool/kafka/kafka_options.h"

namespace coterie::tool {

/// The longest wait for one answer of a broker. After this time, a broker counts as away.
inline constexpr std::chrono::milliseconds kafka_answer_time{2000};

/// A producer or a consumer of librdkafka, for one topic.
class KafkaConnection {
 public:
  using Properties = std::vector<std::pair<std::string, std::string>>;
  struct Role {
    rd_kafka_type_t type = RD_KAFKA_CONSUMER;
    Properties defaults{};  ///< the user's file may change these
    Properties fixed{};     ///< the promises of the command depend on these
  };

  /// Contacts no broker yet. Error: `invalid_argument` if the URL or a property is wrong.
  [[nodiscard]] static Result<std::unique_ptr<KafkaConnection>> open(const KafkaOptions& options,
                                                                     const Role& role);
  KafkaConnection(const KafkaConnection&) = delete;
  KafkaConnection& operator=(const KafkaConnection&) = delete;
  /// Drops the messages that are not sent yet.
  ~KafkaConnection();

  [[nodiscard]] rd_kafka_t* handle() const { return handle_; }
  [[nodiscard]] const std::string& topic() const { return topic_; }

  /// Asks once for the number of partitions. Errors: those of error().
  [[nodiscard]] Result<int> partitions();
  /// Returns `invalid_argument` for an unknown topic, `forbidden` for a missing right, and
  /// otherwise `unavailable` with the last reason that librdkafka has logged.
  [[nodiscard]] Error error(rd_kafka_resp_err_t code);
  [[nodiscard]] Outage& outage() { return outage_; }

 private:
  KafkaConnection(const std::string& brokers, std::string topic, const Patience& patience)
      : topic_(std::move(topic)), outage_("Kafka at " + brokers, patience) {}
  static void on_log(const rd_kafka_t* handle, int level, const char* facility, const char* text);

  std::string topic_;
  Outage outage_;
  rd_kafka_t* handle_ = nullptr;
  rd_kafka_topic_t* topic_handle_ = nullptr;
  std::mutex mutex_;  // the threads of librdkafka write `last_failure_`
  std::string last_failure_;
};

}  // namespace coterie::tool
