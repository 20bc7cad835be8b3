#include "node/transfer/hinted_handoff/handoff.h"

#include <algorithm>
#include <map>
#include <set>
#include <span>
#include <utility>

#include "base/planted.h"
#include "base/wire/feature_bits.h"
#include "base/wire/site_limits.h"
#include "node/transfer/hinted_handoff/missed_writes.h"
#include "ring/sites.h"
#include "ring/transition/entries.h"
#include "ring/transition/place_quorum.h"
#include "storage/records/key.h"
#include "storage/records/record.h"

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

constexpr std::size_t page_hints = 256;
/// The maximum number of hints that handoff examines per node in one turn of the loop.
constexpr std::size_t hints_a_turn = 256;
/// While clients are waiting, handoff divides its maximum number of records in flight by this
/// factor.
constexpr std::size_t yield_factor = 8;
/// After handoff has tried all hints for a node, it waits this long before it retries those that
/// remain.
constexpr auto pass_wait = std::chrono::milliseconds(20);
/// How long to wait before an unreachable target is tried again.
constexpr auto reach_wait = std::chrono::milliseconds(200);

/// A node of an earlier release never takes such a record. It must not hold up the other hints.
bool needs_large_frame(std::size_t bytes) {
  return bytes + frame_overhead_most > limits::frame_bytes;
}
constexpr const char* large_frame_refused = "the record is too large for the target at present";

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
  env_.records.on_kept([this] { alarm_.set(env_.clock.now() + first_wait); });
  alarm_.set(env_.clock.now());
}

Handoff::~Handoff() {
  env_.records.on_kept({});
}

void Handoff::charge(Instant now, std::size_t bytes) {
  (void)throttle_.take(now, env_.port.is_busy() ? bytes * busy_cost : bytes);
}

void Handoff::tend_hints() {
  const Instant now = env_.clock.now();
  if (book_.has_work()) {
    const bool was_counted = book_.is_counted();
    const auto worked = book_.work();
    alarm_.set(worked ? now : now + store_wait);
    if (!was_counted && book_.is_counted() && env_.records.is_counted()) forget_moved(nullptr);
  }
  if (env_.records.has_work()) {
    const bool was_counted = env_.records.is_counted();
    const auto worked = env_.records.work(env_.clock.wall_now());
    alarm_.set(worked ? now : now + store_wait);
    if (!was_counted && env_.records.is_counted() && book_.is_counted()) forget_moved(nullptr);
  }
}

void Handoff::run() {
  const Instant now = env_.clock.now();
  std::vector<Wanted> pages;
  if (book_.has_work()) pages.push_back(book_.next_page());
  if (env_.records.has_work()) pages.push_back(env_.records.next_page());
  if (!walker_.is_reading_ahead()) walker_.read_ahead(std::move(pages), [this] { tend_hints(); });
  if (!book_.is_counted() || !env_.records.is_counted()) return;
  if (is_planted("aged hint")) {
    env_.records.drop_older_than(env_.clock.wall_now() - options_.book.age);
  }
  if (now - age_checked_at_ >= limits::hint_age_check) {
    age_checked_at_ = now;
    book_.check_age(env_.clock.wall_now());
  }
  tell_of_marks();
  for (const auto& [target, groups] : book_.counts().targets()) streams_.try_emplace(target);
  for (const auto& [target, groups] : env_.records.counts().targets()) streams_.try_emplace(target);
  if (epoch_ != nullptr) share_far_window();
  for (auto at = streams_.begin(); at != streams_.end();) {
    const auto next = std::next(at);
    replay(at->first, at->second, now);
    const bool is_done = at->second.in_flight.empty() && !has_hints(at->first);
    if (is_done && at->second.replayed > 0) {
      env_.log.info("handoff", "node " + short_name(at->first) +
                                   (is_far(at->first) ? ", or a relay in its site," : "") +
                                   " received " + std::to_string(at->second.replayed) +
                                   " records from this node that it had missed");
    }
    if (is_done) streams_.erase(at);
    at = next;
  }
  if (!streams_.empty()) alarm_.set(now + limits::hint_age_check);
}

bool Handoff::has_hints(NodeId target) const {
  return book_.counts().targets().contains(target) ||
         env_.records.counts().targets().contains(target);
}

