#include "node/transfer/hinted_handoff/handoff.h"

#include <algorithm>
#include <set>
#include <span>
#include <utility>

namespace coterie::transfer {
namespace {

/// The delay between storing a new hint and sending its record. The owner has just missed a write,
/// so it is probably still unreachable, and more hints may follow.
constexpr auto first_wait = std::chrono::milliseconds(100);
/// While client requests are waiting, each byte sent counts as this many bytes against the rate
/// limit, which slows handoff down.
constexpr std::uint64_t busy_cost = 8;
/// The retry delay after the store has returned an error.
constexpr auto store_wait = std::chrono::seconds(1);

}  // namespace

Handoff::Handoff(const Environment& environment, const Options& options, Random random)
    : env_(environment),
      options_(options),
      random_(random),
      throttle_(std::max<std::uint64_t>(options.bytes_a_second, 1),
                options.bytes_a_second / burst_part),
      book_(env_.store, options.book),
      age_checked_at_(env_.clock.now()) {
  const auto paused = env_.store.get(Space::meta, pause_key());
  is_paused_ = paused && *paused;
  env_.records.on_kept([this] { wake_at(env_.clock.now() + first_wait); });
  wake_at(env_.clock.now());
}

Handoff::~Handoff() {
  env_.records.on_kept({});
  env_.timers.cancel(timer_);
}

void Handoff::wake_at(Instant when) {
  if (wake_at_ && *wake_at_ <= when) return;
  env_.timers.cancel(timer_);
  wake_at_ = when;
  timer_ = env_.timers.start(std::max(Duration{0}, when - env_.clock.now()), [this] {
    wake_at_.reset();
    run();
  });
}

void Handoff::charge(Instant now, std::size_t bytes) {
  (void)throttle_.take(now, env_.port.is_busy() ? bytes * busy_cost : bytes);
}

void Handoff::run() {
  const Instant now = env_.clock.now();
  if (book_.has_work()) {
    const bool was_counted = book_.is_counted();
    const auto worked = book_.work();
    wake_at(worked ? now : now + store_wait);
    if (!was_counted && book_.is_counted() && env_.records.is_counted()) forget_moved(nullptr);
  }
  if (env_.records.has_work()) {
    const bool was_counted = env_.records.is_counted();
    const auto worked = env_.records.work(env_.clock.wall_now());
    wake_at(worked ? now : now + store_wait);
    if (!was_counted && env_.records.is_counted() && book_.is_counted()) forget_moved(nullptr);
  }
  if (!book_.is_counted() || !env_.records.is_counted()) return;
#ifdef COTERIE_PLANT_AGED_HINT  // A deliberately planted bug that a test must detect.
  env_.records.drop_older_than(env_.clock.wall_now() - options_.book.age);
#endif
  if (now - age_checked_at_ >= limits::hint_age_check) {
    age_checked_at_ = now;
    book_.check_age(env_.clock.wall_now());
  }
  tell_of_marks();
  for (const auto& [target, groups] : book_.counts().targets()) streams_.try_emplace(target);
  for (const auto& [target, groups] : env_.records.counts().targets()) streams_.try_emplace(target);
  for (auto at = streams_.begin(); at != streams_.end();) {
    const auto next = std::next(at);
    replay(at->first, at->second, now);
    const bool is_done = at->second.in_flight.empty() && !has_hints(at->first);
    if (is_done && at->second.replayed > 0) {
      env_.log.info("handoff", "node " + short_name(at->first) + " received " +
                                   std::to_string(at->second.replayed) +
                                   " records from this node that it had missed");
    }
    if (is_done) streams_.erase(at);
    at = next;
  }
  if (!streams_.empty()) wake_at(now + limits::hint_age_check);
}

bool Handoff::has_hints(NodeId target) const {
  return book_.counts().targets().contains(target) ||
         env_.records.counts().targets().contains(target);
}

void Handoff::on_view(std::shared_ptr<const Epoch> epoch) {
  const auto before = std::exchange(epoch_, std::move(epoch));
  const bool is_new = epoch_ != before;
  if (is_new && book_.is_counted() && env_.records.is_counted()) forget_moved(before.get());
  wake_at(env_.clock.now());
}

/// Drops a hint or mark if this node or the target (the node that missed the writes) no longer owns
/// the partition. No write is lost, because the new owner's copy is compared with all others
/// (Upkeep::on_gained()).
///
/// Hints that contain records were counted towards W, so they are never dropped here. If their
/// target is no longer an owner, they are readdressed to a current owner.
void Handoff::forget_moved(const Epoch* before) {
  for (const auto& [target, groups] : book_.counts().targets()) {
    for (const auto& [partition, tally] : groups) {
      if (epoch_ == nullptr || are_owners(target, partition)) continue;
      counts_.forgotten += tally.hints;
      book_.forget(target, partition);
    }
  }
  for (const auto& [target, groups] : env_.records.counts().targets()) {
    for (const auto& [partition, tally] : groups) {
      if (epoch_ == nullptr || epoch_->holds(target, partition)) continue;
      if (const auto other = successor(partition, before)) {
        env_.records.move(target, partition, *other);
      }
    }
  }
  if (epoch_ == nullptr) return;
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
  const std::size_t marks = book_.marks().size();
  if (marks > marks_told_) {
    env_.log.warn("handoff", std::to_string(marks) +
                                 " partitions of other nodes must be compared by anti-entropy, "
                                 "because this node dropped hints that were too many or too old");
  }
  marks_told_ = marks;
  const auto last = book_.marks().last_serial();
  if (std::exchange(last_mark_told_, last) != last && env_.on_marks) env_.on_marks();
}

void Handoff::mark(PartitionId partition, NodeId target) {
  const std::size_t before = book_.marks().size();
  book_.marks().add(partition, target, env_.clock.wall_now());
  // Handoff normally logs a warning about dropped hints when a copy gets marked for repair. No
  // hints were dropped here, so count this mark as already reported to avoid the warning.
  marks_told_ += book_.marks().size() - before;
  wake_at(env_.clock.now());
}

void Handoff::leave(PartitionId partition, BytesView key, NodeId target) {
  // The owners may have changed while the put was in flight. A hint is then unnecessary, because
  // anti-entropy compares the new owner's copy with all others anyway.
  if (epoch_ != nullptr && !are_owners(target, partition)) {
    ++counts_.forgotten;
    return;
  }
  if (const auto stream = streams_.find(target); stream != streams_.end()) {
    const auto sent = stream->second.in_flight.find(
        encode_hint_key({.target = target, .partition = partition, .key = key}));
    if (sent != stream->second.in_flight.end()) sent->second.is_needed_again = true;
  }
  book_.leave(target, partition, key, env_.clock.wall_now());
  wake_at(env_.clock.now() + first_wait);
}

void Handoff::pause() {
  is_paused_ = true;
  keep_pause(encode_since(env_.clock.wall_now()));
}

void Handoff::resume() {
  is_paused_ = false;
  keep_pause({});
  wake_at(env_.clock.now());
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
  wake_at(env_.clock.now());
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

HandoffStatus Handoff::status() const {
  HandoffStatus out = counts_;
  out.is_paused = is_paused_;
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
  const auto stream = streams_.find(target);
  const auto reach = env_.port.reach(target);
  if (stream != streams_.end()) {
    const auto& meter = is_strict ? stream->second.rate : stream->second.record_rate;
    const auto rate = meter.last_second(now);
    entry.hints_a_second = rate.count;
    entry.bytes_a_second = rate.bytes;
  }
  if (!book_.is_counted() || !env_.records.is_counted()) {
    entry.state = State::counting;
    entry.why = "this node has just started and still counts its hints";
  } else if (is_paused_) {
    entry.state = State::paused;
    entry.why = "paused by an operator";
  } else if (reach == HandoffPort::Reach::away) {
    entry.state = State::away;
    entry.why = "the target does not run or cannot be reached";
  } else if (reach == HandoffPort::Reach::unreachable) {
    entry.state = State::unreachable;
    entry.why = "the target runs, but its peer door cannot be reached";
  } else if (stream != streams_.end() && stream->second.is_refused()) {
    entry.state = State::refused;
    entry.why = stream->second.why;
  }
  return entry;
}

}  // namespace coterie::transfer
