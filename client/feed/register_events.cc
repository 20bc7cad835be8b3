#include "client/feed/register_events.h"

#include <array>
#include <charconv>
#include <string>

#include "base/codec.h"
#include "base/text/text.h"
#include "redis_formats/hash_records.h"
#include "redis_formats/string_records.h"

namespace coterie::client::feed {
namespace {

/// The name of a member or field follows a cursor of this length, whose first byte is 0.
constexpr std::size_t member_cursor_bytes = 8;

/// The offsets of a string's parts have this many digits, so that they sort like numbers.
constexpr std::size_t offset_digits = 9;
static_assert(redis::longest_string_bytes < 1'000'000'000);

Bytes score_text(BytesView stored) {
  std::array<char, 32> text{};
  char* end = text.data() + text.size();
  return {text.data(), std::to_chars(text.data(), end, redis::decode_score(stored)).ptr};
}

std::vector<std::pair<Bytes, Bytes>> fields_of_entry(BytesView stored) {
  std::vector<std::pair<Bytes, Bytes>> out;
  ByteReader reader(stored);
  (void)reader.varint();
  while (reader.ok() && reader.left() > 0) {
    const BytesView name = reader.sized();
    out.emplace_back(name, reader.sized());
  }
  return out;
}

}  // namespace

std::optional<BytesView> redis_key_in(BytesView sort_key) {
  const auto head = redis::head_in(sort_key, "\1");
  return head ? std::optional(head->key) : std::nullopt;
}

std::optional<Collection> collection_in(BytesView sort_key, const wire::StepResult& head) {
  const auto found = head.is_present ? redis::head_in(sort_key, head.value) : std::nullopt;
  if (!found || !redis::is_fed_in_elements(*found)) return std::nullopt;
  return Collection{Bytes(found->key), found->type, found->object,
                    found->key_expires_ms(head.expires_ms)};
}

std::optional<redis::Head> chunked_string_in(BytesView sort_key, const wire::StepResult& head) {
  const auto found = head.is_present ? redis::head_in(sort_key, head.value) : std::nullopt;
  return found && !found->text && !redis::is_fed_in_elements(*found) ? found : std::nullopt;
}

FeedEvent plain_event(BytesView key, BytesView sort_key, const wire::StepResult& record) {
  Bytes context;
  ByteWriter(context).u64(record.revision);
  FeedEvent out{.key = Bytes(key),
                .sort_key = Bytes(sort_key),
                .context = Context::from_bytes(std::move(context)),
                .revision = record.revision};
  if (record.is_present) {
    out.values.push_back({.value = Bytes(record.value), .expires_ms = record.expires_ms});
  }
  return out;
}

FeedEvent string_event(BytesView key, const wire::StepResult& head, BytesView text) {
  wire::StepResult shown = head;
  shown.value = text;
  FeedEvent out = plain_event(key, {}, shown);
  if (head.is_present) out.redis_type = redis::name_of(redis::Type::string);
  return out;
}

std::optional<FeedEvent> element_event(const Collection& collection, BytesView element_key,
                                       const wire::StepResult& record) {
  using redis::Type;
  wire::StepResult shown = record;
  shown.expires_ms = collection.expires_ms;
  FeedEvent out = plain_event(collection.key, {}, shown);
  out.redis_type = redis::name_of(collection.type);
  if (collection.type == Type::string) {
    const auto offset = redis::chunk_offset(element_key);
    if (!offset) return std::nullopt;
    out.sort_key = std::to_string(*offset);
    out.sort_key.insert(0, offset_digits - out.sort_key.size(), '0');
  } else if (collection.type == Type::list) {
    out.sort_key = hex_of(element_key);
  } else if (collection.type == Type::stream) {
    ByteReader reader(element_key);
    if (reader.u8() != redis::stream_entry_mark) return std::nullopt;
    out.sort_key = to_text(redis::read_id(reader));
    if (record.is_present) out.fields = fields_of_entry(std::exchange(out.values[0].value, {}));
  } else if (collection.type == Type::hash) {
    const auto field = redis::hashes::field_in(element_key, record.value);
    if (!field) return std::nullopt;
    out.sort_key = field->name;
    if (record.is_present && field->expires_ms != 0) {
      out.values[0].value = field->value;
      out.values[0].expires_ms = redis::earlier_expiry(collection.expires_ms, field->expires_ms);
    }
  } else {
    if (element_key.size() < member_cursor_bytes || element_key[0] != 0) return std::nullopt;
    out.sort_key = element_key.substr(member_cursor_bytes);
    if (collection.type == Type::sorted_set && record.is_present) {
      out.values[0].value = score_text(record.value);
    }
  }
  return out;
}

}  // namespace coterie::client::feed
