#include "node/coordinator/reads/gets.h"

#include <algorithm>
#include <array>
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
  // The operation used only the first `owners.total` entries, so the rest need no reset.
  std::fill_n(answers.begin(), owners.total, Answer{});
  is_repairing = false;
  differed = false;
  is_hedged = false;
  is_stale = false;
  has_full = false;
  last_error.clear();
}

void Gets::Operation::note_silence(Instant now) {
  const auto is_awaited = [this](std::size_t place) {
    const Answer& of = answers[place];
    return of.is_counted || of.read == Read::durable || of.repair == Repair::sent;
  };
  owners.waited_in_vain(is_awaited, waits, now);
}

bool Gets::Operation::holds_result(std::size_t owner) const {
  const Answer& answer = answers[owner];
  // Read repair never writes to a fallback, so do not expect a fallback to hold the merged result.
  // It is enough that the result includes the fallback's record.
  if (owners.is_fallback(owner)) return answer.read == Read::answered && answer.is_settled;
  return answer.repair == Repair::done ||
         (answer.read == Read::answered && answer.is_settled && answer.digest == result.digest);
}

transition::Places Gets::Operation::settled() const {
  return owners.places_where([this](std::size_t place) {
    return answers[place].read == Read::answered && answers[place].is_settled;
  });
}

transition::Places Gets::Operation::hoped_for() const {
  return owners.places_where([this](std::size_t place) {
    return answers[place].read != Read::idle && answers[place].read != Read::failed;
  });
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
  parts_.hedges.earn();
  advance(*id, operation, now);
  // If the read has already finished, as most do with R = 1, it needs no timers.
  if (operations_.find(*id) == nullptr) return;
  parts_.watch(make_tag({.operation = *id, .kind = Kind::get, .purpose = Purpose::deadline}),
               start.deadline, now.time);
  add_hedge_timer(*id, operation, now);
}

/// Advances a read as far as the answers received so far allow. This may finish the read.
void Gets::advance(std::uint64_t id, Operation& operation, const Now& now) {
  if (operation.is_repairing) return advance_repair(id, operation, now);
  for (;;) {
    fetch_unsettled(id, operation, now);
    if (operation.quorum.is_reached(operation.settled())) {
      // The reader of a feed counts on this node's copy, because the node has noted a change.
      const Read own = operation.answers[operation.owners.self].read;
      if (operation.is_for_feed && own == Read::durable) return;
      return begin_repair(id, operation, now);
    }
    if (operation.quorum.is_reached(operation.hoped_for())) return;
    if (!ask_next(id, operation, now)) {
      return fail(id, operation, ErrorCode::unavailable,
                  operation.too_few(operation.hoped_for(), operation, operation.last_error));
    }
  }
}

/// For each version that is known only by its digest, asks one owner for the record.
void Gets::fetch_unsettled(std::uint64_t id, Operation& operation, const Now& now) {
  const auto asked_for = [&](std::uint64_t digest) {
    return std::any_of(operation.answers.begin(),
                       operation.answers.begin() + operation.owners.total, [&](const Answer& a) {
                         if (a.read != Read::full) return false;
                         // Do not ask twice for the same version. A digest of 0 means that we do
                         // not know yet which version this owner will send. Assume that it is the
                         // wanted one, unless the reply is overdue.
                         return a.digest == digest || (a.digest == 0 && !operation.is_hedged);
                       });
  };
  for (std::uint8_t owner = 0; owner < operation.owners.total; ++owner) {
    const Answer& answer = operation.answers[owner];
    if (answer.read != Read::answered || answer.is_settled || asked_for(answer.digest)) continue;
    ask(id, operation, owner, true, now);
  }
}

