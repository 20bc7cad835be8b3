#include "node/service/retrying_client.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/hash.h"
#include "base/limits.h"
#include "base/limits/transaction_limits.h"
#include "base/spare_buffers.h"
#include "base/wire/codec.h"
#include "base/wire/merging.h"
#include "base/wire/stretched.h"
#include "node/registers/large_change_limits.h"
#include "node/service/local_client_limits.h"
#include "node/service/request.h"

namespace coterie::service {
namespace {

constexpr std::size_t request_slots = std::size_t{1} << coordinator::Slab<int>::slot_bits;

std::uint32_t whole_ms(Duration duration) {
  return static_cast<std::uint32_t>(std::chrono::ceil<std::chrono::milliseconds>(duration).count());
}

static_assert(limits::local_retry_time / 2 + limits::local_transaction_time +
                      limits::transaction_keys * limits::local_key_time <=
                  limits::request_deadline_most,
              "the service must not shorten the longest attempt");

Duration extra_time_of(const LocalClient::Call& call) {
  if (call.transaction_keys == 0) return {};
  return stretched(limits::local_transaction_time) +
         static_cast<std::int64_t>(call.transaction_keys) * stretched(limits::local_key_time);
}

bool runs_only_once(const AnyRequest& request) {
  const auto* put = std::get_if<wire::Put>(&request);
  if (put == nullptr) return false;
  // A repetition would take the value of its first attempt for a conflict.
  if (!put->is_change) return put->precheck != wire::Precheck::none;
  const auto change = merging::decode_change(put->value);
  return !change || !merging::is_repeatable(*change);
}

bool holds_files(const Epoch& epoch, BucketId id) {
  const Bucket* bucket = epoch.bucket(id);
  return bucket != nullptr && bucket->holds_files();
}

Error no_room_for(const Bytes& what) {
  return {.code = ErrorCode::overloaded, .message = "this node has too many " + what};
}

Error decode_error(BytesView body) {
  const auto error = wire::decode<wire::ErrorReply>(body);
  if (!error) return {.code = ErrorCode::unknown_outcome, .message = error.error().message};
  return wire::to_error(*error);
}

template <class Reply>
void call_back(LocalClient::Then<Reply>& then, Result<AnyReply>& reply) {
  if (!reply) return then(std::unexpected(std::move(reply.error())));
  auto* fitting = std::get_if<Reply>(&*reply);
  if (fitting == nullptr) {
    return then(fail(ErrorCode::unknown_outcome, "the owner sent a reply of the wrong kind"));
  }
  then(std::move(*fitting));
}

}  // namespace

RetryingClient::RetryingClient(const Parts& parts, activity::Caller caller, std::uint64_t id,
                               std::shared_ptr<ChangeNumbers> numbers)
    : parts_(parts),
      is_background_(caller.is_background),
      protocol_(parts.service.add(*this, caller)),
      put_names_(id),
      id_(id),
      shared_numbers_(std::move(numbers)),
      follower_pauses_(limits::register_guest_groups, Instant::min()),
      delivery_(parts.clock, parts.timers, [this] { deliver(); }) {}

RetryingClient::~RetryingClient() {
  pending_.for_each([this](std::uint64_t id) {
    Pending& pending = *pending_.find(id);
    parts_.timers.cancel(pending.pause);
    if (write_names_ != nullptr) write_names_->give_back(pending.taken, true);
  });
}

template <class Reply>
void RetryingClient::start(Call call, std::optional<OwnedRequest> plain, Then<Reply> then) {
  const auto id = pending_.take(request_slots);
  if (!id) {
    parts_.timers.start({}, [refused = std::move(then)]() mutable {
      refused(std::unexpected(no_room_for("requests in progress")));
    });
    return;
  }
  Pending& pending = *pending_.find(*id);
  pending.call = std::move(call);
  pending.plain = std::move(plain);
  pending.runs_once = pending.plain && runs_only_once(pending.plain->request());
  pending.then.emplace<Then<Reply>>(std::move(then));
  pending.began = parts_.turns.began();
  pending.steps_began = steps_began_;
  try_once(*id);
}

void RetryingClient::apply(Call call, Then<wire::ApplyReply> then) {
  if (Fallback* fallback = call.fallback;
      fallback && call.arguments.size() > limits::round_work_bytes) {
    return fallback->apply(std::move(call), std::move(then));
  }
  start(std::move(call), std::nullopt, std::move(then));
}
void RetryingClient::get(const wire::Get& get, Then<wire::GetReply> then) {
  start({.only_reads = true}, OwnedRequest(get), std::move(then));
}
void RetryingClient::get_after_read(const wire::Get& read, Then<wire::GetReply> then) {
  start({.only_reads = true, .is_admitted = true}, OwnedRequest(read), std::move(then));
}
void RetryingClient::put(const wire::Put& put, Then<wire::PutReply> then) {
  start({}, with_new_id(put), std::move(then));
}
void RetryingClient::put_after_read(const wire::Put& write, Then<wire::PutReply> then) {
  start({.is_admitted = true}, with_new_id(write), std::move(then));
}
void RetryingClient::scan(const wire::Scan& scan, Then<wire::ScanReply> then) {
  start({.only_reads = true}, OwnedRequest(scan), std::move(then));
}

OwnedRequest RetryingClient::with_new_id(wire::Put put) {
  put.id.high = put_names_.next();
  return OwnedRequest(put);
}

/// The shared numbers let a register count all shards as one client. But one client may have only
/// some hundred open changes of a key, so further changes get this shard's own numbers.
void RetryingClient::take_number(Pending& pending) {
  const auto takes_from = [&pending](ChangeNumbers& numbers) {
    pending.numbers = &numbers;
    pending.number = numbers.take(pending.call.partition_key).value_or(0);
    return pending.number != 0;
  };
  if (shared_numbers_ != nullptr && takes_from(*shared_numbers_)) return;
  if (own_numbers_ == nullptr) own_numbers_ = std::make_unique<ChangeNumbers>(id_);
  takes_from(*own_numbers_);
}

/// A user can go to another node. Background work keeps trying.
bool RetryingClient::is_hopeless(const Pending& pending) const {
  if (is_background_ || pending.call.is_patient ||
      parts_.service.quorums().lost(parts_.turns.began()).empty())
    return false;
  const wire::Key key{.bucket = pending.call.bucket, .partition_key = pending.call.partition_key};
  return parts_.service.quorums().lacks_quorum(pending.plain ? pending.plain->request()
                                                             : wire::Apply{.key = key});
}

void RetryingClient::try_once(std::uint64_t id) {
  Pending& pending = *pending_.find(id);
  if (is_hopeless(pending)) {
    parts_.service.count_failure();
    pending.pause = parts_.timers.start(limits::local_refusal_pause, [this, id] {
      finish(id, fail(pending_.find(id)->may_have_run ? ErrorCode::unknown_outcome
                                                      : ErrorCode::unavailable,
                      std::string(no_quorum_words) +
                          " owners of the key for a quorum; see: cluster-admin status"));
    });
    return;
  }
  ++pending.tries;
  if (pending.call.not_after_ms != 0 && time_left(pending.call) <= Duration()) {
    const Error late{.code = ErrorCode::expired, .message = "the request's time has run out"};
    return send({}, id, to_answer(late));
  }
  if (!pending.plain && !pending.call.only_reads && pending.number == 0) {
    take_number(pending);
    if (pending.number == 0) return send({}, id, to_answer(no_room_for("changes of this key")));
  }
  if (pending.plain && !pending.call.only_reads && !pending.may_have_run) choose_repeat(pending);
  const Call& call = pending.call;
  pending.followers = call.transaction_keys > 1 ? Followers::any_node : Followers::owner;
  if (!call.is_plain_read || call.until_revision != 0 || pending.tries > 1 ||
      follower_pause_of(call) > parts_.turns.began()) {
    pending.followers = Followers::none;
  }
  serve(id, pending);
  parts_.service.settle();
}

/// If this node was frozen during the pause, its client may have given the request up long ago.
void RetryingClient::try_after_pause(std::uint64_t id) {
  const Pending& pending = *pending_.find(id);
  const Duration age = parts_.clock.now() - pending.began;
  if (age >= stretched(limits::local_retry_time + limits::local_try_time)) {
    return on_error(id,
                    {.code = ErrorCode::expired, .message = "this node has paused for too long"});
  }
  if (!pending.takes_turns) return try_once(id);
  turn_queue_.emplace_back(id, parts_.clock.now());
  if (running_turns_ == 0) begin_turn();
}

void RetryingClient::note_overload(Pending& pending, const Error& error) {
  if (!pending.call.may_fill_memory || error.reason == ErrorReason::rate_limited) return;
  const ErrorCode code = error.code;
  const Instant now = parts_.clock.now();
  if (code == ErrorCode::overloaded) overloaded_until_ = now + limits::local_retry_time;
  // A transaction whose inner requests are refused ends with a timeout.
  const bool is_hit =
      code == ErrorCode::overloaded || (code == ErrorCode::unavailable && now < overloaded_until_);
  if (is_hit && !std::exchange(pending.takes_turns, true)) excuse(pending, pending.began);
}

void RetryingClient::excuse(Pending& pending, Instant since) const {
  const Duration time =
      std::min<Duration>(parts_.clock.now() - since, limits::local_turn_wait - pending.excused);
  pending.excused += time;
  pending.began += time;
}

void RetryingClient::begin_turn() {
  if (turn_queue_.empty()) return;
  const auto [id, since] = turn_queue_.front();
  turn_queue_.pop_front();
  Pending& pending = *pending_.find(id);
  excuse(pending, since);
  pending.has_turn = true;
  pending.overloaded_until = overloaded_until_;
  ++running_turns_;
  // The answer of the previous turn is still in memory, so the attempt begins in a later event.
  pending.pause = parts_.timers.start({}, [this, waiter = id, began = pending.began] {
    if (parts_.clock.now() - began < stretched(limits::local_retry_time)) return try_once(waiter);
    finish(waiter,
           std::unexpected(no_room_for("large reads for its memory (limits.memory_bytes)")));
  });
}

void RetryingClient::end_turn(Pending& pending, bool was_light) {
  if (!std::exchange(pending.has_turn, false)) return;
  if (--running_turns_ == 0 || was_light) begin_turn();
  if (was_light) begin_turn();
}

Duration RetryingClient::time_left(const Call& call) const {
  const std::uint64_t now_ms = ms_since_1970(parts_.service.wall_now());
  const std::uint64_t left_ms = call.not_after_ms - std::min(call.not_after_ms, now_ms);
  return std::chrono::milliseconds(std::min<std::uint64_t>(left_ms, UINT32_MAX));
}

Instant& RetryingClient::follower_pause_of(const Call& call) {
  return follower_pauses_[hash64(call.partition_key) % follower_pauses_.size()];
}

void RetryingClient::serve(std::uint64_t id, Pending& pending) {
  const Call& call = pending.call;
  const Instant now = parts_.turns.began();
  const Duration age = now - pending.began;
  // The first attempts have short timeouts, so that time is left to retry if an owner hangs.
  const Duration left = stretched(limits::local_retry_time) - age;
  Duration patience = call.until_revision != 0
                          ? limits::local_watch_time
                          : std::max<Duration>(stretched(limits::local_try_time),
                                               pending.runs_once ? left : std::min(age, left));
  if (call.not_after_ms != 0) patience = std::clamp(time_left(call), Duration(1), patience);
  // Each request gets its own connection id, so that the service's limits for one connection do not
  // apply. The callers have their own limits.
  const service::Call from{
      .protocol = protocol_,
      .connection = ConnectionId{id},
      .request_id = id,
      .deadline_ms = whole_ms(patience + extra_time_of(call)),
      .bytes =
          wire::header_bytes + (pending.plain ? pending.plain->bytes() : call.arguments.size()),
      .arrived = {.earliest = parts_.turns.waits_since(), .latest = now},
      .followers = pending.followers,
      .is_repeatable = !pending.runs_once && pending.repeat != Repeat::by_id &&
                       pending.tries <= limits::local_put_moves,
      .is_from_port = true,
      .must_stay = pending.repeat == Repeat::by_id && pending.stays_here && !pending.may_have_run,
      .is_metered = !is_background_ && !call.is_patient && !call.is_exempt,
      .is_admitted = std::exchange(pending.is_admitted, true) || call.is_admitted};
  if (!pending.plain) {
    wire::Apply request{.key = {.bucket = call.bucket, .partition_key = call.partition_key},
                        .function = call.function,
                        .arguments = call.arguments,
                        .until_revision = call.until_revision};
    if (!call.only_reads) {
      request.id = {.high = pending.numbers->client(), .low = pending.number};
      request.answered_through = pending.numbers->answered_through(pending.number);
      request.age_ms = pending.may_have_run ? std::max(whole_ms(age), 1U) : 0;
      request.not_after_ms =
          pending.window.open(now, parts_.service.wall_now(), patience + extra_time_of(call));
      if (call.not_after_ms != 0)
        request.not_after_ms = std::min(request.not_after_ms, call.not_after_ms);
    }
    if (function_ == nullptr || function_->name != call.function)
      function_ = &parts_.service.describe(request);
    return parts_.service.serve(from, request, *function_);
  }
  const AnyRequest& request = pending.plain->request();
  if (const auto* read = std::get_if<wire::Get>(&request)) return parts_.service.serve(from, *read);
  if (const auto* page = std::get_if<wire::Scan>(&request))
    return parts_.service.serve(from, *page);
  wire::Put write = std::get<wire::Put>(request);
  name_attempt(write, pending, patience);
  parts_.service.serve(from, write);
}

WriteNames& RetryingClient::write_names() {
  if (write_names_ == nullptr) {
    if (shared_numbers_ == nullptr && own_numbers_ == nullptr)
      own_numbers_ = std::make_unique<ChangeNumbers>(id_);
    write_names_ = &(shared_numbers_ != nullptr ? *shared_numbers_ : *own_numbers_).write_names();
  }
  return *write_names_;
}

/// Decides how a put would be repeated, while none of its attempts is in doubt. A name leaves a
/// trace in the record, so a put that this node coordinates does without one.
void RetryingClient::choose_repeat(Pending& pending) {
  if (pending.repeat == Repeat::by_name) {
    if (pending.may_have_name) return;
    write_names().give_back(pending.taken, false);
    pending.name = {};
  }
  const auto& put = std::get<wire::Put>(pending.plain->request());
  const Router& router = parts_.service.router();
  const Bucket* bucket = parts_.service.epoch().bucket(put.key.bucket);
  pending.repeat = Repeat::anew;
  if (bucket == nullptr || bucket->holds_files() || pending.runs_once ||
      !router.are_names_known() || !needs_name(put, bucket->resolver)) {
    return;
  }
  pending.repeat = Repeat::by_id;
  pending.stays_here = pending.may_stay && router.stays_here(*bucket, put.key.partition_key);
  if (pending.stays_here || !pending.may_have_name) return;
  if (const auto taken = write_names().take(put.key, bucket->resolver, parts_.service.wall_now())) {
    pending.repeat = Repeat::by_name;
    pending.taken = *taken;
    pending.name = taken->name;
    pending.name.is_rough = pending.window.lead_ms() != 0;
  }
}

/// Under last write wins, the stamp of a client's next write must be above what it has seen.
void RetryingClient::observe_times(const AnyReply& reply) {
  const WallTime now = parts_.service.wall_now();
  if (const auto* put = std::get_if<wire::PutReply>(&reply)) {
    write_names_->observe({put->timestamp}, now);
  } else if (const auto* got = std::get_if<wire::GetReply>(&reply)) {
    for (const auto& sibling : got->siblings) write_names_->observe(sibling.timestamp, now);
  }
}

/// Gives an attempt of a put its id, its name and its window. The id is new if the attempt may go
/// to any owner, because only the owner that received the earlier attempt knows that attempt's id.
void RetryingClient::name_attempt(wire::Put& put, Pending& pending, Duration patience) const {
  put.id.low = pending.tries;
  if (pending.repeat == Repeat::by_name) {
    pending.name.add_to(put);
    if (put.lane != 0) put.id.high = pending.name.request_high();
  } else if (pending.repeat == Repeat::by_id && pending.may_have_run) {
    put.id = pending.put_id;
    // This node's coordinator knows whether the first attempt has reached it. No other one does.
    put.is_retry = !pending.stays_here;
    put.age_ms = std::max(whole_ms(parts_.clock.now() - pending.began), 1U);
  }
  pending.put_id = put.id;
  WriteWindow& window = pending.window;
  // A block of a file never changes, and the sweep erases one that arrives after its file is gone.
  if (holds_files(parts_.service.epoch(), put.key.bucket)) return;
  put.repeats_after_ms = window.abandoned_ms();
  put.not_after_ms = window.open(
      parts_.clock.now(), parts_.service.wall_now(),
      pending.runs_once
          ? patience
          : limits::local_put_window + std::ssize(put.value) * limits::local_put_window_a_byte);
}

void RetryingClient::send(ConnectionId /*connection*/, std::uint64_t request_id, Answer&& answer) {
  const Pending* pending = pending_.find(request_id);
  if (pending == nullptr) return;
  const bool is_dropped = pending->call.only_reads && arrived_bytes_ > limits::local_arrived_bytes;
  arrived_.push_back({.id = request_id,
                      .answer = is_dropped ? to_answer(no_room_for("large answers in progress"))
                                           : std::move(answer)});
  arrived_bytes_ += arrived_.back().answer.bytes.size();
  delivery_.set(Instant());
}

BucketId RetryingClient::bucket_of(const Pending& pending) {
  if (!pending.plain) return pending.call.bucket;
  return std::visit([](const auto& typed) { return key_of(typed).bucket; },
                    pending.plain->request());
}

void RetryingClient::deliver() {
  arrived_bytes_ = 0;
  for (auto& [id, answer] : std::exchange(arrived_, {})) {
    Result<AnyReply>& reply = *answer.typed;
    // The callback encodes the answer, which may cost more than the request did.
    tenants::FairShares& shares = parts_.service.admission().shares();
    const Pending& pending = *pending_.find(id);
    if (shares.is_shared()) shares.work_for(bucket_of(pending));
    if (reply) steps_began_ = pending.steps_began.value_or(pending.began);
    reply ? finish(id, std::move(reply)) : on_error(id, std::move(reply.error()));
    steps_began_.reset();
    give_back(std::move(answer.bytes));
    shares.end_event();
  }
}

void RetryingClient::on_error(std::uint64_t id, Error error) {
  Pending& pending = *pending_.find(id);
  // Reads must not wait one by one for an owner that hangs. But if a read was refused during this
  // turn, a lack of memory may have caused the timeout.
  const bool is_timeout =
      error.code == ErrorCode::unavailable || executed(error.code) == Executed::unknown;
  end_turn(pending, is_timeout && pending.overloaded_until == overloaded_until_);
  note_overload(pending, error);
  if (error.code == ErrorCode::not_owner) pending.may_stay = false;
  Call& call = pending.call;
  const Instant now = parts_.clock.now();
  const bool is_floored =
      pending.plain &&
      std::visit([](const auto& typed) { return has_floors(typed); }, pending.plain->request());
  const NextAttempt next = next_attempt(
      error, pending,
      {.now = now,
       .turn_began = parts_.turns.began(),
       .time_left = call.not_after_ms == 0 ? Duration::max() : time_left(call),
       .is_apply = !pending.plain,
       .only_reads = call.only_reads,
       .runs_once = pending.runs_once,
       .asked_follower = pending.followers != Followers::none,
       .is_for_block = pending.plain && holds_files(parts_.service.epoch(), bucket_of(pending)),
       .is_bucket_deleted = parts_.service.epoch().was_deleted(bucket_of(pending)),
       .may_need_lost_nodes = is_floored && !parts_.service.quorums().lost(now).empty()});
  if (next.when == NextAttempt::When::never) return finish(id, std::unexpected(std::move(error)));
  if (pending.name.repetition != 0) write_names_->give_back(pending.taken, true);
  if (next.when == NextAttempt::When::now_at_coordinator) {
    follower_pause_of(call) = parts_.turns.began() + limits::register_guest_pause;
    return try_once(id);
  }
  if (next.is_shortened && call.essential_bytes != 0) call.arguments.resize(call.essential_bytes);
  pending.pause = parts_.timers.start(next.pause, [this, id] { try_after_pause(id); });
}

void RetryingClient::finish(std::uint64_t id, Result<AnyReply> reply) {
  // The callback may start a request that takes the same slot.
  Pending& pending = *pending_.find(id);
  const auto* applied = reply ? std::get_if<wire::ApplyReply>(&*reply) : nullptr;
  end_turn(pending,
           applied != nullptr && applied->result.size() < limits::local_light_answer_bytes);
  Call call = std::move(pending.call);
  auto then = std::move(pending.then);
  pending.plain.reset();
  if (write_names_ != nullptr) {
    write_names_->give_back(pending.taken, false);
    if (reply) observe_times(*reply);
  }
  if (pending.number != 0) pending.numbers->finish(pending.number);
  pending_.release(id);
  if (Fallback* fallback = call.fallback; !reply && fallback != nullptr &&
                                          reply.error().code == ErrorCode::too_large &&
                                          reply.error().reason == ErrorReason::exceeds_round) {
    return fallback->apply(std::move(call), std::get<Then<wire::ApplyReply>>(std::move(then)));
  }
  give_back(std::move(call.arguments));
  std::visit([&reply](auto& typed) { call_back(typed, reply); }, then);
}

ConnectionLoad* RetryingClient::load(ConnectionId connection) {
  Pending* pending = pending_.find(connection.value);
  return pending == nullptr ? nullptr : &pending->load;
}

Answer RetryingClient::translate(const wire::FrameHeader& header, BytesView body) const {
  switch (header.kind) {
    case wire::Kind::get_reply:
      return Answer::copy_of(wire::decode<wire::GetReply>(body));
    case wire::Kind::put_reply:
      return Answer::copy_of(wire::decode<wire::PutReply>(body));
    case wire::Kind::scan_reply:
      return Answer::copy_of(wire::decode<wire::ScanReply>(body));
    case wire::Kind::apply_reply:
      return Answer::copy_of(wire::decode<wire::ApplyReply>(body));
    default:
      return to_answer(decode_error(body));
  }
}

}  // namespace coterie::service
