#include "node/coordinator/reads/backup_page.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "base/hash.h"
#include "node/coordinator/common/visible.h"
#include "node/registers/backup.h"
#include "node/registers/flush.h"
#include "storage/records/key.h"
#include "storage/records/versions.h"

namespace coterie::coordinator {
namespace {

/// The value of an item, or nullopt if the key has nothing to back up.
using ItemValue = Result<std::optional<Bytes>>;

ItemValue siblings_item(BytesView key, std::span<const BytesView> records, Resolver resolver,
                        WallTime now) {
  Record merged;
  for (const BytesView bytes : records) {
    const auto record = decode_record(key, bytes);
    if (!record) return std::unexpected(record.error());
    if (auto fits = admits_sync(merged, *record); !fits) return std::unexpected(fits.error());
    if (merged != *record) merged = sync(merged, *record, resolver);
  }
  std::deque<Bytes> room;
  const auto siblings = backed_up(merged, resolver, now, room);
  if (siblings.empty()) return std::nullopt;
  return wire::encode_siblings(siblings);
}

/// `owners` says how many copies must agree.
ItemValue register_item(const RecordRoles& roles, BytesView key, std::span<const BytesView> records,
                        std::size_t owners, std::uint64_t flushes) {
  auto newest = newest_register(key, records);
  if (!newest) return std::unexpected(newest.error());
  Register* contents = &newest->contents;
  // A register in a transaction needs a read of its own, because writes may be on their way.
  // So does a large one that has yet to lose its flushed keys.
  if (newest->copies < owners || contents->marks.are_pending()) return Bytes();
  if (contents->height > 0 && contents->flushes < flushes) return Bytes();
  registers::hide_flushed_keys(roles, *contents, flushes);
  if (records_in(*contents) == 0) return std::nullopt;
  if (contents->height > 0) {
    return wire::encode(wire::RegisterHead{.revision = contents->revision,
                                           .page_version = contents->page_counter,
                                           .records = records_in(*contents)});
  }
  Bytes value = wire::begin_value(wire::ItemKind::small_register);
  for (const RegisterEntry& entry : contents->entries) registers::append_record(value, entry);
  return value;
}

ItemValue item_of(const RecordRoles& roles, const wire::BackupScan& scan, BytesView key,
                  std::span<const BytesView> records, std::size_t owners, WallTime now,
                  const FlushesOf& flushes_of) {
  const auto parts = decode_key(key);
  if (!parts) return std::unexpected(parts.error());
  const auto bucket =
      std::ranges::lower_bound(scan.buckets, parts->bucket, {}, &wire::BackupScan::Bucket::id);
  if (bucket == scan.buckets.end() || bucket->id != parts->bucket) return std::nullopt;
  if (!is_register(records.front())) {
    return siblings_item(key, records, bucket->resolver, now);
  }
  // Skip the B-tree pages of large registers, which are not backup items. Unlike the register
  // itself, they are stored under a non-empty sort key.
  if (!parts->sort_key.empty()) return std::nullopt;
  return register_item(roles, key, records, owners, flushes_of ? flushes_of(parts->bucket) : 0);
}

/// Finds the lowest key in the scan pages that the owners returned, moves that key's records to
/// `records`, and returns the key. Returns an empty key if all pages are empty.
BytesView take_lowest(std::vector<OwnerPage>& pages, std::vector<BytesView>& records) {
  BytesView key;
  for (const OwnerPage& page : pages) {
    if (page.entries.empty()) continue;
    if (key.empty() || page.entries.front().key < key) key = page.entries.front().key;
  }
  records.clear();
  for (OwnerPage& page : pages) {
    if (page.entries.empty() || page.entries.front().key != key) continue;
    records.emplace_back(page.entries.front().record);
    page.entries = page.entries.subspan(1);
  }
  return key;
}

}  // namespace

std::uint64_t page_hash(std::span<const LocalScan::Entry> entries) {
  std::uint64_t hash = 0;
  for (const auto& entry : entries) hash = hash64(entry.record, hash64(entry.key, hash));
  return std::max<std::uint64_t>(hash, 1);
}

Result<NewestRegister> newest_register(BytesView key, std::span<const BytesView> records) {
  NewestRegister out;
  for (const BytesView record : records) {
    auto contents = decode_register(key, record);
    if (!contents) return std::unexpected(contents.error());
    if (contents->accepted < out.contents.accepted) continue;
    if (contents->accepted > out.contents.accepted)
      out = {*std::move(contents), digest_of_encoded(record)};
    ++out.copies;
  }
  return out;
}

Result<Bytes> backup_page(const RecordRoles& roles, const wire::BackupScan& scan,
                          std::vector<OwnerPage> pages, WallTime now, Copies copies,
                          const FlushesOf& flushes_of) {
  std::map<std::uint64_t, std::size_t> known;
  for (std::size_t i = 0; i < scan.known.size(); ++i) known.emplace(scan.known[i], i);
  const auto has_unsent_keys = [](const OwnerPage& page) {
    return page.is_truncated && page.entries.empty();
  };
  Bytes confirmed(scan.known.size(), '\0');
  Bytes added;
  Bytes next;
  std::uint64_t bytes_read = 0;
  std::vector<BytesView> records;
  while (next.empty()) {
    const BytesView key = take_lowest(pages, records);
    if (key.empty()) break;
    bytes_read += key.size() + records.front().size();
    const ItemValue value = item_of(roles, scan, key, records,
                                    copies == Copies::live ? pages.size() : 1, now, flushes_of);
    if (!value) return std::unexpected(value.error());
    const auto same = *value ? known.find(wire::item_hash(key, **value)) : known.end();
    if (same != known.end()) {
      confirmed[same->second] = 1;
    } else if (*value) {
      wire::append_step(added, {.key = key, .value = **value});
    }
    if (added.size() > limits::scan_page_bytes || std::ranges::any_of(pages, has_unsent_keys)) {
      next = Bytes(key) + '\0';
    }
  }
  const Generation generation = std::ranges::max(pages, {}, &OwnerPage::generation).generation;
  return wire::encode(wire::BackupPage{.next = next,
                                       .generation = generation.value,
                                       .bytes_read = bytes_read,
                                       .confirmed = confirmed,
                                       .added = added});
}

}  // namespace coterie::coordinator
