#include "client/core/node_health.h"

#include <algorithm>
#include <chrono>

namespace coterie::client {
namespace {

/// For this long after a node has answered or failed, the client trusts its own observation over
/// what gossip reports. After that, gossip has normally caught up.
constexpr Duration memory = std::chrono::seconds(1);

bool is_recent(Instant when, Instant now) {
  return when != Instant::min() && now - when < memory;
}

bool speaks_against_node(ErrorCode code) {
  switch (code) {
    case ErrorCode::unavailable:
    case ErrorCode::overloaded:
    case ErrorCode::unknown_outcome:
    case ErrorCode::unsure:
    case ErrorCode::read_only:
    case ErrorCode::io:
    case ErrorCode::closed:
      return true;
    default:
      return false;
  }
}

}  // namespace

NodeHealth::Seen& NodeHealth::of(NodeId node) {
  auto found = std::ranges::lower_bound(seen_, node, {}, &Seen::node);
  if (found == seen_.end() || found->node != node) found = seen_.insert(found, {.node = node});
  return *found;
}

void NodeHealth::on_answer(NodeId node, Instant now) {
  of(node) = {.node = node, .answered = now};
}

void NodeHealth::on_failure(NodeId node, ErrorCode code, Instant now) {
  if (speaks_against_node(code)) of(node) = {.node = node, .failed = now};
}

int NodeHealth::doubt(NodeId node, wire::Liveness told, bool is_usable, Instant now) const {
  const auto found = std::ranges::lower_bound(seen_, node, {}, &Seen::node);
  const Seen seen = found == seen_.end() || found->node != node ? Seen{} : *found;
  if (is_recent(seen.failed, now)) return doubt_most;
  const bool is_alive = told == wire::Liveness::alive || is_recent(seen.answered, now);
  if (is_alive) return is_usable ? 0 : 1;
  return told == wire::Liveness::suspect && is_usable ? 1 : doubt_most;
}

}  // namespace coterie::client
