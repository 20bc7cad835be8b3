#include "tools/coterie/bulk/redis_export.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdio>
#include <string>
#include <vector>

#include "base/text/base64.h"
#include "redis_formats/hash_records.h"
#include "redis_formats/partition_key.h"
#include "tools/coterie/files/excerpt.h"
#include "tools/coterie/outage.h"
#include "tools/coterie/redis_keys.h"

namespace coterie::tool {
namespace {

/// The name of a member or field follows a cursor of this length.
constexpr std::size_t member_cursor_bytes = 8;

std::string score_text(double score) {
  std::array<char, 32> text{};
  return {text.data(), std::to_chars(text.data(), text.data() + text.size(), score).ptr};
}

}  // namespace

void RedisDecoder::extract(const client::Range& range, client::ScanPage& page) {
  // A page of a partition has either all records of a register or none.
  Registers of_page;
  Registers& registers = range.partition_key.empty() ? of_page : unfinished_;
  std::vector<client::ScanRecord> others;
  for (client::ScanRecord& record : page.records) {
    const bool is_left_out = decode(record, registers) || only_.has_value();
    if (!is_left_out) others.push_back(std::move(record));
  }
  page.records = std::move(others);
  if (page.is_last) unfinished_.erase(range.partition_key);
}

Result<void> RedisDecoder::read_chunked_strings(client::Client& client, const std::string& bucket) {
  // Scans go on meanwhile, and may add to the list.
  while (!chunked_.empty()) {
    const auto [partition_key, key] = std::move(chunked_.back());
    chunked_.pop_back();
    auto read = read_whole_string(
        client,
        {.bucket = bucket, .partition_key = partition_key, .sort_key = redis::head_key(key)});
    if (!read && wait_out_rate_limit(read.error())) {
      chunked_.emplace_back(partition_key, key);
      continue;
    }
    if (!read) return std::unexpected(read.error());
    if (!*read) continue;
    WholeString& whole = **read;
    if (whole.is_mixed) {
      std::fprintf(stderr,
                   "coterie: warning: the string %s kept changing, so its parts are from different "
                   "moments. --format rdb exports one moment\n",
                   excerpt(key).c_str());
    }
    const RedisPlace place{.is_atomic = partition_key == redis::atomic_partition_key,
                           .type = redis::Type::string,
                           .is_chunked = whole.object.has_value(),
                           .object = whole.object.value_or(0)};
    take_({.key = key,
           .sort_key = {},
           .value = std::move(whole.text),
           .expires_ms = whole.expires_ms,
           .stored = to_text(place)},
          place.type);
  }
  return {};
}

bool RedisDecoder::decode(const client::ScanRecord& record, Registers& registers) {
  if (record.siblings.size() != 1) return false;
  if (record.partition_key == redis::catalog_partition_key) return true;
  const client::Sibling& stored = record.siblings.front();
  if (const auto head = redis::head_in(record.sort_key, stored.value)) {
    Collections& collections = registers[record.partition_key];
    if (only_ && head->key != *only_) return true;
    const RedisPlace place{.is_atomic = record.partition_key == redis::atomic_partition_key,
                           .type = head->type,
                           .object = head->object};
    if (head->text) {
      take_({.key = Bytes(head->key),
             .sort_key = {},
             .value = Bytes(*head->text),
             .expires_ms = stored.expires_ms,
             .stored = to_text(place)},
            head->type);
    } else if (head->type == redis::Type::string) {
      chunked_.emplace_back(record.partition_key, head->key);
    } else {
      collections[head->object] = {.key = Bytes(head->key),
                                   .place = place,
                                   .expires_ms = stored.expires_ms,
                                   .fields = head->fields};
    }
    return true;
  }
  const auto known = registers.find(record.partition_key);
  const auto element = redis::element_in(record.sort_key);
  if (known == registers.end() || !element) return false;
  // A collection is unknown if a client has made it after the scan had passed the heads.
  const auto collection = known->second.find(element->object);
  if (collection != known->second.end()) {
    take_element(collection->second, element->key, stored.value);
  }
  return true;
}

/// A client may have changed the hash since its head was read. All lines of a hash must agree with
/// that head, so a field then gets the nearest expiry that does.
void RedisDecoder::take_field(const Collection& hash, BytesView element_key, BytesView value) {
  const auto field = redis::hashes::field_in(element_key, value);
  if (!field) return;
  FileRecord out{.key = hash.key,
                 .sort_key = Bytes(field->name),
                 .value = Bytes(field->value),
                 .expires_ms = hash.expires_ms};
  RedisPlace place = hash.place;
  if (const auto& head = hash.fields) {
    // The body of an expired field stays for a while.
    if (field->expires_ms != 0 && (head->first_ms == 0 || field->expires_ms < head->first_ms))
      return;
    place.fields = head;
    place.field_expires_ms = redis::earlier_expiry(field->expires_ms, head->last_ms);
    out.expires_ms = redis::earlier_expiry(place.field_expires_ms, head->key_ms);
  }
  out.stored = to_text(place);
  take_(out, redis::Type::hash);
}

void RedisDecoder::take_element(Collection& collection, BytesView element_key, const Bytes& value) {
  if (collection.place.type == redis::Type::hash) return take_field(collection, element_key, value);
  FileRecord out{
      .key = collection.key, .sort_key = {}, .value = value, .expires_ms = collection.expires_ms};
  const redis::Type type = collection.place.type;
  if (type != redis::Type::stream && element_key.size() < member_cursor_bytes) return;
  const BytesView name = element_key.substr(std::min(member_cursor_bytes, element_key.size()));
  if (type == redis::Type::stream) {
    collection.place.position = element_key;
    ByteReader reader(element_key);
    if (reader.u8() == redis::stream_entry_mark) out.sort_key = to_text(redis::read_id(reader));
    out.value = to_base64(value);
  } else if (type == redis::Type::list) {
    collection.place.position = element_key;
    out.sort_key = std::to_string(collection.next_index++);
  } else if (type == redis::Type::set) {
    out.value = name;
  } else {
    out.sort_key = name;
  }
  if (type == redis::Type::sorted_set) {
    // Each member has a second record without a value, which orders it by its score.
    if (value.empty()) return;
    out.value = score_text(redis::decode_score(value));
  }
  out.stored = to_text(collection.place);
  take_(out, type);
}

}  // namespace coterie::tool