void Handoff::on_view(std::shared_ptr<const Epoch> epoch) {
  const auto before = std::exchange(epoch_, std::move(epoch));
  const bool is_new = epoch_ != before;
  book_.let_marks_keep_age(epoch_ != nullptr && epoch_->sites().size() > 1);
  if (is_new && book_.is_counted() && env_.records.is_counted()) forget_moved(before.get());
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
      counts_.forgotten += tally.hints;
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
    ++counts_.forgotten;
    return;
  }
  if (const auto stream = streams_.find(target); stream != streams_.end()) {
    const auto sent = stream->second.in_flight.find(
        encode_hint_key({.target = target, .partition = partition, .key = key}));
    if (sent != stream->second.in_flight.end()) sent->second.is_needed_again = true;
  }
  book_.leave(target, partition, key,
              env_.clock.wall_now() - std::chrono::ceil<std::chrono::milliseconds>(age));
  alarm_.set(env_.clock.now() + first_wait);
}

void Handoff::pause() {
  is_paused_ = true;
  keep_pause(encode_since(env_.clock.wall_now()));
}

void Handoff::resume() {
  is_paused_ = false;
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

bool Handoff::is_far(NodeId target) const {
  return are_apart(*epoch_, options_.self, target);
}

/// The targets in other sites share one limit. Those for which nothing is sent take no share.
void Handoff::share_far_window() {
  const auto far = std::ranges::count_if(streams_, [this](const auto& each) {
    return is_far(each.first) && (env_.port.reach(each.first) == HandoffPort::Reach::ready ||
                                  env_.records.counts().targets().contains(each.first));
  });
  far_window_ = std::min(
      options_.window * limits::far_window_factor,
      limits::far_hints_in_flight / static_cast<std::size_t>(std::max<std::ptrdiff_t>(far, 1)));
}

WallTime Handoff::unconfirmed_since() const {
  WallTime out = WallTime::max();
  for (const auto& [partition, since] : missed_by_other_sites(book_, *epoch_, options_.self)) {
    out = std::min(out, since);
  }
  return out;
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
    entry.why = "the target runs, but its peer port cannot be reached";
  } else if (stream != streams_.end() && stream->second.is_refused()) {
    entry.state = State::refused;
    entry.why = stream->second.why;
  }
  return entry;
}

void Handoff::replay(NodeId target, Stream& stream, Instant now) {
  if (is_blocked(target, stream, now)) return;
  const std::size_t most = is_far(target) ? far_window_ : options_.window;
  const std::size_t window =
      std::max<std::size_t>(1, env_.port.is_busy() ? most / yield_factor : most);
  for (std::size_t step = 0; stream.in_flight.size() < window; ++step) {
    if (stream.bytes_in_flight >= limits::handoff_window_bytes) return;
    if (step == hints_a_turn) return alarm_.set(now);
    if (const Instant ready = throttle_.ready(now); ready > now) return alarm_.set(ready);
    if (stream.queue.empty() && !fill(target, stream)) return end_pass(target, stream, now);
    send_next(target, stream, now);
    if (stream.retry_at > now) return alarm_.set(stream.retry_at);
  }
}

/// Returns true if nothing can be sent for this target now. Even if the target is unreachable,
/// hints that hold records may still be sent to other owners.
bool Handoff::is_blocked(NodeId target, Stream& stream, Instant now) {
  if (is_paused_ || epoch_ == nullptr) return true;
  const auto reach = env_.port.reach(target);
  const bool is_ready = reach == HandoffPort::Reach::ready;
  // The records in flight to another site may be those that left with the hints of a neighbour.
  const bool may_turn = stream.in_flight.empty() ||
                        (is_far(target) && !env_.records.counts().targets().contains(target));
  if (is_ready == stream.is_detour && may_turn) {
    // The target has just become reachable or unreachable. Restart from its first hint immediately,
    // ignoring any backoff from earlier failures.
    stream.is_detour = !is_ready;
    stream.retry_at = now;
    stream.failures = 0;
    begin_pass(stream);
  }
  if (!is_ready && !env_.records.counts().targets().contains(target)) {
    if (reach == HandoffPort::Reach::unreachable) alarm_.set(now + reach_wait);
    return true;
  }
  // The target's reachability has changed, but records sent earlier are still in flight. Handoff
  // continues when the last of them has been answered.
  if (is_ready == stream.is_detour) return true;
  if (now >= stream.retry_at) return false;
  alarm_.set(stream.retry_at);
  return true;
}

