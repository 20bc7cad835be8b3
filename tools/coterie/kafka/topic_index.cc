#include "tools/coterie/kafka/topic_index.h"

#include <algorithm>

namespace coterie::tool {
namespace {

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

}  // namespace

Result<TopicIndex> TopicIndex::open() {
  auto database = Database::open("", {});
  if (!database) return std::unexpected(database.error());
  if (auto made = database->run_script(topic_index_tables); !made) {
    return std::unexpected(made.error());
  }
  return TopicIndex(*std::move(database));
}

Result<void> TopicIndex::put(const KafkaMessage& message, const MessageOrigin& origin) {
  if (!message.key) return {};
  if (!message.value) return erase(*message.key);
  return without_rows(
      database_.run("REPLACE INTO keys VALUES (CAST(? AS BLOB), ?, ?, ?)",
                    {*message.key, origin.partition.value, static_cast<std::int64_t>(origin.pass),
                     last_expiry_of(message)}));
}

Result<void> TopicIndex::erase(const Bytes& combined) {
  return without_rows(database_.run("DELETE FROM keys WHERE key = CAST(? AS BLOB)", {combined}));
}

Result<void> TopicIndex::bury_other_passes(std::uint64_t pass, const Bury& bury) {
  // With this index, no batch scans the keys that stay.
  Result<void> done = database_.run_script("CREATE INDEX passes ON keys (pass)");
  const SqlParameter own(static_cast<std::int64_t>(pass));
  if (done) done = bury_where("pass < ?", {own}, bury);
  if (done) done = bury_where("pass > ?", {own}, bury);
  return done ? database_.run_script("DROP INDEX passes") : done;
}

Result<void> TopicIndex::bury_under(const Bytes& key, const Bury& bury) {
  if (!key.contains('\t')) {
    if (auto done = bury_where("key = CAST(? AS BLOB)", {key}, bury); !done) return done;
  }
  const Bytes prefix = message_key_prefix(key);
  const Bytes end = prefix.substr(0, prefix.size() - 1) + '\n';  // the prefix ends with a tab
  return bury_where("key >= CAST(? AS BLOB) AND key < CAST(? AS BLOB)", {prefix, end}, bury);
}

Result<void> TopicIndex::bury_expired(std::int64_t now_ms, const Bury& bury) {
  return bury_where("expires_ms > 0 AND expires_ms <= ?", {now_ms}, bury);
}

Result<void> TopicIndex::bury_where(const std::string& condition,
                                    std::initializer_list<SqlParameter> parameters,
                                    const Bury& bury) {
  const std::string batch = "SELECT key, partition_id FROM keys WHERE " + condition + " LIMIT 1000";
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

}  // namespace coterie::tool
