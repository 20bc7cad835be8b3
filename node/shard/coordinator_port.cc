#include "node/shard/coordinator_port.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/spare_buffers.h"
#include "base/wire/peer_errors.h"
#include "base/wire/site_limits.h"
#include "node/common/copy_health.h"
#include "node/shard/copies/key_bucket.h"
#include "ring/flush/steps.h"
#include "ring/sites.h"

namespace coterie {
namespace {

/// Returns true if the node's site is one of several, and holds a majority of all copies.
bool decides_alone(const Epoch& epoch, NodeId node) {
  const Member* member = epoch.sites().size() < 2 ? nullptr : epoch.member(node);
  return member != nullptr && std::ranges::any_of(epoch.sites(), [&](const Site& site) {
           return site.name == member->site && 2 * site.copies > epoch.replicas();
         });
}

/// Announces the writes of an unlock to a bucket that evicts. They are stored after the client has
/// had its answer, so the bucket must keep their room. Returns the announced write, or one without
/// bytes if there is nothing to announce.
service::Evictions::Write announce(registers::Rpc::Kind kind,
                                   const service::LocalClient::Call& call, const Epoch& epoch,
                                   service::Evictions* evictions) {
  if (kind != registers::Rpc::Kind::unlock || evictions == nullptr) return {};
  const Bucket* bucket = epoch.bucket(call.bucket);
  if (bucket == nullptr || !service::evicts(*bucket)) return {};
  if (!registers::unlock_has_writes(call.arguments)) return {};
  const service::Evictions::Write write{.bucket = call.bucket,
                                        .bytes = service::room_of(*bucket, call.arguments.size())};
  evictions->announce(write);
  return write;
}

/// Returns true if this refusal of a proposal counts as no answer. The other owners may still
/// accept the proposal if this one is overloaded, or is the first to learn of a new epoch. No
/// further round then brings the change to this copy. After other refusals, the copy waits for the
/// register's next change, or for the next scheduled comparison.
bool counts_as_missed(const Error& error) {
  return error.code == ErrorCode::overloaded ||
         (error.code == ErrorCode::stale_configuration && error.generation == 0);
}

}  // namespace

CoordinatorPort::CoordinatorPort(Parts parts)
    : parts_(std::move(parts)),
      rpcs_due_(parts_.clock, parts_.timers, [this] { run_rpcs(); }),
      unconfirmed_(parts_.clock, parts_.timers,
                   std::bind_front(&CoordinatorPort::mark_far_owners, this)),
      missed_(parts_.clock, parts_.timers, std::bind_front(&CoordinatorPort::on_missed, this)) {}

void CoordinatorPort::set_view(std::shared_ptr<const RingView> view) {
  const auto before = std::exchange(view_, std::move(view));
  if (before == nullptr) return;
  // Anti-entropy compares all copies of a node that was away and has started again.
  for (const PeerView& away : before->peers) {
    if (away.liveness == wire::Liveness::alive) continue;
    const PeerView* now = view_->peer(away.node);
    if (now != nullptr && now->meta.run != away.meta.run) missed_.forget(away.node);
  }
}

/// Has anti-entropy compare a copy that has missed a change. Returns false while that copy cannot
/// take a register, for example because its owner is away.
bool CoordinatorPort::on_missed(const MissedChanges::Copy& copy) {
  // Anti-entropy skips a copy that is still being filled. Its owner asks for a comparison later.
  const auto readers = view_->epoch->readers(copy.partition);
  if (std::ranges::count(readers, parts_.relays.self()) == 0) return true;
  if (std::ranges::count(readers, copy.owner) == 0) return true;
  if (!copy_health(*view_, copy.owner, copy.partition).can_vote) return false;
  parts_.compare_soon(copy.partition, copy.owner);
  return true;
}

void CoordinatorPort::mark_far_owners(PartitionId partition, Instant sent) {
  if (!view_->epoch->holds(parts_.relays.self(), partition)) return;
  for (const NodeId owner : view_->epoch->holders(partition)) {
    if (parts_.relays.is_far(owner)) parts_.mark(partition, owner, parts_.clock.now() - sent);
  }
}

void CoordinatorPort::confirm_change(NodeId from, std::uint64_t request_id) {
  if (unconfirmed_.is_empty()) return;
  const auto tag = coordinator::split(coordinator::Tag{request_id});
  if (tag.kind == coordinator::Kind::apply && parts_.relays.is_far(from))
    unconfirmed_.confirm(tag.operation);
}

void CoordinatorPort::send_rpc(std::uint64_t id, BucketId bucket, registers::Rpc rpc) {
  unsent_.push_back({id, bucket, std::move(rpc)});
  rpcs_due_.set(Instant());
}

void CoordinatorPort::run_rpcs() {
  for (auto& [id, bucket, rpc] : std::exchange(unsent_, {})) {
    service::LocalClient::Call call{.bucket = bucket,
                                    .partition_key = rpc.partition_key,
                                    .function = registers::function_of(rpc.kind).name,
                                    .arguments = std::exchange(rpc.arguments, {}),
                                    .only_reads = true};
    call.is_plain_read =
        rpc.kind == registers::Rpc::Kind::look || rpc.kind == registers::Rpc::Kind::recheck;
    const auto write =
        announce(rpc.kind, call, *view_->epoch, parts_.service.admission().evictions());
    parts_.rpcs->apply(std::move(call), [this, active = id, sent = std::move(rpc),
                                         write](const Result<wire::ApplyReply>& reply) {
      const ClampedClock::Hold hold(parts_.clock);
      if (write.bytes != 0) parts_.service.admission().evictions()->end(write);
      parts_.coordinator.on_rpc(
          active, sent, reply ? Result<BytesView>(reply->result) : std::unexpected(reply.error()),
          now());
      parts_.service.settle();
    });
  }
}

template <class Reply>
bool CoordinatorPort::hand_over(NodeId from, const wire::FrameHeader& header, BytesView body) {
  const coordinator::Tag tag{header.request_id};
  if (const auto message = wire::decode<Reply>(body)) {
    parts_.coordinator.on_reply(tag, from, *message, now());
  } else {
    ++undecodable_;
    parts_.coordinator.on_error(tag, from, message.error(), now());
  }
  return true;
}

bool CoordinatorPort::on_frame(NodeId from, const wire::FrameHeader& header, BytesView body) {
  const ClampedClock::Hold hold(parts_.clock);
  switch (header.kind) {
    case wire::Kind::replica_write_reply:
      confirm_change(from, header.request_id);
      missed_.on_answer(header.request_id);
      return hand_over<wire::ReplicaWriteReply>(from, header, body);
    case wire::Kind::replica_read_reply:
      return hand_over<wire::ReplicaReadReply>(from, header, body);
    case wire::Kind::replica_scan_reply:
      return hand_over<wire::ReplicaScanReply>(from, header, body);
    case wire::Kind::register_prepare_reply:
      return hand_over<wire::RegisterPrepareReply>(from, header, body);
    case wire::Kind::error: {
      const Error error = wire::decode_peer_error(body);
      if (!counts_as_missed(error)) missed_.on_answer(header.request_id);
      if (error.code == ErrorCode::hints_full) parts_.placements.note_hints_full(from);
      parts_.coordinator.on_error(coordinator::Tag{header.request_id}, from, error, now());
      return true;
    }
    default:
      return false;
  }
}

wire::Envelope CoordinatorPort::envelope(Instant deadline) const {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - parts_.clock.now());
  return {.deadline_ms = static_cast<std::uint32_t>(
              std::clamp<std::int64_t>(left.count(), 1, std::int64_t{1} << 31))};
}

