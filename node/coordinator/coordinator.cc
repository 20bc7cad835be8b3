#include "node/coordinator/coordinator.h"

#include <algorithm>
#include <array>

#include "node/coordinator/linearizable/apply_calls.h"

namespace coterie::coordinator {
namespace {

Applies::Start start_of(const Coordinator::Request& request, BytesView key,
                        const wire::Apply& apply, const registers::Function& function) {
  return {.client = request.client,
          .deadline = request.deadline,
          .bucket = request.bucket,
          .partition = request.placement.partition,
          .key = key,
          .apply = apply,
          .function = function,
          .has_transactions = request.has_transactions,
          .has_large_changes = request.has_large_changes,
          .uses = request.uses};
}

}  // namespace

Coordinator::Coordinator(NodeId self, const RecordRoles& roles, LocalReplica& local, Outbox& outbox,
                         const Options& options)
    : parts_{.self = self, .roles = roles, .local = local, .outbox = outbox, .options = options},
      puts_(parts_),
      gets_(parts_),
      reading_puts_(parts_, puts_, gets_),
      scans_(parts_),
      applies_(parts_) {}

void Coordinator::put(const Request& request, BytesView key, const wire::Put& put, const Now& now) {
  const Puts::Start start{.client = request.client,
                          .deadline = request.deadline,
                          .bucket = request.bucket,
                          .placement = request.placement,
                          .key = key,
                          .put = put};
  const bool may_read = request.bucket.is_merging() || put.precheck != wire::Precheck::none ||
                        (request.bucket.resolver == Resolver::lww && !put.session.empty());
  may_read ? reading_puts_.start(start, now) : puts_.start(start, now);
}

bool Coordinator::remembers(RequestId id, const Now& now) {
  return !id.is_zero() && puts_.remembers(id, now.time);
}

void Coordinator::get(const Request& request, BytesView key, const wire::Get& get, const Now& now) {
  gets_.start({.client = request.client,
               .deadline = request.deadline,
               .bucket = request.bucket,
               .placement = request.placement,
               .key = key,
               .get = get},
              now);
}

void Coordinator::scan(const Request& request, const KeyRange& range, const wire::Scan& scan,
                       const Now& now) {
  scans_.start({.client = request.client,
                .deadline = request.deadline,
                .bucket = request.bucket,
                .placement = request.placement,
                .range = range,
                .scan = scan,
                .hides_other_buckets = request.hides_other_buckets},
               now);
}

void Coordinator::apply(const Request& request, BytesView key, const wire::Apply& apply,
                        const registers::Function& function, const Now& now) {
  applies_.start(start_of(request, key, apply, function), now);
}

Result<registers::Call> Coordinator::follower_call(const Request& request, BytesView key,
                                                   const wire::Apply& apply,
                                                   const registers::Function& function,
                                                   const Now& now) {
  ++parts_.counters.applies;
  const Applies::Start start = start_of(request, key, apply, function);
  if (auto fine = check_call(start); !fine) return std::unexpected(fine.error());
  return call_of(start, true, now);
}

void Coordinator::rehearse(const Request& request, BytesView key, const wire::Apply& apply,
                           const registers::StoredRecord& stored, const Now& now) const {
  applies_.rehearse(start_of(request, key, apply, describe(apply)), stored, now);
}

void Coordinator::on_local_durable(Tag tag, const Now& now) {
  const TagParts parts = split(tag);
  switch (parts.kind) {
    case Kind::put:
      return puts_.replication().on_vote(parts, parts_.self, now);
    case Kind::get:
      return gets_.on_local_durable(parts, now);
    case Kind::scan:
      return scans_.on_local_durable(parts, now);
    case Kind::apply:
      parts_.owner_times.on_accepted(parts.operation, parts_.self, now.time);
      return applies_.on_reply(parts, parts_.self, Round::Durable{}, now);
  }
}

void Coordinator::on_reply(Tag tag, NodeId from, const wire::ReplicaWriteReply&, const Now& now) {
  const TagParts parts = split(tag);
  // Only on_local_durable() confirms writes to this node's own log. A peer that claims to be this
  // node is ignored.
  if (from == parts_.self) return;
  if (parts.kind == Kind::put) return puts_.replication().on_vote(parts, from, now);
  if (parts.kind == Kind::get && parts.purpose == Purpose::repair) {
    gets_.on_repaired(parts, from, now);
  }
  if (parts.kind == Kind::scan) scans_.on_repaired(parts, from, now);
  if (parts.kind != Kind::apply) return;
  parts_.owner_times.on_accepted(parts.operation, from, now.time);
  applies_.on_reply(parts, from, wire::ReplicaWriteReply{}, now);
}

void Coordinator::on_reply(Tag tag, NodeId from, const wire::ReplicaReadReply& reply,
                           const Now& now) {
  const TagParts parts = split(tag);
  if (parts.kind == Kind::apply) return applies_.on_reply(parts, from, reply, now);
  if (parts.kind != Kind::get || parts.purpose == Purpose::repair) return;
  gets_.on_answer(parts, from, reply, now);
}

void Coordinator::on_reply(Tag tag, NodeId from, const wire::ReplicaScanReply& reply,
                           const Now& now) {
  const TagParts parts = split(tag);
  if (parts.kind == Kind::scan) scans_.on_answer(parts, from, reply, now);
}

void Coordinator::on_reply(Tag tag, NodeId from, const wire::RegisterPrepareReply& reply,
                           const Now& now) {
  const TagParts parts = split(tag);
  if (parts.kind == Kind::apply) applies_.on_reply(parts, from, reply, now);
}

void Coordinator::on_error(Tag tag, NodeId from, const Error& error, const Now& now) {
  const TagParts parts = split(tag);
  if (from == parts_.self) return;
  switch (parts.kind) {
    case Kind::put:
      return puts_.replication().on_refusal(parts, from, error, now);
    case Kind::get:
      return gets_.on_error(parts, from, error, now);
    case Kind::scan:
      return scans_.on_error(parts, from, error, now);
    case Kind::apply:
      return applies_.on_reply(parts, from, error, now);
  }
}

void Coordinator::on_peer_lost(NodeId peer, const Carried& carried, const Now& now) {
  puts_.replication().on_peer_lost(peer, carried, now);
  gets_.on_peer_lost(peer, carried, now);
  scans_.on_peer_lost(peer, carried, now);
  applies_.on_peer_lost(peer, carried, now);
}

void Coordinator::on_ring(const Now& now) {
  puts_.replication().on_ring(now);
  gets_.on_ring(now);
  scans_.on_ring(now);
  applies_.on_ring(now);
}

std::optional<Instant> Coordinator::next_wakeup() const {
  const auto timer = parts_.timers.next();
  const Instant watch = applies_.next_watch();
  return watch == Instant::max() ? timer : std::min(timer.value_or(watch), watch);
}

void Coordinator::on_time(const Now& now) {
  applies_.look_at_watches(now);
  due_.clear();
  parts_.timers.advance(now.time, due_);
  for (const Tag tag : due_) {
    const TagParts parts = split(tag);
    const bool is_hedge = parts.purpose == Purpose::hedge || parts.purpose == Purpose::overdue;
    switch (parts.kind) {
      case Kind::put:
        is_hedge ? puts_.replication().on_late(parts.operation, now)
                 : puts_.replication().on_deadline(parts.operation, now);
        break;
      case Kind::get:
        is_hedge ? gets_.on_hedge(parts, now) : gets_.on_deadline(parts.operation, now);
        break;
      case Kind::scan:
        is_hedge ? scans_.on_hedge(parts, now) : scans_.on_deadline(parts.operation, now);
        break;
      case Kind::apply:
        applies_.on_timer(parts, now);
        break;
    }
  }
}

std::size_t Coordinator::operations() const {
  return puts_.replication().size() + gets_.size() + scans_.size() + applies_.size();
}

}  // namespace coterie::coordinator
