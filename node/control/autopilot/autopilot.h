#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/env/clock.h"
#include "base/log.h"
#include "gossip/gossip.h"
#include "node/common/file_jobs.h"
#include "node/common/ring_view.h"
#include "node/control/autopilot/absences.h"
#include "node/control/autopilot/comeback.h"
#include "node/control/autopilot/request_rates.h"
#include "node/control/epochs/epoch_decisions.h"
#include "node/control/orders/node_survey.h"
#include "node/control/orders/orders.h"
#include "node/control/recovery/own_mark.h"
#include "ring/autopilot/decision.h"

namespace coterie {

/// Asks all nodes for their facts, lets autopilot::decide() choose a step, and proposes it. There
/// is no leader. The first few live members look regularly, each less often than the one before. A
/// step is built on one epoch, so of two concurrent steps only one is decided.
class Autopilot {
 public:
  struct Seams {
    const Clock& clock;
    FileJobs& files;
    Log& log;
    const gossip::Gossip& gossip;
    const EpochLog& epochs;
    const Membership& members;
    const KnownNames& names;
    const OwnMark& own;
    const NodeSurvey& survey;
    Orders& orders;
    EpochDecisions& decisions;
    std::function<std::shared_ptr<const RingView>()> view;
    /// These two are those of Control::Environment, and may be null.
    std::function<void(bool with_partitions, std::function<void(NodeSizes)>)> sizes;
    std::function<void(const autopilot::Action&)> on_action;
  };
  struct Advice {
    std::shared_ptr<const Epoch> epoch;  ///< the epoch that the decision is based on
    autopilot::Decision decision;
    std::vector<autopilot::Candidate> candidates;  ///< the empty nodes that wait
  };
  using Advised = std::function<void(Result<Advice>)>;

  /// `self` has the facts that stay constant while the node runs.
  Autopilot(Seams seams, Comeback::Seams comeback, const NodeFacts& self,
            Duration replace_stopped_after);

  /// Returns the part that runs while this node is empty.
  [[nodiscard]] Comeback& comeback() { return comeback_; }

  /// Call this once, after the stored epochs are loaded.
  void open();
  void on_epoch();
  void on_gossip(const gossip::Event& event);
  /// Call this about once a second, while this node is a member.
  void on_interval();

  /// Adds this node's requests, absent members and staged changes to its facts.
  void complete(NodeFacts& facts, bool is_lasting) const;
  /// Asks all nodes, and calls `done` with the decision. Calls that overlap share one survey.
  void advise(Advised done);
  [[nodiscard]] const std::vector<autopilot::Hold>& holds() const { return holds_; }

 private:
  void sample_requests(Instant now);
  [[nodiscard]] bool is_look_due(Instant now);
  void act(const Advice& advice);
  void record_recovery();
  [[nodiscard]] Advice judge(const FactsByAddress& answers);
  [[nodiscard]] autopilot::Observation observe(const FactsByAddress& answers) const;
  [[nodiscard]] std::optional<autopilot::Candidate> candidate_of(
      const NodeFacts& facts, const PeerView& peer, const FactsByAddress& answers) const;

  Seams seams_;
  std::string cluster_name_;
  Duration replace_stopped_after_;
  Absences absences_;
  Comeback comeback_;
  RequestRates rates_;
  std::vector<Advised> waiting_;
  std::vector<autopilot::Hold> holds_;
  std::optional<autopilot::ActionKind> advised_;  // the kind of the step at the last look
  std::uint64_t announced_ = 0;  // the actions up to this epoch have been passed to on_action
  Instant quiet_since_;          // the last time at which a change of owners was under way
  Instant news_at_;              // the last time at which a node or the epoch changed
  Instant looked_at_;
  std::optional<Instant> sampled_at_;
  Instant comeback_until_;  // an empty node may be about to recover until this time
  // Set while this node has yet to record its recovery: the last epoch from before that.
  std::optional<std::uint64_t> recovered_after_;
  bool is_acting_ = false;
};

}  // namespace coterie
