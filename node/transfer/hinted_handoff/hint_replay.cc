#include "node/transfer/hinted_handoff/hint_replay.h"

#include <algorithm>
#include <functional>
#include <span>
#include <string>
#include <utility>

#include "base/backoff.h"
#include "base/limits.h"
#include "base/planted.h"
#include "base/wire/feature_bits.h"
#include "base/wire/site_limits.h"
#include "ring/sites.h"
#include "ring/transition/entries.h"
#include "ring/transition/place_quorum.h"
#include "storage/records/key.h"
#include "storage/records/record.h"

namespace coterie::transfer {
namespace {

/// While client requests are waiting, each byte sent counts as this many bytes against the rate
/// limit, which slows handoff down.
constexpr std::uint64_t busy_cost = 8;
constexpr std::size_t page_hints = 256;
constexpr std::size_t pages_a_turn = 8;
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
constexpr Backoff handoff_backoff{limits::handoff_back_off_least, limits::handoff_back_off_most};

}  // namespace

HintReplay::HintReplay(const Environment& environment, const Options& options, Random random)
    : env_(environment),
      options_(options),
      random_(random),
      throttle_(std::max<std::uint64_t>(options.bytes_a_second, 1),
                options.bytes_a_second / burst_part) {}

void HintReplay::run(Instant now) {
  for (const auto& [target, groups] : env_.book.counts().targets()) streams_.try_emplace(target);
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
}

void HintReplay::note_missed_again(const HintKey& hint) {
  const auto stream = streams_.find(hint.target);
  if (stream == streams_.end()) return;
  const auto sent = stream->second.in_flight.find(encode_hint_key(hint));
  if (sent != stream->second.in_flight.end()) sent->second.is_needed_again = true;
}

const HandoffStream* HintReplay::stream_to(NodeId target) const {
  const auto stream = streams_.find(target);
  return stream == streams_.end() ? nullptr : &stream->second;
}

void HintReplay::charge(Instant now, std::size_t bytes) {
  (void)throttle_.take(now, env_.port.is_busy() ? bytes * busy_cost : bytes);
}

bool HintReplay::has_hints(NodeId target) const {
  return env_.book.counts().targets().contains(target) ||
         env_.records.counts().targets().contains(target);
}

bool HintReplay::is_far(NodeId target) const {
  return are_apart(*epoch_, options_.self, target);
}

/// The targets in other sites share one limit. Those for which nothing is sent take no share.
void HintReplay::share_far_window() {
  const auto far = std::ranges::count_if(streams_, [this](const auto& each) {
    return is_far(each.first) && (env_.port.reach(each.first) == HandoffPort::Reach::ready ||
                                  env_.records.counts().targets().contains(each.first));
  });
  far_window_ = std::min(
      options_.window * limits::far_window_factor,
      limits::far_hints_in_flight / static_cast<std::size_t>(std::max<std::ptrdiff_t>(far, 1)));
}

void HintReplay::replay(NodeId target, Stream& stream, Instant now) {
  if (is_blocked(target, stream, now)) return;
  const std::size_t most = is_far(target) ? far_window_ : options_.window;
  const std::size_t window =
      std::max<std::size_t>(1, env_.port.is_busy() ? most / yield_factor : most);
  std::size_t pages_left = pages_a_turn;
  for (std::size_t step = 0; stream.in_flight.size() < window; ++step) {
    if (stream.bytes_in_flight >= limits::handoff_window_bytes) return;
    if (step == hints_a_turn) return env_.alarm.set(now);
    if (const Instant ready = throttle_.ready(now); ready > now) return env_.alarm.set(ready);
    if (stream.queue.empty() && !fill(target, stream, pages_left))
      return end_pass(target, stream, now);
    if (stream.queue.empty()) return env_.alarm.set(now);
    send_next(target, stream, now);
    if (stream.retry_at > now) return env_.alarm.set(stream.retry_at);
  }
}

/// Returns true if nothing can be sent for this target now. Even if the target is unreachable,
/// hints that hold records may still be sent to other owners.
bool HintReplay::is_blocked(NodeId target, Stream& stream, Instant now) {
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
    if (reach == HandoffPort::Reach::unreachable) env_.alarm.set(now + reach_wait);
    return true;
  }
  // The target's reachability has changed, but records sent earlier are still in flight. Handoff
  // continues when the last of them has been answered.
  if (is_ready == stream.is_detour) return true;
  if (now >= stream.retry_at) return false;
  env_.alarm.set(stream.retry_at);
  return true;
}

