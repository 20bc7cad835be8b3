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
  const bool is_meant = now.stage == Stage::open &&
                        std::ranges::count(now.old_owners, self_) != 0 &&
                        std::ranges::count(receivers, receiver) != 0;
  if (!is_meant) {
    return fail(ErrorCode::refused,
                "this node has no data to send to this node in the current change");
  }
  if (epoch_->change(scope.partition)->is_paused) {
    return fail(ErrorCode::refused, "the change is paused; resume it");
  }
  const auto* copy = copies_.copy(scope.partition);
  if (copy == nullptr || copy->may_lack_data()) {
    return fail(ErrorCode::unsure, lacking(now));
  }
  if (!transition::may_serve_stream(fenced_(scope.partition), now.number)) {
    return fail(ErrorCode::unsure, "this node has not stored its fence for the change yet",
                ErrorReason::stream_too_early);
  }
  return copy;
}

Result<Bytes> StreamSource::open(const wire::StreamOpen& message, const wire::Envelope& to) {
  const auto copy = copy_for(message.scope, message.receiver);
  if (!copy) return std::unexpected(copy.error());
  sessions_[{message.scope.partition, message.receiver}] = {.id = message.session,
                                                            .opened = message.scope.configuration};
  const auto* tree = store_.tree(message.scope.partition);
  return wire::encode(wire::StreamOpenReply{.generation = (*copy)->generation(),
                                            .purged = (*copy)->purged(),
                                            .records = tree == nullptr ? 0 : tree->root().records},
                      to);
}

Result<Bytes> StreamSource::batch(const wire::StreamBatch& message, const wire::Envelope& to) {
  const auto copy = copy_for(message.scope, message.receiver);
  if (!copy) return std::unexpected(copy.error());
  const auto session = sessions_.find({message.scope.partition, message.receiver});
  if (session == sessions_.end() || session->second.id != message.session) {
    return fail(ErrorCode::refused, "this stream has ended; open a new one");
  }
  const KeyRange range = range_of(message.scope.partition, epoch_->partitions());
  struct Held {
    Bytes key;
    Bytes record;
  };
  std::vector<Held> held;
  std::size_t bytes = 0;
  wire::StreamBatchReply reply{
      .entries = {}, .reach = {}, .generation = (*copy)->generation(), .purged = (*copy)->purged()};
  Bytes reach;
  bool is_damaged = false;
  const auto visit = [&](BytesView key, BytesView record) {
    is_damaged = !peek_digest(key, record).has_value();
    const bool is_full =
        held.size() == limits::stream_batch_records ||
        (!held.empty() && bytes + key.size() + record.size() > limits::stream_batch_bytes);
    if (is_full || is_damaged) {
      reach = key;
      return false;
    }
    bytes += key.size() + record.size();
    held.push_back({.key = Bytes(key), .record = Bytes(record)});
    return true;
  };
  const BytesView from = std::max<BytesView>(range.from, message.from);
  if (auto scanned = store_.scan(Space::records, from, range.to, visit); !scanned) {
    return std::unexpected(scanned.error());
  }
  // A damaged record cannot be sent, and skipping it would leave the new copy incomplete. So the
  // stream stops here until the record is repaired.
  if (is_damaged) copies_.note_damaged(message.scope.partition, reach);
  if (is_damaged && held.empty()) {
    return fail(ErrorCode::unsure, "a record of this copy is damaged and must be repaired first");
  }
  for (const auto& one : held) reply.entries.push_back({.key = one.key, .record = one.record});
  reply.reach = reach;
  return wire::encode(reply, to);
}

}  // namespace coterie::transfer
