// The part of Handoff that delivers the records stored in hints to their owners. Such a hint is
// dropped once enough owners hold its record.

#include <algorithm>
#include <utility>

#include "node/transfer/hinted_handoff/handoff.h"
#include "ring/transition/entries.h"
#include "ring/transition/place_quorum.h"
#include "storage/records/key.h"
#include "storage/records/record.h"

namespace coterie::transfer {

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
  // The hint is for a node that no longer owns the partition. It will soon be readdressed to an
  // owner.
  if (!epoch_->holds(target, parts.partition))
    return refuse("the target does not own the partition any more");
  const std::size_t bytes = parts.key.size() + kept->record.size() + frame_overhead_bytes;
  if (bytes + frame_overhead_most > limits::frame_bytes) {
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
  if (!was_sent) {
    stream.queue.push_front(hint);
    stream.why = "the connection to the target does not accept more data";
    return back_off(stream, env_.clock.now());
  }
  stream.bytes_in_flight += bytes;
  stream.in_flight.emplace(hint, std::move(sent));
}

bool Handoff::send_to(NodeId owner, NodeId target, const Bytes& hint,
                      HandoffStream::InFlight& sent) {
  const auto parts = *decode_hint_key(hint);
  const auto kept = *decode_record_hint(sent.value);
  sent.asked.push_back(owner);
  const bool was_sent = env_.port.send(
      owner,
      {.scope = {.partition = parts.partition,
                 .configuration = epoch_->configuration(parts.partition),
                 .generation = kept.generation},
       .key = parts.key,
       .record = kept.record},
      limits::handoff_patience, [this, target, hint, owner](const Result<void>& answer) {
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
std::size_t Handoff::lacking(const Bytes& hint, std::uint32_t w,
                             const std::vector<NodeId>& held_by) const {
  const auto lacking_of = [&](std::span<const NodeId> group, std::uint32_t of_bucket) {
    const auto others =
        group.size() - static_cast<std::size_t>(std::ranges::count(group, options_.self));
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
    // The owner has applied a purge that is newer than this hint, so drop the hint. Before that
    // purge, this node had delivered and erased all hints of the partition. The hint exists again
    // only because this node's disk was restored from an old state.
    settle_record(stream, hint, false);
    env_.records.erase(hint, RecordHints::Why::outdated);
  } else if (answer.error().code == ErrorCode::unknown_bucket) {
    // The bucket was deleted, so the hint is no longer needed.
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
