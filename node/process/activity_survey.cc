#include "node/process/activity_survey.h"

#include <span>
#include <utility>

namespace coterie::activity {

void Survey::ask(const RingView* view, Done done) {
  waiting_.push_back(std::move(done));
  if (awaited_ > 0) return;
  awaited_ = 1;
  for (const PeerView& peer : view == nullptr ? std::span<const PeerView>() : view->peers) {
    if (peer.node == self_ || peer.liveness != wire::Liveness::alive) continue;
    ++awaited_;
    nodes_.ask_activity(peer.node, peer.gossip,
                        [this, node = peer.node](auto report) { take(node, std::move(report)); });
  }
  nodes_.own_activity([this](auto report) { take(self_, std::move(report)); });
}

void Survey::take(NodeId node, Result<std::string> report) {
  reports_.emplace(node, std::move(report));
  if (--awaited_ > 0) return;
  const NodeReports reports = std::exchange(reports_, {});
  for (const Done& done : std::exchange(waiting_, {})) done(reports);
}

}  // namespace coterie::activity
