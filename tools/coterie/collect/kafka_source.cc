#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "tools/coterie/changes/database.h"
#include "tools/coterie/collect/sources.h"
#include "tools/coterie/files/choice.h"
#include "tools/coterie/files/excerpt.h"
#include "tools/coterie/files/json.h"
#include "tools/coterie/files/json_record.h"
#include "tools/coterie/kafka/topic_reader.h"
#include "tools/coterie/output.h"

namespace coterie::tool {
namespace {

// The database takes at most 16 MiB of memory and 1 GiB of the disk.
constexpr const char* record_names_tables = R"(PRAGMA journal_mode = OFF;
  PRAGMA page_size = 4096; PRAGMA cache_size = 4096; PRAGMA max_page_count = 262144;
  CREATE TABLE seen (kafka_key PRIMARY KEY) WITHOUT ROWID;
  CREATE TABLE records (key, sort_key, kafka_key, PRIMARY KEY (key, sort_key)) WITHOUT ROWID;
  CREATE INDEX writers ON records (kafka_key);
  BEGIN)";

std::optional<Bytes> json_member(const Bytes& object, const char* name) {
  FileChoice choice;
  choice.value = name;
  auto record = record_of_fields(object, choice, {});
  if (!record) return std::nullopt;
  return std::move(record->value);
}

/// Converts a key such as Struct{id=1,part=a}, which Kafka Connect writes, to a JSON object. That
/// form has no escapes, so a comma counts as text unless a name follows it.
std::optional<Bytes> struct_as_json(std::string_view key) {
  constexpr std::string_view start = "Struct{";
  if (!key.starts_with(start) || !key.ends_with('}')) return std::nullopt;
  key = key.substr(start.size(), key.size() - start.size() - 1);
  if (key.contains(start)) return std::nullopt;
  std::vector<std::pair<std::string, Bytes>> members;
  for (std::size_t begin = 0; begin <= key.size();) {
    const std::string_view part = key.substr(begin, key.find(',', begin) - begin);
    begin += part.size() + 1;
    if (const std::size_t equals = part.find('='); equals != std::string_view::npos) {
      members.emplace_back(part.substr(0, equals), part.substr(equals + 1));
    } else if (!members.empty()) {
      members.back().second.append(",").append(part);
    }
  }
  return to_json_object(members).value_or("");
}

/// Debezium has a row under `after` or `payload.after` in the value, but not in the key.
void drop_envelope(std::optional<std::string>& field) {
  for (const std::string_view envelope : {"payload.", "after."}) {
    if (field && field->starts_with(envelope)) field->erase(0, envelope.size());
  }
}

/// With --key or --sort-key, the value of a message names its record. A tombstone has no value, so
/// this class finds its records from its key.
class RecordNames {
 public:
  using Name = std::pair<Bytes, Bytes>;  ///< a key and a sort key

  explicit RecordNames(FileChoice choice) : fields_(std::move(choice)) { fields_.value.reset(); }

  /// Notes that a message with the key `kafka_key` has become the record `name`.
  void note(const Bytes& kafka_key, const Name& name) {
    do_keys_agree_ = do_keys_agree_.value_or(true) && bare_key(kafka_key) == name.first;
    const auto named = name_in(kafka_key);
    // Such a key usually has a series of records, and this run knows only the last of them.
    if (!named && fields_.sort_key) return;
    if (named == name && !memory_) return;
    if (!remember(kafka_key, name)) memory_.reset();
  }

  /// Returns the records that the noted messages with this key have written last, or else the one
  /// that the fields in the key name. Returns nullopt if the key is new and lacks the fields.
  [[nodiscard]] std::optional<std::vector<Name>> find(const Bytes& kafka_key) {
    constexpr const char* query =
        "SELECT key, sort_key FROM seen LEFT JOIN records USING (kafka_key) WHERE kafka_key = ?";
    const SqlRows rows = memory_ ? memory_->run(query, {kafka_key}).value_or(SqlRows()) : SqlRows();
    std::vector<Name> out;
    for (const SqlRow& row : rows) {
      if (row[0].type != SqlType::null) out.emplace_back(row[0].text, row[1].text);
    }
    if (!rows.empty()) return out;
    auto named = name_in(kafka_key);
    if (!named) return std::nullopt;
    out.push_back(*std::move(named));
    return out;
  }

  /// Returns a key without the quotation marks or the schema that JSON has put around it.
  [[nodiscard]] static Bytes bare_key(const Bytes& kafka_key) {
    if (kafka_key.starts_with('"')) {
      return json_member("{\"key\":" + kafka_key + '}', "key").value_or(kafka_key);
    }
    const bool has_schema = kafka_key.starts_with('{') && kafka_key.contains("\"schema\"");
    return has_schema ? json_member(kafka_key, "payload").value_or(kafka_key) : kafka_key;
  }

  /// Returns whether bare_key() was the record's key in all noted messages, or nullopt if there
  /// were none.
  [[nodiscard]] std::optional<bool> do_keys_agree() const { return do_keys_agree_; }

 private:
  [[nodiscard]] std::optional<Name> name_in(const Bytes& kafka_key) const {
    if (!kafka_key.contains('{')) return std::nullopt;
    auto record = record_of_fields(kafka_key, fields_, kafka_key);
    if (!record) {
      FileChoice fields = fields_;
      drop_envelope(fields.key);
      drop_envelope(fields.sort_key);
      record = record_of_fields(struct_as_json(kafka_key).value_or(bare_key(kafka_key)), fields,
                                kafka_key);
    }
    if (!record) return std::nullopt;
    return Name(std::move(record->key), std::move(record->sort_key));
  }

  Result<void> remember(const Bytes& kafka_key, const Name& name) {
    if (!memory_) {
      auto opened = Database::open("", {});
      if (!opened) return std::unexpected(opened.error());
      memory_ = *std::move(opened);
      if (auto made = memory_->run_script(record_names_tables); !made) return made;
    }
    auto done = memory_->run("INSERT OR IGNORE INTO seen VALUES (?)", {kafka_key});
    if (done) {
      done = memory_->run("REPLACE INTO records VALUES (?, ?, ?)",
                          {name.first, name.second, kafka_key});
    }
    return without_rows(done);
  }

  FileChoice fields_;
  std::optional<Database> memory_;  // temporary; it is dropped when it or its disk is full
  std::optional<bool> do_keys_agree_;
};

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
