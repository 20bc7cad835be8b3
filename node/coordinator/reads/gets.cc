#include "node/coordinator/reads/gets.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/limits.h"
#include "base/spare_buffers.h"
#include "node/coordinator/common/asked_quorum.h"
#include "node/coordinator/common/move_on.h"
#include "node/coordinator/common/visible.h"
#include "storage/records/versions.h"

namespace coterie::coordinator {

namespace {

constexpr Duration hedge_delay_least = std::chrono::milliseconds(1);

}  // namespace

void Gets::Operation::reset() {
  GetState::reset();
  session.reset();
  repair = {};
  restarts = 0;
  is_hedged = false;
}

void Gets::Operation::note_silence(Instant now) {
  const Places awaited = counted | reads.in(Read::durable) | repair.awaited();
  owners.waited_in_vain([awaited](std::size_t at) { return (awaited & only(at)) != 0; }, waits,
                        now);
}

void Gets::start(const Start& start, const Now& now) {
  if (start.follower == nullptr) ++parts_.counters.gets;
  const auto refuse = [&](const Error& error) {
    parts_.refuse(start.client, error);
    if (start.follower != nullptr) start.follower->on_read_failed(start.follower_id);
  };
  const Owners owners = owners_of(start.placement, parts_.self);
  if (!owners.has_self()) {
    return refuse({.code = ErrorCode::not_owner,
                   .message = "this node does not own the key; fetch the ring again"});
  }
  if (asks_too_many(start.get.r, owners)) return refuse(too_many_asked(start.get.r, owners));
  if (start.deadline <= now.time) {
    return refuse(
        {.code = ErrorCode::expired, .message = "the deadline passed before the read began"});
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
    return refuse({.code = ErrorCode::overloaded,
                   .message = too_many_reads,
                   .retry_after_ms = unavailable_retry_ms});
  }
  Operation& get = *operations_.find(*id);
  get.id = *id;
  get.key = start.key;
  get.client = start.client;
  get.deadline = start.deadline;
  get.waits = {.since = now.time};
  get.bucket = start.bucket.id;
  get.partition = start.placement.partition;
  get.is_for_feed = start.get.for_feed;
  get.set_r(start.get.r, start.bucket, owners);
  get.plan(start.placement, owners, get, parts_.load_for_get());
  get.is_sloppy = start.placement.is_sloppy;
  get.w = static_cast<std::uint8_t>(owners.readers() == owners.replicas
                                        ? start.bucket.lowest_w()
                                        : among_new({start.bucket.r, start.bucket.w}, owners).w);
  // A local write may be on fewer owners than the bucket's number says.
  if (start.bucket.has_site_quorums() && owners.groups.reading_sites().count > 1) get.w = 1;
  get.resolver = start.bucket.resolver;
  get.durability = start.bucket.durability;
  get.wants_evidence = start.get.want_evidence;
  get.follower = start.follower;
  get.follower_id = start.follower_id;
  if (floors) {
    get.session.emplace(*std::move(floors), start.bucket);
    get.session->read_standing(parts_.local, get, now.time);
  }
  parts_.hedges.earn();
  advance(get, now);
  // If the read has already finished, as most do with R = 1, it needs no timers.
  if (operations_.find(*id) != nullptr) add_first_timer(get, now);
}

/// Advances a read as far as the answers received so far allow. This may finish the read.
void Gets::advance(Operation& get, const Now& now) {
  if (get.repair.has_begun()) return advance_repair(get, now);
  for (;;) {
    const Places unsettled = get.reads.in(Read::answered) & ~get.included;
    for (const std::uint8_t owner : EachPlace(unsettled)) fetch(get, owner, now);
    if (get.quorum.is_reached(get.settled())) {
      // The reader of a feed counts on this node's copy, because the node has noted a change.
      if (get.is_for_feed && get.reads.in(Read::durable) != 0) return;
      if (!get.session) return conclude(get, now);
      if (advance_session(get, now)) continue;
      return;
    }
    if (get.quorum.is_reached(get.hoped_for())) return;
    if (!ask_next(get, now)) {
      return fail(get, ErrorCode::unavailable, get.too_few(get.hoped_for(), get, get.last_error));
    }
  }
}

/// Continues a session's get that has its R answers. Returns true if it has asked a further owner.
bool Gets::advance_session(Operation& get, const Now& now) {
  const SessionGet::Step step = get.session->next_step(get);
  if (step.ask) {
    ask_first(get, *step.ask, now);
    ++parts_.counters.widened;
  } else if (step.is_new_enough) {
    conclude(get, now);
  } else if (!step.failure.empty()) {
    fail(get, ErrorCode::unavailable, step.failure);
  }
  return step.ask.has_value();
}

/// Goes on with a get whose result is final.
void Gets::conclude(Operation& get, const Now& now) {
  const Places differing = get.differing();
  // Merging different answers from before and after a purge could bring back deleted values.
  if (differing != 0 && get.predates_purge()) return restart(get, now);
  if (get.follower != nullptr) return hand_over(get, now);
  // In most gets, R owners hold the result already, and that is enough.
  if (differing == 0 && !get.session && !get.is_for_feed) return answer(get, now);
  get.repair.begin(parts_, get, differing);
  if (differing != 0) add_hedge_timer(get, now);
  if (get.session && get.session->wants_spread(parts_, get, get.repair.holders(get))) {
    get.repair.spread(get, now.time);
  }
  advance_repair(get, now);
}

void Gets::advance_repair(Operation& get, const Now& now) {
  switch (get.repair.advance(parts_, get)) {
    case ReadRepair::Step::wait:
      return;
    case ReadRepair::Step::answer:
      return answer(get, now);
    case ReadRepair::Step::restart:
      return restart(get, now);
    case ReadRepair::Step::fail:
      return fail(get, ErrorCode::unavailable, "too few owners could store the record");
  }
}

/// Asks for the record of an owner that has sent only its digest, unless another owner has been
/// asked for the same version.
void Gets::fetch(Operation& get, std::uint8_t owner, const Now& now) {
  for (const std::uint8_t other : EachPlace(get.reads.in(Read::full))) {
    // A digest of 0 means that we do not know yet which version the other owner will send. Assume
    // that it is the wanted one, unless the reply is overdue.
    const std::uint64_t coming = get.answers[other].digest;
    if (coming == get.answers[owner].digest || (coming == 0 && !get.is_hedged)) return;
  }
  ask(get, owner, true, now);
}

/// Asks the best owner that has not been asked yet. Returns false if there is none.
bool Gets::ask_next(Operation& get, const Now& now) {
  const auto owner = get.next_to_ask();
  if (owner) ask_first(get, *owner, now);
  return owner.has_value();
}

/// Sends an owner its first request. One record is enough, so the others send only digests.
inline void Gets::ask_first(Operation& get, std::uint8_t owner, const Now& now) {
  if (get.owners.is_fallback(owner)) ++parts_.counters.stood_in;
  ask(get, owner, !get.has_full && get.reads.in(Read::full) == 0, now);
}

void Gets::ask(Operation& get, std::uint8_t owner, bool is_full, const Now& now) {
  if (owner == get.owners.self) return read_local(get);
  const bool is_planned = get.reads[owner] == Read::idle && !get.is_hedged;
  get.reads.set(owner, is_full ? Read::full : Read::digest);
  get.answers[owner].asked = now.time;
  const Target target{.node = get.owners.nodes[owner],
                      .tag = make_tag(get.tag(is_full ? Purpose::full : Purpose::request, owner))};
  const wire::ReplicaRead read{
      .scope = {.partition = get.partition, .configuration = get.configuration},
      .key = get.key,
      .digest_only = !is_full,
      .stands_in = get.owners.is_fallback(owner)};
  if (!parts_.outbox.send_to(target, read, get.deadline)) {
    return get.drop(owner, {.code = ErrorCode::closed, .message = "an owner cannot be reached"});
  }
  get.count(parts_, owner);
  if (is_planned) join_group(get, owner);
}

void Gets::join_group(Operation& get, std::uint8_t owner) {
  const std::uint32_t size = parts_.load.add_to_group(get.owners.nodes[owner]);
  if (size < 2) return;
  ++parts_.counters.grouped;
  if (size % 2 == 0) get.asked_for_group |= only(owner);
}

/// An even split would have sent every second get of a group to another owner, if that one is
/// healthy and equally near. Such a get may hedge there once without the budget.
bool Gets::take_free_hedge(Operation& get) {
  const Places late = std::exchange(get.asked_for_group, 0) & get.counted;
  if (late == 0 || get.repair.has_begun()) return false;
  const auto next = get.next_to_ask();
  if (!next || get.owners.is_fallback(*next)) return false;
  const Places near = get.owners.groups.reading_sites().near();
  if ((near & only(*next)) == 0 && (late & ~near) == 0) return false;
  const Placement placement = parts_.outbox.placement(get.partition, get.is_sloppy, false);
  return placement.configuration == get.configuration &&
         placement.owners[*next].reach == Reach::good;
}

void Gets::read_local(Operation& get) {
  const std::uint8_t self = get.owners.self;
  Result<LocalRead> local =
      parts_.local.read({.partition = get.partition, .configuration = get.configuration}, get.key,
                        std::nullopt, make_tag(get.tag(Purpose::request, self)));
  if (!local) return get.drop(self, local.error());
  get.note_generations(self, local->generation, local->purged);
  if (get.result.record.empty() && !local->record.empty()) {
    // Use the local record as the result; the store has already validated it. Copy a small record,
    // so that its buffer can go back to the pool now instead of when the get finishes.
    const bool is_large = local->record.size() > limits::spare_buffer_bytes;
    if (is_large) {
      get.result.record = std::move(local->record);
    } else {
      get.result.record.assign(local->record);
      give_back(std::move(local->record));
    }
    get.result.digest = local->digest;
    get.settle(parts_, self, local->digest);
  } else {
    take_record(get, self, {.digest = local->digest, .record = local->record});
  }
  const bool must_wait = !local->is_durable && get.follower == nullptr;
  if (get.reads[self] == Read::answered && must_wait) get.reads.set(self, Read::durable);
}

void Gets::take_record(Operation& get, std::uint8_t owner, const wire::ReplicaReadReply& reply) {
  if (reply.record.empty() && reply.digest == 0) return get.settle(parts_, owner, 0);
  const Result<std::uint64_t> digest = get.result.add(get.key, reply.record, get.resolver);
  if (!digest) {
    ++parts_.counters.bad_answers;
    get.reads.set(owner, Read::failed);
    get.last_error = "an owner sent a malformed record: " + digest.error().message;
    return;
  }
  get.settle(parts_, owner, *digest);
}

void Gets::on_answer(const TagParts& tag, NodeId from, const wire::ReplicaReadReply& reply,
                     const Now& now) {
  Operation* get = find_asker(operations_, tag, from);
  if (get == nullptr) return;
  const Duration took = now.time - get->answers[tag.owner].asked;
  const bool is_full = tag.purpose == Purpose::full;
  if (get->reads[tag.owner] != (is_full ? Read::full : Read::digest)) return;
  get->uncount(parts_, tag.owner);
  parts_.read_latency.add(took);
  parts_.owner_times.note(&OwnerTimes::Owner::reads, from, took);
  get->owners.waited_for(tag.owner, get->waits, now.time);
  get->note_generations(tag.owner, reply.generation, reply.purged);
  if (get->repair.has_begun() || !is_full) {
    // The merged result of a read does not change once read repair has begun. A later answer only
    // shows whether its owner has the same record as the result.
    get->take_digest(tag.owner, reply.digest);
  } else {
    take_record(*get, tag.owner, reply);
  }
  advance(*get, now);
}

void Gets::on_local_durable(const TagParts& tag, const Now& now) {
  if (tag.purpose == Purpose::repair) return on_repaired(tag, parts_.self, now);
  Operation* get = find_asker(operations_, tag, parts_.self);
  if (get == nullptr || get->reads[tag.owner] != Read::durable) return;
  get->reads.set(tag.owner, Read::answered);
  get->owners.waited_for(tag.owner, get->waits, now.time);
  advance(*get, now);
}

void Gets::on_repaired(const TagParts& tag, NodeId from, const Now& now) {
  Operation* get = find_asker(operations_, tag, from);
  if (get == nullptr || !get->repair.on_answer(tag.owner, Repair::done)) return;
  get->uncount(parts_, tag.owner);
  get->owners.waited_for(tag.owner, get->waits, now.time);
  advance(*get, now);
}

void Gets::on_error(const TagParts& tag, NodeId from, const Error& error, const Now& now) {
  Operation* get = find_asker(operations_, tag, from);
  if (get == nullptr) return;
  get->owners.waited_for(tag.owner, get->waits, now.time);
  if (tag.purpose == Purpose::repair) {
    if (!get->repair.on_answer(tag.owner, Repair::failed)) return;
    get->purged = std::max(get->purged, Generation{error.generation});
  } else {
    if (get->reads[tag.owner] != (tag.purpose == Purpose::full ? Read::full : Read::digest)) return;
    if (error.code == ErrorCode::stale_configuration) {
      get->uncount(parts_, tag.owner);
      get->is_stale = true;
      if (!move_on(*get, now)) parts_.outbox.seek_epoch(from, error.epoch);
      return;
    }
    get->drop(tag.owner, error);
  }
  get->uncount(parts_, tag.owner);
  advance(*get, now);
}

void Gets::on_peer_lost(NodeId peer, const Carried& carried, const Now& now) {
  operations_.for_each([&](std::uint64_t id) {
    Operation& get = *operations_.find(id);
    const auto owner = static_cast<std::uint8_t>(get.owners.place_of(peer));
    if (!carried(get.partition) || owner >= get.owners.total || owner == get.owners.self) return;
    const Read read = get.reads[owner];
    const bool was_asked = get.is_counted(owner) && (read == Read::digest || read == Read::full);
    const bool was_sent = get.repair.on_answer(owner, Repair::failed);
    if (was_asked) {
      get.drop(owner,
               {.code = ErrorCode::closed, .message = "the connection to an owner was lost"});
    }
    get.uncount(parts_, owner);
    if (!was_asked && !was_sent) return;
    get.owners.waited_for(owner, get.waits, now.time);
    advance(get, now);
  });
}

void Gets::on_ring(const Now& now) {
  operations_.for_each([&](std::uint64_t id) {
    Operation& get = *operations_.find(id);
    if (get.is_stale) (void)move_on(get, now);
  });
}

void Gets::on_deadline(std::uint64_t id, const Now& now) {
  Operation* get = operations_.find(id);
  if (get == nullptr) return;
  if (now.time < get->deadline) {
    return parts_.watch(make_tag(get->tag(Purpose::deadline)), get->deadline, now.time);
  }
  get->note_silence(now.time);
  fail(*get, ErrorCode::expired, "the deadline passed before enough owners answered");
}

/// Sends an extra request (a hedge) to one more owner, unless too many hedges have been sent.
/// Called when a read has waited longer than usual for its owners.
void Gets::on_hedge(const TagParts& timer, const Now& now) {
  const std::uint64_t id = timer.operation;
  Operation* get = operations_.find(id);
  if (get == nullptr) return;
  if (parts_.may_hedge(timer, now.time, take_free_hedge(*get))) {
    get->repair.end_late_spread(now.time);
    get->is_hedged = true;
    get->note_silence(now.time);
    const bool is_asked =
        get->repair.has_begun() ? get->repair.send_to_another(parts_, *get) : ask_next(*get, now);
    if (is_asked) ++parts_.counters.hedges;
    advance(*get, now);
  }
  // The read has no timer for its deadline yet; see add_first_timer().
  if (timer.purpose == Purpose::hedge) on_deadline(id, now);
}

void Gets::answer(Operation& get, const Now& now) {
  const bool is_found = !get.result.record.empty();
  const Result<Record> record =
      is_found ? decode_checked_record(get.result.record) : Result<Record>();
  if (!record) return fail(get, ErrorCode::internal, record.error().message);
  Bytes context = is_found ? context_of_read(get.key, *record, get.resolver, now) : Bytes();
  Bytes shown;
  wire::GetReply reply{.context = context,
                       .siblings = visible(*record, get.resolver, now.wall, shown),
                       .weak = get.is_weak};
  if (get.is_for_feed) reply.digest = get.result.digest;
  const Bytes receipt =
      get.session ? get.session->receipt(parts_, get, *record, get.repair.holders(get), now)
                  : Bytes();
  reply.receipt = receipt;
  reply.stand_ins = get.stand_ins(get.settled());
  if (get.wants_evidence) {
    reply.evidence.agreed = !get.repair.have_answers_differed();
    for (const std::uint8_t owner : EachPlace(get.reads.in(Read::answered))) {
      reply.evidence.answered.push_back(get.owners.nodes[owner]);
    }
    reply.evidence.repaired = static_cast<std::uint16_t>(get.repair.repaired());
  }
  if (get.is_weak) ++parts_.counters.weak;
  const Answering answering(parts_, get.waits);
  parts_.outbox.reply(get.client, reply);
  give_back(std::move(context));
  get.repair.send_to_rest(parts_, get);
  release(get);
}

void Gets::hand_over(Operation& get, const Now& now) {
  SeenRecord seen{.generation = get.generation};
  if (!get.is_own_copy_current()) seen.record = get.result.record;
  get.follower->on_read(get.follower_id, seen, now);
  release(get);
}

void Gets::fail(Operation& get, ErrorCode code, std::string_view why) {
  get.fail(parts_, code, why);
  if (get.follower != nullptr) get.follower->on_read_failed(get.follower_id);
  release(get);
}

/// Most reads end before their hedge is due, so they need no second timer for their deadline.
void Gets::add_first_timer(const Operation& get, const Now& now) {
  if (add_hedge_timer(get, now)) return;
  parts_.watch(make_tag(get.tag(Purpose::deadline)), get.deadline, now.time);
}

/// Returns false if the deadline comes before a hedge would be due.
bool Gets::add_hedge_timer(const Operation& get, const Now& now) {
  const Instant when = now.time + std::max(parts_.read_latency.p95(), hedge_delay_least);
  if (when >= get.deadline) return false;
  parts_.timers.add(when, make_tag(get.tag(Purpose::hedge)));
  return true;
}

void Gets::release(Operation& get) {
  get.release(parts_);
  recycle(get.key);
  recycle(get.result.record);
  operations_.release(get.id);
}

/// Retries a read that overlapped with a purge. The retry is a new operation, so late answers to
/// the old one are ignored.
///
/// A purge begins only after all owners have reached its generation. So an owner that still reports
/// a lower generation during a retry must have been restored to an older state. The next retry does
/// not ask that owner.
void Gets::restart(Operation& get, const Now& now) {
  if (get.restarts >= limits::restarts_a_read) {
    return fail(get, ErrorCode::unavailable, "the read was interrupted by purges several times");
  }
  const std::optional<std::uint64_t> next = operations_.take(parts_.options.operations);
  if (!next) return fail(get, ErrorCode::overloaded, too_many_reads);
  ++parts_.counters.resends;
  Operation& again = *operations_.find(*next);
  static_cast<AskedGet&>(again) = static_cast<const AskedGet&>(get);
  static_cast<ReadPlan&>(again) = static_cast<const ReadPlan&>(get);
  again.purged = get.purged;
  again.restarts = static_cast<std::uint8_t>(get.restarts + 1);
  for (const std::uint8_t owner : EachPlace(get.reads.in(Read::answered))) {
    if (get.restarts == 0 || get.answers[owner].generation >= get.purged) continue;
    again.reads.set(owner, Read::failed);
    if (owner == get.owners.self) parts_.local.heard_of_purge(get.partition, get.purged);
  }
  retry(get, *next, again, now);
}

/// Continues the read as a new operation under a later configuration. Returns false if this node
/// does not know a later one yet.
bool Gets::move_on(Operation& get, const Now& now) {
  const auto go_on = [&](std::uint64_t next, Operation& again, const Later& later) {
    again.renew_r(parts_.outbox, later.owners);
    // For a weak read, assume the lowest possible W, because the bucket's W may have been lowered
    // since the read began. With an outdated W, read repair could wrongly conclude that the read
    // has seen every acknowledged write. A normal read is safe, because it raises its R to match
    // the new W. A read whose R is `local` or `each` cannot do that, so it also assumes W = 1.
    if (again.is_weak || again.r_sites != SiteQuorum::none) again.w = 1;
    again.plan(later.placement, later.owners, again, parts_.load_for_get());
    retry(get, next, again, now);
  };
  return coordinator::move_on(parts_, operations_, get, Kind::get, go_on,
                              [&] { fail(get, ErrorCode::overloaded, too_many_reads); });
}

/// Ends `get`, and starts its retry `again`, which has the id `next`. Answers to earlier attempts
/// are not reused.
void Gets::retry(Operation& get, std::uint64_t next, Operation& again, const Now& now) {
  again.id = next;
  again.follower = get.follower;
  again.follower_id = get.follower_id;
  again.session = std::move(get.session);
  release(get);
  if (again.session) again.session->read_standing(parts_.local, again, now.time);
  add_first_timer(again, now);
  advance(again, now);
}

}  // namespace coterie::coordinator
