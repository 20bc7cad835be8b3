#include "node/ports/redis/sentinel/announcer.h"

#include <utility>

#include "base/limits/redis_limits.h"
#include "base/wire/stretched.h"

namespace coterie::redis {

Announcer::Announcer(const Clock& clock, Timers& timers, Parts parts)
    : clock_(clock), parts_(std::move(parts)), alarm_(clock, timers, [this] { check(); }) {
  alarm_.set(clock.now());
}

void Announcer::check() {
  alarm_.set(clock_.now() + limits::redis_failover_look);
  Topology topology = parts_.topology();
  if (reported_ && topology != *reported_ && parts_.has_subscribers()) {
    // A new neighbour moves no client to this node, so it needs no proof. If it waited, it could
    // come and go without any event.
    Topology grown = *reported_;
    grown.members = topology.members;
    grown.neighbours.insert(topology.neighbours.begin(), topology.neighbours.end());
    if (grown.master) report(std::move(grown));
    if (topology != *reported_ && topology.master && !is_proven(topology)) return;
    report(topology);
  }
  round_.reset();
  reported_ = std::move(topology);
}

void Announcer::report(Topology topology) {
  if (topology != *reported_) parts_.report(*reported_, topology);
  reported_ = std::move(topology);
}

bool Announcer::is_proven(const Topology& topology) {
  const Instant now = clock_.now();
  if (!round_ || round_->topology != topology) {
    round_ = {.topology = topology, .began = now, .next_probes = now};
  }
  std::set<NodeId> silent = parts_.members();
  std::erase_if(silent, [this](NodeId node) { return round_->answered.contains(node); });
  if (silent.empty() || now >= round_->began + stretched(limits::redis_probe_time)) return true;
  if (now < round_->next_probes) return false;
  // Probe again and again, because a probe fails while the link to its node is being opened.
  round_->next_probes = now + limits::redis_failover_look;
  for (const NodeId node : silent) {
    parts_.probe(node, lifeline_.guard([this, node, began = round_->began] {
      if (!round_ || round_->began != began) return;
      round_->answered.insert(node);
      alarm_.set(clock_.now());
    }));
  }
  return false;
}

}  // namespace coterie::redis
