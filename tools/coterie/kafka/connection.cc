#include "tools/coterie/kafka/connection.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <future>
#include <mutex>
#include <span>
#include <sstream>
#include <thread>

#include "base/bytes.h"
#include "base/env/posix/secret_file.h"
#include "base/text/text.h"

namespace coterie::tool {
namespace {

constexpr std::size_t topic_name_bytes_most = 249;
constexpr std::chrono::seconds kafka_close_time{1};
using KafkaErrorText = std::array<char, 512>;

bool is_topic_name(std::string_view name) {
  constexpr std::string_view allowed =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
  return !name.empty() && name.size() <= topic_name_bytes_most &&
         name.find_first_not_of(allowed) == std::string_view::npos;
}

std::string without_blanks(const std::string& text) {
  return std::string(trimmed(text, " \t\r"));
}

Result<void> set_properties(rd_kafka_conf_t* conf, const KafkaConnection::Properties& properties) {
  KafkaErrorText why{};
  for (const auto& [name, value] : properties) {
    if (rd_kafka_conf_set(conf, name.c_str(), value.c_str(), why.data(), why.size()) !=
        RD_KAFKA_CONF_OK) {
      return fail(ErrorCode::invalid_argument, why.data());
    }
  }
  return {};
}

Result<void> set_properties_of_file(rd_kafka_conf_t* conf, const std::string& path) {
  if (path.empty()) return {};
  const auto text = read_secret_file(path);
  if (!text) return fail(ErrorCode::invalid_argument, "--kafka-config: " + text.error().message);
  std::istringstream lines(*text);
  int number = 0;
  for (std::string line; std::getline(lines, line);) {
    const std::string place = path + ", line " + std::to_string(++number) + ": ";
    line = without_blanks(line);
    if (line.empty() || line.starts_with('#')) continue;
    const std::size_t equals = line.find('=');
    const std::string name = without_blanks(line.substr(0, equals));
    // Kafka's error quotes an unknown name. In a line of another form, that may be a password.
    if (equals == std::string::npos ||
        name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789._") != std::string::npos) {
      return fail(ErrorCode::invalid_argument, place + "it is not NAME=VALUE");
    }
    const auto set = set_properties(conf, {{name, without_blanks(line.substr(equals + 1))}});
    if (!set) return fail(ErrorCode::invalid_argument, place + set.error().message);
  }
  return {};
}

/// Kafka 4 answers a flaw in the SCRAM of older versions of librdkafka like a wrong password.
std::string advice_on_log_in(const rd_kafka_conf_t* conf, const std::string& failure) {
  constexpr int mended_version = 0x02060100;
  KafkaErrorText mechanism{};
  std::size_t size = mechanism.size();
  rd_kafka_conf_get(conf, "sasl.mechanisms", mechanism.data(), &size);
  if (rd_kafka_version() >= mended_version || !failure.contains("SASL authentication error") ||
      !std::string_view(mechanism.data()).starts_with("SCRAM")) {
    return {};
  }
  return std::string(". The password may be right: librdkafka ") + rd_kafka_version_str() +
         " cannot use SCRAM with Kafka 4. Install librdkafka 2.6.1 or later, or log in with PLAIN "
         "over TLS or with a certificate";
}

}  // namespace

bool is_lasting(rd_kafka_resp_err_t code) {
  switch (code) {
    case RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED:
    case RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED:
    case RD_KAFKA_RESP_ERR_CLUSTER_AUTHORIZATION_FAILED:
    case RD_KAFKA_RESP_ERR_TOPIC_EXCEPTION:
    case RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE:
    case RD_KAFKA_RESP_ERR_RECORD_LIST_TOO_LARGE:
    case RD_KAFKA_RESP_ERR_INVALID_RECORD:
    case RD_KAFKA_RESP_ERR_INVALID_TIMESTAMP:
    case RD_KAFKA_RESP_ERR_INVALID_REQUIRED_ACKS:
    case RD_KAFKA_RESP_ERR_POLICY_VIOLATION:
    case RD_KAFKA_RESP_ERR_OFFSET_OUT_OF_RANGE:
    case RD_KAFKA_RESP_ERR_UNSUPPORTED_VERSION:
    case RD_KAFKA_RESP_ERR_UNSUPPORTED_FOR_MESSAGE_FORMAT:
    case RD_KAFKA_RESP_ERR_UNSUPPORTED_COMPRESSION_TYPE:
    case RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET:
    case RD_KAFKA_RESP_ERR__BAD_COMPRESSION:
    case RD_KAFKA_RESP_ERR__BAD_MSG:
    case RD_KAFKA_RESP_ERR__INVALID_ARG:
    case RD_KAFKA_RESP_ERR__NOT_IMPLEMENTED:
    case RD_KAFKA_RESP_ERR__STATE:
    case RD_KAFKA_RESP_ERR__UNSUPPORTED_FEATURE:
      return true;
    default:
      return false;
  }
}

/// The threads of librdkafka write to this. They may outlive the connection.
struct KafkaConnection::Log {
  std::mutex mutex;
  std::string last_failure;
};

KafkaConnection::KafkaConnection(KafkaOptions options, rd_kafka_type_t type,
                                 const std::string& brokers, std::string topic)
    : options_(std::move(options)),
      type_(type),
      topic_(std::move(topic)),
      outage_("Kafka at " + brokers, options_.patience),
      conf_(rd_kafka_conf_new(), &rd_kafka_conf_destroy),
      log_(std::make_shared<Log>()) {}

Result<std::unique_ptr<KafkaConnection>> KafkaConnection::open(const KafkaOptions& options,
                                                               const Role& role) {
  const std::string rest =
      options.url.starts_with(kafka_scheme) ? options.url.substr(kafka_scheme.size()) : "";
  const std::size_t slash = rest.find('/');
  if (slash == 0 || slash == std::string::npos || !is_topic_name(rest.substr(slash + 1)) ||
      rest.contains('@')) {
    return fail(ErrorCode::invalid_argument,
                "write a topic as kafka://BROKER[,BROKER]/TOPIC. Its name has letters, digits, "
                "dots, dashes and underscores. A user and a password go into --kafka-config");
  }
  const std::string brokers = rest.substr(0, slash);
  std::unique_ptr<KafkaConnection> out(
      new KafkaConnection(options, role.type, brokers, rest.substr(slash + 1)));
  rd_kafka_conf_t* conf = out->conf_.get();
  rd_kafka_conf_set_opaque(conf, out->log_.get());
  rd_kafka_conf_set_log_cb(conf, &on_log);
  // The log has these errors too.
  rd_kafka_conf_set_error_cb(conf, [](rd_kafka_t*, int, const char*, void*) {});
  if (role.type == RD_KAFKA_PRODUCER) rd_kafka_conf_set_events(conf, RD_KAFKA_EVENT_DR);
  auto set = set_properties(conf, {{"client.id", "coterie"},
                                   {"allow.auto.create.topics", "false"},
                                   {"reconnect.backoff.max.ms", "2000"}});
  if (set) set = set_properties(conf, role.defaults);
  if (set) set = set_properties_of_file(conf, options.config_file);
  if (set) set = set_properties(conf, role.fixed);
  if (set) set = set_properties(conf, {{"bootstrap.servers", brokers}});
  if (set) set = out->reconnect();
  if (!set) return std::unexpected(set.error());
  return out;
}

Result<void> KafkaConnection::reconnect() {
  close();
  KafkaErrorText why{};
  rd_kafka_conf_t* conf = rd_kafka_conf_dup(conf_.get());
  handle_ = rd_kafka_new(type_, conf, why.data(), why.size());
  if (handle_ == nullptr) {
    rd_kafka_conf_destroy(conf);
    return fail(ErrorCode::invalid_argument, std::string("Kafka's properties: ") + why.data());
  }
  if (type_ == RD_KAFKA_CONSUMER) rd_kafka_poll_set_consumer(handle_);
  topic_handle_ = rd_kafka_topic_new(handle_, topic_.c_str(), nullptr);
  if (topic_handle_ != nullptr) return {};
  return fail(ErrorCode::invalid_argument,
              std::string("Kafka's properties: ") + rd_kafka_err2str(rd_kafka_last_error()));
}

void KafkaConnection::close() {
  if (topic_handle_ != nullptr) rd_kafka_topic_destroy(std::exchange(topic_handle_, nullptr));
  if (handle_ == nullptr) return;
  // librdkafka waits for its threads without a limit. One may be looking up a name, and a consumer
  // of a topic that has vanished may never end.
  std::packaged_task<void()> destroy([handle = std::exchange(handle_, nullptr), log = log_] {
    rd_kafka_destroy_flags(handle, RD_KAFKA_DESTROY_F_NO_CONSUMER_CLOSE);
  });
  const auto destroyed = destroy.get_future();
  std::thread thread(std::move(destroy));
  destroyed.wait_for(kafka_close_time) == std::future_status::ready ? thread.join()
                                                                    : thread.detach();
}

void KafkaConnection::on_log(const rd_kafka_t* handle, int level, const char* facility,
                             const char* text) {
  constexpr int warning = 4;
  constexpr int debug = 7;
  const std::string_view kind = facility;
  if (std::string_view(text).starts_with("[thrd:")) {
    text += std::string_view(text).find("]: ") + 3;
  }
  // OFFSET warns that the topic has dropped messages that the group has not read.
  if (level == debug || (kind == "OFFSET" && level <= warning)) {
    std::fprintf(stderr, "coterie: Kafka: %s\n", text);
  } else if (kind == "FAIL") {
    auto* log = static_cast<Log*>(rd_kafka_opaque(handle));
    const std::lock_guard lock(log->mutex);
    // The end of the text has only the inner state of the library.
    log->last_failure.assign(text, std::min(std::strlen(text), BytesView(text).find(" (after ")));
  }
}

Error KafkaConnection::error(rd_kafka_resp_err_t code) {
  const std::string text = rd_kafka_err2str(code);
  if (code == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART || code == RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC) {
    // A broker that has just started may not know the topic yet.
    const bool waits = options_.has_seen_topic || options_.patience.follows();
    const char* advice = type_ == RD_KAFKA_PRODUCER && !options_.has_seen_topic
                             ? ". Check the name, or create it with cleanup.policy=compact"
                             : "";
    return {.code = waits ? ErrorCode::unavailable : ErrorCode::invalid_argument,
            .message = "Kafka has no topic " + topic_ + advice};
  }
  if (code == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED ||
      code == RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED) {
    return {.code = ErrorCode::forbidden, .message = "topic " + topic_ + ": " + text};
  }
  const std::lock_guard lock(log_->mutex);
  const std::string& failure = log_->last_failure;
  const bool is_local = code < 0;  // no broker has answered
  return {.code = ErrorCode::unavailable,
          .message = is_local && !failure.empty() ? failure + advice_on_log_in(conf_.get(), failure)
                                                  : text};
}

void KafkaConnection::note_success() {
  outage_.end();
  const std::lock_guard lock(log_->mutex);
  log_->last_failure.clear();
}

Result<int> KafkaConnection::partitions() {
  const rd_kafka_metadata_t* metadata = nullptr;
  auto code = rd_kafka_metadata(handle_, 0, topic_handle_, &metadata, kafka_answer_time.count());
  has_lost_topic_ =
      code != RD_KAFKA_RESP_ERR__TIMED_OUT && code != RD_KAFKA_RESP_ERR__TIMED_OUT_QUEUE;
  if (code != RD_KAFKA_RESP_ERR_NO_ERROR) return std::unexpected(error(code));
  int count = 0;
  missing_leader_.reset();
  if (metadata->topic_cnt == 1) {
    code = metadata->topics->err;
    count = metadata->topics->partition_cnt;
    for (const auto& each :
         std::span(metadata->topics->partitions, static_cast<std::size_t>(count))) {
      if (each.leader >= 0) continue;
      missing_leader_ = "partition " + std::to_string(each.id) + " of " + topic_ + " has no leader";
    }
  }
  rd_kafka_metadata_destroy(metadata);
  if (code != RD_KAFKA_RESP_ERR_NO_ERROR) return std::unexpected(error(code));
  if (count == 0) return std::unexpected(error(RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE));
  options_.has_seen_topic = true;
  has_lost_topic_ = false;
  return count;
}

}  // namespace coterie::tool
