#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/address.h"
#include "base/error.h"
#include "base/log.h"
#include "node/common/ring_view.h"
#include "node/control/epochs/epoch_log.h"
#include "node/control/members/membership.h"
#include "node/control/orders/node_survey.h"
#include "node/control/orders/staging.h"
#include "node/control/orders/topology.h"
#include "ring/partition_marks.h"
#include "ring/plan/plan.h"
#include "ring/plan/report.h"

namespace coterie {

/// Builds the plan for the staged changes, and checks it against the facts that the nodes report
/// about themselves.
class Planner {
 public:
  struct Seams {
    Log& log;
    const EpochLog& epochs;
    const Membership& members;
    const Staging& staging;
    /// Returns the current view, which says which copies do not count towards quorums.
    std::function<std::shared_ptr<const RingView>()> view;
  };
  /// `stream_bytes_a_second` is the maximum rate at which nodes stream partitions to each other.
  Planner(Seams seams, std::uint64_t stream_bytes_a_second)
      : seams_(std::move(seams)), stream_bytes_a_second_(stream_bytes_a_second) {}

  /// Returns the plan for the staged changes. If nothing is staged, the plan only rebalances the
  /// partitions.
  [[nodiscard]] const Result<plan::Plan>& current_plan();
  /// Returns the addresses of all current and joining members. The caller asks these nodes for
  /// their NodeFacts, and passes the results to the other functions as `answers`.
  [[nodiscard]] std::vector<Address> nodes() const;

  /// Fills `out` with the plan and its effects, or with the reason why there is no plan.
  void describe(const FactsByAddress& answers, topology::Answer& out);
  /// Handles an operator's order to commit the plan. Returns the epoch that begins the staged
  /// changes, or an error if the order must be refused.
  [[nodiscard]] Result<std::shared_ptr<const Epoch>> commit(const topology::Commit& order,
                                                            const FactsByAddress& answers);
  /// Returns an error if the plan must not be committed, not even by force.
  [[nodiscard]] Result<void> check(const plan::Plan& plan, const FactsByAddress& answers) const;
  /// Collects the sizes in the answers, and the copies that do not count. Lists no node as
  /// unreachable.
  [[nodiscard]] plan::PlanFacts facts_in(const FactsByAddress& answers) const;

 private:
  [[nodiscard]] plan::PlanReport report_on(const plan::Plan& plan,
                                           const FactsByAddress& answers) const;
  [[nodiscard]] Result<void> check_voters(const FactsByAddress& answers) const;

  struct Planned {
    std::shared_ptr<const Epoch> base;
    std::vector<plan::StagedChange> staged;
    Result<plan::Plan> plan;
  };
  Seams seams_;
  std::uint64_t stream_bytes_a_second_;
  std::optional<Planned> planned_;  // the latest plan, cached because planning is slow
};

/// Adds up the requests that the nodes have coordinated, for each partition.
[[nodiscard]] std::vector<autopilot::Requests> requests_in(const FactsByAddress& answers,
                                                           std::uint32_t partitions);
/// Returns true if the staged change assumes that `node` is dead, and removes or replaces it.
[[nodiscard]] bool takes_for_dead(const plan::StagedChange& change, NodeId node);
/// Returns the error message for an order that declares `node` dead although the node still
/// answers.
[[nodiscard]] std::string still_answers(NodeId node);

}  // namespace coterie
