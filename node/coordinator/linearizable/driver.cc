#include "node/coordinator/linearizable/driver.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/hash.h"
#include "node/coordinator/linearizable/apply_calls.h"
#include "node/replica/register_votes.h"
#include "storage/records/key.h"

namespace coterie::coordinator {

Driver::Driver(Parts& parts, Shared& shared, Round::Subject subject)
    : parts_(parts),
      shared_(shared),
      subject_(std::move(subject)),
      proposer_(parts.roles, subject_.key,
                {Bytes(decode_key(subject_.key).value_or(KeyParts{}).partition_key),
                 hash64(subject_.key, parts.options.run.value + shared.next_request)}) {}

void Driver::add(Caller caller, registers::Call call, const Now& now) {
  ++(caller.client ? shared_.calls : shared_.repairs);
  caller.request = call.request = shared_.next_request++;
  parts_.timers.add(
      caller.deadline,
      make_tag({.operation = subject_.driver, .kind = Kind::apply, .purpose = Purpose::deadline}));
  caller.waits.since = now.time;
  callers_.push_back(std::move(caller));
  proposer_.add(std::move(call));
  if (round_.asked() == Ask::nothing) begin(now);
}

bool Driver::find_owners(unsigned rounds_lost) {
  round_.find_owners(rounds_lost);
  if (round_.owners().has_self()) return true;
  for (const Caller& caller : std::exchange(callers_, {})) {
    const bool may_have_run = proposer_.drop(caller.request);
    end(caller, {.code = may_have_run ? ErrorCode::unknown_outcome : ErrorCode::not_owner,
                 .message = "this node does not own the key any more"});
  }
  close();
  return false;
}

std::optional<Bytes> Driver::read_own_copy() {
  auto local = round_.read_own_copy();
  note_round_bytes(local ? local->size() : 0);
  if (local) return *std::move(local);
  if (local.error().code != ErrorCode::unknown_bucket) return Bytes();
  for (const Caller& caller : std::exchange(callers_, {})) end(caller, local.error());
  close();
  return std::nullopt;
}

void Driver::note_round_bytes(std::size_t bytes) {
  shared_.round_bytes -= std::exchange(round_bytes_, bytes);
  shared_.round_bytes += bytes;
}

registers::Situation Driver::situation_of(Bytes own_copy, const Now& now) {
  return {.configuration = round_.scope().configuration,
          .groups = round_.owners().groups,
          .floor = replica::register_floor(round_.scope().generation),
          .now = now.wall,
          .local = std::move(own_copy),
          .name = shared_.names.of(subject_.key),
          .may_skip_promises = false,
          .is_clock_steady = shared_.clock_jumps.is_steady(now),
          .has_clock_jumped = shared_.clock_jumps.has_jumped(now),
          .is_clock_verified = now.is_clock_verified,
          .stored_page = [this](BytesView key) { return parts_.local.stored_page(key); },
          .flush = round_.flush()};
}

bool Driver::deliver(Orders& orders, const Now& now) {
  parts_.counters.expired_records += orders.expired;
  for (auto& each : orders.answers) answer(std::move(each), now);
  if (orders.ask == Ask::nothing && round_.is_refused()) orders = round_.after_refusal();
  note_round_bytes(proposer_.is_idle() ? 0 : std::max(round_bytes_, orders.record.size()));
  return orders.ask != Ask::nothing;
}

void Driver::on_silent(NodeId peer, const Now& now) {
  if (proposer_.is_idle()) return;
  round_.on_silent(peer);
  if (round_.is_refused()) follow({}, now);
}

void Driver::on_ring(const Now& now) {
  const auto placement = parts_.outbox.placement(subject_.partition, false, true);
  if (placement.configuration != round_.scope().configuration ||
      parts_.outbox.flush_state(subject_.bucket).step != round_.flush().step) {
    follow(proposer_.give_up(), now);
  }
}

void Driver::on_deadline(const Now& now) {
  const auto is_over = [&](const Caller& caller) { return caller.deadline <= now.time; };
  if (std::ranges::none_of(callers_, is_over)) return;
  note_silence(now.time);
  std::string why = round_.asked() == Ask::nothing
                        ? "another partition key of a transaction has not answered in time"
                        : "too few owners have answered in time";
  if (round_.flush().is_prepared()) why = "a flush of the database has not ended in time";
  if (!round_.last_error().empty()) why += "; the last error was: " + round_.last_error();
  const Error error{
      .code = ErrorCode::unavailable, .message = why, .retry_after_ms = unavailable_retry_ms};
  for (const Caller& caller : callers_) {
    if (is_over(caller)) give_up(caller, error);
  }
  std::erase_if(callers_, is_over);
  after_deadline(now);
}

void Driver::on_late(const Now& now) {
  if (round_.asked() == Ask::nothing) return;
  if (round_.must_hedge(now.time)) {
    ++parts_.counters.hedges;
    return follow(round_.ask_spared(), now);
  }
  if (round_.must_ask_busy(now.time)) return follow(round_.ask_busy(now.time), now);
  if (!round_.is_late(now.time)) return;
  note_silence(now.time);
  if (round_.asked() != Ask::rest) return follow(round_.time_out(), now);
  round_.stop();
  begin(now);
}

/// Records, for the log of slow requests, that the requests have waited until `now` for an owner
/// that has not answered. Pauses between rounds do not count.
void Driver::note_silence(Instant now) {
  const auto is_awaited = [this](std::size_t place) { return round_.awaits(place); };
  for (Caller& caller : callers_) {
    if (round_.asked() != Ask::rest) round_.owners().waited_in_vain(is_awaited, caller.waits, now);
    caller.waits.since = now;
  }
}

bool Driver::pass_on(const Caller& caller, const Now& now) {
  const registers::Call* call = proposer_.calls().find(caller.request);
  if (!caller.client || call == nullptr) return false;
  wire::Apply retry = retry_of(*call, subject_.key, now);
  retry.until_revision = caller.until_revision;
  if (!parts_.outbox.pass_on(*caller.client, caller.partition, retry, caller.deadline))
    return false;
  proposer_.drop(caller.request);
  --shared_.calls;
  return true;
}

void Driver::pass_on_all(const Now& now) {
  std::erase_if(callers_, [&](const Caller& caller) { return pass_on(caller, now); });
}

void Driver::pass_on_or_give_up(registers::RequestNumber request, const Now& now) {
  const auto at = std::ranges::find(callers_, request, &Caller::request);
  check(at != callers_.end(), "a client waits for each call");
  const Caller caller = std::move(*at);
  callers_.erase(at);
  if (pass_on(caller, now)) return;
  give_up(caller, {.code = ErrorCode::unavailable,
                   .message = "another owner coordinates the transactions of this key now"});
}

void Driver::answer(registers::Answer answer, const Now& now) {
  const auto found = std::ranges::find(callers_, answer.request, &Caller::request);
  if (found == callers_.end()) return;
  Caller caller = std::move(*found);
  callers_.erase(found);
  if (!answer.result && answer.result.error().code == ErrorCode::read_only) {
    answer.result.error().retry_after_ms = full_disk_retry_ms;
  }
  if (!answer.result) return end(caller, answer.result.error());
  --(caller.client ? shared_.calls : shared_.repairs);
  if (!caller.client) return;
  const bool has_time = now.time + limits::register_watch_margin < caller.deadline;
  if (answer.revision < caller.until_revision && has_time) {
    caller.waits = {};
    return shared_.watches.add(subject_.key, std::move(caller), now.time);
  }
  const Answering answering(parts_, caller.waits);
  parts_.outbox.reply(*caller.client,
                      wire::ApplyReply{.revision = answer.revision, .result = *answer.result});
}

void Driver::give_up(const Caller& caller, Error error) {
  if (proposer_.drop(caller.request)) {
    ++parts_.counters.unknown;
    error.code = ErrorCode::unknown_outcome;
  }
  end(caller, error);
}

void Driver::give_up_all(const Error& error) {
  for (const Caller& caller : std::exchange(callers_, {})) give_up(caller, error);
  close();
}

void Driver::shed_reads() {
  if (!parts_.options.memory.is_short()) return;
  std::erase_if(callers_, [this](const Caller& caller) {
    const registers::Call* call = proposer_.calls().find(caller.request);
    if (!caller.client || call == nullptr || !call->only_reads) return false;
    give_up(caller, MemoryGauge::refusal(unavailable_retry_ms));
    return true;
  });
}

void Driver::end(const Caller& caller, const Error& error) {
  --(caller.client ? shared_.calls : shared_.repairs);
  const Answering answering(parts_, caller.waits);
  if (caller.client) parts_.refuse(*caller.client, error);
}

void Driver::close() {
  round_.stop();
  note_round_bytes(0);
  is_closed_ = true;
}

}  // namespace coterie::coordinator
