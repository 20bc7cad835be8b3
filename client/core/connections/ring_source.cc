#include "client/core/connections/ring_source.h"

#include <algorithm>
#include <utility>

#include "base/backoff.h"
#include "base/wire/codec.h"
#include "base/wire/feature_bits.h"

namespace coterie::client {
namespace {

using namespace std::chrono_literals;

constexpr Duration answer_time = 2s;
constexpr Duration catch_up_time = 500ms;
constexpr Backoff round_backoff{.least = 100ms, .most = 2s};

}  // namespace

RingSource::RingSource(const Environment& environment, std::vector<Address> seeds, Duration refresh,
                       Random random, Events events)
    : env_(environment),
      seeds_(std::move(seeds)),
      refresh_(refresh),
      random_(random),
      events_(std::move(events)) {}

RingSource::~RingSource() {
  stop();
}

void RingSource::attach(Transport& transport) {
  transport_ = &transport;
  begin_round();
}

void RingSource::stop() {
  env_.timers.cancel(timer_);
  hang_up();
  state_ = State::idle;
  transport_ = nullptr;
}

void RingSource::refresh() {
  if (transport_ == nullptr || state_ == State::dialling || state_ == State::asking) return;
  ask_or_dial();
}

void RingSource::seek(EpochNumber wanted) {
  if (is_open_ && state_ == State::resting && wanted > ring_.epoch->number()) {
    const Instant now = env_.clock.now();
    if (!behind_since_) behind_since_ = now;
    if (now >= *behind_since_ + catch_up_time) hang_up();
  }
  refresh();
}

/// Starts looking for a node to fetch the ring from. Tries the live members first, then the seeds,
/// then the remaining members. Each group is shuffled to spread clients across the nodes.
void RingSource::begin_round() {
  failures_.clear();
  denial_.reset();
  untried_.clear();
  const auto add = [this](std::vector<Address> group) {
    for (std::size_t i = group.size(); i > 1; --i) std::swap(group[i - 1], group[random_.below(i)]);
    for (auto& address : group) {
      if (std::ranges::find(untried_, address) == untried_.end()) untried_.push_back(address);
    }
  };
  const auto nodes = [this](bool alive, std::string_view site = {}) {
    std::vector<Address> group;
    for (const auto& node : ring_.nodes) {
      const Member* member = ring_.epoch->member(node.id);
      if (!site.empty() && (member == nullptr || member->site != site)) continue;
      if (node.address && (node.liveness == wire::Liveness::alive) == alive) {
        group.push_back(*node.address);
      }
    }
    return group;
  };
  if (!env_.site.empty()) add(nodes(true, env_.site));
  add(nodes(true));
  add(seeds_);
  add(nodes(false));
  if (std::exchange(behind_since_, std::nullopt)) {
    std::ranges::stable_partition(untried_, [this](const auto& one) { return one != address_; });
  }
  std::ranges::reverse(untried_);
  dial_next();
}

void RingSource::dial_next() {
  if (untried_.empty()) return end_round();
  address_ = untried_.back();
  untried_.pop_back();
  state_ = State::dialling;
  ++env_.counters.dials;
  connection_ =
      transport_->dial(*address_, {.role = wire::Role::client, .features = wire::own_features});
  arm(answer_time, &RingSource::on_silence);
}

void RingSource::ask() {
  state_ = State::asking;
  ++env_.counters.ring_requests;
  const EpochNumber have = ring_.epoch == nullptr ? EpochNumber{} : ring_.epoch->number();
  Bytes frame = wire::encode(wire::RingRequest{.have = have}, {.request_id = ++request_id_});
  arm(answer_time, &RingSource::on_silence);
  // send() fails if the connection has just broken. Ignore the error, because on_closed() will be
  // called and will handle it.
  (void)transport_->send(connection_, std::move(frame));
}

bool RingSource::on_open(ConnectionId connection) {
  if (connection != connection_) return false;
  is_open_ = true;
  ask();
  return true;
}

bool RingSource::on_frame(ConnectionId connection, const wire::FrameHeader& header,
                          BytesView body) {
  if (connection != connection_) return false;
  if (header.kind == wire::Kind::go_away) {
    is_leaving_ = true;
    part();
    return true;
  }
  if (state_ != State::asking || header.request_id != request_id_) {
    ++env_.counters.replies_late;
  } else if (header.kind == wire::Kind::ring_reply) {
    take(body);
  } else if (header.kind == wire::Kind::error) {
    const auto error = wire::decode<wire::ErrorReply>(body);
    error ? try_next(std::string(error->message), error->code) : try_next(error.error().message);
  } else {
    ++env_.counters.replies_malformed;
    try_next("it sent an answer that is not a ring");
  }
  return true;
}

void RingSource::take(BytesView body) {
  const auto reply = wire::decode<wire::RingReply>(body);
  auto ring = reply ? read_ring(*reply, ring_) : std::unexpected(reply.error());
  if (!ring) {
    ++env_.counters.replies_malformed;
    return try_next(ring.error().message);
  }
  ring->told_by = address_->text();
  ring->clock = WallTime(std::chrono::milliseconds(reply->clock_ms));
  ring->received = env_.clock.now();
  if (ring->epoch != ring_.epoch) {
    ++env_.counters.ring_changes;
    behind_since_.reset();
  }
  ring_ = *std::move(ring);
  state_ = State::resting;
  rounds_failed_ = 0;
  arm(refresh_ - refresh_ / 8 + jitter(random_, refresh_ / 4), &RingSource::ask_or_dial);
  // A node that hears no other one may be the one that is cut off. Ask the others first next time.
  const auto is_alive = [](const auto& node) { return node.liveness == wire::Liveness::alive; };
  if (ring_.nodes.size() > 1 && std::ranges::count_if(ring_.nodes, is_alive) <= 1) {
    behind_since_ = ring_.received;
    is_leaving_ = true;
  }
  part();
  events_.on_ring();
}

/// Closes the connection if the node is shutting down, because the node waits for its clients to
/// disconnect. If a request is in flight, the connection stays open until the reply arrives.
void RingSource::part() {
  if (!is_leaving_ || state_ != State::resting) return;
  if (transport_ != nullptr) transport_->close(connection_);
  connection_ = {};
  is_open_ = false;
  is_leaving_ = false;
}

bool RingSource::on_closed(ConnectionId connection, const Error& why) {
  if (connection != connection_) return false;
  if (is_open_) {
    ++env_.counters.connections_lost;
  } else {
    ++env_.counters.dials_failed;
  }
  connection_ = {};
  is_open_ = false;
  is_leaving_ = false;
  // Try the next node only if a refresh of the ring is in progress. Otherwise the next refresh will
  // open a new connection.
  if (state_ != State::resting) try_next(why.message, why.code);
  return true;
}

void RingSource::try_next(const std::string& why, ErrorCode code) {
  failures_.push_back(address_->text() + ": " + why);
  if (code == ErrorCode::unauthenticated) denial_ = {.code = code, .message = failures_.back()};
  hang_up();
  dial_next();
}

void RingSource::end_round() {
  state_ = State::resting;
  ++rounds_failed_;
  arm(round_backoff.pause(rounds_failed_, random_), &RingSource::ask_or_dial);
  if (denial_) return events_.on_unreachable(Error(*denial_));
  std::string all;
  for (const auto& failure : failures_) all += (all.empty() ? "" : "; ") + failure;
  std::string message =
      "cannot reach any node of the cluster (" + all + "). Check that the nodes are running";
  if (!is_known())
    message += ", and that each seed is the client address (listen.client) of a node";
  events_.on_unreachable({.code = ErrorCode::unavailable, .message = std::move(message)});
}

void RingSource::on_silence() {
  try_next("no answer in time");
}

void RingSource::ask_or_dial() {
  if (is_open_) {
    ask();
  } else {
    begin_round();
  }
}

void RingSource::arm(Duration after, void (RingSource::*call)()) {
  env_.timers.cancel(timer_);
  timer_ = env_.timers.start(after, [this, call] { (this->*call)(); });
}

void RingSource::hang_up() {
  env_.timers.cancel(timer_);
  if (connection_.value != 0 && transport_ != nullptr) transport_->close(connection_);
  connection_ = {};
  is_open_ = false;
  is_leaving_ = false;
}

}  // namespace coterie::client
