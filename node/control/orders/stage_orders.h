#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "base/error.h"
#include "node/common/ring_view.h"
#include "node/control/epochs/epoch_log.h"
#include "node/control/members/membership.h"
#include "node/control/orders/epoch_queue.h"
#include "node/control/orders/node_survey.h"
#include "node/control/orders/staging.h"
#include "node/control/orders/topology.h"

namespace coterie {

/// Carries out operators' orders to stage a ring change. It first contacts the affected nodes, to
/// check that a new node is able to join, or that a node believed dead really does not answer.
class StageOrders {
 public:
  struct Seams {
    const EpochLog& epochs;
    const Membership& members;
    const NodeSurvey& survey;
    Staging& staging;
    EpochQueue& queue;
    std::function<std::shared_ptr<const RingView>()> view;
  };
  using Done = std::move_only_function<void(Result<void>)>;

  StageOrders(Seams seams, std::string cluster_name)
      : seams_(std::move(seams)), cluster_name_(std::move(cluster_name)) {}

  /// Stages a change of the ring, and calls `done` with success or an error.
  void stage(const topology::Stage& order, Done done);

 private:
  void join(const topology::JoinAt& order, Done done);
  void replace(const topology::ReplaceBy& order, Done done);
  void remove(const plan::Remove& order, Done done);
  [[nodiscard]] Result<void> add(plan::StagedChange change);
  [[nodiscard]] Result<void> add_removal(const plan::Remove& order, bool was_taken);
  [[nodiscard]] Result<Member> newcomer(const FactsByAddress& facts, const Newcomer& wanted) const;

  Seams seams_;
  std::string cluster_name_;
};

}  // namespace coterie
