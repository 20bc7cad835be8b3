#include "client/tool/kafka/topic_reader.h"

#include <algorithm>
#include <array>
#include <span>

#include "base/env/posix/system.h"

namespace coterie::tool {
namespace {

constexpr std::size_t read_messages_most = 4096;
constexpr std::size_t read_message_bytes_most = 4U << 20;
constexpr int read_wait_ms = 50;

/// librdkafka tries again after these errors. After the others, it may stop or skip messages.
constexpr std::array passing_read_errors{RD_KAFKA_RESP_ERR__TRANSPORT,
                                         RD_KAFKA_RESP_ERR__TIMED_OUT,
                                         RD_KAFKA_RESP_ERR__TIMED_OUT_QUEUE,
                                         RD_KAFKA_RESP_ERR_REQUEST_TIMED_OUT,
                                         RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE,
                                         RD_KAFKA_RESP_ERR_NOT_LEADER_FOR_PARTITION,
                                         RD_KAFKA_RESP_ERR_COORDINATOR_NOT_AVAILABLE,
                                         RD_KAFKA_RESP_ERR_COORDINATOR_LOAD_IN_PROGRESS};

using PartitionList = std::unique_ptr<rd_kafka_topic_partition_list_t,
                                      decltype(&rd_kafka_topic_partition_list_destroy)>;

PartitionList partition_list(const std::string& topic,
                             const std::map<std::int32_t, std::int64_t>& offsets) {
  PartitionList list(rd_kafka_topic_partition_list_new(0), &rd_kafka_topic_partition_list_destroy);
  for (const auto& [partition, offset] : offsets) {
    rd_kafka_topic_partition_list_add(list.get(), topic.c_str(), partition)->offset = offset;
  }
  return list;
}

std::optional<Bytes> copy_of(const void* bytes, std::size_t size) {
  if (bytes == nullptr) return std::nullopt;
  return Bytes(static_cast<const char*>(bytes), size);
}

KafkaMessage copy_of(const rd_kafka_message_t& message) {
  KafkaMessage out{.key = copy_of(message.key, message.key_len),
                   .value = copy_of(message.payload, message.len),
                   .partition = message.partition,
                   .offset = message.offset};
  rd_kafka_headers_t* headers = nullptr;
  if (rd_kafka_message_headers(&message, &headers) != RD_KAFKA_RESP_ERR_NO_ERROR) return out;
  for (std::size_t i = 0; i < rd_kafka_header_cnt(headers); ++i) {
    const char* name = nullptr;
    const void* value = nullptr;
    std::size_t size = 0;
    rd_kafka_header_get_all(headers, i, &name, &value, &size);
    out.headers.emplace_back(name, copy_of(value, size).value_or(""));
  }
  return out;
}

}  // namespace

Result<TopicReader> TopicReader::open(const KafkaOptions& kafka, const Options& options) {
  KafkaConnection::Role role{
      .type = RD_KAFKA_CONSUMER,
      // librdkafka needs the name of a group, even if it commits nothing.
      .defaults = {{"group.id", "coterie"},
                   {"auto.offset.reset", "earliest"},
                   {"fetch.wait.max.ms", "100"}},
      .fixed = {{"enable.auto.commit", "false"},
                {"enable.auto.offset.store", "false"},
                // Without a broker, a commit delays the end of the program for this long.
                {"session.timeout.ms", std::to_string(kafka_answer_time.count())},
                {"enable.partition.eof", "true"}}};
  if (!options.group.empty()) role.fixed.emplace_back("group.id", options.group);
  auto connection = KafkaConnection::open(kafka, role);
  if (!connection) return std::unexpected(connection.error());
  rd_kafka_poll_set_consumer((*connection)->handle());
  TopicReader out(*std::move(connection), options);
  const auto added = out.connection_->outage().insist([&out] { return out.add_partitions(); });
  if (!added) return std::unexpected(added.error());
  out.heard_ = out.checked_ = SystemClock().now();
  return out;
}

/// Begins to read the partitions that are new to this reader.
Result<void> TopicReader::add_partitions() {
  const auto count = connection_->partitions();
  if (!count) return std::unexpected(count.error());
  std::map<std::int32_t, std::int64_t> starts;
  for (int partition = partitions_; partition < *count; ++partition) {
    if (!options_.follows) {
      std::int64_t begin = 0;
      std::int64_t end = 0;
      const auto code =
          rd_kafka_query_watermark_offsets(connection_->handle(), topic().c_str(), partition,
                                           &begin, &end, kafka_answer_time.count());
      if (code != RD_KAFKA_RESP_ERR_NO_ERROR) return std::unexpected(connection_->error(code));
      if (begin == end) continue;
      ends_[partition] = end;
    }
    starts[partition] = RD_KAFKA_OFFSET_BEGINNING;
  }
  const PartitionList list = partition_list(topic(), starts);
  if (auto found = find_committed(*list); !found) return found;
  partitions_ = std::max(partitions_, *count);
  if (starts.empty()) return {};
  rd_kafka_error_t* error = rd_kafka_incremental_assign(connection_->handle(), list.get());
  if (error == nullptr) return {};
  const std::string why = rd_kafka_error_string(error);
  rd_kafka_error_destroy(error);
  return fail(ErrorCode::io, "cannot read the topic " + topic() + ": " + why);
}

/// Sets the offsets in `list` to those of the group. librdkafka can do this by itself, but it would
/// not try again after a failure.
Result<void> TopicReader::find_committed(rd_kafka_topic_partition_list_t& list) {
  if (options_.group.empty() || list.cnt == 0) return {};
  auto code = rd_kafka_committed(connection_->handle(), &list, kafka_answer_time.count());
  for (auto& partition : std::span(list.elems, static_cast<std::size_t>(list.cnt))) {
    if (code == RD_KAFKA_RESP_ERR_NO_ERROR) code = partition.err;
    if (partition.offset < 0) partition.offset = RD_KAFKA_OFFSET_BEGINNING;
  }
  if (code != RD_KAFKA_RESP_ERR_NO_ERROR) return std::unexpected(connection_->error(code));
  return {};
}

Result<std::vector<KafkaMessage>> TopicReader::read() {
  if (auto fine = check_brokers(); !fine) return std::unexpected(fine.error());
  std::vector<KafkaMessage> out;
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < read_messages_most && bytes < read_message_bytes_most; ++i) {
    rd_kafka_message_t* message =
        rd_kafka_consumer_poll(connection_->handle(), i == 0 ? read_wait_ms : 0);
    if (message == nullptr) break;
    bytes += message->len;
    const auto taken = take(*message, out);
    rd_kafka_message_destroy(message);
    if (!taken) return std::unexpected(taken.error());
  }
  is_silent_ = SystemClock().now() - heard_ > kafka_answer_time;
  return out;
}

