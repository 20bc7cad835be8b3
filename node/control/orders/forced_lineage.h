#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "base/error.h"
#include "base/log.h"
#include "node/control/epochs/epoch_log.h"
#include "node/control/members/membership.h"
#include "node/control/orders/node_survey.h"
#include "node/control/orders/topology.h"
#include "ring/epoch.h"

namespace coterie {

/// Starts a new lineage on an operator's order, after most voters have been lost permanently. It
/// queries all nodes first, and refuses the order if a node that was declared lost still answers,
/// or if any node has a newer epoch than this node.
class ForcedLineage {
 public:
  struct Seams {
    Log& log;
    const EpochLog& epochs;
    const Membership& members;
    const NodeSurvey& survey;
    /// Stores an epoch and makes it the newest one.
    EpochLog::Adopt adopt;
  };
  using Done = std::move_only_function<void(Result<void>)>;

  explicit ForcedLineage(Seams seams) : seams_(std::move(seams)) {}

  /// Starts a new lineage, as an operator has ordered. Calls `done` once this node has adopted the
  /// new lineage, or with an error if the order is refused.
  void begin(const topology::ForceLineage& order, Done done) const;

 private:
  [[nodiscard]] Result<std::shared_ptr<const Epoch>> first_epoch(
      const std::vector<NodeId>& lost, const std::shared_ptr<const Epoch>& base,
      const FactsByAddress& facts) const;

  Seams seams_;
};

}  // namespace coterie
