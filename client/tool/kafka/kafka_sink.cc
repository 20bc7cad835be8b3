#include "client/tool/kafka/kafka_sink.h"

#include <algorithm>
#include <array>
#include <cstdio>

#include "client/tool/changes/event_text.h"
#include "client/tool/changes/wall_clock.h"
#include "client/tool/files/excerpt.h"
#include "client/tool/kafka/topic_index.h"
#include "client/tool/kafka/topic_reader.h"

namespace coterie::tool {
namespace {

using client::FeedEvent;

/// The sink waits for acknowledgements once this many messages or bytes have none.
constexpr std::size_t unacknowledged_messages_most = 50'000;
constexpr std::size_t unacknowledged_bytes_most = 32U << 20;

bool has_expiry(const FeedEvent& event) {
  return std::ranges::any_of(event.values, [](const auto& value) { return value.expires_ms != 0; });
}

class KafkaSink final : public Sink {
 public:
  KafkaSink(KafkaSinkOptions options, std::unique_ptr<KafkaConnection> producer)
      : options_(std::move(options)),
        producer_(std::move(producer)),
        reports_(rd_kafka_queue_get_main(producer_->handle()), &rd_kafka_queue_destroy) {}

  Result<void> write(const client::FeedPage& page, OwnPartitions own) override {
    pass_ = page.pass;
    own_ = own;
    for (const FeedEvent& event : page.events) {
      if (auto applied = apply(event); !applied) return applied;
    }
    // A reader that is behind may not know yet that a value was renewed.
    if (!page.is_caught_up || page.trouble) return {};
    // An expired value needs a tombstone. The sink reads the topic to find the values of earlier
    // runs, too.
    if (!index_ && (options_.follows || has_sent_expiry_)) {
      // No event depends on this read, so Ctrl-C may end it without an error.
      if (auto loaded = load_index(); !loaded) {
        index_.reset();
        return options_.kafka.patience.is_interrupted() ? Result<void>() : loaded;
      }
    }
    return index_ ? index_->bury_expired(wall_clock_ms(), bury_) : Result<void>();
  }

  [[nodiscard]] bool wants_flush() const override { return true; }

  Result<void> flush() override {
    while (unacknowledged_ > 0 && !refusal_) {
      if (take_reports()) {
        producer_->outage().end();
        continue;
      }
      auto waits =
          producer_->outage().failed(producer_->error(RD_KAFKA_RESP_ERR__TIMED_OUT).message);
      if (!waits) return waits;
    }
    unacknowledged_bytes_ = 0;
    if (refusal_) return std::unexpected(*refusal_);
    return {};
  }

 private:
  Result<void> apply(const FeedEvent& event) {
    if (event.kind == FeedEvent::Kind::gap) return {};
    if (event.kind == FeedEvent::Kind::record) {
      has_sent_expiry_ = has_sent_expiry_ || has_expiry(event);
      const MessageOrigin origin{options_.bucket, pass_, event.partition};
      KafkaMessage message = message_of(event, origin);
      if (!event.fields.empty()) message.value = fields_as_json(event);
      const auto sent = send(message);
      return sent && index_ ? index_->put(message, origin) : sent;
    }
    // A bucket that was restored has its keys in other partitions. So after a gap, other readers
    // may have written keys that the index has as ours.
    const bool is_complete = event.kind == FeedEvent::Kind::complete;
    if (!index_ || is_complete) {
      if (auto loaded = load_index(); !loaded) return loaded;
    }
    return is_complete ? index_->bury_other_passes(pass_, bury_)
                       : index_->bury_under(event.key, bury_);
  }

  Result<void> bury(const Bytes& combined, PartitionId partition) {
    auto [key, sort_key] = split_message_key(combined);
    return send(message_of({.key = std::move(key), .sort_key = std::move(sort_key)},
                           {options_.bucket, pass_, partition}));
  }

  /// Reads the topic back, with all that this sink has sent.
  Result<void> load_index() {
    if (auto flushed = flush(); !flushed) return flushed;
    std::fprintf(stderr, "coterie: reading the topic %s back, to find keys that need a tombstone\n",
                 producer_->topic().c_str());
    auto reader = TopicReader::open(options_.kafka, {});
    if (!reader) return std::unexpected(reader.error());
    auto opened = TopicIndex::open();
    if (!opened) return std::unexpected(opened.error());
    index_ = *std::move(opened);
    while (!reader->is_at_end()) {
      if (options_.kafka.patience.is_interrupted()) {
        return fail(ErrorCode::closed, "interrupted while the topic was read back");
      }
      const auto messages = reader->read();
      if (!messages) return std::unexpected(messages.error());
      for (const KafkaMessage& message : *messages) {
        const auto origin = origin_of(message);
        auto noted = origin && is_own(*origin) ? index_->put(message, *origin)
                                               : index_->erase(message.key.value_or(""));
        if (!noted) return noted;
      }
    }
    return {};
  }

