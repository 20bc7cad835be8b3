#include "client/tool/kafka/connection.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <sstream>

#include "base/bytes.h"
#include "base/env/posix/secret_file.h"

namespace coterie::tool {
namespace {

constexpr std::size_t topic_name_bytes_most = 249;
using KafkaErrorText = std::array<char, 512>;

bool is_topic_name(std::string_view name) {
  constexpr std::string_view allowed =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
  return !name.empty() && name.size() <= topic_name_bytes_most &&
         name.find_first_not_of(allowed) == std::string_view::npos;
}

std::string without_blanks(const std::string& text) {
  const std::size_t begin = text.find_first_not_of(" \t\r");
  if (begin == std::string::npos) return {};
  return text.substr(begin, text.find_last_not_of(" \t\r") - begin + 1);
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

}  // namespace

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
      new KafkaConnection(brokers, rest.substr(slash + 1), options.patience));
  rd_kafka_conf_t* conf = rd_kafka_conf_new();
  rd_kafka_conf_set_opaque(conf, out.get());
  rd_kafka_conf_set_log_cb(conf, &on_log);
  // The log has these errors too.
  rd_kafka_conf_set_error_cb(conf, [](rd_kafka_t*, int, const char*, void*) {});
  if (role.type == RD_KAFKA_PRODUCER) rd_kafka_conf_set_events(conf, RD_KAFKA_EVENT_DR);
  auto set = set_properties(conf, {{"client.id", "coterie"}, {"reconnect.backoff.max.ms", "2000"}});
  if (set) set = set_properties(conf, role.defaults);
  if (set) set = set_properties_of_file(conf, options.config_file);
  if (set) set = set_properties(conf, role.fixed);
  if (set) set = set_properties(conf, {{"bootstrap.servers", brokers}});
  KafkaErrorText why{};
  if (set) out->handle_ = rd_kafka_new(role.type, conf, why.data(), why.size());
  if (out->handle_ == nullptr) {
    rd_kafka_conf_destroy(conf);
    if (!set) return std::unexpected(set.error());
    return fail(ErrorCode::invalid_argument, std::string("Kafka's properties: ") + why.data());
  }
  out->topic_handle_ = rd_kafka_topic_new(out->handle_, out->topic_.c_str(), nullptr);
  if (out->topic_handle_ == nullptr) {
    return fail(ErrorCode::invalid_argument,
                std::string("Kafka's properties: ") + rd_kafka_err2str(rd_kafka_last_error()));
  }
  return out;
}

KafkaConnection::~KafkaConnection() {
  if (topic_handle_ != nullptr) rd_kafka_topic_destroy(topic_handle_);
  if (handle_ != nullptr) rd_kafka_destroy_flags(handle_, RD_KAFKA_DESTROY_F_NO_CONSUMER_CLOSE);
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
    auto* self = static_cast<KafkaConnection*>(rd_kafka_opaque(handle));
    const std::lock_guard lock(self->mutex_);
    // The end of the text has only the inner state of the library.
    self->last_failure_.assign(text, std::min(std::strlen(text), BytesView(text).find(" (after ")));
  }
}

Error KafkaConnection::error(rd_kafka_resp_err_t code) {
  const std::string text = rd_kafka_err2str(code);
  if (code == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART || code == RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC) {
    return {.code = ErrorCode::invalid_argument, .message = "Kafka has no topic " + topic_};
  }
  if (code == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED ||
      code == RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED) {
    return {.code = ErrorCode::forbidden, .message = "topic " + topic_ + ": " + text};
  }
  const std::lock_guard lock(mutex_);
  const bool is_local = code < 0;  // no broker has answered
  return {.code = ErrorCode::unavailable,
          .message = is_local && !last_failure_.empty() ? last_failure_ : text};
}

Result<int> KafkaConnection::partitions() {
  const rd_kafka_metadata_t* metadata = nullptr;
  auto code = rd_kafka_metadata(handle_, 0, topic_handle_, &metadata, kafka_answer_time.count());
  if (code != RD_KAFKA_RESP_ERR_NO_ERROR) return std::unexpected(error(code));
  int count = 0;
  if (metadata->topic_cnt == 1) {
    code = metadata->topics->err;
    count = metadata->topics->partition_cnt;
  }
  rd_kafka_metadata_destroy(metadata);
  if (code != RD_KAFKA_RESP_ERR_NO_ERROR) return std::unexpected(error(code));
  if (count == 0) return std::unexpected(error(RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE));
  return count;
}

}  // namespace coterie::tool
