#include "node/transfer/stream/stream_source.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "base/limits.h"
#include "ring/transition/sources.h"
#include "storage/records/key.h"
#include "storage/records/record.h"

namespace coterie::transfer {
namespace {

/// Returns the error message for a copy that cannot be streamed because it may lack data. It says
/// what the operator can do.
std::string lacking(const transition::Configuration& now) {
  const std::string copy = "this copy of the partition may lack data";
  const std::string accept = "cluster-admin repair --accept-loss";
  if (now.old_owners.size() == 1)
    return copy + ", and no other owner can refill it; to accept the loss, run: " + accept;
  return copy + " until the other owners have refilled it; if those are lost, run: " + accept;
}

}  // namespace

/// Call this with each new epoch. It closes the streams whose change of owners has left the `open`
/// stage.
void StreamSource::on_epoch(std::shared_ptr<const Epoch> epoch) {
  epoch_ = std::move(epoch);
  std::erase_if(sessions_, [this](const auto& entry) {
    const auto now = epoch_->at(entry.first.first);
    return now.stage != Stage::open || now.number != entry.second.opened;
  });
}

Result<Bytes> StreamSource::answer(wire::Kind kind, BytesView body,
                                   const wire::Envelope& envelope) {
  if (kind == wire::Kind::stream_open) {
    const auto message = wire::decode<wire::StreamOpen>(body);
    if (!message) return std::unexpected(message.error());
    return open(*message, envelope);
  }
  const auto message = wire::decode<wire::StreamBatch>(body);
  if (!message) return std::unexpected(message.error());
  return batch(*message, envelope);
}

Result<const replica::PartitionCopy*> StreamSource::copy_for(const wire::ReplicaScope& scope,
                                                             NodeId receiver) const {
  if (epoch_ == nullptr || scope.partition.value >= epoch_->partitions()) {
    return fail(ErrorCode::not_owner, "the partition does not exist");
  }
  const auto now = epoch_->at(scope.partition);
  if (scope.configuration < now.number) {
    return fail(ErrorCode::stale_configuration,
                "the change of owners has moved on; fetch the ring again");
  }
  if (scope.configuration > now.number) {
    return fail(ErrorCode::unsure, "this node does not know yet about the change of owners",
                ErrorReason::stream_too_early);
  }
  const auto receivers = now.is_changing() ? transition::receivers(now) : std::vector<NodeId>{};
  const bool is_refill = now.stage == Stage::stable && epoch_->owns(receiver, scope.partition);
  const bool is_meant =
      std::ranges::count(now.old_owners, self_) != 0 &&
      (is_refill || (now.stage == Stage::open && std::ranges::count(receivers, receiver) != 0));
  if (!is_meant) {
    return fail(ErrorCode::refused,
                "this node has no data to send to this node in the current change");
  }
  if (!is_refill && epoch_->change(scope.partition)->is_paused) {
    return fail(ErrorCode::refused, "the change is paused; resume it");
  }
  const auto* copy = copies_.copy(scope.partition);
  if (copy == nullptr || copy->may_lack_data()) {
    return fail(ErrorCode::unsure, lacking(now));
  }
  if (!is_refill && !transition::may_serve_stream(fenced_(scope.partition), now.number)) {
    return fail(ErrorCode::unsure, "this node has not stored its fence for the change yet",
                ErrorReason::stream_too_early);
  }
  return copy;
}

Result<Bytes> StreamSource::open(const wire::StreamOpen& message, const wire::Envelope& to) {
  const auto copy = copy_for(message.scope, message.receiver);
  if (!copy) return std::unexpected(copy.error());
  if (epoch_->stage(message.scope.partition) != Stage::stable) {
    sessions_[{message.scope.partition, message.receiver}] = {
        .id = message.session, .opened = message.scope.configuration};
  }
  const auto* tree = store_.tree(message.scope.partition);
  return wire::encode(wire::StreamOpenReply{.generation = (*copy)->generation(),
                                            .purged = (*copy)->purged(),
                                            .records = tree == nullptr ? 0 : tree->root().records},
                      to);
}

UnknownRanges StreamSource::ranges_for(const wire::StreamBatch& message) const {
  KeyRange rest = range_of(message.scope.partition, epoch_->partitions());
  if (message.from > rest.from) rest.from = message.from;
  return unknown_ranges(store_.tree(message.scope.partition), rest, message);
}

std::vector<Wanted> StreamSource::wanted_by(const wire::StreamBatch& message) const {
  std::vector<Wanted> out;
  if (!copy_for(message.scope, message.receiver)) return out;
  for (KeyRange& range : ranges_for(message).ranges) {
    // One more record shows whether another batch follows.
    out.push_back({.key = std::move(range.from),
                   .to = std::move(range.to),
                   .records = limits::stream_batch_records + 1,
                   .bytes = limits::stream_batch_bytes,
                   .entries = limits::walk_page_entries});
  }
  return out;
}

Result<Bytes> StreamSource::batch(const wire::StreamBatch& message, const wire::Envelope& to) {
  const auto copy = copy_for(message.scope, message.receiver);
  if (!copy) return std::unexpected(copy.error());
  const auto session = sessions_.find({message.scope.partition, message.receiver});
  const bool is_open = session != sessions_.end() && session->second.id == message.session;
  if (!is_open && epoch_->stage(message.scope.partition) != Stage::stable) {
    return fail(ErrorCode::refused, "this stream has ended; open a new one");
  }
  Bytes held;  // the keys and records, one after the other
  std::vector<std::pair<std::size_t, std::size_t>> sizes;
  held.reserve(limits::stream_batch_bytes);
  wire::StreamBatchReply reply{
      .entries = {}, .reach = {}, .generation = (*copy)->generation(), .purged = (*copy)->purged()};
  Bytes reach;
  bool is_damaged = false;
  const auto visit = [&](BytesView key, BytesView record) {
    is_damaged = !peek_digest(key, record).has_value();
    const bool is_full =
        sizes.size() == limits::stream_batch_records ||
        (!held.empty() && held.size() + key.size() + record.size() > limits::stream_batch_bytes);
    if (is_full || is_damaged) {
      reach = key;
      return false;
    }
    held.append(key).append(record);
    sizes.emplace_back(key.size(), record.size());
    return true;
  };
  UnknownRanges unknown = ranges_for(message);
  // A receiver of an earlier release takes no batch without records.
  Wanted part{.entries = message.takes_reach ? limits::walk_page_entries : SIZE_MAX};
  for (KeyRange& range : unknown.ranges) {
    part.key = std::move(range.from);
    part.to = std::move(range.to);
    auto unread = store_.skim_some(part, visit);
    if (!unread) return std::unexpected(std::move(unread).error());
    if (!unread->empty()) reach = *std::move(unread);
    if (!reach.empty()) break;
  }
  if (reach.empty()) reach = std::move(unknown.reach);
  // A damaged record cannot be sent, and skipping it would leave the new copy incomplete. So the
  // stream stops here until the record is repaired.
  if (is_damaged) copies_.note_damaged(message.scope.partition, reach);
  if (is_damaged && held.empty()) {
    return fail(ErrorCode::unsure, "a record of this copy is damaged and must be repaired first");
  }
  ByteReader reader(held);
  for (const auto& [key_bytes, record_bytes] : sizes) {
    reply.entries.push_back({.key = reader.raw(key_bytes), .record = reader.raw(record_bytes)});
  }
  reply.reach = reach;
  return wire::encode(reply, to);
}

}  // namespace coterie::transfer
