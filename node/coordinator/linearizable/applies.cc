#include "node/coordinator/linearizable/applies.h"

#include <utility>
#include <vector>

#include "base/limits.h"
#include "base/wire/stretched.h"
#include "node/coordinator/linearizable/apply_calls.h"
#include "storage/records/key.h"

namespace coterie::coordinator {
namespace {

/// Returns false if the running rounds may need all remaining memory. Calls that unlock, settle or
/// fetch pages for a transaction are never refused, because a lock may be blocking other calls.
bool has_room_for_round(const Options& options, std::size_t round_bytes,
                        const registers::Call& call) {
  // A running round may make up to six more copies of its register: in the log, in the store, and
  // in the messages to and from the other owners.
  constexpr std::size_t round_copies = 6;
  using Role = registers::Function::Role;
  const Role role = call.function == nullptr ? Role::plain : call.function->role;
  return role == Role::passing || role == Role::settling ||
         options.memory.has_room_for(round_copies * round_bytes);
}

}  // namespace

void Applies::start(const Start& start, const Now& now) {
  ++parts_.counters.applies;
  const auto refuse = [&](const Error& error) { parts_.refuse(start.client, error); };
  if (start.deadline <= now.time) {
    return refuse({.code = ErrorCode::expired, .message = "the deadline has passed"});
  }
  if (auto fine = check_call(start); !fine) return refuse(fine.error());
  const bool only_reads = start.function.only_reads(start.apply.arguments);
  if (start.apply.until_revision != 0 && (!only_reads || shared_.watches.is_full())) {
    return refuse(only_reads ? Error{.code = ErrorCode::overloaded,
                                     .message = "too many clients wait for changes at this node",
                                     .retry_after_ms = 1000}
                             : Error{.code = ErrorCode::invalid_argument,
                                     .message = "only a call that reads can wait for a revision"});
  }
  add(start.key,
      {.client = start.client,
       .partition = start.partition,
       .deadline = start.deadline,
       .until_revision = start.apply.until_revision,
       .function = &start.function,
       .arguments = start.apply.until_revision == 0 ? Bytes() : Bytes(start.apply.arguments)},
      call_of(start, only_reads, now), now);
}

void Applies::rehearse(const Start& start, const registers::StoredRecord& stored,
                       const Now& now) const {
  if (!check_call(start)) return;
  const bool only_reads = start.function.only_reads(start.apply.arguments);
  registers::rehearse(parts_.roles, start.key, start.apply.key.partition_key,
                      call_of(start, only_reads, now), now.wall, stored);
}

/// Gives a request to the register's driver. Makes that driver if there is none.
void Applies::add(BytesView key, Caller caller, registers::Call call, const Now& now) {
  const auto [known, is_new] = by_key_.try_emplace(Bytes(key));
  if (is_new) {
    const bool has_room = has_room_for_round(parts_.options, shared_.round_bytes, call);
    const auto id = has_room ? slots_.take(parts_.options.operations) : std::nullopt;
    if (!id) {
      by_key_.erase(known);
      if (!caller.client) return;
      const Answering answering(parts_, caller.waits);
      Error refusal = MemoryGauge::refusal(10);
      if (has_room) refusal.message = "too many partition keys are in use at once";
      return parts_.refuse(*caller.client, refusal);
    }
    known->second = *id;
    Round::Subject subject{.driver = *id,
                           .partition = caller.partition,
                           .key = Bytes(key),
                           .bucket = decode_key(key).value_or(KeyParts{}).bucket};
    slots_.find(*id)->driver.emplace(parts_, shared_, std::move(subject), room_);
  }
  tell(known->second, [&](Driver& driver) { driver.add(std::move(caller), std::move(call), now); });
}

void Applies::look_at_watches(const Now& now) {
  for (auto& due : shared_.watches.take(now.time)) {
    for (auto& watch : due.watches) {
      registers::Call call{.function = watch.function, .arguments = watch.arguments};
      call.only_reads = true;
      add(due.key, std::move(watch), std::move(call), now);
    }
  }
}

void Applies::repair(PartitionId partition, BytesView key, const Now& now) {
  // Limit the number of concurrent repairs. If a register is skipped here, anti-entropy or the next
  // purge will find it again.
  if (shared_.repairs >= limits::scan_page_records) return;
  add(key,
      {.partition = partition, .deadline = now.time + stretched(limits::request_deadline_default)},
      {.only_reads = true, .repairs = true}, now);
}

void Applies::on_rpc(std::uint64_t id, const registers::Rpc& rpc, const Result<BytesView>& answer,
                     const Now& now) {
  tell(id, [&](PaxosDriver& driver) { driver.on_rpc(rpc, answer, now); });
}

void Applies::on_timer(const TagParts& tag, const Now& now) {
  tell(tag.operation, [&](PaxosDriver& driver) {
    if (tag.purpose == Purpose::overdue) return driver.on_look(now);
    tag.purpose == Purpose::hedge ? driver.on_late(now) : driver.on_deadline(now);
  });
}

void Applies::on_peer_lost(NodeId peer, const Carried& carried, const Now& now) {
  std::vector<TagParts> lost;
  shared_.rounds.messages.for_each([&](std::uint64_t id) {
    const Round& round = slots_.find(shared_.rounds.messages.find(id)->driver)->driver->round();
    if (!carried(round.scope().partition)) return;
    for (std::uint8_t place = 0; place < round.owners().count; ++place) {
      if (round.spares(place)) continue;
      if (round.owners().nodes[place] == peer) lost.push_back({.operation = id, .owner = place});
    }
  });
  const Error error{.code = ErrorCode::closed, .message = "the connection was lost"};
  for (const TagParts& tag : lost) on_reply(tag, peer, error, now);
}

void Applies::on_peer_silent(NodeId peer, const Carried& carried, const Now& now) {
  slots_.for_each([&](std::uint64_t id) {
    tell(id, [&](Driver& driver) {
      if (carried(driver.subject().partition)) driver.on_silent(peer, now);
    });
  });
}

void Applies::on_ring(const Now& now) {
  slots_.for_each([&](std::uint64_t id) { tell(id, [&](Driver& to) { to.on_ring(now); }); });
}

}  // namespace coterie::coordinator
