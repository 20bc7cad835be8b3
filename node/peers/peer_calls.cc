#include "node/peers/peer_calls.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "base/wire/peer_errors.h"
#include "node/coordinator/common/slab.h"

namespace coterie {
namespace {

/// A larger broadcast can keep a healthy link or shard busy for so long that it looks silent.
constexpr std::size_t small_broadcast_bytes = 64U << 10;

/// Returns the id for a request that PeerCalls sends. The id's `slot` field tells the shard who
/// gets the reply: the highest value means Forwards, the second highest PeerCalls, and any other
/// the coordinator.
std::uint64_t ask_id(std::uint64_t serial) {
  using Tags = coordinator::Slab<int>;
  const std::uint64_t slot = (1ULL << Tags::slot_bits) - 2;
  return (serial << (Tags::slot_bits + Tags::detail_bits)) | (slot << Tags::detail_bits);
}

/// Passes the answers to one relayed write on. An owner for which the relay keeps a hint gets the
/// relay's own answer, because the hint is of use only if the relay has the write.
class RelayAnswers {
 public:
  RelayAnswers(NodeId relay, PeerCalls::Stored stored)
      : relay_(relay), stored_(std::move(stored)) {}

  void on_answer(NodeId owner, const Result<void>& answer) {
    stored_(owner, answer);
    if (owner != relay_) return;
    of_relay_ = answer;
    for (const NodeId each : hinted_) stored_(each, answer);
  }
  void on_hinted(NodeId owner) {
    if (of_relay_) return stored_(owner, *of_relay_);
    hinted_.push_back(owner);
  }

