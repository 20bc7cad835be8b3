#include "node/ports/admin/redis_views.h"

#include <algorithm>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "base/limits.h"
#include "base/text/base64.h"
#include "base/text/text.h"
#include "base/utf8.h"
#include "node/ports/admin/api/json.h"
#include "node/ports/admin/api/reading_limits.h"
#include "redis_formats/element_keys.h"
#include "redis_formats/hash_records.h"
#include "redis_formats/partition_key.h"
#include "redis_formats/string_records.h"

namespace coterie::admin {
namespace redis_views {
namespace {

using redis::Type;

/// A member of a set follows its cursor, and a member of a sorted set its score. Both are this
/// long.
constexpr std::size_t number_bytes = 8;

/// These two functions know the form that the HTTP port has for bytes.
Json shown_bytes(BytesView bytes) {
  return is_utf8(bytes) ? Json(bytes) : Json{{"base64", to_base64(bytes)}};
}

Bytes bytes_in(const Json& json) {
  if (json.is_string()) return json.get<Bytes>();
  return from_base64(json.at("base64").get<std::string>()).value_or("");
}

/// A record of a linearizable bucket, as a page of the HTTP port has it.
struct Stored {
  explicit Stored(const Json& record)
      : sort_key(bytes_in(record.at("sort_key"))),
        value(bytes_in(record.at("values").at(0).at("value"))),
        expires_ms(record.at("values").at(0).value("expires_ms", std::uint64_t{0})) {}

  Bytes sort_key;
  Bytes value;
  std::uint64_t expires_ms;
};

Json key_of_head(const redis::Head& head, const Stored& stored) {
  Json value = {{"type", redis::name_of(head.type)}};
  if (head.text) value["value"] = shown_bytes(*head.text);
  if (head.type == Type::string) value["length"] = head.length;
  if (const auto ms = head.key_expires_ms(stored.expires_ms); ms != 0) value["expires_ms"] = ms;
  Json out = {{"key", shown_bytes(head.key)}, {"sort_key", ""}, {"is_redis", true}};
  out["values"].push_back(std::move(value));
  return out;
}

/// Returns the cells that show an element, or null if the record is only a helper of another.
Json cells_of(Type type, BytesView element_key, BytesView value) {
  ByteReader key(element_key);
  Json out;
  if (type == Type::list) {
    out.push_back(shown_bytes(value));
  } else if (type == Type::set) {
    (void)key.raw(number_bytes);
    out.push_back(shown_bytes(key.raw(key.left())));
  } else if (type == Type::sorted_set) {
    (void)key.u8();
    const double score = redis::decode_score(key.raw(number_bytes));
    out.push_back(shown_bytes(key.raw(key.left())));
    out.push_back(fmt::format("{}", score));
  } else if (type == Type::stream) {
    (void)key.u8();
    out.push_back(redis::to_text(redis::read_id(key)));
    ByteReader entry(value);
    (void)entry.varint();
    while (entry.ok() && entry.left() > 0) out.push_back(shown_bytes(entry.sized()));
  } else if (const auto field = redis::hashes::field_in(element_key, value)) {
    out.push_back(shown_bytes(field->name));
    out.push_back(shown_bytes(field->value));
    out.push_back(field->expires_ms);
  }
  return out;
}

/// Returns the start of a string that lies in chunks.
Json text_of_chunks(const redis::Head& head, const Json& records) {
  Bytes text(std::min(head.length, limits::admin_redis_chunks * redis::chunk_bytes), '\0');
  for (const Json& record : records) {
    const Stored chunk(record);
    const auto element = redis::element_in(chunk.sort_key);
    const auto offset = element ? redis::chunk_offset(element->key) : std::nullopt;
    if (offset && *offset < text.size()) redis::place_chunk(text, *offset, chunk.value);
  }
  // The cut may lie inside of a character.
  for (int i = 0; i < 3 && text.size() < head.length && !is_utf8(text); ++i) text.pop_back();
  return shown_bytes(text);
}

Result<InnerAnswer> with_elements(const ReadRange& read, const redis::Head& head, Json out,
                                  const std::string& range) {
  Bytes prefix = redis::element_prefix(head.object);
  const std::size_t prefix_bytes = prefix.size();
  // The ranks of a sorted set have the same mark as the entries of a stream.
  if (head.type == Type::sorted_set || head.type == Type::stream) {
    prefix += redis::stream_entry_mark;
  }
  const bool is_string = head.type == Type::string;
  auto answer =
      read(range + "&prefix=" + percent_encoded(prefix) + "&limit=" +
           std::to_string(is_string ? limits::admin_redis_chunks : limits::admin_redis_elements));
  if (!answer || answer->status != 200) return answer;
  const Json page = Json::parse(answer->body);
  if (is_string) {
    out["values"][0]["value"] = text_of_chunks(head, page.at("records"));
  } else {
    out["cursor"] = page.at("cursor");
    out["records"] = Json::array();
    for (const Json& record : page.at("records")) {
      const Stored element(record);
      Json cells =
          cells_of(head.type, BytesView(element.sort_key).substr(prefix_bytes), element.value);
      if (!cells.is_null()) out["records"].push_back(std::move(cells));
    }
  }
  answer->body = out.dump();
  return answer;
}

}  // namespace
}  // namespace redis_views

std::string with_redis_keys(const std::string& page) {
  auto out = Json::parse(page);
  // A page with only a count or only keys has no values by which to tell heads.
  if (!out.contains("records")) return page;
  auto kept = Json::array();
  for (Json& record : out.at("records")) {
    if (!record.contains("values")) return page;
    const redis_views::Stored stored(record);
    if (const auto head = redis::head_in(stored.sort_key, stored.value)) {
      kept.push_back(redis_views::key_of_head(*head, stored));
    } else if (!redis::has_element_form(stored.sort_key) &&
               redis_views::bytes_in(record.at("key")) != redis::catalog_partition_key) {
      kept.push_back(std::move(record));
    }
  }
  out["records"] = std::move(kept);
  return out.dump();
}

Result<InnerAnswer> read_redis_key(const ReadRange& read, std::span<const KeyLayout> layouts,
                                   BytesView key, const std::string& cursor) {
  const Bytes sort_key = redis::head_key(key);
  for (const KeyLayout layout : layouts) {
    const Bytes partition_key = layout == KeyLayout::atomic ? Bytes(redis::atomic_partition_key)
                                                            : redis::partition_key_of(key);
    if (partition_key.size() + sort_key.size() > limits::key_bytes) continue;
    std::string range = "key=" + percent_encoded(partition_key);
    auto answer = read(range + "&limit=1&prefix=" + percent_encoded(sort_key));
    if (!answer || answer->status != 200) return answer;
    const auto page = Json::parse(answer->body);
    if (page.at("records").empty()) continue;
    const redis_views::Stored stored(page.at("records").at(0));
    const auto head = redis::head_in(stored.sort_key, stored.value);
    if (!head || head->key != key) continue;
    auto out = redis_views::key_of_head(*head, stored);
    if (head->text) return InnerAnswer{.status = 200, .context = {}, .body = out.dump()};
    if (!cursor.empty()) range += "&cursor=" + percent_encoded(cursor);
    answer = redis_views::with_elements(read, *head, std::move(out), range);
    if (cursor.empty() || !answer || answer->status != 400) return answer;
    // A cursor points into the object that the key had when the first page was read.
    return fail(ErrorCode::refused,
                "the cursor does not fit this key, which may have been replaced; read it again");
  }
  return fail(ErrorCode::not_found, "there is no such Redis key");
}

}  // namespace coterie::admin