Result<void> TopicReader::take(const rd_kafka_message_t& message, std::vector<KafkaMessage>& out) {
  const bool is_end = message.err == RD_KAFKA_RESP_ERR__PARTITION_EOF;
  if (message.err != RD_KAFKA_RESP_ERR_NO_ERROR && !is_end) {
    if (message.err == RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED && options_.group.empty()) {
      return {};
    }
    if (std::ranges::count(passing_read_errors, message.err) > 0) return {};
    return fail(ErrorCode::io,
                "cannot read the topic " + topic() + ": " + rd_kafka_message_errstr(&message));
  }
  if (!options_.follows) {
    const auto end = ends_.find(message.partition);
    if (end == ends_.end()) return {};
    const bool is_behind_end = message.offset >= end->second;
    if (is_end || message.offset + 1 >= end->second) ends_.erase(end);
    if (is_behind_end) return {};
  }
  heard_ = SystemClock().now();
  connection_->outage().end();
  if (is_end) return {};
  uncommitted_[message.partition] = message.offset + 1;
  out.push_back(copy_of(message));
  return {};
}

/// Silence is normal only for a reader that follows. That reader asks the brokers from time to
/// time, and so it also finds new partitions.
Result<void> TopicReader::check_brokers() {
  Outage& outage = connection_->outage();
  if (!options_.follows) {
    if (!is_silent_) return {};
    return outage.failed(connection_->error(RD_KAFKA_RESP_ERR__TIMED_OUT).message);
  }
  if (SystemClock().now() - checked_ < kafka_answer_time) return {};
  auto added = add_partitions();
  checked_ = SystemClock().now();
  if (added) outage.end();
  if (added || added.error().code != ErrorCode::unavailable) return added;
  (void)outage.failed(added.error().message);  // the caller notices Ctrl-C by itself
  return {};
}

Result<void> TopicReader::commit() {
  if (options_.group.empty() || uncommitted_.empty()) return {};
  return connection_->outage().insist([this] { return try_commit(); });
}

Result<void> TopicReader::try_commit() {
  // The answer comes through a queue, because rd_kafka_commit() has no time limit.
  rd_kafka_queue_t* answers = rd_kafka_queue_new(connection_->handle());
  auto code =
      rd_kafka_commit_queue(connection_->handle(), partition_list(topic(), uncommitted_).get(),
                            answers, nullptr, nullptr);
  if (code == RD_KAFKA_RESP_ERR_NO_ERROR) {
    rd_kafka_event_t* answer = rd_kafka_queue_poll(answers, kafka_answer_time.count());
    code = answer == nullptr ? RD_KAFKA_RESP_ERR__TIMED_OUT : rd_kafka_event_error(answer);
    rd_kafka_event_destroy(answer);
  }
  rd_kafka_queue_destroy(answers);
  if (code == RD_KAFKA_RESP_ERR_UNKNOWN_MEMBER_ID || code == RD_KAFKA_RESP_ERR_ILLEGAL_GENERATION) {
    return fail(ErrorCode::refused, "other consumers use the group " + options_.group +
                                        "; give the import a group of its own");
  }
  if (code != RD_KAFKA_RESP_ERR_NO_ERROR) return std::unexpected(connection_->error(code));
  uncommitted_.clear();
  return {};
}

}  // namespace coterie::tool
