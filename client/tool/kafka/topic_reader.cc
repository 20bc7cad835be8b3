#include "client/tool/kafka/topic_reader.h"

#include <algorithm>
#include <span>
#include <thread>

#include "base/env/posix/system.h"

namespace coterie::tool {
namespace {

constexpr std::size_t read_messages_most = 4096;
constexpr std::size_t read_message_bytes_most = 4U << 20;
constexpr int read_wait_ms = 50;
/// Offsets are stored at least this often. A broker keeps them for a minute or more.
constexpr std::chrono::seconds offset_renewal_pause{5};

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

rd_kafka_resp_err_t first_error_in(const rd_kafka_topic_partition_list_t* list) {
  for (int i = 0; list != nullptr && i < list->cnt; ++i) {
    if (list->elems[i].err != RD_KAFKA_RESP_ERR_NO_ERROR) return list->elems[i].err;
  }
  return RD_KAFKA_RESP_ERR_NO_ERROR;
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
  TopicReader out(*std::move(connection), options);
  const auto added = out.connection_->outage().insist([&out] { return out.add_partitions(); });
  if (!added) return std::unexpected(added.error());
  out.owes_commit_ = !options.follows;
  out.heard_ = out.checked_ = SystemClock().now();
  return out;
}

Result<void> TopicReader::find_ends(int count) {
  if (options_.follows || has_ends_) return {};
  // rd_kafka_query_watermark_offsets() would be simpler, but it ignores its time limit.
  const PartitionList begins = partition_list(topic(), {});
  const PartitionList ends = partition_list(topic(), {});
  for (auto* list : {begins.get(), ends.get()}) {
    rd_kafka_topic_partition_list_add_range(list, topic().c_str(), 0, count - 1);
    for (int i = 0; i < count; ++i) {
      list->elems[i].offset = list == ends.get() ? RD_KAFKA_OFFSET_END : RD_KAFKA_OFFSET_BEGINNING;
    }
    auto code = rd_kafka_offsets_for_times(connection_->handle(), list, kafka_answer_time.count());
    if (code == RD_KAFKA_RESP_ERR_NO_ERROR) code = first_error_in(list);
    if (code != RD_KAFKA_RESP_ERR_NO_ERROR) return std::unexpected(connection_->error(code));
  }
  for (int i = 0; i < count; ++i) {
    const std::int64_t end = ends->elems[i].offset;
    if (end < 0) return std::unexpected(connection_->error(RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE));
    if (end != begins->elems[i].offset) ends_[i] = end;
  }
  has_ends_ = true;
  return {};
}

/// Begins to read the partitions that are new to the consumer. After a breakdown, a new consumer
/// goes on with all partitions.
Result<void> TopicReader::add_partitions() {
  auto count = connection_->partitions();
  if (count && breakdown_) {
    if (auto connected = connection_->reconnect(); !connected) return connected;
    breakdown_.reset();
    partitions_ = 0;
    count = connection_->partitions();
  }
  if (!count) return std::unexpected(count.error());
  if (auto found = find_ends(*count); !found) return found;
  if (auto loaded = load_positions(*count); !loaded) return loaded;
  std::map<std::int32_t, std::int64_t> starts;
  for (; partitions_ < *count; ++partitions_) {
    if (!options_.follows && !ends_.contains(partitions_)) continue;
    const auto known = positions_.find(partitions_);
    starts[partitions_] = known == positions_.end() ? RD_KAFKA_OFFSET_BEGINNING : known->second;
  }
  if (starts.empty()) return {};
  const PartitionList list = partition_list(topic(), starts);
  rd_kafka_error_t* error = rd_kafka_incremental_assign(connection_->handle(), list.get());
  if (error == nullptr) return {};
  breakdown_ = "cannot read the topic " + topic() + ": " + rd_kafka_error_string(error);
  rd_kafka_error_destroy(error);
  return fail(ErrorCode::unavailable, *breakdown_);
}

/// Asks for the group's offsets in the new partitions. librdkafka can do this by itself, but it
/// would not try again after a failure.
Result<void> TopicReader::load_positions(int count) {
  if (options_.group.empty() || count <= partitions_) return {};
  const PartitionList list = partition_list(topic(), {});
  rd_kafka_topic_partition_list_add_range(list.get(), topic().c_str(), partitions_, count - 1);
  auto code = rd_kafka_committed(connection_->handle(), list.get(), kafka_answer_time.count());
  if (code == RD_KAFKA_RESP_ERR_NO_ERROR) code = first_error_in(list.get());
  if (code != RD_KAFKA_RESP_ERR_NO_ERROR) return std::unexpected(connection_->error(code));
  // If a topic is deleted and created again, it has lost its offsets, and maybe some partitions.
  positions_.erase(positions_.lower_bound(count), positions_.end());
  for (const auto& each : std::span(list->elems, static_cast<std::size_t>(list->cnt))) {
    if (each.offset >= 0) {
      positions_.try_emplace(each.partition, each.offset);
    } else if (committed_.erase(each.partition) > 0) {
      positions_.erase(each.partition);
    }
  }
  return {};
}

Result<std::vector<KafkaMessage>> TopicReader::read() {
  if (auto fine = check_brokers(); !fine) return std::unexpected(fine.error());
  std::vector<KafkaMessage> out;
  if (breakdown_) std::this_thread::sleep_for(std::chrono::milliseconds(read_wait_ms));
  std::size_t bytes = 0;
  for (std::size_t i = 0; !breakdown_ && i < read_messages_most && bytes < read_message_bytes_most;
       ++i) {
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
    std::string why = "cannot read the topic " + topic() + ": " + rd_kafka_message_errstr(&message);
    if (is_lasting(message.err)) return fail(ErrorCode::io, why);
    // After an error, librdkafka may stop or skip messages.
    breakdown_ = std::move(why);
    return wait_for_brokers(*breakdown_);
  }
  if (!options_.follows) {
    const auto end = ends_.find(message.partition);
    if (end == ends_.end()) return {};
    const bool is_behind_end = message.offset >= end->second;
    if (is_end || message.offset + 1 >= end->second) ends_.erase(end);
    if (is_behind_end) return {};
  }
  heard_ = SystemClock().now();
  if (!options_.follows) connection_->outage().end();
  positions_[message.partition] = message.offset + (is_end ? 0 : 1);
  if (is_end) return {};
  owes_commit_ = true;
  out.push_back(copy_of(message));
  return {};
}

/// Silence is normal only for a reader that follows. That reader asks the brokers from time to
/// time, and so it also finds new partitions.
Result<void> TopicReader::check_brokers() {
  const bool is_reading = !breakdown_ && partitions_ > 0;
  if (is_reading && !options_.follows && !is_silent_) return {};
  if (SystemClock().now() - checked_ < (is_reading ? kafka_answer_time : kafka_reconnect_pause)) {
    return {};
  }
  auto added = add_partitions();
  checked_ = SystemClock().now();
  if (!added && added.error().code != ErrorCode::unavailable) return added;
  if (!added) return wait_for_brokers(added.error().message);
  if (const auto& missing = connection_->missing_leader()) return wait_for_brokers(*missing);
  if (!is_reading) return {};  // the new consumer may fail like the last one
  if (!options_.follows) return wait_for_brokers("the brokers do not send the messages");
  connection_->outage().end();
  return {};
}

Result<void> TopicReader::wait_for_brokers(const std::string& why) {
  const auto waits = connection_->outage().failed(why);
  return options_.follows ? Result<void>() : waits;  // the caller notices Ctrl-C by itself
}

Result<void> TopicReader::commit() {
  if (options_.group.empty() || positions_.empty()) return {};
  if (owes_commit_) return committing_.insist([this] { return try_commit(); });
  if (SystemClock().now() < renew_at_ || breakdown_ || partitions_ == 0 ||
      committing_.patience().is_interrupted()) {
    return {};
  }
  auto renewed = try_commit();
  if (renewed) committing_.end();
  if (renewed || renewed.error().code != ErrorCode::unavailable) return renewed;
  (void)committing_.failed(renewed.error().message);  // the reading goes on meanwhile
  return {};
}

Result<void> TopicReader::try_commit() {
  // The answer comes through a queue, because rd_kafka_commit() has no time limit.
  rd_kafka_queue_t* answers = rd_kafka_queue_new(connection_->handle());
  auto code = rd_kafka_commit_queue(
      connection_->handle(), partition_list(topic(), positions_).get(), answers, nullptr, nullptr);
  if (code == RD_KAFKA_RESP_ERR_NO_ERROR) {
    rd_kafka_event_t* answer = rd_kafka_queue_poll(answers, kafka_answer_time.count());
    code = answer == nullptr ? RD_KAFKA_RESP_ERR__TIMED_OUT : rd_kafka_event_error(answer);
    if (code == RD_KAFKA_RESP_ERR_NO_ERROR) {
      code = first_error_in(rd_kafka_event_topic_partition_list(answer));
    }
    rd_kafka_event_destroy(answer);
  }
  rd_kafka_queue_destroy(answers);
  renew_at_ = SystemClock().now() + offset_renewal_pause;
  if (code == RD_KAFKA_RESP_ERR_UNKNOWN_MEMBER_ID || code == RD_KAFKA_RESP_ERR_ILLEGAL_GENERATION) {
    return fail(ErrorCode::refused, "other consumers use the group " + options_.group +
                                        "; give the import a group of its own");
  }
  if (code != RD_KAFKA_RESP_ERR_NO_ERROR) return std::unexpected(connection_->error(code));
  committed_ = positions_;
  owes_commit_ = false;
  return {};
}

}  // namespace coterie::tool