 private:
  NodeId relay_;
  PeerCalls::Stored stored_;
  std::optional<Result<void>> of_relay_;
  std::vector<NodeId> hinted_;
};

}  // namespace

PeerCalls::PeerCalls(const Parts& parts, std::uint64_t far_bytes_a_second)
    : clock_(parts.clock),
      timers_(parts.timers),
      links_(parts.links),
      relays_(parts.self, parts.links),
      far_bytes_(std::max<std::uint64_t>(far_bytes_a_second, 1),
                 far_bytes_a_second / transfer::burst_part),
      held_due_(clock_, timers_, [this] { send_held(); }) {}

PeerCalls::~PeerCalls() {
  for (auto& [id, pending] : pending_) timers_.cancel(pending.timer);
}

wire::Envelope PeerCalls::envelope(Duration patience) const {
  const auto ms = std::chrono::ceil<std::chrono::milliseconds>(patience).count();
  return {.request_id = ask_id(next_), .deadline_ms = static_cast<std::uint32_t>(ms)};
}

bool PeerCalls::send(NodeId to, PartitionId partition, Bytes frame, Duration patience,
                     Settle settled) {
  const auto question = wire::decode_header(frame);
  if (pending_.size() >= limits::peer_calls_a_shard || !question) return false;
  const bool ends_at_silence =
      question->kind == wire::Kind::broadcast && frame.size() <= small_broadcast_bytes;
  const auto asked = links_.shard_of(to, partition);
  if (!asked) return false;
  const bool is_limited = question->kind != wire::Kind::broadcast &&
                          question->kind != wire::Kind::replica_inspect && relays_.is_far(to);
  const auto reply = static_cast<wire::Kind>(static_cast<std::uint16_t>(question->kind) + 1);
  pending_.emplace(ask_id(next_), Pending{.asked = *asked,
                                          .reply = reply,
                                          .ends_at_silence = ends_at_silence,
                                          .is_limited = is_limited,
                                          .settle = std::move(settled)});
  return send_or_hold({*asked, std::move(frame), patience, next_++}, is_limited);
}

bool PeerCalls::ask_for_client(const PeerLinks::Target& to, Bytes frame, Duration patience,
                               Done<BytesView> done) {
  auto question = wire::decode_header(frame);
  if (pending_.size() >= limits::peer_calls_a_shard || !question) return false;
  question->request_id = ask_id(next_);
  question->deadline_ms = envelope(patience).deadline_ms;
  wire::encode_header(*question, frame.data());
  const auto reply = static_cast<wire::Kind>(static_cast<std::uint16_t>(question->kind) + 1);
  pending_.emplace(ask_id(next_), Pending{.asked = to, .reply = reply, .settle = std::move(done)});
  return send_or_hold({to, std::move(frame), patience, next_++}, false);
}

bool PeerCalls::relay(std::span<const NodeId> to, const wire::ReplicaWrite& message,
                      Duration patience, const Stored& stored) {
  std::vector<wire::Recipient> recipients;
  for (const NodeId node : to) recipients.push_back({node, ask_id(next_ + recipients.size())});
  const auto via = relays_.choose(recipients, message.scope.partition);
  if (!via) return false;
  const auto answers = std::make_shared<RelayAnswers>(via->node, stored);
  for (const wire::Recipient& each : recipients) {
    const auto settled = [answers, node = each.node](const Answer& answer) {
      answers->on_answer(node, answer ? Result<void>() : std::unexpected(answer.error()));
    };
    pending_.emplace(each.request_id, Pending{.asked = *via,
                                              .reply = wire::Kind::replica_write_reply,
                                              .settle = settled,
                                              .on_hinted = [answers, node = each.node] {
                                                answers->on_hinted(node);
                                              }});
  }
  // Send at once. Waiting for a fuller bundle would stall the caller's window of records.
  Bytes frame =
      Relays::wrap(std::move(recipients), wire::encode(message, envelope(patience)), false);
  const std::uint64_t first = std::exchange(next_, next_ + to.size());
  return send_or_hold({*via, std::move(frame), patience, first, to.size()}, true);
}

/// Sends the request, or queues it for the rate limit. On failure, erases its pending calls.
bool PeerCalls::send_or_hold(Request request, bool is_limited) {
  const Instant now = is_limited ? clock_.now() : Instant();
  const bool must_wait = is_limited && (!held_.empty() || far_bytes_.ready(now) > now);
  const std::size_t bytes = request.frame.size();
  // Half of the calls stay free for relayed writes and broadcasts, for which clients wait.
  const bool is_crowded = is_limited && pending_.size() > limits::peer_calls_a_shard / 2;
  if (is_crowded || (must_wait ? !links_.can_send(request.to) : !transmit(request))) {
    for (std::size_t i = 0; i < request.answers; ++i) pending_.erase(ask_id(request.first + i));
    return false;
  }
  if (must_wait) {
    held_.push_back(std::move(request));
    held_due_.set(far_bytes_.ready(now));
  } else if (is_limited) {
    far_bytes_.take(now, bytes);
  }
  return true;
}

bool PeerCalls::transmit(Request& request) {
  if (!links_.send(request.to, std::move(request.frame), request.answers)) return false;
  for (std::size_t i = 0; i < request.answers; ++i) {
    const std::uint64_t id = ask_id(request.first + i);
    pending_.at(id).timer = timers_.start(request.patience, [this, id] {
      settle(id, fail(ErrorCode::unavailable, "it did not answer in time"));
    });
  }
  return true;
}

void PeerCalls::send_held() {
  const Instant now = clock_.now();
  while (!held_.empty() && far_bytes_.ready(now) <= now) {
    Request request = std::move(held_.front());
    held_.pop_front();
    if (!pending_.contains(ask_id(request.first))) continue;  // the link was lost meanwhile
    far_bytes_.take(now, request.frame.size());
    if (transmit(request)) continue;
    for (std::size_t i = 0; i < request.answers; ++i) {
      settle(ask_id(request.first + i), fail(ErrorCode::unavailable, "it cannot be reached"));
    }
  }
  if (!held_.empty()) held_due_.set(far_bytes_.ready(now));
}

bool PeerCalls::on_frame(const wire::FrameHeader& header, BytesView body) {
  const auto found = pending_.find(header.request_id);
  if (found == pending_.end()) return false;
  if (found->second.is_limited) far_bytes_.take(clock_.now(), wire::header_bytes + body.size());
  if (header.kind == found->second.reply) {
    settle(header.request_id, body);
  } else if (header.kind != wire::Kind::error) {
    settle(header.request_id, fail(ErrorCode::corrupt, "the node sent a wrong kind of answer"));
  } else {
    settle(header.request_id, std::unexpected(wire::decode_peer_error(body)));
  }
  return true;
}

bool PeerCalls::on_hinted(std::uint64_t request_id) {
  const auto found = pending_.find(request_id);
  if (found == pending_.end() || !found->second.on_hinted) return false;
  auto pending = pending_.extract(found);
  timers_.cancel(pending.mapped().timer);
  pending.mapped().on_hinted();
  return true;
}

void PeerCalls::on_peer_lost(const PeerLinks::Target& peer) {
  std::vector<std::uint64_t> lost;
  for (const auto& [id, pending] : pending_) {
    if (pending.asked == peer) lost.push_back(id);
  }
  for (const auto id : lost) {
    settle(id, fail(ErrorCode::unavailable, "the connection to the node's peer port was lost"));
  }
}

void PeerCalls::on_peer_silent(const PeerLinks::Target& peer) {
  std::vector<std::uint64_t> awaited;
  for (const auto& [id, pending] : pending_) {
    if (pending.asked == peer && pending.ends_at_silence) awaited.push_back(id);
  }
  for (const auto id : awaited) settle(id, fail(ErrorCode::unavailable, "it does not answer"));
}

bool PeerCalls::is_silent(NodeId node, PartitionId partition) const {
  const auto target = links_.shard_of(node, partition);
  return target && links_.is_silent(*target);
}

void PeerCalls::settle(std::uint64_t id, Answer answer) {
  auto pending = pending_.extract(id);
  if (pending.empty()) return;
  timers_.cancel(pending.mapped().timer);
  pending.mapped().settle(std::move(answer));
}

}  // namespace coterie
