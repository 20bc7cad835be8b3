#include "node/peers/shard_calls.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/limits.h"
#include "base/wire/frame.h"
#include "base/wire/peer_errors.h"

namespace coterie {
namespace {

/// The low bits of a call's id name the shard that waits for the answer.
constexpr int caller_bits = 16;

/// wire::BroadcastReply has no field for bytes. They travel as the name of its only count.
bool is_answered_with_bytes(ShardCalls::Topic topic) {
  using enum ShardCalls::Topic;
  // The switch has no default, so the compiler reports a missing topic.
  switch (topic) {
    case journal:
    case survey:
    case rates:
      return true;
    case publish:
    case channels:
    case subscribers:
    case patterns:
    case keep_script:
    case forget_scripts:
    case shard_publish:
    case shard_channels:
    case shard_subscribers:
    case catalog_changed:
    case key_events:
    case eviction:
      break;
  }
  return false;
}

wire::BroadcastReply reply_for(ShardCalls::Topic topic, const ShardCalls::Answer& answer) {
  wire::BroadcastReply reply;
  if (is_answered_with_bytes(topic) && answer.bytes.size() < limits::frame_bytes / 2) {
    reply.counts.push_back({.name = answer.bytes});
  }
  for (const auto& [name, count] : answer.counts.all()) reply.counts.push_back({name, count});
  return reply;
}

Result<BytesView> bytes_in_reply(ShardCalls::Topic topic,
                                 const Result<wire::BroadcastReply>& reply) {
  if (!reply) return std::unexpected(reply.error());
  const bool has_bytes = is_answered_with_bytes(topic) && reply->counts.size() == 1;
  return has_bytes ? reply->counts[0].name : BytesView();
}

ShardCalls::SharedMessage shared_copy_of(const wire::Broadcast& message) {
  return std::make_shared<const ShardCalls::Message>(
      ShardCalls::Message{message.topic, {message.words.begin(), message.words.end()}});
}

}  // namespace

void ShardCalls::Counts::add(BytesView name, std::uint64_t count) {
  if (const auto found = all_.find(name); found != all_.end()) {
    found->second += count;
  } else if (all_.size() < wire::Broadcast::entries_most &&
             bytes_ + name.size() <= limits::counted_name_bytes) {
    bytes_ += name.size();
    all_.emplace(name, count);
  }
}

std::int64_t ShardCalls::Counts::of(BytesView name) const {
  const auto found = all_.find(name);
  return found == all_.end() ? 0 : static_cast<std::int64_t>(found->second);
}

ShardCalls::ShardCalls(Parts parts)
    : parts_(std::move(parts)),
      sending_(parts_.clock, parts_.timers, [this] { send_queued(); }),
      timeouts_(parts_.clock, parts_.timers, [this] { end_late_calls(); }) {
  parts_.connections.open_inner(
      parts_.self.node, lifeline_.guard([this](Bytes frame) { on_inner_reply(std::move(frame)); }));
}

bool ShardCalls::ask(const Target& to, const wire::Broadcast& message, Duration timeout,
                     Done done) {
  if (to.node != parts_.self.node) {
    return parts_.peers.ask_shard<wire::BroadcastReply>(
        to.node, PartitionId{to.shard.value}, message, timeout,
        [topic = message.topic,
         then = std::move(done)](const Result<wire::BroadcastReply>& reply) mutable {
          then(bytes_in_reply(topic, reply));
        });
  }
  if (to.shard.value >= parts_.shards || pending_.size() >= limits::local_calls_a_shard)
    return false;
  const std::uint64_t id = next_id();
  await(id, timeout, std::move(done));
  if (deliver(to.shard, id, shared_copy_of(message))) return true;
  pending_.erase(id);
  return false;
}

bool ShardCalls::ask_frame(const Target& to, Bytes frame, Duration timeout, Done done) {
  if (to.node != parts_.self.node) {
    return parts_.peers.ask_for_client(to, std::move(frame), timeout, std::move(done));
  }
  if (pending_.size() >= limits::local_calls_a_shard) return false;
  const std::uint64_t id = next_id();
  if (!post_frame({id, to, std::move(frame), timeout})) return false;
  await(id, timeout, std::move(done));
  return true;
}

void ShardCalls::queue_frame(const Target& to, Bytes frame, Duration timeout, Done done) {
  Request request{next_id(), to, std::move(frame), timeout};
  await(request.id, timeout, std::move(done));
  // If the mailbox is full, the call times out.
  if (to.node == parts_.self.node) return (void)post_frame(std::move(request));
  queued_.push_back(std::move(request));
  sending_.set(Instant());
}

void ShardCalls::send_queued() {
  std::vector<std::uint64_t> unsent;
  while (!queued_.empty() && queued_in_flight_ < limits::queued_calls_in_flight) {
    Request next = std::move(queued_.front());
    queued_.pop_front();
    if (!pending_.contains(next.id)) continue;
    const auto then = [this, id = next.id](const Result<BytesView>& body) {
      --queued_in_flight_;
      end(id, body);
      if (!queued_.empty()) sending_.set(Instant());
    };
    const bool is_sent =
        ask_frame(next.to, std::move(next.frame), next.timeout, lifeline_.guard(then));
    if (is_sent) ++queued_in_flight_;
    if (!is_sent) unsent.push_back(next.id);
  }
  for (const auto id : unsent) end(id, fail(ErrorCode::unavailable, "a node cannot be reached"));
  parts_.settle();
}

bool ShardCalls::post_frame(Request request) {
  auto header = wire::decode_header(request.frame);
  if (!header || request.to.shard.value >= parts_.shards) return false;
  const auto timeout = std::chrono::ceil<std::chrono::milliseconds>(request.timeout);
  header->request_id = request.id;
  header->deadline_ms = static_cast<std::uint32_t>(timeout.count());
  // The body moves to the front, where it is aligned as wire::decode() needs it.
  request.frame.erase(0, wire::header_bytes);
  return parts_.post(request.to.shard, [head = *header, body = std::move(request.frame)](
                                           ShardCalls& there) { there.handle_frame(head, body); });
}

void ShardCalls::ask_all(const SharedMessage& message, AskAll call) {
  const std::uint64_t id = next_id();
  Pending& pending = await(id, call.timeout, {});
  pending.all = std::move(call);
  wire::Broadcast asked{.topic = message->topic, .words = {}};
  if (!pending.all.remote.empty()) asked.words.assign(message->words.begin(), message->words.end());
  for (const Target& to : pending.all.remote) {
    const auto then = [this, id, from = to.node,
                       topic = message->topic](const Result<wire::BroadcastReply>& reply) {
      Counts counts;
      if (reply && !is_answered_with_bytes(topic)) {
        for (const auto& each : reply->counts) counts.add(each.name, each.count);
      }
      take(id, from, bytes_in_reply(topic, reply), counts);
    };
    const bool is_sent = parts_.peers.ask_shard<wire::BroadcastReply>(
        to.node, PartitionId{to.shard.value}, asked, pending.all.timeout, lifeline_.guard(then));
    if (is_sent) ++pending.missing;
  }
  for (ShardIndex shard; shard.value < parts_.shards; ++shard.value) {
    if (shard != parts_.self.shard && deliver(shard, id, message)) ++pending.missing;
  }
  // This shard comes last, because its answer may end the call.
  (void)deliver(parts_.self.shard, id, message);
}

std::uint64_t ShardCalls::next_id() {
  return ++last_serial_ << caller_bits | parts_.self.shard.value;
}

ShardCalls::Pending& ShardCalls::await(std::uint64_t id, Duration timeout, Done done) {
  const Instant until = parts_.clock.now() + timeout;
  timeouts_.set(until);
  return pending_
      .emplace_hint(pending_.end(), id, Pending{.until = until, .done = std::move(done)})
      ->second;
}

/// Passes a message to a shard of this node. Returns false if its mailbox is full.
bool ShardCalls::deliver(ShardIndex shard, std::uint64_t id, const SharedMessage& message) {
  if (shard == parts_.self.shard) {
    handle(message, false, [this, id](const Answer& answer) {
      take(id, parts_.self.node, BytesView(answer.bytes), answer.counts);
    });
    return true;
  }
  return parts_.post(shard, [id, message](ShardCalls& there) {
    there.handle(message, false,
                 [&there, id](Answer answer) { there.send_back(id, std::move(answer)); });
  });
}

bool ShardCalls::on_request(ConnectionId connection, std::uint64_t request_id, BytesView body) {
  const auto message = wire::decode<wire::Broadcast>(body);
  if (!message) {
    parts_.connections.send(
        connection, wire::encode(wire::to_reply(message.error()), {.request_id = request_id}));
    return false;
  }
  handle(shared_copy_of(*message), true,
         [this, connection, request_id, topic = message->topic](const Answer& answer) {
           parts_.connections.send(
               connection, wire::encode(reply_for(topic, answer), {.request_id = request_id}));
         });
  return true;
}

void ShardCalls::handle(const SharedMessage& message, bool is_remote, Reply reply) {
  const auto found = handlers_.find(message->topic);
  if (found == handlers_.end()) return reply({});
  found->second(message, is_remote, std::move(reply));
}

void ShardCalls::handle_frame(const wire::FrameHeader& header, BytesView body) {
  const auto found = frame_handlers_.find(header.kind);
  if (found == frame_handlers_.end()) return parts_.on_frame(header, body);
  found->second(
      body, [this, id = header.request_id](Answer answer) { send_back(id, std::move(answer)); });
}

void ShardCalls::on_inner_reply(Bytes frame) {
  const auto header = wire::decode_header(frame);
  if (!header) return;
  frame.erase(0, wire::header_bytes);
  if (header->kind == wire::Kind::error) {
    return send_back(header->request_id, std::unexpected(wire::decode_peer_error(frame)));
  }
  send_back(header->request_id, Answer{.bytes = std::move(frame)});
}

void ShardCalls::send_back(std::uint64_t id, Result<Answer> answer) {
  const ShardIndex caller{static_cast<std::uint16_t>(id)};
  // If the mailbox is full, the call times out.
  (void)parts_.post(caller, [id, kept = std::move(answer)](ShardCalls& there) {
    const NodeId node = there.parts_.self.node;
    if (!kept) return there.take(id, node, std::unexpected(kept.error()), {});
    there.take(id, node, BytesView(kept->bytes), kept->counts);
  });
}

void ShardCalls::take(std::uint64_t id, NodeId from, const Result<BytesView>& bytes,
                      const Counts& counts) {
  const auto found = pending_.find(id);
  if (found == pending_.end()) return;
  Pending& pending = found->second;
  for (const auto& [name, count] : counts.all()) pending.sum.add(name, count);
  if (pending.all.on_answer) pending.all.on_answer(from, bytes.value_or(BytesView()));
  if (--pending.missing == 0) end(id, bytes);
}

void ShardCalls::end(std::uint64_t id, const Result<BytesView>& bytes) {
  auto ended = pending_.extract(id);
  if (ended.empty()) return;
  Pending& pending = ended.mapped();
  if (pending.done) pending.done(bytes);
  if (pending.all.done) pending.all.done(std::move(pending.sum));
}

void ShardCalls::end_late_calls() {
  const Instant now = parts_.clock.now();
  Instant next = Instant::max();
  std::vector<std::uint64_t> late;
  for (const auto& [id, pending] : pending_) {
    if (pending.until <= now) late.push_back(id);
    if (pending.until > now) next = std::min(next, pending.until);
  }
  if (next != Instant::max()) timeouts_.set(std::max(next, now + limits::call_timeout_step));
  for (const auto id : late) end(id, fail(ErrorCode::unavailable, "a node did not answer in time"));
}

}  // namespace coterie
