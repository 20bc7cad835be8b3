#include "node/redis/keyless/broadcasts.h"

#include <algorithm>
#include <utility>

#include "base/redis_limits.h"
#include "base/wire/stretched.h"
#include "node/peers/peer_calls.h"

namespace coterie::redis {

void Broadcasts::Counts::add(BytesView name, std::uint64_t count) {
  if (const auto found = all_.find(name); found != all_.end()) {
    found->second += count;
  } else if (all_.size() < wire::Broadcast::entries_most &&
             bytes_ + name.size() <= limits::redis_message_bytes) {
    bytes_ += name.size();
    all_.emplace(name, count);
  }
}

std::int64_t Broadcasts::Counts::of(BytesView name) const {
  const auto found = all_.find(name);
  return found == all_.end() ? 0 : static_cast<std::int64_t>(found->second);
}

Broadcasts::~Broadcasts() {
  for (const auto& [id, pending] : pending_) context_.timers.cancel(pending.timer);
  const std::scoped_lock lock(shards_->mutex);
  shards_->all.erase(context_.shard);
}

void Broadcasts::join(std::shared_ptr<Mailbox> mailbox) {
  const std::scoped_lock lock(shards_->mutex);
  shards_->all[context_.shard] = {.mailbox = std::move(mailbox), .object = weak_from_this()};
}

void Broadcasts::on_frame(std::uint64_t request_id, BytesView body,
                          std::move_only_function<void(Bytes)> answer) {
  const wire::Envelope envelope{.request_id = request_id};
  const auto message = wire::decode<wire::Broadcast>(body);
  if (!message) return answer(wire::encode(wire::to_reply(message.error()), envelope));
  auto then = [envelope, send_back = std::move(answer)](const Refusable<Counts>& counts) mutable {
    wire::BroadcastReply reply;
    if (counts) {
      for (const auto& [name, count] : counts->all()) reply.counts.push_back({name, count});
    }
    send_back(wire::encode(reply, envelope));
  };
  spread({.topic = message->topic, .words = {message->words.begin(), message->words.end()}}, false,
         std::move(then));
}

void Broadcasts::spread(Message message, bool reaches_nodes, Then then) {
  if (!then) then = [](const Refusable<Counts>&) {};
  std::size_t bytes = 0;
  for (const Bytes& word : message.words) bytes += word.size();
  if (bytes > limits::redis_message_bytes || message.words.size() > wire::Broadcast::entries_most) {
    return then(std::unexpected("ERR the message is too large"));
  }
  constexpr std::size_t overhead_bytes = 192;
  bytes += overhead_bytes;
  if (pending_bytes_ + bytes > context_.memory.broadcast_bytes) {
    return then(std::unexpected("TRYAGAIN too many messages are under way"));
  }
  pending_bytes_ += bytes;
  Waiting next{.message = std::move(message), .bytes = bytes, .then = std::move(then)};
  // The broadcasts of other nodes do not wait, or two nodes could wait for each other.
  if (!reaches_nodes) return start(std::move(next), false);
  waiting_.push_back(std::move(next));
  start_waiting();
}

void Broadcasts::start_waiting() {
  if (waiting_.empty() || std::exchange(is_starting_, true)) return;
  const std::size_t nodes = std::max<std::size_t>(context_.view().peers.size(), 1);
  while (!waiting_.empty() && sending_ * nodes < limits::redis_broadcasts_a_shard) {
    Waiting next = std::move(waiting_.front());
    waiting_.pop_front();
    ++sending_;
    start(std::move(next), true);
  }
  is_starting_ = false;
}

void Broadcasts::start(Waiting next, bool reaches_nodes) {
  const std::uint64_t id = ++last_id_;
  Pending& pending = pending_[id];
  pending.bytes = next.bytes;
  pending.reaches_nodes = reaches_nodes;
  pending.then = std::move(next.then);
  pending.timer = context_.timers.start(stretched(limits::redis_broadcast_patience),
                                        [this, id] { finish(id); });
  const auto shared = std::make_shared<const Message>(std::move(next.message));
  if (reaches_nodes) pending.missing += ask_nodes(id, *shared);
  pending.missing += ask_shards(id, shared);
  take(id, hear(*shared));
}

std::size_t Broadcasts::ask_nodes(std::uint64_t id, const Message& message) {
  const wire::Broadcast asked{.topic = message.topic,
                              .words = {message.words.begin(), message.words.end()}};
  std::size_t awaited = 0;
  for (const PeerView& peer : context_.view().peers) {
    if (peer.node == context_.self || peer.meta.redis.port == 0) continue;
    if (context_.view().epoch->member(peer.node) == nullptr) continue;
    // A node that is silent, slow or suspected of being down also gets the broadcast, but the
    // client does not wait for that node's reply.
    const bool is_alive = peer.liveness == wire::Liveness::alive;
    if (!is_alive && peer.liveness != wire::Liveness::suspect) continue;
    const bool is_awaited = is_alive && !calls_.is_lagging(peer.node) &&
                            !calls_.is_silent(peer.node, PartitionId{context_.shard.value});
    // Nodes that do not answer get at most a quarter of the calls, so the others still get theirs.
    if (!is_awaited && unawaited_ >= limits::redis_broadcasts_a_shard / 4) continue;
    auto answered = [weak = weak_from_this(), id,
                     is_awaited](const Result<wire::BroadcastReply>& reply) {
      Counts counts;
      if (reply) {
        for (const auto& each : reply->counts) counts.add(each.name, each.count);
      }
      const auto self = weak.lock();
      if (self != nullptr && is_awaited) self->take(id, counts);
      if (self != nullptr && !is_awaited) --self->unawaited_;
    };
    // Always send to the same shard of the peer, so that this shard's broadcasts arrive in order.
    const bool is_sent = calls_.ask_shard<wire::BroadcastReply>(
        peer.node, PartitionId{context_.shard.value}, asked,
        stretched(limits::redis_broadcast_patience), std::move(answered));
    if (is_sent) ++(is_awaited ? awaited : unawaited_);
  }
  return awaited;
}

std::size_t Broadcasts::ask_shards(std::uint64_t id,
                                   const std::shared_ptr<const Message>& message) {
  const std::scoped_lock lock(shards_->mutex);
  const Shards::Entry& own = shards_->all.at(context_.shard);
  std::size_t awaited = 0;
  for (const auto& [shard, other] : shards_->all) {
    if (shard == context_.shard) continue;
    const bool is_posted = other.mailbox->post([id, message, own, weak = other.object] {
      const auto there = weak.lock();
      // Send the result back to the shard that started the broadcast. A failure can be ignored,
      // because that shard stops waiting after a timeout.
      (void)own.mailbox->post(
          [id, asker = own.object, counts = there ? there->hear(*message) : Counts()] {
            if (const auto self = asker.lock()) self->take(id, counts);
          });
    });
    if (is_posted) ++awaited;
  }
  return awaited;
}

Broadcasts::Counts Broadcasts::hear(const Message& message) {
  Counts counts;
  for (const Listener& listener : listeners_) listener(message, counts);
  return counts;
}

void Broadcasts::take(std::uint64_t id, const Counts& counts) {
  const auto found = pending_.find(id);
  if (found == pending_.end()) return;
  for (const auto& [name, count] : counts.all()) found->second.counts.add(name, count);
  if (--found->second.missing == 0) finish(id);
}

void Broadcasts::finish(std::uint64_t id) {
  Pending pending = std::move(pending_.extract(id).mapped());
  context_.timers.cancel(pending.timer);
  pending_bytes_ -= pending.bytes;
  if (pending.reaches_nodes) --sending_;
  pending.then(std::move(pending.counts));
  start_waiting();
}

}  // namespace coterie::redis
