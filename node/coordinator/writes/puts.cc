#include "node/coordinator/writes/puts.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/hash.h"
#include "base/planted.h"
#include "base/spare_buffers.h"
#include "node/coordinator/common/asked_quorum.h"
#include "node/coordinator/common/move_on.h"
#include "node/coordinator/sessions/floors.h"
#include "node/coordinator/writes/put_errors.h"
#include "node/coordinator/writes/put_replies.h"
#include "storage/records/versions.h"

namespace coterie::coordinator {

namespace {

using put_errors::not_executed;
using put_errors::unavailable;
using put_errors::unknown;

Durability durability_of(const wire::Put& put, const Bucket& bucket) {
  if (put.durability == wire::Durability::bucket_default) return bucket.durability;
  return put.durability == wire::Durability::commit ? Durability::commit : Durability::interval;
}

wire::Durability on_wire(Durability durability) {
  return durability == Durability::commit ? wire::Durability::commit : wire::Durability::interval;
}

/// Returns true if the durability level `had` is at least as strong as `wanted`.
bool satisfies(Durability had, Durability wanted) {
  return had == Durability::commit || wanted == Durability::interval;
}

std::uint64_t expiry_of(const wire::Put& put, const Bucket& bucket, WallTime now) {
  const auto most = static_cast<std::uint64_t>(limits::time_to_live_most.count());
  const auto of_bucket = static_cast<std::uint64_t>(bucket.default_ttl.count());
  const std::uint64_t ttl_ms = put.time_to_live_ms != 0 ? put.time_to_live_ms : of_bucket;
  const auto now_ms = static_cast<std::uint64_t>(now.time_since_epoch().count());
  if (put.is_delete) return 0;
  if (put.expires_ms != 0) return std::min(put.expires_ms, now_ms + most);
  return ttl_ms == 0 ? 0 : now_ms + std::min(ttl_ms, most);
}

}  // namespace

void Puts::Operation::reset() {
  PutVotes::reset();
  clients.clear();
  recycle(outcomes);
  sent_again.fill(0);
  stale = 0;
  relayed = 0;
  hinted = 0;
  keepers = 0;
  stand_ins_known = 0;
  siblings = 0;
  hints = 0;
  is_answered = false;
  last_error.clear();
  full_disk.clear();
}

void Puts::Operation::note_silence(Instant now) {
  owners.waited_in_vain([this](std::size_t at) { return votes[at] == Vote::waiting; }, waits, now);
}

Puts::Puts(Parts& parts) : parts_(parts), memory_(parts.options.remembered_requests) {}

void Puts::start(const Start& start, const Now& now) {
  ++parts_.counters.puts;
  const Owners owners = owners_of(start.placement, parts_.self);
  if (!owners.has_self()) {
    return refuse(start.client,
                  {.code = ErrorCode::not_owner,
                   .message = "this node does not own the key; fetch the ring again"});
  }
  const Needed w = resolve(start.put.w, w_of(transition::quorums_of(start.bucket), owners), owners);
  if (!start.put.id.is_zero()) {
    if (RequestMemory::Entry* known = memory_.find(start.put.id, now.time)) {
      ++parts_.counters.recognised;
      return try_again(start, owners, w, *known, now);
    }
  }
  // Refuse a W that exceeds N. A retried put skips this check, because its first attempt may have
  // run before a resize lowered N.
  if (asks_too_many(start.put.w, owners)) {
    return refuse(start.client, too_many_asked(start.put.w, owners));
  }
  if (start.deadline <= now.time) {
    return refuse(start.client, {.code = ErrorCode::expired,
                                 .message = "the deadline passed before the write began"});
  }
  if (!start.put.session.empty() && owners.is_self_fallback()) {
    return refuse(start.client, put_errors::session_needs_owner());
  }
  if (!may_reach(w, start.placement, owners)) {
    return refuse(start.client, unavailable(w, start.placement, owners));
  }
  mint(start, owners, w, now);
}

void Puts::mint(const Start& start, const Owners& owners, Needed w, const Now& now) {
  const std::optional<std::uint64_t> id = begin(start, owners, w, now);
  if (!id) {
    return refuse(start.client,
                  {.code = ErrorCode::overloaded,
                   .message = "this node has too many operations in progress; nothing was executed",
                   .retry_after_ms = unavailable_retry_ms});
  }
  Operation& operation = *operations_.find(*id);
  Result<LocalMinted> minted = parts_.local.mint(
      {.partition = start.placement.partition, .configuration = start.placement.configuration},
      {.key = start.key,
       .put = start.put,
       .expires_ms = expiry_of(start.put, start.bucket, now.wall),
       .resolver = start.bucket.resolver,
       .durability = operation.durability,
       .now = now.wall,
       .intended = owners.nodes[0],
       .owners = operation.owners_needed,
       .is_restore = start.bucket.is_staging(),
       .default_time_to_live_ms = static_cast<std::uint64_t>(start.bucket.default_ttl.count()),
       .seen = start.seen,
       .trusted_until = now.trusted_until},
      make_tag({.operation = *id, .kind = Kind::put, .owner = owners.self}));
  if (!minted) {
    operations_.release(*id);
    return refuse(start.client, not_executed(minted.error()));
  }
  if (!start.put.id.is_zero()) {
    operation.remembered = memory_.add({.id = start.put.id,
                                        .key_hash = hash64(start.key),
                                        .dot = minted->dot,
                                        .timestamp = minted->timestamp,
                                        .operation = *id,
                                        .until = now.time + limits::request_id_memory,
                                        .siblings = minted->siblings});
    if (start.put.is_change) outcomes_.add(start.put.id, minted->outcomes);
  }
  // The put may wait a long time for slow owners. Copy the context rather than move it, so that the
  // put does not hold on to an oversized buffer.
  operation.context.assign(minted->context);
  give_back(std::move(minted->context));
  operation.outcomes = std::move(minted->outcomes);
  operation.siblings = minted->siblings;
  operation.dot = minted->dot;
  operation.timestamp = minted->timestamp;
  if (!start.put.session.empty()) {
    operation.digest = digest_of_encoded(minted->record);
    operation.receipt = receipt_of_put(parts_.local, start, minted->dot, minted->record, now);
  }
  replicate(*id, operation,
            {.record = minted->record,
             .generation = minted->generation,
             .is_durable = minted->is_durable},
            now);
}

/// Handles a retried put whose first attempt minted a dot. The write may already exist, so the put
/// must not fail as "not executed". It either succeeds or fails with `unknown_outcome`.
void Puts::try_again(const Start& start, const Owners& owners, Needed w,
                     RequestMemory::Entry& known, const Now& now) {
  if (known.key_hash != hash64(start.key)) {
    return refuse(start.client,
                  {.code = ErrorCode::invalid_argument,
                   .message = "this request id was already used for another key; use a new one"});
  }
  if (join_running(start, owners, w, known)) return;
  send_again(start, owners, w, known, now);
}

bool Puts::join_running(const Start& start, const Owners& owners, Needed w,
                        const RequestMemory::Entry& known) {
  Operation* running = known.operation == 0 ? nullptr : operations_.find(known.operation);
  if (running == nullptr) return false;
  // The retry may carry floors that are newer than this write.
  if (running->receipt) running->receipt->supersedes = false;
  if (!satisfies(running->durability, durability_of(start.put, start.bucket))) return false;
  // If a resize has changed N since the put's first attempt began, the acknowledgements of that
  // attempt do not count towards this retry's write quorum `w`.
  if (running->owners.replicas != owners.replicas ||
      running->owners.new_replicas != owners.new_replicas) {
    return false;
  }
  const bool is_held =
      w.sites == SiteQuorum::none
          ? running->quorum.held(running->yes) >= std::max(w.of_old, w.of_new)
          : running->configuration == start.placement.configuration &&
                transition::PlaceQuorum::of_write(owners.groups, w).is_reached(running->yes);
  if (is_held) {
    answer(*running, start.client, w.is_below(w_of(transition::quorums_of(start.bucket), owners)));
    return true;
  }
  if (running->is_answered || running->w.is_below(w)) return false;
  if (running->clients.size() >= limits::clients_a_put) {
    refuse(start.client, unknown("too many tries of this write already wait"));
    return true;
  }
  running->clients.push_back(start.client);
  running->deadline = std::max(running->deadline, start.deadline);
  return true;
}

/// Handles a retried put. If enough owners are known to hold the write, answers at once. Otherwise
/// sends the owners the stored record, which holds the write or one that replaced it. If this node
/// has lost the record, the client gets its own context back, so that its next put replaces only
/// what it has seen.
void Puts::send_again(const Start& start, const Owners& owners, Needed w,
                      RequestMemory::Entry& known, const Now& now) {
  const Bytes* outcomes = start.put.is_change ? outcomes_.find(start.put.id) : nullptr;
  if (start.put.is_change && outcomes == nullptr) {
    return refuse(start.client, unknown("this node has forgotten its outcome"));
  }
  const std::optional<std::uint64_t> id = begin(start, owners, w, now);
  if (!id) return refuse(start.client, unknown("this node has too many operations in progress"));
  Operation& operation = *operations_.find(*id);
  if (outcomes != nullptr) operation.outcomes = *outcomes;
  const Result<LocalRead> local = parts_.local.read(
      {.partition = start.placement.partition, .configuration = start.placement.configuration},
      start.key, operation.durability,
      make_tag({.operation = *id, .kind = Kind::put, .owner = owners.self}));
  const Result<Record> record =
      local ? decode_record(start.key, local->record) : std::unexpected(local.error());
  const bool is_here = record && record->context.covers(known.dot);
  operation.siblings = known.siblings;
  operation.dot = known.dot;
  operation.timestamp = known.timestamp;
  if (!start.put.session.empty())
    operation.receipt = receipt_of_put(parts_.local, start, known.dot, {}, now);
  operation.context = context_again(start, is_here ? &*record : nullptr, known);
  if (is_here && !start.bucket.is_merging()) {
    operation.siblings =
        static_cast<std::uint16_t>(std::min<std::size_t>(record->siblings.size(), UINT16_MAX));
  }
  // The memory has only the number of votes, and not their sites.
  const bool has_votes = known.replicas == owners.replicas &&
                         known.votes >= (w.sites == SiteQuorum::none ? w.of_old : owners.replicas);
  // A session needs to know which owners hold the write, so they vote again.
  if (has_votes && satisfies(known.durability, operation.durability) &&
      !(is_here && operation.receipt)) {
    operation.stand_ins_known = known.stand_ins;
    answer(operation);
    operations_.release(*id);
  } else if (is_here) {
    known.operation = *id;
    operation.remembered = memory_.serial_of(known);
    replicate(
        *id, operation,
        {.record = local->record, .generation = local->generation, .is_durable = local->is_durable},
        now);
  } else {
    operations_.release(*id);
    refuse(start.client,
           unknown(record ? "this node has no record of it any more" : record.error().message));
  }
}

std::optional<std::uint64_t> Puts::begin(const Start& start, const Owners& owners, Needed w,
                                         const Now& now) {
  const std::optional<std::uint64_t> id = operations_.take(parts_.options.operations);
  if (!id) return std::nullopt;
  Operation& operation = *operations_.find(*id);
  operation.key = start.key;
  operation.context.clear();
  operation.clients.push_back(start.client);
  operation.deadline = start.deadline;
  operation.waits = {.since = now.time};
  operation.remembered = 0;
  operation.partition = start.placement.partition;
  operation.configuration = start.placement.configuration;
  operation.bucket = start.bucket.id;
  operation.asked_w = start.put.w;
  operation.w = w;
  operation.place(owners, w);
  operation.is_sloppy = start.placement.is_sloppy;
  operation.owners_needed = static_cast<std::uint8_t>(std::max(w.of_old, start.bucket.w));
  operation.durability = durability_of(start.put, start.bucket);
  operation.is_weak = w.is_below(w_of(transition::quorums_of(start.bucket), owners));
  operation.wants_evidence = start.put.want_evidence;
  operation.receipt.reset();
  operation.digest = 0;
  return id;
}

void Puts::replicate(std::uint64_t id, Operation& operation, const Message& message,
                     const Now& now) {
  operation.sent = now.time;
  operation.until = std::max<Instant>(operation.deadline, now.time + limits::owner_patience);
  const Owners& owners = operation.owners;
  std::array<Target, places_most> targets;
  std::array<std::uint8_t, places_most> places;
  std::size_t count = 0;
  for (std::uint8_t place = 0; place < owners.count; ++place) {
    if (place == owners.self) continue;
    places[count] = place;
    targets[count++] = {.node = owners.nodes[place],
                        .tag = make_tag({.operation = id, .kind = Kind::put, .owner = place})};
    parts_.load.sent(owners.nodes[place]);
  }
  const wire::ReplicaWrite write{.scope = {.partition = operation.partition,
                                           .configuration = operation.configuration,
                                           .generation = message.generation},
                                 .key = operation.key,
                                 .record = message.record,
                                 .durability = on_wire(operation.durability)};
  operation.relayed = owners.groups.far();
  std::uint32_t refused = 0;
  if (operation.relayed != 0) {
    const bool may_wait =
        operation.w.sites == SiteQuorum::local && operation.quorum.is_reached(~operation.relayed);
    refused = parts_.outbox.send_by_site({targets.data(), count}, write, operation.until, may_wait);
  } else if (count > 0) {
    refused = parts_.outbox.send({targets.data(), count}, write, operation.until);
  }
  for (std::size_t i = 0; i < count; ++i) {
    if ((refused >> i & 1) == 0) continue;
    operation.last_error = "an owner cannot be reached";
    vote(operation, places[i], Vote::no);
  }
  if (message.is_durable) vote(operation, owners.self, Vote::yes);
  const bool may_end = !operation.is_waiting() && owners.total == owners.count;
  if (!may_end) {
    parts_.watch(make_tag({.operation = id, .kind = Kind::put, .purpose = Purpose::deadline}),
                 operation.deadline, now.time);
    add_late_timer(id, operation, now);
  }
  settle(id, operation);
}

/// Sends an owner the put's record again, as it is stored now, without minting a new dot. Call this
/// if the owner refused the record because the record was read before that owner's last purge.
/// Returns false if the record cannot be sent or the retry limit is reached.
bool Puts::send_current(const TagParts& tag, Operation& operation, Generation purged) {
  if (operation.sent_again[tag.owner] >= limits::resends_a_put) return false;
  ++operation.sent_again[tag.owner];
  ++parts_.counters.resends;
  return send_record(tag, operation, purged);
}

/// Sends the put's record, as this node stores it now, to the node that `tag` names. Returns false
/// if the local copy's generation is below `least`, if that copy has lost the write, or if the
/// record cannot be sent.
bool Puts::send_record(const TagParts& tag, Operation& operation, Generation least) {
  const Owners& owners = operation.owners;
  wire::ReplicaScope scope{.partition = operation.partition,
                           .configuration = operation.configuration};
  // Tag this local read with Purpose::full, so that its completion is not taken for this node's
  // acknowledgement of the put. This node counts towards W only when the record that it minted is
  // durable.
  const Result<LocalRead> local = parts_.local.read(
      scope, operation.key, operation.durability,
      make_tag({.operation = tag.operation, .kind = Kind::put, .purpose = Purpose::full}));
  if (!local) return false;
  if (local->generation < least) {
    parts_.local.heard_of_purge(operation.partition, least);
    return false;
  }
  const Result<Record> record = decode_record(operation.key, local->record);
  if (!record || !record->context.covers(operation.dot)) return false;
  scope.generation = local->generation;
  wire::ReplicaWrite message{.scope = scope,
                             .key = operation.key,
                             .record = local->record,
                             .durability = on_wire(operation.durability)};
  if (owners.is_fallback(tag.owner)) {
    message.intended = owners.nodes[operation.stands_for[tag.owner]];
    message.owners = operation.owners_needed;
  }
  const Target target{.node = owners.nodes[tag.owner], .tag = make_tag(tag)};
  return parts_.outbox.send({&target, 1}, message, operation.until) == 0;
}

void Puts::on_vote(const TagParts& tag, NodeId from, const Now& now) {
  if (tag.purpose != Purpose::request) return;
  Operation* operation = operations_.find(tag.operation);
  if (operation == nullptr || tag.owner >= operation->owners.total) return;
  if (operation->owners.nodes[tag.owner] != from) return;
  if (operation->votes[tag.owner] != Vote::waiting) return;
  if (!operation->is_answered) operation->owners.waited_for(tag.owner, operation->waits, now.time);
  // After a change of owners, this vote may be the first of a node that owns the key.
  if (operation->receipt) operation->receipt->floor.time_ms = floor_time(now);
  parts_.owner_times.note(&OwnerTimes::Owner::writes, from, now.time - operation->sent);
  vote(*operation, tag.owner, Vote::yes);
  settle(tag.operation, *operation);
}

void Puts::on_refusal(const TagParts& tag, NodeId from, const Error& error, const Now& now) {
  Operation* operation = operations_.find(tag.operation);
  if (operation == nullptr || tag.owner >= operation->owners.total) return;
  if (operation->owners.nodes[tag.owner] != from) return;
  if (operation->votes[tag.owner] != Vote::waiting) return;
  operation->owners.waited_for(tag.owner, operation->waits, now.time);
  if (error.code == ErrorCode::stale_configuration && error.generation != 0 &&
      send_current(tag, *operation, Generation{error.generation})) {
    return;
  }
  if (wait_for_ring(tag, *operation, error, now)) return;
  operation->last_error = error.message;
  if (error.code == ErrorCode::read_only) operation->full_disk = error.message;
  vote(*operation, tag.owner, Vote::no);
  settle(tag.operation, *operation);
}

void Puts::on_hinted(const TagParts& tag, Hinted hinted, const Now& now) {
  Operation* operation = tag.kind == Kind::put ? operations_.find(tag.operation) : nullptr;
  if (operation == nullptr || tag.owner >= operation->owners.total) return;
  if (operation->votes[tag.owner] != Vote::waiting) return;
  const transition::Places owner = transition::Places{1} << tag.owner;
  if ((operation->relayed & owner) == 0) return;  // the answer to a direct write is still due
  // This node may reach the owner, although the relay does not.
  if (!operation->is_answered) {
    operation->relayed &= ~owner;
    if (send_record(tag, *operation, {})) return;
  }
  const auto& nodes = operation->owners.nodes;
  operation->hinted |= owner;
  operation->keepers |= transition::Places{1}
                        << (std::ranges::find(nodes, hinted.relay) - nodes.begin());
  on_refusal(tag, hinted.owner,
             {.code = ErrorCode::unavailable, .message = "an owner cannot be reached"}, now);
}

void Puts::bypass(NodeId peer, const Carried& carried) {
  operations_.for_each([&](std::uint64_t id) {
    Operation& operation = *operations_.find(id);
    if (operation.is_answered || operation.relayed == 0 || !carried(operation.partition)) return;
    const Owners& owners = operation.owners;
    const auto at = std::ranges::find(owners.nodes, peer) - owners.nodes.begin();
    if (at >= owners.count) return;
    const auto site = owners.groups.beside(static_cast<std::size_t>(at)) & operation.relayed &
                      ~(transition::Places{1} << at);
    operation.relayed &= ~site;
    for (std::uint8_t place = 0; place < owners.count; ++place) {
      if ((site >> place & 1) == 0 || operation.votes[place] != Vote::waiting) continue;
      if (send_record({.operation = id, .kind = Kind::put, .owner = place}, operation, {}))
        continue;
      operation.last_error = "an owner cannot be reached";
      vote(operation, place, Vote::no);
    }
    settle(id, operation);
  });
}

Instant Puts::oldest_unconfirmed() const {
  Instant out = Instant::max();
  operations_.look_at_each([&out](const Operation& operation) {
    const transition::Places far = operation.owners.groups.far();
    if (operation.is_answered && far != 0 && (operation.yes & far) == 0) {
      out = std::min(out, operation.sent);
    }
  });
  return out;
}

void Puts::on_peer_lost(NodeId peer, const Carried& carried, const Now& now) {
  bypass(peer, carried);
  operations_.for_each([&](std::uint64_t id) {
    if (!carried(operations_.find(id)->partition)) return;
    const Owners& owners = operations_.find(id)->owners;
    for (std::uint8_t place = 0; place < owners.total; ++place) {
      if (owners.nodes[place] != peer || place == owners.self) continue;
      // This owner has already answered: it refused the put because it has a newer configuration.
      if ((operations_.find(id)->stale >> place & 1) != 0) return;
      on_refusal({.operation = id, .kind = Kind::put, .owner = place}, peer,
                 {.code = ErrorCode::closed, .message = "the connection to a replica was lost"},
                 now);
      return;
    }
  });
}

void Puts::on_deadline(std::uint64_t id, const Now& now) {
  Operation* operation = operations_.find(id);
  if (operation == nullptr) return;
  const bool is_over = now.time >= operation->deadline;
  const bool is_unknown = is_over && !operation->is_answered;
  if (is_unknown) {
    operation->note_silence(now.time);
    give_up(*operation, "the deadline passed");
  }
  // The put keeps waiting for slow owners even after the client's deadline. This is cheaper than
  // storing a hint and sending the record later.
  const Instant end = is_over ? operation->until : operation->deadline;
  if (now.time < end) {
    parts_.watch(make_tag({.operation = id, .kind = Kind::put, .purpose = Purpose::deadline}), end,
                 now.time);
    if (is_unknown) bound_waiting(id);
    return;
  }
  give_up_waiting(*operation);
  finish(id, *operation);
}

void Puts::vote(Operation& operation, std::size_t owner, Vote vote) {
  operation.set(owner, vote);
  if (is_planted("vote twice") && vote == Vote::yes)
    operation.yes |= ~operation.yes & (operation.yes + 1);
  if (owner == operation.owners.self) return;
  parts_.load.settled(operation.owners.nodes[owner]);
  // This node stores hints only for owners, not for fallbacks. If it has no copy of the partition,
  // it stores no hints, because it would have no record to send later.
  if (operation.owners.is_fallback(owner) || operation.owners.self >= operation.owners.count)
    return;
  if (vote == Vote::yes) return;
  if ((operation.hinted >> owner & 1) == 0) leave_hint(operation, owner);
  ++operation.hints;
}

void Puts::leave_hint(const Operation& operation, std::size_t owner) {
  parts_.outbox.leave_hint(operation.partition, operation.key, operation.owners.nodes[owner],
                           operation.sent);
  ++parts_.counters.hints;
}

/// Call this after each owner's answer. Replies to the clients as soon as W is reached or can no
/// longer be reached, and ends the put once all owners have answered.
void Puts::settle(std::uint64_t id, Operation& operation) {
  const bool was_answered = operation.is_answered;
  if (!was_answered && operation.quorum.is_reached(operation.yes)) answer(operation);
  if (!operation.is_answered && !can_reach_w(id, operation)) {
    give_up(operation, operation.last_error);
  }
  if (!operation.is_waiting()) {
    finish(id, operation);
  } else if (operation.is_answered && !was_answered) {
    bound_waiting(id);
  }
}

void Puts::answer(Operation& operation) {
  for (const ClientHandle client : operation.clients) {
    answer(operation, client, operation.is_weak);
  }
  operation.is_answered = true;
}

void Puts::answer(const Operation& operation, ClientHandle client, bool is_weak) {
  wire::PutReply reply{.context = operation.context,
                       .siblings = operation.siblings,
                       .weak = is_weak,
                       .outcomes = operation.outcomes};
  if (is_weak) ++parts_.counters.weak;
  reply.stand_ins = std::max(operation.stand_ins(), operation.stand_ins_known);
  if (operation.wants_evidence) {
    for (std::size_t place = 0; place < operation.owners.total; ++place) {
      if (operation.votes[place] != Vote::yes) continue;
      reply.evidence.answered.push_back(operation.owners.nodes[place]);
    }
    reply.evidence.agreed = operation.votes.in(Vote::no) == 0;
    reply.evidence.hints = static_cast<std::uint16_t>(operation.hints + reply.stand_ins);
  }
  const bool is_spread =
      operation.receipt && site_majority(operation.owners.groups).is_reached(operation.yes);
  if (is_spread && operation.digest != 0) parts_.spread.add(operation.key, operation.digest);
  const Bytes receipt = operation.receipt ? encode_for(*operation.receipt, is_spread) : Bytes();
  reply.receipt = receipt;
  Bytes version = operation.outcomes.empty()
                      ? Bytes()
                      : version_of(operation.key, operation.dot, operation.timestamp);
  reply.version = version;
  const Answering answering(parts_, operation.waits);
  parts_.outbox.reply(client, reply);
  give_back(std::move(version));
}

void Puts::give_up(Operation& operation, std::string_view why) {
  const bool is_disk_full = !operation.full_disk.empty();
  Error error = unknown(is_disk_full ? operation.full_disk : why);
  if (is_disk_full) error.retry_after_ms = full_disk_retry_ms;
  const Answering answering(parts_, operation.waits);
  for (const ClientHandle client : operation.clients) refuse(client, error);
  operation.is_answered = true;
}

/// Sends the write to as many fallbacks as are needed to make up for nodes that have failed or are
/// late. Returns true if the write can still get W acknowledgements.
bool Puts::can_reach_w(std::uint64_t id, Operation& operation) {
  while (!operation.quorum.is_reached(operation.hoped_for(false))) {
    if (!stand_in(id, operation)) return operation.quorum.is_reached(operation.hoped_for(true));
  }
  return true;
}

/// Asks the next fallback to keep the write for an owner that lacks it. Returns false if there is
/// no fallback left.
bool Puts::stand_in(std::uint64_t id, Operation& operation) {
  const Owners& owners = operation.owners;
  const std::uint8_t lacking = operation.lacking();
  for (std::uint8_t place = owners.count; place < owners.total; ++place) {
    if (operation.votes[place] != Vote::idle) continue;
    operation.ask_stand_in(place, lacking);
    ++parts_.counters.stood_in;
    parts_.load.sent(owners.nodes[place]);
    const TagParts tag{.operation = id, .kind = Kind::put, .owner = place};
    if (send_record(tag, operation, Generation{})) return true;
    operation.last_error = "a fallback cannot be reached";
    vote(operation, place, Vote::no);
  }
  return false;
}

void Puts::add_late_timer(std::uint64_t id, const Operation& operation, const Now& now) {
  if (operation.owners.total == operation.owners.count) return;
  const Instant when = now.time + limits::stand_in_patience;
  if (when >= operation.deadline) return;
  parts_.timers.add(when,
                    make_tag({.operation = id, .kind = Kind::put, .purpose = Purpose::hedge}));
}

void Puts::on_late(std::uint64_t id, const Now& now) {
  Operation* operation = operations_.find(id);
  if (operation == nullptr || operation->is_answered) return;
  operation->note_late();
  operation->note_silence(now.time);
  add_late_timer(id, *operation, now);
  settle(id, *operation);
}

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
    again.outcomes = std::move(operation.outcomes);
    again.clients = std::move(operation.clients);
    again.configuration = later.placement.configuration;
    renew_w(again, owners);
    again.place(owners, again.w);
    if (is_planted("carried votes")) again.yes = operation.yes;
    if (RequestMemory::Entry* entry = memory_.with_serial(again.remembered);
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
  if (!operation.is_weak) operation.w = operation.w.and_also(of_bucket);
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
      id, operation,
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
  recycle(operation.outcomes);
  operations_.release(id);
}

void Puts::refuse(ClientHandle client, const Error& error) {
  ++parts_.counters.failed;
  if (error.code == ErrorCode::unknown_outcome) ++parts_.counters.unknown;
  parts_.outbox.fail(client, error);
}

void Puts::give_up_waiting(Operation& operation) {
  for (const std::uint8_t place : EachPlace(operation.waiting())) vote(operation, place, Vote::no);
}

/// Records how many nodes acknowledged a finished put, in case the client retries it. If the
/// attempts asked for different durabilities, only the count for the stronger one is kept.
void Puts::remember(RequestMemory::Entry& entry, const Operation& operation) {
  // During a resize, the old and the new owners may each have their own W. `entry` has room for
  // only one count of acknowledgements, so store nothing.
  if (operation.owners.is_resizing()) return;
  if (entry.replicas != operation.owners.replicas) entry.votes = 0;
  entry.replicas = operation.owners.replicas;
  const auto votes = static_cast<std::uint8_t>(operation.quorum.held(operation.yes));
  if (entry.durability == operation.durability) {
    if (votes >= entry.votes) entry.stand_ins = operation.stand_ins();
    entry.votes = std::max(entry.votes, votes);
  } else if (operation.durability == Durability::commit) {
    entry.durability = operation.durability;
    entry.votes = votes;
    entry.stand_ins = operation.stand_ins();
  }
}

void Puts::finish(std::uint64_t id, Operation& operation) {
  // A relay's hint is of no use if the relay has not stored the write.
  for (std::size_t place = 0; operation.hinted >> place != 0; ++place) {
    const bool has_arrived =
        (operation.yes & operation.keepers & operation.owners.groups.beside(place)) != 0;
    if ((operation.hinted >> place & 1) != 0 && !has_arrived) leave_hint(operation, place);
  }
  if (RequestMemory::Entry* entry = memory_.with_serial(operation.remembered)) {
    remember(*entry, operation);
    if (entry->operation == id) entry->operation = 0;
  }
  recycle(operation.context);
  recycle(operation.outcomes);
  operations_.release(id);
}

/// Limits the number of puts that have answered the client but are still waiting for slow owners.
/// Otherwise they would pile up in memory until their deadlines.
void Puts::bound_waiting(std::uint64_t id) {
  waiting_.push_back(id);
  while (waiting_.size() > parts_.options.waiting_puts) {
    const std::uint64_t oldest = waiting_.front();
    waiting_.pop_front();
    Operation* operation = operations_.find(oldest);
    if (operation == nullptr) continue;
    give_up_waiting(*operation);
    finish(oldest, *operation);
  }
}

}  // namespace coterie::coordinator