void Handoff::begin_pass(Stream& stream) {
  stream.kind = HintKind::record;
  stream.queue.clear();
  stream.cursor.clear();
  stream.refused.clear();
}

/// Reads the next hints for `target` into the queue. Returns false if there are no more hints to
/// read.
bool Handoff::fill(NodeId target, Stream& stream) {
  for (;;) {
    const bool is_strict = stream.kind == HintKind::strict;
    const auto page = is_strict ? book_.counts().page(target, stream.cursor, page_hints)
                                : env_.records.counts().page(target, stream.cursor, page_hints);
    if (!page) return false;
    if (page->empty()) {
      if (is_strict || stream.is_detour) return false;
      stream.kind = HintKind::strict;
      stream.cursor.clear();
      continue;
    }
    for (const auto& hint : *page) {
      const PartitionId partition = decode_hint_key(hint)->partition;
      if (stream.refused.contains(partition) ||
          (is_strict && book_.is_dropping(target, partition))) {
        stream.cursor = hints_of(stream.kind, target, partition).to;
        break;
      }
      stream.cursor = hint + '\0';
      if (!stream.in_flight.contains(hint)) stream.queue.push_back(hint);
    }
    if (!stream.queue.empty()) return true;
  }
}

void Handoff::end_pass(NodeId target, Stream& stream, Instant now) {
  // Some records are still in flight. Handoff continues when the target has answered the last one.
  if (!stream.in_flight.empty()) return;
  begin_pass(stream);
  const bool has_failed = std::exchange(stream.has_failed, false);
  if (!has_hints(target)) return;
  if (has_failed) return back_off(stream, now);
  alarm_.set(now + pass_wait);
  stream.retry_at = now + pass_wait;
}

void Handoff::send_next(NodeId target, Stream& stream, Instant now) {
  const Bytes hint = std::move(stream.queue.front());
  stream.queue.pop_front();
  const auto parts = *decode_hint_key(hint);
  if (stream.refused.contains(parts.partition)) return;
  if (parts.kind == HintKind::record) return send_record(target, stream, hint);
  // The record may have left already, together with that for another owner in the same site.
  if (is_far(target) && (stream.in_flight.contains(hint) || !book_.has(hint))) return;
  const auto refuse = [&](std::string why) {
    stream.refused.insert(parts.partition);
    stream.has_failed = true;
    stream.why = std::move(why);
  };
  const auto current = are_owners(target, parts.partition)
                           ? env_.port.current(parts.partition, parts.key)
                           : Result<HandoffPort::Current>();
  if (!current) return refuse("this node cannot read its copy: " + current.error().message);
  if (current->record.empty()) {
    ++counts_.forgotten;
    return erase(hint);
  }
  const std::size_t bytes = parts.key.size() + current->record.size() + frame_overhead_bytes;
  if (bytes + frame_overhead_most > wire::large_frame_bytes)
    return refuse("the record is too large to send");
  const wire::ReplicaWrite write{
      .scope = current->scope, .key = parts.key, .record = current->record};
  const auto hint_for = [partition = parts.partition, key = Bytes(parts.key)](NodeId owner) {
    return encode_hint_key({.target = owner, .partition = partition, .key = key});
  };
  const auto stored = [this, hint_for](NodeId owner, const Result<void>& answer) {
    on_answer(owner, hint_for(owner), answer);
  };
  const bool is_relayed = is_far(target) && bytes <= limits::bundled_frame_bytes;
  const std::vector<NodeId> to = is_relayed ? lacking_beside(parts) : std::vector{target};
  const bool was_sent = is_relayed ? env_.port.relay(to, write, limits::handoff_patience, stored)
                                   : env_.port.send(target, write, limits::handoff_patience,
                                                    std::bind_front(stored, target));
  if (!was_sent && needs_large_frame(bytes)) return refuse(large_frame_refused);
  if (!was_sent) {
    stream.queue.push_front(hint);
    stream.why = "the connection to the target does not accept more data";
    return back_off(stream, now);
  }
  charge(now, bytes);
  for (const NodeId owner : to) {
    Stream& of_owner = streams_[owner];
    of_owner.in_flight.emplace(
        hint_for(owner), Stream::InFlight{.bytes = bytes, .value = {}, .asked = {}, .held_by = {}});
    of_owner.bytes_in_flight += bytes;
  }
  if (is_planted("drop hint")) erase(hint);
}

