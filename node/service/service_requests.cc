#include "node/service/service_requests.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/redis_limits.h"
#include "base/spare_buffers.h"
#include "base/wire/codec.h"
#include "node/shard/shard.h"

namespace coterie::redis {
namespace {

constexpr std::size_t request_slots = std::size_t{1} << coordinator::Slab<int>::slot_bits;

std::uint32_t whole_ms(Duration duration) {
  return static_cast<std::uint32_t>(std::chrono::ceil<std::chrono::milliseconds>(duration).count());
}

bool may_pass_soon(ErrorCode code) {
  if (code == ErrorCode::read_only || code == ErrorCode::hints_full) return false;
  return retryable(code) || code == ErrorCode::expired;
}

Error no_room_for(const Bytes& what) {
  return {.code = ErrorCode::overloaded, .message = "this node has too many " + what};
}

}  // namespace

ServiceRequests::ServiceRequests(const Port::Parts& parts)
    : parts_(parts),
      protocol_(parts.shard.service().add(*this)),
      client_(parts.seed),
      delivery_(parts.shard.clock(), parts.timers, [this] { deliver(); }) {}

ServiceRequests::~ServiceRequests() {
  pending_.for_each([this](std::uint64_t id) { parts_.timers.cancel(pending_.find(id)->pause); });
}

template <class Answer>
void ServiceRequests::start(wire::Kind kind, Call call, Then<Answer> then) {
  const auto id = pending_.take(request_slots);
  if (!id) {
    parts_.timers.start({}, [refused = std::move(then)]() mutable {
      refused(std::unexpected(no_room_for("requests in progress")));
    });
    return;
  }
  Pending& pending = *pending_.find(*id);
  pending.kind = kind;
  pending.call = std::move(call);
  pending.then = [typed = std::move(then)](const Result<BytesView>& body) mutable {
    typed(body ? wire::decode<Answer>(*body) : std::unexpected(body.error()));
  };
  pending.began = parts_.turns.began();
  try_once(*id);
}

void ServiceRequests::apply(Call call, Then<wire::ApplyReply> then) {
  start(wire::Kind::apply, std::move(call), std::move(then));
}
void ServiceRequests::get(const wire::Get& get, Then<wire::GetReply> then) {
  start(wire::Kind::get, {.arguments = wire::encode(get, {}), .only_reads = true}, std::move(then));
}
void ServiceRequests::put(const wire::Put& put, Then<wire::PutReply> then) {
  wire::Put named = put;
  named.id = {.high = client_, .low = 1};
  start(wire::Kind::put, {.arguments = wire::encode(named, {})}, std::move(then));
}
void ServiceRequests::scan(const wire::Scan& scan, Then<wire::ScanReply> then) {
  start(wire::Kind::scan, {.arguments = wire::encode(scan, {}), .only_reads = true},
        std::move(then));
}

void ServiceRequests::try_once(std::uint64_t id) {
  Pending& pending = *pending_.find(id);
  ++pending.tries;
  if (pending.kind == wire::Kind::apply && !pending.call.only_reads && pending.number == 0) {
    pending.number = numbers_.take(pending.call.partition_key).value_or(0);
    if (pending.number == 0) return send({}, id, encode(no_room_for("changes of this key")));
  }
  serve(id, pending);
  parts_.shard.settle();
}

void ServiceRequests::serve(std::uint64_t id, const Pending& pending) {
  const Call& call = pending.call;
  const Instant now = parts_.turns.began();
  const Duration age = now - pending.began;
  // The first attempts have short timeouts, so that time is left to retry if an owner hangs.
  const Duration patience =
      call.until_revision != 0
          ? limits::redis_watch_time
          : std::max<Duration>(limits::redis_try_time,
                               std::min<Duration>(age, limits::redis_retry_time - age));
  // Each request gets its own connection id, so that the service's limits for one connection do not
  // apply. Redis sessions have their own limits.
  const service::Service::Call from{
      .protocol = protocol_,
      .connection = ConnectionId{id},
      .request_id = id,
      .deadline_ms = whole_ms(patience),
      .bytes = wire::header_bytes + call.arguments.size(),
      .arrived = {.earliest = parts_.turns.waits_since(), .latest = now}};
  service::Service& service = parts_.shard.service();
  if (pending.kind == wire::Kind::apply) {
    wire::Apply request{.key = {.bucket = call.bucket, .partition_key = call.partition_key},
                        .function = call.function,
                        .arguments = call.arguments,
                        .until_revision = call.until_revision};
    if (!call.only_reads) {
      request.id = {.high = client_, .low = pending.number};
      request.answered_through = numbers_.answered_through(pending.number);
      request.age_ms = pending.may_have_run ? std::max(whole_ms(age), 1U) : 0;
    }
    return service.serve(from, request);
  }
  const auto hand_on = [&](const auto& request) {
    request ? service.serve(from, *request) : service.refuse(from, request.error());
  };
  const BytesView body = BytesView(call.arguments).substr(wire::header_bytes);
  if (pending.kind == wire::Kind::get) return hand_on(wire::decode<wire::Get>(body));
  if (pending.kind == wire::Kind::scan) return hand_on(wire::decode<wire::Scan>(body));
  // Give each attempt of a put a new id. Reusing the id would not help: a retry may go to any
  // owner, and only the owner that received the original could recognize it. If several attempts
  // succeed, the last write wins.
  auto write = wire::decode<wire::Put>(body);
  if (write) write->id.low = ++puts_;
  hand_on(write);
}

void ServiceRequests::send(ConnectionId /*connection*/, std::uint64_t request_id, Bytes answer) {
  const Pending* pending = pending_.find(request_id);
  if (pending == nullptr) return;
  if (pending->call.only_reads && arrived_bytes_ > limits::redis_arrived_bytes) {
    // Use swap() to free the oversized reply's buffer. An assignment could keep that buffer
    // allocated.
    encode(no_room_for("large answers in progress")).swap(answer);
  }
  arrived_bytes_ += answer.size();
  arrived_.push_back({.id = request_id, .frame = std::move(answer)});
  delivery_.set(Instant());
}

void ServiceRequests::deliver() {
  arrived_bytes_ = 0;
  for (Arrived& each : std::exchange(arrived_, {})) {
    const auto header = wire::decode_header(each.frame);
    const BytesView body = BytesView(each.frame).substr(wire::header_bytes);
    if (!header) {
      on_error(each.id, header.error());
    } else if (header->kind != wire::Kind::error) {
      finish(each.id, body);
    } else if (const auto error = wire::decode<wire::ErrorReply>(body)) {
      on_error(each.id, {.code = error->code,
                         .message = Bytes(error->message),
                         .retry_after_ms = error->retry_after_ms});
    } else {
      on_error(each.id, {.code = ErrorCode::unknown_outcome, .message = error.error().message});
    }
    give_back(std::move(each.frame));
  }
}

void ServiceRequests::on_error(std::uint64_t id, Error error) {
  Pending& pending = *pending_.find(id);
  if (executed(error.code) == Executed::unknown) {
    pending.may_have_run = !pending.call.only_reads;
    if (pending.call.only_reads) error.code = ErrorCode::unavailable;
  }
  const Duration pause =
      std::chrono::milliseconds(std::max(error.retry_after_ms, 1U << std::min(pending.tries, 7U)));
  const Duration age = parts_.shard.clock().now() - pending.began;
  if (may_pass_soon(error.code) && age + pause < limits::redis_retry_time) {
    pending.pause = parts_.timers.start(pause, [this, id] { try_once(id); });
    return;
  }
  // If an earlier attempt may have run, the client must learn that the result is unknown. The
  // exception is too_large: a register returns it only if no earlier attempt was executed.
  if (pending.may_have_run && error.code != ErrorCode::too_large) {
    error.code = ErrorCode::unknown_outcome;
  }
  finish(id, std::unexpected(std::move(error)));
}

void ServiceRequests::finish(std::uint64_t id, const Result<BytesView>& body) {
  Pending ended = std::move(*pending_.find(id));
  pending_.release(id);
  if (ended.number != 0) numbers_.finish(ended.number);
  give_back(std::move(ended.call.arguments));
  ended.then(body);
}

coordinator::Admission::Connection* ServiceRequests::load(ConnectionId connection) {
  Pending* pending = pending_.find(connection.value);
  return pending == nullptr ? nullptr : &pending->load;
}

Result<Bytes> ServiceRequests::encode(const wire::GetReply& answer) const {
  return wire::encode(answer, {});
}
Result<Bytes> ServiceRequests::encode(const wire::PutReply& answer) const {
  return wire::encode(answer, {});
}
Result<Bytes> ServiceRequests::encode(const wire::ScanReply& answer) const {
  return wire::encode(answer, {});
}
Result<Bytes> ServiceRequests::encode(const wire::ApplyReply& answer) const {
  return wire::encode(answer, {});
}
Bytes ServiceRequests::encode(const Error& error) const {
  return wire::encode(
      wire::ErrorReply{
          .code = error.code, .retry_after_ms = error.retry_after_ms, .message = error.message},
      {});
}

Bytes ServiceRequests::translate(const wire::FrameHeader& header, BytesView body) const {
  Bytes frame = spare_buffer();
  frame.resize(wire::header_bytes);
  wire::encode_header(header, frame.data());
  frame += body;
  return frame;
}

}  // namespace coterie::redis
