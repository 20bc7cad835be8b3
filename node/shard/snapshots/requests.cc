#include "node/shard/snapshots/requests.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/planted.h"
#include "base/wire/peer_errors.h"
#include "base/wire/snapshot_limits.h"

namespace coterie::snapshots {
namespace {

std::unexpected<Error> no_such_snapshot() {
  return fail(ErrorCode::not_found, "it has restarted, or the snapshot was idle for too long");
}

}  // namespace

Requests::Requests(Parts parts)
    : parts_(std::move(parts)),
      pause_timer_(parts_.timers,
                   [this] {
                     end_pause();
                     parts_.reads.settle();
                   }),
      lease_timer_(parts_.timers, [this] { expire(); }) {}

void Requests::on_frame(ConnectionId connection, const wire::FrameHeader& header, BytesView body) {
  const auto done = std::bind_front(&Requests::send, this, connection, header.request_id);
  const auto read = [&](const auto& request) {
    if (!request) return done(std::unexpected(request.error()));
    const auto found = leases_.find(request->snapshot);
    if (found == leases_.end()) return done(no_such_snapshot());
    // Each read in progress has a reference to the snapshot, so use_count() counts the reads.
    if (found->second.kept.use_count() > limits::snapshot_reads)
      return done(fail(ErrorCode::overloaded, "too many reads are in progress"));
    serve_read(parts_.reads, found->second.kept, *request, done);
  };
  if (header.kind == wire::Kind::snapshot_read) return read(wire::decode<wire::SnapshotRead>(body));
  if (header.kind == wire::Kind::snapshot_step) {
    const auto request = wire::decode<wire::SnapshotStep>(body);
    return done(request ? step(connection, *request) : std::unexpected(request.error()));
  }
  if (parts_.connections.peer(connection) == nullptr) {
    return done(fail(ErrorCode::refused, "only nodes may send this request"));
  }
  read(wire::decode<wire::SnapshotScan>(body));
}

void Requests::send(ConnectionId connection, std::uint64_t request_id, Result<Bytes> frame) {
  if (frame && frame->size() > parts_.connections.frame_limit(connection)) {
    frame = fail(ErrorCode::too_large, "the concurrent values of a key are too large to send");
  }
  if (!frame) frame = wire::encode_peer_error(frame.error(), {});
  wire::set_request_id(request_id, frame->data());
  parts_.connections.send(connection, *std::move(frame));
}

Result<Bytes> Requests::step(ConnectionId connection, const wire::SnapshotStep& step) {
  using enum wire::SnapshotAction;
  const bool is_paused = pause_ && pause_->snapshot == step.snapshot;
  const Instant now = parts_.clock.now();
  wire::SnapshotStepReply reply{.epoch = epoch_->number()};
  Bytes copies;
  const auto lease = leases_.find(step.snapshot);
  switch (step.action) {
    case greet:
      break;
    case pause:
      if (auto begun = begin_pause(step); !begun) return std::unexpected(begun.error());
      break;
    case resume:
      if (!is_paused) return fail(ErrorCode::expired, "its pause has ended already");
      reply.copies = copies = pause_->kept->own_copies();
      leases_[step.snapshot] = {pause_->kept, connection, now};
      lease_timer_.start(limits::snapshot_renewal);
      end_pause();
      break;
    case open:
      if (lease == leases_.end()) return no_such_snapshot();
      if (auto done = lease->second.kept->open(step.copies); !done)
        return std::unexpected(done.error());
      break;
    case renew: {
      if (lease == leases_.end()) return no_such_snapshot();
      lease->second.connection = connection;
      lease->second.renewed = now;
      const auto is_ready = lease->second.kept->moment().records->prepare();
      if (!is_ready) return std::unexpected(is_ready.error());
      reply.is_ready = *is_ready;
      break;
    }
    case drop:
      leases_.erase(step.snapshot);
      if (is_paused) end_pause();
      break;
  }
  return wire::encode(reply, {});
}

Result<void> Requests::begin_pause(const wire::SnapshotStep& step) {
  const std::chrono::milliseconds time(step.pause_ms);
  if (time > limits::snapshot_pause_most)
    return fail(ErrorCode::too_large, "the pause is too long");
  if (step.epoch != epoch_->number()) return fail(ErrorCode::unavailable, "the ring is changing");
  if (leases_.size() >= limits::snapshots_a_shard) {
    std::erase_if(leases_, [this](const auto& each) { return is_orphan(each.second); });
  }
  if (pause_ || leases_.size() >= limits::snapshots_a_shard) {
    return fail(ErrorCode::unavailable, "too many other backups or exports are running");
  }
  Kept::Moment moment{.self = parts_.self, .epoch = epoch_, .time = parts_.clock.wall_now()};
  for (const auto& [id] : step.buckets) {
    const Bucket* bucket = epoch_->bucket(id);
    if (bucket == nullptr || bucket->is_system()) {
      return fail(ErrorCode::unknown_bucket, "a bucket has been deleted or emptied");
    }
    // Other nodes may have committed the flush already, and sent this shard later writes.
    if (bucket->is_flushing()) return fail(ErrorCode::unavailable, "a database is being flushed");
    moment.buckets.push_back(id);
  }
  std::ranges::sort(moment.buckets);
  auto records = parts_.reads.store.snapshot();
  if (!records) return std::unexpected(records.error());
  moment.records = *std::move(records);
  pause_ = Pause{step.snapshot, std::make_shared<Kept>(std::move(moment), parts_.held)};
  if (!is_planted("snapshot without a pause")) parts_.gate.pause();
  pause_timer_.start(time);
  return {};
}

void Requests::end_pause() {
  pause_.reset();
  pause_timer_.cancel();
  parts_.gate.resume();
}

bool Requests::is_orphan(const Lease& lease) const {
  return parts_.connections.find(lease.connection) == nullptr;
}

void Requests::expire() {
  std::erase_if(leases_, [this](const auto& each) {
    const Lease& lease = each.second;
    const auto time = is_orphan(lease) ? limits::snapshot_orphan_lease : limits::snapshot_lease;
    return parts_.clock.now() >= lease.renewed + time;
  });
  if (!leases_.empty()) lease_timer_.start(limits::snapshot_renewal);
}

}  // namespace coterie::snapshots
