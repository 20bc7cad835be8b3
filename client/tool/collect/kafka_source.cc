#include <tuple>

#include "client/tool/collect/sources.h"
#include "client/tool/files/json_record.h"
#include "client/tool/kafka/topic_reader.h"

namespace coterie::tool {
namespace {

class KafkaSource final : public Source {
 public:
  KafkaSource(TopicReader reader, FileChoice choice)
      : reader_(std::move(reader)), choice_(std::move(choice)) {}

  Result<std::vector<Item>> read() override {
    const auto messages = reader_.read();
    if (!messages) return std::unexpected(messages.error());
    std::vector<Item> out;
    for (const KafkaMessage& message : *messages) out.push_back(item_of(message));
    return out;
  }

  [[nodiscard]] bool is_at_end() const override { return reader_.is_at_end(); }
  Result<void> commit() override { return reader_.commit(); }

 private:
  [[nodiscard]] Item item_of(const KafkaMessage& message) const {
    const std::string partition = std::to_string(message.partition);
    const std::string offset = std::to_string(message.offset);
    Item item{.place = reader_.topic() + ", partition " + partition + ", offset " + offset,
              .text = message.value.value_or("") + "\n",
              .key = message.key.value_or(""),
              .values = values_of(message)};
    if (origin_of(message)) std::tie(item.key, item.sort_key) = split_message_key(item.key);
    if (!message.value) {
      if (choice_.key || choice_.sort_key) name_by_key_fields(item);
      return item;
    }
    if (item.key.empty()) item.key = reader_.topic() + ":" + partition + ":" + offset;
    if (!choice_.has_columns() && !choice_.format) return item;
    auto record = record_of_fields(*message.value, choice_, item.key);
    if (!record) {
      item.problem = record.error().message;
      return item;
    }
    if (choice_.key || choice_.sort_key) item.sort_key = std::move(record->sort_key);
    item.key = std::move(record->key);
    item.values.resize(1);
    item.values[0].value = std::move(record->value);
    return item;
  }

  /// A tombstone has no value with fields. Its key may have them, as in the topics of Debezium.
  void name_by_key_fields(Item& tombstone) const {
    FileChoice fields = choice_;
    fields.value.reset();
    if (const auto record = record_of_fields(tombstone.key, fields, tombstone.key)) {
      tombstone.key = record->key;
      tombstone.sort_key = record->sort_key;
    } else if (choice_.sort_key) {
      tombstone.problem = "it is a tombstone, and its key lacks the field of --sort-key";
    }
  }

  TopicReader reader_;
  FileChoice choice_;
};

}  // namespace

Result<std::unique_ptr<Source>> open_kafka_source(const Arguments& arguments,
                                                  const Patience& patience) {
  const Collecting& collecting = arguments.collecting;
  auto reader = TopicReader::open(
      {.url = arguments.file.path, .config_file = collecting.kafka_config, .patience = patience},
      {.group = collecting.group, .follows = collecting.follows});
  if (!reader) return std::unexpected(reader.error());
  return std::make_unique<KafkaSource>(*std::move(reader), arguments.file);
}

}  // namespace coterie::tool
