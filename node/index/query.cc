#include "node/index/query.h"

#include <algorithm>
#include <cmath>
#include <iterator>
#include <set>
#include <string>
#include <utility>

#include "base/codec.h"
#include "base/hash.h"
#include "base/limits.h"
#include "base/planted.h"
#include "node/index/entry_format.h"

namespace coterie::index {
namespace {

constexpr std::uint8_t cursor_format = 1;
/// The positions in such a cursor have only the first field, although the index has more lists.
constexpr std::uint8_t first_list_cursor_format = 2;
constexpr std::size_t first_round_entries = 128;
/// A query sorts a group itself if the group is at most this many times as large as a round.
constexpr std::size_t sorted_share = 2;
/// A value counts at least this many bytes towards a page, which limits the siblings in a frame.
constexpr std::size_t sibling_weight = 64;

/// Returns the parts of the ranges that a query has yet to read when it has reached `bound`.
std::vector<Interval> beyond(std::vector<Interval> ranges, const Bytes& bound, bool descends) {
  for (Interval& range : ranges) {
    if (descends) range.to = std::min(range.to, bound);
    if (!descends) range.from = std::max(range.from, bound);
  }
  std::erase_if(ranges, [](const Interval& range) { return range.from >= range.to; });
  return ranges;
}

bool is_position(BytesView bytes) {
  return bytes.size() > limits::index_tail_bytes &&
         static_cast<unsigned char>(bytes[0]) < std::to_underlying(Tag::end);
}

template <class Match>
std::size_t weight_of(const Match& match) {
  return match.key.size() + match.context.size() + match.values.size() +
         sibling_weight * match.siblings.size();
}

}  // namespace

void Candidates::add(const wire::IndexScanReply& page) {
  for (const wire::IndexEntry& entry : page.entries) {
    if (entry.position.empty()) {
      wide_keys_.emplace_back(entry.key);
    } else if (is_position(entry.position)) {
      keys_.try_emplace(Bytes(entry.position), entry.key);
    }
  }
  if (!is_position(page.next)) return;
  const bool is_earlier = next_ && (descends_ ? page.next > *next_ : page.next < *next_);
  if (!next_ || is_earlier != is_planted("index longest page")) next_ = page.next;
}

Query::Query(const wire::Find& find, const Index& index, Conditions conditions)
    : index_(index),
      conditions_(std::move(conditions)),
      lists_(conditions_.lists()),
      bucket_(find.bucket),
      partition_key_(find.partition_key),
      limit_(find.limit_records == 0
                 ? limits::scan_page_records
                 : std::min<std::size_t>(find.limit_records, limits::scan_page_records)),
      descends_(find.descends),
      shape_(find.shape),
      ranges_(conditions_.entry_ranges()) {
  const unsigned order = (descends_ ? 1U : 0U) + (shape_ == wire::RangeShape::count ? 2U : 0U);
  hash_ = conditions_.hash(hash64(partition_key_, order));
}

Result<Query> Query::make(const wire::Find& find, const Bucket& bucket, const Index& index) {
  auto conditions = Conditions::of(find, bucket, index);
  if (!conditions) return std::unexpected(conditions.error());
  Query out(find, index, *std::move(conditions));
  if (auto resumed = out.resume(find.cursor); !resumed) return std::unexpected(resumed.error());
  return out;
}

Result<void> Query::resume(BytesView cursor) {
  if (cursor.empty()) return {};
  const auto wrong = [](const std::string& why) {
    return fail(ErrorCode::invalid_argument, "the cursor " + why);
  };
  ByteReader reader(cursor);
  const std::uint8_t format = reader.u8();
  const std::uint64_t id = reader.u64();
  const std::uint64_t hash = reader.u64();
  const BytesView bound = reader.sized();
  const BytesView last_rank = reader.sized();
  const BytesView passed = format == first_list_cursor_format ? reader.sized() : BytesView();
  const BytesView covered = cursor.substr(0, cursor.size() - reader.left());
  const bool is_known = format == cursor_format || format == first_list_cursor_format;
  if (reader.u64() != hash64(covered) || !reader.finished() || !is_known || bound.empty() ||
      std::max(bound.size(), passed.size()) > limits::index_bound_bytes) {
    return wrong("is damaged, or does not come from a query");
  }
  if (id != index_.id) {
    return wrong("belongs to another index, or to an earlier index with the name " + index_.name +
                 "; begin the query again");
  }
  if (hash != hash_) {
    return wrong("belongs to another query; keep the values and the order from page to page");
  }
  if (format == first_list_cursor_format && may_drop_lists()) {
    drop_lists();
    passed_ = passed;
  }
  last_rank_ = last_rank;
  advance_to(Bytes(bound));
  has_advanced_ = false;
  return {};
}

bool Query::needs_order() const {
  return shape_ != wire::RangeShape::count && !conditions_.names_terms();
}

/// A query that needs no order can read a group of any size in the list of the first field.
bool Query::may_drop_lists() const {
  return conditions_.lists() > 1 && !needs_order();
}

/// Reads the list of the first field from its start. The query skips what it has returned or
/// counted.
void Query::drop_lists() {
  passed_ = bound_.value_or(Bytes());
  if (!last_rank_.empty() && !is_before(last_rank_, bound_)) {
    passed_ = descends_ ? last_rank_ : last_rank_ + '\0';
  }
  conditions_.drop_lists();
  lists_ = ListChoice(0);
  ranges_ = conditions_.entry_ranges();
  bound_.reset();
  last_rank_.clear();
  rounds_ = 0;
}

/// Returns true if the entries with the same term as this one are not in the order of the results.
bool Query::must_sort(BytesView position) const {
  const BytesView term = term_in(position);
  return conditions_.is_partial(term) || (needs_order() && conditions_.is_cut(term));
}

/// Returns the bound at which a round ends if it leaves out this position. The bound does not
/// separate entries that must be sorted.
Bytes Query::bound_before(BytesView position) const {
  if (!descends_) return Bytes(must_sort(position) ? term_in(position) : position);
  return must_sort(position) ? end_of_prefix(term_in(position)) : Bytes(position) + '\0';
}

bool Query::is_before(BytesView position, const std::optional<Bytes>& bound) const {
  return !bound || (descends_ ? position >= *bound : position < *bound);
}

std::size_t Query::room() const {
  return shape_ == wire::RangeShape::count ? limits::scan_page_records : limit_ - results_.size();
}

/// The first round is small, so that a query makes progress even if gets are slow. Each later round
/// takes twice as many entries, to pass quickly over entries that do not match.
std::size_t Query::entries_wanted() const {
  const unsigned doublings = std::min(rounds_, 10U);
  return std::min(std::min(room(), first_round_entries) << doublings, limits::scan_page_records);
}

bool Query::is_wanted_key(BytesView key) const {
  const auto parts = parts_of_record(key);
  return parts && parts->bucket == bucket_ &&
         (partition_key_.empty() || parts->partition_key == partition_key_);
}

wire::IndexScan Query::scan() {
  const bool has_lists = conditions_.lists() > 0;
  asked_ = has_lists ? lists_.positions_for(ranges_) : ranges_;
  if (round_.held_until) asked_ = beyond(std::move(asked_), *round_.held_until, descends_);
  const std::size_t wanted = round_.held_until ? limits::scan_page_records : entries_wanted();
  wire::IndexScan out{.bucket = bucket_,
                      .index = index_.id,
                      .limit_records = static_cast<std::uint32_t>(wanted),
                      .descends = descends_,
                      .asks_for_null = asks_for_null(),
                      .field = static_cast<std::uint8_t>(lists_.field())};
  const std::vector<Bytes> terms =
      lists_.field() > 0 ? std::vector{Bytes(lists_.group())} : conditions_.named_entry_terms();
  for (const Interval& range : asked_) {
    wire::IndexRange& asked = out.ranges.emplace_back(wire::IndexRange{range.from, range.to});
    for (const Bytes& term : terms) {
      if (range.from.starts_with(term)) asked.term_bytes = static_cast<std::uint16_t>(term.size());
    }
  }
  return out;
}

/// Estimates the size of the group that `next` lies in. `entries` of the group lie before `next`,
/// and tokens are spread evenly. Returns 0 if the query should sort the group itself.
std::size_t Query::group_size(std::size_t entries, BytesView next) const {
  // A shard can seek the records of one partition key only in the list of the first field.
  if (!partition_key_.empty()) return 0;
  const std::uint64_t token = ByteReader(next.substr(term_in(next).size())).u64_sorted();
  const double passed = std::ldexp(static_cast<double>(descends_ ? ~token : token), -64);
  return static_cast<std::size_t>(static_cast<double>(entries) / std::max(passed, 1e-9));
}

Error Query::too_many_to_sort() const {
  std::string why = "the query would have to sort more than " +
                    std::to_string(limits::query_sorted_records) + " records. ";
  if (conditions_.lists() > 0) {
    why += "In one field, these records of the bucket begin with the same " +
           std::to_string(listed_value_bytes) + " bytes. Index shorter values";
  } else if (!conditions_.lacks_later_fields()) {
    why += "Their fields begin with the same " + std::to_string(limits::index_entry_term_bytes) +
           " bytes. Give an equal value for each field, or only count";
  } else {
    why +=
        "Their first field is equal. Give an equal value for each field, or only count. An "
        "index without --equal-only has no such limit if it is created after the upgrade from "
        "0.4";
  }
  return {.code = ErrorCode::too_large, .message = "index " + index_.name + ": " + why};
}

Result<std::optional<std::vector<Bytes>>> Query::choose(Candidates candidates) {
  std::map<Bytes, Bytes>& entries = candidates.keys_;
  std::optional<Bytes>& next = candidates.next_;
  std::erase_if(entries, [&](const auto& entry) {
    return (next && !precedes(entry.first, *next)) || !is_wanted_key(entry.second);
  });
  entries.merge(std::exchange(round_.held, {}));
  round_.held_until.reset();
  const std::size_t wanted = entries_wanted();
  const auto nth = [&](std::size_t place) -> const Bytes& {
    const auto steps = static_cast<std::ptrdiff_t>(place);
    return (descends_ ? std::prev(entries.end(), steps + 1) : std::next(entries.begin(), steps))
        ->first;
  };
  if (entries.size() > wanted) {
    const BytesView last = nth(wanted - 1);
    const Bytes after = descends_ ? Bytes(term_in(last)) : end_of_prefix(term_in(last));
    if (!must_sort(last)) {
      round_.bound = bound_before(nth(wanted));
    } else if (!next || term_in(*next) != term_in(last)) {
      round_.bound = after;
    }
  }
  if (!round_.bound && next) round_.bound = bound_before(*next);
  const bool has_any = !entries.empty() && is_before(nth(0), round_.bound);
  // If the round would end where it began, it has seen only a part of one term's entries.
  const bool is_stuck =
      !has_any && next && must_sort(*next) && beyond(ranges_, *round_.bound, descends_) == ranges_;
  if (!is_stuck) {
    std::erase_if(entries, [&](const auto& each) { return !is_before(each.first, round_.bound); });
  }
  if (entries.size() > limits::query_sorted_records + wanted) {
    if (!change_list(term_in(nth(0)), SIZE_MAX, entries.size())) {
      return std::unexpected(too_many_to_sort());
    }
    return std::nullopt;
  }
  if (is_stuck) {
    if (!change_list(term_in(*next), group_size(entries.size(), *next), entries.size())) {
      round_ = {.held = std::move(entries), .held_until = descends_ ? *next + '\0' : *next};
    }
    return std::nullopt;
  }
  if (const BytesView group = lists_.group(); !round_.bound && !group.empty()) {
    round_.bound = descends_ ? Bytes(group) : end_of_prefix(group);
  }
  return keys_to_get(std::move(candidates));
}

/// A group has about `records` records, of which the round has seen `entries`. Returns true if the
/// round begins again in another list, instead of sorting them.
bool Query::change_list(BytesView term, std::size_t records, std::size_t entries) {
  round_ = {};
  const bool is_large = records > sorted_share * entries_wanted();
  if ((is_large && lists_.enter(term, records)) || lists_.give_up(entries)) return true;
  if (records != SIZE_MAX || !may_drop_lists()) return false;
  drop_lists();
  return true;
}

std::vector<Bytes> Query::keys_to_get(Candidates candidates) {
  std::map<Bytes, Bytes>& entries = candidates.keys_;
  std::vector<Bytes> keys = std::move(candidates.wide_keys_);
  std::erase_if(keys, [this](const Bytes& key) {
    return !is_wanted_key(key) || known_.contains(tail_of(key));
  });
  make_set(keys);
  round_.positions.resize(keys.size());
  std::set<Bytes, std::less<>> chosen(keys.begin(), keys.end());
  while (!entries.empty()) {
    auto entry = entries.extract(descends_ ? std::prev(entries.end()) : entries.begin());
    const BytesView tail = BytesView(entry.key()).substr(term_in(entry.key()).size());
    if (known_.contains(tail) || !chosen.insert(entry.mapped()).second) continue;
    keys.push_back(std::move(entry.mapped()));
    round_.positions.push_back(std::move(entry.key()));
  }
  return keys;
}

bool Query::needs(std::size_t place) const {
  const Bytes& position = round_.positions.at(place);
  return !round_.left_out || position.empty() ||
         !is_before(*round_.left_out, bound_before(position));
}

void Query::on_record(BytesView key, const wire::GetReply& record, TermReader& reader) {
  ++round_.gets;
  std::optional<Bytes> first;
  std::size_t entry_bytes = 0;
  bool is_first_new = false;
  for (const wire::SiblingView& sibling : record.siblings) {
    FieldValues values = reader.fields_of(sibling, index_);
    if (is_planted("index every term") && bound_) {
      std::erase_if(values.common[0], [this](const Bytes& value) { return value < *bound_; });
    }
    std::size_t bytes = 0;
    auto term = conditions_.first_match(values, bytes);
    // The shards of 0.4 have no entries with null, so in their indexes any other match goes first.
    const bool is_new = !index_.has_exact_entries && values.has_null();
    if (!term || (first && (is_new == is_first_new ? !precedes(*term, *first) : is_new))) continue;
    is_first_new = is_new;
    first = std::move(term);
    entry_bytes = bytes;
  }
  const Bytes tail = tail_of(key);
  if (!first) return remember(tail);
  if (passed_ && !passed_->empty() &&
      is_before(first->substr(0, limits::index_entry_term_bytes) + tail, passed_)) {
    return remember(tail);
  }
  // Only the round that covers the record's first matching term returns it.
  Match match{.key = Bytes(key), .position = first->substr(0, entry_bytes) + tail};
  if (!is_before(match.position, round_.bound)) return;
  remember(tail);
  if (bound_ && is_before(match.position, bound_)) return;
  Bytes rank = must_sort(match.position) ? first->substr(0, limits::index_sorted_term_bytes) + tail
                                         : match.position;
  if (!last_rank_.empty() && !precedes(last_rank_, rank)) return;
  if (shape_ != wire::RangeShape::count) {
    match.context = record.context;
    for (const wire::SiblingView& sibling : record.siblings) {
      const BytesView value = shape_ == wire::RangeShape::records ? sibling.value : BytesView();
      match.values += value;
      match.sizes.push_back(value.size());
      match.siblings.emplace_back(sibling).value = {};
    }
  }
  keep(std::move(rank), std::move(match));
}

void Query::remember(Bytes tail) {
  if (round_.bound && known_.size() < limits::query_known_records) known_.insert(std::move(tail));
}

/// Adds a match to the round, and drops the last ones if the page has no room for them.
void Query::keep(Bytes rank, Match match) {
  if (round_.left_out && !precedes(rank, *round_.left_out)) return;
  auto& matches = round_.matches;
  round_.bytes += weight_of(match);
  matches.emplace(std::move(rank), std::move(match));
  if (shape_ == wire::RangeShape::count) return;
  while (matches.size() > room() || (results_.size() + matches.size() > 1 && !matches.empty() &&
                                     result_bytes_ + round_.bytes > limits::scan_page_bytes)) {
    const auto last = matches.extract(descends_ ? matches.begin() : std::prev(matches.end()));
    round_.bytes -= weight_of(last.mapped());
    round_.left_out = last.key();
  }
}

void Query::end_round() {
  Round round = std::exchange(round_, {});
  ++rounds_;
  const std::size_t vain_gets = round.gets - round.matches.size();
  take_matches(std::move(round));
  lists_.end_round(ranges_, vain_gets);
  if (is_complete()) return;
  if (may_drop_lists() && lists_.is_wasteful(count_ + results_.size())) return drop_lists();
  lists_.give_up(0);
}

void Query::take_matches(Round round) {
  if (shape_ == wire::RangeShape::count) {
    count_ += static_cast<std::uint32_t>(round.matches.size());
    return advance_to(round.bound);
  }
  const bool has_matches = !round.matches.empty();
  result_bytes_ += round.bytes;
  while (!round.matches.empty()) {
    auto first =
        round.matches.extract(descends_ ? std::prev(round.matches.end()) : round.matches.begin());
    last_rank_ = std::move(first.key());
    results_.push_back(std::move(first.mapped()));
  }
  is_full_ = round.left_out.has_value() || room() == 0;
  if (!round.left_out) return advance_to(round.bound);
  // The next page reads the last result's entry again, and drops that result by its rank.
  if (has_matches) advance_to(bound_before(results_.back().position));
}

void Query::advance_to(const std::optional<Bytes>& bound) {
  has_advanced_ = true;
  if (!bound) return ranges_.clear();
  bound_ = bound;
  ranges_ = beyond(std::move(ranges_), *bound, descends_);
}

wire::FindReply Query::page() {
  wire::FindReply out{.count = count_};
  for (const Match& match : results_) {
    const KeyParts key = parts_of_record(match.key).value();
    wire::ScanEntry& entry = out.entries.emplace_back(wire::ScanEntry{
        .partition_key = key.partition_key, .sort_key = key.sort_key, .context = match.context});
    std::size_t at = 0;
    for (std::size_t i = 0; i < match.siblings.size(); at += match.sizes[i++]) {
      entry.siblings.push_back(match.siblings[i]);
      entry.siblings.back().value = BytesView(match.values).substr(at, match.sizes[i]);
    }
  }
  if (ranges_.empty()) return out;
  cursor_.clear();
  ByteWriter writer(cursor_);
  writer.u8(passed_ ? first_list_cursor_format : cursor_format);
  writer.u64(index_.id);
  writer.u64(hash_);
  writer.sized(descends_ ? ranges_.back().to : ranges_.front().from);
  writer.sized(last_rank_);
  if (passed_) writer.sized(*passed_);
  writer.u64(hash64(cursor_));
  out.cursor = cursor_;
  return out;
}

}  // namespace coterie::index
