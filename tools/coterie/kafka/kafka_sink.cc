#include "tools/coterie/kafka/kafka_sink.h"

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <functional>
#include <initializer_list>
#include <string>
#include <utility>

#include "tools/coterie/changes/database.h"
#include "tools/coterie/changes/event_text.h"
#include "tools/coterie/kafka/message.h"
#include "tools/coterie/kafka/topic_reader.h"
#include "tools/coterie/kafka/topic_writer.h"
#include "tools/wall_clock.h"

namespace coterie::tool {
namespace {

using client::FeedEvent;

// Nobody reads the database after a crash, so it has no journal, and its transaction never ends.
constexpr const char* topic_index_tables = R"(PRAGMA journal_mode = OFF;
  PRAGMA cache_size = -65536;
  CREATE TABLE keys (key BLOB PRIMARY KEY, partition_id, pass, expires_ms) WITHOUT ROWID;
  CREATE INDEX expiries ON keys (expires_ms) WHERE expires_ms > 0;
  BEGIN)";

/// Returns when the last value of a message expires, or 0 if one of them never does.
std::int64_t last_expiry_of(const KafkaMessage& message) {
  std::uint64_t out = 0;
  for (const auto& value : values_of(message)) {
    if (value.expires_ms == 0) return 0;
    out = std::max(out, value.expires_ms);
  }
  return static_cast<std::int64_t>(out);
}

/// The keys that have a value in a topic. It finds the keys that need a tombstone although no
/// event names them. The keys lie in a temporary database, so they need not fit into memory.
class TopicIndex {
 public:
  /// Sends the tombstone for a key as message_key() makes it. The index then erases the key.
  using Bury = std::function<Result<void>(const Bytes& combined, PartitionId partition)>;

  [[nodiscard]] static Result<TopicIndex> open() {
    auto database = Database::open("", {});
    if (!database) return std::unexpected(database.error());
    if (auto made = database->run_script(topic_index_tables); !made) {
      return std::unexpected(made.error());
    }
    return TopicIndex(*std::move(database));
  }

  /// Notes the latest message of a key. A tombstone erases the key.
  [[nodiscard]] Result<void> put(const KafkaMessage& message, const MessageOrigin& origin) {
    if (!message.key) return {};
    if (!message.value) return erase(*message.key);
    return without_rows(
        database_.run("REPLACE INTO keys VALUES (CAST(? AS BLOB), ?, ?, ?)",
                      {*message.key, origin.partition.value, static_cast<std::int64_t>(origin.pass),
                       last_expiry_of(message)}));
  }

  [[nodiscard]] Result<void> erase(const Bytes& combined) {
    return without_rows(database_.run("DELETE FROM keys WHERE key = CAST(? AS BLOB)", {combined}));
  }

  [[nodiscard]] Result<void> bury_other_passes(std::uint64_t pass, const Bury& bury) {
    // With this index, no batch scans the keys that stay.
    Result<void> done = database_.run_script("CREATE INDEX passes ON keys (pass)");
    const SqlParameter own(static_cast<std::int64_t>(pass));
    if (done) done = bury_where("pass < ?", {own}, bury);
    if (done) done = bury_where("pass > ?", {own}, bury);
    return done ? database_.run_script("DROP INDEX passes") : done;
  }

  /// Buries the records with this partition key.
  [[nodiscard]] Result<void> bury_under(const Bytes& key, const Bury& bury) {
    if (!key.contains('\t')) {
      if (auto done = bury_where("key = CAST(? AS BLOB)", {key}, bury); !done) return done;
    }
    const Bytes prefix = message_key_prefix(key);
    const Bytes end = prefix.substr(0, prefix.size() - 1) + '\n';  // the prefix ends with a tab
    return bury_where("key >= CAST(? AS BLOB) AND key < CAST(? AS BLOB)", {prefix, end}, bury);
  }

  /// Buries the records that have only expired values.
  [[nodiscard]] Result<void> bury_expired(std::int64_t now_ms, const Bury& bury) {
    return bury_where("expires_ms > 0 AND expires_ms <= ?", {now_ms}, bury);
  }

 private:
  explicit TopicIndex(Database database) : database_(std::move(database)) {}
  Result<void> bury_where(const std::string& condition,
                          std::initializer_list<SqlParameter> parameters, const Bury& bury) {
    const std::string batch =
        "SELECT key, partition_id FROM keys WHERE " + condition + " LIMIT 1000";
    for (;;) {
      const auto rows = database_.run(batch, parameters);
      if (!rows || rows->empty()) return without_rows(rows);
      for (const SqlRow& row : *rows) {
        const PartitionId partition{static_cast<std::uint32_t>(std::stoul(row[1].text))};
        if (auto done = bury(row[0].text, partition); !done) return done;
        if (auto done = erase(row[0].text); !done) return done;
      }
    }
  }

  Database database_;
};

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
