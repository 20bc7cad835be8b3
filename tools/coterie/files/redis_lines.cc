#include "tools/coterie/files/redis_lines.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <optional>
#include <utility>

#include "base/hash.h"
#include "base/limits/redis_limits.h"
#include "base/text/base64.h"
#include "redis_formats/hash_records.h"
#include "redis_formats/partition_key.h"
#include "redis_formats/string_records.h"
#include "tools/coterie/files/excerpt.h"

namespace coterie::tool {
namespace {

constexpr std::string_view tags_place = "redis:";
constexpr std::string_view atomic_place = "redis-atomic:";

/// Removes the text up to the next colon from `rest`, and returns it.
std::string_view next_part(std::string_view& rest) {
  const std::string_view part = rest.substr(0, rest.find(':'));
  rest.remove_prefix(std::min(part.size() + 1, rest.size()));
  return part;
}

template <typename Number>
bool read_whole(std::string_view text, Number& number) {
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
  return error == std::errc() && end == text.end();
}

bool has_id(const RedisPlace& place) {
  return place.type != redis::Type::string || place.is_chunked;
}

bool has_position(redis::Type type) {
  return type == redis::Type::list || type == redis::Type::stream;
}

/// Returns true if a hash with this head can have a field with this expiry.
bool fits_head(std::uint64_t field_ms, const redis::ExpiringFields& head) {
  if (field_ms == 0) return head.last_ms == 0;
  const std::uint64_t last_ms =
      redis::earlier_expiry(head.last_ms, redis::hashes::latest_expiry_ms);
  return head.first_ms != 0 && head.first_ms <= field_ms && field_ms <= last_ms;
}

std::optional<RedisPlace> place_of(std::string_view text) {
  using enum redis::Type;
  RedisPlace place{.is_atomic = text.starts_with(atomic_place), .type = string};
  std::string_view rest = text;
  next_part(rest);
  const std::string_view name = next_part(rest);
  for (const auto type : {list, set, hash, sorted_set, stream}) {
    if (redis::name_of(type) == name) place.type = type;
  }
  place.is_chunked = place.type == string && !rest.empty();
  if (has_id(place) && !read_whole(next_part(rest), place.object)) return std::nullopt;
  if (place.type == hash && !rest.empty()) {
    auto& [key_ms, first_ms, last_ms] = place.fields.emplace();
    for (std::uint64_t* time_ms : {&place.field_expires_ms, &key_ms, &first_ms, &last_ms}) {
      if (!read_whole(next_part(rest), *time_ms)) return std::nullopt;
    }
    if (!fits_head(place.field_expires_ms, *place.fields)) return std::nullopt;
  }
  if (has_position(place.type)) {
    auto position = from_base64(rest);
    if (!position || position->empty()) return std::nullopt;
    if (place.type == list && position->size() % 8 != 0) return std::nullopt;
    place.position = *std::move(position);
  }
  return to_text(place) == text ? std::optional(std::move(place)) : std::nullopt;
}

Bytes identity_of(const redis::Head& head) {
  return static_cast<char>(head.type) + Bytes(head.key);
}

std::uint64_t hash_of(const FileRecord& record) {
  return hash64(record.value, hash64(record.sort_key, hash64(record.key)));
}

/// Returns the records for a line of a hash with expiring fields.
std::vector<FileRecord> records_of_field(const FileRecord& line, const Bytes& partition_key,
                                         std::uint64_t object, const redis::ExpiringFields& head,
                                         std::uint64_t field_ms) {
  namespace hashes = redis::hashes;
  std::vector<FileRecord> out = {{.key = partition_key,
                                  .sort_key = redis::head_key(line.key),
                                  .value = redis::hash_head(object, head),
                                  .expires_ms = head.end_ms()}};
  const auto add = [&](const Bytes& element_key, Bytes value, std::uint64_t last_use_ms) {
    out.push_back({.key = partition_key,
                   .sort_key = redis::element_prefix(object) + element_key,
                   .value = std::move(value),
                   .expires_ms = last_use_ms == 0 ? 0 : last_use_ms + hashes::body_grace_ms,
                   .owner_expires_ms = last_use_ms == 0 ? head.end_ms() : 0});
  };
  if (field_ms == 0) {
    add(redis::member_key(line.sort_key), line.value, 0);
    return out;
  }
  add(hashes::body_key(line.sort_key),
      hashes::body_value({.value = line.value, .expires_ms = field_ms}), field_ms);
  // An imported head does not own its elements, so the timers of a hash that ends go by themselves.
  add(hashes::timer_key(field_ms, line.sort_key), {},
      std::min(head.last_ms, hashes::latest_expiry_ms));
  return out;
}

}  // namespace

std::string to_text(const RedisPlace& place) {
  std::string out(place.is_atomic ? atomic_place : tags_place);
  out += redis::name_of(place.type);
  if (has_id(place)) out += ':' + std::to_string(place.object);
  if (const auto& head = place.fields) {
    for (const std::uint64_t time_ms :
         {place.field_expires_ms, head->key_ms, head->first_ms, head->last_ms}) {
      out += ':' + std::to_string(time_ms);
    }
  }
  if (has_position(place.type)) out += ':' + to_base64(place.position);
  return out;
}

bool is_redis_place(std::string_view text) {
  return text.starts_with(tags_place) || text.starts_with(atomic_place);
}

bool has_expiry(std::string_view text) {
  const auto place = place_of(text);
  return place && place->fields;
}

Result<std::vector<FileRecord>> stored_records_of(const FileRecord& line) {
  const auto place = place_of(line.stored);
  if (!place) {
    return fail(ErrorCode::invalid_argument,
                excerpt(line.stored) + " does not say how Redis data is stored");
  }
  const Bytes partition_key =
      place->is_atomic ? Bytes(redis::atomic_partition_key) : redis::partition_key_of(line.key);
  if (place->fields) {
    return records_of_field(line, partition_key, place->object, *place->fields,
                            place->field_expires_ms);
  }
  std::vector<FileRecord> out;
  const auto add = [&](Bytes sort_key, Bytes value) {
    out.push_back({.key = partition_key,
                   .sort_key = std::move(sort_key),
                   .value = std::move(value),
                   // Only the head expires, so that PERSIST and EXPIRE need change no element.
                   .expires_ms = out.empty() ? line.expires_ms : 0,
                   .owner_expires_ms = out.empty() ? 0 : line.expires_ms});
  };
  // Commands rely on it that only long strings lie in chunks.
  if (place->is_chunked && line.value.size() > limits::redis_edited_in_head_bytes) {
    add(redis::head_key(line.key), redis::chunked_head(place->object, line.value.size()));
    redis::cut_into_chunks(place->object, line.value, [&add](BytesView sort_key, BytesView chunk) {
      add(Bytes(sort_key), Bytes(chunk));
    });
    return out;
  }
  if (place->type == redis::Type::string) {
    add(redis::head_key(line.key), static_cast<char>(place->type) + line.value);
    return out;
  }
  add(redis::head_key(line.key), redis::collection_head(place->type, place->object));
  const Bytes prefix = redis::element_prefix(place->object);
  if (place->type == redis::Type::list) {
    add(prefix + place->position, line.value);
  } else if (place->type == redis::Type::stream) {
    auto value = from_base64(line.value);
    if (!value) return fail(ErrorCode::invalid_argument, "its value is not in base64");
    add(prefix + place->position, *std::move(value));
  } else if (place->type == redis::Type::set) {
    add(prefix + redis::member_key(line.value), {});
  } else if (place->type == redis::Type::hash) {
    add(prefix + redis::member_key(line.sort_key), line.value);
  } else if (double score = 0; read_whole(line.value, score) && !std::isnan(score)) {
    add(prefix + redis::member_key(line.sort_key), redis::encode_score(score));
    add(prefix + redis::rank_key(score, line.sort_key), {});
  } else {
    return fail(ErrorCode::invalid_argument,
                "its score " + excerpt(line.value) + " is not a number");
  }
  return out;
}

bool CollectionIds::add(const std::vector<FileRecord>& records) {
  const FileRecord& head = records.front();
  const auto decoded = redis::head_in(head.sort_key, head.value);
  if (!decoded || decoded->text) return true;
  heads_.try_emplace({head.key, decoded->object}, identity_of(*decoded));
  if (clashes(head)) return false;
  for (std::size_t i = 1; i < records.size(); ++i) element_hashes_.insert(hash_of(records[i]));
  return true;
}

bool CollectionIds::clashes(const FileRecord& record) const {
  if (const auto element = redis::element_in(record.sort_key)) {
    return heads_.contains({record.key, element->object}) &&
           !element_hashes_.contains(hash_of(record));
  }
  const auto head = redis::head_in(record.sort_key, record.value);
  if (!head || head->text) return false;
  const auto found = heads_.find({record.key, head->object});
  return found != heads_.end() && found->second != identity_of(*head);
}

}  // namespace coterie::tool
