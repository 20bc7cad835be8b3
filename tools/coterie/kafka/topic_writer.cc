#include "tools/coterie/kafka/topic_writer.h"

#include <array>
#include <cstdio>
#include <set>
#include <thread>

#include "tools/coterie/files/excerpt.h"

namespace coterie::tool {
namespace {

/// The writer waits for acknowledgements once this many messages or bytes have none.
constexpr std::size_t unacknowledged_messages_most = 50'000;
constexpr std::size_t unacknowledged_bytes_most = 32U << 20;

}  // namespace

Result<std::unique_ptr<TopicWriter>> TopicWriter::open(const KafkaOptions& options) {
  auto producer = KafkaConnection::open(
      options,
      {.type = RD_KAFKA_PRODUCER,
       // Java's clients have this partitioner. The broker decides how large a message may be.
       .defaults = {{"partitioner", "murmur2"}, {"message.max.bytes", "100000000"}},
       // The writer decides how long it waits, and how much it queues.
       .fixed = {{"enable.idempotence", "true"},
                 {"message.timeout.ms", "0"},
                 {"delivery.report.only.error", "false"},
                 {"queue.buffering.max.messages", "100000"},
                 {"queue.buffering.max.kbytes", "1048576"}}});
  if (!producer) return std::unexpected(producer.error());
  std::unique_ptr<TopicWriter> out(new TopicWriter(*std::move(producer)));
  const auto found = out->producer_->outage().insist([&out] { return out->find_topic(); });
  if (!found) return std::unexpected(found.error());
  return out;
}

Result<void> TopicWriter::find_topic() {
  const auto partitions = producer_->partitions();
  if (!partitions) return std::unexpected(partitions.error());
  return {};
}

Result<void> TopicWriter::send(KafkaMessage message) {
  if (sent_.size() >= unacknowledged_messages_most || sent_bytes_ >= unacknowledged_bytes_most) {
    if (auto flushed = flush(); !flushed) return flushed;
  }
  sent_bytes_ += message.key->size() + (message.value ? message.value->size() : 0);
  for (const auto& [name, value] : message.headers) sent_bytes_ += value.size();
  sent_.push_back({.message = std::move(message)});
  produce(sent_.back());
  return {};
}

void TopicWriter::produce(Sent& sent) {
  if (failure_) return;
  const KafkaMessage& message = sent.message;
  rd_kafka_headers_t* headers = rd_kafka_headers_new(message.headers.size());
  for (const auto& [name, value] : message.headers) {
    rd_kafka_header_add(headers, name.c_str(), -1, value.data(), std::ssize(value));
  }
  const Bytes& key = *message.key;
  const char* value = message.value ? message.value->data() : nullptr;
  const std::size_t size = message.value ? message.value->size() : 0;
  const auto code = rd_kafka_producev(
      producer_->handle(), RD_KAFKA_VTYPE_TOPIC, topic().c_str(), RD_KAFKA_VTYPE_MSGFLAGS,
      RD_KAFKA_MSG_F_COPY, RD_KAFKA_VTYPE_KEY, key.data(), key.size(), RD_KAFKA_VTYPE_VALUE, value,
      size, RD_KAFKA_VTYPE_HEADERS, headers, RD_KAFKA_VTYPE_OPAQUE, static_cast<void*>(&sent),
      RD_KAFKA_VTYPE_END);
  if (code == RD_KAFKA_RESP_ERR_NO_ERROR) {
    ++unreported_;
  } else {
    rd_kafka_headers_destroy(headers);
    note_failure(sent, code);
  }
}

Result<void> TopicWriter::flush() {
  Outage& outage = producer_->outage();
  while (unreported_ > 0 || failure_) {
    if (failure_ && failure_->code == ErrorCode::refused) return std::unexpected(*failure_);
    if (!failure_ && take_reports()) continue;
    auto goes_on = failure_ ? send_again() : outage.failed(cause_of_silence());
    if (!goes_on) return goes_on;
  }
  sent_.clear();
  sent_bytes_ = 0;
  return {};
}

/// Returns false if no message is answered in time.
bool TopicWriter::take_reports() {
  rd_kafka_queue_t* reports = rd_kafka_queue_get_main(producer_->handle());
  rd_kafka_event_t* event = rd_kafka_queue_poll(reports, kafka_answer_time.count());
  const bool has_reports = rd_kafka_event_type(event) == RD_KAFKA_EVENT_DR;
  while (const auto* report = has_reports ? rd_kafka_event_message_next(event) : nullptr) {
    --unreported_;
    Sent& sent = *static_cast<Sent*>(report->_private);
    sent.is_needed = report->err != RD_KAFKA_RESP_ERR_NO_ERROR;
    if (sent.is_needed) note_failure(sent, report->err);
    if (!sent.is_needed && report->offset >= 0) note_offset(report->partition, report->offset);
  }
  rd_kafka_event_destroy(event);
  rd_kafka_queue_destroy(reports);
  if (has_reports && !failure_) producer_->note_success();
  return has_reports;
}

void TopicWriter::note_offset(std::int32_t partition, std::int64_t offset) {
  if (offset < ends_[partition]) {
    std::fprintf(stderr,
                 "coterie: warning: the topic %s was created anew or has lost messages. To send "
                 "all records again, start the command with a new cursor\n",
                 topic().c_str());
    ends_.clear();
  }
  ends_[partition] = offset + 1;
}

void TopicWriter::note_failure(const Sent& sent, rd_kafka_resp_err_t code) {
  std::array<char, 512> text{};
  const auto fatal = rd_kafka_fatal_error(producer_->handle(), text.data(), text.size());
  const bool lasts = is_lasting(code) || is_lasting(fatal);
  if (failure_ && (!lasts || failure_->code == ErrorCode::refused)) return;
  std::string message =
      "the topic " + topic() + " has not taken the record " + excerpt(*sent.message.key) + ": " +
      (fatal != RD_KAFKA_RESP_ERR_NO_ERROR ? text.data() : rd_kafka_err2str(code));
  if (code == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE) {
    message += ". Raise max.message.bytes of the topic";
  }
  failure_ = {.code = lasts ? ErrorCode::refused : ErrorCode::unavailable,
              .message = message + ". The cursor stays before this record"};
}

std::string TopicWriter::cause_of_silence() {
  constexpr const char* silence = "the brokers have not acknowledged the messages";
  if (producer_->outage().patience().is_interrupted()) return silence;
  const auto found = find_topic();
  return found ? producer_->missing_leader().value_or(silence) : found.error().message;
}

Result<void> TopicWriter::send_again() {
  for (Result<void> found = std::unexpected(*failure_); !found; found = find_topic()) {
    if (found.error().code != ErrorCode::unavailable) return found;
    if (auto waits = producer_->outage().failed(found.error().message); !waits) return waits;
    std::this_thread::sleep_for(kafka_reconnect_pause);
  }
  // A message that is still on its way could arrive behind those of the next producer.
  while (unreported_ > 0 && take_reports()) continue;
  unreported_ = 0;
  if (auto connected = producer_->reconnect(); !connected) {
    failure_ = {.code = ErrorCode::refused, .message = connected.error().message};
    return connected;
  }
  failure_.reset();
  std::set<BytesView> later_keys;
  for (auto sent = sent_.rbegin(); sent != sent_.rend(); ++sent) {
    if (!later_keys.insert(*sent->message.key).second) sent->is_needed = false;
  }
  for (Sent& sent : sent_) {
    if (sent.is_needed) produce(sent);
  }
  if (unreported_ == 0 && !failure_) producer_->outage().end();
  return {};
}

}  // namespace coterie::tool
