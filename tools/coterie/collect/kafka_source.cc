#include <tuple>
#include <utility>

#include "tools/coterie/collect/sources.h"
#include "tools/coterie/files/excerpt.h"
#include "tools/coterie/files/json.h"
#include "tools/coterie/files/json_record.h"
#include "tools/coterie/kafka/record_names.h"
#include "tools/coterie/kafka/topic_reader.h"
#include "tools/coterie/output.h"

namespace coterie::tool {
namespace {

Result<FileRecord> typed_record_in(const Item& item, client::ValueType type) {
  auto value = parse_value(type, item.values.front().value);
  if (!value) return std::unexpected(value.error());
  return FileRecord{.key = item.key,
                    .sort_key = item.sort_key,
                    .value = *std::move(value),
                    .expires_ms = item.values.front().expires_ms,
                    .type = type};
}

class KafkaSource final : public Source {
 public:
  KafkaSource(TopicReader reader, FileChoice choice)
      : reader_(std::move(reader)), choice_(std::move(choice)) {}

  Result<std::vector<Item>> read() override {
    const auto messages = reader_.read();
    if (!messages) return std::unexpected(messages.error());
    std::vector<Item> out;
    for (const KafkaMessage& message : *messages) {
      Item item = item_of(message);
      if ((choice_.key || choice_.sort_key) && message.key && item.problem.empty()) {
        if (!message.value) {
          add_deletes(*message.key, std::move(item), out);
          continue;
        }
        names_.note(*message.key, {item.key, item.sort_key});
      }
      out.push_back(std::move(item));
    }
    // If the keys are known to be right, a missing record was deleted before, or compacted away.
    if (names_.do_keys_agree() == true) {
      for (Item& item : out) item.problem_if_absent.clear();
    }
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
    if (!message.value) return item;
    if (item.key.empty()) item.key = reader_.topic() + ":" + partition + ":" + offset;
    if (!choice_.has_columns() && !choice_.format) {
      if (const auto type = merging_type_of(message)) item.typed = typed_record_in(item, *type);
      return item;
    }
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

  void add_deletes(const Bytes& kafka_key, Item tombstone, std::vector<Item>& out) {
    if (const auto names = names_.find(kafka_key)) {
      for (const auto& name : *names) {
        std::tie(tombstone.key, tombstone.sort_key) = name;
        out.push_back(tombstone);
      }
      return;
    }
    const std::string lack =
        "it is a tombstone, and its key " + excerpt(kafka_key) + " lacks the field of ";
    if (choice_.sort_key) {
      tombstone.problem = lack + "--sort-key";
    } else {
      tombstone.key = RecordNames::bare_key(tombstone.key);
      tombstone.problem_if_absent = lack + "--key. No record has that key, so nothing is deleted";
      if (names_.do_keys_agree() == false && !std::exchange(has_warned_, true)) {
        tell(tombstone.place + ": " + lack +
             "--key. Such a tombstone deletes the record with its key, but in this topic the keys "
             "differ from that field");
      }
    }
    out.push_back(std::move(tombstone));
  }

  TopicReader reader_;
  FileChoice choice_;
  RecordNames names_{choice_};
  bool has_warned_ = false;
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
