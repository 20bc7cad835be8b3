#include "node/registers/draft.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/codec.h"
#include "base/planted.h"
#include "base/small_vector.h"
#include "node/registers/flush.h"
#include "node/registers/large_change_limits.h"
#include "node/registers/transactions/other_drafts.h"

namespace coterie::registers {
namespace {

/// The kinds of entries in a journal. The numbers are stored (docs/reference/storage-formats.md).
enum class Write : std::uint8_t { put = 1, erase = 2, clear = 3, finish = 4, root = 5 };

ByteWriter begin_entry(Bytes& journal, Write kind) {
  ByteWriter writer(journal);
  writer.u8(std::to_underlying(kind));
  return writer;
}

/// Returns the smallest key that sorts after all keys with this prefix, or empty bytes if there is
/// none.
Bytes after_prefix(BytesView prefix) {
  Bytes end(prefix.substr(0, prefix.find_last_not_of('\xff') + 1));
  if (!end.empty()) end.back() = static_cast<char>(end.back() + 1);
  return end;
}

}  // namespace

Draft::Draft(Register base, const Options& options)
    : now_(options.now),
      shown_ms_(now_ms()),
      floor_(options.floor),
      default_time_to_live_ms_(options.default_time_to_live_ms),
      no_room_(options.no_room),
      home_(options.home),
      probes_(options.probes || options.is_large || home_ != nullptr),
      is_large_(options.is_large),
      flush_(options.flush),
      register_(std::move(base)),
      pages_(register_, {.roles = options.roles,
                         .key = options.key,
                         .floor = options.floor,
                         .stored_through = options.stored_through,
                         .source = options.source,
                         .work_bytes = is_large_ ? limits::large_change_work_bytes
                                                 : limits::register_work_bytes}),
      tree_(pages_, options.page_bytes),
      outcomes_(register_.clients, now_ms()) {
  if (home_ != nullptr || is_large_ || marks().lock) return;
  for (std::size_t i = 0; i < limits::register_step; ++i) {
    if (pages_.held_bytes() + pages_.work_bytes() > limits::register_round_bytes) break;
    const auto entry = tree_.expired(now_ms());
    if (entry) expire(*entry);
    if (is_stuck() || !entry) break;
    finish();
  }
  undo();
}

Draft& Draft::other(BytesView partition_key) {
  check(others_ != nullptr, "a function that uses other registers runs through Calls");
  return others_->open(partition_key);
}

bool Draft::announce(BytesView partition_key) {
  check(others_ != nullptr, "a function that uses other registers runs through Calls");
  return others_->announce(partition_key);
}

void Draft::note_lookup() {
  ++(home_ == nullptr ? reads_ : home_->reads_);
  if (pages_.is_hurried()) pages_.count_work(limits::round_lookup_bytes);
}

void Draft::note_write() {
  has_written_ = true;
  ++writes_;
  if (pages_.is_hurried()) pages_.count_work(limits::round_write_bytes);
}

bool Draft::keeps_journal() const {
  return is_large_ ? journal_.size() <= limits::large_change_journal_bytes : home_ != nullptr;
}

void Draft::want(std::size_t first, std::size_t count, std::size_t elements) {
  if (may_read(count, elements)) tree_.probe(first, first + count);
}

bool Draft::has_room_for(std::size_t elements) {
  std::size_t& wanted = (home_ == nullptr ? this : home_)->wanted_;
  const std::size_t before = wanted;
  (void)may_read(elements, elements);
  wanted = before;
  return !pages_.error();
}

void Draft::want_each(std::size_t first, std::span<const std::size_t> offsets) {
  if (!may_read(offsets.size(), offsets.size())) return;
  // Records whose indexes differ by at most this number usually lie in the same page.
  constexpr std::size_t near = 4;
  for (std::size_t from = 0, to = 1; from < offsets.size(); from = to++) {
    while (to < offsets.size() && offsets[to] - offsets[to - 1] <= near) ++to;
    tree_.probe(first + offsets[from], first + offsets[to - 1] + 1);
  }
}

/// Counts records that the function wants. Returns true if their pages should be fetched now.
bool Draft::may_read(std::size_t count, std::size_t elements) {
  // A few records lie in a few pages, which at() finds as quickly.
  constexpr std::size_t few = 32;
  if (count <= few || pages_.error()) return false;
  std::size_t& wanted = (home_ == nullptr ? this : home_)->wanted_;
  wanted += elements;
  if (wanted > limits::large_change_elements) {
    pages_.refuse({.code = ErrorCode::too_large,
                   .message = "one request may go through at most " +
                              std::to_string(limits::large_change_elements) +
                              " elements; work on smaller ranges, or use HSCAN, SSCAN or ZSCAN"});
  } else if (pages_.is_hurried() &&
             std::max(count, wanted) * limits::round_lookup_bytes > limits::round_work_bytes / 2) {
    pages_.count_work(limits::round_work_bytes + 1);
  }
  return !pages_.error();
}

void Draft::note_use(RecordUse::Kind kind, BytesView sort_key, std::uint64_t expires_ms) {
  const Draft& home = home_ == nullptr ? *this : *home_;
  if (home.call_.uses == nullptr || pages_.key().empty()) return;
  if (kind == RecordUse::Kind::read && home.call_.only_looks) return;
  home.call_.uses->note(
      {.kind = kind, .stored_key = pages_.key(), .sort_key = sort_key, .expires = expires_ms != 0});
}

std::optional<RegisterEntry> Draft::get(BytesView sort_key) {
  note_lookup();
  const auto entry = probes_ ? tree_.probe(sort_key) : tree_.find(sort_key);
  if (!entry) return entry;
  if (!is_due(*entry, now_ms())) {
    note_use(RecordUse::Kind::read, sort_key, entry->expires_ms);
    return entry;
  }
  expire(*entry);
  return std::nullopt;
}

RegisterEntry Draft::at(std::size_t index) {
  note_lookup();
  return tree_.at(index);
}

std::size_t Draft::position(BytesView sort_key) {
  note_lookup();
  if (probes_ && is_stuck()) tree_.probe(sort_key);
  return tree_.position(sort_key);
}

void Draft::put(BytesView sort_key, BytesView value, std::uint64_t expires_ms, BytesView owns) {
  const RegisterEntry entry{
      .sort_key = sort_key, .expires_ms = expires_ms, .value = value, .owns = owns};
  put(std::span(&entry, 1));
}

void Draft::put(std::span<const RegisterEntry> entries) {
  SmallVector<RegisterEntry, 1> kept;
  for (const RegisterEntry& entry : entries) {
    if (entry.sort_key.size() + entry.value.size() > limits::register_bytes) {
      pages_.refuse({.code = ErrorCode::too_large,
                     .message = "a record of a linearizable bucket may have at most " +
                                std::to_string(limits::register_bytes) + " bytes"});
    }
    if (probes_ && is_stuck()) tree_.probe(entry.sort_key);
    if (is_stuck()) return;
    kept.push_back({.sort_key = pages_.keep(entry.sort_key),
                    .revision = next_revision(),
                    .expires_ms = entry.expires_ms,
                    .value = pages_.keep(entry.value),
                    .owns = pages_.keep(entry.owns)});
  }
  tree_.put(std::span<const RegisterEntry>(kept.data(), kept.size()));
  for (const RegisterEntry& entry : entries) {
    note_use(RecordUse::Kind::write, entry.sort_key, entry.expires_ms);
    note_write();
    if (!keeps_journal()) continue;
    ByteWriter written = begin_entry(journal_, Write::put);
    written.sized(entry.sort_key);
    written.varint(entry.expires_ms);
    written.sized(entry.value);
    written.sized(entry.owns);
  }
}

bool Draft::remove(BytesView sort_key) {
  if (!get(sort_key)) return false;
  note_use(RecordUse::Kind::removal, sort_key, 0);
  erase(sort_key, Bytes(sort_key) + '\0');
  return true;
}

void Draft::remove_range(BytesView from, BytesView to) {
  const std::size_t first = position(from);
  if (first < position(to)) erase(from, to);
}

void Draft::remove_range(const SortKeyRange& keys) {
  check(home_ == nullptr && !is_large_, "a journal cannot describe a range with an open end");
  tree_.remove(keys);
  note_write();
}

void Draft::clear() {
  if (size() == 0) return;
  tree_.clear();
  note_write();
  if (keeps_journal()) begin_entry(journal_, Write::clear);
}

void Draft::erase(BytesView from, BytesView to) {
  tree_.remove(from, to);
  note_write();
  if (!keeps_journal()) return;
  ByteWriter entry = begin_entry(journal_, Write::erase);
  entry.sized(from);
  entry.sized(to);
}

void Draft::replay(BytesView journal, std::uint64_t revision) {
  ByteReader reader(journal);
  while (reader.ok() && reader.left() > 0 && !is_stuck()) {
    const auto kind = static_cast<Write>(reader.u8());
    if (kind == Write::put) {
      tree_.put({.sort_key = reader.sized(),
                 .revision = revision,
                 .expires_ms = reader.varint(),
                 .value = reader.sized(),
                 .owns = reader.sized()});
    } else if (kind == Write::erase) {
      const BytesView from = reader.sized();
      tree_.remove(from, reader.sized());
    } else if (kind == Write::clear) {
      tree_.clear();
    } else if (kind == Write::root) {
      auto root = decode_register({}, reader.sized());
      const auto& lock = marks().lock;
      if (root && lock && lock->staged_after) pages_.graft(*std::move(root), *lock->staged_after);
      tree_.forget_position();
    } else {
      register_.revision = std::max(register_.revision, revision++);
    }
    is_stuck() ? tree_.undo() : pages_.finish();
    is_changed_ = true;
  }
}

bool Draft::is_flushing() const {
  return register_.flushes < flushes() && (!marks().lock || is_planted("flush passes locks"));
}

void Draft::apply_flush(std::size_t most_bytes) {
  if (!is_flushing() || is_stuck()) return;
  const Swept swept = remove_keys(tree_, pages_, most_bytes);
  tree_.forget_position();
  if (is_stuck()) return undo();
  swept == Swept::nothing ? undo() : note_write();
  finish();
  if (swept == Swept::part) return;
  register_.flushes = flushes();
  // A tree without full counts must store the stamp, or the cleanup would visit it for ever.
  const auto lacks_counts = [](const PageLink& link) { return link.counts.records < link.records; };
  is_changed_ = is_changed_ || std::ranges::any_of(pages_.root().links, lacks_counts);
}

Bytes Draft::journal_of_root(BytesView encoded) {
  Bytes journal;
  begin_entry(journal, Write::root).sized(encoded);
  begin_entry(journal, Write::finish);
  return journal;
}

void Draft::erase_dropped() {
  const bool is_staging = marks().lock && marks().lock->staged_after;
  if (!is_staging || is_planted("staged pages are erased")) pages_.erase_dropped();
}

TransactionMarks& Draft::change_marks() {
  is_changed_ = true;
  return register_.marks;
}

void Draft::expire(const RegisterEntry& entry) {
  erase(entry.sort_key, Bytes(entry.sort_key) + '\0');
  finish_expiry(entry);
}

std::optional<RegisterEntry> Draft::first_expired(const SortKeyRange& keys, bool descends) {
  note_lookup();
  return tree_.expired(now_ms(), keys, descends);
}

void Draft::expire_page(BytesView sort_key) {
  check(home_ == nullptr && !is_large_, "a journal cannot describe the expiry of a page");
  for (const RegisterEntry& entry : tree_.remove_expired(sort_key, now_ms())) finish_expiry(entry);
  note_write();
}

/// Removes the records that an expired record has owned, and counts that record.
void Draft::finish_expiry(const RegisterEntry& entry) {
  if (!entry.owns.empty()) remove_range(entry.owns, after_prefix(entry.owns));
  if (!is_stuck()) ++expired_;
}

std::uint64_t Draft::now_ms() const {
  return static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(now_.time_since_epoch()).count());
}