inline bool CoordinatorPort::send_frame(const coordinator::Target& target, PartitionId partition,
                                        Bytes&& frame) {
  wire::set_request_id(target.tag.value, frame.data());
  const auto to = parts_.links.shard_of(target.node, partition);
  return to && parts_.links.send(*to, std::move(frame));
}

std::uint32_t CoordinatorPort::send_by_site(std::span<const coordinator::Target> targets,
                                            const wire::ReplicaWrite& message, Instant deadline,
                                            bool may_wait) {
  if (message.record.size() > limits::bundled_frame_bytes) return send(targets, message, deadline);
  Bytes frame = wire::encode(message, envelope(deadline));
  std::uint32_t done = 0;
  std::uint32_t not_sent = 0;
  for (std::size_t i = 0; i < targets.size(); ++i) {
    if ((done >> i & 1) != 0) continue;
    if (!parts_.relays.is_far(targets[i].node)) {
      if (!send_frame(targets[i], message.scope.partition, spare_copy(frame))) not_sent |= 1U << i;
      continue;
    }
    std::uint32_t site = 0;
    std::vector<wire::Recipient> recipients;
    for (std::size_t other = i; other < targets.size(); ++other) {
      if (are_apart(*view_->epoch, targets[i].node, targets[other].node)) continue;
      site |= 1U << other;
      recipients.push_back({targets[other].node, targets[other].tag.value});
    }
    done |= site;
    const std::size_t answers = recipients.size();
    const auto via = parts_.relays.choose(recipients, message.scope.partition);
    if (!via ||
        !parts_.links.send(*via, Relays::wrap(std::move(recipients), frame, may_wait), answers)) {
      not_sent |= site;
    }
  }
  give_back(std::move(frame));
  return not_sent;
}

/// Encodes the message once and sends it to all targets. Bit i of the result is set if targets[i]
/// will not get the message.
template <class Message>
std::uint32_t CoordinatorPort::send_all(std::span<const coordinator::Target> targets,
                                        const Message& message, Instant deadline) {
  if constexpr (std::is_same_v<Message, wire::ReplicaWrite>) {
    // Charge this event to the write's bucket. A write that reads first does most of its work when
    // the answer to the read arrives.
    tenants::FairShares& shares = parts_.service.admission().shares();
    if (shares.is_shared()) shares.work_for(bucket_of_key(message.key));
  }
  if (targets.empty()) return 0;
  Bytes frame = wire::encode(message, envelope(deadline));
  const PartitionId partition = message.scope.partition;
  const std::size_t last = targets.size() - 1;
  std::uint32_t not_sent = 0;
  for (std::size_t i = 0; i < last; ++i) {
    if (!send_frame(targets[i], partition, spare_copy(frame))) not_sent |= 1U << i;
  }
  if (!send_frame(targets[last], partition, std::move(frame))) not_sent |= 1U << last;
  return not_sent;
}

