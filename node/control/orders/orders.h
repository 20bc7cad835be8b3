#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/error.h"
#include "base/log.h"
#include "node/common/file_jobs.h"
#include "node/common/ring_view.h"
#include "node/control/epochs/epoch_decisions.h"
#include "node/control/epochs/epoch_log.h"
#include "node/control/epochs/running_changes.h"
#include "node/control/members/membership.h"
#include "node/control/orders/epoch_queue.h"
#include "node/control/orders/flush_orders.h"
#include "node/control/orders/forced_lineage.h"
#include "node/control/orders/node_survey.h"
#include "node/control/orders/planner.h"
#include "node/control/orders/stage_orders.h"
#include "node/control/orders/staging.h"
#include "node/control/orders/topology.h"

namespace coterie {

/// Executes operators' orders that concern the ring. Each reply describes the ring's current state.
class Orders {
 public:
  struct Seams {
    const Clock& clock;
    Timers& timers;
    FileJobs& files;
    Log& log;
    const EpochLog& epochs;
    const Membership& members;
    EpochDecisions& decisions;
    const RunningChanges& changes;
    const NodeSurvey& survey;
    /// Stores an epoch and makes it the newest one.
    EpochLog::Adopt adopt;
    /// Returns the current view, which says which copies do not count towards quorums.
    std::function<std::shared_ptr<const RingView>()> view;
    EpochPushes::Seams pushes;
  };
  struct Options {
    std::string cluster_name;
    std::uint64_t stream_bytes_a_second = 0;
  };
  using Answered = std::move_only_function<void(Result<topology::Answer>)>;

  Orders(const Seams& seams, Options options);

  /// Reads the changes that earlier runs have staged. Errors: io.
  [[nodiscard]] Result<void> open() { return staging_.open(); }
  /// Call this whenever the node learns a newer epoch. Drops staged changes that are no longer
  /// possible.
  void on_epoch();
  /// Allows transactions in the next epoch, once all members of an upgraded cluster know them. Only
  /// the live member with the lowest id proposes that. Call this about once a second.
  void look_at_versions();
  /// Executes an order. The node must already have an epoch. See Control::order() for `done` and
  /// the errors.
  void take(topology::Order order, Answered done);
  [[nodiscard]] const std::vector<plan::StagedChange>& staged() const { return staging_.staged(); }
  /// The autopilot lets these check and queue its plans, like those of operators.
  [[nodiscard]] const Planner& planner() const { return planner_; }
  [[nodiscard]] EpochQueue& queue() { return queue_; }
  [[nodiscard]] FlushOrders& flushes() { return flushes_; }
  [[nodiscard]] const EpochPushes& pushes() const { return pushes_; }

 private:
  void carry_out(const topology::Look& order, Answered done);
  void carry_out(const topology::Stage& order, Answered done);
  void carry_out(const topology::Unstage& order, Answered done);
  void carry_out(const topology::Clear& order, Answered done);
  void carry_out(const topology::Commit& order, Answered done);
  void carry_out(const topology::ForceLineage& order, Answered done);
  void carry_out(const topology::CreateBucket& order, Answered done);
  void carry_out(const topology::CreateFileStore& order, Answered done);
  void carry_out(const topology::FinishRestore& order, Answered done);
  void carry_out(const topology::SetBucket& order, Answered done);
  void carry_out(const topology::CreateIndex& order, Answered done);
  void carry_out(const topology::AdoptRedis& order, Answered done);
  void carry_out(const topology::DeleteBucket& order, Answered done);
  void carry_out(const topology::EmptyBucket& order, Answered done);
  void carry_out(const topology::Abort& order, Answered done);
  void carry_out(const topology::SetAutopilot& order, Answered done);
  void carry_out(const topology::SetRates& order, Answered done);
  void carry_out(const topology::StageBalance& order, Answered done);
  /// Executes all other orders, such as Pause. Proposes a new epoch with the
  /// change that the order asks for, and answers with the result.
  template <class Entry>
  void carry_out(const Entry& order, Answered done);
  void propose_entry(EpochQueue::MakeEntry make, Answered done);
  [[nodiscard]] Result<autopilot::Balancing> stage_balance(const FactsByAddress& answers);
  void answer_after_edit(Result<void> edited, Answered done);
  void answer_after(Result<void> result, Answered done);
  void answer_after_push(Answered done);

  const Clock& clock_;
  Log& log_;
  const EpochLog& epochs_;
  const Membership& members_;
  EpochDecisions& decisions_;
  const RunningChanges& changes_;
  const NodeSurvey& survey_;
  std::function<std::shared_ptr<const RingView>()> view_;
  Staging staging_;
  Planner planner_;
  EpochQueue queue_;
  StageOrders stage_orders_;
  ForcedLineage forced_lineage_;
  EpochPushes pushes_;
  FlushOrders flushes_;
  std::size_t under_way_ = 0;  // the number of orders in progress
  bool is_allowing_features_ = false;
};

}  // namespace coterie
