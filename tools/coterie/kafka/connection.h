#pragma once

#include <librdkafka/rdkafka.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tools/coterie/kafka/kafka_options.h"

namespace coterie::tool {

/// The longest wait for one answer of a broker. After this time, a broker counts as away.
inline constexpr std::chrono::milliseconds kafka_answer_time{2000};

/// The shortest time between a failure and the next producer or consumer.
inline constexpr std::chrono::milliseconds kafka_reconnect_pause{1000};

/// Returns true if a request or a message that has failed like this would fail again, until
/// somebody changes a right or a setting. All other errors count as passing.
[[nodiscard]] bool is_lasting(rd_kafka_resp_err_t code);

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
  ~KafkaConnection() { close(); }
  /// Replaces handle() by a new one, without its messages and partitions. librdkafka does not
  /// recover from all errors by itself.
  [[nodiscard]] Result<void> reconnect();

  [[nodiscard]] rd_kafka_t* handle() const { return handle_; }
  [[nodiscard]] const std::string& topic() const { return topic_; }

  /// Asks once for the number of partitions. Errors: those of error().
  [[nodiscard]] Result<int> partitions();
  /// Says which partition had no leader in the last answer to partitions(), if any.
  [[nodiscard]] const std::optional<std::string>& missing_leader() const { return missing_leader_; }
  /// Returns true if the last call of partitions() found no broker or no topic. A broker that is
  /// only slow does not count.
  [[nodiscard]] bool has_lost_topic() const { return has_lost_topic_; }
  /// Returns `forbidden` for a missing right, and `invalid_argument` for a topic that was never
  /// seen, unless the command follows. Otherwise it returns `unavailable` with the cause.
  [[nodiscard]] Error error(rd_kafka_resp_err_t code);
  [[nodiscard]] Outage& outage() { return outage_; }
  /// Ends the outage, and forgets its cause.
  void note_success();

 private:
  struct Log;

  KafkaConnection(KafkaOptions options, rd_kafka_type_t type, const std::string& brokers,
                  std::string topic);
  static void on_log(const rd_kafka_t* handle, int level, const char* facility, const char* text);
  void close();

  KafkaOptions options_;
  rd_kafka_type_t type_;
  std::string topic_;
  Outage outage_;
  std::unique_ptr<rd_kafka_conf_t, decltype(&rd_kafka_conf_destroy)> conf_;
  std::shared_ptr<Log> log_;
  rd_kafka_t* handle_ = nullptr;
  rd_kafka_topic_t* topic_handle_ = nullptr;
  std::optional<std::string> missing_leader_;
  bool has_lost_topic_ = false;
};

}  // namespace coterie::tool
