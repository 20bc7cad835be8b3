#include "node/coordinator/reads/page_merge.h"

#include <algorithm>
#include <span>
#include <utility>

#include "base/codec.h"
#include "base/limits.h"
#include "base/planted.h"
#include "node/coordinator/common/visible.h"
#include "node/registers/flush.h"
#include "storage/records/register.h"
#include "storage/records/versions.h"

namespace coterie::coordinator::scanning {
namespace {

/// Removes the values from the entries if the scan asks only for keys or a count.
void reshape(std::span<wire::ScanEntry> entries, wire::RangeShape shape) {
  if (shape == wire::RangeShape::records) return;
  for (wire::ScanEntry& entry : entries) {
    for (wire::SiblingView& sibling : entry.siblings) sibling.value = {};
  }
}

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

/// Returns true if the next entry of each owner's page is the same record of `key`.
bool do_agree(const Operation& operation, BytesView key) {
  const Bytes* first = nullptr;
  for (const Page& page : operation.pages) {
    if (page.read != Read::answered) continue;
    if (page.next == page.entries.size() || page.entries[page.next].key != key) return false;
    if (first != nullptr && *first != page.entries[page.next].record) return false;
    first = &page.entries[page.next].record;
  }
  return true;
}

/// Merges the records for `key` from all owners' pages into `record`, and advances the pages past
/// that key. If a record is damaged, discards its page and returns false.
bool merge_key(Operation& operation, BytesView key, Record& record) {
  bool is_first = true;
  for (std::uint8_t owner = 0; owner < operation.owners.total; ++owner) {
    Page& page = operation.pages[owner];
    if (page.read != Read::answered || page.next == page.entries.size()) continue;
    const LocalScan::Entry& entry = page.entries[page.next];
    if (entry.key != key) continue;
    ++page.next;
    Result<Record> theirs = decode_record(key, entry.record);
    if (!theirs) {
      operation.drop(owner, theirs.error());
      return false;
    }
    if (const auto admitted = admits_sync(record, *theirs); !admitted) {
      operation.drop(owner, admitted.error());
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

/// Returns the context of an entry. With last write wins, an exact delete gets the timestamp after
/// that of its context. So a removal's context lets it beat each write from before the scan.
Bytes context_in(const Operation& operation, BytesView key, const Record& record, const Now& now) {
  if (!operation.is_for_removal || operation.resolver != Resolver::lww) {
    return context_of_read(key, record, operation.resolver, now);
  }
  // The tombstone must stay below the first timestamp of the scan's own millisecond.
  const Timestamp before{std::max<std::uint64_t>(operation.removal_ms << 16, 2) - 2};
  return encode_context(
      key, {.seen = record.context, .greatest = std::max(greatest_timestamp(record), before)});
}

/// Merges the owners' records of the key `merged.last`, and adds the result to the client's page.
/// Returns false if an owner's record was damaged.
bool add_record(Operation& operation, const KeyParts& parts, Merged& merged, const Now& now) {
  const bool is_changing = operation.owners.groups.stage != Stage::stable;
  const bool is_unsettled =
      operation.is_for_feed && (is_changing || !do_agree(operation, merged.last));
  // While owners change, those that answer reads are not all that a write needs.
  const bool is_half_deleted = operation.is_for_removal &&
                               (is_changing || !do_agree(operation, merged.last)) &&
                               !is_planted("half deletes stay");
  const bool differs = operation.floors && !do_agree(operation, merged.last);
  Record record;
  if (!merge_key(operation, merged.last, record)) return false;
  if ((differs || (operation.floors && is_changing)) && !is_planted("page stays on a minority")) {
    merged.records.push_back({merged.last, encode_record(merged.last, record), differs});
  }
  Bytes unused;
  Bytes& shown = operation.resolver == Resolver::merge ? merged.contexts.emplace_back() : unused;
  wire::ScanEntry entry{.partition_key = parts.partition_key,
                        .sort_key = parts.sort_key,
                        .siblings = visible(record, operation.resolver, now.wall, shown)};
  if (is_unsettled) {
    entry.siblings = {};
  } else {
    if (entry.siblings.empty() && !is_half_deleted) return true;
    entry.context = merged.contexts.emplace_back(context_in(operation, merged.last, record, now));
  }
  merged.entries.push_back(std::move(entry));
  return true;
}

/// Adds the records of the register at the key `merged.last` to the client's page. Returns false if
/// an owner's record was damaged.
///
/// A scan cannot return a register that is too large, has expired records, or may still be
/// undecided among its owners. The page then gets an entry with only the partition key.
bool add_register(const RecordRoles& roles, Operation& operation, const KeyParts& parts,
                  Merged& merged, const Now& now) {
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
      operation.drop(owner, theirs.error());
      return false;
    }
    has_records = has_records || records_in(*theirs) > 0 || theirs->marks.lock;
    do_all_agree = do_all_agree && (!shown || shown->accepted == theirs->accepted);
    shown = *std::move(theirs);
  }
  if (!has_records) return true;
  registers::hide_flushed_keys(roles, *shown, operation.flush.flushes);
  const auto now_ms = milliseconds_of(now.wall);
  const auto fits = [&](const RegisterEntry& entry) {
    return parts.partition_key.size() + entry.sort_key.size() <= limits::key_bytes &&
           entry.value.size() <= limits::scan_page_bytes &&
           (entry.expires_ms == 0 || entry.expires_ms > now_ms);
  };
  // The register's contents count as decided only if all answering owners agree on them and
  // accepted them in the current configuration. A lock may stand for writes that are yet to come.
  const bool is_decided = do_all_agree && !shown->marks.lock &&
                          shown->accepted.configuration == operation.configuration;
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
void pass(Operation& operation, BytesView key) {
  for (Page& page : operation.pages) {
    if (page.read != Read::answered || page.next == page.entries.size()) continue;
    if (page.entries[page.next].key == key) ++page.next;
  }
}

}  // namespace

void Operation::reset() {
  for (Page& page : pages) {
    page.read = Read::idle;
    page.is_truncated = false;
    page.is_second = false;
  }
  ReadAttempt::reset();
  repair.reset();
}

transition::Places Operation::answered() const {
  return owners.places_where(
      [this](std::size_t place) { return pages[place].read == Read::answered; });
}

transition::Places Operation::hoped_for() const {
  return owners.places_where([this](std::size_t place) {
    return pages[place].read != Read::idle && pages[place].read != Read::failed;
  });
}

/// Returns true if the page's keys are in order and within the range. A truncated page must also
/// cover at least one key.
bool Operation::is_well_formed(const Page& page) const {
  const auto is_inside = [this](BytesView key) {
    return key >= unread.from && (unread.to.empty() || key < unread.to);
  };
  if (page.is_truncated && (page.reach.empty() || !is_inside(page.reach))) return false;
  if (page.entries.empty()) return true;
  const auto is_out_of_order = [this](const auto& one, const auto& next) {
    return !is_before(one.key, next.key);
  };
  const BytesView last = page.entries.back().key;
  return std::ranges::adjacent_find(page.entries, is_out_of_order) == page.entries.end() &&
         is_inside(page.entries.front().key) && is_inside(last) &&
         !(page.is_truncated && is_before(page.reach, last));
}

std::optional<BytesView> Operation::next_key(std::optional<BytesView> reach) const {
  std::optional<BytesView> key;
  for (const Page& page : pages) {
    if (page.read != Read::answered || page.next == page.entries.size()) continue;
    const BytesView next = page.entries[page.next].key;
    if (!key || is_before(next, *key)) key = next;
  }
  return key && reach && is_before(*reach, *key) ? std::nullopt : key;
}

bool Operation::may_lack(BytesView key) const {
  return std::ranges::any_of(pages, [key](const Page& page) {
    return page.read == Read::answered && page.lacks_dead &&
           (page.next == page.entries.size() || page.entries[page.next].key != key);
  });
}

bool Operation::may_lack_half_deleted() const {
  if ((!is_for_removal && !floors) || is_planted("dead records agree")) return false;
  std::optional<std::uint64_t> hash;
  for (const Page& page : pages) {
    if (page.read != Read::answered) continue;
    // An older node sends no hash.
    if (page.lacks_dead && (page.dead_hash == 0 || owners.groups.stage != Stage::stable))
      return true;
    const std::uint64_t theirs = page.lacks_dead ? page.dead_hash : 0;
    if (std::exchange(hash, theirs).value_or(theirs) != theirs) return true;
  }
  return false;
}

bool Operation::is_everywhere() const {
  return floors->standing().is_everywhere && pages[owners.self].read == Read::answered;
}

void Operation::note_silence(Instant now) {
  const auto is_awaited = [this](std::size_t place) {
    return pages[place].read == Read::asked || pages[place].read == Read::durable;
  };
  owners.waited_in_vain(is_awaited, waits, now);
}

void Operation::drop(std::uint8_t owner, const Error& error) {
  pages[owner].read = Read::failed;
  last_error = error.message;
}

bool merge(const RecordRoles& roles, Operation& operation, Merged& merged, const Now& now) {
  // The last key that the merged page may contain. If one owner's page was cut off after "f" and
  // another's after "k", we must stop at "f": we have not seen the first owner's later keys.
  std::optional<BytesView> reach;
  for (Page& page : operation.pages) {
    page.next = 0;
    if (page.read != Read::answered || !page.is_truncated) continue;
    if (!reach || operation.is_before(page.reach, *reach)) reach = page.reach;
  }
  merged.entries.reserve(operation.limit_records);
  while (const std::optional<BytesView> key = operation.next_key(reach)) {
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
    // Linearizable scans never ask again: add_register() treats a missing register as undecided.
    if (!operation.is_linearizable && operation.may_lack(*key) &&
        !is_planted("dead records ignored")) {
      if (known == 0) merged.doubtful = key;
      merged.last = before;
      merged.has_more = true;
      return true;
    }
    const bool is_sound = operation.is_linearizable
                              ? add_register(roles, operation, *parts, merged, now)
                              : add_record(operation, *parts, merged, now);
    if (!is_sound) return false;
    reshape(std::span(merged.entries).subspan(known), operation.shape);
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

}  // namespace coterie::coordinator::scanning
