#include "node/feed/note_logs.h"

#include <algorithm>
#include <span>
#include <utility>

#include "base/hash.h"
#include "base/limits.h"
#include "base/wire/feed_limits.h"
#include "storage/records/key.h"
#include "storage/records/record.h"
#include "storage/walker.h"

namespace coterie::feed {
namespace {

/// About the space that a note takes in the table, besides the key of its record.
constexpr std::size_t note_overhead_bytes = 72;

std::uint64_t milliseconds_in(WallTime time) {
  return static_cast<std::uint64_t>(time.time_since_epoch().count());
}

Write write_of_head(std::uint64_t log, const LogHead& head) {
  Write write{.space = Space::hints, .key = note_key({.log = log}), .frees_room = true};
  write.value = encode_head(write.key, head);
  return write;
}

Wanted notes_from(NoteName first, std::size_t count) {
  return {.space = Space::hints,
          .key = note_key(first),
          .to = note_key({.log = first.log, .number = UINT64_MAX}),
          .records = count};
}

Result<void> visit(const Store& store, const Wanted& notes, const Store::Visitor& visitor) {
  return store.scan(notes.space, notes.key, notes.to, visitor);
}

}  // namespace

void NoteLogs::set_epoch(std::shared_ptr<const Epoch> epoch) {
  const bool is_start = epoch_ == nullptr;
  epoch_ = std::move(epoch);
  if (is_start) load(*epoch_);
  std::erase_if(logs_, [this](const auto& entry) {
    const Bucket* bucket = epoch_->bucket(entry.first);
    const bool has_ended = bucket == nullptr || bucket->feed.since != entry.second.head.since;
    if (has_ended) ended_.push_back({.log = entry.second.id});
    return has_ended;
  });
  for (const Bucket& bucket : epoch_->buckets()) {
    if (!logs_.contains(bucket.id)) begin_log(bucket, Origin::first);
  }
}

/// Finds the logs of the last run. A log that may lack notes ends, and a new one takes its place.
void NoteLogs::load(const Epoch& epoch) {
  const auto is_held = [&](PartitionId partition) { return epoch.holds(options_.self, partition); };
  std::vector<Write> erasures;
  const auto take_loss = [&](BytesView key, BytesView /*value*/) {
    erasures.push_back({.space = Space::meta, .key = Bytes(key)});
    return true;
  };
  bool is_damaged =
      !store_.scan(Space::meta, lost_hints_key, Bytes(lost_hints_key) + '\xff', take_loss) ||
      !erasures.empty() || std::ranges::any_of(store_.status().damaged, is_held);
  bool has_stored_any = false;
  std::vector<Log> found;
  for (Bytes from = note_key({}); !from.empty();) {
    const auto take_head = [&](BytesView key, BytesView value) {
      const NoteName name = name_in(key);
      const auto head = name.number == 0 ? decode_head(key, value) : std::nullopt;
      if (head) found.push_back({.id = name.log, .head = *head});
      if (!head) ended_.push_back(name);
      is_damaged = is_damaged || (!head && name.number == 0);
      has_stored_any = true;
      from = note_key({.log = name.log, .number = UINT64_MAX}) + '\0';
      return false;
    };
    if (!store_.scan(Space::hints, std::exchange(from, {}), notes_end, take_head)) {
      is_damaged = has_stored_any = true;
    }
  }
  std::vector<BucketId> broken;
  for (Log& log : found) {
    const Bucket* bucket = epoch.bucket(log.head.bucket);
    const bool is_current = bucket != nullptr && bucket->feed.since == log.head.since;
    // After a power loss, such a bucket may lack records that a reader has already got.
    const bool is_in_doubt = is_current && bucket->durability == Durability::interval &&
                             log.head.power_loss != options_.power_loss;
    const auto last = is_current && !is_damaged && !is_in_doubt ? find_last(log) : std::nullopt;
    log.last = last.value_or(Mark{});
    if (last && logs_.emplace(log.head.bucket, log).second) continue;
    ended_.push_back({.log = log.id});
    if (is_current) broken.push_back(log.head.bucket);
  }
  for (const Bucket& bucket : epoch.buckets()) {
    if (is_damaged || std::ranges::count(broken, bucket.id) != 0) {
      begin_log(bucket, has_stored_any ? Origin::broken : Origin::wiped);
    }
  }
  if (!erasures.empty()) (void)store_.append(erasures);
}

/// Notes are numbered without holes, so a binary search finds the last one.
std::optional<Mark> NoteLogs::find_last(const Log& log) const {
  std::uint64_t number = log.head.dropped.number;
  for (std::uint64_t step = 1ULL << 40; step > 0; step /= 2) {
    const auto stored = store_.read(Space::hints, note_key({log.id, number + step}));
    if (!stored) return std::nullopt;
    if (stored->value) number += step;
  }
  if (number == log.head.dropped.number) return log.head.dropped;
  const auto last = note_at({log.id, number});
  return last ? std::optional(last->mark) : std::nullopt;
}

std::optional<StoredNote> NoteLogs::note_at(NoteName name) const {
  const Bytes key = note_key(name);
  const auto stored = store_.read(Space::hints, key);
  return stored && stored->value ? decode_note(key, *stored->value) : std::nullopt;
}

void NoteLogs::begin_log(const Bucket& bucket, Origin origin) {
  if (!bucket.has_feed() || bucket.is_staging()) return;
  if (const auto old = logs_.find(bucket.id); old != logs_.end()) {
    ended_.push_back({.log = old->second.id});
  }
  const Bytes name = note_key({.log = bucket.id.value, .number = bucket.feed.since});
  const Log log{.id = hash64(name, options_.stamp) | 1,
                .head = {.bucket = bucket.id,
                         .since = bucket.feed.since,
                         .origin = origin,
                         .power_loss = options_.power_loss}};
  // The heads of ended logs go in the same append, so that no start finds two logs of one feed.
  std::vector<Write> writes = {write_of_head(log.id, log.head)};
  for (const NoteName& ended : ended_) {
    writes.push_back({.space = Space::hints, .key = note_key({.log = ended.log})});
  }
  // If this fails, the next start finds no head. It begins another log, which readers notice.
  (void)store_.append(writes);
  logs_[bucket.id] = log;
}

std::size_t NoteLogs::draft(std::vector<Write>& writes) {
  drafted_log_ = nullptr;
  if (logs_.empty()) return 1;
  // A Paxos promise changes no record. It is stored with the same leaf hash as before.
  const bool is_change =
      writes[0].old_leaf_hash != writes[0].new_leaf_hash || writes[0].replaces_damaged;
  auto parts = decode_key(writes[0].key);
  const auto found = parts && is_change ? logs_.find(parts->bucket) : logs_.end();
  if (found == logs_.end()) return 1;

  RegisterChanges changes;
  const BytesView record = writes[0].value ? BytesView(*writes[0].value) : BytesView();
  const std::uint64_t digest = record.empty() ? 0 : digest_of_encoded(record);
  const bool is_register = epoch_->bucket(parts->bucket)->is_linearizable();
  if (is_register) {
    changes = changed_records(writes[0].key, record, records_in_store(store_), last_root_);
  }
  const std::size_t count = is_register ? changes.records.size() : 1;
  if (writes.size() <= count) {
    writes.resize(count + 1);
    parts = decode_key(writes[0].key);  // the key may have moved
  }
  StoredNote stored{
      .mark = found->second.last,
      .time_ms = milliseconds_in(clock_.wall_now()),
      .partition = epoch_->partition(parts->token),
      .note = {
          .partition_key = parts->partition_key, .digest = digest, .revision = changes.revision}};
  stored.mark.stamp = options_.stamp;
  for (std::size_t i = 0; i < count; ++i) {
    stored.note.sort_key = is_register ? BytesView(changes.records[i].sort_key) : parts->sort_key;
    stored.note.flags = is_register ? changes.records[i].flags : 0;
    stored.mark.number += 1;
    stored.mark.bytes +=
        note_overhead_bytes + parts->partition_key.size() + stored.note.sort_key.size();
    Write& write = writes[i + 1];
    write.space = Space::hints;
    write.frees_room = true;  // a store that takes the record takes its notes, too
    write_note_key(write.key, {found->second.id, stored.mark.number});
    write_note(write.value ? *write.value : write.value.emplace(), write.key, stored);
  }
  if (count > 0) drafted_log_ = &found->second;
  drafted_ = stored.mark;
  return count + 1;
}

void NoteLogs::confirm() {
  if (drafted_log_ == nullptr) return;
  std::exchange(drafted_log_, nullptr)->last = drafted_;
  if (on_note_) on_note_();
}

const NoteLogs::Log* NoteLogs::log_for(const wire::Notes& asked) const {
  const auto found = logs_.find(asked.bucket);
  return found != logs_.end() && found->second.head.since == asked.since ? &found->second : nullptr;
}

bool NoteLogs::is_at_end(const wire::Notes& asked) const {
  const Log* log = log_for(asked);
  return log != nullptr && !asked.skips_all &&
         asked.after == wire::NotePlace{log->id, log->last.number, log->last.stamp};
}

Wanted NoteLogs::wanted_by(const wire::Notes& asked) const {
  const Log* log = log_for(asked);
  if (log == nullptr || asked.skips_all) return notes_from({}, 1);
  const std::uint64_t after = asked.after.log == log->id ? asked.after.number : 0;
  return notes_from({log->id, std::max(after, log->head.dropped.number)},
                    limits::feed_notes_examined);
}

/// Returns the note after which the answer begins, and says in `reply` whether notes are missing.
Mark NoteLogs::start_of(const Log& log, const wire::Notes& asked, wire::NotesReply& reply) const {
  if (asked.skips_all) return log.last;
  const Mark& dropped = log.head.dropped;
  const wire::NotePlace& after = asked.after;
  if (after.log != log.id) {
    reply.has_lost = after.log != 0 || log.head.origin == Origin::wiped;
    reply.has_skipped = log.head.origin == Origin::broken || dropped.number != 0;
    return dropped;
  }
  for (const Mark& known : {dropped, log.last}) {
    if (after.number == known.number && after.stamp == known.stamp) return known;
  }
  const bool is_kept = after.number > dropped.number && after.number <= log.last.number;
  const auto known = is_kept ? note_at({log.id, after.number}) : std::nullopt;
  if (known && known->mark.stamp == after.stamp) return known->mark;
  reply.has_skipped = true;
  // If the note is damaged, go on after it. From the oldest note, the reader would meet it again.
  return is_kept && !known ? Mark{.number = after.number} : dropped;
}

Result<void> NoteLogs::read(const wire::Notes& asked, Page& out) const {
  const Log* log = log_for(asked);
  if (log == nullptr) return fail(ErrorCode::unknown_bucket, "this node does not know the feed");
  wire::NotesReply& reply = out.reply;
  Mark reached = start_of(*log, asked, reply);
  std::size_t examined = 0;
  std::size_t bytes = 0;
  const auto take = [&](BytesView key, BytesView value) {
    const auto stored = decode_note(key, out.values.emplace_back(value));
    const std::uint64_t number = name_in(key).number;
    if (!stored || number != reached.number + 1) reply.has_skipped = true;
    reached = stored ? stored->mark : Mark{.number = number};
    if (stored && stored->partition.value >= asked.first_partition &&
        stored->partition.value < asked.end_partition) {
      reply.notes.push_back(stored->note);
      bytes += value.size();
    } else {
      out.values.pop_back();
    }
    return ++examined < limits::feed_notes_examined &&
           reply.notes.size() < limits::scan_page_records && bytes < limits::scan_page_bytes;
  };
  if (auto done = visit(store_, notes_from({log->id, reached.number + 1}, 0), take); !done) {
    return done;
  }
  if (reached.number == log->last.number) reached = log->last;
  reply.reached = {.log = log->id, .number = reached.number, .stamp = reached.stamp};
  reply.last = log->last.number;
  reply.epoch = epoch_->number();
  return {};
}

Unread NoteLogs::unread(const wire::Notes& asked) const {
  const Log* log = log_for(asked);
  if (log == nullptr || asked.skips_all || is_at_end(asked)) return {};
  wire::NotesReply reply;
  std::optional<WallTime> out;
  std::size_t examined = 0;
  const auto take = [&](BytesView key, BytesView value) {
    const auto stored = decode_note(key, value);
    if (!stored) return ++examined < limits::feed_notes_examined;
    const std::uint32_t partition = stored->partition.value;
    // If the reader's first note is far ahead, the last one examined gives a bound.
    if (++examined == limits::feed_notes_examined ||
        (partition >= asked.first_partition && partition < asked.end_partition)) {
      out = WallTime(std::chrono::milliseconds(stored->time_ms));
    }
    return !out;
  };
  (void)visit(store_, notes_from({log->id, start_of(*log, asked, reply).number + 1}, 0), take);
  return {.oldest = out, .has_dropped = reply.has_skipped};
}

std::vector<NoteLogs::Status> NoteLogs::status() const {
  std::vector<Status> out;
  for (const auto& [bucket, log] : logs_) {
    out.push_back({.bucket = bucket,
                   .notes = log.last.number - log.head.dropped.number,
                   .bytes = log.bytes(),
                   .dropped_early = log.dropped_early});
  }
  return out;
}

std::uint64_t NoteLogs::bytes() const {
  std::uint64_t total = 0;
  for (const auto& [bucket, log] : logs_) total += log.bytes();
  return total;
}

Wanted NoteLogs::wanted_by_trim() const {
  if (!ended_.empty()) return notes_from(ended_.back(), limits::batch_writes);
  const auto next = logs_.lower_bound(next_to_trim_);
  if (next == logs_.end()) return notes_from({}, 1);
  return notes_from({next->second.id, next->second.head.dropped.number + 1}, limits::batch_writes);
}

Result<bool> NoteLogs::trim(std::uint64_t room_bytes, WallTime trusted_until) {
  if (!ended_.empty()) return erase_ended();
  const auto next = logs_.lower_bound(next_to_trim_);
  if (next == logs_.end()) {
    next_to_trim_ = {};
    return false;
  }
  Log& log = next->second;
  const bool is_largest = std::ranges::none_of(
      logs_, [&](const auto& other) { return other.second.bytes() > log.bytes(); });
  const std::uint64_t excess = bytes() - std::min(bytes(), room_bytes);
  // Each log gets its turn. While one of them has more to drop, the next round follows at once.
  next_to_trim_ = BucketId{next->first.value + 1};
  auto has_more = trim(log, is_largest ? excess : 0, std::min(clock_.wall_now(), trusted_until));
  if (!has_more) return has_more;
  is_behind_ = is_behind_ || *has_more || excess > 0;
  if (std::next(next) != logs_.end()) return true;
  next_to_trim_ = {};
  return std::exchange(is_behind_, false);
}

/// Returns true if the batch was full.
Result<bool> NoteLogs::trim(Log& log, std::uint64_t excess_bytes, WallTime now) {
  const std::chrono::seconds keep = epoch_->bucket(log.head.bucket)->feed.keep;
  const std::uint64_t kept_from_ms = milliseconds_in(std::max<WallTime>(now - keep, WallTime()));
  LogHead head = log.head;
  std::uint64_t early = 0;
  std::vector<Write> writes;
  const auto take = [&](BytesView key, BytesView value) {
    const auto stored = decode_note(key, value);
    const bool is_young = stored && stored->time_ms >= kept_from_ms;
    if (is_young && head.dropped.bytes - log.head.dropped.bytes >= excess_bytes) {
      return Visit::stop_before;
    }
    early += is_young ? 1 : 0;
    head.dropped = stored ? stored->mark : Mark{name_in(key).number, 0, head.dropped.bytes};
    writes.push_back({.space = Space::hints, .key = Bytes(key)});
    return Visit::go_on;
  };
  const Wanted page = notes_from({log.id, head.dropped.number + 1}, limits::batch_writes);
  if (auto done = walk_page(store_, page, take); !done) return std::unexpected(done.error());
  if (writes.empty()) return false;
  if (head.dropped.number == log.last.number) head.dropped = log.last;
  writes.push_back(write_of_head(log.id, head));
  if (auto done = store_.append(writes); !done) return std::unexpected(done.error());
  log.head = head;
  log.dropped_early += early;
  return writes.size() > limits::batch_writes;
}

Result<bool> NoteLogs::erase_ended() {
  NoteName next = ended_.back();
  std::vector<Write> writes;
  const auto take = [&](BytesView key, BytesView /*value*/) {
    next.number = name_in(key).number;
    writes.push_back({.space = Space::hints, .key = Bytes(key)});
    return Visit::go_on;
  };
  const auto rest = walk_page(store_, notes_from(next, limits::batch_writes), take);
  if (!rest) return std::unexpected(rest.error());
  if (auto done = store_.append(writes); !done) return std::unexpected(done.error());
  if (writes.empty() && !rest->empty()) next.number = name_in(*rest).number;
  ended_.back() = next;
  if (rest->empty()) ended_.pop_back();
  return true;
}

}  // namespace coterie::feed
