#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/error.h"
#include "node/common/ring_view.h"
#include "node/control/orders/node_survey.h"

namespace coterie::activity {

/// The activity report of each node that was asked, as JSON. Errors: unsupported_version if the
/// node is too old to make one, or the reason why it did not answer.
using NodeReports = std::map<NodeId, Result<std::string>>;

/// Fetches the activity reports of all live nodes. Calls made while a fetch is in flight share its
/// result, so requests do not pile up when many consoles are open. Used by the control loop.
class Survey {
 public:
  using Done = std::function<void(NodeReports)>;

  Survey(const NodeSurvey& nodes, NodeId self) : nodes_(nodes), self_(self) {}

  /// Collects the nodes' reports and passes them to `done` within limits::activity_patience. If
  /// `view` is null, only this node is asked.
  void ask(const RingView* view, Done done);

 private:
  void take(NodeId node, Result<std::string> report);

  const NodeSurvey& nodes_;
  NodeId self_;
  std::vector<Done> waiting_;
  std::size_t awaited_ = 0;
  NodeReports reports_;
};

}  // namespace coterie::activity