std::uint32_t CoordinatorPort::send_change(std::span<const coordinator::Target> targets,
                                           const wire::ReplicaWrite& message, Instant deadline) {
  const auto is_far = [this](const coordinator::Target& to) {
    return parts_.relays.is_far(to.node);
  };
  if (decides_alone(*view_->epoch, parts_.relays.self()) && std::ranges::any_of(targets, is_far)) {
    unconfirmed_.add(coordinator::split(targets.front().tag).operation, message.scope.partition,
                     message.key);
  }
  const std::uint32_t not_sent = send_all(targets, message, deadline);
  for (std::size_t i = 0; i < targets.size(); ++i) {
    if (is_far(targets[i])) continue;
    const MissedChanges::Copy copy{.partition = message.scope.partition, .owner = targets[i].node};
    if ((not_sent >> i & 1) != 0) {
      missed_.on_not_sent(copy);
    } else {
      missed_.on_sent(targets[i].tag.value, copy);
    }
  }
  return not_sent;
}

std::uint32_t CoordinatorPort::send(std::span<const coordinator::Target> targets,
                                    const wire::ReplicaWrite& message, Instant deadline) {
  return send_all(targets, message, deadline);
}
std::uint32_t CoordinatorPort::send(std::span<const coordinator::Target> targets,
                                    const wire::ReplicaRead& message, Instant deadline) {
  return send_all(targets, message, deadline);
}
std::uint32_t CoordinatorPort::send(std::span<const coordinator::Target> targets,
                                    const wire::ReplicaScan& message, Instant deadline) {
  return send_all(targets, message, deadline);
}
std::uint32_t CoordinatorPort::send(std::span<const coordinator::Target> targets,
                                    const wire::RegisterPrepare& message, Instant deadline) {
  return send_all(targets, message, deadline);
}

void CoordinatorPort::reply(coordinator::ClientHandle client, const wire::ApplyReply& reply) {
  parts_.service.answer(client, reply);
}
void CoordinatorPort::reply(coordinator::ClientHandle client, const wire::PutReply& reply) {
  parts_.service.answer(client, reply);
}
void CoordinatorPort::reply(coordinator::ClientHandle client, const wire::GetReply& reply) {
  parts_.service.answer(client, reply);
}
void CoordinatorPort::reply(coordinator::ClientHandle client, const wire::ScanReply& reply) {
  parts_.service.answer(client, reply);
}
void CoordinatorPort::fail(coordinator::ClientHandle client, const Error& error) {
  parts_.service.fail(client, error);
}

void CoordinatorPort::leave_hint(PartitionId partition, BytesView key, NodeId target,
                                 Instant written) {
  ++hints_left_;
  // The age of hints for other sites tells how many seconds of writes are at risk.
  const bool is_far = parts_.relays.is_far(target);
  parts_.leave_hint(partition, key, target, is_far ? parts_.clock.now() - written : Duration());
}

void CoordinatorPort::seek_epoch(NodeId from, EpochNumber epoch) {
  // If this shard has the epoch already, there is nothing to fetch.
  if (epoch == EpochNumber{} || epoch > view_->epoch->number()) parts_.mesh.seek_epoch(from);
}

coordinator::Placement CoordinatorPort::placement(PartitionId partition, bool is_sloppy,
                                                  bool is_put) {
  return parts_.placements.of({.partition = partition, .is_sloppy = is_sloppy, .is_put = is_put});
}

bool CoordinatorPort::is_first_choice(PartitionId partition) {
  return parts_.placements.coordinates(partition, false);
}

bool CoordinatorPort::pass_on(coordinator::ClientHandle client, PartitionId partition,
                              const wire::Apply& apply, Instant deadline) {
  return !is_first_choice(partition) && parts_.service.start_anew(client, apply, deadline);
}

transition::Quorums CoordinatorPort::quorums(BucketId bucket) const {
  const auto* known = view_->epoch->bucket(bucket);
  if (known == nullptr) return {};
  return transition::quorums_of(*known);
}

FlushState CoordinatorPort::flush_state(BucketId bucket) const {
  const Bucket* known = view_->epoch->bucket(bucket);
  return known == nullptr ? FlushState{} : flush_state_of(*known, parts_.relays.self());
}

coordinator::Now CoordinatorPort::now() const {
  return {.time = parts_.clock.now(),
          .wall = parts_.clock.wall_now(),
          .trusted_until = parts_.clock.trusted_until(),
          .is_clock_verified = parts_.clock.is_verified(),
          .is_clock_agreed = parts_.clock.is_agreed()};
}

}  // namespace coterie