void HintReplay::begin_pass(Stream& stream) {
  stream.kind = HintKind::record;
  stream.queue.clear();
  stream.cursor.clear();
  stream.refused.clear();
}

/// Reads the next hints for `target` into the queue. Returns false if there are no more hints to
/// read. If it uses up `pages_left` before it finds a hint, it returns true with an empty queue.
bool HintReplay::fill(NodeId target, Stream& stream, std::size_t& pages_left) {
  for (; pages_left > 0 && stream.queue.empty(); --pages_left) {
    const bool is_strict = stream.kind == HintKind::strict;
    const auto page = is_strict ? env_.book.counts().page(target, stream.cursor, page_hints)
                                : env_.records.counts().page(target, stream.cursor, page_hints);
    if (!page) return false;
    if (page->keys.empty() && page->next.empty()) {
      if (is_strict || stream.is_detour) return false;
      stream.kind = HintKind::strict;
      stream.cursor.clear();
      continue;
    }
    if (page->keys.empty()) stream.cursor = page->next;
    for (const auto& hint : page->keys) {
      const PartitionId partition = decode_hint_key(hint)->partition;
      if (stream.refused.contains(partition) ||
          (is_strict && env_.book.is_dropping(target, partition))) {
        stream.cursor = hints_of(stream.kind, target, partition).to;
        break;
      }
      stream.cursor = hint + '\0';
      if (!stream.in_flight.contains(hint)) stream.queue.push_back(hint);
    }
  }
  return true;
}

void HintReplay::end_pass(NodeId target, Stream& stream, Instant now) {
  // Some records are still in flight. Handoff continues when the target has answered the last one.
  if (!stream.in_flight.empty()) return;
  begin_pass(stream);
  const bool has_failed = std::exchange(stream.has_failed, false);
  if (!has_hints(target)) return;
  if (has_failed) return back_off(stream, now);
  env_.alarm.set(now + pass_wait);
  stream.retry_at = now + pass_wait;
}

