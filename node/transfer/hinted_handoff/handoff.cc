#include "node/transfer/hinted_handoff/handoff.h"

#include <algorithm>
#include <set>
#include <span>
#include <utility>

#include "base/planted.h"
#include "node/transfer/hinted_handoff/missed_writes.h"

namespace coterie::transfer {
namespace {

/// The delay between storing a new hint and sending its record. The owner has just missed a write,
/// so it is probably still unreachable, and more hints may follow.
constexpr auto first_wait = std::chrono::milliseconds(100);
/// The retry delay after the store has returned an error.
constexpr auto store_wait = std::chrono::seconds(1);

}  // namespace

Handoff::Handoff(const Environment& environment, const Options& options, Random random)
    : env_(environment),
      options_(options),
      book_(env_.store, options.book),
      replay_({.clock = env_.clock,
               .alarm = alarm_,
               .book = book_,
               .records = env_.records,
               .port = env_.port,
               .log = env_.log},
              {.self = options.self,
               .bytes_a_second = options.bytes_a_second,
               .window = options.window},
              random),
      age_checked_at_(env_.clock.now()) {
  const auto paused = env_.store.get(Space::meta, pause_key());
  replay_.set_paused(paused && *paused);
  env_.records.on_kept([this] { alarm_.set(env_.clock.now() + first_wait); });
  alarm_.set(env_.clock.now());
}

Handoff::~Handoff() {
  env_.records.on_kept({});
}

void Handoff::tend_hints() {
  const Instant now = env_.clock.now();
  const bool was_counted = is_counted();
  if (book_.has_work()) alarm_.set(book_.work() ? now : now + store_wait);
  if (env_.records.has_work()) {
    alarm_.set(env_.records.work(env_.clock.wall_now()) ? now : now + store_wait);
  }
  if (!was_counted && is_counted()) forget_moved(nullptr);
}

void Handoff::run() {
  const Instant now = env_.clock.now();
  std::vector<Wanted> pages;
  if (book_.has_work()) pages.push_back(book_.next_page());
  if (env_.records.has_work()) pages.push_back(env_.records.next_page());
  if (!walker_.is_reading_ahead()) walker_.read_ahead(std::move(pages), [this] { tend_hints(); });
  if (!is_counted()) return;
  if (is_planted("aged hint")) {
    env_.records.drop_older_than(env_.clock.wall_now() - options_.book.age);
  }
  if (now - age_checked_at_ >= limits::hint_age_check) {
    age_checked_at_ = now;
    book_.check_age(env_.clock.wall_now());
  }
  tell_of_marks();
  replay_.run(now);
  if (!replay_.is_idle()) alarm_.set(now + limits::hint_age_check);
}

void Handoff::on_view(std::shared_ptr<const Epoch> epoch) {
  const auto before = std::exchange(epoch_, std::move(epoch));
  const bool is_new = epoch_ != before;
  replay_.set_epoch(epoch_);
  book_.let_marks_keep_age(epoch_ != nullptr && epoch_->sites().size() > 1);
  if (is_new && is_counted()) forget_moved(before.get());
  alarm_.set(env_.clock.now());
}

/// Drops a hint or mark if this node or the target (the node that missed the writes) no longer owns
/// the partition. No write is lost, because the new owner's copy is compared with all others
/// (Upkeep::on_gained()).
///
/// Hints that contain records were counted towards W, so they are never dropped here. If their
/// target is no longer an owner, they are readdressed to a current owner.
void Handoff::forget_moved(const Epoch* before) {
  if (epoch_ == nullptr) return;
  pass_on_missed_writes(book_, before, *epoch_, options_.self);
  for (const auto& [target, groups] : book_.counts().targets()) {
    for (const auto& [partition, tally] : groups) {
      if (are_owners(target, partition)) continue;
      forgotten_ += tally.hints;
      book_.forget(target, partition);
    }
  }
  for (const auto& [target, groups] : env_.records.counts().targets()) {
    for (const auto& [partition, tally] : groups) {
      if (epoch_->holds(target, partition)) continue;
      if (const auto other = successor(partition, before)) {
        env_.records.move(target, partition, *other);
      }
    }
  }
  for (const auto& mark : book_.marks().list()) {
    if (!are_owners(mark.target, mark.partition)) book_.marks().clear(mark);
  }
}

/// Returns true if both the target and this node hold the partition.
bool Handoff::are_owners(NodeId target, PartitionId partition) const {
  return epoch_->holds(target, partition) && epoch_->holds(options_.self, partition);
}

/// Chooses the owner that gets the hints which were meant for a former owner. Prefers a node that
/// did not own the partition in the epoch `before`. If there is no such node, or if `before` is
/// null, returns any owner except this node.
std::optional<NodeId> Handoff::successor(PartitionId partition, const Epoch* before) const {
  std::optional<NodeId> out;
  for (const auto owner : epoch_->owners(partition)) {
    if (owner == options_.self) continue;
    if (before != nullptr && !before->owns(owner, partition)) return owner;
    if (!out) out = owner;
  }
  return out;
}

void Handoff::tell_of_marks() {
  const std::size_t marks = book_.marks_for_hints();
  if (marks > marks_told_) {
    env_.log.warn("handoff",
                  std::to_string(marks - marks_told_) +
                      " partitions of other nodes must be compared by anti-entropy, because this "
                      "node dropped hints that were too many, too old or cancelled");
  }
  marks_told_ = marks;
  const auto last = book_.marks().last_serial();
  if (std::exchange(last_mark_told_, last) != last && env_.on_marks) env_.on_marks();
}

void Handoff::mark(PartitionId partition, NodeId target, std::optional<Duration> age) {
  const auto back = std::chrono::ceil<std::chrono::milliseconds>(age.value_or(Duration()));
  book_.marks().add(partition, target, env_.clock.wall_now() - back, age.has_value());
  alarm_.set(env_.clock.now());
}

void Handoff::leave(PartitionId partition, BytesView key, NodeId target, Duration age) {
  // The owners may have changed while the put was in flight. A hint is then unnecessary, because
  // anti-entropy compares the new owner's copy with all others anyway.
  if (epoch_ != nullptr && !are_owners(target, partition)) {
    ++forgotten_;
    return;
  }
  replay_.note_missed_again({.target = target, .partition = partition, .key = key});
  book_.leave(target, partition, key,
              env_.clock.wall_now() - std::chrono::ceil<std::chrono::milliseconds>(age));
  alarm_.set(env_.clock.now() + first_wait);
}

bool Handoff::discard(const Bytes& hint) {
  if (!is_counted()) return false;
  if (const auto parts = *decode_hint_key(hint); parts.kind == HintKind::strict) {
    book_.erase(parts.target, parts.partition, parts.key);
  } else {
    env_.records.erase(hint, RecordHints::Why::outdated);
  }
  return true;
}

void Handoff::pause() {
  replay_.set_paused(true);
  keep_pause(encode_since(env_.clock.wall_now()));
}

void Handoff::resume() {
  replay_.set_paused(false);
  keep_pause({});
  alarm_.set(env_.clock.now());
}

void Handoff::keep_pause(std::optional<Bytes> since) {
  Write write{.space = Space::meta, .key = pause_key(), .value = std::move(since)};
  if (const auto kept = env_.store.append(std::span(&write, 1)); !kept) {
    env_.log.warn("handoff",
                  "the order to pause or resume the handoff could not be stored and will be "
                  "forgotten at a restart: " +
                      kept.error().message);
  }
  env_.store.request_sync();
}

std::uint64_t Handoff::cancel(NodeId target) {
  const auto groups = book_.counts().targets().find(target);
  if (groups == book_.counts().targets().end()) return 0;
  const std::uint64_t hints = book_.counts().of(target).hints;
  for (const auto& [partition, tally] : groups->second) {
    book_.give_up(target, partition, env_.clock.wall_now());
  }
  alarm_.set(env_.clock.now());
  return hints;
}

std::uint64_t HandoffStatus::hints() const {
  std::uint64_t count = 0;
  for (const auto& target : targets) count += target.hints;
  return count;
}

std::uint64_t HandoffStatus::hints(HintKind kind) const {
  std::uint64_t count = 0;
  for (const auto& target : targets) count += target.kind == kind ? target.hints : 0;
  return count;
}

WallTime Handoff::unconfirmed_since() const {
  WallTime out = WallTime::max();
  for (const auto& [partition, since] : missed_by_other_sites(book_, *epoch_, options_.self)) {
    out = std::min(out, since);
  }
  return out;
}

HandoffStatus Handoff::status() const {
  HandoffStatus out;
  out.is_paused = replay_.is_paused();
  out.replayed = replay_.counters().replayed;
  out.replayed_bytes = replay_.counters().replayed_bytes;
  out.failures = replay_.counters().failures;
  out.forgotten = forgotten_ + replay_.counters().forgotten;
  out.book = book_.counters();
  out.records = env_.records.counters();
  out.needs_repair = book_.marks().size();
  std::set<PartitionId> marked;
  for (const auto& mark : book_.marks().list()) {
    marked.insert(mark.partition);
    out.marked_since = std::min(out.marked_since, mark.since);
  }
  out.marked_partitions = marked.size();
  const Instant now = env_.clock.now();
  std::set<NodeId> targets;
  for (const auto& [target, groups] : book_.counts().targets()) targets.insert(target);
  for (const auto& [target, groups] : env_.records.counts().targets()) targets.insert(target);
  for (const auto target : targets) {
    for (const auto kind : {HintKind::strict, HintKind::record}) {
      auto entry = status_of(target, kind, now);
      if (entry.hints > 0) out.targets.push_back(std::move(entry));
    }
  }
  return out;
}

HandoffStatus::Target Handoff::status_of(NodeId target, HintKind kind, Instant now) const {
  using State = HandoffStatus::State;
  const bool is_strict = kind == HintKind::strict;
  const auto tally = is_strict ? book_.counts().of(target) : env_.records.counts().of(target);
  HandoffStatus::Target entry{.target = target,
                              .kind = kind,
                              .hints = tally.hints,
                              .bytes = tally.bytes,
                              .oldest = tally.oldest};
  const HandoffStream* stream = replay_.stream_to(target);
  const auto reach = env_.port.reach(target);
  if (stream != nullptr) {
    const auto& meter = is_strict ? stream->rate : stream->record_rate;
    const auto rate = meter.last_second(now);
    entry.hints_a_second = rate.count;
    entry.bytes_a_second = rate.bytes;
  }
  if (!is_counted()) {
    entry.state = State::counting;
    entry.why = "this node has just started and still counts its hints";
  } else if (replay_.is_paused()) {
    entry.state = State::paused;
    entry.why = "paused by an operator";
  } else if (reach == HandoffPort::Reach::away) {
    entry.state = State::away;
    entry.why = "the target does not run or cannot be reached";
  } else if (reach == HandoffPort::Reach::unreachable) {
    entry.state = State::unreachable;
    entry.why = "the target runs, but its peer port cannot be reached";
  } else if (stream != nullptr && stream->is_refused()) {
    entry.state = State::refused;
    entry.why = stream->why;
  }
  return entry;
}

}  // namespace coterie::transfer
