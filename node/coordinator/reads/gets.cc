#include "node/coordinator/reads/gets.h"

#include <algorithm>
#include <array>
#include <bit>
#include <string>
#include <utility>

#include "base/limits.h"
#include "base/planted.h"
#include "base/session/limits.h"
#include "base/spare_buffers.h"
#include "node/coordinator/common/asked_quorum.h"
#include "node/coordinator/common/move_on.h"
#include "node/coordinator/common/visible.h"
#include "storage/records/versions.h"

namespace coterie::coordinator {

namespace {

constexpr Duration hedge_delay_least = std::chrono::milliseconds(1);

Error request_error(ErrorCode code, std::string message, std::uint32_t retry_after_ms = 0) {
  return {.code = code, .message = std::move(message), .retry_after_ms = retry_after_ms};
}

}  // namespace

void Gets::Operation::reset() {
  held_bytes = 0;
  result.digest = 0;
  generation = Generation{UINT64_MAX};
  purged = Generation{0};
  restarts = 0;
  reads = {};
  repairs = {};
  counted = 0;
  included = 0;
  maybe_bare = 0;
  // The operation used only the first `owners.total` entries, so the rest need no reset.
  std::fill_n(answers.begin(), owners.total, Answer{});
  is_repairing = false;
  differed = false;
  is_hedged = false;
  is_stale = false;
  has_full = false;
  spreads_until.reset();
  last_error.clear();
}

void Gets::Operation::note_silence(Instant now) {
  const transition::Places awaited = counted | reads.in(Read::durable) | repairs.in(Repair::sent);
  owners.waited_in_vain([awaited](std::size_t at) { return (awaited & only(at)) != 0; }, waits,
                        now);
}

transition::Places Gets::Operation::differing() const {
  transition::Places out = 0;
  for (const std::uint8_t place : EachPlace(settled())) {
    if (answers[place].digest != result.digest) out |= only(place);
  }
  return out;
}

transition::Places Gets::Operation::holders() const {
  // Read repair never writes to a fallback, so do not expect a fallback to hold the merged result.
  // It is enough that the result includes the fallback's record.
  return repairs.in(Repair::done) | (settled() & ~(differing() & owners.without_fallbacks()));
}

void Gets::start(const Start& start, const Now& now) {
  if (start.follower == nullptr) ++parts_.counters.gets;
  const auto refuse = [&](const Error& error) {
    ++parts_.counters.failed;
    parts_.outbox.fail(start.client, error);
    if (start.follower != nullptr) start.follower->on_read_failed(start.follower_id);
  };
  const Owners owners = owners_of(start.placement, parts_.self);
  if (owners.self == owners.total) {
    return refuse(request_error(ErrorCode::not_owner,
                                "this node does not own the key; fetch the ring again"));
  }
  if (asks_too_many(start.get.r, owners)) return refuse(too_many_asked(start.get.r, owners));
  if (start.deadline <= now.time) {
    return refuse(request_error(ErrorCode::expired, "the deadline passed before the read began"));
  }
  std::optional<Floors> floors;
  if (!start.get.session.empty() || !start.get.at_least.empty()) {
    auto decoded = Floors::decode(start.get.session, start.key, start.get.at_least);
    if (!decoded) return refuse(decoded.error());
    floors = *std::move(decoded);
  }
  const std::optional<std::uint64_t> id =
      parts_.is_full() ? std::nullopt : operations_.take(parts_.options.operations);
  if (!id) {
    return refuse(request_error(ErrorCode::overloaded, "too many reads are in progress",
                                unavailable_retry_ms));
  }
  Operation& operation = *operations_.find(*id);
  operation.key = start.key;
  operation.client = start.client;
  operation.deadline = start.deadline;
  operation.waits = {.since = now.time};
  operation.bucket = start.bucket.id;
  operation.partition = start.placement.partition;
  operation.is_for_feed = start.get.for_feed;
  operation.set_r(start.get.r, start.bucket, owners);
  operation.plan(start.placement, owners, operation, parts_.load);
  operation.is_sloppy = start.placement.is_sloppy;
  operation.w = static_cast<std::uint8_t>(
      owners.readers() == owners.replicas ? start.bucket.lowest_w()
                                          : among_new({start.bucket.r, start.bucket.w}, owners).w);
  // A local write may be on fewer owners than the bucket's number says.
  if (start.bucket.has_site_quorums() && owners.groups.reading_sites().count > 1) operation.w = 1;
  operation.resolver = start.bucket.resolver;
  operation.durability = start.bucket.durability;
  operation.wants_evidence = start.get.want_evidence;
  operation.follower = start.follower;
  operation.follower_id = start.follower_id;
  operation.floors = std::move(floors);
  operation.has_hints = start.bucket.sloppy;
  operation.has_site_quorums = start.bucket.has_site_quorums();
  if (operation.floors) read_standing(operation, now);
  parts_.hedges.earn();
  advance(*id, operation, now);
  // If the read has already finished, as most do with R = 1, it needs no timers.
  if (operations_.find(*id) != nullptr) add_first_timer(*id, operation, now);
}

/// Advances a read as far as the answers received so far allow. This may finish the read.
void Gets::advance(std::uint64_t id, Operation& operation, const Now& now) {
  if (operation.is_repairing) return advance_repair(id, operation, now);
  for (;;) {
    const transition::Places unsettled = operation.reads.in(Read::answered) & ~operation.included;
    for (const std::uint8_t owner : EachPlace(unsettled)) fetch(id, operation, owner, now);
    if (operation.quorum.is_reached(operation.settled())) {
      // The reader of a feed counts on this node's copy, because the node has noted a change.
      if (operation.is_for_feed && operation.reads.in(Read::durable) != 0) return;
      if (!operation.floors) return begin_repair(id, operation, now);
      if (advance_to_floors(id, operation, now)) continue;
      return;
    }
    if (operation.quorum.is_reached(operation.hoped_for())) return;
    if (!ask_next(id, operation, now)) {
      return fail(id, operation, ErrorCode::unavailable,
                  operation.too_few(operation.hoped_for(), operation, operation.last_error));
    }
  }
}

void Gets::read_standing(Operation& operation, const Now& now) {
  const auto session_at = operation.floors->is_session() ? std::optional(now.time) : std::nullopt;
  operation.floors->set_standing(
      parts_.local.standing(operation.partition, operation.key, session_at));
}

/// Continues a read that has its R answers. Returns true if it has asked a further owner.
bool Gets::advance_to_floors(std::uint64_t id, Operation& operation, const Now& now) {
  const Floors& floors = *operation.floors;
  const Record record = operation.result.decoded();
  const transition::Places settled = operation.settled();
  const Floors::Found found{.record = &record,
                            .has_own_copy = (settled & only(operation.owners.self)) != 0};
  const Breadth breadth = floors.breadth(found);
  const Needed needed = needed_for(breadth, operation.owners.groups);
  std::optional quorum = transition::PlaceQuorum::of_read(
      operation.owners.groups, needed.of_readers(operation.owners.groups.stage), needed.sites);
  const bool is_session_met = breadth == Breadth::none || quorum->is_reached(settled);
  if (is_session_met) {
    const bool is_covered = floors.covers_context(record);
    if (!is_covered) quorum = quorum_for_context(operation, record);
    if (is_covered || (quorum && quorum->is_reached(settled))) {
      begin_repair(id, operation, now);
      return false;
    }
  }
  const transition::Places hoped_for = operation.hoped_for();
  if (quorum && quorum->is_reached(hoped_for)) return false;
  // If too few owners are left, one of them may still have a record that is new enough.
  const bool may_be_covered = is_session_met || floors.may_be_covered(found);
  if ((quorum && ask_among(id, operation, quorum->worth_asking(hoped_for), now)) ||
      (may_be_covered && ask_among(id, operation, operation.owners.all(), now))) {
    ++parts_.counters.widened;
    return true;
  }
  if (may_be_covered && (hoped_for & operation.owners.all() & ~settled) != 0) return false;
  const auto has_answered = [hoped_for](std::size_t at) { return (hoped_for & only(at)) != 0; };
  fail(id, operation, ErrorCode::unavailable,
       (is_session_met ? "no owner that answers has the version of the request's context"
                       : Floors::why(breadth)) +
           "; " + count_in_words(operation.owners, has_answered) + " answered" +
           (operation.last_error.empty() ? "" : ": " + operation.last_error));
  return false;
}

/// Returns the owners whose answers are final, although they do not cover the request's context.
/// Returns nullopt if there are none, because the version may lie in the hint of a fallback.
std::optional<transition::PlaceQuorum> Gets::quorum_for_context(const Operation& operation,
                                                                const Record& record) {
  const transition::Groups& groups = operation.owners.groups;
  const std::uint32_t all = operation.owners.readers();
  // The context may come from a weak request, whose version only a minority has.
  const bool may_be_purged = operation.floors->may_be_purged(record, operation.purged);
  if (operation.has_hints && !may_be_purged) return std::nullopt;
  if (operation.has_hints || !may_be_purged) return transition::PlaceQuorum::of_read(groups, all);
  if (operation.has_site_quorums)
    return transition::PlaceQuorum::of_read(groups, 1, SiteQuorum::each);
  return transition::PlaceQuorum::of_read(
      groups, std::max(all - std::min<std::uint32_t>(operation.w, all) + 1, all / 2 + 1));
}

bool Gets::is_everywhere(const Operation& operation) {
  const std::uint8_t self = operation.owners.self;
  return operation.result.record.empty() ||
         (operation.floors->standing().is_everywhere && (operation.included & only(self)) != 0 &&
          operation.answers[self].digest == operation.result.digest);
}

/// Returns true if a majority in this node's site is known to hold the result of a session's get.
bool Gets::is_spread(const Operation& operation, const Record& record) const {
  return site_majority(operation.owners.groups).is_reached(operation.holders()) ||
         parts_.spread.has(operation.key, operation.result.digest) ||
         operation.floors->knows_as_spread(floor_dots(record, operation.resolver));
}

Bytes Gets::receipt_for(const Operation& operation, const Record& record, const Now& now) {
  const bool needs_floor = operation.floors->is_session() && !is_everywhere(operation);
  const bool spread = needs_floor && is_spread(operation, record);
  session::Receipt receipt = receipt_of(operation.floors->standing(), now, spread);
  receipt.is_everywhere = !needs_floor;
  receipt.supersedes = true;
  if (needs_floor) receipt.floor.dots = floor_dots(record, operation.resolver);
  // What only the session claims to know must not reach other sessions.
  if (needs_floor && site_majority(operation.owners.groups).is_reached(operation.holders())) {
    parts_.spread.add(operation.key, operation.result.digest);
  }
  return encode(receipt);
}

/// Asks for the record of an owner that has sent only its digest, unless another owner has been
/// asked for the same version.
void Gets::fetch(std::uint64_t id, Operation& operation, std::uint8_t owner, const Now& now) {
  for (const std::uint8_t other : EachPlace(operation.reads.in(Read::full))) {
    // A digest of 0 means that we do not know yet which version the other owner will send. Assume
    // that it is the wanted one, unless the reply is overdue.
    const std::uint64_t coming = operation.answers[other].digest;
    if (coming == operation.answers[owner].digest || (coming == 0 && !operation.is_hedged)) return;
  }
  ask(id, operation, owner, true, now);
}

bool Gets::ask_next(std::uint64_t id, Operation& operation, const Now& now) {
  const transition::Places useful =
      operation.quorum.counts_sites()
          ? operation.worth_asking(operation.settled(), operation.hoped_for())
          : ~transition::Places{0};
  return ask_among(id, operation, useful, now);
}

bool Gets::ask_among(std::uint64_t id, Operation& operation, transition::Places useful,
                     const Now& now) {
  const bool full_comes = operation.has_full || operation.reads.in(Read::full) != 0;
  for (std::size_t i = 0; i < operation.owners.readable; ++i) {
    const std::uint8_t owner = operation.order[i];
    if (operation.reads[owner] != Read::idle || (useful >> owner & 1) == 0) continue;
    if (operation.owners.is_fallback(owner)) ++parts_.counters.stood_in;
    ask(id, operation, owner, !full_comes, now);
    return true;
  }
  return false;
}

void Gets::ask(std::uint64_t id, Operation& operation, std::uint8_t owner, bool is_full,
               const Now& now) {
  if (owner == operation.owners.self) return read_local(id, operation);
  operation.reads.set(owner, is_full ? Read::full : Read::digest);
  operation.answers[owner].asked = now.time;
  const Target target{.node = operation.owners.nodes[owner],
                      .tag = make_tag({.operation = id,
                                       .kind = Kind::get,
                                       .purpose = is_full ? Purpose::full : Purpose::request,
                                       .owner = owner})};
  const std::uint32_t refused = parts_.outbox.send(
      {&target, 1},
      wire::ReplicaRead{
          .scope = {.partition = operation.partition, .configuration = operation.configuration},
          .key = operation.key,
          .digest_only = !is_full,
          .stands_in = operation.owners.is_fallback(owner)},
      operation.deadline);
  if (refused != 0) {
    return drop(operation, owner, request_error(ErrorCode::closed, "an owner cannot be reached"));
  }
  operation.counted |= only(owner);
  parts_.load.sent(target.node);
}

void Gets::read_local(std::uint64_t id, Operation& operation) {
  const std::uint8_t self = operation.owners.self;
  Result<LocalRead> local = parts_.local.read(
      {.partition = operation.partition, .configuration = operation.configuration}, operation.key,
      std::nullopt, make_tag({.operation = id, .kind = Kind::get, .owner = self}));
  if (!local) return drop(operation, self, local.error());
  note_generations(operation, self, local->generation, local->purged);
  if (operation.result.record.empty() && !local->record.empty()) {
    // Use the local record as the result; the store has already validated it. Copy a small record,
    // so that its buffer can go back to the pool now instead of when the get finishes.
    const bool is_large = local->record.size() > limits::spare_buffer_bytes;
    if (is_large) {
      operation.result.record = std::move(local->record);
    } else {
      operation.result.record.assign(local->record);
      give_back(std::move(local->record));
    }
    operation.result.digest = local->digest;
    settle(operation, self, local->digest);
  } else {
    take_record(operation, self, {.digest = local->digest, .record = local->record});
  }
  const bool must_wait = !local->is_durable && operation.follower == nullptr;
  if (operation.reads[self] == Read::answered && must_wait)
    operation.reads.set(self, Read::durable);
}

void Gets::take_digest(Operation& operation, std::uint8_t owner, std::uint64_t digest) {
  operation.reads.set(owner, Read::answered);
  operation.answers[owner].digest = digest;
  bool is_included = digest == 0 || digest == operation.result.digest;
  for (const std::uint8_t other : EachPlace(operation.included)) {
    is_included = is_included || operation.answers[other].digest == digest;
  }
  if (is_included) operation.included |= only(owner);
}

void Gets::take_record(Operation& operation, std::uint8_t owner,
                       const wire::ReplicaReadReply& reply) {
  if (reply.record.empty() && reply.digest == 0) return settle(operation, owner, 0);
  const Result<std::uint64_t> digest =
      operation.result.add(operation.key, reply.record, operation.resolver);
  if (!digest) {
    ++parts_.counters.bad_answers;
    operation.reads.set(owner, Read::failed);
    operation.last_error = "an owner sent a malformed record: " + digest.error().message;
    return;
  }
  settle(operation, owner, *digest);
}

/// Counts an owner's answer towards R. Either the owner has no record, or its record (identified by
/// `digest`) is already merged into the result.
void Gets::settle(Operation& operation, std::uint8_t owner, std::uint64_t digest) {
  operation.reads.set(owner, Read::answered);
  operation.answers[owner].digest = digest;
  operation.has_full = true;
  for (const std::uint8_t place : EachPlace(operation.reads.in(Read::answered))) {
    if (operation.answers[place].digest == digest) operation.included |= only(place);
  }
  parts_.held_bytes += operation.result.record.size();
  parts_.held_bytes -= operation.held_bytes;
  operation.held_bytes = operation.result.record.size();
}

void Gets::on_answer(const TagParts& tag, NodeId from, const wire::ReplicaReadReply& reply,
                     const Now& now) {
  Operation* operation = find(tag, from);
  if (operation == nullptr) return;
  const Answer& answer = operation->answers[tag.owner];
  const bool is_full = tag.purpose == Purpose::full;
  if (operation->reads[tag.owner] != (is_full ? Read::full : Read::digest)) return;
  uncount(*operation, tag.owner);
  parts_.read_latency.add(now.time - answer.asked);
  parts_.owner_times.note(&OwnerTimes::Owner::reads, from, now.time - answer.asked);
  operation->owners.waited_for(tag.owner, operation->waits, now.time);
  note_generations(*operation, tag.owner, reply.generation, reply.purged);
  if (operation->is_repairing || !is_full) {
    // The merged result of a read does not change once read repair has begun. A later answer only
    // shows whether its owner has the same record as the result.
    take_digest(*operation, tag.owner, reply.digest);
  } else {
    take_record(*operation, tag.owner, reply);
  }
  advance(tag.operation, *operation, now);
}

void Gets::on_local_durable(const TagParts& tag, const Now& now) {
  if (tag.purpose == Purpose::repair) return on_repaired(tag, parts_.self, now);
  Operation* operation = find(tag, parts_.self);
  if (operation == nullptr || operation->reads[tag.owner] != Read::durable) return;
  operation->reads.set(tag.owner, Read::answered);
  operation->owners.waited_for(tag.owner, operation->waits, now.time);
  advance(tag.operation, *operation, now);
}

void Gets::on_repaired(const TagParts& tag, NodeId from, const Now& now) {
  Operation* operation = find(tag, from);
  if (operation == nullptr || operation->repairs[tag.owner] != Repair::sent) return;
  uncount(*operation, tag.owner);
  operation->repairs.set(tag.owner, Repair::done);
  operation->owners.waited_for(tag.owner, operation->waits, now.time);
  advance(tag.operation, *operation, now);
}

void Gets::on_error(const TagParts& tag, NodeId from, const Error& error, const Now& now) {
  Operation* operation = find(tag, from);
  if (operation == nullptr) return;
  operation->owners.waited_for(tag.owner, operation->waits, now.time);
  if (tag.purpose == Purpose::repair) {
    if (operation->repairs[tag.owner] != Repair::sent) return;
    operation->repairs.set(tag.owner, Repair::failed);
    operation->purged = std::max(operation->purged, Generation{error.generation});
  } else {
    if (operation->reads[tag.owner] != (tag.purpose == Purpose::full ? Read::full : Read::digest))
      return;
    if (error.code == ErrorCode::stale_configuration) {
      uncount(*operation, tag.owner);
      operation->is_stale = true;
      if (!move_on(tag.operation, *operation, now)) parts_.outbox.seek_epoch(from, error.epoch);
      return;
    }
    drop(*operation, tag.owner, error);
  }
  uncount(*operation, tag.owner);
  advance(tag.operation, *operation, now);
}

void Gets::on_peer_lost(NodeId peer, const Carried& carried, const Now& now) {
  operations_.for_each([&](std::uint64_t id) {
    Operation& operation = *operations_.find(id);
    if (!carried(operation.partition)) return;
    for (std::uint8_t owner = 0; owner < operation.owners.total; ++owner) {
      if (operation.owners.nodes[owner] != peer || owner == operation.owners.self) continue;
      const Read read = operation.reads[owner];
      const bool was_asked =
          (operation.counted & only(owner)) != 0 && (read == Read::digest || read == Read::full);
      const bool was_sent = operation.repairs[owner] == Repair::sent;
      if (was_asked) {
        drop(operation, owner,
             request_error(ErrorCode::closed, "the connection to an owner was lost"));
      }
      if (was_sent) operation.repairs.set(owner, Repair::failed);
      uncount(operation, owner);
      if (!was_asked && !was_sent) return;
      operation.owners.waited_for(owner, operation.waits, now.time);
      advance(id, operation, now);
      return;
    }
  });
}

void Gets::on_ring(const Now& now) {
  operations_.for_each([&](std::uint64_t id) {
    Operation& operation = *operations_.find(id);
    if (operation.is_stale) (void)move_on(id, operation, now);
  });
}

void Gets::on_deadline(std::uint64_t id, const Now& now) {
  Operation* operation = operations_.find(id);
  if (operation == nullptr) return;
  if (now.time < operation->deadline) {
    return parts_.watch(
        make_tag({.operation = id, .kind = Kind::get, .purpose = Purpose::deadline}),
        operation->deadline, now.time);
  }
  operation->note_silence(now.time);
  fail(id, *operation, ErrorCode::expired, "the deadline passed before enough owners answered");
}

/// Sends an extra request (a hedge) to one more owner, unless too many hedges have been sent.
/// Called when a read has waited longer than usual for its owners.
void Gets::on_hedge(const TagParts& timer, const Now& now) {
  const std::uint64_t id = timer.operation;
  Operation* operation = operations_.find(id);
  if (operation == nullptr) return;
  if (parts_.may_hedge(timer, now.time)) {
    if (operation->spreads_until <= now.time) operation->spreads_until.reset();
    operation->is_hedged = true;
    operation->note_silence(now.time);
    const bool is_asked =
        operation->is_repairing ? repair_another(id, *operation) : ask_next(id, *operation, now);
    if (is_asked) ++parts_.counters.hedges;
    advance(id, *operation, now);
  }
  // The read has no timer for its deadline yet; see add_first_timer().
  if (timer.purpose == Purpose::hedge) on_deadline(id, now);
}

void Gets::answer(std::uint64_t id, Operation& operation, const Now& now) {
  const bool is_found = !operation.result.record.empty();
  const Result<Record> record =
      is_found ? decode_checked_record(operation.result.record) : Result<Record>();
  if (!record) return fail(id, operation, ErrorCode::internal, record.error().message);
  Bytes context =
      is_found ? context_of_read(operation.key, *record, operation.resolver, now) : Bytes();
  Bytes shown;
  wire::GetReply reply{.context = context,
                       .siblings = visible(*record, operation.resolver, now.wall, shown),
                       .weak = operation.is_weak};
  if (operation.is_for_feed) reply.digest = operation.result.digest;
  const Bytes receipt = operation.floors ? receipt_for(operation, *record, now) : Bytes();
  reply.receipt = receipt;
  reply.stand_ins = operation.stand_ins(operation.settled());
  if (operation.wants_evidence) {
    reply.evidence.agreed = !operation.differed;
    for (const std::uint8_t owner : EachPlace(operation.reads.in(Read::answered))) {
      reply.evidence.answered.push_back(operation.owners.nodes[owner]);
    }
    reply.evidence.repaired =
        static_cast<std::uint16_t>(std::popcount(operation.repairs.in(Repair::done)));
  }
  if (operation.is_weak) ++parts_.counters.weak;
  const Answering answering(parts_, operation.waits);
  parts_.outbox.reply(operation.client, reply);
  give_back(std::move(context));
  repair_rest(id, operation);
  release(id, operation);
}

void Gets::hand_over(std::uint64_t id, Operation& operation, const Now& now) {
  SeenRecord seen{.generation = operation.generation};
  const std::uint8_t self = operation.owners.self;
  if ((operation.included & only(self)) == 0 ||
      operation.answers[self].digest != operation.result.digest)
    seen.record = operation.result.record;
  operation.follower->on_read(operation.follower_id, seen, now);
  release(id, operation);
}

void Gets::fail(std::uint64_t id, Operation& operation, ErrorCode code, std::string_view why) {
  ++parts_.counters.failed;
  const Answering answering(parts_, operation.waits);
  parts_.outbox.fail(operation.client,
                     request_error(code, std::string(why),
                                   code == ErrorCode::unavailable ? unavailable_retry_ms : 0));
  if (operation.follower != nullptr) operation.follower->on_read_failed(operation.follower_id);
  release(id, operation);
}

Gets::Operation* Gets::find(const TagParts& tag, NodeId from) {
  Operation* operation = operations_.find(tag.operation);
  if (operation == nullptr || tag.owner >= operation->owners.total) return nullptr;
  return operation->owners.nodes[tag.owner] == from ? operation : nullptr;
}

void Gets::note_generations(Operation& operation, std::uint8_t owner, Generation generation,
                            Generation purged) {
  operation.answers[owner].generation = generation;
  operation.generation = std::min(operation.generation, generation);
  operation.purged = std::max(operation.purged, purged);
}

void Gets::drop(Operation& operation, std::uint8_t owner, const Error& error) {
  operation.reads.set(owner, Read::failed);
  const bool may_be_bare = error.code == ErrorCode::unsure || error.code == ErrorCode::corrupt;
  if (may_be_bare) operation.maybe_bare |= only(owner);
  // An owner that is away must not hide an owner that cannot read its record, nor the reverse.
  const bool has_other_cause = (operation.reads.in(Read::failed) &
                                (may_be_bare ? ~operation.maybe_bare : operation.maybe_bare)) != 0;
  if (!has_other_cause) operation.last_error.clear();
  operation.last_error += (operation.last_error.empty() ? "" : "; ") + error.message;
}

/// Most reads end before their hedge is due, so they need no second timer for their deadline.
void Gets::add_first_timer(std::uint64_t id, const Operation& operation, const Now& now) {
  if (add_hedge_timer(id, operation, now)) return;
  parts_.watch(make_tag({.operation = id, .kind = Kind::get, .purpose = Purpose::deadline}),
               operation.deadline, now.time);
}

/// Returns false if the deadline comes before a hedge would be due.
bool Gets::add_hedge_timer(std::uint64_t id, const Operation& operation, const Now& now) {
  const Instant when = now.time + std::max(parts_.read_latency.p95(), hedge_delay_least);
  if (when >= operation.deadline) return false;
  parts_.timers.add(when,
                    make_tag({.operation = id, .kind = Kind::get, .purpose = Purpose::hedge}));
  return true;
}

void Gets::uncount(Operation& operation, std::size_t owner) {
  if ((operation.counted & only(owner)) != 0) parts_.load.settled(operation.owners.nodes[owner]);
  operation.counted &= ~only(owner);
}

void Gets::release(std::uint64_t id, Operation& operation) {
  for (const std::uint8_t owner : EachPlace(operation.counted)) uncount(operation, owner);
  parts_.held_bytes -= operation.held_bytes;
  recycle(operation.key);
  recycle(operation.result.record);
  operations_.release(id);
}

/// Returns true if some owners were read before a purge that another owner has reported.
bool Gets::predates_purge(const Operation& operation) {
  for (const std::uint8_t owner : EachPlace(operation.settled())) {
    if (operation.answers[owner].generation < operation.purged) return true;
  }
  return false;
}

/// Retries a read that overlapped with a purge. The retry is a new operation, so late answers to
/// the old one are ignored.
///
/// A purge begins only after all owners have reached its generation. So an owner that still reports
/// a lower generation during a retry must have been restored to an older state. The next retry does
/// not ask that owner.
void Gets::restart(std::uint64_t id, Operation& operation, const Now& now) {
  if (operation.restarts >= limits::restarts_a_read) {
    return fail(id, operation, ErrorCode::unavailable,
                "the read was interrupted by purges several times");
  }
  const std::optional<std::uint64_t> next = operations_.take(parts_.options.operations);
  if (!next) return fail(id, operation, ErrorCode::overloaded, "too many reads are in progress");
  ++parts_.counters.resends;
  Operation& again = *operations_.find(*next);
  static_cast<Asked&>(again) = static_cast<const Asked&>(operation);
  static_cast<ReadPlan&>(again) = static_cast<const ReadPlan&>(operation);
  again.purged = operation.purged;
  again.restarts = static_cast<std::uint8_t>(operation.restarts + 1);
  for (const std::uint8_t owner : EachPlace(operation.reads.in(Read::answered))) {
    if (operation.restarts == 0 || operation.answers[owner].generation >= operation.purged)
      continue;
    again.reads.set(owner, Read::failed);
    if (owner == operation.owners.self) {
      parts_.local.heard_of_purge(operation.partition, operation.purged);
    }
  }
  release(id, operation);
  begin(*next, again, now);
}

/// Continues the read as a new operation under a later configuration. Returns false if this node
/// does not know a later one yet.
bool Gets::move_on(std::uint64_t id, Operation& operation, const Now& now) {
  const auto go_on = [&](std::uint64_t next, Operation& again, const Later& later) {
    again.renew_r(parts_.outbox, later.owners);
    // For a weak read, assume the lowest possible W, because the bucket's W may have been lowered
    // since the read began. With an outdated W, may_replace_damaged() could wrongly conclude that
    // the read has seen every acknowledged write. A normal read is safe, because it raises its R to
    // match the new W. A read with `local` or `each` has no W to compare with, and assumes 1, too.
    if (again.is_weak || again.r_sites != SiteQuorum::none) again.w = 1;
    again.plan(later.placement, later.owners, again, parts_.load);
    release(id, operation);
    begin(next, again, now);
  };
  return coordinator::move_on(parts_, operations_, operation, Kind::get, go_on, [&] {
    fail(id, operation, ErrorCode::overloaded, "too many reads are in progress");
  });
}

/// Starts the retry of a read. Answers to earlier attempts are not reused.
void Gets::begin(std::uint64_t id, Operation& operation, const Now& now) {
  if (operation.floors) read_standing(operation, now);
  add_first_timer(id, operation, now);
  advance(id, operation, now);
}

/// Begins read repair. By now the records of R owners have been merged into the read's result.
void Gets::begin_repair(std::uint64_t id, Operation& operation, const Now& now) {
  const transition::Places differing = operation.differing();
  // Merging different answers from before and after a purge could bring back deleted values.
  if (differing != 0 && predates_purge(operation)) return restart(id, operation, now);
  if (operation.follower != nullptr) return hand_over(id, operation, now);
  operation.is_repairing = true;
  operation.differed = differing != 0;
  if (operation.differed) {
    for (const std::uint8_t owner : EachPlace(differing & operation.owners.without_fallbacks())) {
      repair(id, operation, owner);
    }
    ++parts_.counters.mismatches;
    add_hedge_timer(id, operation, now);
  }
  if (operation.floors && operation.floors->is_session() && !is_everywhere(operation) &&
      !is_spread(operation, operation.result.decoded())) {
    operation.spreads_until = now.time + std::min<Duration>(limits::session_spread_timeout,
                                                            (operation.deadline - now.time) / 4);
  }
  advance_repair(id, operation, now);
}

/// Answers the client once R owners hold the merged record. If read repair cannot reach that many,
/// the client still gets the record, which is up to date because R owners were read. The repair
/// only keeps later reads from returning an older version. A read for a feed fails instead.
void Gets::advance_repair(std::uint64_t id, Operation& operation, const Now& now) {
  for (;;) {
    const transition::Places holders = operation.holders();
    const transition::Places hoped_for = operation.repairs.in(Repair::sent);
    if (are_enough_holders(operation, holders)) return answer(id, operation, now);
    // An owner has run a purge since it answered this read. Repairing that owner with the merged
    // record could bring back deleted values, so restart the read.
    if (operation.generation < operation.purged && operation.differed) {
      return restart(id, operation, now);
    }
    if (are_enough_holders(operation, holders | hoped_for)) return;
    if (repair_another(id, operation)) continue;
    if (hoped_for != 0) return;
    if (!operation.is_for_feed) return answer(id, operation, now);
    return fail(id, operation, ErrorCode::unavailable, "too few owners could store the record");
  }
}

/// While owners change, the result of a read for a feed must be on as many new owners as a write.
/// Otherwise a read after the change could return an older version.
bool Gets::are_enough_holders(const Operation& operation, transition::Places holders) const {
  if (!operation.quorum.is_reached(holders)) return false;
  const Owners& owners = operation.owners;
  if (operation.spreads_until && !site_majority(owners.groups).is_reached(holders)) return false;
  if (!operation.is_for_feed || owners.groups.stage == Stage::stable) return true;
  const Needed w = holders_for_feed(parts_.outbox.quorums(operation.bucket), owners);
  return operation.result.record.empty() ||
         transition::PlaceQuorum::of_write(owners.groups, w).is_reached(holders);
}

/// Sends the merged record to one more owner, because the repair of another owner failed. Returns
/// false if no owner is left.
bool Gets::repair_another(std::uint64_t id, Operation& operation) {
  if (operation.result.record.empty()) return false;
  const transition::Places holders = operation.holders();
  const bool spreads = operation.spreads_until && operation.quorum.is_reached(holders);
  const transition::Places useful =
      spreads ? site_majority(operation.owners.groups).worth_asking(holders)
              : operation.quorum.worth_asking(0);
  for (std::size_t i = 0; i < operation.owners.readable; ++i) {
    const std::uint8_t owner = operation.order[i];
    if (operation.owners.is_fallback(owner)) break;
    if (operation.repairs[owner] != Repair::none || operation.reads[owner] == Read::failed)
      continue;
    if ((useful & ~holders & only(owner)) == 0) continue;
    repair(id, operation, owner);
    return true;
  }
  if (!operation.is_for_feed && !spreads) return false;
  for (std::uint8_t owner = 0; owner < operation.owners.count; ++owner) {
    if (spreads && (useful & only(owner)) == 0) continue;
    const bool answers_reads = (operation.owners.groups.readers() >> owner & 1) != 0;
    if (answers_reads || operation.repairs[owner] != Repair::none) continue;
    repair(id, operation, owner);
    return true;
  }
  return false;
}

/// Returns true if the owners' answers together are certain to include every acknowledged write.
/// Only then may the merged record replace a damaged one. A weak read may miss an acknowledged
/// write. If its result replaced a damaged record, the copy would count as complete, and a later
/// read of R owners could miss that write too.
bool Gets::may_replace_damaged(const Operation& operation) {
  const int answered = std::popcount(operation.settled() & operation.owners.without_fallbacks());
  return answered + operation.w > operation.owners.readers();
}

void Gets::repair(std::uint64_t id, Operation& operation, std::uint8_t owner) {
  ++(operation.spreads_until && !operation.differed ? parts_.counters.spread
                                                    : parts_.counters.repairs);
  const bool may_replace = may_replace_damaged(operation);
  if (owner == operation.owners.self && !may_replace && operation.reads[owner] != Read::answered) {
    return operation.repairs.set(owner, Repair::failed);
  }
  const wire::ReplicaScope scope{.partition = operation.partition,
                                 .configuration = operation.configuration,
                                 .generation = operation.generation};
  const Tag tag =
      make_tag({.operation = id, .kind = Kind::get, .purpose = Purpose::repair, .owner = owner});
  if (owner == operation.owners.self) {
    const Result<LocalMerged> merged =
        parts_.local.merge(scope, operation.key, operation.result.record, operation.resolver, tag);
    if (!merged) return operation.repairs.set(owner, Repair::failed);
    return operation.repairs.set(owner, merged->is_durable ? Repair::done : Repair::sent);
  }
  const Target target{.node = operation.owners.nodes[owner], .tag = tag};
  const std::uint32_t refused =
      parts_.outbox.send({&target, 1},
                         wire::ReplicaWrite{.scope = scope,
                                            .key = operation.key,
                                            .record = operation.result.record,
                                            .durability = operation.durability == Durability::commit
                                                              ? wire::Durability::commit
                                                              : wire::Durability::interval,
                                            .is_repair = may_replace},
                         operation.deadline);
  operation.repairs.set(owner, refused == 0 ? Repair::sent : Repair::failed);
  if (refused != 0 || (operation.counted & only(owner)) != 0) return;
  operation.counted |= only(owner);
  parts_.load.sent(target.node);
}

/// Sends the remaining read repairs in the background, after the client has its answer. They go to
/// owners that lack part of the merged record, and to owners whose copies may be incomplete. If the
/// owners' answers differed, repairs also go to the owners that were not asked.
void Gets::repair_rest(std::uint64_t id, Operation& operation) {
  if (operation.result.record.empty()) return;
  transition::Places due = operation.maybe_bare | operation.reads.in(Read::answered);
  if (operation.differed) due |= ~operation.reads.in(Read::failed);
  due &= operation.owners.without_fallbacks() & operation.repairs.in(Repair::none);
  for (const std::uint8_t owner : EachPlace(due & ~operation.holders()))
    repair(id, operation, owner);
}

}  // namespace coterie::coordinator
