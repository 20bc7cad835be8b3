#include "tools/coterie/kafka/record_names.h"

#include <string>
#include <string_view>

#include "tools/coterie/files/json_record.h"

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

}  // namespace

Bytes RecordNames::bare_key(const Bytes& kafka_key) {
  if (kafka_key.starts_with('"')) {
    return json_member("{\"key\":" + kafka_key + '}', "key").value_or(kafka_key);
  }
  const bool has_schema = kafka_key.starts_with('{') && kafka_key.contains("\"schema\"");
  return has_schema ? json_member(kafka_key, "payload").value_or(kafka_key) : kafka_key;
}

std::optional<RecordNames::Name> RecordNames::name_in(const Bytes& kafka_key) const {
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

void RecordNames::note(const Bytes& kafka_key, const Name& name) {
  do_keys_agree_ = do_keys_agree_.value_or(true) && bare_key(kafka_key) == name.first;
  const auto named = name_in(kafka_key);
  // Such a key usually has a series of records, and this run knows only the last of them.
  if (!named && fields_.sort_key) return;
  if (named == name && !memory_) return;
  if (!remember(kafka_key, name)) memory_.reset();
}

Result<void> RecordNames::remember(const Bytes& kafka_key, const Name& name) {
  if (!memory_) {
    auto opened = Database::open("", {});
    if (!opened) return std::unexpected(opened.error());
    memory_ = *std::move(opened);
    if (auto made = memory_->run_script(record_names_tables); !made) return made;
  }
  auto done = memory_->run("INSERT OR IGNORE INTO seen VALUES (?)", {kafka_key});
  if (done) {
    done =
        memory_->run("REPLACE INTO records VALUES (?, ?, ?)", {name.first, name.second, kafka_key});
  }
  return without_rows(done);
}

std::optional<std::vector<RecordNames::Name>> RecordNames::find(const Bytes& kafka_key) {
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

}  // namespace coterie::tool
