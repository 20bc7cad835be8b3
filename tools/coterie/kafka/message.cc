#include "tools/coterie/kafka/message.h"

#include <algorithm>
#include <charconv>

#include "base/text/base64.h"
#include "tools/coterie/changes/event_text.h"
#include "tools/coterie/files/json.h"
#include "tools/coterie/files/tsv.h"

namespace coterie::tool {
namespace {

constexpr const char* bucket_header = "coterie-bucket";
constexpr const char* partition_header = "coterie-partition";
constexpr const char* pass_header = "coterie-pass";
constexpr const char* revision_header = "coterie-revision";
constexpr const char* type_header = "coterie-type";
constexpr const char* sibling_header = "coterie-sibling";
/// It belongs to the sibling before it, or to the message's value if no sibling is before it.
constexpr const char* expiry_header = "coterie-expires-ms";

/// Returns 0 if the text is not a number.
std::uint64_t header_number(const Bytes& text) {
  std::int64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return static_cast<std::uint64_t>(std::max<std::int64_t>(number, 0));
}

}  // namespace

Bytes message_key_prefix(const Bytes& key) {
  return to_tsv({.key = key, .sort_key = {}, .value = {}});
}

Bytes message_key(const Bytes& key, const Bytes& sort_key) {
  if (sort_key.empty() && !key.contains('\t')) return key;
  return to_tsv({.key = key, .sort_key = {}, .value = sort_key});
}

std::pair<Bytes, Bytes> split_message_key(const Bytes& combined) {
  const std::size_t tab = combined.find('\t');
  if (tab == Bytes::npos) return {combined, {}};
  const auto key = unescape_tsv(combined.substr(0, tab));
  const auto sort_key = unescape_tsv(combined.substr(tab + 1));
  if (!key || !sort_key) return {combined, {}};
  return {*key, *sort_key};
}

KafkaMessage message_of(const client::FeedEvent& event, const MessageOrigin& origin) {
  KafkaMessage out{.key = message_key(event.key, event.sort_key),
                   .headers = {{bucket_header, origin.bucket},
                               {partition_header, std::to_string(origin.partition.value)},
                               {pass_header, std::to_string(origin.pass)}}};
  const auto add = [&out](const char* name, const Bytes& value) {
    if (!value.empty()) out.headers.emplace_back(name, value);
  };
  add("coterie-sort-key", event.sort_key);
  add("coterie-version", to_base64(event.context.bytes()));
  if (event.revision != 0) add(revision_header, std::to_string(event.revision));
  add(type_header, type_name_of(event));
  if (event.values.empty()) return out;
  const auto add_expiry = [&add](const client::Sibling& sibling) {
    if (sibling.expires_ms != 0) add(expiry_header, std::to_string(sibling.expires_ms));
  };
  const auto& newest = *std::ranges::max_element(event.values, {}, &client::Sibling::timestamp);
  out.value = readable_value(newest.type, newest.value);
  add_expiry(newest);
  for (const auto& sibling : event.values) {
    if (&sibling == &newest) continue;
    out.headers.emplace_back(sibling_header, sibling.value);
    add_expiry(sibling);
  }
  return out;
}

std::optional<MessageOrigin> origin_of(const KafkaMessage& message) {
  MessageOrigin origin;
  for (const auto& [name, value] : message.headers) {
    if (name == bucket_header) origin.bucket = value;
    if (name == pass_header) origin.pass = header_number(value);
    if (name == partition_header) {
      origin.partition = PartitionId{static_cast<std::uint32_t>(header_number(value))};
    }
  }
  if (origin.bucket.empty()) return std::nullopt;
  return origin;
}

std::vector<client::Sibling> values_of(const KafkaMessage& message) {
  if (!message.value) return {};
  std::vector<client::Sibling> values{{.value = *message.value}};
  for (const auto& [name, value] : message.headers) {
    if (name == sibling_header) values.push_back({.value = value});
    if (name == expiry_header) values.back().expires_ms = header_number(value);
  }
  return values;
}

std::optional<client::ValueType> merging_type_of(const KafkaMessage& message) {
  std::optional<client::ValueType> type;
  for (const auto& [name, value] : message.headers) {
    if (name == revision_header) return std::nullopt;  // a linearizable bucket has Redis' sets
    if (name == type_header) type = type_named(value);
  }
  return type;
}

}  // namespace coterie::tool