bool Gets::ask_next(std::uint64_t id, Operation& operation, const Now& now) {
  const auto begin = operation.answers.begin();
  const bool full_comes =
      operation.has_full || std::any_of(begin, begin + operation.owners.total,
                                        [](const Answer& a) { return a.read == Read::full; });
  const transition::Places useful =
      operation.quorum.counts_sites()
          ? operation.worth_asking(operation.settled(), operation.hoped_for())
          : ~transition::Places{0};
  for (std::size_t i = 0; i < operation.owners.readable; ++i) {
    const std::uint8_t owner = operation.order[i];
    if (operation.answers[owner].read != Read::idle || (useful >> owner & 1) == 0) continue;
    if (operation.owners.is_fallback(owner)) ++parts_.counters.stood_in;
    ask(id, operation, owner, !full_comes, now);
    return true;
  }
  return false;
}

void Gets::ask(std::uint64_t id, Operation& operation, std::uint8_t owner, bool is_full,
               const Now& now) {
  if (owner == operation.owners.self) return read_local(id, operation);
  Answer& answer = operation.answers[owner];
  answer.read = is_full ? Read::full : Read::digest;
  answer.asked = now.time;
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
  answer.is_counted = true;
  parts_.load.sent(target.node);
}

void Gets::read_local(std::uint64_t id, Operation& operation) {
  Answer& answer = operation.answers[operation.owners.self];
  Result<LocalRead> local = parts_.local.read(
      {.partition = operation.partition, .configuration = operation.configuration}, operation.key,
      std::nullopt, make_tag({.operation = id, .kind = Kind::get, .owner = operation.owners.self}));
  if (!local) return drop(operation, operation.owners.self, local.error());
  note_generations(operation, answer, local->generation, local->purged);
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
    settle(operation, answer, local->digest);
  } else {
    take_record(operation, answer, {.digest = local->digest, .record = local->record});
  }
  const bool must_wait = !local->is_durable && operation.follower == nullptr;
  if (answer.read == Read::answered && must_wait) answer.read = Read::durable;
}

void Gets::take_digest(Operation& operation, Answer& answer, std::uint64_t digest) {
  answer.read = Read::answered;
  answer.digest = digest;
  answer.is_settled = digest == 0 || digest == operation.result.digest ||
                      std::ranges::any_of(operation.asked(), [&](const Answer& other) {
                        return other.is_settled && other.digest == digest;
                      });
}

void Gets::take_record(Operation& operation, Answer& answer, const wire::ReplicaReadReply& reply) {
  if (reply.record.empty() && reply.digest == 0) return settle(operation, answer, 0);
  const Result<std::uint64_t> digest =
      operation.result.add(operation.key, reply.record, operation.resolver);
  if (!digest) {
    ++parts_.counters.bad_answers;
    answer.read = Read::failed;
    operation.last_error = "an owner sent a malformed record: " + digest.error().message;
    return;
  }
  settle(operation, answer, *digest);
}

/// Counts an owner's answer towards R. Either the owner has no record, or its record (identified by
/// `digest`) is already merged into the result.
void Gets::settle(Operation& operation, Answer& answer, std::uint64_t digest) {
  answer.read = Read::answered;
  answer.digest = digest;
  answer.is_settled = true;
  operation.has_full = true;
  for (Answer& other : operation.asked()) {
    if (other.read == Read::answered && other.digest == digest) other.is_settled = true;
  }
  parts_.held_bytes += operation.result.record.size();
  parts_.held_bytes -= operation.held_bytes;
  operation.held_bytes = operation.result.record.size();
}

void Gets::on_answer(const TagParts& tag, NodeId from, const wire::ReplicaReadReply& reply,
                     const Now& now) {
  Operation* operation = find(tag, from);
  if (operation == nullptr) return;
  Answer& answer = operation->answers[tag.owner];
  const bool is_full = tag.purpose == Purpose::full;
  if (answer.read != (is_full ? Read::full : Read::digest)) return;
  uncount(*operation, tag.owner);
  parts_.read_latency.add(now.time - answer.asked);
  parts_.owner_times.note(&OwnerTimes::Owner::reads, from, now.time - answer.asked);
  operation->owners.waited_for(tag.owner, operation->waits, now.time);
  note_generations(*operation, answer, reply.generation, reply.purged);
  if (operation->is_repairing || !is_full) {
    // The merged result of a read does not change once read repair has begun. A later answer only
    // shows whether its owner has the same record as the result.
    take_digest(*operation, answer, reply.digest);
  } else {
    take_record(*operation, answer, reply);
  }
  advance(tag.operation, *operation, now);
}

