#include "client/core/core.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/limits.h"
#include "client/core/attempt_times.h"
#include "client/core/request_checks.h"

namespace coterie::client {
namespace {

Error closed_error() {
  return {.code = ErrorCode::closed, .message = "the client was closed"};
}

RequestId draw_request_id(Random& random) {
  RequestId id;
  while (id.is_zero()) id = {.high = random.next(), .low = random.next()};
  return id;
}

using namespace std::chrono_literals;

/// A node counts as silent if it has not answered for `slow_answers` times its recent average
/// latency. The client waits at least RetryOptions::read_attempt before it concludes that.
constexpr int slow_answers = 4;

}  // namespace

ClientCore::ClientCore(const Environment& environment, Options options, std::vector<Address> seeds,
                       Random random)
    : env_(environment),
      options_(std::move(options)),
      random_(random.fork()),
      budget_(options_.retry.budget_ratio, options_.retry.budget_burst),
      source_({.clock = env_.clock,
               .timers = env_.timers,
               .counters = counters_,
               .site = options_.site},
              std::move(seeds), options_.ring_refresh, random.fork(),
              {.on_ring = [this] { on_ring(); },
               .on_unreachable = [this](const Error& why) { on_unreachable(why); }}),
      links_({.clock = env_.clock, .timers = env_.timers, .counters = counters_, .user = *this},
             random.fork()),
      changes_(draw_request_id(random_).high | 1) {}

ClientCore::~ClientCore() {
  close();
}

void ClientCore::attach(Transport& transport) {
  links_.attach(transport);
  source_.attach(transport);
}

void ClientCore::say_goodbye(std::move_only_function<void()> done) {
  if (is_ending_) return done();
  fail_all();
  for (ApplyCall& goodbye : goodbyes_.take()) start(std::move(goodbye), std::nullopt);
  if (calls_.empty()) return done();
  goodbye_timer_ = env_.timers.start(limits::client_goodbye_time, [this] { call_idle(); });
  when_idle(std::move(done));
}

void ClientCore::close() {
  if (std::exchange(is_closed_, true)) return;
  env_.timers.cancel(wake_);
  env_.timers.cancel(goodbye_timer_);
  source_.stop();
  links_.stop();
  fail_all();
  auto ready = std::exchange(ready_, {});
  for (auto& done : ready) done(std::unexpected(closed_error()));
  call_idle();
}

void ClientCore::fail_all() {
  is_ending_ = true;
  std::vector<CallId> ids = calls_.ids();
  std::ranges::sort(ids);
  for (const auto id : ids) {
    Call& call = *calls_.find(id);
    ++counters_.failed;
    if (call.is_write()) ++counters_.in_doubt;
    if (call.state == Call::State::sent) call.is_in_doubt = true;
    fail_with(take_out(call), closed_error());
  }
}

void ClientCore::call_idle() {
  auto idle = std::exchange(idle_, {});
  for (auto& done : idle) done();
}

void ClientCore::get(Key key, const GetOptions& options, Callback<GetResult> done) {
  if (options.resolver) done = resolving(key, options, std::move(done));
  start(GetCall{.key = std::move(key), .options = options, .done = std::move(done)},
        options.deadline);
}

Callback<GetResult> ClientCore::resolving(const Key& key, const GetOptions& options,
                                          Callback<GetResult> done) {
  const Instant ends = env_.clock.now() + options.deadline.value_or(options_.deadline);
  return [this, key = Key(key), ends, resolver = options.resolver, session = options.session,
          done = std::move(done)](Result<GetResult> read) mutable {
    if (!read || read->siblings.size() < 2) return done(std::move(read));
    ++counters_.resolved;
    Write back = resolve_siblings(std::move(key), *read, resolver);
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(ends - env_.clock.now());
    const PutOptions put{.deadline = std::max(left, std::chrono::milliseconds(1)),
                         .session = session};
    write(std::move(back), put,
          [read = std::move(*read), done = std::move(done)](Result<PutResult> written) mutable {
            // Return the merged value even if writing it back failed. The next read will merge the
            // siblings again.
            if (written) read.context = std::move(written->context);
            done(std::move(read));
          });
  };
}

void ClientCore::write(Write write, const PutOptions& options, Callback<PutResult> done) {
  start(WriteCall{.write = std::move(write),
                  .id = draw_request_id(random_),
                  .options = options,
                  .done = std::move(done)},
        options.deadline);
}

void ClientCore::scan(Range range, const Cursor& cursor, const ScanOptions& options,
                      Callback<ScanPage> done) {
  ScanCall call{.range = std::move(range), .options = options, .done = std::move(done)};
  const Result<void> checked = continue_at(call, cursor);
  start(std::move(call), options.deadline, checked);
}

void ClientCore::apply(Batch batch, const ApplyOptions& options, Callback<Applied> done) {
  start(ApplyCall{.batch = std::move(batch), .options = options, .done = std::move(done)},
        options.deadline);
}

void ClientCore::when_ready(Callback<std::shared_ptr<const Epoch>> done) {
  if (is_closed_) return done(std::unexpected(closed_error()));
  ready_.push_back(std::move(done));
  wake();
}

void ClientCore::when_idle(std::move_only_function<void()> done) {
  idle_.push_back(std::move(done));
  wake();
}

void ClientCore::start(Call::Request request, std::optional<std::chrono::milliseconds> deadline,
                       const Result<void>& checked) {
  ++counters_.calls;
  if (is_ending_ && !is_goodbye(request)) {
    ++counters_.failed;
    return fail_with(std::move(request), closed_error());
  }
  budget_.on_call();
  const auto time = deadline.value_or(options_.deadline);
  const auto accepted = checked ? accept(request, time) : checked;
  const Instant now = env_.clock.now();
  Call& call = calls_.add();
  call.bytes = bytes_of(request);
  call.request = std::move(request);
  call.began = now;
  set_time_to_live(call, env_.clock);
  in_doubt_.on_start(call, changes_);
  call.deadline = call.began + time;
  bytes_ += call.bytes;
  if (!accepted) {
    call.is_refused = true;
    call.last_error = accepted.error();
    arm(call, now, now);
    return;
  }
  arm(call, std::min(call.deadline, now + options_.retry.read_attempt), now);
  queue_.push_back(call.id);
  wake();
}

Result<void> ClientCore::accept(const Call::Request& request, std::chrono::milliseconds time) {
  if (time <= 0ms || time > limits::request_deadline_most) return wrong_deadline();
  if (calls_.size() >= limits::client_calls || bytes_ >= limits::client_bytes) {
    return fail(ErrorCode::overloaded,
                "too many calls are in progress in this client; wait for some to end");
  }
  return validate(request);
}

/// Schedules the queued calls to start in the next turn of the loop. Does nothing inside an event
/// handler, because queued calls start at the end of each event anyway.
void ClientCore::wake() {
  if (events_ > 0 || is_waking_) return;
  is_waking_ = true;
  wake_ = env_.timers.start(Duration::zero(), [this] {
    is_waking_ = false;
    const Event event(*this);
  });
}

bool ClientCore::may_start() const {
  return source_.is_known() && !queue_.empty() && started_ < options_.in_flight;
}

void ClientCore::start_queued() {
  while (may_start()) {
    const CallId id = queue_.front();
    queue_.pop_front();
    Call* call = find(id);
    if (call == nullptr) continue;
    call->is_started = true;
    ++started_;
    try_after(*call, std::max(Duration::zero(), call->began - env_.clock.now()));
  }
}

void ClientCore::settle() {
  if (is_closed_) return;
  if (source_.is_known()) {
    auto ready = std::exchange(ready_, {});
    for (auto& done : ready) done(source_.ring().epoch);
  }
  // Sending requests may finish some calls, for example those that have timed out. That makes room
  // for queued calls, so repeat.
  do {
    start_queued();
    links_.pump();
  } while (may_start());
  if (calls_.empty() && !idle_.empty()) call_idle();
}

void ClientCore::on_ring() {
  const Event event(*this);
  links_.set_ring(source_.ring());
}

void ClientCore::on_unreachable(const Error& why) {
  if (source_.is_known()) return causes_.on_unreachable(why);  // calls still use the cached ring
  const Event event(*this);
  auto ready = std::exchange(ready_, {});
  for (auto& done : ready) done(std::unexpected(why));
  const auto queue = std::exchange(queue_, {});
  for (const auto id : queue) {
    if (Call* call = find(id)) finish(*call, why);
  }
}

void ClientCore::arm(Call& call, Instant at, Instant now) {
  // The call may already have a timer that fires earlier. Keep that one: when it fires, on_timer()
  // sets the next.
  if (call.timer.value != 0 && call.timer_at <= at) return;
  env_.timers.cancel(call.timer);
  call.timer_at = at;
  call.timer = env_.timers.start(std::max(Duration::zero(), at - now),
                                 [this, id = call.id] { on_timer(id); });
}

void ClientCore::on_timer(CallId id) {
  const Event event(*this);
  Call& call = *calls_.find(id);
  call.timer = {};
  const Instant now = env_.clock.now();
  if (call.is_refused) return finish(call, *call.last_error);
  if (now >= call.deadline) return expire(call);
  if (call.state == Call::State::waiting) return look_for_other(call, now);
  const bool has_step = call.state == Call::State::pausing || call.state == Call::State::sent;
  if (!has_step || now < call.next_step) {
    return arm(call, has_step ? std::min(call.next_step, call.deadline) : call.deadline, now);
  }
  if (call.state == Call::State::sent) {
    arm(call, call.deadline, now);
    on_silence(call);
  } else if ((call.is_in_doubt && call.is_bound()) ||
             (call.last_error && is_over_rate_limit(*call.last_error))) {
    wait_for(call, call.target);
  } else {
    route(call);
  }
}

void ClientCore::shed(Call& call) {
  // The call has waited because of load only if its node answers.
  if (auto why = links_.obstacle(call.target, patience(call.target), env_.clock.now())) {
    return finish(call, *std::move(why));
  }
  ++counters_.shed;
  finish(call,
         {.code = ErrorCode::overloaded,
          .message = "the request waited in the client until too little time was left, so it was "
                     "not sent; set a longer deadline, or send fewer requests"});
}

void ClientCore::expire(Call& call) {
  const bool has_waited = call.state == Call::State::waiting && call.asked.empty();
  if (has_waited && links_.latency(call.target) > Duration::zero()) return shed(call);
  ++counters_.deadlines_passed;
  if (call.state == Call::State::sent) note_silence(links_, call, env_.clock.now());
  if (call.is_write() && call.state == Call::State::sent) call.is_in_doubt = true;
  finish(call, causes_.expiry(call));
}

void ClientCore::finish(Call& call, Error error) {
  ++counters_.failed;
  if (error.reason == ErrorReason::not_repeatable) call.is_in_doubt = true;
  in_doubt_.on_failed(call, error, changes_);
  error = with_outcome(call, causes_.explain(call, std::move(error)));
  if (error.code == ErrorCode::unknown_outcome) ++counters_.in_doubt;
  fail_with(take_out(call), std::move(error));
}

Call::Request ClientCore::take_out(Call& call) {
  env_.timers.cancel(call.timer);
  if (call.state == Call::State::waiting) links_.withdraw(call.target, call.id);
  in_doubt_.on_ended(call);
  bytes_ -= call.bytes;
  if (call.is_started) --started_;
  if (call.change != 0) {
    changes_.end(call.change);
    goodbyes_.on_change_ended(call);
  }
  Call::Request request = std::move(call.request);
  calls_.erase(call.id);
  return request;
}

void ClientCore::on_open(ConnectionId connection, const wire::Hello& theirs) {
  const Event event(*this);
  causes_.on_open();
  if (source_.on_open(connection) || !links_.owns(connection)) return;
  links_.on_open(connection, theirs);
}

void ClientCore::on_frame(ConnectionId connection, const wire::FrameHeader& header,
                          BytesView body) {
  const Event event(*this);
  if (source_.on_frame(connection, header, body) || !links_.owns(connection)) return;
  if (header.kind == wire::Kind::go_away) {
    const auto message = wire::decode<wire::GoAway>(body);
    links_.on_go_away(connection, message ? message->retry_after_ms : 0);
    return;
  }
  const Instant now = env_.clock.now();
  if (const auto sent = links_.on_reply(connection, header.request_id, now)) {
    on_reply(*sent, header, body, now);
  } else {
    ++counters_.replies_late;
  }
}

void ClientCore::on_closed(ConnectionId connection, const Error& why) {
  const Event event(*this);
  causes_.on_closed(why);
  if (source_.on_closed(connection, why)) return;
  links_.on_closed(connection, why);
  source_.reconnect();
}

void ClientCore::route(Call& call) {
  const Epoch& epoch = *source_.ring().epoch;
  ++call.tries;
  const std::string& name = bucket_of(call.request);
  const auto* bucket = epoch.bucket(name);
  // The bucket may be so new that this client's epoch does not list it yet. A retry may succeed
  // with a newer epoch.
  if (bucket == nullptr) return on_failure(call, unknown_bucket(name, epoch), false);
  const PartitionId partition = partition_of(call.request, epoch, bucket->id);
  if (partition.value >= epoch.partitions()) {
    return finish(call, {.code = ErrorCode::invalid_argument,
                         .message = "the bucket has partitions 0 to " +
                                    std::to_string(epoch.partitions() - 1)});
  }
  if (auto fine = choice().check_site(call, *bucket); !fine) {
    if (!retryable(fine.error().code)) return finish(call, std::move(fine.error()));
    return on_failure(call, std::move(fine.error()), false);
  }
  if (const auto target = choice().choose(call, *bucket, partition, random_))
    return wait_for(call, *target);
  source_.refresh();
  on_failure(call,
             {.code = ErrorCode::unavailable,
              .message = "no owner can be reached: the asked node hears nothing from any of them"},
             false);
}

TargetChoice ClientCore::choice() {
  return {options_, source_.ring(), links_, health_, env_.clock.now()};
}

void ClientCore::wait_for(Call& call, const Target& target) {
  call.state = Call::State::waiting;
  call.target = target;
  const Instant now = env_.clock.now();
  arm(call, std::min(call.deadline, now + options_.retry.read_attempt), now);
  links_.enqueue(target, call.id);
}

bool ClientCore::drop_late(CallId id) {
  Call* call = find(id);
  if (call == nullptr || !comes_too_late(links_, *call, env_.clock.now())) return false;
  // The link has already taken this call out of its queue. Leave the state `waiting`, so that
  // ending the call does not try to take it out again.
  call->state = Call::State::pausing;
  shed(*call);
  return true;
}

std::optional<Bytes> ClientCore::next_frame(CallId id, TryId try_id, RunId run,
                                            std::uint64_t features) {
  Call* call = find(id);
  if (call == nullptr || call->state != Call::State::waiting) return std::nullopt;
  // The link has already taken this call out of its queue. Leave the state `waiting`, so that
  // ending the call does not try to take it out again.
  call->state = Call::State::pausing;
  const Instant now = env_.clock.now();
  const Epoch& epoch = *source_.ring().epoch;
  if (call->is_in_doubt && call->is_bound() &&
      (run != call->run || !keeps_coordinator(*call, epoch))) {
    finish(*call, cannot_repeat(*call));
    return std::nullopt;
  }
  if (now >= call->deadline) {
    expire(*call);
    return std::nullopt;
  }
  const auto* bucket = epoch.bucket(bucket_of(call->request));
  if (bucket == nullptr) {
    finish(*call, unknown_bucket(bucket_of(call->request), epoch));
    return std::nullopt;
  }
  auto suits = check_bucket(call->request, *bucket);
  if (suits) suits = bind_scan(call->request, epoch, *bucket);
  if (!suits) {
    finish(*call, std::move(suits.error()));
    return std::nullopt;
  }
  if (auto known = check_features(*call, *bucket, features); !known) {
    call->asked.push_back(call->target.node);  // Another owner may run a newer release.
    on_failure(*call, std::move(known.error()), false);
    return std::nullopt;
  }
  call->state = Call::State::sent;
  call->sent = now;
  call->current = try_id;
  call->run = run;
  note_ring(*call, epoch, bucket->id);
  call->asked.push_back(call->target.node);
  in_doubt_.on_send(*call, *bucket, source_.ring(), random_);
  // Call frame_of() first, because it gives a linearizable write its sequence number. A write
  // without that number counts as bound: it cannot be retried at another node.
  Bytes frame = frame_of(*call, *bucket, source_.ring(), links_, changes_);
  call->next_step = attempt_end(*call, epoch, *bucket, options_.retry.read_attempt);
  arm(*call, call->next_step, now);
  ++counters_.tries;
  return frame;
}

void ClientCore::on_not_sent(CallId id, const Error& why) {
  Call* call = find(id);
  if (call == nullptr || call->state != Call::State::waiting) return;
  call->state = Call::State::pausing;
  on_failure(*call, why, false);
}

void ClientCore::on_lost(CallId id, TryId try_id, const Error& why) {
  Call* call = find(id);
  if (call == nullptr || call->state != Call::State::sent || call->current != try_id) return;
  on_failure(*call, {.code = ErrorCode::closed, .message = why.message}, true);
}

void ClientCore::on_reply(const Links::Sent& sent, const wire::FrameHeader& header, BytesView body,
                          Instant now) {
  Call* call = find(sent.call);
  const bool is_error = header.kind == wire::Kind::error;
  const bool is_current =
      call != nullptr && call->state == Call::State::sent && call->current == sent.id;
  // The reply may belong to an earlier attempt of the call. Such a late reply is still used if it
  // reports success, and ignored if it is an error.
  //
  // The first attempt of a change is an exception. If it wrote nothing, the register does not
  // remember it, and a retry that is under way may still take effect.
  const bool is_overtaken =
      call != nullptr && sent.id == call->first_try && sent.id != call->current;
  if (call == nullptr || (is_error && !is_current) || is_overtaken) {
    ++counters_.replies_late;
    return;
  }
  if (is_error) {
    if (const auto error = wire::decode<wire::ErrorReply>(body)) {
      note_late_error(links_, *call, error->code, now);
      return on_failure(*call, wire::to_error(*error), true);
    }
  } else if (auto reply = read_reply(call->request, header.kind, body,
                                     source_.ring().epoch->partitions(), call->session);
             reply || reply.error().code == ErrorCode::condition_failed ||
             reply.error().code == ErrorCode::unsupported_version) {
    health_.on_answer(sent.target.node, now);
    if (is_current) {
      links_.on_done(sent.target, call->has_own_pace(), call->is_write(), now - call->sent, now);
    }
    // The node has executed the write, but has not told the session of it.
    if (!reply && call->is_write() && reply.error().code == ErrorCode::unsupported_version) {
      call->is_in_doubt = true;
      reply.error().code = ErrorCode::unknown_outcome;
    }
    if (!reply) return finish(*call, std::move(reply).error());
    ++counters_.succeeded;
    if (!options_.site.empty()) note_other_site(*reply, choice().other_site_of(sent.target.node));
    return succeed(take_out(*call), std::move(*reply));
  }
  ++counters_.replies_malformed;
  if (!is_current) return;
  on_failure(*call, {.code = ErrorCode::io, .message = "the node's answer cannot be read"}, true);
}

void ClientCore::on_failure(Call& call, Error error, bool was_sent) {
  if (call.window.widen(error, env_.clock.now()) || in_doubt_.drops_name(call, error)) {
    if (!has_too_old_name(call)) return wait_for(call, call.target);
    error = {.code = ErrorCode::unknown_outcome,
             .message = "the nodes' clocks differ too much to repeat the write safely",
             .reason = ErrorReason::not_repeatable};
  }
  if (error.reason == ErrorReason::not_repeatable && executed(error.code) == Executed::unknown)
    return finish(call, std::move(error));
  if (was_sent && must_query_later(call, error)) return finish(call, std::move(error));
  // A rate limit says nothing about the node, which goes on serving other buckets.
  const bool is_limited = is_over_rate_limit(error);
  if (was_sent && !is_limited) health_.on_failure(call.target.node, error.code, env_.clock.now());
  if (was_sent && !is_limited && error.code == ErrorCode::overloaded) {
    links_.on_refusal(call.target, std::chrono::milliseconds(error.retry_after_ms));
  }
  const TryFailure failure{.code = error.code, .was_sent = was_sent};
  const NextTry next = next_try(call, failure, *source_.ring().epoch);
  if (call.is_write() && leaves_in_doubt(failure)) call.is_in_doubt = true;
  if (error.code == ErrorCode::not_owner || error.code == ErrorCode::stale_configuration ||
      error.code == ErrorCode::unknown_bucket) {
    source_.refresh();
  }
  call.was_last_sent = was_sent;
  if (was_sent) call.last_sent_error = error;
  call.last_error = std::move(error);
  // A node may still execute a range delete whose answer was lost. So the call waits until that is
  // impossible. Otherwise the delete could remove records that the caller writes afterwards.
  if (call.removes_range() && call.is_in_doubt)
    return try_after(call, limits::request_deadline_most);
  if (next == NextTry::none) return finish(call, last_error_of(call));
  is_limited ? wait_for_rate_limit(call) : try_again(call, next, was_sent);
}

/// Asks the same node again after a pause, because all other nodes would refuse the call, too.
void ClientCore::wait_for_rate_limit(Call& call) {
  ++counters_.rate_limited;
  ++call.rate_refusals;
  const auto pause = pause_at_rate_limit(call, env_.clock.now(), options_.retry, random_);
  if (!pause || call.only_target()) return finish(call, last_error_of(call));
  ++counters_.retries;
  try_after(call, std::max<Duration>(*pause, 1ms));
}

void ClientCore::try_again(Call& call, NextTry where, bool was_sent) {
  const auto pause = next_pause(call, was_sent);
  if (!pause && was_sent && call.is_watch() && call.last_error->code == ErrorCode::unknown_bucket) {
    // This client's ring still has the bucket. Only a newer ring tells whether a restore has put
    // another one in its place, so the caller should go on waiting.
    return finish(
        call, {.code = ErrorCode::unavailable,
               .message = "the bucket has just been deleted, emptied, or replaced by a restore"});
  }
  if (!pause) return finish(call, last_error_of(call));
  if (was_sent) ++counters_.retries;
  // Count the attempt here only if it must go to the same node. Other attempts are counted when
  // route() chooses their node.
  if (where == NextTry::same_node) ++call.tries;
  try_after(call, *pause);
}

void ClientCore::try_after(Call& call, Duration pause) {
  if (pause == Duration::zero()) return route(call);
  call.state = Call::State::pausing;
  const Instant now = env_.clock.now();
  call.next_step = now + pause;
  arm(call, std::min(call.next_step, call.deadline), now);
}

Duration ClientCore::patience(const Target& target) const {
  return std::max<Duration>(options_.retry.read_attempt, slow_answers * links_.latency(target));
}

/// Returns true if the link has been waiting for an answer much longer than it usually does.
bool ClientCore::is_silent(const Target& target, Instant now) const {
  return links_.is_silent(target, patience(target), now);
}

/// Handles a call that has been queued on its link for too long. If the link is unresponsive, moves
/// the call to another owner that is responding.
void ClientCore::look_for_other(Call& call, Instant now) {
  arm(call, std::min(call.deadline, now + options_.retry.read_attempt), now);
  const bool is_fixed = call.is_in_doubt && call.is_bound();
  if (is_fixed || !is_silent(call.target, now)) return;
  health_.on_failure(call.target.node, ErrorCode::unavailable, now);
  links_.on_overdue(call.target);
  const Epoch& epoch = *source_.ring().epoch;
  const auto* bucket = epoch.bucket(bucket_of(call.request));
  if (bucket == nullptr) return;
  const PartitionId partition = partition_of(call.request, epoch, bucket->id);
  const auto other = choice().choose(call, *bucket, partition, random_);
  if (!other || *other == call.target || is_silent(*other, now)) return;
  links_.withdraw(call.target, call.id);
  wait_for(call, *other);
}

/// Handles the timeout of one attempt. Retries the call if that is allowed. Otherwise the call
/// keeps waiting until its deadline, because the answer may still arrive.
void ClientCore::on_silence(Call& call) {
  call.last_error = Error{.code = ErrorCode::io, .message = "the node did not answer in time"};
  call.last_sent_error = call.last_error;
  call.was_last_sent = true;
  if (call.is_write()) call.is_in_doubt = true;
  const Instant now = env_.clock.now();
  if (now - call.sent >= slow_answers * links_.latency(call.target)) {
    health_.on_failure(call.target.node, call.last_error->code, now);
    source_.refresh();  // The ring may say by now that the node is slow.
  }
  if (is_silent(call.target, now)) links_.on_overdue(call.target);
  note_silence(links_, call, now);
  const auto pause = next_pause(call, true);
  if (!pause) {
    call.next_step = call.deadline;
    return;
  }
  ++counters_.retries;
  try_after(call, *pause);
}

/// Returns the backoff before the next attempt, or nullopt if the call must not be retried.
std::optional<Duration> ClientCore::next_pause(const Call& call, bool was_sent) {
  if (call.tries >= options_.retry.attempts || call.only_target()) return std::nullopt;
  const Duration pause = pause_before(call, was_sent, options_.retry, random_);
  // Do not retry if the deadline would pass during the backoff.
  if (env_.clock.now() + pause >= call.deadline) return std::nullopt;
  // A retry after `overloaded` does not use the retry budget, because this error already lowers the
  // client's limit on requests in flight to that shard (see Window).
  const bool has_price = was_sent && call.last_error->code != ErrorCode::overloaded;
  if (has_price && !budget_.take()) {
    ++counters_.retries_denied;
    return std::nullopt;
  }
  return pause;
}

}  // namespace coterie::client
