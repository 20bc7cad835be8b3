#include "client/core/connections/links.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/backoff.h"
#include "base/limits.h"
#include "base/wire/feature_bits.h"

namespace coterie::client {
namespace {

using namespace std::chrono_literals;

constexpr Backoff dial_backoff{.least = 50ms, .most = 2s};
/// A node that is reported dead may still answer. If requests to it are in flight, the client
/// closes the connection only after the node has been silent for this long.
constexpr Duration silence_of_dead = 1s;

bool is_gone(const Ring::Node* node) {
  return node == nullptr || node->liveness == wire::Liveness::dead ||
         node->liveness == wire::Liveness::left;
}

}  // namespace

Links::Links(const Environment& environment, Random random) : env_(environment), random_(random) {}

Links::~Links() {
  stop();
}

void Links::stop() {
  for (auto& [target, link] : links_) {
    env_.timers.cancel(link->timer);
    if (link->connection.value != 0) transport_->close(link->connection);
  }
  links_.clear();
  by_connection_.clear();
  touched_.clear();
  overdue_.clear();
}

Links::Link& Links::link(const Target& target) {
  auto& made = links_[target];
  if (made == nullptr) {
    made = std::make_unique<Link>();
    made->target = target;
  }
  return *made;
}

const Links::Link* Links::find(const Target& target) const {
  const auto found = links_.find(target);
  return found == links_.end() ? nullptr : found->second.get();
}

void Links::touch(Link& link) {
  if (std::exchange(link.is_touched, true)) return;
  touched_.push_back(&link);
}

void Links::set_ring(const Ring& ring) {
  const Ring before = std::exchange(ring_, ring);
  const Instant now = env_.clock.now();
  for (auto& [target, link] : links_) {
    const auto* was = before.node(target.node);
    const auto* is = ring_.node(target.node);
    // A missing address does not mean that the node has moved. The node that sent the ring may just
    // not know the address.
    const bool has_moved =
        is != nullptr && is->address && link->dialled != Address{} && link->dialled != *is->address;
    if (has_moved) link->was_open = false;
    // Connections to a failed machine may still appear open. If requests are in flight, treat the
    // node as gone only after a long silence.
    const bool is_silent = link->unanswered.empty() || now - link->heard_at >= silence_of_dead;
    const bool has_died = !is_gone(was) && is_gone(is) && is_silent;
    if (link->connection.value != 0 && (has_moved || has_died)) leave(*link);
    const bool was_alive = was != nullptr && was->liveness == wire::Liveness::alive;
    if (is != nullptr && is->liveness == wire::Liveness::alive && (!was_alive || has_moved)) {
      link->retry_at = env_.clock.now();
      link->losses = 0;
      touch(*link);
    }
    if (is_gone(is) && !link->is_open) {
      std::erase(overdue_, link.get());
      hand_back(*link, {.code = ErrorCode::unavailable, .message = "the node is dead or has left"});
    }
  }
}

void Links::enqueue(const Target& target, CallId call) {
  Link& to = link(target);
  to.waiting.push_back(call);
  touch(to);
}

void Links::withdraw(const Target& target, CallId call) {
  const auto found = links_.find(target);
  if (found == links_.end()) return;
  auto& waiting = found->second->waiting;
  const auto place = std::ranges::find(waiting, call);
  if (place != waiting.end()) waiting.erase(place);
}

void Links::pump() {
  // Iterate over a second vector, because sending a link's requests may add links to `touched_`.
  // Both vectors keep their capacity for the next call.
  auto touched = std::exchange(pumped_, {});
  while (!touched_.empty()) {
    touched.clear();
    touched.swap(touched_);
    for (Link* link : touched) {
      link->is_touched = false;
      pump(*link);
    }
  }
  touched.clear();
  pumped_ = std::move(touched);
}

void Links::pump(Link& link) {
  if (link.waiting.empty() && std::ranges::count(overdue_, &link) == 0) return;
  if (link.connection.value == 0) return dial(link);
  if (link.window.held_until() != Instant::min()) {
    const Instant now = env_.clock.now();
    if (now < link.window.held_until()) return pump_at(link, link.window.held_until(), now);
  }
  while (link.is_open && !link.is_leaving && link.unanswered.size() < link.window.size() &&
         (link.unanswered.empty() || link.unanswered.bytes() < limits::client_bytes_a_connection)) {
    const auto call = take_next(link);
    if (!call) return;
    const TryId id{++last_try_};
    auto frame = env_.user.next_frame(*call, id, link.run, link.features);
    if (!frame) continue;
    if (link.unanswered.empty()) link.heard_at = env_.clock.now();
    link.unanswered.add({.id = id, .call = *call, .bytes = frame->size()});
    // If the connection has just broken, send() fails. That error can be ignored, because
    // on_closed() follows and reports this request as lost.
    (void)transport_->send(link.connection, std::move(*frame));
  }
}

/// Returns the next call to send, normally the oldest. If the oldest cannot meet its deadline, it
/// is dropped and the newest call goes next. The newest has the most time left, while other old
/// calls would soon miss their deadlines, too.
std::optional<CallId> Links::take_next(Link& link) {
  auto& waiting = link.waiting;
  bool is_newest_next = false;
  while (!waiting.empty()) {
    const CallId oldest = waiting.front();
    waiting.pop_front();
    if (env_.user.drop_late(oldest)) {
      is_newest_next = true;
      continue;
    }
    if (!is_newest_next || waiting.empty()) return oldest;
    waiting.push_front(oldest);
    const CallId newest = waiting.back();
    waiting.pop_back();
    return newest;
  }
  return std::nullopt;
}

void Links::dial(Link& link) {
  const auto* node = ring_.node(link.target.node);
  if (node == nullptr || !node->address) {
    hand_back(link, {.code = ErrorCode::unavailable, .message = "the node's address is unknown"});
    return;
  }
  const Instant now = env_.clock.now();
  if (now < link.retry_at) return pump_at(link, link.retry_at, now);
  ++env_.counters.dials;
  link.is_leaving = false;
  link.heard_at = now;
  link.dialled = *node->address;
  link.connection = transport_->dial(*node->address, {.role = wire::Role::client,
                                                      .cluster = ring_.epoch->cluster(),
                                                      .shard = link.target.shard,
                                                      .features = wire::own_features});
  by_connection_[link.connection] = &link;
}

void Links::pump_at(Link& link, Instant at, Instant now) {
  env_.timers.cancel(link.timer);
  link.timer = env_.timers.start(at - now, [this, &link] {
    touch(link);
    env_.user.on_link_due();
  });
}

void Links::hand_back(Link& link, const Error& why) {
  std::deque<CallId> waiting;
  waiting.swap(link.waiting);
  for (const auto call : waiting) env_.user.on_not_sent(call, why);
}

Links::Prospect Links::prospect(const Target& target, Instant now) const {
  const Link* link = find(target);
  const bool is_overdue = std::ranges::any_of(
      overdue_, [&](const Link* each) { return each->target.node == target.node; });
  if (link == nullptr) return {.is_overdue = is_overdue};
  const bool is_dialled = link->connection.value != 0;
  const bool is_usable = is_dialled ? link->is_open || link->losses == 0 : now >= link->retry_at;
  return {.is_usable = is_usable && !link->is_leaving && now >= link->window.held_until(),
          .is_overdue = is_overdue,
          .load = link->waiting.size() + link->unanswered.size(),
          .is_lost = link->losses > 0 && !link->is_open};
}

bool Links::is_silent(const Target& target, Duration time, Instant now) const {
  const Link* link = find(target);
  if (link == nullptr) return false;
  const bool is_dialling = link->connection.value != 0 && !link->is_open;
  return (is_dialling || !link->unanswered.empty()) && now - link->heard_at >= time;
}

void Links::on_overdue(const Target& target) {
  Link* overdue = &link(target);
  if (std::ranges::count(overdue_, overdue) == 0) overdue_.push_back(overdue);
}

const Address* Links::address_of(ConnectionId connection) const {
  const auto found = by_connection_.find(connection);
  return found == by_connection_.end() ? nullptr : &found->second->dialled;
}

void Links::on_open(ConnectionId connection, const wire::Hello& theirs) {
  Link& link = *by_connection_.at(connection);
  const bool is_right = theirs.node == link.target.node && theirs.cluster == ring_.epoch->cluster();
  if (!is_right) {
    transport_->close(connection);
    on_closed(connection, {.code = ErrorCode::refused,
                           .message = "another node answers at the address of this one"});
    return;
  }
  link.is_open = true;
  link.was_open = true;
  link.losses = 0;
  link.run = theirs.run;
  link.features = theirs.features;
  std::erase(overdue_, &link);
  transport_->limit_frames(connection, wire::large_frame_bytes);
  touch(link);
}

void Links::on_closed(ConnectionId connection, const Error& why) {
  const auto found = by_connection_.find(connection);
  if (found == by_connection_.end()) return;
  Link& link = *found->second;
  if (link.is_open) {
    ++env_.counters.connections_lost;
  } else {
    ++env_.counters.dials_failed;
  }
  ++link.losses;
  const bool has_answered = why.code == ErrorCode::refused ||
                            why.code == ErrorCode::unauthenticated ||
                            why.code == ErrorCode::overloaded;
  if (has_answered) std::erase(overdue_, &link);
  link.was_reached = link.was_open || has_answered;
  lose(link, link.was_reached ? why : unreached(link, why.message),
       dial_backoff.pause(link.losses, random_));
}

Error Links::unreached(const Link& link, const std::string& why) const {
  const auto* node = ring_.node(link.target.node);
  const auto address = node != nullptr && node->address ? node->address->text() : "no address";
  return {.code = ErrorCode::unavailable,
          .message = ring_.told_by + " says that node " + short_name(link.target.node) + " is at " +
                     address + ", which does not answer" + (why.empty() ? "" : " (" + why + ")")};
}

std::optional<Error> Links::unreached(const Target& target) const {
  const Link* link = find(target);
  if (link == nullptr || link->was_open || link->was_reached) return std::nullopt;
  return unreached(*link, "");
}

std::optional<Error> Links::obstacle(const Target& target, Duration time, Instant now) const {
  const Link* link = find(target);
  if (link == nullptr || (link->is_open && !is_silent(target, time, now))) return std::nullopt;
  return Error{.code = ErrorCode::unavailable,
               .message = "node " + short_name(target.node) + " at " + link->dialled.text() +
                          (link->is_open ? " has stopped answering" : " cannot be reached")};
}

bool Links::has_open() const {
  return std::ranges::any_of(links_, [](const auto& each) { return each.second->is_open; });
}

bool Links::doubts_address(const Target& target) const {
  const auto has_worked = [](const auto& each) {
    return each.second->was_open || each.second->was_reached;
  };
  const auto* node = ring_.node(target.node);
  return find(target) != nullptr && node != nullptr && node->liveness == wire::Liveness::alive &&
         std::ranges::none_of(links_, has_worked);
}

/// Closes the connection to a node that has died or changed its address.
void Links::leave(Link& link) {
  transport_->close(link.connection);
  lose(link, {.code = ErrorCode::closed, .message = "the node does not answer at its old address"},
       Duration::zero());
}

void Links::lose(Link& link, const Error& why, Duration pause) {
  by_connection_.erase(link.connection);
  link.connection = {};
  link.is_open = false;
  link.is_leaving = false;
  link.retry_at = std::max(link.retry_at, env_.clock.now() + pause);
  if (std::ranges::count(overdue_, &link) != 0) touch(link);
  const auto unanswered = link.unanswered.take_all();
  hand_back(link, why);
  for (const auto& lost : unanswered) env_.user.on_lost(lost.call, lost.id, why);
}

void Links::on_go_away(ConnectionId connection, std::uint32_t retry_after_ms) {
  Link& link = *by_connection_.at(connection);
  link.is_leaving = true;
  link.retry_at = env_.clock.now() + std::chrono::milliseconds(retry_after_ms);
  const Error why{.code = ErrorCode::closed, .message = "the node is stopping"};
  hand_back(link, why);
  part(link);
}

/// Closes the connection to a node that is shutting down, if no requests are in flight on it. Such
/// a node waits for its clients to close their connections.
void Links::part(Link& link) {
  if (!link.is_leaving || !link.unanswered.empty()) return;
  transport_->close(link.connection);
  lose(link, {.code = ErrorCode::closed, .message = "the node is stopping"}, Duration::zero());
}

std::optional<Links::Sent> Links::on_reply(ConnectionId connection, std::uint64_t request_id,
                                           Instant now) {
  Link& link = *by_connection_.at(connection);
  const auto answered = link.unanswered.take(TryId{request_id});
  if (!answered) return std::nullopt;
  link.heard_at = now;
  if (!overdue_.empty()) std::erase(overdue_, &link);
  const Sent sent{.call = answered->call, .id = answered->id, .target = link.target};
  touch(link);
  part(link);
  return sent;
}

void Links::on_done(const Target& target, bool is_scan, bool is_write, Duration took, Instant now) {
  Link& from = link(target);
  const std::size_t under_way = from.unanswered.size() + 1;
  if (is_scan) return from.window.on_scan(under_way);
  from.window.on_answer({.is_write = is_write, .took = took, .under_way = under_way}, now);
}

void Links::on_silence(const Target& target, bool is_write, Duration so_far, Instant now) {
  Link& from = link(target);
  from.window.on_silence(
      {.is_write = is_write, .took = so_far, .under_way = from.unanswered.size() + 1}, now);
}

void Links::on_late_error(const Target& target, bool is_write, Duration took, Instant now) {
  Link& from = link(target);
  from.window.on_late_error(
      {.is_write = is_write, .took = took, .under_way = from.unanswered.size() + 1}, now);
}

Duration Links::latency(const Target& target) const {
  const Link* from = find(target);
  return from == nullptr ? Duration{} : from->window.latency();
}

void Links::on_refusal(const Target& target, Duration retry_after) {
  ++env_.counters.refused;
  Link& from = link(target);
  // Add jitter to the delay. Otherwise all clients that a node refused would retry at the same
  // time.
  const Duration pause = retry_after + jitter(random_, retry_after / 2);
  from.window.on_refusal(from.unanswered.size() + 1, env_.clock.now(), pause);
}

}  // namespace coterie::client