void Gets::on_local_durable(const TagParts& tag, const Now& now) {
  if (tag.purpose == Purpose::repair) return on_repaired(tag, parts_.self, now);
  Operation* operation = find(tag, parts_.self);
  if (operation == nullptr || operation->answers[tag.owner].read != Read::durable) return;
  operation->answers[tag.owner].read = Read::answered;
  operation->owners.waited_for(tag.owner, operation->waits, now.time);
  advance(tag.operation, *operation, now);
}

void Gets::on_repaired(const TagParts& tag, NodeId from, const Now& now) {
  Operation* operation = find(tag, from);
  if (operation == nullptr || operation->answers[tag.owner].repair != Repair::sent) return;
  uncount(*operation, tag.owner);
  operation->answers[tag.owner].repair = Repair::done;
  operation->owners.waited_for(tag.owner, operation->waits, now.time);
  advance(tag.operation, *operation, now);
}

void Gets::on_error(const TagParts& tag, NodeId from, const Error& error, const Now& now) {
  Operation* operation = find(tag, from);
  if (operation == nullptr) return;
  Answer& answer = operation->answers[tag.owner];
  operation->owners.waited_for(tag.owner, operation->waits, now.time);
  if (tag.purpose == Purpose::repair) {
    if (answer.repair != Repair::sent) return;
    answer.repair = Repair::failed;
    operation->purged = std::max(operation->purged, Generation{error.generation});
  } else {
    if (answer.read != (tag.purpose == Purpose::full ? Read::full : Read::digest)) return;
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
      Answer& answer = operation.answers[owner];
      const bool was_asked =
          answer.is_counted && (answer.read == Read::digest || answer.read == Read::full);
      const bool was_sent = answer.repair == Repair::sent;
      if (was_asked) {
        drop(operation, owner,
             request_error(ErrorCode::closed, "the connection to an owner was lost"));
      }
      if (was_sent) answer.repair = Repair::failed;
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
  if (operation == nullptr || !parts_.may_hedge(timer, now.time)) return;
  operation->is_hedged = true;
  operation->note_silence(now.time);
  const bool is_asked =
      operation->is_repairing ? repair_another(id, *operation) : ask_next(id, *operation, now);
  if (is_asked) ++parts_.counters.hedges;
  advance(id, *operation, now);
}

void Gets::answer(std::uint64_t id, Operation& operation, const Now& now) {
  Record record;
  wire::GetReply reply{.weak = operation.is_weak};
  Bytes context;
  Bytes shown;
  if (!operation.result.record.empty()) {
    Result<Record> decoded = decode_checked_record(operation.result.record);
    if (!decoded) return fail(id, operation, ErrorCode::internal, decoded.error().message);
    record = std::move(*decoded);
    context = context_of_read(operation.key, record, operation.resolver, now);
    reply.context = context;
    reply.siblings = visible(record, operation.resolver, now.wall, shown);
  }
  if (operation.is_for_feed) reply.digest = operation.result.digest;
  reply.stand_ins = operation.stand_ins(operation.settled());
  if (operation.wants_evidence) {
    reply.evidence.agreed = !operation.differed;
    for (std::size_t owner = 0; owner < operation.owners.total; ++owner) {
      const Answer& answer = operation.answers[owner];
      if (answer.read == Read::answered) {
        reply.evidence.answered.push_back(operation.owners.nodes[owner]);
      }
      if (answer.repair == Repair::done) ++reply.evidence.repaired;
    }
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
  const Answer& own = operation.answers[operation.owners.self];
  if (!own.is_settled || own.digest != operation.result.digest)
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

void Gets::note_generations(Operation& operation, Answer& answer, Generation generation,
                            Generation purged) {
  answer.generation = generation;
  operation.generation = std::min(operation.generation, generation);
  operation.purged = std::max(operation.purged, purged);
}

void Gets::drop(Operation& operation, std::uint8_t owner, const Error& error) {
  Answer& answer = operation.answers[owner];
  answer.read = Read::failed;
  answer.may_be_bare = error.code == ErrorCode::unsure || error.code == ErrorCode::corrupt;
  // An owner that is away must not hide an owner that cannot read its record, nor the reverse.
  const bool has_other_cause = std::ranges::any_of(operation.asked(), [&](const Answer& other) {
    return other.read == Read::failed && other.may_be_bare != answer.may_be_bare;
  });
  if (!has_other_cause) operation.last_error.clear();
  operation.last_error += (operation.last_error.empty() ? "" : "; ") + error.message;
}

void Gets::add_hedge_timer(std::uint64_t id, const Operation& operation, const Now& now) {
  const Instant when = now.time + std::max(parts_.read_latency.p95(), hedge_delay_least);
  if (when >= operation.deadline) return;
  parts_.timers.add(when,
                    make_tag({.operation = id, .kind = Kind::get, .purpose = Purpose::hedge}));
}

void Gets::uncount(Operation& operation, std::size_t owner) {
  Answer& answer = operation.answers[owner];
  if (answer.is_counted) parts_.load.settled(operation.owners.nodes[owner]);
  answer.is_counted = false;
}

void Gets::release(std::uint64_t id, Operation& operation) {
  for (std::size_t owner = 0; owner < operation.owners.total; ++owner) uncount(operation, owner);
  parts_.held_bytes -= operation.held_bytes;
  recycle(operation.key);
  recycle(operation.result.record);
  operations_.release(id);
}

/// Returns true if the answers differ, and some owners were read before a purge and others after
/// it. Merging such answers could bring back deleted values.
bool Gets::mixes_purges(const Operation& operation) const {
  bool differs = false;
  bool is_old = false;
  for (std::size_t owner = 0; owner < operation.owners.total; ++owner) {
    const Answer& answer = operation.answers[owner];
    if (answer.read != Read::answered || !answer.is_settled) continue;
    differs = differs || answer.digest != operation.result.digest;
    is_old = is_old || answer.generation < operation.purged;
  }
  return differs && is_old;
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
  for (std::size_t owner = 0; owner < operation.owners.total; ++owner) {
    const Answer& answer = operation.answers[owner];
    if (operation.restarts == 0 || answer.read != Read::answered) continue;
    if (answer.generation >= operation.purged) continue;
    again.answers[owner].read = Read::failed;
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
  parts_.watch(make_tag({.operation = id, .kind = Kind::get, .purpose = Purpose::deadline}),
               operation.deadline, now.time);
  add_hedge_timer(id, operation, now);
  advance(id, operation, now);
}

/// Begins read repair. By now the records of R owners have been merged into the read's result.
void Gets::begin_repair(std::uint64_t id, Operation& operation, const Now& now) {
  if (mixes_purges(operation)) return restart(id, operation, now);
  if (operation.follower != nullptr) return hand_over(id, operation, now);
  operation.is_repairing = true;
  for (std::uint8_t owner = 0; owner < operation.owners.total; ++owner) {
    const Answer& answer = operation.answers[owner];
    if (answer.read != Read::answered || !answer.is_settled) continue;
    if (answer.digest != operation.result.digest) operation.differed = true;
    if (!operation.holds_result(owner)) repair(id, operation, owner);
  }
  if (operation.differed) {
    ++parts_.counters.mismatches;
    add_hedge_timer(id, operation, now);
  }
  advance_repair(id, operation, now);
}

/// Answers the client once R owners hold the merged record. If read repair cannot reach that many,
/// the client still gets the record, which is up to date because R owners were read. The repair
/// only keeps later reads from returning an older version. A read for a feed fails instead.
void Gets::advance_repair(std::uint64_t id, Operation& operation, const Now& now) {
  for (;;) {
    transition::Places holders = 0;
    transition::Places hoped_for = 0;
    transition::Places bit = 1;
    for (std::size_t owner = 0; owner < operation.owners.total; ++owner, bit <<= 1) {
      if (operation.holds_result(owner)) holders |= bit;
      if (operation.answers[owner].repair == Repair::sent) hoped_for |= bit;
    }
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
  if (!operation.is_for_feed || owners.groups.stage == Stage::stable) return true;
  const Needed w = holders_for_feed(parts_.outbox.quorums(operation.bucket), owners);
  return operation.result.record.empty() ||
         transition::PlaceQuorum::of_write(owners.groups, w).is_reached(holders);
}

/// Sends the merged record to one more owner, because the repair of another owner failed. Returns
/// false if no owner is left.
bool Gets::repair_another(std::uint64_t id, Operation& operation) {
  if (operation.result.record.empty()) return false;
  for (std::size_t i = 0; i < operation.owners.readable; ++i) {
    const std::uint8_t owner = operation.order[i];
    if (operation.owners.is_fallback(owner)) break;
    const Answer& answer = operation.answers[owner];
    if (answer.repair != Repair::none || answer.read == Read::failed) continue;
    if (operation.holds_result(owner) || (operation.quorum.worth_asking(0) >> owner & 1) == 0)
      continue;
    repair(id, operation, owner);
    return true;
  }
  for (std::uint8_t owner = 0; operation.is_for_feed && owner < operation.owners.count; ++owner) {
    const bool answers_reads = (operation.owners.groups.readers() >> owner & 1) != 0;
    if (answers_reads || operation.answers[owner].repair != Repair::none) continue;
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
  std::size_t answered = 0;
  for (std::size_t owner = 0; owner < operation.owners.count; ++owner) {
    const Answer& answer = operation.answers[owner];
    if (answer.read == Read::answered && answer.is_settled) ++answered;
  }
  return answered + operation.w > operation.owners.readers();
}

void Gets::repair(std::uint64_t id, Operation& operation, std::uint8_t owner) {
  ++parts_.counters.repairs;
  Answer& answer = operation.answers[owner];
  const bool may_replace = may_replace_damaged(operation);
  if (owner == operation.owners.self && !may_replace && answer.read != Read::answered) {
    answer.repair = Repair::failed;
    return;
  }
  const wire::ReplicaScope scope{.partition = operation.partition,
                                 .configuration = operation.configuration,
                                 .generation = operation.generation};
  const Tag tag =
      make_tag({.operation = id, .kind = Kind::get, .purpose = Purpose::repair, .owner = owner});
  if (owner == operation.owners.self) {
    const Result<LocalMerged> merged =
        parts_.local.merge(scope, operation.key, operation.result.record, operation.resolver, tag);
    answer.repair = !merged ? Repair::failed : merged->is_durable ? Repair::done : Repair::sent;
    return;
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
  answer.repair = refused == 0 ? Repair::sent : Repair::failed;
  if (refused != 0 || answer.is_counted) return;
  answer.is_counted = true;
  parts_.load.sent(target.node);
}

/// Sends the remaining read repairs in the background, after the client has its answer. They go to
/// owners that lack part of the merged record, and to owners whose copies may be incomplete. If the
/// owners' answers differed, repairs also go to the owners that were not asked.
void Gets::repair_rest(std::uint64_t id, Operation& operation) {
  if (operation.result.record.empty()) return;
  for (std::uint8_t owner = 0; owner < operation.owners.count; ++owner) {
    const Answer& answer = operation.answers[owner];
    if (answer.repair != Repair::none || operation.holds_result(owner)) continue;
    const bool is_asked_for = answer.may_be_bare || answer.read == Read::answered ||
                              (operation.differed && answer.read != Read::failed);
    if (is_asked_for) repair(id, operation, owner);
  }
}

}  // namespace coterie::coordinator
