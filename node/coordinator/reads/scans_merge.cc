#include <algorithm>
#include <optional>
#include <span>
#include <utility>

#include "base/codec.h"
#include "base/limits.h"
#include "node/coordinator/common/visible.h"
#include "node/coordinator/reads/scans.h"
#include "storage/records/key.h"
#include "storage/records/register.h"
#include "storage/records/versions.h"

namespace coterie::coordinator {

namespace {

/// About how many bytes an entry or a sibling takes in a frame, apart from its keys, context and
/// value. Counting these bytes keeps a scan page below limits::siblings_a_frame siblings, even if
/// all their values are empty.
constexpr std::size_t table_bytes = 48;
static_assert(limits::scan_page_bytes / table_bytes < limits::siblings_a_frame);

std::size_t bytes_of(const wire::ScanEntry& entry) {
  std::size_t bytes = entry.partition_key.size() + entry.sort_key.size() + entry.context.size();
  for (const wire::SiblingView& sibling : entry.siblings) bytes += sibling.value.size();
  return bytes + table_bytes * (1 + entry.siblings.size());
}

}  // namespace

/// Merges the records for `key` from all owners' pages into `record`, and advances the pages past
/// that key. If a record is damaged, discards its page and returns false.
bool Scans::merge_key(Operation& operation, BytesView key, Record& record) {
  bool is_first = true;
  for (std::uint8_t owner = 0; owner < operation.owners.total; ++owner) {
    Page& page = operation.pages[owner];
    if (page.read != Read::answered || page.next == page.entries.size()) continue;
    const LocalScan::Entry& entry = page.entries[page.next];
    if (entry.key != key) continue;
    ++page.next;
    Result<Record> theirs = decode_record(key, entry.record);
    if (!theirs) {
      drop(operation, owner, theirs.error());
      return false;
    }
    if (const auto admitted = admits_sync(record, *theirs); !admitted) {
      drop(operation, owner, admitted.error());
      return false;
    }
    if (is_first) {
      record = std::move(*theirs);
    } else if (!(record == *theirs)) {
      record = sync(record, *theirs, operation.resolver);
    }
    is_first = false;
  }
  return true;
}

/// Merges the owners' records of the key `merged.last`, and adds the result to the client's page.
/// Returns false if an owner's record was damaged.
bool Scans::add_record(Operation& operation, const KeyParts& parts, Merged& merged,
                       const Now& now) {
  Record record;
  if (!merge_key(operation, merged.last, record)) return false;
  wire::ScanEntry entry{.partition_key = parts.partition_key,
                        .sort_key = parts.sort_key,
                        .siblings = visible(record, operation.resolver, now.wall)};
  if (entry.siblings.empty()) return true;
  entry.context = merged.contexts.emplace_back(context_of(merged.last, record));
  merged.entries.push_back(std::move(entry));
  return true;
}

/// Adds the records of the register at the key `merged.last` to the client's page. Returns false if
/// an owner's record was damaged.
///
/// A scan cannot return a register that is too large, has expired records, or may still be
/// undecided among its owners. The page then gets an entry with only the partition key.
bool Scans::add_register(Operation& operation, const KeyParts& parts, Merged& merged,
                         const Now& now) {
  std::optional<Register> shown;
  bool do_all_agree = true;
  bool has_records = false;
  for (std::uint8_t owner = 0; owner < operation.owners.total; ++owner) {
    Page& page = operation.pages[owner];
    if (page.read != Read::answered) continue;
    Result<Register> theirs;
    if (page.next < page.entries.size() && page.entries[page.next].key == merged.last) {
      theirs = decode_register(merged.last, page.entries[page.next++].record);
    }
    if (!theirs) {
      drop(operation, owner, theirs.error());
      return false;
    }
    has_records = has_records || records_in(*theirs) > 0;
    do_all_agree = do_all_agree && (!shown || shown->accepted == theirs->accepted);
    shown = *std::move(theirs);
  }
  if (!has_records) return true;
  const auto now_ms = static_cast<std::uint64_t>(now.wall.time_since_epoch().count());
  const auto fits = [&](const RegisterEntry& entry) {
    return parts.partition_key.size() + entry.sort_key.size() <= limits::key_bytes &&
           entry.value.size() <= limits::scan_page_bytes &&
           (entry.expires_ms == 0 || entry.expires_ms > now_ms);
  };
  // The register's contents count as decided only if all answering owners agree on them and
  // accepted them in the current configuration.
  const bool is_decided = do_all_agree && shown->accepted.configuration == operation.configuration;
  if (!is_decided || shown->height > 0 || shown->entries.size() > operation.limit_records ||
      !std::ranges::all_of(shown->entries, fits)) {
    merged.entries.push_back({.partition_key = parts.partition_key});
    return true;
  }
  for (const RegisterEntry& entry : shown->entries) {
    ByteWriter(merged.contexts.emplace_back()).u64(entry.revision);
    merged.entries.push_back({.partition_key = parts.partition_key,
                              .sort_key = entry.sort_key,
                              .context = merged.contexts.back()});
    merged.entries.back().siblings.push_back(
        {.value = entry.value, .expires_ms = entry.expires_ms});
  }
  return true;
}

/// Skips `key` in every owner's page. This is for keys of other buckets and for parts of large
/// registers: their records may have a different format, so they must not be decoded.
void Scans::pass(Operation& operation, BytesView key) {
  for (Page& page : operation.pages) {
    if (page.read != Read::answered || page.next == page.entries.size()) continue;
    if (page.entries[page.next].key == key) ++page.next;
  }
}

/// Merges the scan pages from all owners into `merged`. If a page is damaged, discards that page
/// and returns false; `merged` must not be used in that case.
bool Scans::merge(Operation& operation, Merged& merged, const Now& now) {
  // The last key that the merged page may contain. If one owner's page was cut off after "f" and
  // another's after "k", we must stop at "f": we have not seen the first owner's later keys.
  std::optional<BytesView> reach;
  for (Page& page : operation.pages) {
    page.next = 0;
    if (page.read != Read::answered || !page.is_truncated) continue;
    const BytesView last = page.entries.back().key;
    reach = reach ? std::min(*reach, last) : last;
  }
  merged.entries.reserve(operation.limit_records);
  for (;;) {
    std::optional<BytesView> key;
    for (const Page& page : operation.pages) {
      if (page.read != Read::answered || page.next == page.entries.size()) continue;
      const BytesView next = page.entries[page.next].key;
      key = key ? std::min(*key, next) : next;
    }
    if (!key || (reach && *key > *reach)) break;
    if (merged.entries.size() == operation.limit_records) {
      merged.has_more = true;
      return true;
    }
    const BytesView before = std::exchange(merged.last, *key);
    const Result<KeyParts> parts = decode_key(*key);
    if (!parts || parts->bucket != operation.bucket ||
        (operation.is_linearizable && !parts->sort_key.empty())) {
      pass(operation, *key);
      continue;
    }
    const std::size_t known = merged.entries.size();
    const bool is_sound = operation.is_linearizable ? add_register(operation, *parts, merged, now)
                                                    : add_record(operation, *parts, merged, now);
    if (!is_sound) return false;
    for (const auto& entry : std::span(merged.entries).subspan(known)) {
      merged.bytes += bytes_of(entry);
    }
    const bool is_over =
        merged.bytes > limits::scan_page_bytes || merged.entries.size() > operation.limit_records;
    // If this key's entries do not fit, leave them for the next page. A page always keeps the
    // entries of its first key, however large.
    if (is_over && known > 0 && merged.entries.size() > known) {
      merged.entries.resize(known);
      merged.last = before;
      merged.has_more = true;
      return true;
    }
  }
  merged.has_more = reach.has_value();
  if (reach) merged.last = *reach;
  return true;
}

}  // namespace coterie::coordinator