  [[nodiscard]] bool is_own(const MessageOrigin& origin) const {
    // An earlier cluster may have had more partitions.
    const std::uint32_t partition = origin.partition.value % options_.partitions;
    return origin.bucket == options_.bucket && partition >= own_.first.value &&
           partition < own_.second.value;
  }

  Result<void> send(const KafkaMessage& message) {
    if (unacknowledged_ >= unacknowledged_messages_most ||
        unacknowledged_bytes_ >= unacknowledged_bytes_most) {
      if (auto flushed = flush(); !flushed) return flushed;
    }
    rd_kafka_headers_t* headers = rd_kafka_headers_new(message.headers.size());
    for (const auto& [name, value] : message.headers) {
      rd_kafka_header_add(headers, name.c_str(), -1, value.data(), std::ssize(value));
      unacknowledged_bytes_ += value.size();
    }
    const Bytes& key = *message.key;
    const char* value = message.value ? message.value->data() : nullptr;
    const std::size_t size = message.value ? message.value->size() : 0;
    const auto code = rd_kafka_producev(
        producer_->handle(), RD_KAFKA_VTYPE_TOPIC, producer_->topic().c_str(),
        RD_KAFKA_VTYPE_MSGFLAGS, RD_KAFKA_MSG_F_COPY, RD_KAFKA_VTYPE_KEY, key.data(), key.size(),
        RD_KAFKA_VTYPE_VALUE, value, size, RD_KAFKA_VTYPE_HEADERS, headers, RD_KAFKA_VTYPE_END);
    if (code != RD_KAFKA_RESP_ERR_NO_ERROR) {
      rd_kafka_headers_destroy(headers);
      refuse(key, code);
      return std::unexpected(*refusal_);
    }
    ++unacknowledged_;
    unacknowledged_bytes_ += key.size() + size;
    return {};
  }

  /// Returns false if no message is answered in time.
  bool take_reports() {
    rd_kafka_event_t* event = rd_kafka_queue_poll(reports_.get(), kafka_answer_time.count());
    const bool has_reports = rd_kafka_event_type(event) == RD_KAFKA_EVENT_DR;
    while (const auto* report = has_reports ? rd_kafka_event_message_next(event) : nullptr) {
      --unacknowledged_;
      if (report->err == RD_KAFKA_RESP_ERR_NO_ERROR) continue;
      refuse({static_cast<const char*>(report->key), report->key_len}, report->err);
    }
    rd_kafka_event_destroy(event);
    return has_reports;
  }

  void refuse(BytesView key, rd_kafka_resp_err_t code) {
    if (refusal_) return;
    std::array<char, 512> fatal{};
    const bool is_fatal = rd_kafka_fatal_error(producer_->handle(), fatal.data(), fatal.size()) !=
                          RD_KAFKA_RESP_ERR_NO_ERROR;
    const char* advice = code == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE
                             ? ". Raise max.message.bytes of the topic"
                             : "";
    refusal_ = {.code = ErrorCode::refused,
                .message = "the topic " + producer_->topic() + " has not taken the record " +
                           excerpt(key) + ": " +
                           (is_fatal ? fatal.data() : rd_kafka_err2str(code)) + advice +
                           ". The cursor stays before this record"};
  }

  KafkaSinkOptions options_;
  std::unique_ptr<KafkaConnection> producer_;
  std::unique_ptr<rd_kafka_queue_t, decltype(&rd_kafka_queue_destroy)> reports_;
  std::size_t unacknowledged_ = 0;
  std::size_t unacknowledged_bytes_ = 0;
  std::optional<Error> refusal_;  // the first message that was not delivered
  std::uint64_t pass_ = 0;
  OwnPartitions own_;
  bool has_sent_expiry_ = false;
  std::optional<TopicIndex> index_;  // of the own partitions; loaded when it is first needed
  TopicIndex::Bury bury_ = std::bind_front(&KafkaSink::bury, this);
};

}  // namespace

Result<std::unique_ptr<Sink>> open_kafka_sink(const KafkaSinkOptions& options) {
  auto producer = KafkaConnection::open(
      options.kafka,
      {.type = RD_KAFKA_PRODUCER,
       // Java's clients have this partitioner. The broker decides how large a message may be.
       .defaults = {{"partitioner", "murmur2"}, {"message.max.bytes", "100000000"}},
       // The sink decides how long it waits, and how much it queues.
       .fixed = {{"enable.idempotence", "true"},
                 {"message.timeout.ms", "0"},
                 {"delivery.report.only.error", "false"},
                 {"queue.buffering.max.messages", "100000"},
                 {"queue.buffering.max.kbytes", "1048576"}}});
  if (!producer) return std::unexpected(producer.error());
  const auto found = (*producer)->outage().insist([&producer]() -> Result<void> {
    const auto partitions = (*producer)->partitions();
    if (!partitions) return std::unexpected(partitions.error());
    return {};
  });
  if (!found) return std::unexpected(found.error());
  return std::make_unique<KafkaSink>(options, *std::move(producer));
}

}  // namespace coterie::tool
