// Handles puts that an owner refuses because it knows a later configuration. Such a put waits until
// this node has the new epoch, and then continues.

#include <algorithm>
#include <utility>

#include "node/coordinator/common/asked_quorum.h"
#include "node/coordinator/common/move_on.h"
#include "node/coordinator/writes/puts.h"
#include "storage/records/versions.h"

namespace coterie::coordinator {

/// Handles an owner's refusal of a put whose configuration is out of date. The put continues under
/// the newer configuration as soon as this node learns of it. Returns false if the refusal has
/// another cause, or if the client has already been answered.
bool Puts::wait_for_ring(const TagParts& tag, Operation& operation, const Error& error,
                         const Now& now) {
  const bool is_stale = error.code == ErrorCode::stale_configuration && error.generation == 0;
  if (!is_stale || operation.is_answered) return false;
  operation.stale |= transition::Places{1} << tag.owner;
  if (!move_on(tag.operation, operation, now)) {
    parts_.outbox.seek_epoch(operation.owners.nodes[tag.owner], error.epoch);
  }
  return true;
}

void Puts::on_ring(const Now& now) {
  operations_.for_each([&](std::uint64_t id) {
    Operation& operation = *operations_.find(id);
    if (operation.is_answered) return;
    // If this node no longer owns the partition, its copy will soon be erased. Continue the put
    // now, while its record can still be read from that copy.
    if (operation.stale != 0 || has_left(operation)) (void)move_on(id, operation, now);
  });
}

/// Returns true if this node was an owner when the put began, and is not an owner any more.
bool Puts::has_left(const Operation& operation) const {
  if (operation.owners.self >= operation.owners.count) return false;
  const Placement placement = parts_.outbox.placement(operation.partition, false, true);
  return std::ranges::find(placement.owners, parts_.self, &Owner::node) == placement.owners.end();
}

/// Continues the put as a new operation under a later configuration. Sends the record as it is
/// stored now, without minting a new dot. Returns false if this node does not know a later
/// configuration yet.
bool Puts::move_on(std::uint64_t id, Operation& operation, const Now& now) {
  const auto end = [&] {
    give_up(operation, "the owners of the partition changed during the write");
    drop(id, operation);
  };
  const auto go_on = [&](std::uint64_t next, Operation& again, const Later& later) {
    Owners owners = later.owners;
    const bool was_fallback = operation.owners.is_self_fallback();
    const bool has_left = owners.self >= owners.count && !was_fallback;
    if (!has_left && !owners.has_self()) {
      operations_.release(next);
      return end();
    }
    if (has_left) {
      // This node is no longer an owner, and must not count towards W even as a fallback. A
      // fallback answers reads from its hints, so it would miss this write, which is only in the
      // node's old copy.
      owners.total = owners.count;
      owners.self = owners.total;
    }
    again.context = std::move(operation.context);
    again.clients = std::move(operation.clients);
    again.configuration = later.placement.configuration;
    renew_w(again, owners);
    again.place(owners, again.w);
#ifdef COTERIE_PLANT_CARRIED_VOTES  // A bug planted on purpose that a test must find.
    again.yes = operation.yes;
#endif
    if (RequestMemory::Entry* entry = memory_.find(again.request, Instant::min());
        entry != nullptr && entry->operation == id) {
      entry->operation = next;
    }
    drop(id, operation);
    send_moved(next, again, has_left, now);
  };
  return coordinator::move_on(parts_, operations_, operation, Kind::put, go_on, end);
}

/// Recomputes W for a put that continues under a later configuration. The bucket's W and the number
/// of copies may have changed, so reads could miss the put if it kept its old W. Unless the put was
/// weak from the start, it gets at least the bucket's new W.
void Puts::renew_w(Operation& operation, const Owners& owners) const {
  const Needed of_bucket = w_of(parts_.outbox.quorums(operation.bucket), owners);
  operation.w = resolve(operation.asked_w, of_bucket, owners);
  if (operation.is_weak) return;
  operation.w.of_old = std::max(operation.w.of_old, of_bucket.of_old);
  operation.w.of_new = std::max(operation.w.of_new, of_bucket.of_new);
}

/// Resends a put's stored record to the owners of a later configuration. `has_left` says that this
/// node does not own the partition any more.
void Puts::send_moved(std::uint64_t id, Operation& operation, bool has_left, const Now& now) {
  const Result<LocalRead> local =
      has_left
          ? parts_.local.read_left(operation.partition, operation.key)
          : parts_.local.read(
                {.partition = operation.partition, .configuration = operation.configuration},
                operation.key, operation.durability,
                make_tag({.operation = id, .kind = Kind::put, .owner = operation.owners.self}));
  const Result<Record> record =
      local ? decode_record(operation.key, local->record) : std::unexpected(local.error());
  if (!record || !record->context.covers(operation.dot)) {
    give_up(operation, record ? "this node has no record of it any more" : record.error().message);
    return finish(id, operation);
  }
  replicate(
      id,
      {.record = local->record, .generation = local->generation, .is_durable = local->is_durable},
      now);
}

/// Discards a put without replying to the client or leaving hints. Late answers from owners are
/// ignored.
void Puts::drop(std::uint64_t id, Operation& operation) {
  for (std::size_t place = 0; place < operation.owners.total; ++place) {
    const bool is_waiting = operation.votes[place] == Vote::waiting;
    if (is_waiting && place != operation.owners.self) {
      parts_.load.settled(operation.owners.nodes[place]);
    }
  }
  recycle(operation.context);
  operations_.release(id);
}

}  // namespace coterie::coordinator
