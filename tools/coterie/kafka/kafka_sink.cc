#include "tools/coterie/kafka/kafka_sink.h"

#include <algorithm>
#include <cstdio>

#include "tools/coterie/changes/event_text.h"
#include "tools/coterie/kafka/topic_index.h"
#include "tools/coterie/kafka/topic_reader.h"
#include "tools/coterie/kafka/topic_writer.h"
#include "tools/wall_clock.h"

namespace coterie::tool {
namespace {

using client::FeedEvent;

bool has_expiry(const FeedEvent& event) {
  return std::ranges::any_of(event.values, [](const auto& value) { return value.expires_ms != 0; });
}

class KafkaSink final : public Sink {
 public:
  KafkaSink(KafkaSinkOptions options, std::unique_ptr<TopicWriter> writer)
      : options_(std::move(options)), writer_(std::move(writer)) {
    options_.kafka.has_seen_topic = true;
  }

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
    if (!index_ && !options_.follows && !has_sent_expiry_) return {};
    const auto buried = with_index([this] { return index_->bury_expired(wall_clock_ms(), bury_); });
    // No event depends on this, so Ctrl-C may end it without an error.
    return options_.kafka.patience.is_interrupted() ? Result<void>() : buried;
  }

  [[nodiscard]] bool wants_flush() const override { return true; }

  Result<void> flush() override { return writer_->flush(); }

 private:
  Result<void> apply(const FeedEvent& event) {
    if (event.kind == FeedEvent::Kind::gap) return {};
    if (event.kind == FeedEvent::Kind::record) {
      has_sent_expiry_ = has_sent_expiry_ || has_expiry(event);
      const MessageOrigin origin{options_.bucket, pass_, event.partition};
      KafkaMessage message = message_of(event, origin);
      if (!event.fields.empty()) message.value = fields_as_json(event);
      if (index_ && !index_->put(message, origin)) index_.reset();  // it is loaded again
      return writer_->send(std::move(message));
    }
    // A bucket that was restored has its keys in other partitions. So after a gap, other readers
    // may have written keys that the index has as ours.
    const bool is_complete = event.kind == FeedEvent::Kind::complete;
    if (is_complete) index_.reset();
    return with_index([&] {
      return is_complete ? index_->bury_other_passes(pass_, bury_)
                         : index_->bury_under(event.key, bury_);
    });
  }

  /// The index has no journal, so it is loaded anew after a failure.
  Result<void> with_index(const std::function<Result<void>()>& use) {
    return disk_.outlast([&] {
      auto done = index_ ? Result<void>() : load_index();
      if (done) done = use();
      if (!done) index_.reset();
      return done;
    });
  }

  Result<void> bury(const Bytes& combined, PartitionId partition) {
    auto [key, sort_key] = split_message_key(combined);
    return writer_->send(message_of({.key = std::move(key), .sort_key = std::move(sort_key)},
                                    {options_.bucket, pass_, partition}));
  }

  /// Reads the topic back, with all that this sink has sent.
  Result<void> load_index() {
    if (auto flushed = flush(); !flushed) return flushed;
    if (!disk_.is_going_on()) {
      std::fprintf(stderr,
                   "coterie: reading the topic %s back, to find keys that need a tombstone\n",
                   writer_->topic().c_str());
    }
    auto reader = TopicReader::open(options_.kafka, {});
    if (!reader) return std::unexpected(reader.error());
    auto opened = TopicIndex::open();
    if (!opened) return std::unexpected(opened.error());
    index_ = *std::move(opened);
    while (!reader->is_at_end()) {
      if (options_.kafka.patience.is_interrupted()) {
        return fail(ErrorCode::unavailable, "interrupted while the topic was read back");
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

  KafkaSinkOptions options_;
  std::unique_ptr<TopicWriter> writer_;
  Outage disk_{"the disk", options_.kafka.patience};
  std::uint64_t pass_ = 0;
  OwnPartitions own_;
  bool has_sent_expiry_ = false;
  std::optional<TopicIndex> index_;  // of the own partitions; loaded when it is first needed
  TopicIndex::Bury bury_ = std::bind_front(&KafkaSink::bury, this);
};

}  // namespace

Result<std::unique_ptr<Sink>> open_kafka_sink(const KafkaSinkOptions& options) {
  auto writer = TopicWriter::open(options.kafka);
  if (!writer) return std::unexpected(writer.error());
  return std::make_unique<KafkaSink>(options, *std::move(writer));
}

}  // namespace coterie::tool