/// Returns the hint's target, and the other owners in its site that wait for the same record.
/// This node need not reach them, because the relay passes the record on or keeps a hint.
std::vector<NodeId> Handoff::lacking_beside(const HintKey& hint) const {
  auto out = holders_beside(*epoch_, hint.partition, hint.target);
  std::erase_if(out, [&](NodeId owner) {
    if (owner == hint.target) return false;
    const Bytes theirs =
        encode_hint_key({.target = owner, .partition = hint.partition, .key = hint.key});
    const auto stream = streams_.find(owner);
    return stream == streams_.end() || stream->second.in_flight.contains(theirs) ||
           !book_.has(theirs);
  });
  return out;
}

void Handoff::on_answer(NodeId target, const Bytes& hint, const Result<void>& answer) {
  const auto at = streams_.find(target);
  if (at == streams_.end()) return;
  Stream& stream = at->second;
  const auto sent = stream.in_flight.extract(hint);
  if (sent.empty()) return;
  stream.bytes_in_flight -= sent.mapped().bytes;
  const Instant now = env_.clock.now();
  if (answer) {
    stream.failures = 0;
    stream.rate.count(now, sent.mapped().bytes);
    ++stream.replayed;
    ++counts_.replayed;
    counts_.replayed_bytes += sent.mapped().bytes;
    // If the target has missed another write of this key since the record was sent, the hint is
    // still needed.
    if (!sent.mapped().is_needed_again) erase(hint);
  } else {
    ++counts_.failures;
    stream.why = answer.error().message;
    stream.has_failed = true;
    if (concerns_partition(answer.error().code)) {
      stream.refused.insert(decode_hint_key(hint)->partition);
    } else if (now >= stream.retry_at) {
      back_off(stream, now);
    }
  }
  replay(target, stream, now);
}

void Handoff::back_off(Stream& stream, Instant now) {
  const auto doubled = limits::handoff_back_off_least * (1U << std::min(stream.failures, 8U));
  const Duration most = std::min<Duration>(doubled, limits::handoff_back_off_most);
  ++stream.failures;
  const auto half = static_cast<std::uint64_t>(most.count() / 2);
  stream.retry_at = now + Duration{static_cast<std::int64_t>(half + random_.below(half))};
  alarm_.set(stream.retry_at);
}

void Handoff::erase(const Bytes& hint) {
  const auto parts = *decode_hint_key(hint);
  book_.erase(parts.target, parts.partition, parts.key);
}

bool Handoff::discard(const Bytes& hint) {
  if (!book_.is_counted() || !env_.records.is_counted()) return false;
  if (decode_hint_key(hint)->kind == HintKind::strict) {
    erase(hint);
  } else {
    env_.records.erase(hint, RecordHints::Why::outdated);
  }
  return true;
}

void Handoff::send_record(NodeId target, Stream& stream, const Bytes& hint) {
  const auto parts = *decode_hint_key(hint);
  const auto refuse = [&](std::string why) {
    stream.refused.insert(parts.partition);
    stream.has_failed = true;
    stream.why = std::move(why);
  };
  auto value = env_.records.get(hint);
  if (!value) return refuse("this node cannot read its hint: " + value.error().message);
  if (value->empty()) return;
  const auto kept = decode_record_hint(*value);
  const auto readable = kept ? peek_digest(parts.key, kept->record) : std::unexpected(kept.error());
  if (!readable) {
    if (readable.error().code == ErrorCode::corrupt) return drop_damaged(hint);
    return refuse("this node cannot read its hint: " + readable.error().message);
  }
  if (const auto taken = keep_here(hint, *kept); !taken) {
    const Generation purged{taken.error().generation};
    if (purged <= kept->generation) return refuse(taken.error().message);
    stream.has_failed |= env_.records.outlives_purge(hint, purged);
    return;
  }
  // The record has entered the log before this erasure, so no crash loses both.
  if (epoch_->holders(parts.partition) == std::vector{options_.self}) {
    return env_.records.erase(hint, RecordHints::Why::held);
  }
  // The hint is for a node that no longer owns the partition. It will soon be readdressed to an
  // owner.
  if (!epoch_->holds(target, parts.partition))
    return refuse("the target does not own the partition any more");
  const std::size_t bytes = parts.key.size() + kept->record.size() + frame_overhead_bytes;
  if (bytes + frame_overhead_most > wire::large_frame_bytes) {
    return refuse("the record is too large to send");
  }
  Stream::InFlight sent{.bytes = bytes,
                        .value = *value,
                        .configuration = epoch_->configuration(parts.partition),
                        .asked = {},
                        .held_by = {}};
  const std::size_t away = lacking(hint, kept->owners, owners_ready(target, parts.partition));
  if (stream.is_detour && away > 0) {
    return refuse("the target and " + std::to_string(away) +
                  " other owners that need the record are away");
  }
  const bool was_sent =
      stream.is_detour ? send_on(target, hint, sent) : send_to(target, target, hint, sent);
  if (!was_sent && needs_large_frame(bytes)) return refuse(large_frame_refused);
  if (!was_sent) {
    stream.queue.push_front(hint);
    stream.why = "the connection to the target does not accept more data";
    return back_off(stream, env_.clock.now());
  }
  stream.bytes_in_flight += bytes;
  stream.in_flight.emplace(hint, std::move(sent));
}

