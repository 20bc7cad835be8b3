#include "node/rest/feed_calls.h"

#include <utility>

#include "node/rest/formats/limits.h"
#include "node/shard/shard.h"

namespace coterie::rest {

FeedCalls::FeedCalls(const Port::Parts& parts)
    : shard_(parts.shard),
      timers_(parts.timers),
      sending_(parts.shard.clock(), parts.timers, [this] { send_waiting(); }) {}

FeedCalls::~FeedCalls() {
  for (const auto& [id, call] : calls_) timers_.cancel(call.timer);
}

void FeedCalls::send(std::optional<Target> to, Bytes frame, std::chrono::milliseconds patience,
                     Done done) {
  const Target own{shard_.options().node, shard_.options().shard};
  const std::uint64_t id = ++serial_;
  const TimerId timer = timers_.start(patience, [this, id] {
    end(id, fail(ErrorCode::unavailable, "a node did not answer in time"));
  });
  Call& call = calls_[id] = {to.value_or(own), std::move(frame), patience, timer, std::move(done)};
  if (call.to.node == own.node) return transmit(id);
  waiting_.push_back(id);
  sending_.set(Instant());
}

void FeedCalls::send_waiting() {
  for (; !waiting_.empty() && in_flight_ < limits::rest_feed_calls_a_shard; waiting_.pop_front()) {
    if (calls_.contains(waiting_.front())) transmit(waiting_.front());
  }
  shard_.settle();
}

void FeedCalls::transmit(std::uint64_t id) {
  Call& call = calls_.at(id);
  const bool is_remote = call.to.node != shard_.options().node;
  auto take = lifeline_.guard([this, id, is_remote](const Result<BytesView>& body) {
    if (is_remote) --in_flight_;
    end(id, body ? Result<Bytes>(Bytes(*body)) : std::unexpected(body.error()));
    if (is_remote && !waiting_.empty()) sending_.set(Instant());
  });
  if (shard_.shard_calls().ask_frame({call.to.node, call.to.shard}, std::move(call.frame),
                                     call.patience, std::move(take))) {
    if (is_remote) ++in_flight_;
    return;
  }
  timers_.cancel(call.timer);
  call.timer = timers_.start(
      {}, [this, id] { end(id, fail(ErrorCode::unavailable, "a node cannot be reached")); });
}

void FeedCalls::end(std::uint64_t id, Result<Bytes> body) {
  auto call = calls_.extract(id);
  if (call.empty()) return;
  timers_.cancel(call.mapped().timer);
  call.mapped().done(std::move(body));
}

}  // namespace coterie::rest