std::uint64_t Draft::next_revision() const {
  return std::max(register_.revision, revision_base_ + floor_) + 1;
}

bool Draft::is_changed() const {
  return is_changed_ || has_written_ || outcomes_.has_news();
}

Result<void> Draft::check_change(std::size_t reply_bytes) const {
  if (pages_.error()) return std::unexpected(*pages_.error());
  if (no_room_ != nullptr && pages_.has_grown()) return std::unexpected(*no_room_);
  if (is_large_ || pages_.change_bytes() + reply_bytes <= limits::register_change_bytes) return {};
  return fail(ErrorCode::too_large, "one change may touch at most " +
                                        std::to_string(limits::register_change_bytes) +
                                        " bytes of a partition key; make several smaller ones");
}

void Draft::finish() {
  wanted_ = 0;
  pages_.finish();
  if (!std::exchange(has_written_, false)) return;
  register_.revision = next_revision();
  is_changed_ = true;
  if (keeps_journal()) begin_entry(journal_, Write::finish);
  finished_journal_ = journal_.size();
}

void Draft::undo() {
  tree_.undo();
  journal_.resize(finished_journal_);
  wanted_ = 0;
  has_written_ = false;
}

const Register& Draft::close(const Ballot& ballot) {
  register_.accepted = ballot;
  register_.promised = {};
  pages_.move_into(register_);
  return register_;
}

}  // namespace coterie::registers
