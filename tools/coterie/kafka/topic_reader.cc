#include "tools/coterie/kafka/topic_reader.h"

#include <algorithm>
#include <cstdio>
#include <optional>
#include <span>
#include <thread>

#include "base/env/posix/system.h"
#include "base/hash.h"

namespace coterie::tool {
namespace {

constexpr std::size_t read_messages_most = 4096;
constexpr std::size_t read_message_bytes_most = 4U << 20;
constexpr int read_wait_ms = 50;
/// Offsets are stored at least this often. A broker keeps them for a minute or more.
constexpr std::chrono::seconds offset_renewal_pause{5};
/// After this time without an answer about the topic, a follower assumes that the topic may have
/// been deleted and created again.
constexpr std::chrono::seconds unwatched_topic_time{5};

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

std::uint64_t hash_of_message(const rd_kafka_message_t& message) {
  return static_cast<std::uint64_t>(rd_kafka_message_timestamp(&message, nullptr)) +
         hash64(BytesView(static_cast<const char*>(message.key), message.key_len)) * 3 +
         hash64(BytesView(static_cast<const char*>(message.payload), message.len));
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

/// `which` is RD_KAFKA_OFFSET_BEGINNING or RD_KAFKA_OFFSET_END.
Result<TopicReader::Offsets> TopicReader::ask_offsets(int count, std::int64_t which) {
  Offsets out;
  for (int i = 0; i < count; ++i) out[i] = which;
  const PartitionList list = partition_list(topic(), out);
  // rd_kafka_query_watermark_offsets() would be simpler, but it ignores its time limit.
  auto code =
      rd_kafka_offsets_for_times(connection_->handle(), list.get(), kafka_answer_time.count());
  if (code == RD_KAFKA_RESP_ERR_NO_ERROR) code = first_error_in(list.get());
  for (int i = 0; i < count && code == RD_KAFKA_RESP_ERR_NO_ERROR; ++i) {
    if (list->elems[i].offset < 0) code = RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE;
    out[list->elems[i].partition] = list->elems[i].offset;
  }
  if (code != RD_KAFKA_RESP_ERR_NO_ERROR) return std::unexpected(connection_->error(code));
  return out;
}

Result<void> TopicReader::find_ends(int count) {
  if (options_.follows || has_ends_) return {};
  if (const auto& missing = connection_->missing_leader()) {
    return fail(ErrorCode::unavailable, *missing);
  }
  const auto begins = ask_offsets(count, RD_KAFKA_OFFSET_BEGINNING);
  const auto ends = begins ? ask_offsets(count, RD_KAFKA_OFFSET_END) : begins;
  if (!ends) return std::unexpected(ends.error());
  ends_ = *ends;
  std::erase_if(ends_, [&begins](const auto& end) { return end.second == begins->at(end.first); });
  has_ends_ = true;
  return {};
}

Result<TopicReader::Offsets> TopicReader::starts_of_new_partitions(int count) {
  // librdkafka would report a loss if it were asked for a message that has expired.
  Result<Offsets> begins;
  if (partitions_ == 0 && !last_messages_.empty() && !connection_->missing_leader()) {
    begins = ask_offsets(count, RD_KAFKA_OFFSET_BEGINNING);
    if (!begins) return begins;
  }
  Offsets out;
  for (int i = partitions_; i < count; ++i) {
    if (!options_.follows && !ends_.contains(i)) continue;
    const auto last = last_messages_.find(i);
    if (last != last_messages_.end()) {
      out[i] = last->second.offset >= (*begins)[i] ? last->second.offset : positions_[i];
    } else {
      const bool is_known = !options_.group.empty() && positions_.contains(i);
      out[i] = is_known ? positions_[i] : RD_KAFKA_OFFSET_BEGINNING;
    }
  }
  return out;
}

/// Returns the number of partitions. Sets `is_broken_` if the consumer's offsets may be invalid.
Result<int> TopicReader::count_partitions() {
  auto count = connection_->partitions();
  if (partitions_ == 0) return count;
  // Only a new topic can have fewer partitions.
  if (connection_->has_lost_topic() || (count && *count < partitions_)) is_broken_ = true;
  notice_pause(count.has_value());
  return count;
}

/// Begins to read the partitions that are new to the consumer. After a breakdown, a new consumer
/// goes on with all partitions.
Result<void> TopicReader::add_partitions() {
  auto count = count_partitions();
  if (count && is_broken_) {
    if (auto connected = connection_->reconnect(); !connected) return connected;
    is_broken_ = false;
    partitions_ = 0;
    count = connection_->partitions();
  }
  if (!count) return std::unexpected(count.error());
  if (auto found = find_ends(*count); !found) return found;
  if (auto loaded = load_positions(*count); !loaded) return loaded;
  const auto starts = starts_of_new_partitions(*count);
  if (!starts) return std::unexpected(starts.error());
  if (partitions_ == 0) confirmed_ = SystemClock().now();
  partitions_ = *count;
  if (starts->empty()) return {};
  const PartitionList list = partition_list(topic(), *starts);
  rd_kafka_error_t* error = rd_kafka_incremental_assign(connection_->handle(), list.get());
  if (error == nullptr) return {};
  is_broken_ = true;
  const std::string why = "cannot read the topic " + topic() + ": " + rd_kafka_error_string(error);
  rd_kafka_error_destroy(error);
  return fail(ErrorCode::unavailable, why);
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
  last_messages_.erase(last_messages_.lower_bound(count), last_messages_.end());
  for (const auto& each : std::span(list->elems, static_cast<std::size_t>(list->cnt))) {
    if (each.offset >= 0) {
      positions_.try_emplace(each.partition, each.offset);
    } else if (committed_.erase(each.partition) > 0 && !last_messages_.contains(each.partition)) {
      positions_.erase(each.partition);
    }
  }
  return {};
}

Result<std::vector<KafkaMessage>> TopicReader::read() {
  notice_pause();
  if (auto fine = check_brokers(); !fine) return std::unexpected(fine.error());
  std::vector<KafkaMessage> out;
  if (is_broken_) std::this_thread::sleep_for(std::chrono::milliseconds(read_wait_ms));
  std::size_t bytes = 0;
  for (std::size_t i = 0; !is_broken_ && i < read_messages_most && bytes < read_message_bytes_most;
       ++i) {
    rd_kafka_message_t* message =
        rd_kafka_consumer_poll(connection_->handle(), i == 0 ? read_wait_ms : 0);
    if (message == nullptr) break;
    bytes += message->len;
    notice_pause();
    const auto taken = is_broken_ ? Result<void>() : take(*message, out);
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
    const std::string why =
        "cannot read the topic " + topic() + ": " + rd_kafka_message_errstr(&message);
    if (is_lasting(message.err)) return fail(ErrorCode::io, why);
    // After an error, librdkafka may stop or skip messages.
    is_broken_ = true;
    return wait_for_brokers(why);
  }
  if (!options_.follows && !ends_.contains(message.partition)) return {};
  const LastMessage present{message.offset, is_end ? 0 : hash_of_message(message)};
  const auto last = last_messages_.find(message.partition);
  if (last != last_messages_.end() && present.offset <= last->second.offset) {
    if (present != last->second) begin_anew(message.partition);
    return {};
  }
  if (!options_.follows) {
    const auto end = ends_.find(message.partition);
    const bool is_behind_end = message.offset >= end->second;
    if (is_end || message.offset + 1 >= end->second) ends_.erase(end);
    if (is_behind_end) return {};
  }
  heard_ = SystemClock().now();
  if (!options_.follows) connection_->outage().end();
  positions_[message.partition] = message.offset + (is_end ? 0 : 1);
  if (is_end) return {};
  owes_commit_ = true;
  last_messages_[message.partition] = present;
  out.push_back(copy_of(message));
  return {};
}

void TopicReader::begin_anew(std::int32_t partition) {
  std::fprintf(stderr,
               "coterie: partition %d of %s no longer has the last message that was read. The "
               "topic was created anew or has lost messages, so all of it is read again\n",
               partition, topic().c_str());
  for (auto& position : positions_) position.second = 0;
  last_messages_.clear();
  has_ends_ = false;
  is_broken_ = owes_commit_ = true;
}

/// Sets `is_broken_` if no broker has answered about the topic for too long. This detects a pause
/// of this process, and an outage in which requests have only timed out. A later success does not
/// show such an outage, because librdkafka reconnects by itself and continues at its old offsets.
void TopicReader::notice_pause(bool is_confirmed) {
  if (!options_.follows || partitions_ == 0) return;
  const Instant now = SystemClock().now();
  if (now - confirmed_ > unwatched_topic_time) is_broken_ = true;
  if (is_confirmed) confirmed_ = now;
}

/// Silence is normal only for a reader that follows. That reader asks the brokers from time to
/// time, and so it also finds new partitions.
Result<void> TopicReader::check_brokers() {
  const bool is_reading = !is_broken_ && partitions_ > 0;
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
  // One broker may answer while the leader of a partition cannot be reached.
  const auto ends = ask_offsets(partitions_, RD_KAFKA_OFFSET_END);
  notice_pause(ends.has_value());
  if (!ends) (void)count_partitions();  // the other partitions go on if a broker knows the topic
  checked_ = SystemClock().now();
  if (!ends) return wait_for_brokers(ends.error().message);
  connection_->note_success();
  return {};
}

Result<void> TopicReader::wait_for_brokers(const std::string& why) {
  const auto waits = connection_->outage().failed(why);
  return options_.follows ? Result<void>() : waits;  // the caller notices Ctrl-C by itself
}

Result<void> TopicReader::commit() {
  if (options_.group.empty() || positions_.empty()) return {};
  const bool is_interrupted = committing_.patience().is_interrupted();
  if (owes_commit_ && (!options_.follows || is_interrupted)) {
    return committing_.insist([this] { return try_commit(); });
  }
  // A follower does not insist, because a topic that comes back may not be the same one.
  const bool is_due =
      (owes_commit_ && !committing_.is_going_on()) || SystemClock().now() >= renew_at_;
  if (!is_due || is_broken_ || partitions_ == 0 || is_interrupted) return {};
  auto renewed = try_commit();
  if (renewed) committing_.end();
  if (renewed || renewed.error().code != ErrorCode::unavailable) return renewed;
  renew_at_ = SystemClock().now() + kafka_reconnect_pause;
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