/// Merges a hint's record into this node's copy, if this node is or becomes the only owner. No
/// other owner could pass the record on then.
Result<void> Handoff::keep_here(const Bytes& hint, const RecordHint& kept) {
  const auto owners = epoch_->at(decode_hint_key(hint)->partition);
  const auto is_self = [this](std::span<const NodeId> group) {
    return group.size() == 1 && group.front() == options_.self;
  };
  if (!is_self(owners.old_owners) && !is_self(owners.new_owners)) return {};
  return env_.port.keep(write_of(hint, kept));
}

wire::ReplicaWrite Handoff::write_of(const Bytes& hint, const RecordHint& kept) const {
  const auto parts = *decode_hint_key(hint);
  return {.scope = {.partition = parts.partition,
                    .configuration = epoch_->configuration(parts.partition),
                    .generation = kept.generation},
          .key = parts.key,
          .record = kept.record};
}

bool Handoff::send_to(NodeId owner, NodeId target, const Bytes& hint,
                      HandoffStream::InFlight& sent) {
  sent.asked.push_back(owner);
  const bool was_sent = env_.port.send(owner, write_of(hint, *decode_record_hint(sent.value)),
                                       limits::handoff_patience,
                                       [this, target, hint, owner](const Result<void>& answer) {
                                         on_record_answer(target, hint, owner, answer);
                                       });
  if (was_sent) charge(env_.clock.now(), sent.bytes);
  return was_sent;
}

/// Returns the partition's old and new owners that are reachable, except this node and `target`,
/// the owner that the hint is for.
std::vector<NodeId> Handoff::owners_ready(NodeId target, PartitionId partition) const {
  auto owners = epoch_->holders(partition);
  std::erase_if(owners, [&](NodeId owner) {
    return owner == target || owner == options_.self ||
           env_.port.reach(owner) != HandoffPort::Reach::ready;
  });
  return owners;
}

/// Returns how many owners must still confirm a record, besides those in `held_by`. During a
/// change, W of the old owners and W of the new ones must hold it. This node does not count, even
/// if it has become an owner, because it holds the record only as a hint.
///
/// A change waits for the hints of its leaving nodes. So those do not wait for removed owners.
std::size_t Handoff::lacking(const Bytes& hint, std::uint32_t w,
                             const std::vector<NodeId>& held_by) const {
  const auto is_awaited = [this](NodeId owner) {
    return owner != options_.self &&
           !(transition::is_removed(*epoch_, owner) && epoch_->is_leaving(options_.self));
  };
  const auto lacking_of = [&](std::span<const NodeId> group, std::uint32_t of_bucket) {
    const auto others = static_cast<std::size_t>(std::ranges::count_if(group, is_awaited));
    const auto holders = static_cast<std::size_t>(std::ranges::count_if(
        group, [&](NodeId owner) { return std::ranges::count(held_by, owner) != 0; }));
    const auto enough = std::min<std::size_t>(std::max(w, of_bucket), others);
    return enough - std::min(enough, holders);
  };
  const auto parts = *decode_hint_key(hint);
  // A resize may have raised the bucket's W since the hint was stored.
  transition::Needed least;
  const auto key = decode_key(parts.key);
  if (const Bucket* bucket = key ? epoch_->bucket(key->bucket) : nullptr) {
    least = {bucket->lowest_w(), transition::among_new(*epoch_, *bucket).lowest_w()};
  }
  const auto configuration = epoch_->at(parts.partition);
  return std::max(lacking_of(configuration.old_owners, least.of_old),
                  lacking_of(configuration.new_owners, least.of_new));
}