void HintReplay::send_next(NodeId target, Stream& stream, Instant now) {
  const Bytes hint = std::move(stream.queue.front());
  stream.queue.pop_front();
  const auto parts = *decode_hint_key(hint);
  if (stream.refused.contains(parts.partition)) return;
  if (parts.kind == HintKind::record) return send_record(target, stream, hint);
  // The record may have left already, together with that for another owner in the same site.
  if (is_far(target) && (stream.in_flight.contains(hint) || !env_.book.has(hint))) return;
  const auto refuse = [&](std::string why) { stream.refuse(parts.partition, std::move(why)); };
  const auto current =
      epoch_->holds(target, parts.partition) && epoch_->holds(options_.self, parts.partition)
          ? env_.port.current(parts.partition, parts.key)
          : Result<HandoffPort::Current>();
  if (!current) return refuse("this node cannot read its copy: " + current.error().message);
  if (current->record.empty()) {
    ++counters_.forgotten;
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
  if (!was_sent) return on_unsent(stream, hint, bytes, now);
  charge(now, bytes);
  for (const NodeId owner : to) {
    Stream& of_owner = streams_[owner];
    of_owner.in_flight.emplace(
        hint_for(owner), Stream::InFlight{.bytes = bytes, .value = {}, .asked = {}, .held_by = {}});
    of_owner.bytes_in_flight += bytes;
  }
  if (is_planted("drop hint")) erase(hint);
}

void HintReplay::on_unsent(Stream& stream, const Bytes& hint, std::size_t bytes, Instant now) {
  // A node of an earlier release never takes a large frame. That must not hold up the other hints.
  if (bytes + frame_overhead_most > limits::frame_bytes) {
    return stream.refuse(decode_hint_key(hint)->partition,
                         "the record is too large for the target at present");
  }
  stream.queue.push_front(hint);
  stream.why = "the connection to the target does not accept more data";
  back_off(stream, now);
}

/// Returns the hint's target, and the other owners in its site that wait for the same record.
/// This node need not reach them, because the relay passes the record on or keeps a hint.
std::vector<NodeId> HintReplay::lacking_beside(const HintKey& hint) const {
  auto out = holders_beside(*epoch_, hint.partition, hint.target);
  std::erase_if(out, [&](NodeId owner) {
    if (owner == hint.target) return false;
    const Bytes theirs =
        encode_hint_key({.target = owner, .partition = hint.partition, .key = hint.key});
    const auto stream = streams_.find(owner);
    return stream == streams_.end() || stream->second.in_flight.contains(theirs) ||
           !env_.book.has(theirs);
  });
  return out;
}

void HintReplay::on_answer(NodeId target, const Bytes& hint, const Result<void>& answer) {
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
    ++counters_.replayed;
    counters_.replayed_bytes += sent.mapped().bytes;
    // If the target has missed another write of this key since the record was sent, the hint is
    // still needed.
    if (!sent.mapped().is_needed_again) erase(hint);
  } else {
    ++counters_.failures;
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

void HintReplay::back_off(Stream& stream, Instant now) {
  const auto half =
      static_cast<std::uint64_t>(handoff_backoff.doubled(stream.failures++).count() / 2);
  stream.retry_at = now + Duration{static_cast<std::int64_t>(half + random_.below(half))};
  env_.alarm.set(stream.retry_at);
}

void HintReplay::erase(const Bytes& hint) {
  const auto parts = *decode_hint_key(hint);
  env_.book.erase(parts.target, parts.partition, parts.key);
}

void HintReplay::send_record(NodeId target, Stream& stream, const Bytes& hint) {
  const auto parts = *decode_hint_key(hint);
  const auto refuse = [&](std::string why) { stream.refuse(parts.partition, std::move(why)); };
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
  if (!was_sent) return on_unsent(stream, hint, bytes, env_.clock.now());
  stream.bytes_in_flight += bytes;
  stream.in_flight.emplace(hint, std::move(sent));
}

/// Merges a hint's record into this node's copy, if this node is or becomes the only owner. No
/// other owner could pass the record on then.
Result<void> HintReplay::keep_here(const Bytes& hint, const RecordHint& kept) {
  const auto owners = epoch_->at(decode_hint_key(hint)->partition);
  const auto is_self = [this](std::span<const NodeId> group) {
    return group.size() == 1 && group.front() == options_.self;
  };
  if (!is_self(owners.old_owners) && !is_self(owners.new_owners)) return {};
  return env_.port.keep(write_of(hint, kept));
}

wire::ReplicaWrite HintReplay::write_of(const Bytes& hint, const RecordHint& kept) const {
  const auto parts = *decode_hint_key(hint);
  return {.scope = {.partition = parts.partition,
                    .configuration = epoch_->configuration(parts.partition),
                    .generation = kept.generation},
          .key = parts.key,
          .record = kept.record};
}

bool HintReplay::send_to(NodeId owner, NodeId target, const Bytes& hint,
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
std::vector<NodeId> HintReplay::owners_ready(NodeId target, PartitionId partition) const {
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
std::size_t HintReplay::lacking(const Bytes& hint, std::uint32_t w,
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
bool HintReplay::send_on(NodeId target, const Bytes& hint, HandoffStream::InFlight& sent) {
  for (const auto owner : epoch_->holders(decode_hint_key(hint)->partition)) {
    if (std::ranges::find(sent.asked, owner) != sent.asked.end()) continue;
    if (owner == options_.self || env_.port.reach(owner) != HandoffPort::Reach::ready) continue;
    if (send_to(owner, target, hint, sent)) return true;
  }
  return false;
}

void HintReplay::on_record_answer(NodeId target, const Bytes& hint, NodeId owner,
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
  ++counters_.failures;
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
void HintReplay::settle_record(Stream& stream, const Bytes& hint, bool is_held) {
  const auto sent = stream.in_flight.extract(hint);
  stream.bytes_in_flight -= sent.mapped().bytes;
  if (!is_held) return;
  stream.record_rate.count(env_.clock.now(), sent.mapped().bytes);
  ++stream.replayed;
  ++counters_.replayed;
  counters_.replayed_bytes += sent.mapped().bytes;
  const auto now_kept = env_.records.get(hint);
  if (now_kept && *now_kept == sent.mapped().value) {
    env_.records.erase(hint, RecordHints::Why::held);
  }
}

void HintReplay::drop_damaged(const Bytes& hint) {
  env_.log.error("handoff", "a hint with a write for node " +
                                short_name(decode_hint_key(hint)->target) +
                                " is damaged, so one copy of this write is lost");
  env_.records.erase(hint, RecordHints::Why::damaged);
}

}  // namespace coterie::transfer
