#include "node/index/kept_index.h"

#include <sodium.h>

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "base/codec.h"
#include "base/planted.h"
#include "node/index/field_lists.h"
#include "node/index/register_entries.h"
#include "storage/walker.h"

namespace coterie::index {
namespace {

constexpr std::size_t hashed_term_bytes = crypto_shorthash_siphashx24_BYTES;
static_assert(secret_bytes == crypto_shorthash_siphashx24_KEYBYTES);

/// Returns the bytes with which the keys of a term's entries begin.
Bytes stored_prefix(const KeptIndex& index, BytesView term) {
  Bytes out = prefix_of(index.progress.id, Section::entries);
  out.reserve(prefix_bytes + std::max(term.size(), hashed_term_bytes) + limits::index_tail_bytes);
  if (index.secret.empty()) return std::move(out.append(term));
  out.resize(prefix_bytes + hashed_term_bytes);
  crypto_shorthash_siphashx24(reinterpret_cast<unsigned char*>(&out[prefix_bytes]),
                              reinterpret_cast<const unsigned char*>(term.data()), term.size(),
                              reinterpret_cast<const unsigned char*>(index.secret.data()));
  return out;
}

/// A range of positions as the store has it.
struct StoredRange {
  BytesView term;  // to get a position, replace the first `head_bytes` of a key with this
  std::size_t head_bytes = 0;
  KeyRange keys;
};

/// The list of a later field has two parts: the entries of one group, and those of all groups.
enum class Part : std::uint8_t { own, shared };

std::vector<Part> parts_of(const wire::IndexScan& scan) {
  return scan.field == 0 ? std::vector{Part::own} : std::vector{Part::own, Part::shared};
}

StoredRange stored_range(const KeptIndex& index, const wire::IndexScan& scan,
                         const wire::IndexRange& range, Part part) {
  const BytesView term = range.from.substr(0, range.term_bytes);
  const BytesView group = part == Part::own ? term : BytesView();
  const Bytes head = scan.field == 0 ? stored_prefix(index, term)
                                     : stored_prefix(index, list_head(scan.field, group));
  KeyRange keys{.from = head + Bytes(range.from.substr(term.size())),
                .to = range.to.starts_with(term) ? head + Bytes(range.to.substr(term.size()))
                                                 : end_of_prefix(head)};
  if (scan.has_token && !term.empty() && scan.field == 0) {
    Bytes of_token = head;
    ByteWriter(of_token).u64_sorted(scan.token);
    keys = {std::max(keys.from, of_token), std::min(keys.to, end_of_prefix(of_token))};
  }
  return {.term = term, .head_bytes = head.size(), .keys = std::move(keys)};
}

KeyRange wide_keys(const KeptIndex& index, const wire::IndexScan& scan) {
  Bytes head = prefix_of(index.progress.id, Section::wide);
  if (scan.has_token) ByteWriter(head).u64_sorted(scan.token);
  return {.from = head, .to = end_of_prefix(head)};
}

std::size_t entries_asked(const wire::IndexScan& scan) {
  const std::size_t most = limits::scan_page_records / (scan.field == 0 ? 1 : 2);
  return std::clamp<std::size_t>(scan.limit_records, 1, most);
}

/// Skips the entries that would only cost the coordinator a get.
class EntryFilter {
 public:
  /// With cold data, it visits no more entries than wanted_by() has fetched.
  EntryFilter(const wire::IndexScan& scan, BucketId bucket, bool is_warm)
      : scan_(scan),
        bucket_(bucket),
        is_cold_(!is_warm && !scan.has_token),
        left_(is_cold_ ? entries_asked(scan) : limits::query_passed_entries) {}

  [[nodiscard]] bool is_spent() const { return left_ == 0; }