/// Sends a hint's record to the next reachable owner that has not been asked yet. Returns false if
/// no such owner is left.
bool Handoff::send_on(NodeId target, const Bytes& hint, HandoffStream::InFlight& sent) {
  for (const auto owner : epoch_->holders(decode_hint_key(hint)->partition)) {
    if (std::ranges::find(sent.asked, owner) != sent.asked.end()) continue;
    if (owner == options_.self || env_.port.reach(owner) != HandoffPort::Reach::ready) continue;
    if (send_to(owner, target, hint, sent)) return true;
  }
  return false;
}

void Handoff::on_record_answer(NodeId target, const Bytes& hint, NodeId owner,
                               const Result<void>& answer) {
  const auto at = streams_.find(target);
  if (at == streams_.end()) return;
  Stream& stream = at->second;
  const auto found = stream.in_flight.find(hint);
  if (found == stream.in_flight.end()) return;
  auto& sent = found->second;
  const Instant now = env_.clock.now();
  const auto kept = *decode_record_hint(sent.value);
  const PartitionId partition = decode_hint_key(hint)->partition;
  if (answer) {
    stream.failures = 0;
    sent.held_by.push_back(owner);
    const auto away = lacking(hint, kept.owners, sent.held_by);
    if (sent.configuration != epoch_->configuration(partition)) {
      // The owners have changed since the record was sent, so delivery must start over.
      stream.has_failed = true;
      settle_record(stream, hint, false);
    } else if (away == 0) {
      settle_record(stream, hint, true);
    } else if (!send_on(target, hint, sent)) {
      stream.why = "only " + std::to_string(sent.held_by.size()) + " of the " +
                   std::to_string(sent.held_by.size() + away) +
                   " owners that need the record can be reached";
      stream.has_failed = true;
      settle_record(stream, hint, false);
    }
    return replay(target, stream, now);
  }
  ++counts_.failures;
  stream.why = answer.error().message;
  const bool is_outdated = answer.error().code == ErrorCode::stale_configuration &&
                           answer.error().generation > kept.generation.value;
  if (is_outdated) {
    settle_record(stream, hint, false);
    stream.has_failed |= env_.records.outlives_purge(hint, Generation{answer.error().generation});
  } else if (answer.error().code == ErrorCode::unknown_bucket) {
    settle_record(stream, hint, false);
    env_.records.erase(hint, RecordHints::Why::outdated);
  } else if (owner != target && send_on(target, hint, sent)) {
    return;
  } else {
    stream.has_failed = true;
    if (owner == target && concerns_partition(answer.error().code)) {
      stream.refused.insert(partition);
    } else if (now >= stream.retry_at) {
      back_off(stream, now);
    }
    settle_record(stream, hint, false);
  }
  replay(target, stream, now);
}

/// Ends the attempt to deliver a hint's record, once no more answers are expected. If enough owners
/// hold the record (`is_held`), erases the hint, unless another write was merged into the hint
/// after the record was sent.
void Handoff::settle_record(Stream& stream, const Bytes& hint, bool is_held) {
  const auto sent = stream.in_flight.extract(hint);
  stream.bytes_in_flight -= sent.mapped().bytes;
  if (!is_held) return;
  stream.record_rate.count(env_.clock.now(), sent.mapped().bytes);
  ++stream.replayed;
  ++counts_.replayed;
  counts_.replayed_bytes += sent.mapped().bytes;
  const auto now_kept = env_.records.get(hint);
  if (now_kept && *now_kept == sent.mapped().value) {
    env_.records.erase(hint, RecordHints::Why::held);
  }
}

void Handoff::drop_damaged(const Bytes& hint) {
  env_.log.error("handoff", "a hint with a write for node " +
                                short_name(decode_hint_key(hint)->target) +
                                " is damaged, so one copy of this write is lost");
  env_.records.erase(hint, RecordHints::Why::damaged);
}

}  // namespace coterie::transfer
