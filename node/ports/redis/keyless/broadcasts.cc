#include "node/ports/redis/keyless/broadcasts.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/limits/redis_limits.h"
#include "base/wire/stretched.h"

namespace coterie::redis {

static_assert(limits::redis_message_bytes == limits::counted_name_bytes);

Broadcasts::Broadcasts(Context& context, ShardCalls& calls) : context_(context), calls_(calls) {
  for (const Topic topic :
       {Topic::publish, Topic::channels, Topic::subscribers, Topic::patterns, Topic::keep_script,
        Topic::forget_scripts, Topic::shard_publish, Topic::shard_channels,
        Topic::shard_subscribers, Topic::catalog_changed, Topic::key_events}) {
    calls_.serve(topic, std::bind_front(&Broadcasts::on_message, this));
  }
}

void Broadcasts::send(Message message, Then then) {
  spread(std::make_shared<const Message>(std::move(message)), true, std::move(then));
}

void Broadcasts::probe(NodeId node, Duration timeout, std::move_only_function<void()> on_answer) {
  (void)calls_.ask({node, context_.shard}, {.topic = Topic::subscribers}, timeout,
                   [then = std::move(on_answer)](const Result<BytesView>& answer) mutable {
                     if (answer) then();
                   });
}

void Broadcasts::on_message(const ShardCalls::SharedMessage& message, bool is_remote,
                            ShardCalls::Reply reply) {
  if (message->topic == Topic::subscribers && message->words.empty()) return reply({});  // a probe
  // Another node asks only one shard, which answers for all shards of this node.
  if (is_remote) {
    return spread(message, false, [send_back = std::move(reply)](auto counts) mutable {
      send_back({.counts = std::move(counts).value_or(Counts())});
    });
  }
  Counts counts;
  for (const Listener& listener : listeners_) listener(*message, counts);
  reply({.counts = std::move(counts)});
}

void Broadcasts::spread(ShardCalls::SharedMessage message, bool reaches_nodes, Then then) {
  if (!then) then = [](const Refusable<Counts>&) {};
  std::size_t bytes = 0;
  for (const Bytes& word : message->words) bytes += word.size();
  if (bytes > limits::redis_message_bytes ||
      message->words.size() > wire::Broadcast::entries_most) {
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
  auto done = [this, reaches_nodes, bytes = next.bytes,
               then = std::move(next.then)](Counts counts) mutable {
    pending_bytes_ -= bytes;
    if (reaches_nodes) --sending_;
    then(std::move(counts));
    start_waiting();
  };
  ShardCalls::AskAll call{.timeout = stretched(limits::redis_broadcast_patience),
                          .done = lifeline_.guard(std::move(done))};
  if (reaches_nodes) call.remote = choose_nodes(*next.message);
  calls_.ask_all(next.message, std::move(call));
}

std::vector<ShardCalls::Target> Broadcasts::choose_nodes(const Message& message) {
  std::vector<ShardCalls::Target> awaited;
  for (const PeerView& peer : context_.view().peers) {
    if (peer.node == context_.self || peer.meta.redis.port == 0) continue;
    if (context_.view().epoch->member(peer.node) == nullptr) continue;
    // A node that is silent, slow or suspected of being down also gets the broadcast, but the
    // client does not wait for that node's reply.
    const bool is_alive = peer.liveness == wire::Liveness::alive;
    if (!is_alive && peer.liveness != wire::Liveness::suspect) continue;
    // Always send to the same shard of the peer, so that this shard's broadcasts arrive in order.
    const ShardCalls::Target to{peer.node, context_.shard};
    if (is_alive && !calls_.is_lagging(peer.node) && !calls_.is_silent(to)) {
      awaited.push_back(to);
      continue;
    }
    // Nodes that do not answer get at most a quarter of the calls, so the others still get theirs.
    if (unawaited_ >= limits::redis_broadcasts_a_shard / 4) continue;
    const bool is_sent = calls_.ask(
        to, {.topic = message.topic, .words = {message.words.begin(), message.words.end()}},
        stretched(limits::redis_broadcast_patience),
        lifeline_.guard([this](const auto&) { --unawaited_; }));
    if (is_sent) ++unawaited_;
  }
  return awaited;
}

}  // namespace coterie::redis
