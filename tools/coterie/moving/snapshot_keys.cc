#include "tools/coterie/moving/snapshot_keys.h"

#include <string>

#include "redis_formats/catalog_records.h"
#include "redis_formats/dump/stored_value.h"
#include "redis_formats/partition_key.h"
#include "tools/coterie/moving/eventual_keys.h"

namespace coterie::tool {

Result<void> SnapshotKeys::add(const backup::Item& item) {
  const backup::ItemKey key = backup::split_key(item);
  const auto database = options_.cluster.databases.find(key.bucket);
  if (database == options_.cluster.databases.end()) return {};
  if (key.bucket != bucket_ || key.partition_key != partition_key_) {
    if (auto good = finish(); !good) return good;
    bucket_ = key.bucket;
    database_ = database->second;
    partition_key_ = key.partition_key;
  }
  using enum wire::ItemKind;
  if (wire::has_kind(item.value, register_head)) return {};
  if (database_.layout == KeyLayout::none) {
    return key.sort_key.empty() ? add_eventual(item.value) : Result<void>();
  }
  if (!wire::has_kind(item.value, small_register)) return add_record(key.sort_key, item.value);
  for (ByteReader reader(item.value.substr(1)); reader.left() > 0;) {
    const wire::PatchStep step = wire::read_step(reader);
    if (!reader.ok()) return fail(ErrorCode::corrupt, "a node sent a malformed partition key");
    if (auto good = add_record(step.key, step.value); !good) return good;
  }
  return {};
}

Result<void> SnapshotKeys::finish() {
  do {
    if (auto good = next_collection(); !good) return good;
  } while (collection_);
  return {};
}

Result<void> SnapshotKeys::add_eventual(BytesView value) {
  const auto siblings = wire::decode_siblings(value);
  if (!siblings) return std::unexpected(siblings.error());
  if (siblings->empty()) return {};
  const wire::SiblingView& winner = (*siblings)[0];
  if (has_expired(winner.expires_ms)) return {};
  auto dumped = dumped_of(winner);
  if (!dumped) return std::unexpected(dumped.error());
  redis::Saved saved{
      .database = database_.number, .key = partition_key_, .expires_ms = winner.expires_ms};
  saved.value = *std::move(dumped);
  return sink_(std::move(saved));
}

Result<void> SnapshotKeys::add_record(BytesView sort_key, BytesView value) {
  const auto record = wire::decode_register_record(value);
  if (!record) return std::unexpected(record.error());
  if (partition_key_ == redis::catalog_partition_key) {
    if (sort_key == redis::catalog_presence_key) catalogs_.try_emplace(bucket_);
    if (sort_key == redis::catalog_libraries_key) catalogs_[bucket_] = record->value;
    return {};
  }
  if (const auto element = redis::element_in(sort_key)) return add_element(*element, record->value);
  const auto head = redis::head_in(sort_key, record->value);
  if (!head) return {};
  // Commands do not find keys that were written in the other layout.
  const bool is_visible = database_.layout == KeyLayout::atomic
                              ? partition_key_ == redis::atomic_partition_key
                              : partition_key_ == redis::partition_key_of(head->key);
  return is_visible ? add_head(*head, record->expires_ms) : Result<void>();
}

Result<void> SnapshotKeys::add_head(const redis::Head& head, std::uint64_t expires_ms) {
  if (has_expired(expires_ms)) return {};
  if (head.text) {
    redis::Saved saved{
        .database = database_.number, .key = Bytes(head.key), .expires_ms = expires_ms};
    saved.value.items.emplace_back(*head.text);
    return sink_(std::move(saved));
  }
  Bytes text;
  ByteWriter writer(text);
  writer.u64_sorted(head.object);
  writer.sized(head.key);
  writer.varint(head.key_expires_ms(expires_ms));
  writer.u8(std::to_underlying(head.type));
  writer.varint(head.length);
  return heads_.add(std::move(text));
}

Result<void> SnapshotKeys::next_collection() {
  if (collection_) {
    redis::Saved& saved = collection_->saved;
    const bool is_gone = saved.value.drop_expired_fields(options_.cluster.now_ms);
    const bool is_whole =
        redis::is_loadable(saved.value) && (saved.value.type != redis::Type::string ||
                                            saved.value.items[0].size() == collection_->length);
    if (saved.problem.empty() && !is_whole) {
      saved.problem = "its stored records are incomplete or malformed";
    }
    if (auto good = is_gone ? Result<void>() : sink_(std::move(saved)); !good) return good;
    collection_.reset();
  }
  const auto text = heads_.take();
  if (!text) return std::unexpected(text.error());
  if (!*text) return {};
  ByteReader reader(**text);
  collection_ = Collection{.object = reader.u64_sorted()};
  redis::Saved& next = collection_->saved;
  next.database = database_.number;
  next.key = reader.sized();
  next.expires_ms = reader.varint();
  next.value.type = static_cast<redis::Type>(reader.u8());
  collection_->length = reader.varint();
  return {};
}

Result<void> SnapshotKeys::add_element(const redis::ElementKey& element, BytesView value) {
  while (!collection_ || collection_->object < element.object) {
    if (auto good = next_collection(); !good || !collection_) return good;
  }
  redis::Saved& saved = collection_->saved;
  if (collection_->object != element.object || !saved.problem.empty()) return {};
  if (!redis::add_stored_element(saved.value, element.key, value)) return {};
  collection_->bytes += sizeof(Bytes) + element.key.size() + value.size();
  if (collection_->bytes > options_.value_bytes) {
    saved.value = {};
    saved.problem = "its value needs more than " + std::to_string(options_.value_bytes >> 20) +
                    " MiB of memory";
  }
  return {};
}

std::optional<std::vector<redis::Saved>> SnapshotKeys::libraries() const {
  std::vector<redis::Saved> out;
  for (const BucketId bucket : options_.cluster.catalogs) {
    if (!options_.cluster.databases.contains(bucket)) return std::nullopt;
    const auto catalog = catalogs_.find(bucket);
    if (catalog == catalogs_.end()) continue;
    if (const auto stored = redis::decode_libraries(catalog->second)) {
      for (const redis::Library& each : *stored)
        out.push_back({.is_library = true, .key = each.code});
    } else {
      out.push_back({.is_library = true, .problem = "the stored functions are malformed"});
    }
    break;
  }
  return out;
}

}  // namespace coterie::tool
