#include <algorithm>
#include <array>

#include "node/coordinator/common/move_on.h"
#include "node/coordinator/reads/gets.h"

namespace coterie::coordinator {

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
    // match the new W.
    if (again.is_weak) again.w = 1;
    again.plan(later.placement, later.owners, again.r, parts_.load);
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
/// only keeps later reads from returning an older version.
void Gets::advance_repair(std::uint64_t id, Operation& operation, const Now& now) {
  for (;;) {
    transition::Places holders = 0;
    transition::Places hoped_for = 0;
    transition::Places bit = 1;
    for (std::size_t owner = 0; owner < operation.owners.total; ++owner, bit <<= 1) {
      if (operation.holds_result(owner)) holders |= bit;
      if (operation.answers[owner].repair == Repair::sent) hoped_for |= bit;
    }
    if (operation.quorum.is_reached(holders)) return answer(id, operation, now);
    // An owner has run a purge since it answered this read. Repairing that owner with the merged
    // record could bring back deleted values, so restart the read.
    if (operation.generation < operation.purged && operation.differed) {
      return restart(id, operation, now);
    }
    if (operation.quorum.is_reached(holders | hoped_for)) return;
    if (repair_another(id, operation)) continue;
    if (hoped_for == 0) return answer(id, operation, now);
    return;
  }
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
    if (operation.holds_result(owner)) continue;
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
