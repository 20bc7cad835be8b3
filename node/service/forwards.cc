#include "node/service/forwards.h"

#include <algorithm>
#include <utility>

#include "base/limits.h"
#include "base/spare_buffers.h"
#include "node/coordinator/common/slab.h"
#include "node/service/request.h"

namespace coterie {
namespace {

/// Returns the id for a request that this shard forwards to an owner. Forwarded requests share
/// connections with the coordinator's requests, so their ids must not collide. Every id contains
/// the index of a slot in coordinator::Slab. Forwarded requests use the highest index, which the
/// coordinator never uses.
std::uint64_t forward_id(std::uint64_t serial) {
  using Tags = coordinator::Slab<int>;
  const std::uint64_t last_slot = (1ULL << Tags::slot_bits) - 1;
  return (serial << (Tags::slot_bits + Tags::detail_bits)) | (last_slot << Tags::detail_bits);
}

bool is_forward_id(std::uint64_t id) {
  return (id & (forward_id(1) - forward_id(0) - 1)) == forward_id(0);
}

/// While forwarded requests wait, their links are checked this often. A watch may wait for a
/// minute.
constexpr Duration watch_pause = std::chrono::milliseconds(100);

template <class Request>
Result<service::AnyRequest> decode_as(BytesView body) {
  auto request = wire::decode<Request>(body);
  if (!request) return std::unexpected(request.error());
  request->forwarded = false;
  return service::AnyRequest(*request);
}

/// Returns the request in `frame` as its client sent it.
Result<service::AnyRequest> request_in(BytesView frame) {
  const wire::Kind kind = wire::decode_header(frame)->kind;
  const BytesView body = frame.substr(wire::header_bytes);
  if (kind == wire::Kind::get) return decode_as<wire::Get>(body);
  if (kind == wire::Kind::put) return decode_as<wire::Put>(body);
  return kind == wire::Kind::scan ? decode_as<wire::Scan>(body) : decode_as<wire::Apply>(body);
}

/// How long a forwarded put is remembered after its deadline. Clients wait slightly past the
/// deadline, so a retry may still arrive during this time.
constexpr Duration tries_end_after = std::chrono::seconds(1);

/// Returns true if a request that one owner refused with this error should be retried at another.
/// Overload errors are not retried, because that would only spread the overload.
bool may_another_take_it(ErrorCode refusal) {
  return refusal == ErrorCode::unavailable || refusal == ErrorCode::not_owner ||
         refusal == ErrorCode::unsure || refusal == ErrorCode::read_only;
}

Error no_owner_reached(bool is_repeated_put) {
  if (is_repeated_put) {
    return {.code = ErrorCode::unknown_outcome,
            .message = "the owner that received the write cannot be reached"};
  }
  return {.code = ErrorCode::unavailable,
          .message = "this node cannot reach any owner of the key; try again later",
          .retry_after_ms = 100};
}

}  // namespace

Forwards::~Forwards() {
  for (auto& [id, pending] : pending_) parts_.timers.cancel(pending.timer);
}

void Forwards::pass_on(coordinator::ClientHandle client, service::AnyRequest message,
                       std::span<const PeerLinks::Target> owners, Instant deadline) {
  const std::uint64_t id = forward_id(next_++);
  const Instant now = parts_.clock.now();
  const Duration left = deadline - now;
  const auto left_ms = std::chrono::duration_cast<std::chrono::milliseconds>(left).count();
  if (left_ms <= 0) {
    return parts_.failed(client,
                         {.code = ErrorCode::expired, .message = "the deadline has passed"});
  }
  forget_old();
  auto* put = std::get_if<wire::Put>(&message);
  const RequestId request = put == nullptr ? RequestId{} : put->id;
  const auto asked = puts_.find(request);
  if (asked != puts_.end()) {
    if (asked->second.is_lost) {
      return parts_.failed(client, {.code = ErrorCode::unknown_outcome,
                                    .message = "the connection to the owner was lost"});
    }
    owners = {&asked->second.owner, 1};
    if (put != nullptr && asked->second.is_retry) put->is_retry = true;
  } else if (puts_.size() >= limits::request_ids_a_shard) {
    return parts_.failed(
        client, {.code = ErrorCode::overloaded,
                 .message = "this node already forwards too many writes; nothing was executed",
                 .retry_after_ms = 100});
  }
  const wire::Envelope envelope{.request_id = id,
                                .deadline_ms = static_cast<std::uint32_t>(left_ms)};
  Bytes frame = std::visit(
      [&envelope](auto& typed) {
        typed.forwarded = true;
        return wire::encode(typed, envelope);
      },
      message);
  for (std::size_t i = 0; i < owners.size(); ++i) {
    const auto owner = owners[i];
    if (!parts_.links.send(owner, spare_copy(frame))) continue;
    const TimerId timer =
        parts_.timers.start(left, [this, id] { fail(id, "the owner did not answer in time"); });
    Pending pending{
        .client = client,
        .owner = owner,
        .connection = parts_.links.connection_to(owner),
        .is_put = put != nullptr,
        .may_change = std::visit([](auto& typed) { return service::is_write(typed); }, message),
        .timer = timer,
        .sent = now,
        .deadline = deadline,
        .frame = std::move(frame),
        .request = request};
    if (put != nullptr) {
      pending.others.assign(owners.rbegin(), owners.rend() - static_cast<std::ptrdiff_t>(i) - 1);
    }
    pending_.emplace(id, std::move(pending));
    watch_.set(now + watch_pause);
    ++passed_on_;
    if (!request.is_zero()) {
      const Instant until = deadline + tries_end_after;
      const unsigned tries = asked == puts_.end() ? 1 : asked->second.tries + 1;
      puts_[request] = {.owner = owner, .until = until, .is_retry = put->is_retry, .tries = tries};
      puts_by_end_.emplace_back(until, request);
    }
    return;
  }
  parts_.failed(client, no_owner_reached(asked != puts_.end()));
}

bool Forwards::has_passed_on(RequestId put) {
  forget_old();
  return puts_.contains(put);
}

bool Forwards::on_frame(const wire::FrameHeader& header, BytesView body) {
  const auto found = pending_.find(header.request_id);
  if (found == pending_.end()) return is_forward_id(header.request_id);
  if (found->second.is_put && header.kind == wire::Kind::error) {
    const auto error = wire::decode<wire::ErrorReply>(body);
    if (error && ask_another(found->first, found->second, error->code)) return true;
  }
  const auto client = found->second.client;
  last_owner_ = found->second.owner.node;
  parts_.timers.cancel(found->second.timer);
  pending_.erase(found);
  parts_.answer(client, header, body);
  return true;
}

bool Forwards::ask_another(std::uint64_t id, Pending& pending, ErrorCode refusal) {
  if (executed(refusal) != Executed::no) return false;
  const auto asked = puts_.find(pending.request);
  // The owner's refusal applies only to the latest attempt of the put. An earlier attempt may have
  // been executed, so forwarding the put to another owner could apply it twice.
  if (asked != puts_.end() && asked->second.tries > 1) return false;
  const auto left_ms = (pending.deadline - parts_.clock.now()) / std::chrono::milliseconds(1);
  while (may_another_take_it(refusal) && left_ms > 0 && !pending.others.empty()) {
    const auto owner = pending.others.back();
    pending.others.pop_back();
    wire::FrameHeader header = *wire::decode_header(pending.frame);
    header.request_id = id;
    header.deadline_ms = static_cast<std::uint32_t>(left_ms);
    wire::encode_header(header, pending.frame.data());
    if (!parts_.links.send(owner, spare_copy(pending.frame))) continue;
    pending.owner = owner;
    pending.connection = parts_.links.connection_to(owner);
    if (asked != puts_.end()) asked->second.owner = owner;
    return true;
  }
  // No owner has executed the put, so the client's retry may go to any owner.
  if (asked != puts_.end()) puts_.erase(asked);
  return false;
}

std::vector<std::uint64_t> Forwards::sent_to(const PeerLinks::Target& peer) const {
  std::vector<std::uint64_t> ids;
  for (const auto& [id, pending] : pending_) {
    if (pending.owner == peer) ids.push_back(id);
  }
  return ids;
}

/// Returns true if the request has gone to another owner.
///
/// A change goes there as a retry. So the register remembers its answer even if it writes nothing,
/// and the first attempt cannot take effect later. The first attempt has no such protection against
/// the retry, so its answer must not reach the client.
bool Forwards::move_away(std::uint64_t id) {
  const auto found = pending_.find(id);
  if (found == pending_.end()) return false;
  const Pending& pending = found->second;
  auto request = request_in(pending.frame);
  if (!request) return false;
  if (pending.may_change && !pending.is_put) {
    const auto waited =
        std::chrono::ceil<std::chrono::milliseconds>(parts_.clock.now() - pending.sent);
    std::uint32_t& age_ms = std::get<wire::Apply>(*request).age_ms;
    age_ms = static_cast<std::uint32_t>(
        std::clamp<std::int64_t>(age_ms + waited.count(), 1, UINT32_MAX));
  }
  if (!parts_.stuck(pending.client, *request, pending.deadline)) return false;
  parts_.timers.cancel(pending.timer);
  pending_.erase(found);
  return true;
}

/// If the connection to the owner never opened, the put was not sent, so it is safe to send it to
/// another owner. Returns true if it did that.
bool Forwards::move_unsent_put(std::uint64_t id) {
  const auto found = pending_.find(id);
  if (found == pending_.end()) return false;
  Pending& pending = found->second;
  return pending.is_put && parts_.links.has_never_opened(pending.owner, pending.connection) &&
         ask_another(id, pending, ErrorCode::unavailable);
}

void Forwards::watch_links() {
  if (pending_.empty()) return;
  for (const auto& [id, pending] : pending_) parts_.links.expect_answer(pending.owner);
  watch_.set(parts_.clock.now() + watch_pause);
  parts_.settle();
}

void Forwards::on_peer_silent(const PeerLinks::Target& peer) {
  for (const auto id : sent_to(peer)) move_away(id);
}

void Forwards::on_peer_lost(const PeerLinks::Target& peer) {
  for (const auto id : sent_to(peer)) {
    if (move_unsent_put(id) || move_away(id)) continue;
    fail(id, "the connection to the owner was lost");
  }
  for (auto& [request, asked] : puts_) {
    if (asked.owner == peer) asked.is_lost = true;
  }
}

void Forwards::forget_old() {
  const Instant now = parts_.clock.now();
  while (!puts_by_end_.empty() && puts_by_end_.front().first <= now) {
    const auto found = puts_.find(puts_by_end_.front().second);
    // A retry by the client extends the time for which a put is remembered (`until`), and adds a
    // later entry to puts_by_end_. In that case, keep the put until that entry expires.
    if (found != puts_.end() && found->second.until <= now) puts_.erase(found);
    puts_by_end_.pop_front();
  }
}

void Forwards::fail(std::uint64_t id, const char* why) {
  const auto found = pending_.find(id);
  if (found == pending_.end()) return;
  const Pending pending = std::move(found->second);
  last_owner_ = pending.owner.node;
  parts_.timers.cancel(pending.timer);
  pending_.erase(found);
  const ErrorCode code = pending.may_change ? ErrorCode::unknown_outcome : ErrorCode::unavailable;
  parts_.failed(pending.client, {.code = code, .message = why});
}

}  // namespace coterie
