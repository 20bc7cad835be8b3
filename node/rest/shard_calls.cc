#include "node/rest/shard_calls.h"

#include <utility>

#include "base/wire/frame.h"
#include "base/wire/peer_errors.h"
#include "node/rest/formats/limits.h"
#include "node/shard/shard.h"

namespace coterie::rest {
namespace {

/// The low bits of a request's id name the shard that waits for the reply. The next bit is set in
/// the reply.
constexpr std::uint64_t shard_mask = 0xffff;
constexpr std::uint64_t reply_bit = shard_mask + 1;
constexpr int serial_shift = 17;

}  // namespace

void ShardCalls::Switchboard::add(ShardIndex shard, std::function<void(Bytes)> deliver) {
  const std::scoped_lock lock(mutex_);
  shards_[shard] = std::move(deliver);
}

void ShardCalls::Switchboard::send(ShardIndex shard, Bytes frame) {
  const std::scoped_lock lock(mutex_);
  if (const auto found = shards_.find(shard); found != shards_.end())
    found->second(std::move(frame));
}

ShardCalls::ShardCalls(const Port::Parts& parts, std::shared_ptr<Switchboard> switchboard)
    : shard_(parts.shard),
      timers_(parts.timers),
      switchboard_(std::move(switchboard)),
      sending_(parts.shard.clock(), parts.timers, [this] { send_waiting(); }) {
  const auto take = lifeline_.guard([this](const Bytes& frame) { on_frame(frame); });
  switchboard_->add(shard_.options().shard, [mailbox = parts.mailbox, take](Bytes frame) {
    (void)mailbox->post([own = take, kept = std::move(frame)]() mutable { own(kept); });
  });
  shard_.connections().open_inner(shard_.options().node, [board = switchboard_](Bytes reply) {
    const auto header = wire::decode_header(reply);
    if (!header) return;
    const std::uint64_t id = header->request_id;
    wire::set_request_id(id | reply_bit, reply.data());
    board->send(ShardIndex{static_cast<std::uint16_t>(id & shard_mask)}, std::move(reply));
  });
}

ShardCalls::~ShardCalls() {
  for (const auto& [id, call] : calls_) timers_.cancel(call.timer);
}

void ShardCalls::send(std::optional<Target> to, Bytes frame, std::chrono::milliseconds patience,
                      Done done) {
  const Target own{shard_.options().node, shard_.options().shard};
  const std::uint64_t id = ++serial_ << serial_shift | own.shard.value;
  const TimerId timer = timers_.start(patience, [this, id] {
    end(id, fail(ErrorCode::unavailable, "a node did not answer in time"));
  });
  Call& call = calls_[id] = {to.value_or(own), std::move(frame), patience, timer, std::move(done)};
  if (call.to.node != own.node) {
    waiting_.push_back(id);
    return sending_.set(Instant());
  }
  wire::FrameHeader header = wire::decode_header(call.frame).value();
  header.request_id = id;
  header.deadline_ms = static_cast<std::uint32_t>(patience.count());
  wire::encode_header(header, call.frame.data());
  switchboard_->send(call.to.shard, std::move(call.frame));
}

void ShardCalls::send_waiting() {
  for (; !waiting_.empty() && in_flight_ < limits::rest_feed_calls_a_shard; waiting_.pop_front()) {
    const std::uint64_t id = waiting_.front();
    const auto found = calls_.find(id);
    if (found == calls_.end()) continue;
    Call& call = found->second;
    auto take = lifeline_.guard([this, id](const Result<BytesView>& body) {
      --in_flight_;
      end(id, body ? Result<Bytes>(Bytes(*body)) : std::unexpected(body.error()));
      if (!waiting_.empty()) sending_.set(Instant());
    });
    if (shard_.calls().ask_for_client({call.to.node, call.to.shard}, std::move(call.frame),
                                      call.patience, std::move(take))) {
      ++in_flight_;
      continue;
    }
    timers_.cancel(call.timer);
    call.timer = timers_.start(
        {}, [this, id] { end(id, fail(ErrorCode::unavailable, "a node cannot be reached")); });
  }
  shard_.settle();
}

void ShardCalls::on_frame(const Bytes& frame) {
  const BytesView body = BytesView(frame).substr(wire::header_bytes);
  const wire::FrameHeader header = wire::decode_header(frame).value();
  const std::uint64_t id = header.request_id;
  if ((id & reply_bit) == 0) return shard_.on_frame(Connections::inner, header, body);
  if (header.kind != wire::Kind::error) return end(id & ~reply_bit, Bytes(body));
  end(id & ~reply_bit, std::unexpected(wire::decode_peer_error(body)));
}

void ShardCalls::end(std::uint64_t id, Result<Bytes> body) {
  auto call = calls_.extract(id);
  if (call.empty()) return;
  timers_.cancel(call.mapped().timer);
  call.mapped().done(std::move(body));
}

}  // namespace coterie::rest