  /// If it returns false, `stored_key` is the key that the entry names, or nullopt for damage.
  bool skips(BytesView key, BytesView value, std::optional<Bytes>& stored_key) {
    const BytesView tail = key.substr(key.size() - std::min(key.size(), limits::index_tail_bytes));
    // The round that covers a later entry of a record also covers its first one in this reply.
    bool is_skipped =
        (scan_.has_token && ByteReader(tail).u64_sorted() != scan_.token) || named_.contains(tail);
    if (!is_skipped) {
      stored_key = key_in_entry(key, value, bucket_);
      const std::uint64_t expires_ms = stored_key ? expiry_in_entry(value, *stored_key) : 0;
      // If another copy has a value that lives longer, that copy names the record.
      is_skipped = expires_ms != 0 && expires_ms <= scan_.now_ms;
    }
    if (is_skipped || is_cold_) --left_;
    if (!is_skipped) named_.emplace(tail);
    return is_skipped;
  }

 private:
  const wire::IndexScan& scan_;
  BucketId bucket_;
  bool is_cold_;
  std::size_t left_;
  std::set<Bytes, std::less<>> named_;  // tails
};

/// Adds an entry to the page. Returns false if the entry is damaged.
bool add_entry(KeptIndex::Page& page, Bytes position, std::optional<Bytes> stored_key) {
  page.has_met_damage = !stored_key;
  if (!stored_key) return false;
  const BytesView kept = page.bytes.emplace_back(std::move(position));
  page.reply.entries.push_back({kept, page.bytes.emplace_back(*std::move(stored_key))});
  return true;
}

/// Adds entries to the page. Returns the first position that they do not cover, or nothing.
Result<Bytes> read_part(const KeptIndex& index, const Store& store, const wire::IndexScan& scan,
                        Part part, KeptIndex::Page& out) {
  EntryFilter filter(scan, index.progress.bucket, store.is_at_hand(Space::hints, {}));
  const std::size_t most = out.reply.entries.size() + entries_asked(scan);
  Wanted keys{
      .space = Space::hints, .entries = limits::range_scan_entries, .descends = scan.descends};
  Bytes next;
  for (std::size_t i = 0; i < scan.ranges.size() && next.empty() && !out.has_met_damage; ++i) {
    const StoredRange range = stored_range(
        index, scan, scan.ranges[scan.descends ? scan.ranges.size() - 1 - i : i], part);
    const auto position_of = [&range](BytesView key) {
      return Bytes(range.term).append(key.substr(range.head_bytes));
    };
    const auto visit = [&](BytesView key, BytesView value) {
      if (out.reply.entries.size() == most || filter.is_spent()) {
        next = position_of(key);
        return false;
      }
      std::optional<Bytes> stored_key;
      return filter.skips(key, value, stored_key) ||
             add_entry(out, position_of(key), std::move(stored_key));
    };
    keys.key = range.keys.from;
    keys.to = range.keys.to;
    if (keys.key >= keys.to) continue;
    const auto unread = store.skim_some(keys, visit);
    if (!unread) return std::unexpected(unread.error());
    if (!unread->empty()) next = position_of(*unread);
  }
  return next;
}

Result<void> read_marks(const RegisterWatch& watch, const wire::IndexScan& scan,
                        KeptIndex::Page& out) {
  for (const auto& [mark, key] : watch.marks) {
    if (scan.has_token && ByteReader(key).u64_sorted() != scan.token) continue;
    if (out.reply.marks.size() == limits::query_marks) {
      return fail(ErrorCode::overloaded, "transactions have locked too many keys at the moment");
    }
    out.reply.marks.push_back({.position = {}, .key = out.bytes.emplace_back(key)});
  }
  return {};
}

}  // namespace

bool KeptIndex::follows_writes() const {
  if (is_planted("index late writer")) return is_built();
  return progress.phase != Phase::erasing;
}

void KeptIndex::begin_erasing() {
  progress.phase = Phase::erasing;
  watch.reset();
  progress.next_key.clear();
  progress.counts = progress.passed = {};
  progress.examples.clear();
  is_unsaved = true;
}

void KeptIndex::begin_scrub() {
  if (!is_built()) return;
  progress.phase = Phase::rewriting;
  progress.next_key.clear();
  progress.passed = {};
  progress.examples.clear();
  is_unsaved = true;
}

Write KeptIndex::progress_write() const {
  return {.space = Space::meta,
          .key = progress_key(progress.id),
          .value = encode_progress(progress),
          .frees_room = true};
}

Bytes KeptIndex::entry_key(BytesView term, BytesView tail) const {
  Bytes out = term.empty() ? prefix_of(progress.id, Section::wide) : stored_prefix(*this, term);
  out += tail;
  return out;
}

Bytes KeptIndex::list_key(BytesView stored_key) const {
  return prefix_of(progress.id, Section::lists).append(stored_key);
}

Counts KeptIndex::counts_of(BytesView stored_key, const Terms& terms) const {
  std::size_t bytes =
      terms.all.size() * (entry_overhead_bytes + prefix_bytes + limits::index_tail_bytes +
                          entry_value_bytes(stored_key, terms.expires_ms));
  for (const Bytes& term : terms.all) bytes += secret.empty() ? term.size() : hashed_term_bytes;
  const bool is_missing = terms.has_value && !terms.is_listed();
  Counts out{.entries = std::ssize(terms.all),
             .bytes = static_cast<std::int64_t>(bytes),
             .missing = is_missing ? 1 : 0,
             .wide = terms.is_wide() ? 1 : 0,
             .values = terms.has_value ? 1 : 0,
             .not_json = terms.flaw() == Flaw::not_json ? 1 : 0};
  for (std::size_t field = 0; field < limits::index_fields; ++field) {
    const Content content = terms.contents.at(field);
    if (content != Content::other) out.fields.at(field).at(std::to_underlying(content)) = 1;
  }
  return out;
}

void KeptIndex::note_flaw(BytesView stored_key, Flaw flaw) {
  const auto key = parts_of_record(stored_key);
  if (!key) return;
  std::erase_if(progress.examples, [&key](const Example& each) {
    return each.partition_key == key->partition_key && each.sort_key == key->sort_key;
  });
  if (flaw == Flaw::none) return;
  add_example(progress.examples, {flaw, Bytes(key->partition_key), Bytes(key->sort_key)});
}

Result<void> KeptIndex::read(const Store& store, const wire::IndexScan& scan, Page& out) const {
  if (scan.asks_for_marks) return watch == nullptr ? Result<void>() : read_marks(*watch, scan, out);
  for (const Part part : parts_of(scan)) {
    auto next = read_part(*this, store, scan, part, out);
    if (!next) return std::unexpected(next.error());
    if (out.has_met_damage) return {};
    const bool is_earlier = scan.descends ? *next > out.reply.next : *next < out.reply.next;
    if (!next->empty() && (out.reply.next.empty() || is_earlier)) {
      out.reply.next = out.bytes.emplace_back(*std::move(next));
    }
  }
  const std::size_t most = out.reply.entries.size() + limits::query_wide_records;
  const KeyRange wide = wide_keys(*this, scan);
  auto done = store.scan(Space::hints, wide.from, wide.to, [&](BytesView key, BytesView value) {
    return add_entry(out, {}, key_in_entry(key, value, progress.bucket)) &&
           out.reply.entries.size() <= most;
  });
  if (!done || out.reply.entries.size() <= most) return done;
  return fail(ErrorCode::too_large,
              "index " + definition->name + ": more than " +
                  std::to_string(limits::query_wide_records) +
                  " records of one shard are damaged or have more than " +
                  std::to_string(limits::index_terms) +
                  " entries, and each query would have to read them; split or delete these values");
}

std::vector<Wanted> KeptIndex::wanted_by(const wire::IndexScan& scan) const {
  std::vector<Wanted> out;
  if (scan.asks_for_marks) return out;
  const auto want = [&](KeyRange keys, std::size_t entries, bool descends) {
    if (keys.from >= keys.to) return;
    out.push_back({.space = Space::hints,
                   .key = std::move(keys.from),
                   .to = std::move(keys.to),
                   .records = entries + 1,
                   .entries = limits::range_scan_entries,
                   .descends = descends,
                   .bucket = scan.bucket});
  };
  for (const wire::IndexRange& range : scan.ranges) {
    for (const Part part : parts_of(scan)) {
      want(stored_range(*this, scan, range, part).keys,
           scan.has_token ? limits::query_passed_entries : entries_asked(scan), scan.descends);
    }
  }
  want(wide_keys(*this, scan), limits::query_wide_records, false);
  return out;
}

}  // namespace coterie::index
