#include "node/coordinator/linearizable/paxos_driver.h"

#include <algorithm>

#include "base/backoff.h"
#include "base/hash.h"
#include "base/limits.h"
#include "base/limits/transaction_limits.h"
#include "node/coordinator/linearizable/apply_calls.h"
#include "storage/records/key.h"

namespace coterie::coordinator {
namespace {

/// Returns how long to wait after a failed ballot. Each coordinator waits for a different time.
/// Otherwise, two of them could keep interrupting each other with higher ballots.
Duration pause_after(unsigned rounds_lost, RunId self, BytesView key) {
  constexpr Backoff backoff{std::chrono::milliseconds(1), limits::register_rest_most};
  const Duration most = backoff.doubled(rounds_lost);
  const std::uint64_t random = hash64(key, self.value + rounds_lost);
  return Duration(1 + random % static_cast<std::uint64_t>(most.count()));
}

/// Returns how many ballots a coordinator skips after lost rounds. Its rival uses up one ballot
/// with each change, also during the pause. Without a lead, a busy rival would always be ahead.
std::uint64_t lead_after(unsigned rounds_lost) {
  return rounds_lost == 0 ? 0 : limits::register_lead << std::min(rounds_lost - 1, 2U);
}

}  // namespace

void PaxosDriver::begin(const Now& now) {
  if (!find_owners(rounds_lost_)) return;
  if (round_.flush().is_prepared()) return;  // on_ring() goes on when the flush has ended
  if (rounds_lost_ > 0 || yields_since_) {
    pass_on_all(now);
    // A quicker owner settles the locks that a slow one leaves, as if it had died.
    if (callers().empty() && round_.is_self_slow()) return close();
  }
  shed_reads();
  auto own_copy = read_own_copy();
  if (!own_copy) return;
  if (proposer_.is_in_doubt()) shared_.names.retire(subject_.key);
  registers::Situation situation = situation_of(*std::move(own_copy), now);
  situation.may_skip_promises = now.time >= room_.wary_until;
  situation.lead = lead_after(rounds_lost_);
  situation.no_room = round_.full().no_room();
  if (parts_.options.bucket_refusal) {
    // A front end's own register may serve other buckets, so a full bucket must not block it.
    const KeyParts key = decode_key(subject_.key).value_or(KeyParts{});
    if (key.partition_key != parts_.roles.exempt_partition_key) {
      situation.bucket_full = parts_.options.bucket_refusal(key.bucket);
    }
  }
  follow(proposer_.begin(std::move(situation)), now);
}

void PaxosDriver::follow(Orders orders, const Now& now) {
  while (true) {
    give_back_losers(now);
    send_rpcs();
    if (!deliver(orders, now)) break;
    if (orders.ask == Ask::rest) return rest(now);
    if (orders.ask == Ask::prepare && yield(now)) return;
    orders = round_.ask(orders, now.time);
  }
  if (!proposer_.is_idle()) return;
  round_.finish(now.time);
  rounds_lost_ = 0;
  yields_since_.reset();
  go_on(now);
}

/// Begins the next round if there is work for one and none is running.
void PaxosDriver::go_on(const Now& now) {
  send_rpcs();
  if (round_.asked() != Ask::nothing) return;
  if (proposer_.has_work()) return begin(now);
  if (proposer_.calls().is_finished()) return close();
  if (callers().empty() || std::exchange(has_look_timer_, true)) return;
  parts_.timers.add(
      now.time + limits::transaction_look_pause,
      make_tag({.operation = subject_.driver, .kind = Kind::apply, .purpose = Purpose::overdue}));
}

void PaxosDriver::after_deadline(const Now& now) {
  if (callers().empty() && proposer_.calls().is_finished()) return close();
  go_on(now);
}

void PaxosDriver::close() {
  note_borrowed(0);
  if (proposer_.is_in_doubt()) shared_.names.retire(subject_.key);
  Driver::close();
}

/// Gives up the transactions that have lost their locks, if another owner should coordinate now.
/// Their retries go there. Other nodes ask that owner about locks. It does not know this node's
/// transaction attempts, so it ends them as if this node were dead.
void PaxosDriver::give_back_losers(const Now& now) {
  const auto losers = proposer_.calls().losers();
  if (losers.empty() || parts_.outbox.is_first_choice(subject_.partition)) return;
  for (const registers::RequestNumber request : losers) pass_on_or_give_up(request, now);
}

void PaxosDriver::note_borrowed(std::size_t bytes) {
  room_.borrowed_bytes -= std::exchange(borrowed_bytes_, bytes);
  room_.borrowed_bytes += bytes;
  if (bytes == 0 && room_.favoured == this) room_.favoured = nullptr;
}

/// Estimates the extra memory needed to run the transaction. It makes one copy of the borrowed
/// data. A read may also return all of that data, and three copies of its answer exist at once.
std::size_t PaxosDriver::run_bytes() {
  const auto only_reads = [this](const Caller& caller) {
    const registers::Call* call = proposer_.calls().find(caller.request);
    return call != nullptr && call->only_reads;
  };
  if (borrowed_bytes_ <= limits::register_round_bytes ||
      std::ranges::none_of(callers(), only_reads)) {
    return borrowed_bytes_;
  }
  return borrowed_bytes_ + 3 * std::min(borrowed_bytes_, limits::frame_bytes);
}

bool PaxosDriver::may_borrow_more() {
  if (!parts_.options.memory.has_room_for(run_bytes())) return false;
  if (room_.borrowed_bytes <= parts_.options.borrowed_bytes ||
      borrowed_bytes_ <= limits::register_round_bytes) {
    return true;
  }
  if (room_.favoured == nullptr) room_.favoured = this;
  return room_.favoured == this;
}

void PaxosDriver::send_rpcs() {
  note_borrowed(proposer_.calls().borrowed_bytes());
  for (registers::Rpc& rpc : proposer_.calls().take_rpcs()) {
    parts_.outbox.send_rpc(subject_.driver, subject_.bucket, std::move(rpc));
  }
}

void PaxosDriver::on_rpc(const registers::Rpc& rpc, const Result<BytesView>& answer,
                         const Now& now) {
  using Rpc = registers::Rpc::Kind;
  const bool borrows = rpc.kind == Rpc::lock || rpc.kind == Rpc::look || rpc.kind == Rpc::pages;
  const Result<BytesView> taken =
      borrows && !may_borrow_more()
          ? fail(ErrorCode::overloaded, "transactions hold too much memory (limits.memory_bytes)")
          : answer;
  if (!taken) round_.note_error(taken.error());
  proposer_.calls().on_rpc(rpc, taken, milliseconds_of(now.wall));
  go_on(now);
}

void PaxosDriver::on_look(const Now& now) {
  has_look_timer_ = false;
  if (round_.is_self_slow()) pass_on_all(now);
  proposer_.calls().look_again();
  go_on(now);
}

/// Pauses before the next Paxos round, because the last one did not get enough votes.
void PaxosDriver::rest(const Now& now) {
  if (round_.full().are_needed(proposer_)) return meet_full_disks(now);
  ++parts_.counters.rounds_lost;
  if (++rounds_lost_ > limits::transaction_cleanup_rounds && callers().empty()) {
    return close();
  }
  round_.pause(now.time + pause_after(rounds_lost_, parts_.options.run, subject_.key));
}

/// Pauses instead of asking for promises, if a rival has lost a round and now has this node's
/// promise. If it were outbid again, a rival with slow links would never get from its promises to
/// its proposal. Returns false if there is no such rival, or if it has had its time.
bool PaxosDriver::yield(const Now& now) {
  const auto leader = proposer_.leader();
  if (!leader || shared_.names.is_own(*leader)) return false;
  // A rival that is known to be slow gets no turn, and passes its calls on instead.
  if (round_.has_slow_owner() && !round_.is_self_slow()) return false;
  if (!yields_since_) yields_since_ = now.time;
  const Duration waited = now.time - *yields_since_;
  const Instant until = now.time + std::max<Duration>(limits::register_yield_pause, waited / 8);
  // Wait for at most half of the time that a call has. Otherwise a dead rival would outlast each
  // call with a short deadline.
  const auto is_urgent = [&](const Caller& call) { return until + waited >= call.deadline; };
  if (waited >= limits::register_yield_most || std::ranges::any_of(callers(), is_urgent)) {
    return false;
  }
  proposer_.withdraw();
  round_.pause(until);
  return true;
}

/// Repeats a round that owners with full disks have refused, this time without the calls that add
/// data. If they refuse that as well, all calls fail at once.
void PaxosDriver::meet_full_disks(const Now& now) {
  room_.wary_until = now.time + std::chrono::milliseconds(full_disk_retry_ms);
  if (!round_.full().uses_reserve()) {
    round_.full().use_reserve(true);
    if (callers().empty()) proposer_.resume_tidying();
    round_.stop();
    return begin(now);
  }
  give_up_all({.code = ErrorCode::read_only,
               .message = round_.full().refusal().message,
               .retry_after_ms = full_disk_retry_ms});
}

}  // namespace coterie::coordinator
